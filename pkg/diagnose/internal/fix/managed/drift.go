package managed

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/writers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// editedAmounts are the requests and limits that kubectl has set in a container.
func (o *object) editedAmounts(container string) (fields []string) {
	for _, e := range o.drift {
		if e.Container == container && e.IsAmount() {
			fields = append(fields, e.Field)
		}
	}
	return fields
}

// keepAmounts records that the new values include all of a container's requests and limits, which supersedes kubectl's edits of them.
func (l *locator) keepAmounts(r resize) {
	for _, field := range l.object.editedAmounts(r.container) {
		side, name, _ := strings.Cut(field, ".")
		old, changed := r.old.Limits, r.new.Limits
		if side == "requests" {
			old, changed = r.old.Requests, r.new.Requests
		}
		l.kept = append(l.kept, writers.Edit{Container: r.container, Field: field})
		l.chart.conflicts = l.chart.conflicts || !old[corev1.ResourceName(name)].Equal(changed[corev1.ResourceName(name)])
	}
}

// meetDrift warns of the kubectl edits that the next upgrade affects, except those that the values already have.
func (l *locator) meetDrift() {
	o := l.object
	unkept := slices.DeleteFunc(slices.Clone(o.drift), func(e writers.Edit) bool { return slices.Contains(l.kept, e) || l.inValues(e) })
	if len(l.kept) > 0 {
		l.remedy.Warn(report.CautionOverwrite, fmt.Sprintf("kubectl has set %s. The values of this fix replace that edit.", o.describe(l.kept)))
	}
	if len(unkept) > 0 {
		l.chart.unkept = append(l.chart.unkept, o.describe(unkept))
		l.warnOfDrift(o, unkept)
	}
}

// compareImage records whether a container may run a different image than the values specify. A release revision has the running image only
// if Helm owns that field.
func (l *locator) compareImage(container string, inValues values.Entry) {
	o, image := l.object, writers.Edit{Container: container, Field: "image"}
	k := facts.ContainerIn(&o.template.Spec, container)
	if k == nil || slices.Contains(o.drift, image) {
		return
	}
	owners := writers.ImageOwners(o.Applied.ManagedFields, container)
	applied, patched := o.helmMethods()
	takenFromHelm := len(owners) > 0 && (applied || patched)
	switch differs := inValues.HasOtherTag(k.Image); {
	case slices.ContainsFunc(owners, isHelm):
		l.chart.otherImage = l.chart.otherImage || differs
	case differs, takenFromHelm:
		l.chart.running = append(l.chart.running, o.describe([]writers.Edit{image}))
	}
}

// lacksEdits reports whether an upgrade with the release's values could revert a change that was made without Helm.
func (c *chart) lacksEdits() bool { return len(c.unkept)+len(c.running) > 0 }

// inValues reports whether the given values have what kubectl set, so that an upgrade neither conflicts with it nor reverts it.
func (l *locator) inValues(e writers.Edit) bool {
	o := l.object
	switch {
	case e.IsAmount():
		target := o.target(e.Container)
		m := l.chart.given.Resources(target)
		k := facts.ContainerIn(&o.template.Spec, e.Container)
		return k != nil && m.Sure && m.Entries[0].Equals(k.Resources)
	case e == writers.Edit{Field: string(values.Replicas)} && o.Spec.Replicas != nil:
		return l.chart.given.Field(o.target(""), values.Replicas, o.Spec.Replicas.String()).Sure
	}
	return false
}

// warnOfDrift warns how the managing tool treats edits that are not in the object's source.
func (x *routing) warnOfDrift(o *object, edits []writers.Edit) {
	if len(edits) == 0 || !o.Manager.Known() {
		return
	}
	outcome := "the next apply reverts that or fails with a conflict"
	switch applied, patched := o.helmMethods(); {
	case o.Manager.SyncsManifests():
		outcome = "the next sync reverts that"
	case o.Manager.Tool != facts.Helm:
	case !applied:
		outcome = "an upgrade reverts that without notice"
	case patched:
		outcome = "an upgrade reverts that or fails with a conflict"
	default:
		outcome = "an upgrade fails with a conflict, and " + forceConflicts + " reverts that"
	}
	x.remedy.Warn(report.CautionOverwrite, fmt.Sprintf("kubectl has set %s. If the source has another value, %s.", o.describe(edits), outcome))
}

// upgradeByHand is the manual step that replaces an upgrade command which would conflict with a kubectl edit, or revert it.
func (c *chart) upgradeByHand() change.Steps {
	upgrade := "Then upgrade the release as you usually do."
	if applied, patched := c.object.helmMethods(); applied && !patched && c.conflicts {
		upgrade = "Then upgrade the release as you usually do, with " + forceConflicts + "."
	}
	var edited, running string
	if len(c.unkept) > 0 {
		edited = "Also add to your values file what kubectl has set: " + strings.Join(c.unkept, "; ") + "."
	}
	if len(c.running) > 0 {
		running = "Make sure that your values file has what runs now: " + strings.Join(c.running, "; ") + "."
	}
	return change.ByHand(check.Sentences(edited, running, upgrade))
}

// describe lists edits, with the values that the user needs in order to keep them.
func (o *object) describe(edits []writers.Edit) string {
	const mostNamed = 4
	var names []string
	for _, e := range edits[:min(len(edits), mostNamed)] {
		name, k := check.Cut(e.Field, 80), facts.ContainerIn(&o.template.Spec, e.Container)
		switch {
		case e.Field == "image" && k != nil:
			name += " " + check.Cut(k.Image, 200)
		case e.Field == string(values.Replicas) && o.Generator == nil && o.Spec.Replicas != nil:
			name += " " + o.Spec.Replicas.String()
		}
		if e.Container != "" && len(o.template.Spec.InitContainers)+len(o.template.Spec.Containers) > 1 {
			name += " (container " + check.Cut(e.Container, 63) + ")"
		}
		names = append(names, name)
	}
	if more := len(edits) - mostNamed; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return check.Join(names) + " in " + o.title()
}
