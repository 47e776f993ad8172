package scaledowntest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// window is a budget with a schedule; without one where that is "".
func window(nodes, schedule string, length time.Duration, reasons ...karpenter.Reason) karpenter.Budget {
	b := karpenter.Budget{Nodes: nodes, Reasons: reasons}
	if schedule != "" {
		b.Schedule, b.Duration = &schedule, &metav1.Duration{Duration: length}
	}
	return b
}

// budgeted is a pool "a" of some nodes with budgets.
func budgeted(nodes int, budgets ...karpenter.Budget) *world {
	w := newWorld().pool("a", func(p *karpenter.NodePool) {
		p.Spec.Disruption.Budgets, p.Spec.Template.Spec.ExpireAfter = budgets, karpenter.NillableDuration{Text: "Never"}
	})
	for i := range nodes {
		w.node("a", fmt.Sprintf("n%d", i))
	}
	return w
}

func TestBudgetRules(t *testing.T) {
	const (
		zeroNow   = "budget-zero-now@a proven"
		always    = "budget-zero-always@a proven"
		usedUp    = "budget-used-up@a proven"
		invalid   = "budget-invalid@a proven"
		never     = "budget-never-fires@a proven"
		inert     = "budget-inert@a proven"
		noReasons = "budget-without-reasons@a proven"
		replaced  = "budget-default-replaced@a proven"
		one       = "budget-one-bars-multi-node@a proven"
		local     = "budget-local-time@a proven"
		open      = "budgets-open@a proven"
		mismatch  = "budget-schedule-mismatch@a proven"
	)
	notReady := func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Status.Conditions[0].Status = corev1.ConditionFalse }
	mondayNoon := &week.Wish{Block: week.Span(week.Day+12*week.Hour, 2*week.Hour), Reasons: []karpenter.Reason{karpenter.Drifted}}
	seoul, newYork := time.FixedZone("Asia/Seoul", 9*3600), zone(t, "America/New_York")
	for _, c := range []struct {
		name        string
		world       *world
		zone        *time.Location
		at          time.Time
		wish        *week.Wish
		want        []string
		has, hasNot details
		wording     bundletest.Wording
	}{
		{name: "within a window", world: budgeted(7, window("1", "", 0), window("0", "0 8 * * *", 4*time.Hour), window("0", "0 1 * * *", 4*time.Hour)),
			want: []string{zeroNow, noReasons, one},
			has:  details{Values: []string{"0 7 Empty Drifted Underutilized 2026-07-14T12:00:00Z", "2026-07-15T01:00:00Z", "Empty 8 24", "0 24 8 24 1", "2 2 10% 1 20% 2"}}},
		{name: "the end does not belong to it", world: budgeted(7, window("2", "", 0), window("0", "0 8 * * *", 4*time.Hour)), at: now.Add(3 * time.Hour),
			want: []string{noReasons, open}, has: details{Values: []string{"Empty 2 Drifted 2 Underutilized 2", "Empty 0 2026-07-15T08:00:00Z"}}},
		{name: "one second before", world: budgeted(7, window("2", "", 0), window("0", "0 8 * * *", 4*time.Hour)), at: now.Add(3*time.Hour - time.Second), want: []string{zeroNow, noReasons}},
		{name: "a window for some reasons", world: budgeted(7, window("2", "", 0), window("0", "0 8 * * *", 4*time.Hour, karpenter.Underutilized)), want: []string{zeroNow},
			has: details{Values: []string{"Underutilized"}}, hasNot: details{Parts: []string{"Empty"}}},
		{name: "one window after the other", world: budgeted(7, window("2", "", 0), window("0", "0 8 * * *", 2*time.Hour, karpenter.Underutilized), window("0", "0 10 * * *", 4*time.Hour, karpenter.Underutilized)), want: []string{zeroNow},
			has: details{Values: []string{"2026-07-14T14:00:00Z", "budgets[1] 0 0 8 2h", "budgets[2] 0 0 10 4h"}}},
		{name: "two windows at once", world: budgeted(7, window("2", "", 0), window("0", "0 8 * * *", 2*time.Hour, karpenter.Underutilized), window("0", "0 8 * * *", 4*time.Hour, karpenter.Underutilized)), want: []string{zeroNow},
			has: details{Values: []string{"2026-07-14T12:00:00Z"}}, wording: bundletest.InSummary},
		{name: "weekend only", world: budgeted(7, window("2", "", 0), window("0", "0 0 * * SAT", 48*time.Hour)), want: []string{noReasons, open},
			has: details{Values: []string{"48 168"}}},
		{name: "always 0", world: budgeted(7, window("0", "", 0, karpenter.Drifted), window("20%", "", 0)), want: []string{always, open},
			has: details{Values: []string{"Drifted budgets[0]"}}},
		{name: "a window that never ends", world: budgeted(7, window("20%", "", 0), window("0", "@daily", 24*time.Hour, karpenter.Underutilized)), want: []string{always}},
		{name: "a number that wraps to -1", world: budgeted(7, window("4294967295", "", 0)), want: []string{always}},
		{name: "used up", world: budgeted(3, window("2", "", 0)).node("a", "bad1", notReady).node("a", "bad2", notReady), want: []string{usedUp},
			has: details{Values: []string{"2 Empty Drifted Underutilized 2", "bad1 NotReady bad2 NotReady"}, Arithmetic: []string{"2 - 2 = 0"}}},
		{name: "not quite", world: budgeted(3, window("2", "", 0)).node("a", "bad1", notReady), want: []string{open}, has: details{Values: []string{"Empty 1"}},
			wording: bundletest.InArithmetic},
		{name: "a range of hours", world: budgeted(7, window("2", "", 0), window("0", "0 12-18 * * *", 6*time.Hour, karpenter.Drifted)), want: []string{mismatch, open},
			has: details{Reasons: []report.Reason{"HourRange"}, Edits: []string{"budgets.1.schedule=0 12 * * *"}}},
		{name: "a range of single hours", world: budgeted(7, window("2", "", 0), window("0", "0 12-18 * * *", time.Hour, karpenter.Drifted)), want: []string{open}},
		{name: "a wish that is not met", world: budgeted(7, window("2", "", 0)), wish: mondayNoon, want: []string{"budget-wish-unmet@a proven", open},
			has: details{Commands: []string{`{"nodes":"0","reasons":["Drifted"],"schedule":"0 12 * * 1","duration":"2h"}`}}},
		{name: "a wish that is met", world: budgeted(7, window("2", "", 0), window("0", "0 12 * * *", 3*time.Hour, karpenter.Drifted)), wish: mondayNoon, want: []string{"budget-wish-met@a proven", open}},
		{name: "a budget of no nodes", world: budgeted(0, window("10%", "", 0)), want: []string{open}},
		{name: "weekday 7", world: budgeted(3, window("50%", "", 0), window("1", "0 9 * * 7", time.Hour, karpenter.Drifted)), want: []string{invalid},
			has:     details{Reasons: []report.Reason{"InvalidSchedule"}, Values: []string{"0 6", "7 6"}, Edits: []string{"budgets.1.schedule=0 9 * * 0"}, Commands: []string{`"0 9 * * 7"`}},
			wording: bundletest.InSummary},
		{name: "a zone in the schedule", world: budgeted(3, window("1", "TZ=Asia/Seoul 0 9 * * *", time.Hour)), want: []string{invalid},
			has: details{Reasons: []report.Reason{"InvalidSchedule"}, Evidence: []string{"spec.disruption.budgets[0].schedule"}}, wording: bundletest.InRemedies},
		{name: "a number too long", world: budgeted(3, window("99999999999999999999", "", 0)), want: []string{invalid},
			has: details{Reasons: []report.Reason{"InvalidNodes"}, Values: []string{"99999999999999999999"}}},
		{name: "never fires", world: budgeted(3, window("50%", "", 0), window("0", "0 0 30 2 *", time.Hour, karpenter.Drifted)), want: []string{never, always, open}},
		{name: "no reason at all", world: func() *world {
			w := budgeted(3)
			w.Pools = nil // which would write no empty list
			w.files["cluster/nodepools.karpenter.sh.json"] = `{"items":[{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"a"},"spec":{"disruption":{"consolidateAfter":"30s","budgets":[{"nodes":"50%"},{"nodes":"0","reasons":[]}]}}}]}`
			return w
		}(), want: []string{inert, open}},
		{name: "a window without length", world: budgeted(3, window("50%", "", 0), window("0", "@daily", 0)), want: []string{inert, open}},
		{name: "no limit at night", world: budgeted(20, window("20%", "0 6 * * *", 20*time.Hour, karpenter.Empty)), want: []string{replaced, open},
			has: details{Values: []string{"Drifted 2 Underutilized 2", "20", "Empty 4 Drifted unlimited"}}},
		{name: "windows that meet", world: budgeted(20, window("20%", "0 6 * * *", 20*time.Hour), window("30%", "0 2 * * *", 4*time.Hour)), want: []string{open}},
		{name: "no list is 10%", world: budgeted(20), want: []string{open}, has: details{Values: []string{"20", "Empty 2 Drifted 2 Underutilized 2"}}},
		{name: "an empty list", world: budgeted(3, []karpenter.Budget{}...), want: []string{replaced, open}, hasNot: details{Edits: []string{"-.duration=4h0m"}},
			wording: bundletest.InSummary},
		{name: "1 of a pool that gives only empty nodes", world: budgeted(3, window("1", "", 0)).edit(func(p *karpenter.NodePool) { p.Spec.Disruption.ConsolidationPolicy = karpenter.WhenEmpty }), want: []string{open}},
		{name: "1 of one node", world: budgeted(1, window("1", "", 0)), want: []string{open}},
		{name: "a zone that changes its clock", world: budgeted(7, window("20%", "", 0), window("1", "0 8 * * *", 4*time.Hour)), zone: newYork, want: []string{local, open},
			has: details{Values: []string{"1h America/New_York", "08:00-12:00 04:00-08:00 America/New_York"}}},
		{name: "a zone that does not", world: budgeted(7, window("20%", "", 0), window("2", "0 8 * * *", 4*time.Hour)), zone: seoul, want: []string{open}},
		{name: "NodeClaims that nobody collected", world: func() *world { w := budgeted(7, window("20%", "", 0)); w.Claims = nil; return w }(), want: []string{"budgets-open@a likely"},
			has: details{Values: []string{"20%"}}, wording: bundletest.InSummary},
		{name: "an hour in each hour", world: func() *world { w := budgeted(7, window("1", "@hourly", time.Hour)); w.Claims = nil; return w }(), want: []string{mismatch, "budgets-open@a likely"},
			has: details{Reasons: []report.Reason{"NeverCloses"}, Values: []string{"1"}}, wording: bundletest.InFigures | bundletest.InSummary},
		{name: "the least of two for nodes that nobody collected", world: func() *world { w := budgeted(7, window("20%", "", 0), window("3", "", 0)); w.Claims = nil; return w }(), want: []string{"budgets-open@a likely"},
			has: details{Values: []string{"20% 3"}}},
		{name: "0 whatever the nodes", world: func() *world { w := budgeted(7, window("0%", "", 0)); w.Nodes = nil; return w }(), want: []string{always},
			has: details{Values: []string{"0%"}}, wording: bundletest.InSummary},
		{name: "a percentage of unknown nodes beside an open window", world: func() *world {
			w := budgeted(7, window("10%", "", 0), window("0", "0 2 * * *", 8*time.Hour))
			w.Nodes = nil
			return w
		}(), want: []string{zeroNow, noReasons},
			has: details{Values: []string{"0", "2026-07-14T10:00:00Z"}}, wording: bundletest.InArithmetic | bundletest.InSummary},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.at.IsZero() {
				c.at = now
			}
			gaps := &gap.Log{}
			answer, ok := read(c.world.open(t), c.at, gaps, diagnose.RemovalOptions{Zone: c.zone, Budgets: scaledown.BudgetQuestion{Wish: c.wish}}).Budgets("a")
			if !ok {
				t.Fatal("no answer")
			}
			slices.Sort(c.want)
			if got := spelled(answer.Findings); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			checkDetails(t, answer.Findings, c.has, c.hasNot)
			bundletest.CheckWording(t, answer.Findings, c.wording)
			if unknown := c.world.Claims == nil || c.world.Nodes == nil; unknown == (len(gaps.List()) == 0) || unknown == (len(answer.Timeline) > 0) || unknown == (answer.Budgets[0].Nodes != nil) {
				t.Errorf("gaps %v, timeline of %d segments, nodes %v", gaps.List(), len(answer.Timeline), answer.Budgets[0].Nodes)
			}
			noteData(t, answer.Findings, report.BudgetZeroNow, report.BudgetUsedUp, report.BudgetZeroAlways, report.BudgetInvalid, report.BudgetNeverFires, report.BudgetInert,
				report.BudgetWithoutReasons, report.BudgetDefaultReplaced, report.BudgetOneBarsMultiNode, report.BudgetLocalTime, report.BudgetsOpen,
				report.BudgetScheduleMismatch, report.BudgetWishUnmet, report.BudgetWishMet)
		})
	}
}

