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

// keyLocator finds the chart values keys for the parts of one edit.
type keyLocator struct {
	*routing
	chart  *releaseChange
	object *managedObject
	// resizes is set if the edit changes resources.
	resizes bool

	set, undo values.Tree
	manual    []string
	// kept are the kubectl edits that the values in set supersede.
	kept []writers.Edit
	// unfound is set if a part needs the release's values, which were not given.
	unfound bool
}

func (l *keyLocator) addManualStep(format string, args ...any) {
	l.manual = append(l.manual, fmt.Sprintf(format, args...))
}

// setValue sets a key in the new Helm values, and records its old value for the undo.
func (l *keyLocator) setValue(key values.Path, value, old any) {
	l.set, l.undo = values.Merge(l.set, key.Nest(value)), values.Merge(key.Nest(old), l.undo)
}

// findKey runs find on the inline values, which override all others, and then on those from --values. Inline values lack the chart's
// defaults, so only a key with the current value counts there. searched is false if it needs --values and there are none.
func (l *keyLocator) findKey(find func(values.Outline) values.Match) (_ values.Match, searched bool) {
	if charts := l.object.Charts; len(charts) == 1 { // of several, equal amounts do not show which one renders the object
		if m := find(charts[0].Outline); m.Sure && m.Entries[0].HasValue() {
			l.chart.field = charts[0].Field
			return m, true
		}
	}
	l.unfound = l.unfound || !l.chart.hasGiven
	return find(l.chart.given), l.chart.hasGiven
}

// recordMatch records the keys of a match and reports whether it is certain. If not, it adds a manual step. what names the searched field.
func (l *keyLocator) recordMatch(m values.Match, what string) bool {
	for _, e := range m.Entries {
		l.chart.keys = append(l.chart.keys, e.Path)
	}
	switch {
	case m.Sure:
		return true
	case len(m.Entries) == 0:
		l.addManualStep("No key in the given values sets %s. Check that they are from helm get values --all of this release; if so, the chart or a post-renderer has to change.", what)
		return false
	case len(m.Entries) == 1:
		l.addManualStep("%s may set %s, but the values do not show it. Check with helm template before you change it.", "Key "+m.Keys()[0], what)
	default:
		l.addManualStep("One of the keys %s sets %s. Check with helm template which one, then change it.", strings.Join(m.Keys(), " or "), what)
	}
	l.chart.uncertain = true
	return false
}

// setResources writes a container's new requests and limits to their key in the Helm values. It adds a manual step instead if the key is
// uncertain or cannot be set safely.
func (l *keyLocator) setResources(r containerResize) {
	target := l.object.searchTarget(r.container)
	if l.routeToPostRenderer(target, r) {
		return
	}
	m, searched := l.findKey(func(o values.Outline) values.Match { return o.Resources(target) })
	if !searched || !l.recordMatch(m, "the resources of container "+r.container) {
		return
	}
	l.recordImageDrift(r.container, m.Entries[0])
	key := m.Entries[0].Path
	sharedWith, workloads := check.Noun(len(m.Shared), "container")+" "+check.Join(m.Shared), l.sharingWorkloads(r.container)
	switch {
	case m.Entries[0].Parameter:
		l.addManualStep("Change the parameters below %s in %s, which override its values.", key, l.object.Manager.Release())
	case key.InList():
		l.addManualStep("%s", l.wholeValueInstruction(key, "change "+key.String()))
	case len(m.Shared) > 0 && lowersLimit(r):
		l.chart.uncertain = true
		l.addManualStep("Key %s also sets the limits of %s. Lower it only if that needs no more.", key, sharedWith)
	case workloads != "" && lowersLimit(r):
		l.chart.uncertain = true
		l.addManualStep("Key %s seems to set the limits of %s too. Lower it only if that needs no more.", key, workloads)
	default:
		if workloads != "" {
			l.remedy.Warn(report.CautionRestart, fmt.Sprintf("Key %s seems to set the resources of %s too, which the upgrade then resizes and restarts.", key, workloads))
		}
		l.setValue(key, values.Replacing(r.old, r.new), values.Replacing(r.new, r.old))
		l.supersedeResourceEdits(r)
		if len(m.Shared) > 0 {
			l.remedy.Warn(report.CautionSideEffect, fmt.Sprintf("Key %s also sets the resources of %s.", key, sharedWith))
		}
		if m.ChartWide {
			l.remedy.Warn(report.CautionSideEffect, fmt.Sprintf("Key %s is a default for the other containers of the release too.", key))
		}
	}
}

