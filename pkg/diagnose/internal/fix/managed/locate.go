package managed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/writers"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// locator finds the chart values keys for the parts of one edit.
type locator struct {
	*routing
	chart  *chart
	object *object
	// resizes is set if the edit changes resources.
	resizes bool

	set, undo values.Tree
	manual    []string
	// kept are the kubectl edits that the values in set supersede.
	kept []writers.Edit
	// unfound is set if a part needs the release's values, which were not given.
	unfound bool
}

func (l *locator) byHand(format string, args ...any) {
	l.manual = append(l.manual, fmt.Sprintf(format, args...))
}

func (l *locator) write(key values.Path, value, old any) {
	l.set, l.undo = values.Merge(l.set, key.Nest(value)), values.Merge(key.Nest(old), l.undo)
}

// search looks in the inline values first, because they override all others. They lack the chart's defaults, so only a key that has
// the present value counts there. It returns false if there are no values that could have the key.
func (l *locator) search(find func(values.Outline) values.Match) (_ values.Match, searched bool) {
	if charts := l.object.Charts; len(charts) == 1 { // of several, equal amounts do not show which one renders the object
		if m := find(charts[0].Outline); m.Sure && m.Entries[0].HasValue() {
			l.chart.field = charts[0].Field
			return m, true
		}
	}
	l.unfound = l.unfound || !l.chart.hasGiven
	return find(l.chart.given), l.chart.hasGiven
}

// sure records the keys of a match and reports whether it is certain. If not, it adds a manual step. what names the searched field.
func (l *locator) sure(m values.Match, what string) bool {
	for _, e := range m.Entries {
		l.chart.keys = append(l.chart.keys, e.Path)
	}
	switch {
	case m.Sure:
		return true
	case len(m.Entries) == 0:
		l.byHand("No key in the given values sets %s. Check that they are from helm get values --all of this release; if so, the chart or a post-renderer has to change.", what)
		return false
	case len(m.Entries) == 1:
		l.byHand("%s may set %s, but the values do not show it. Check with helm template before you change it.", "Key "+m.Keys()[0], what)
	default:
		l.byHand("One of the keys %s sets %s. Check with helm template which one, then change it.", strings.Join(m.Keys(), " or "), what)
	}
	l.chart.uncertain = true
	return false
}

func (l *locator) resize(r resize) {
	target := l.object.target(r.container)
	if l.inPostRenderer(target, r) {
		return
	}
	m, searched := l.search(func(o values.Outline) values.Match { return o.Resources(target) })
	if !searched || !l.sure(m, "the resources of container "+r.container) {
		return
	}
	l.compareImage(r.container, m.Entries[0])
	key := m.Entries[0].Path
	sharedWith, workloads := check.Noun(len(m.Shared), "container")+" "+check.Join(m.Shared), l.sharingWorkloads(r.container)
	switch {
	case m.Entries[0].Parameter:
		l.byHand("Change the parameters below %s in %s, which override its values.", key, l.object.Manager.Release())
	case key.InList():
		l.byHand("%s", l.editWhole(key, "change "+key.String()))
	case len(m.Shared) > 0 && lowersLimit(r):
		l.chart.uncertain = true
		l.byHand("Key %s also sets the limits of %s. Lower it only if that needs no more.", key, sharedWith)
	case workloads != "" && lowersLimit(r):
		l.chart.uncertain = true
		l.byHand("Key %s seems to set the limits of %s too. Lower it only if that needs no more.", key, workloads)
	default:
		if workloads != "" {
			l.remedy.Warn(report.CautionRestart, fmt.Sprintf("Key %s seems to set the resources of %s too, which the upgrade then resizes and restarts.", key, workloads))
		}
		l.write(key, values.Replacing(r.old, r.new), values.Replacing(r.new, r.old))
		l.keepAmounts(r)
		if len(m.Shared) > 0 {
			l.remedy.Warn(report.CautionSideEffect, fmt.Sprintf("Key %s also sets the resources of %s.", key, sharedWith))
		}
		if m.ChartWide {
			l.remedy.Warn(report.CautionSideEffect, fmt.Sprintf("Key %s is a default for the other containers of the release too.", key))
		}
	}
}