func zone(t *testing.T, name string) *time.Location {
	t.Helper()
	z, err := time.LoadLocation(name)
	if err != nil {
		prerequisite.Missing(t, "no time zones here: %v", err)
	}
	return z
}

// edit changes the pool that was added last.
func (w *world) edit(change func(*karpenter.NodePool)) *world {
	change(&w.Pools[len(w.Pools)-1])
	return w
}

// On a node only the budgets of the reasons count for which it could go.
func TestNodeBudgets(t *testing.T) {
	drifted := func(_ *corev1.Node, c *karpenter.NodeClaim) {
		c.Status.Conditions = append(c.Status.Conditions, metav1.Condition{Type: karpenter.ConditionDrifted, Status: metav1.ConditionTrue})
	}
	daemon := func(p *corev1.Pod) { p.OwnerReferences[0].Kind = "DaemonSet" }
	zeroFor := func(reasons ...karpenter.Reason) *world {
		return budgeted(1, window("1", "", 0), window("0", "0 8 * * *", 4*time.Hour, reasons...))
	}
	for _, c := range []struct {
		name  string
		world *world
		want  string
	}{
		{"an empty node", zeroFor(karpenter.Empty).node("a", "x"), "for Empty until"},
		{"an empty node, another reason", zeroFor(karpenter.Underutilized).node("a", "x"), ""},
		{"a DaemonSet does not count", zeroFor(karpenter.Empty).node("a", "x").pod("x", "d", daemon), "for Empty until"},
		{"a node with pods", zeroFor(karpenter.Underutilized, karpenter.Empty).node("a", "x").pod("x", "p"), "for Underutilized until"},
		{"a node with pods, of a pool that gives up only empty ones", zeroFor(karpenter.Underutilized).edit(byPolicy(karpenter.WhenEmpty)).node("a", "x").pod("x", "p"), ""},
		{"the same, when no empty one may go", zeroFor(karpenter.Empty).edit(byPolicy(karpenter.WhenEmpty)).node("a", "x").pod("x", "p"), "for Empty until"},
		{"a drifted node", zeroFor(karpenter.Drifted).node("a", "x", drifted).pod("x", "p"), "for Drifted until"},
		{"a node that goes already", zeroFor(karpenter.Empty).node("a", "x", chosen), ""},
		{"a node of nobody", zeroFor().node("", "x"), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			var found string
			for _, f := range c.world.read(t).Node("x") {
				if f.Code == report.BudgetZeroNow {
					found += f.Summary
				}
			}
			if c.want == "" && found != "" || !strings.Contains(found, c.want) {
				t.Errorf("found %q, want %q", found, c.want)
			}
		})
	}
}

