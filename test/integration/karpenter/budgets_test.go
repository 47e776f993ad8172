//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

const officeHours = `"schedule":"0 6 * * *","duration":"14h"`

// budgetMistakes are lists of budgets, with the finding that each has once the CRD has filled in its defaults.
var budgetMistakes = []struct {
	name, budgets string
	code          noderes.Code
}{
	{"default", `null`, ""},
	{"repair", `[{"nodes":"10%"},{"nodes":"1","reasons":["Unhealthy"]}]`, ""},
	{"deliberate", `[{"nodes":"10%"},{"nodes":"0",` + officeHours + `,"reasons":["Empty","Underutilized","Drifted"]}]`, ""},
	{"office", `[{"nodes":"10%"},{"nodes":"0",` + officeHours + `}]`, noderes.BudgetWithoutReasons},
	{"lone-freeze", `[{"nodes":"0",` + officeHours + `}]`, noderes.BudgetWithoutReasons},
	{"lone-window", `[{"nodes":"20%",` + officeHours + `}]`, noderes.BudgetDefaultReplaced},
	{"only-drift", `[{"nodes":"2","reasons":["Drifted"]}]`, noderes.BudgetDefaultReplaced},
	{"undercut", `[{"nodes":"10%"},{"nodes":"50%",` + officeHours + `}]`, noderes.BudgetInert},
	{"zero", `[{"nodes":"0"}]`, noderes.BudgetZeroAlways},
	{"sunday", `[{"nodes":"10%"},{"nodes":"0","schedule":"0 0 * * 7","duration":"24h"}]`, noderes.BudgetInvalid},
	{"hours", `[{"nodes":"10%"},{"nodes":"0","schedule":"0 9-17 * * *","duration":"8h"}]`, noderes.BudgetScheduleMismatch},
}

// TestBudgets applies NodePools under the real CRD. Each is then unchanged for plan -f, and its pasted fix and undo end and restore its finding.
func TestBudgets(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := start(ctx, t)
	for _, mistake := range budgetMistakes {
		for _, serverSide := range []bool{false, true} {
			name := fmt.Sprint(mistake.name, "-", serverSide)
			t.Run(name, func(t *testing.T) {
				c.applyUnchanged(ctx, t, name, mistake.budgets, serverSide)
				c.followBudgetFix(ctx, t, name, mistake.code)
			})
		}
	}
	t.Run("written", func(t *testing.T) {
		const budgets = `[{"nodes":"10%"},{"nodes":"0",` + officeHours + `,"reasons":["Empty","Drifted","Underutilized"]}]`
		c.applyUnchanged(ctx, t, "written", budgets, false)
		c.followBudgetFix(ctx, t, "written", "")
		// A server-side apply leaves no last-applied annotation. If managedFields ever name the author of a list, AsWritten should read them.
		c.applyUnchanged(ctx, t, "written-on-server", budgets, true)
		for _, pool := range c.list(ctx, t, nodePools) {
			if managers, _ := json.Marshal(pool.GetManagedFields()); strings.Contains(string(managers), "f:reasons") {
				t.Errorf("the managedFields of %s name reasons: %s", pool.GetName(), managers)
			}
		}
	})
}

// applyUnchanged applies a NodePool that relies on the CRD's defaults, and checks that plan -f then finds no change in its file.
func (c *cluster) applyUnchanged(ctx context.Context, t *testing.T, name, budgets string, serverSide bool) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pool.json")
	manifest := fmt.Sprintf(`{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":%q},"spec":{"disruption":{"budgets":%s},
		"template":{"spec":{"requirements":[],"nodeClassRef":{"group":%q,"kind":%q,"name":"default"}}}}}`, name, budgets, classes.Group, kinds[classes])
	if err := os.WriteFile(file, []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	c.paste(ctx, t, fmt.Sprintf("kubectl apply --server-side=%t -f '%s'", serverSide, file))
	if changed := c.reports(ctx, t, name+"-plan", "plan", "-f", file, "--fail-on=warning")[0].Plan.Applied.Changed; len(changed) > 0 {
		t.Errorf("plan -f reports changes: %+v", changed)
	}
}

// followBudgetFix checks that a NodePool has a mistake until its fix is pasted, and again after the undo. code is "" for a sound NodePool.
func (c *cluster) followBudgetFix(ctx context.Context, t *testing.T, name string, code noderes.Code) {
	t.Helper()
	before, fix := c.budgetWarnings(ctx, t, name)
	if code == "" && len(before) == 0 {
		return
	}
	if !slices.Contains(before, code) || fix == nil || fix.Undo == nil {
		t.Fatalf("got %v and the fix %+v, want %q", before, fix, code)
	}
	c.paste(ctx, t, fix.Command)
	if after, _ := c.budgetWarnings(ctx, t, name); len(after) > 0 {
		t.Errorf("%v remain after %s", after, fix.Command)
	}
	c.paste(ctx, t, fix.Undo.Command)
	if undone, _ := c.budgetWarnings(ctx, t, name); !slices.Equal(undone, before) {
		t.Errorf("got %v after %s, want %v", undone, fix.Undo.Command, before)
	}
}

// budgetWarnings returns the warnings about a NodePool's budgets, and the answer's fix.
func (c *cluster) budgetWarnings(ctx context.Context, t *testing.T, name string) (codes []noderes.Code, fix *noderes.Fix) {
	t.Helper()
	answered := c.reports(ctx, t, name, "budgets", name)[0]
	for _, finding := range answered.Findings {
		if finding.Severity != noderes.Info {
			codes = append(codes, finding.Code)
		}
	}
	return codes, answered.Answer.Fix
}
