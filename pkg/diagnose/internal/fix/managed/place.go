package managed

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// inlineValues is the field of an Application, ApplicationSet or HelmRelease in which values are changed.
type inlineValues struct {
	// object is nil if it was not read.
	object *change.Object
	title  string
	field  values.Path
	// appliedFrom is the place that overwrites the object, if any.
	appliedFrom string
	cautions    report.Cautions
}

// inlineField returns the path of the inline Helm values in the Application or HelmRelease, or nil if it is not known.
func (c *releaseChange) inlineField() values.Path {
	switch o := c.object; {
	case c.field != nil:
		return c.field
	case o.Manager.Tool == facts.Flux:
		return values.Path{"spec", "values"} // It overrides valuesFrom, except for items with a targetPath.
	case len(o.Charts) == 1 && !o.ValuesInGit():
		return o.Charts[0].Field
	}
	return nil
}

// findInlineValues returns the Application, ApplicationSet or HelmRelease and its field in which to change the values, with cautions if
// something reverts an edit there.
func (c *releaseChange) findInlineValues() inlineValues {
	o := c.object
	inline := inlineValues{title: o.Manager.Release(), field: c.inlineField()}
	if o.DeployerWasRead() {
		inline.object = &o.Deployer.Object
	}
	if inline.field == nil || o.Parent == nil {
		return inline
	}
	inline.appliedFrom = o.Parent.EditLocation()
	if owner := facts.CustomResourceOwner(&o.Deployer.Metadata); owner != nil && owner.Kind == "ApplicationSet" {
		inline.object = &change.Object{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: o.Deployer.Object.Namespace, Name: owner.Name}
		inline.title = facts.KindAndName(owner.Kind, owner.Name)
		inline.field = values.Path{"spec", "template"}.Child(inline.field...)
		inline.cautions = report.Warn(report.CautionSideEffect, fmt.Sprintf("%s reverts an edit of the Application. Its template also serves its other Applications.", inline.title))
		if inline.appliedFrom == inline.title { // Nothing else applies the ApplicationSet, so an edit of it persists.
			inline.appliedFrom = ""
			return inline
		}
	}
	reverted := fmt.Sprintf("An edit of %s in the cluster is reverted.", inline.title)
	if o.Parent.Manager.SyncsManifests() {
		reverted = fmt.Sprintf("Change %s in Git, or the next sync reverts it.", inline.title)
	}
	inline.cautions = inline.cautions.Warn(report.CautionReverted, reverted)
	return inline
}

// valuesLocation describes where the user changes the release's values, such as a field of a HelmRelease or a file in Git.
func (c *releaseChange) valuesLocation() string {
	o := c.object
	in := c.findInlineValues()
	switch {
	case in.appliedFrom != "":
		return in.field.String() + " of " + in.title + ", in " + in.appliedFrom
	case in.field != nil:
		return in.field.String() + " of " + in.title
	case len(o.Charts) > 1:
		return "the values of the source of " + in.title + " that renders " + o.title()
	case o.ValuesInGit():
		return o.Manager.InRepository("the values file in Git of " + in.title)
	}
	return "the values of " + c.object.Manager.Release()
}

// extractTargetPathKeys removes from the new Helm values each key that a Flux HelmRelease sets through a targetPath in valuesFrom, and
// adds a manual step for it. A targetPath overrides spec.values, so the new value would have no effect there.
func (l *keyLocator) extractTargetPathKeys() {
	if l.object.Deployer == nil {
		return
	}
	for _, o := range l.object.Deployer.Overrides {
		value, otherNewValues, found := o.Path.Take(l.newValues)
		if !found {
			continue
		}
		old, otherOldValues, _ := o.Path.Take(l.oldValues)
		l.newValues = otherNewValues
		l.oldValues = otherOldValues
		key := fmt.Sprintf("key %s of %s %s/%s", o.Key, o.Kind, l.object.Deployer.Object.Namespace, o.Name)
		switch {
		case value == nil:
			l.addManualStep("Remove the item with targetPath %s from valuesFrom of %s, and any default of that key.", o.Path, l.object.Manager.Release())
			l.release.manualUndoSteps = append(l.release.manualUndoSteps, "Restore the item of valuesFrom.")
		case fmt.Sprint(value) != fmt.Sprint(old):
			l.addManualStep("Set %s to %v. It is the targetPath %s, which overrides spec.values.", key, value, o.Path)
			l.release.manualUndoSteps = append(l.release.manualUndoSteps, fmt.Sprintf("Set %s back to %v.", key, old))
		}
	}
}

// warnAboutNull warns that a null in the new values may fail to remove its key: if the chart has no default for it, or if client-side apply
// drops it.
func (r *routing) warnAboutNull(c *releaseChange) {
	if !values.HasNull(c.newValues) {
		return
	}
	text := "A null removes a default of the chart. If the chart has none, delete the key from your values instead, or it can become 0."
	if c.inlineField() != nil {
		text = check.Sentences(text, "Client-side kubectl apply drops the null, which brings the default back.")
	}
	r.remedy.Warn(report.CautionPrecondition, text)
}
