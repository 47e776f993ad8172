package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestEveryFindingHasAShortSummary(t *testing.T) {
	const mostLines = 28
	for _, code := range findingCodes() {
		summary, _ := run(t, ExitReport, "explain", "finding", code)
		page, _ := run(t, ExitReport, "explain", "finding", code, "-o", "wide")
		if lines := strings.Count(summary, "\n"); lines > mostLines {
			t.Errorf("%s: %d lines; start the sections Meaning and Fix with a short paragraph", code, lines)
		}
		blocks := strings.Split(summary, "\n\n")
		text := blocks[:len(blocks)-1]
		footer := blocks[len(blocks)-1]
		for _, block := range text {
			if !strings.Contains(page, block) {
				t.Errorf("%s: -o wide lacks %q", code, block)
			}
		}
		hasBoth := strings.Contains(summary, "\nMEANING:\n  ") && strings.Contains(summary, "\nFIX:\n  ")
		if !hasBoth || strings.HasSuffix(text[len(text)-1], ":") || !strings.HasSuffix(footer, code+" -o wide\n") || !strings.Contains(page, "\nCONFIDENCE:\n") {
			t.Errorf("%s:\n%s", code, summary)
		}
	}
}

// The commands that are printed for an alert run, and the manual lists them.
func TestAlertCommandsRun(t *testing.T) {
	manual, err := os.ReadFile("../../docs/automation.md")
	if err != nil {
		t.Fatal(err)
	}
	config := liveCluster(t, nil)
	labels := strings.NewReplacer("POD", "web-0", "NAMESPACE", "shop", "CONTAINER", "app", "NODE", "n1", "DEPLOYMENT", "w", "STATEFULSET", "w", "DAEMONSET", "w", "JOB", "w")
	command := regexp.MustCompile(`(?m)^  kubectl noderes (.*)$`)
	for _, name := range alertNames() {
		out, _ := run(t, ExitReport, "explain", "finding", strings.ToLower(name))
		m := command.FindStringSubmatch(out)
		if m == nil || !strings.HasPrefix(out, name+"\n") {
			t.Fatalf("%s:\n%s", name, out)
		}
		if !regexp.MustCompile("`" + name + "`.* \\| `" + regexp.QuoteMeta(m[1]) + "` ").Match(manual) {
			t.Errorf("docs/automation.md does not list %s with %s", name, m[1])
		}
		// The cluster has the pod and the node, and no workload.
		_, errOut, status := runWithInput(t, "", append(strings.Fields(labels.Replace(m[1])), "--access=api", "--kubeconfig", config)...)
		if status != ExitReport && !regexp.MustCompile(`s\.(apps|batch) "w" not found in namespace "shop"`).MatchString(errOut) {
			t.Errorf("%s: %s: %s", name, m[1], errOut)
		}
		if a, _, _ := findAlert(name); a.reason != "" && len(report.Explaining(a.reason)) == 0 {
			t.Errorf("%s: no code explains %s", name, a.reason)
		}
	}
	if names := alertNames(); !slices.Contains(names, "CPUThrottlingHigh") || !slices.Contains(names, "KubePodCrashLooping") {
		t.Errorf("alerts: %v", names)
	}
}
