package managed

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

const (
	fixFile = "fix.yaml"
	// flagClientSideApply makes Helm 4 patch as Helm 3 does. Its server-side apply turns a null amount into 0, and Helm passes a null on
	// unless it removes a default of the chart.
	flagClientSideApply = "--server-side=false"
	flagForceConflicts  = "--force-conflicts"
)

// helmRelease returns the release name and namespace to pass to helm. By default, Flux stores a release in its HelmRelease's namespace.
func (o *managedObject) helmRelease() change.HelmRelease {
	m := o.Applied
	storage := ""
	if o.Deployer != nil {
		storage = o.Deployer.StorageNamespace
	}
	return change.HelmRelease{
		Name:      cmp.Or(m.Annotations["meta.helm.sh/release-name"], o.releaseName()),
		Namespace: cmp.Or(storage, m.Labels["helm.toolkit.fluxcd.io/namespace"], m.Annotations["meta.helm.sh/release-namespace"], m.Namespace, "NAMESPACE"),
	}
}

// hasRelease reports whether helm get values finds the object's values. Argo CD and Pulumi can render a chart without a release.
func (o *managedObject) hasRelease() bool {
	tool := o.Manager.Tool
	return tool == facts.Helm || tool == facts.Flux || (tool != facts.ArgoCD && o.Applied.Annotations["meta.helm.sh/release-name"] != "")
}

func isHelmFieldManager(manager string) bool { return strings.HasPrefix(manager, "helm") }

// helmApplyMethods reports whether managedFields show that Helm wrote the object by server-side apply, by client-side patch, or both. Only Helm
// 4 applies server-side.
func (o *managedObject) helmApplyMethods() (applied, patched bool) {
	for _, e := range o.Applied.ManagedFields {
		if isHelmFieldManager(e.Manager) {
			applies := e.Operation == metav1.ManagedFieldsOperationApply
			applied = applied || applies
			patched = patched || !applies
		}
	}
	return applied, patched
}

// upgradeSteps returns the steps that apply a release's new values, usually a preview and helm upgrade, and adds their warnings to the
// remedy. Unless a GitOps tool needs some, there are none if a key is uncertain or Helm does not apply the values.
func (r *routing) upgradeSteps(c *releaseChange) change.Steps {
	switch {
	case c.object.Manager.SyncsManifests():
		return r.stepsAfterCommit(c.object, c.editedLayer())
	case c.uncertain || len(c.keys) == 0:
		return nil
	case c.object.Manager.Tool == facts.Rendered:
		return change.ByHand("Render and apply the chart as you did before. No Helm release owns " + c.object.title() + ".")
	case !c.isManagedByHelm():
		return nil
	case c.upgradeMayRevertEdits():
		if len(c.driftedImages) > 0 {
			r.remedy.Warn(report.CautionOverwrite, "The values may lack "+check.Join(c.driftedImages)+". An upgrade without it replaces the image or fails with a conflict.")
		}
		return c.manualUpgradeStep()
	}
	release := c.object.helmRelease()
	placeholders := []string{"CHART with the chart that you installed"}
	release.Version = c.chartVersion()
	if release.Version == "" {
		placeholders = append(placeholders, "INSTALLED with its version in helm list")
	}
	if c.runsOtherRevision {
		release.Revision = "REVISION"
		placeholders = append(placeholders, "REVISION with the one in helm history that runs")
		r.remedy.Warn(report.CautionPrecondition, "The values have another image tag than "+c.object.title()+", as after an upgrade that failed before it was applied.")
	}
	command := r.upgradeCommand(c, release)
	r.remedy.Warn(report.CautionNote, "Helm rejects the upgrade while another one is pending. Wait for that one, or if it was interrupted, run helm rollback with its own revision.")
	save := "To upgrade without your own pipeline, save these values as " + c.file
	if len(r.releases()) == 1 {
		save += " (-o values prints them)"
	}
	preview := change.ByHand(save + ". Preview the upgrade. Replace " + check.Join(placeholders) + ", and repeat any --post-renderer:").Showing(release.Preview(command))
	steps := preview.Then(change.ByHand("If the preview shows only the changes that you want, upgrade the release in the same way:").Showing(command))
	for i := range steps {
		steps[i].Optional = true
	}
	return steps
}

