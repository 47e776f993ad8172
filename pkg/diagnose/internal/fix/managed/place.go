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

// inlineField is the field of the Application or HelmRelease that takes the change, nil if it is not known.
func (c *releaseChange) inlineField() values.Path {
	switch o := c.object; {
	case c.field != nil:
		return c.field
	case o.Manager.Tool == facts.Flux:
		return values.Path{"spec", "values"} // it overrides valuesFrom, but for a targetPath
	case len(o.Charts) == 1 && !o.ValuesInGit():
		return o.Charts[0].Field
	}
	return nil
}

// findInlineValues returns the Application, ApplicationSet or HelmRelease and its field in which to change the values, with cautions if
// something reverts an edit there.
func (c *releaseChange) findInlineValues() inlineValues {
	o := c.object
	in := inlineValues{title: o.Manager.Release(), field: c.inlineField()}
	if o.DeployerWasRead() {
		in.object = &o.Deployer.Object
	}
	if in.field == nil || o.Parent == nil {
		return in
	}
	in.appliedFrom = o.Parent.EditLocation()
	if owner := facts.CustomResourceOwner(&o.Deployer.Metadata); owner != nil && owner.Kind == "ApplicationSet" {
		in.object = &change.Object{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: o.Deployer.Object.Namespace, Name: owner.Name}
		in.title, in.field = facts.KindAndName(owner.Kind, owner.Name), values.Path{"spec", "template"}.Child(in.field...)
		in.cautions = report.Warn(report.CautionSideEffect, fmt.Sprintf("%s reverts an edit of the Application. Its template also serves its other Applications.", in.title))
		if in.appliedFrom == in.title {
			in.appliedFrom = ""
			return in
		}
	}
	reverted := fmt.Sprintf("An edit of %s in the cluster is reverted.", in.title)
	if o.Parent.Manager.SyncsManifests() {
		reverted = fmt.Sprintf("Change %s in Git, or the next sync reverts it.", in.title)
	}
	in.cautions = in.cautions.Warn(report.CautionReverted, reverted)
	return in
}

// valuesLocation describes where the user changes the release's values, such as a field of a HelmRelease or a file in Git.
func (c *releaseChange) valuesLocation() string {
	switch o, in := c.object, c.findInlineValues(); {
	case in.appliedFrom != "":
		return in.field.String() + " of " + in.title + ", in " + in.appliedFrom
	case in.field != nil:
		return in.field.String() + " of " + in.title
	case len(o.Charts) > 1:
		return "the values of the source of " + in.title + " that renders " + o.title()
	case o.ValuesInGit():
		return "the values file in Git of " + in.title
	}
	return "the values of " + c.object.Manager.Release()
}

// extractTargetPathKeys replaces the new values that a HelmRelease takes from a targetPath of valuesFrom with manual steps, because they
// would have no effect in the YAML.
func (l *keyLocator) extractTargetPathKeys() {
	if l.object.Deployer == nil {
		return
	}
	for _, o := range l.object.Deployer.Overrides {
		value, set, found := o.Path.Take(l.set)
		if !found {
			continue
		}
		old, undo, _ := o.Path.Take(l.undo)
		l.set, l.undo = set, undo
		key := fmt.Sprintf("key %s of %s %s/%s", o.Key, o.Kind, l.object.Deployer.Object.Namespace, o.Name)
		switch {
		case value == nil:
			l.addManualStep("Remove the item with targetPath %s from valuesFrom of %s, and any default of that key.", o.Path, l.object.Manager.Release())
			l.chart.undoByHand = append(l.chart.undoByHand, "Restore the item of valuesFrom.")
		case fmt.Sprint(value) != fmt.Sprint(old):
			l.addManualStep("Set %s to %v. It is the targetPath %s, which overrides spec.values.", key, value, o.Path)
			l.chart.undoByHand = append(l.chart.undoByHand, fmt.Sprintf("Set %s back to %v.", key, old))
		}
	}
}

// warnOfNull warns that a null in the new values may fail to remove its key: if the chart has no default for it, or if client-side apply
// drops it.
func (x *routing) warnOfNull(c *releaseChange) {
	if !values.HasNull(c.set) {
		return
	}
	text := "A null removes a default of the chart. If the chart has none, delete the key from your values instead, or it can become 0."
	if c.inlineField() != nil {
		text = check.Sentences(text, "Client-side kubectl apply drops the null, which brings the default back.")
	}
	x.remedy.Warn(report.CautionPrecondition, text)
}
