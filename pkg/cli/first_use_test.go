package cli

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
	"github.com/noderes/kubectl-noderes/test/tlstest"
)

func TestBudgetsOfFileWithExpiredLogin(t *testing.T) {
	server := tlstest.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
		w.Write([]byte(`{"kind":"Status","code":401,"message":"Unauthorized"}`))
	}))
	t.Setenv("KUBECONFIG", configOf(t, server.URL, server.Certificate()))
	for flags, want := range map[string]struct {
		status int
		says   string
	}{
		"":                           {ExitReport, "only the file is checked"},
		"--context c":                {ExitReport, "add --local"},
		"--user without":             {ExitReport, "only the file is checked"},
		"--user without --context c": {ExitError, "--context c --local"},
		"--fail-on warning":          {ExitFinding, "add --local"},
		"--fail-on critical":         {ExitError, "--fail-on critical --local"},
		"--fail-on critical --local": {ExitReport, ""},
	} {
		out, errOut := run(t, want.status, strings.Fields("budgets -f ../../docs/examples/general.yaml "+flags)...)
		if !strings.Contains(errOut, want.says) {
			t.Errorf("%q: want %q\n%s%s", flags, want.says, errOut, out)
		}
	}
}

func TestDemoSaysWhichClusterItsCommandsAddress(t *testing.T) {
	for command, want := range map[string]int{
		"explain deploy/checkout --from demo/shop":         1,
		"verify deploy/search --from demo/shop-fixed":      1,
		"whatif pod/excl-a --from demo":                    1,
		"scan -o wide --from demo/shop":                    1,
		"explain deploy/checkout --from demo/shop -o json": 0,
		"top nodepools --from demo/shop":                   0,
	} {
		if _, errOut := run(t, ExitReport, strings.Fields(command)...); strings.Count(errOut, demoNote) != want {
			t.Errorf("%s: want the note %d times\n%s", command, want, errOut)
		}
	}
}

func TestScreensSayWhatTheirFiguresAreOf(t *testing.T) {
	for command, want := range map[string]string{
		"plan data":               "data alone (8 nodes): 13.9 of 16.2",
		"explain node general-12": "frees 9 nodes and saves $3,749/month",
		"top nodes -o wide":       "c6i.2xlarge $266",
	} {
		if out, _ := run(t, ExitReport, strings.Fields(command+" --from demo/fleet")...); !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%s: want %q\n%s", command, want, out)
		}
	}
}

func TestRecommendSuggestsCommandsThatAnswer(t *testing.T) {
	_, errOut := run(t, ExitError, "recommend", "-A", "--from", "demo/fleet")
	suggestions := strings.Split(errOut, "run: "+commandName)[1:]
	if len(suggestions) != 2 {
		t.Fatal(errOut)
	}
	for _, suggestion := range suggestions {
		line, _, _ := strings.Cut(suggestion, "\n")
		run(t, ExitReport, strings.Fields(line)...)
	}
}

func TestManualHasTheSaveCommand(t *testing.T) {
	page, err := os.ReadFile("../../docs/inputs.md")
	if command := topic.Cluster().Steps.String(); !strings.Contains(string(page), command) {
		t.Errorf("docs/inputs.md lacks this command: %v\n%s", err, command)
	}
}