// upgradeCommand returns the helm upgrade command with the flags that the release needs, and adds a warning about their side effects.
func (r *routing) upgradeCommand(c *releaseChange, release change.HelmRelease) change.Steps {
	command := release.Upgrade(c.file)
	if numbers := r.largeIntegerAssignments(c); len(numbers) > 0 {
		command = command.Flags("--set", strings.Join(numbers, ","))
	}
	c.flag = c.serverSideApplyFlag()
	switch c.flag {
	case flagClientSideApply:
		r.remedy.Warn(report.CautionSideEffect, "The release keeps client-side apply until you upgrade it with --server-side=true.")
	case flagForceConflicts:
		r.remedy.Warn(report.CautionOverwrite, flagForceConflicts+" also overwrites edits of the release's other objects.")
	}
	if c.flag != "" {
		command = command.Flags(c.flag)
	}
	return command
}

// largeIntegerAssignments returns the --set assignments that keep Helm from rendering large integers as floats. It warns of those that the
// command cannot repeat.
func (r *routing) largeIntegerAssignments(c *releaseChange) []string {
	const maxNamed = 4
	assignments, manualKeys := c.userValues.LongNumbers(c.keys)
	if c.runsOtherRevision { // the given values are those of another revision
		for _, assignment := range assignments {
			key, _, _ := strings.Cut(assignment, "=")
			manualKeys = append(manualKeys, key)
		}
		assignments = nil
	}
	if len(manualKeys) > 0 {
		r.remedy.Warn(report.CautionPrecondition, "If you set "+screen.JoinFirst(manualKeys, maxNamed)+" with --set, add that flag again. Otherwise Helm renders a long number as a float.")
	}
	return assignments
}

// serverSideApplyFlag returns --server-side=false or --force-conflicts if Helm 4's server-side apply needs one for this upgrade, and
// otherwise "". Helm 3 has neither flag.
func (c *releaseChange) serverSideApplyFlag() string {
	switch applied, patched := c.object.helmApplyMethods(); {
	case !applied:
		return ""
	case values.HasNull(c.newValues), c.conflicts && patched: // Helm rejects flagForceConflicts if the release has since changed its method
		return flagClientSideApply
	case c.conflicts:
		return flagForceConflicts
	}
	return ""
}

// undo returns how to restore the release's previous values. Keys that the fix adds must be removed by a rollback or manually, because a
// null removes a key only if the chart has a default for it, and otherwise violates the chart's schema.
func (c *releaseChange) undo() report.Undo {
	const removeFromFile = "Take the fix out of your own values file."
	restored, added := values.WithoutNulls(c.oldValues)
	undo := report.Undo{Values: change.ValuesYAML(restored), Condition: check.Sentences(c.manualUndoSteps...)}
	switch upgradedByCommand := c.isManagedByHelm() && !c.upgradeMayRevertEdits(); {
	case upgradedByCommand && len(added) == 0:
		undo.Condition = "Save them as " + c.file + " and run the same upgrade. " + removeFromFile
	case upgradedByCommand && c.runsOtherRevision:
		release := c.object.helmRelease()
		release.Revision = "REVISION"
		return report.Undo{Command: release.Rollback().String(), Condition: "Replace REVISION as in the upgrade. " + removeFromFile}
	case upgradedByCommand && !c.replacesEdits: // A rollback would not restore a kubectl edit, which no revision has.
		return report.Undo{Command: c.object.helmRelease().Rollback().String(), Condition: "It returns to the previous revision, so run it only if the fix made the latest one. " + removeFromFile}
	case len(added) > 0:
		undo.Condition = check.Sentences("Also remove "+check.Join(added)+" from "+c.valuesLocation()+".", undo.Condition)
	}
	return undo
}

// chartVersion returns the installed chart version from the object's labels, or "" if the labels may be those of a subchart.
func (c *releaseChange) chartVersion() string {
	name, version := values.Chart(c.object.Applied.Labels)
	mayBeSubchart := func(key values.Path) bool {
		return key[0] == "global" || slices.ContainsFunc(key[:len(key)-1], func(segment string) bool { return strings.EqualFold(segment, name) })
	}
	if slices.ContainsFunc(c.keys, mayBeSubchart) {
		return ""
	}
	return version
}