// inPostRenderer reports whether a patch of the HelmRelease sets the resources, so that no value can change them.
func (l *locator) inPostRenderer(target values.Target, r resize) bool {
	patch := l.object.PostRenderer(target)
	if patch == nil {
		return false
	}
	place := patch.Path.String() + " of " + l.object.Manager.Release()
	if patch.BySelector {
		l.remedy.Warn(report.CautionReverted, "If the selector of "+place+" matches "+l.object.title()+", that patch overrides the values. Change the resources there instead.")
		return false
	}
	l.byHand("Change the resources of container %s in %s, as listed above.", r.container, place)
	return true
}

// sharingWorkloads names the release's other workloads that seem to take their resources from the same key.
func (l *locator) sharingWorkloads(container string) string {
	kind, isWorkload := workload.Selectable(l.object.Kind)
	if !isWorkload {
		return ""
	}
	var titles []string
	for w := range facts.WorkloadsOfKind(l.snap, kind) {
		if w.Object != l.object.Object {
			continue
		}
		for _, other := range l.sources().Sharers(l.snap, &w, container) {
			titles = append(titles, other.Title())
		}
	}
	return check.Join(slices.Compact(titles))
}

func lowersLimit(r resize) bool {
	for name, limit := range r.new.Limits {
		if old, limited := r.old.Limits[name]; !limited || limit.Cmp(old) < 0 {
			return true
		}
	}
	return false
}

// editWhole is the instruction for a value that a values file must replace as a whole, but that the snapshot has only in part.
func (l *locator) editWhole(key values.Path, edit string) string {
	if !l.chart.byHelm() {
		return fmt.Sprintf("In %s of %s, %s and keep the rest.", key.Whole(), l.chart.place(), edit)
	}
	return fmt.Sprintf("Copy all of %s from %s to %s, and %s.", key.Whole(), l.chart.place(), l.chart.file, edit)
}

// counts writes replica counts or PodDisruptionBudget bounds, but only if the chart has a key for each: a budget must not get both bounds.
func (l *locator) counts(all []count) {
	i := slices.IndexFunc(all, func(c count) bool { return c.old != nil })
	if i < 0 {
		if len(all) > 0 {
			l.byHand("Set %s under the chart's key for it, in %s.", all[0].kind, l.chart.place())
		}
		return
	}
	m, searched := l.search(func(o values.Outline) values.Match {
		return o.Field(l.object.target(""), all[i].kind, all[i].old.String())
	})
	if !searched || !l.sure(m, fmt.Sprintf("%s of %s %s", all[i].kind, l.object.Kind, l.object.Name)) {
		return
	}
	found := m.Entries[0].Path
	keyOf := func(c count) values.Path {
		if c == all[i] {
			return found
		}
		return found[:len(found)-1].Child(string(c.kind))
	}
	if found.InList() || m.Entries[0].Parameter || slices.ContainsFunc(all, func(c count) bool { return c != all[i] && !l.chart.given.Has(keyOf(c)) }) {
		l.chart.uncertain = true
		l.byHand("Change %s in %s. The values do not show that the chart accepts the new form.", found, l.chart.place())
		return
	}
	for _, c := range all {
		l.write(keyOf(c), orNull(c.new), orNull(c.old))
		if e := (writers.Edit{Field: string(c.kind)}); slices.Contains(l.object.drift, e) {
			l.kept, l.chart.conflicts = append(l.kept, e), true
		}
	}
}

func orNull(v *intstr.IntOrString) any {
	if v == nil {
		return nil
	}
	return *v
}

func (l *locator) annotations(changed map[string]any) {
	if len(changed) == 0 {
		return
	}
	m, searched := l.search(func(o values.Outline) values.Match { return o.Field(l.object.target(""), values.PodAnnotations, "") })
	if !searched || !l.sure(m, "the pod annotations of "+l.object.Kind+" "+l.object.Name) {
		return
	}
	key := m.Entries[0].Path
	if key.InList() {
		l.byHand("%s", l.editWhole(key, "change "+key.String()))
		return
	}
	for name, value := range changed {
		var old any
		if text, set := l.object.template.Annotations[name]; set {
			old = text
		}
		l.write(key.Child(name), value, old)
	}
}

