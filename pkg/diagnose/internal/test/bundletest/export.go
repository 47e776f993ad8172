package bundletest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/test/cases"
)

var exportTo = flag.String("export-cases", "", "write the bundle of each RuleCase below this directory instead of testing it, for hack/compare")

var notInFileName = regexp.MustCompile(`[^A-Za-z0-9]+`)

// export writes the bundle and its explain command to a new directory below root, as a case of package cases. If node is true, the
// command explains the node instead of the pod.
func (b *Bundle) export(t *testing.T, root string, node bool) {
	t.Helper()
	args := []string{"explain", "node", b.Node}
	if !node {
		args = []string{"explain", "pod", b.Pod().Name, "-n", b.Pod().Namespace}
	}
	name := notInFileName.ReplaceAllString(strings.TrimPrefix(t.Name(), "TestRules/"), "-")
	dir := filepath.Join(root, name)
	for _, err := os.Stat(dir); err == nil; _, err = os.Stat(dir) { // names that differ only in punctuation
		dir += "_"
	}
	text := fmt.Appendf(nil, "# %s\narchive bundle.tar.gz\nnoderes %s --from bundle.tar.gz\nexit 0\n", t.Name(), strings.Join(args, " "))
	if err := cases.WriteFiles(dir, map[string][]byte{"case" + cases.Extension: text, "bundle.tar.gz": b.archive(t)}); err != nil {
		t.Fatal(err)
	}
}

// archive returns the bundle as a tar.gz archive. The same files always give the same bytes.
func (b *Bundle) archive(t *testing.T) []byte {
	t.Helper()
	var out bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	if err != nil {
		t.Fatal(err)
	}
	w := tar.NewWriter(zipped)
	files := b.Fsys().Files
	for _, name := range slices.Sorted(maps.Keys(files)) {
		data := files[name]
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(data))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(data); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
