package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/test/cases"
)

// TestWhatIfGolden asks recorded nodes about pods, from the file to the bytes on
// standard output.
func TestWhatIfGolden(t *testing.T) {
	t.Setenv("LC_ALL", "C.UTF-8")
	for _, q := range []struct{ dir, node, file string }{
		{"recordings/smt2-k612", "smt2", "whatif-four"},
		{"recordings/smt2-k612", "smt2", "whatif-memory"},
		{"recordings/numa4-k61", "numa4", "whatif-one"},
		{"placement/numa-group-blocks-second-pod", "node-a", "db-85"},
		{"placement/reserved-cpus-leave-no-preferred-hint", "node-a", "cpu-104"},
	} {
		t.Run(q.dir+"/"+q.file, func(t *testing.T) {
			golden, err := filepath.Abs(filepath.Join("testdata/golden", "whatif-"+filepath.Base(q.dir), q.file+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			bundle := filepath.Base(cases.Path(t, q.dir+"/bundle"))
			t.Chdir(cases.Get(t, q.dir).TempDir(t)) // the file's name stands in the report
			compareGolden(t, golden, "whatif", "-f", q.file+".yaml", "--node", q.node, "--from", bundle, "-o", "wide")
			compareGolden(t, strings.TrimSuffix(golden, ".txt")+".answer.txt", "whatif", "-f", q.file+".yaml", "--node", q.node, "--from", bundle)
		})
	}
}
