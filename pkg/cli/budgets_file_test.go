package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// budgetsOfFile returns the exit status under --fail-on warning, and the code of each answer.
func budgetsOfFile(t *testing.T, args ...string) string {
	t.Helper()
	status, out, errOut := runWithStatus(t, append([]string{"budgets", "--from", pullRequestCluster, "--fail-on", "warning", "-o", "json"}, args...)...)
	var one struct {
		report.Report
		Items []report.Report
	}
	if out == "" {
		return fmt.Sprint(status, " ", errOut)
	}
	if err := json.Unmarshal([]byte(out), &one); err != nil {
		t.Fatal(err)
	}
	if one.Items == nil {
		one.Items = append(one.Items, one.Report)
	}
	got := fmt.Sprint(status)
	for _, r := range one.Items {
		got += " " + string(r.Answer.Code) + "@" + r.Metadata.Name
	}
	return got
}

func TestAFilesVerdictFollowsItsMistakes(t *testing.T) {
	t.Parallel()
	const (
		freeze = `{nodes: "0", schedule: "0 8 * * 1-5", duration: 10h`
		pool   = "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: a}\nspec: "
	)
	for text, want := range map[string]string{
		"budgets: [{nodes: 10%}, " + freeze + ", reasons: [Drifted, Underutilized]}]":        "0 budgets-sound@unnamed",
		"budgets: [{nodes: 10%}, " + freeze + "}]":                                           "2 budget-without-reasons@unnamed",
		"budgets: [{nodes: 10%}, " + freeze + ", reasons: [Empty, Underutilized, Drifted]}]": "0 budgets-sound@unnamed",
		"budgets: [{nodes: 10%}, {nodes: 100%, reasons: [Empty]}]":                           "2 budget-inert@unnamed",
		"budgets: [{nodes: 10%}, {nodes: 20%}]":                                              "2 budget-inert@unnamed",
		"budgets: [" + freeze + ", reasons: [Drifted]}]":                                     "2 budget-default-replaced@unnamed",
		"stable: {consolidation: {budgets: [" + freeze + ", reasons: [Drifted]}]}}":          "0 budgets-sound@stable",
		"stable: {budgets: [{nodes: \"0\"}]}":                                                "2 budget-zero-always@stable",
		pool + "{disruption: {budgets: [{nodes: 10%}]}}":                                     "2 nodepool-invalid@a",
		pool + "{disruption: {budgets: [{nodes: 200%}]}}":                                    "1 error",
		pool + "{disruption: {consolidateAfter: 1m, budget: [{nodes: 10%}]}}":                "1 error",
	} {
		file := fileWith(t, "# a file\n"+text)
		for _, at := range []string{"2026-12-14T10:00:00Z", "2026-12-14T22:00:00Z", "2026-12-20T03:00:00Z"} {
			if got := budgetsOfFile(t, "-f", file, "--at", at); !strings.HasPrefix(got, want) {
				t.Errorf("%s at %s: %s, want %s", text, at, got, want)
			}
		}
	}
}

func TestEveryOverlayIsChecked(t *testing.T) {
	t.Parallel()
	const dir = "testdata/overlays"
	if got := budgetsOfFile(t, "-f", dir, "-R"); got != "2 budgets-sound@default budget-without-reasons@default" {
		t.Errorf("-R: %s", got)
	}
	if got := budgetsOfFile(t, "-k", filepath.Join(dir, "prod")); got != "0 budgets-sound@default" {
		t.Errorf("-k: %s", got)
	}
	if _, errOut := run(t, ExitError, "plan", "-f", dir, "-R", "--from", pullRequestCluster); !strings.Contains(errOut, "-k") {
		t.Errorf("plan took two overlays for one cluster: %s", errOut)
	}
}

func TestBudgetsThatOnlyTerraformKnowsDoNotPass(t *testing.T) {
	t.Parallel()
	resource := func(name, budgets string) string {
		return fmt.Sprintf("resource \"kubernetes_manifest\" %q {\n manifest = {apiVersion = \"karpenter.sh/v1\", kind = \"NodePool\", metadata = {name = %[1]q}, "+
			"spec = {disruption = {consolidateAfter = var.after, budgets = %s}}}\n}\n", name, budgets)
	}
	literal := resource("a", `[{nodes = "10%"}]`)
	unknown := resource("b", `[{nodes = var.nodes}]`)
	for text, want := range map[string]string{literal: "0 budgets-sound@a", unknown: "1 error", literal + unknown: "1 budgets-sound@a"} {
		file := filepath.Join(pullRequest(t, fileEdit{"main.tf", "", text}), "main.tf")
		if got := budgetsOfFile(t, "-f", file); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
