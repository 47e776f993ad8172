package scaledowntest

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var jsonPatch = regexp.MustCompile(`^kubectl patch nodepools\.karpenter\.sh \S+ --type=json -p '(.*)'$`)

// patched applies the JSON patch of a command to the pool's budgets as the API server does.
func patched(t *testing.T, pool karpenter.NodePool, command string) karpenter.NodePool {
	t.Helper()
	text := jsonPatch.FindStringSubmatch(command)
	if text == nil {
		t.Fatalf("no JSON patch: %s", command)
	}
	var patch []change.Op
	if err := json.Unmarshal([]byte(text[1]), &patch); err != nil {
		t.Fatal(err)
	}
	data, err := json.Marshal(pool.Spec.Disruption.Budgets)
	if err != nil {
		t.Fatal(err)
	}
	var budgets []map[string]any
	if err := json.Unmarshal(data, &budgets); err != nil {
		t.Fatal(err)
	}
	for _, op := range patch {
		place, field, _ := strings.Cut(strings.TrimPrefix(op.Path, "/spec/disruption/budgets/"), "/")
		if place == "-" {
			budgets = append(budgets, op.Value.(map[string]any))
			continue
		}
		i, err := strconv.Atoi(place)
		if err != nil || i >= len(budgets) {
			t.Fatalf("no budget %q", op.Path)
		}
		before, there := budgets[i][field]
		if (op.Op == "test" && before != op.Value) || (op.Op == "replace" && !there) {
			t.Fatalf("%s of %s fails: %v is %v", op.Op, op.Path, before, op.Value)
		}
		budgets[i][field] = op.Value
	}
	data, err = json.Marshal(budgets)
	if err != nil {
		t.Fatal(err)
	}
	disruption := *pool.Spec.Disruption
	disruption.Budgets = nil
	if err := json.Unmarshal(data, &disruption.Budgets); err != nil {
		t.Fatal(err)
	}
	pool.Spec.Disruption = &disruption
	return pool
}

// Each patch of a budget applies to the pool as it is, and afterwards the finding is gone.
func TestBudgetPatches(t *testing.T) {
	hour := metav1.Duration{Duration: time.Hour}
	always := "0 * * * *"
	window := "0 11 * * *"
	sunday := "0 0 * * 7"
	seconds := "0 0 6 * * *"
	for _, c := range []struct {
		name    string
		budgets []karpenter.Budget
		code    report.Code
		effect  string
	}{
		{"0 at all times", []karpenter.Budget{{Nodes: "0"}}, report.BudgetZeroAlways, "Underutilized 1"},
		{"0 by a schedule without a break", []karpenter.Budget{{Nodes: "0%", Schedule: &always, Duration: &hour}}, report.BudgetZeroAlways, "Empty 1"},
		{"one at a time", []karpenter.Budget{{Nodes: "1"}}, report.BudgetOneBarsMultiNode, "Underutilized 2"},
		{"a Sunday of 7, and seconds", []karpenter.Budget{{Nodes: "1", Schedule: &sunday, Duration: &hour}, {Nodes: "2", Schedule: &seconds, Duration: &hour}}, report.BudgetInvalid, `"0 0 * * 0" and "0 6 * * *"`},
		{"a window that keeps empty nodes", []karpenter.Budget{{Nodes: "0", Schedule: &window, Duration: &metav1.Duration{Duration: 4 * time.Hour}}, {Nodes: "3"}}, report.BudgetWithoutReasons, "Empty is blocked for 0 of 24 hours"},
		{"no limit outside of a window", []karpenter.Budget{{Nodes: "1", Schedule: &window, Duration: &hour}}, report.BudgetDefaultReplaced, "Underutilized 0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld().pool("a", func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = c.budgets }).node("a", "n1").node("a", "n2").node("a", "n3").node("a", "n4")
			answer, ok := w.read(t).Budgets("a")
			found := codesOf(answer.Findings, c.code)
			if !ok || len(found) == 0 {
				t.Fatalf("no %s: %v", c.code, spelled(answer.Findings))
			}
			if remedy := found[0].Remedies[0]; !strings.Contains(remedy.Effect, c.effect) {
				t.Errorf("effect %q lacks %q", remedy.Effect, c.effect)
			}
			mended := patched(t, w.Pools[0], found[0].Remedies[0].Command)
			after, _ := read(w.open(t), now, &gap.Log{}, diagnose.RemovalOptions{NodePools: []karpenter.NodePool{mended}}).Budgets("a")
			// As in a plan, drift stays blocked while no node has drifted.
			if again := codesOf(after.Findings, c.code); len(again) > 0 && again[0].Key != "Drifted" {
				t.Errorf("still there: %s", again[0].Summary)
			}
		})
	}
}