// routeToPostRenderer adds a manual step and returns true if a post-renderer patch of the HelmRelease sets the resources, so that no value
// can change them. For a patch with a selector, which may not match, it only warns.
func (l *keyLocator) routeToPostRenderer(target values.Target, r containerResize) bool {
	patch := l.object.PostRenderer(target)
	if patch == nil {
		return false
	}
	place := patch.Path.String() + " of " + l.object.Manager.Release()
	if patch.BySelector {
		l.remedy.Warn(report.CautionReverted, "If the selector of "+place+" matches "+l.object.title()+", that patch overrides the values. Change the resources there instead.")
		return false
	}
	l.addManualStep("Change the resources of container %s in %s, as listed above.", r.container, place)
	return true
}

// sharingWorkloads names the release's other workloads that seem to take their resources from the same key.
func (l *keyLocator) sharingWorkloads(container string) string {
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

// lowersLimit reports whether the resize lowers a limit, or adds one where there was none.
func lowersLimit(r containerResize) bool {
	for name, limit := range r.new.Limits {
		if old, limited := r.old.Limits[name]; !limited || limit.Cmp(old) < 0 {
			return true
		}
	}
	return false
}

// wholeValueInstruction is the instruction for a value that a values file must replace as a whole, but that the snapshot has only in part.
func (l *keyLocator) wholeValueInstruction(key values.Path, edit string) string {
	if !l.chart.isManagedByHelm() {
		return fmt.Sprintf("In %s of %s, %s and keep the rest.", key.Whole(), l.chart.valuesLocation(), edit)
	}
	return fmt.Sprintf("Copy all of %s from %s to %s, and %s.", key.Whole(), l.chart.valuesLocation(), l.chart.file, edit)
}

// setCounts writes replica counts or PodDisruptionBudget bounds, but only if the chart has a key for each: a budget must not get both bounds.
func (l *keyLocator) setCounts(all []countChange) {
	i := slices.IndexFunc(all, func(c countChange) bool { return c.old != nil })
	if i < 0 {
		if len(all) > 0 {
			l.addManualStep("Set %s under the chart's key for it, in %s.", all[0].kind, l.chart.valuesLocation())
		}
		return
	}
	m, searched := l.findKey(func(o values.Outline) values.Match {
		return o.Field(l.object.searchTarget(""), all[i].kind, all[i].old.String())
	})
	if !searched || !l.recordMatch(m, fmt.Sprintf("%s of %s %s", all[i].kind, l.object.Kind, l.object.Name)) {
		return
	}
	found := m.Entries[0].Path
	keyOf := func(c countChange) values.Path {
		if c == all[i] {
			return found
		}
		return found[:len(found)-1].Child(string(c.kind))
	}
	if found.InList() || m.Entries[0].Parameter || slices.ContainsFunc(all, func(c countChange) bool { return c != all[i] && !l.chart.given.Has(keyOf(c)) }) {
		l.chart.uncertain = true
		l.addManualStep("Change %s in %s. The values do not show that the chart accepts the new form.", found, l.chart.valuesLocation())
		return
	}
	for _, c := range all {
		l.setValue(keyOf(c), orNull(c.new), orNull(c.old))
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

// setPodAnnotations writes changed pod annotations to their key in the Helm values, or adds a manual step if the key is uncertain or in a
// list.
func (l *keyLocator) setPodAnnotations(changed map[string]any) {
	if len(changed) == 0 {
		return
	}
	m, searched := l.findKey(func(o values.Outline) values.Match {
		return o.Field(l.object.searchTarget(""), values.PodAnnotations, "")
	})
	if !searched || !l.recordMatch(m, "the pod annotations of "+l.object.Kind+" "+l.object.Name) {
		return
	}
	key := m.Entries[0].Path
	if key.InList() {
		l.addManualStep("%s", l.wholeValueInstruction(key, "change "+key.String()))
		return
	}
	for name, value := range changed {
		var old any
		if text, set := l.object.template.Annotations[name]; set {
			old = text
		}
		l.setValue(key.Child(name), value, old)
	}
}

// setProgramSettings changes each setting at the key in the Helm values that has its current value, or adds a manual step. It reports
// whether all are left to the chart, which computes them.
func (l *keyLocator) setProgramSettings(all []setting) (computed bool) {
	edited := map[string]values.Entry{} // by key, because one text can hold several settings
	var left []setting
	var byHand []manualReplacement
	for _, s := range all {
		if s.old == "" {
			l.addSettingByHand(s)
			continue
		}
		target := l.object.searchTarget(s.container)
		m, searched := l.findKey(func(o values.Outline) values.Match { return o.Setting(target, s.name, s.old) })
		switch {
		case !searched:
			l.recordSettingPlace(s, l.chart.valuesLocation())
		case len(m.Entries) == 0 && !l.isSetByChart(s):
			l.addSettingByHand(s)
		case len(m.Entries) == 0 && l.resizes:
			left = append(left, s)
		case len(m.Entries) == 0:
			l.recordSettingPlace(s, l.chart.valuesLocation())
			l.addManualStep("No key holds %s, so the chart computes it. Its documentation says how to set it to %s.", values.Setting{Name: s.name, Value: s.old}, s.new)
		case l.recordMatch(m, s.name):
			byHand = l.changeSetting(s, m.Entries[0], edited, byHand)
		default:
			l.recordSettingPlace(s, "")
		}
	}
	for _, r := range byHand {
		if edit := "replace " + check.Join(r.texts); r.Parameter {
			l.addManualStep("In the parameter %s of %s, %s.", r.Path, l.object.Manager.Release(), edit)
		} else {
			l.addManualStep("%s", l.wholeValueInstruction(r.Path, edit))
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

// isSetByChart reports whether the present value is in what the chart rendered, and not the image's or the program's default.
func (l *keyLocator) isSetByChart(s setting) bool {
	if s.variable == "" && l.remedy.Settings[s.index].Source == "configMap" {
		return true
	}
	k := facts.ContainerIn(&l.object.template.Spec, s.container)
	return k != nil && currentSettingValue(*k, s.variable, s.name) == s.old
}

// addSettingByHand tells the user to add a setting that the values lack. This is manual because charts name their list of variables
// differently, and replace it whole.
func (l *keyLocator) addSettingByHand(s setting) {
	if l.recordSettingPlace(s, l.chart.valuesLocation()); s.variable != "" {
		l.addManualStep("Add %s to the variables of container %s in %s, under the chart's key for them.", l.formatEnvSetting(s), s.container, l.chart.valuesLocation())
	}
}

// formatEnvSetting formats a setting's new value as "NAME=value", or as an option in a variable, such as "-Xmx1g in JAVA_OPTS".
func (l *keyLocator) formatEnvSetting(s setting) string {
	if s.name == s.variable {
		return s.name + "=" + s.new
	}
	return values.Setting{Name: s.name, Value: s.new}.String() + " in " + s.variable
}

// recordSettingPlace records where the user must change a setting. where is "" if another step covers it.
func (l *keyLocator) recordSettingPlace(s setting, where string) {
	if s.variable != "" {
		return
	}
	own := &l.remedy.Settings[s.index]
	if own.InStep = where == ""; !own.InStep {
		addSourceToSetting(own, where)
	}
}

// manualReplacement is what the user replaces in one value.
type manualReplacement struct {
	values.Entry
	texts []string
}

// changeSetting writes the value with the new setting or, if that is not possible, adds it to the manual replacements.
func (l *keyLocator) changeSetting(s setting, e values.Entry, edited map[string]values.Entry, byHand []manualReplacement) []manualReplacement {
	l.recordSettingPlace(s, "")
	old, _ := e.Holds(s.name, s.old)
	current, again := edited[e.Path.String()]
	if !again {
		current = e
	}
	if changed, whole := current.With(old, s.new); whole {
		edited[e.Path.String()] = changed
		l.setValue(e.Path, typedValue(changed), typedValue(e))
		return byHand
	}
	i := slices.IndexFunc(byHand, func(r manualReplacement) bool { return slices.Equal(r.Path, e.Path) })
	if i < 0 {
		i, byHand = len(byHand), append(byHand, manualReplacement{Entry: e})
	}
	byHand[i].texts = append(byHand[i].texts, fmt.Sprintf("%s with %s", old, values.Setting{Name: old.Name, Value: s.new}))
	return byHand
}

// typedValue returns the entry's value as a float64 if it is a number, which a chart's schema may require, and otherwise as a string.
func typedValue(e values.Entry) any {
	if n, err := strconv.ParseFloat(e.Text, 64); err == nil && e.Number {
		return n
	}
	return e.Text
}
