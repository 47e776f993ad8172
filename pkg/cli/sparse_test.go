package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

var (
	sparseRuns = flag.Int("sparse-runs", 80, "runs of TestMissingFieldsCauseNoPanic")
	sparseSeed = flag.Uint64("sparse-seed", 1, "their seed")
)

// fieldHolders maps the path of each field, without list indexes, to the objects that have it.
type fieldHolders map[string][]map[string]any

const fieldSeparator = " > "

func (h fieldHolders) add(at string, value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			h.add(at, item)
		}
	case map[string]any:
		for key, child := range value {
			field := at + fieldSeparator + key
			if !slices.Contains([]string{"items", "kind", "apiVersion", "metadata"}, key) {
				h[field] = append(h[field], value)
			}
			h.add(field, child)
		}
	}
}

// writeWithout writes a case's bundle without the fields of its API objects that choose picks, and returns its directory.
func writeWithout(t *testing.T, files map[string][]byte, choose func(fields []string) []string) (dir string, removed []string) {
	t.Helper()
	documents := map[string]any{}
	holders := fieldHolders{}
	for name, data := range files {
		var document any
		if path.Dir(name) == "cluster" && json.Unmarshal(data, &document) == nil {
			documents[name] = document
			holders.add(path.Base(name), document)
		}
	}
	removed = choose(slices.Sorted(maps.Keys(holders)))
	for _, field := range removed {
		for _, object := range holders[field] {
			delete(object, field[strings.LastIndex(field, fieldSeparator)+len(fieldSeparator):])
		}
	}
	dir = t.TempDir()
	for name, data := range files {
		if document, ok := documents[name]; ok {
			data, _ = json.Marshal(document)
		}
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, name), string(data))
	}
	return dir, removed
}

// askWithout asks a question about its case without some fields, and reports whether it gave a report.
func askWithout(t *testing.T, question asked, choose func(fields []string) []string) bool {
	t.Helper()
	dir, removed := writeWithout(t, question.files(t), choose)
	args := append(slices.Clone(question.args), "--from", dir)
	for i, arg := range question.args {
		if i > 0 && (args[i-1] == "-f" || args[i-1] == "--prices") {
			args[i] = filepath.Join(question.Case.TempDir(t), arg)
		}
	}
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("%s without %q: %v\n%s", question.args, removed, r, debug.Stack())
		}
	}()
	var out bytes.Buffer
	return Main(t.Context(), args, genericiooptions.IOStreams{In: &bytes.Buffer{}, Out: &out, ErrOut: &out}) == ExitReport
}

// People trim what they paste, and collectors redact. An object that lacks any field gives a report or an error.
func TestMissingFieldsCauseNoPanic(t *testing.T) {
	t.Parallel()
	const fieldsPerRun = 8
	all := slices.DeleteFunc(questions(), func(question asked) bool { return len(question.Case.Archives()) > 0 })
	var reports atomic.Int64
	t.Cleanup(func() {
		if int(reports.Load()) < *sparseRuns/3 {
			t.Errorf("only %d of %d runs gave a report", reports.Load(), *sparseRuns)
		}
	})
	for i := range *sparseRuns {
		random := rand.New(rand.NewPCG(*sparseSeed, uint64(i)))
		question := all[random.IntN(len(all))]
		t.Run(fmt.Sprintf("%d-%s", i, question.Name()), func(t *testing.T) {
			t.Parallel()
			if askWithout(t, question, func(fields []string) []string {
				random.Shuffle(len(fields), func(a, b int) { fields[a], fields[b] = fields[b], fields[a] })
				return fields[:min(len(fields), fieldsPerRun)]
			}) {
				reports.Add(1)
			}
		})
	}
}

func TestPodWithoutContainersKeepsItsKill(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "cluster"), 0o755); err != nil {
		t.Fatal(err)
	}
	pod := strings.Replace(killedPodJSON("a", ""), `,"containers":[{"name":"app","image":"app"}]`, "", 1)
	write(t, filepath.Join(dir, "cluster", "pods.json"), `{"kind":"List","items":[`+pod+`]}`)
	out, _ := run(t, ExitReport, "explain", "pod", "a", "-n", "shop", "--from", dir, "-o", "jsonpath={.answer.code} {.answer.fix.command}")
	if code, command, _ := strings.Cut(strings.TrimSpace(out), " "); code != string(report.OOMCauseUnproven) || strings.Contains(command, "memory") {
		t.Errorf("the limit is unknown, but the answer is %q", out)
	}
}

func TestBudgetWithoutDuration(t *testing.T) {
	question := asked{args: []string{"budgets", "default"}, bundle: "budgets/budget-reason-gap/bundle"}
	if !askWithout(t, question, func(fields []string) []string {
		return slices.DeleteFunc(fields, func(field string) bool { return !strings.HasSuffix(field, "budgets > duration") })
	}) {
		t.Error("no report")
	}
}