// A quote in a name or schedule does not end the shell's word.
func TestPatchCommandIsOneWord(t *testing.T) {
	w := budgeted(2, window("0", "0 8 * * *", time.Hour)).edit(func(p *karpenter.NodePool) { p.Name = "a'; rm -rf /; '" })
	answer, _ := w.read(t).Budgets("a'; rm -rf /; '")
	for _, f := range answer.Findings {
		for _, r := range f.Remedies {
			if r.Command != "" && !strings.Contains(r.Command, ` "a'; rm -rf /; '" `) {
				t.Errorf("%s: %s", f.Code, r.Command)
			}
		}
	}
}

// What Karpenter said of the pool is quoted with what it means.
func TestBlockingEvents(t *testing.T) {
	w := budgeted(7, window("0", "0 8 * * *", 4*time.Hour)).event("NodePool", "a", "DisruptionBlocked", karpenter.BudgetEvent(karpenter.Empty), 53*time.Minute).
		event("NodePool", "a", "DisruptionBlocked", "something else", time.Minute).event("Node", "a", "DisruptionBlocked", karpenter.BudgetEvent(karpenter.Empty), time.Minute)
	w.Events[0].Count = 41
	answer, _ := w.read(t).Budgets("a")
	checkDetails(t, answer.Findings, values("53m", "x41"), values("something", "1m"))
}

// The evidence for a closed window shows each window once, including one that is not active now.
func TestZeroNowShowsEveryWindow(t *testing.T) {
	w := budgeted(7, window("2", "", 0), window("0", "0 8 * * *", 4*time.Hour), window("0", "0 1 * * *", 4*time.Hour))
	found, _ := ruleCase{world: w, pool: "a"}.answer(t, report.BudgetZeroNow)
	if len(found) != 1 {
		t.Fatalf("got %q", spelled(found))
	}
	shown := map[string]int{}
	for _, e := range found[0].Because {
		budget, _, _ := strings.Cut(strings.TrimPrefix(e.Field, "spec.disruption."), ".")
		shown[budget]++
	}
	if active, later := shown["budgets[1]"], shown["budgets[2]"]; active == 0 || active != later {
		t.Errorf("evidence by budget: %v", shown)
	}
}
