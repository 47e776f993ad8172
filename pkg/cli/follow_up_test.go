package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestFollowUpOfAScanAsksTheSameData(t *testing.T) {
	t.Parallel()
	next := regexp.MustCompile(`Next +kubectl noderes (.*)`)
	for _, from := range []string{"demo/shop", "demo/smt2", "demo/karpenter"} {
		out, _ := run(t, ExitReport, "scan", "--from", from)
		match := next.FindStringSubmatch(strings.ReplaceAll(out, "\\\n", ""))
		if match == nil || !strings.Contains(match[1], "--from "+from) {
			t.Fatalf("no next command with --from in\n%s", out)
		}
		run(t, ExitReport, strings.Fields(match[1])...)
		if document, _ := run(t, ExitReport, "scan", "--from", from, "-o", "json"); strings.Contains(document, "--from") {
			t.Errorf("the JSON of %s has --from", from)
		}
	}
}

func TestOnlyWhatTheDataAnswersKeepsFrom(t *testing.T) {
	t.Parallel()
	recording, err := demo.Open("smt2")
	if err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]bool{
		"explain node smt2":                         true,
		"explain pod throttled -n shop":             true,
		"top pods --sort-by memory --node smt2":     true,
		"placement smt2":                            true,
		"explain node other":                        false,
		"explain pod oom -n shop":                   false,
		"explain nodepool general":                  false,
		"explain node smt2 --access=node":           false,
		"explain pod throttled -n shop --wait":      false,
		"explain pod throttled -n shop --since 24h": false,
		"top pods throttled -n shop -w":             false,
		"whatif pod/oom -n shop -l zone=a":          false,
		"verify pod/throttled -n shop":              false,
		"collect pod/oom -n shop -o oom.tar.gz":     false,
	} {
		for _, from := range []string{"demo", "-"} {
			source := sourceOptions{from: from, opened: recording, cluster: &clusterOptions{}}
			fix := &report.Fix{Command: "kubectl noderes " + args, Verify: "kubectl noderes explain node smt2"}
			source.addressCommands(&report.Report{Kind: report.PodReport, Metadata: report.Metadata{Name: "oom"}, Answer: &report.Answer{Fix: fix}}, formatText)
			if got := strings.Contains(fix.Command, "--from"); got != (want && from != "-") || strings.Contains(fix.Verify, "--from") {
				t.Errorf("--from %s: got %q, and to verify %q", from, fix.Command, fix.Verify)
			}
		}
	}
}