// settings changes each setting at the key that has its current value. It reports whether all are left to the chart, which computes them.
func (l *locator) settings(all []setting) (computed bool) {
	edited := map[string]values.Entry{} // by key, because one text can hold several settings
	var left []setting
	var byHand []replacement
	for _, s := range all {
		if s.old == "" {
			l.addSetting(s)
			continue
		}
		target := l.object.target(s.container)
		m, searched := l.search(func(o values.Outline) values.Match { return o.Setting(target, s.name, s.old) })
		switch {
		case !searched:
			l.place(s, l.chart.place())
		case len(m.Entries) == 0 && !l.setByChart(s):
			l.addSetting(s)
		case len(m.Entries) == 0 && l.resizes:
			left = append(left, s)
		case len(m.Entries) == 0:
			l.place(s, l.chart.place())
			l.byHand("No key holds %s, so the chart computes it. Its documentation says how to set it to %s.", values.Setting{Name: s.name, Value: s.old}, s.new)
		case l.sure(m, s.name):
			byHand = l.changeSetting(s, m.Entries[0], edited, byHand)
		default:
			l.place(s, "")
		}
	}
	for _, r := range byHand {
		if edit := "replace " + check.Join(r.texts); r.Parameter {
			l.byHand("In the parameter %s of %s, %s.", r.Path, l.object.Manager.Release(), edit)
		} else {
			l.byHand("%s", l.editWhole(r.Path, edit))
		}
	}
	for _, s := range slices.Backward(left) {
		l.remedy.Warn(report.CautionPrecondition, fmt.Sprintf("%s is not in the values, so the chart computes it. If it is still %s after the upgrade, see the chart's documentation.", s.name, s.old))
		if s.variable == "" {
			l.remedy.Settings = slices.Delete(l.remedy.Settings, s.index, s.index+1)
		}
	}
	return len(left) == len(all)
}

// setByChart reports whether the present value is in what the chart rendered, and not the image's or the program's default.
func (l *locator) setByChart(s setting) bool {
	if s.variable == "" && l.remedy.Settings[s.index].Source == "configMap" {
		return true
	}
	k := facts.ContainerIn(&l.object.template.Spec, s.container)
	return k != nil && presentValue(*k, s.variable, s.name) == s.old
}

// addSetting handles a setting that the values do not have yet. Charts name their list of variables differently, and replace it whole.
func (l *locator) addSetting(s setting) {
	if l.place(s, l.chart.place()); s.variable != "" {
		l.byHand("Add %s to the variables of container %s in %s, under the chart's key for them.", l.variableOf(s), s.container, l.chart.place())
	}
}

func (l *locator) variableOf(s setting) string {
	if s.name == s.variable {
		return s.name + "=" + s.new
	}
	return values.Setting{Name: s.name, Value: s.new}.String() + " in " + s.variable
}

// place records where the user must change a setting. where is "" if another step covers it.
func (l *locator) place(s setting, where string) {
	if s.variable != "" {
		return
	}
	own := &l.remedy.Settings[s.index]
	if own.InStep = where == ""; !own.InStep {
		through(own, where)
	}
}

// replacement is what the user replaces in one value.
type replacement struct {
	values.Entry
	texts []string
}

// changeSetting writes the value with the new setting or, if that is not possible, adds it to the manual replacements.
func (l *locator) changeSetting(s setting, e values.Entry, edited map[string]values.Entry, byHand []replacement) []replacement {
	l.place(s, "")
	old, _ := e.Holds(s.name, s.old)
	current, again := edited[e.Path.String()]
	if !again {
		current = e
	}
	if changed, whole := current.With(old, s.new); whole {
		edited[e.Path.String()] = changed
		l.write(e.Path, valueOf(changed), valueOf(e))
		return byHand
	}
	i := slices.IndexFunc(byHand, func(r replacement) bool { return slices.Equal(r.Path, e.Path) })
	if i < 0 {
		i, byHand = len(byHand), append(byHand, replacement{Entry: e})
	}
	byHand[i].texts = append(byHand[i].texts, fmt.Sprintf("%s with %s", old, values.Setting{Name: old.Name, Value: s.new}))
	return byHand
}

// valueOf keeps a number a number, which a chart's schema may require.
func valueOf(e values.Entry) any {
	if n, err := strconv.ParseFloat(e.Text, 64); err == nil && e.Number {
		return n
	}
	return e.Text
}
