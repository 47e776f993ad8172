package scaledown

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const budgetsPath = "/spec/disruption/budgets"

// BudgetPatch returns the JSON patch that changes a NodePool's disruption budgets to a new weekly schedule. Every fix of budgets uses it.
// It has no steps if the list stays the same, and the patch fails if an entry that it edits has changed since it was read.
func BudgetPatch(pool *karpenter.NodePool, rules karpenter.Rules, changed week.Week) (change.Steps, error) {
	written, err := changed.Write()
	if err != nil {
		return nil, err
	}
	old := week.Of(pool, rules).Entries
	var edits, removals, additions []change.Op
	for i := range old {
		path := fmt.Sprint(budgetsPath, "/", i)
		guard := change.Op{Op: "test", Path: path + "/nodes", Value: old[i].Nodes}
		if old[i].Schedule != nil {
			guard = change.Op{Op: "test", Path: path + "/schedule", Value: *old[i].Schedule}
		}
		k := slices.IndexFunc(written.Entries, func(e week.Entry) bool { return e.Origin == i })
		if k < 0 {
			removals = append([]change.Op{guard, {Op: "remove", Path: path}}, removals...) // the last first, so that indexes hold
		} else if ops := fieldOps(path, &old[i], &written.Entries[k]); len(ops) > 0 {
			edits = append(append(edits, guard), ops...)
		}
	}
	for i := range written.Entries {
		if e := &written.Entries[i]; e.Origin == week.Added {
			additions = append(additions, change.Op{Op: "add", Path: budgetsPath + "/-", Value: budgetEntry(e)})
		}
	}
	ops := slices.Concat(edits, removals, additions)
	if len(ops) == 0 {
		return nil, nil
	}
	return change.JSONPatch(change.NodePool(pool.Name), ops...), nil
}

// fieldOps returns the JSON patch operations that turn the budget at path from before into after.
func fieldOps(path string, before, after *week.Entry) (ops []change.Op) {
	old, now := budgetFields(before), budgetFields(after)
	for _, name := range slices.Concat([]string{"nodes", "reasons", "schedule", "duration"}, slices.Sorted(maps.Keys(before.Unknown))) {
		op := change.Op{Op: "replace", Path: path + "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(name), Value: now[name]}
		switch {
		case reflect.DeepEqual(old[name], now[name]):
			continue
		case now[name] == nil:
			op.Op = "remove"
		case old[name] == nil:
			op.Op = "add"
		}
		ops = append(ops, op)
	}
	return ops
}

// budgetFields returns the fields that are set in a disruption budget, by their JSON names.
func budgetFields(e *week.Entry) map[string]any {
	fields := map[string]any{"nodes": e.Nodes}
	if e.Reasons != nil {
		fields["reasons"] = e.Reasons
	}
	if e.Schedule != nil {
		fields["schedule"] = *e.Schedule
	}
	if e.Duration != nil {
		fields["duration"] = e.DurationText
	}
	for name, value := range e.Unknown {
		fields[name] = value
	}
	return fields
}

func budgetEntry(e *week.Entry) report.BudgetEntry {
	return report.BudgetEntry{Nodes: e.Nodes, Reasons: ReasonNames(e.Reasons), Schedule: e.ScheduleText(), Duration: e.DurationText}
}

// ReasonNames converts disruption reasons to strings. A nil list stays nil, and an empty one stays empty.
func ReasonNames(reasons []karpenter.Reason) []string {
	if reasons == nil {
		return nil
	}
	names := make([]string, len(reasons))
	for i, reason := range reasons {
		names[i] = string(reason)
	}
	return names
}

// UTCOffset is how many minutes the viewer's time zone is ahead of UTC.
func UTCOffset(c *Cluster) int {
	_, seconds := c.At.In(c.ClockZone()).Zone()
	return seconds / 60
}

// WithBudgets adds to a remedy the list of budgets that its edits result in, and the rows of the week that change. They are derived
// from the patch itself, so the screen cannot differ from the command.
func WithBudgets(c *Cluster, r check.Remedy) check.Remedy {
	edits := r.Steps.Edits()
	i := slices.IndexFunc(edits, func(e change.Edit) bool { return e.Kind == "NodePool" && c.Karpenter.Pools[e.Name] != nil })
	if i < 0 || r.Budgets != nil {
		return r
	}
	pool := c.Karpenter.Pools[edits[i].Name]
	patched := *pool
	for _, e := range edits {
		var err error
		if e.Object != edits[i].Object {
			continue
		}
		if patched, err = Patched(&patched, e); err != nil {
			return r
		}
	}
	r.Budgets, r.Week = BudgetChange(c, pool, &patched)
	return r
}

// BudgetChange returns the budgets of an edited pool, and the rows of the week that change. Both are nil if the budgets are the same.
// There is no list if a budget keeps an unknown field, which a pasted list would drop.
func BudgetChange(c *Cluster, pool, edited *karpenter.NodePool) (budgets []report.BudgetEntry, rows []report.WeekChange) {
	before, after := week.Of(pool, c.Release.Rules), week.Of(edited, c.Release.Rules)
	sameEntry := func(a, b week.Entry) bool { return reflect.DeepEqual(budgetFields(&a), budgetFields(&b)) }
	if len(after.Entries) > week.MaxEntries || slices.EqualFunc(before.Entries, after.Entries, sameEntry) {
		return nil, nil
	}
	if !slices.ContainsFunc(after.Entries, func(e week.Entry) bool { return len(e.Unknown) > 0 }) {
		for i := range after.Entries {
			budgets = append(budgets, budgetEntry(&after.Entries[i]))
		}
	}
	for _, row := range week.Changes(before, after, UTCOffset(c)) {
		rows = append(rows, report.WeekChange{When: row.When, Zone: c.ClockZone().String(), Reasons: ReasonNames(row.Reasons), Old: row.Old, New: row.New})
	}
	return budgets, rows
}

// RaiseBudgets returns the schedule with value as the limit for the reasons, in each weekly budget that tooLow selects. Every other reason
// and time stays as it is.
func RaiseBudgets(w week.Week, reasons []karpenter.Reason, value week.Value, tooLow func(*week.Entry) bool) week.Week {
	for i := range w.Entries {
		e := &w.Entries[i]
		raised := slices.DeleteFunc(slices.Clone(reasons), func(r karpenter.Reason) bool { return !e.AppliesTo(r) })
		if len(raised) > 0 && !e.Dated && !e.Invalid() && tooLow(e) {
			w = w.Lift(i, e.Times, raised...).Limit(e.Times, value, raised...)
		}
	}
	return w
}
