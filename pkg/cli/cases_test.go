package cli

import (
	"flag"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
)

var onlyCode = flag.String("code", "", "run only the cases that expect or forbid this finding code")

// TestCases runs the commands of test/cases, and checks their assertions.
func TestCases(t *testing.T) {
	t.Setenv("LC_ALL", "C.UTF-8")
	selected := slices.DeleteFunc(slices.Clone(cases.All()), func(c *cases.Case) bool { return *onlyCode != "" && !c.NamesCode(*onlyCode) })
	if len(selected) == 0 {
		t.Fatalf("no case names the code %s", *onlyCode)
	}
	eachRun(t, selected, func(t *testing.T, run cases.Run) {
		err := run.Check(func(args []string) cases.Output {
			output := runCommand(t, args)
			if strings.Contains(output.Stdout+output.Stderr, escapeCode) {
				t.Errorf("%q writes an escape code into a pipe", args)
			}
			return output
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// A misspelled code would satisfy every assertion that forbids it.
func TestCodesOfCasesExist(t *testing.T) {
	for _, run := range cases.Runs() {
		for _, assertion := range run.Assertions {
			for _, code := range assertion.Codes() {
				if _, ok := report.Lookup(report.Code(code)); !ok {
					t.Errorf("%s: unknown code %s", run.Name(), code)
				}
			}
		}
	}
}

// eachRun calls visit in the directory of each run's input, so that a screen shows the paths that the case has.
func eachRun(t *testing.T, all []*cases.Case, visit func(*testing.T, cases.Run)) {
	for _, c := range all {
		t.Run(c.Name, func(t *testing.T) {
			t.Chdir(c.TempDir(t))
			for _, run := range c.Runs {
				t.Run("line-"+strconv.Itoa(run.Line), func(t *testing.T) { visit(t, run) })
			}
		})
	}
}

func runCommand(t *testing.T, args []string) cases.Output {
	streams, _, out, errOut := genericiooptions.NewTestIOStreams()
	status := Main(t.Context(), args, streams)
	return cases.Output{Stdout: out.String(), Stderr: errOut.String(), Status: status}
}

// asked is a run that reads one bundle, so that a test can ask the same of changed files or of a server.
type asked struct {
	cases.Run
	bundle string
	// args has no --from.
	args []string
}

func questions() []asked {
	var all []asked
	for _, run := range cases.Runs() {
		if bundle, args := run.Bundle(); bundle != "" {
			all = append(all, asked{run, bundle, slices.Clip(args)})
		}
	}
	return all
}

func (a asked) files(t *testing.T) map[string][]byte {
	t.Helper()
	files, err := cases.Files(a.bundle)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func (a asked) isRemoval() bool { return path.Dir(a.Case.Name) == "removals" }
