package cli

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

const exampleRepo = "../../docs/examples/gitops"

func TestDiffIsInEveryFormOfTheFix(t *testing.T) {
	t.Parallel()
	args := []string{"explain", "deploy/checkout", "--from", "demo/shop", "--repo", exampleRepo, "-o"}
	patch, _ := run(t, ExitReport, append(args, "diff")...)
	out, _ := run(t, ExitReport, append(args, "json")...)
	var list struct {
		Items []struct{ Answer struct{ Fix report.Fix } }
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		t.Fatal(err)
	}
	fix := list.Items[0].Answer.Fix
	if fix.Diff.Patch != patch || !slices.Equal(fix.Diff.Files, []string{"prod/size.yaml"}) || strings.Count(patch, fix.Changes[0].New) != 2 {
		t.Errorf("got %+v and this output, want the limit and the request in the overlay's patch:\n%s", fix.Diff, patch)
	}
	for _, format := range []string{"text", "wide", "markdown"} {
		if out, _ := run(t, ExitReport, append(args, format)...); !strings.Contains(out, "prod/size.yaml:12") || !strings.Contains(out, "git -C "+exampleRepo+" apply") {
			t.Errorf("-o %s lacks the place or the command:\n%s", format, out)
		}
	}
}

func TestDiffPrintsNothingIfThereIsNone(t *testing.T) {
	t.Parallel()
	tests := map[string][]string{
		"Deployment search": {"deploy/search", "--repo", exampleRepo},
		"no fix":            {"deploy/storefront", "--repo", exampleRepo},
		"requires --repo":   {"deploy/checkout"},
		"no manifest":       {"deploy/checkout", "--repo", t.TempDir()},
		"--repo=":           {"deploy/checkout", "--repo", filepath.Join(t.TempDir(), "missing")},
	}
	for reason, args := range tests {
		status, out, errOut := runWithStatus(t, append([]string{"explain", "--from", "demo/shop", "-o", "diff"}, args...)...)
		if status != 1 || out != "" || !strings.Contains(errOut, reason) {
			t.Errorf("%v: got status %d, output %q and error %q, want only an error with %q", args, status, out, errOut, reason)
		}
	}
}