// What a window is for is closed for the rest of the time, to the second; windows that close are left alone.
func TestOnlyWithin(t *testing.T) {
	saturday := "0 3 * * sat"
	night := "30 23 * * *"
	working := "0 8 * * mon-fri"
	hourly := "0 */1 * * *"
	monthly := "0 0 1 * *"
	hours := metav1.Duration{Duration: 2 * time.Hour}
	for _, c := range []struct {
		name   string
		budget karpenter.Budget
		want   string
	}{
		{"each week", karpenter.Budget{Nodes: "1", Reasons: []karpenter.Reason{karpenter.Drifted}, Schedule: &saturday, Duration: &hours}, `"schedule":"0 5 * * 6","duration":"166h"`},
		{"each night", karpenter.Budget{Nodes: "20%", Reasons: []karpenter.Reason{karpenter.Drifted}, Schedule: &night, Duration: &hours}, `"schedule":"30 1 * * *","duration":"22h"`},
		{"for every reason", karpenter.Budget{Nodes: "1", Schedule: &night, Duration: &hours}, `"schedule":"30 1 * * *","duration":"22h"`},
		{"on working days", karpenter.Budget{Nodes: "10%", Reasons: []karpenter.Reason{karpenter.Underutilized}, Schedule: &working, Duration: &metav1.Duration{Duration: 8 * time.Hour}},
			`"schedule":"0 16 * * 1-4","duration":"16h"}},{"op":"add","path":"/spec/disruption/budgets/-","value":{"nodes":"0","reasons":["Underutilized"],"schedule":"0 16 * * 5","duration":"64h"`},
		{"a quarter of each hour", karpenter.Budget{Nodes: "80%", Reasons: []karpenter.Reason{karpenter.Drifted}, Schedule: &hourly, Duration: &metav1.Duration{Duration: 15 * time.Minute}}, `"schedule":"15 * * * *","duration":"45m"`},
		{"each month", karpenter.Budget{Nodes: "1", Schedule: &monthly, Duration: &hours}, ""},
		{"that closes", karpenter.Budget{Nodes: "0", Reasons: []karpenter.Reason{karpenter.Drifted}, Schedule: &night, Duration: &hours}, ""},
	} {
		w := newWorld().pool("a", func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = []karpenter.Budget{c.budget} }).node("a", "n1").node("a", "n2")
		answer, _ := w.read(t).Budgets("a")
		remedy := codesOf(answer.Findings, report.BudgetDefaultReplaced)[0].Remedies[0]
		if c.want == "" {
			if strings.Contains(remedy.Command, "schedule") {
				t.Errorf("%s: %s", c.name, remedy.Command)
			}
			continue
		}
		if !strings.Contains(remedy.Command, c.want) {
			t.Errorf("%s: %s lacks %s", c.name, remedy.Command, c.want)
		}
		patched(t, w.Pools[0], remedy.Command)
	}
}

// The strip of a day begins at the full hour, in the viewer's zone, and shows what can go in each half of one.
func TestDay(t *testing.T) {
	window := "30 10 * * *"
	zone := time.FixedZone("Asia/Seoul", 9*3600)
	at := time.Date(2026, 7, 14, 10, 40, 0, 0, time.UTC)
	budgets := []karpenter.Budget{{Nodes: "0", Schedule: &window, Duration: &metav1.Duration{Duration: 2 * time.Hour}}, {Nodes: "1"}}
	w := newWorld().pool("a", func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = budgets }).node("a", "n1").node("a", "n2")
	answer, _ := read(w.open(t), at, &gap.Log{}, diagnose.RemovalOptions{Zone: zone}).NodePool("a")
	f := codesOf(answer.Findings, report.BudgetZeroNow)[0]
	if !hasValues(f.Headline, "21:30 Seoul 2") {
		t.Errorf("headline %q", f.Headline)
	}
	hours := f.Figures[0]
	marks := f.Figures[1]
	if hours.Name != "Seoul" || hours.Marks != "19          01          07          13" {
		t.Errorf("hours %+v", hours)
	}
	if marks.Name != "allowed" || marks.Marks != "#...."+strings.Repeat("#", 43) || marks.Text != "# 1 node, . none" {
		t.Errorf("marks %+v", marks)
	}
	if why := f.Figures[2].Text; !hasValues(why, "spec.disruption.budgets[0] 0 19:30 21:30 n1") {
		t.Errorf("why %q", why)
	}
	// Of a cluster that is asked about its budgets no pods are read, so that those of a bundle change nothing.
	answer, _ = read(w.open(t), at, &gap.Log{}, diagnose.RemovalOptions{Zone: zone}).Budgets("a")
	if why := codesOf(answer.Findings, report.BudgetZeroNow)[0].Figures[2].Text; why != "spec.disruption.budgets[0] allows 0 nodes from 19:30 to 21:30 for every reason" {
		t.Errorf("of budgets alone: why %q", why)
	}
}

// Of a pool without nodes that is said first, whatever its budgets are.
func TestEmptyPool(t *testing.T) {
	for name, budgets := range map[string][]karpenter.Budget{"open": {{Nodes: "10%"}}, "closed": {{Nodes: "0"}}} {
		answer, _ := newWorld().pool("service", func(p *karpenter.NodePool) { p.Spec.Disruption.Budgets = budgets }).node("", "other").read(t).Budgets("service")
		if got := answer.Findings[0].Headline; !strings.HasPrefix(got, "no nodes now") {
			t.Errorf("%s: %q", name, got)
		}
	}
}
