package managed

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

// releaseChange is the change that a remedy makes in the values of one release.
type releaseChange struct {
	// object is the first one of the release that the remedy edits.
	object *managedObject
	// file is where the user saves the new values. The steps of several releases can alternate, so each has its own.
	file string
	// userValues are the values from --values and --repo, if hasUserValues is set. lacksDefaults is set if the chart is not in the checkout.
	userValues                   values.Outline
	hasUserValues, lacksDefaults bool
	// field is the place of the keys in the Application or HelmRelease, if they were found there.
	field values.Path

	// override is the last layer above the values that takes a part of the change, if any.
	override values.Layer

	keys                         []values.Path
	uncertain                    bool
	newValues, oldValues         values.Tree
	manualSteps, manualUndoSteps []string
	// partial is set if the fix does not work without a manual step.
	partial bool

	// kubectlEdits describes the edits made with kubectl that the values lack. conflicts is set if the fix changes a field that kubectl
	// owns.
	kubectlEdits []string
	conflicts    bool
	// replacesEdits is set if the new values replace an edit made with kubectl, which no revision of the release has.
	replacesEdits bool
	// driftedImages describes the images that the values may lack, and that neither Helm nor kubectl is known to have set.
	driftedImages []string
	// runsOtherRevision is set if Helm has set an image that the given values do not have, so another revision runs.
	runsOtherRevision bool
	// flag is an extra flag for helm upgrade, if any.
	flag string

	// endIndex is the index after the release's last step. touched is set until that index is updated for the current step.
	endIndex int
	touched  bool
}

// releaseChangeFor returns the pending values change for the object's Helm release, creating it if needed, and marks it as touched by
// the current step.
func (r *routing) releaseChangeFor(o *managedObject) *releaseChange {
	i := slices.IndexFunc(r.releaseChanges, func(c *releaseChange) bool { return c.object.releaseID() == o.releaseID() })
	if i < 0 {
		c := &releaseChange{object: o, file: fixFile}
		if len(r.releaseChanges) > 0 {
			c.file = fmt.Sprintf("fix-%d.yaml", len(r.releaseChanges)+1)
		}
		if given := r.userValues(o); given != nil {
			c.userValues = given.Parts[0].Outline
			c.hasUserValues = true
			c.lacksDefaults = given.External
		}
		i = len(r.releaseChanges)
		r.releaseChanges = append(r.releaseChanges, c)
	}
	r.releaseChanges[i].touched = true
	return r.releaseChanges[i]
}

// routeToValues translates an edit of an object that a Helm chart renders into Helm values, and records them for its release.
// It returns steps with the YAML to add, or with manual instructions.
func (r *routing) routeToValues(step change.Step, o *managedObject, parts editParts) change.Steps {
	release := r.releaseChangeFor(o)
	first := len(release.newValues) == 0
	locator := keyLocator{routing: r, release: release, object: o, resizes: len(parts.resizes) > 0}
	for _, containerResize := range parts.resizes {
		locator.setResources(containerResize)
	}
	locator.setCounts(parts.counts)
	locator.setPodAnnotations(parts.annotations)
	computedByChart := locator.setProgramSettings(append(parts.settings, r.settingsOf(o)...))
	if computedByChart && len(parts.settings) > 0 {
		step = withoutVariables(step)
	}
	if key, value, known := o.argumentKey(step.Edits); known {
		locator.addManualStep("Set %s to %q in %s.", key, value, release.valuesLocation())
	} else if parts.hasOtherChanges {
		locator.addManualStep("Make the change to %s in %s. The key depends on the chart.", o.Kind+" "+o.Name, release.valuesLocation())
	}
	locator.extractTargetPathKeys()
	locator.extractParameters()
	locator.reportKubectlEdits()
	release.newValues = values.Merge(release.newValues, locator.newValues)
	release.oldValues = values.Merge(locator.oldValues, release.oldValues)
	release.manualSteps = append(release.manualSteps, locator.manualSteps...)
	return locator.instructionSteps(step, first)
}

// instructionSteps returns the step with the located values as YAML and an instruction, followed by the remaining manual steps. It returns
// nil if there is nothing to do. first is true for the release's first block of YAML.
func (l *keyLocator) instructionSteps(step change.Step, first bool) change.Steps {
	sentences := l.manualSteps
	step.YAML = change.ValuesYAML(l.newValues)
	switch {
	case step.YAML != "":
		sentences = slices.Insert(sentences, 0, l.pasteInstruction(l.release, first))
	case l.needsValues:
		sentence, command := l.findKeyInstruction(l.release)
		sentences = slices.Insert(sentences, 0, sentence)
		step.Aid = command
		if len(sentences) == 1 {
			step.Intent = valuesRequest{l.object.releaseID()}
		}
	case len(sentences) == 0 && len(step.Edits) == 0:
		return nil
	case len(sentences) == 0:
		sentences = []string{"Make the change in " + l.release.valuesLocation() + "."}
	}
	step.Instruction = sentences[0]
	steps := change.Steps{step}
	for _, sentence := range sentences[1:] {
		steps = steps.Then(byHandInSource(sentence))
	}
	return steps
}

// byHandInSource returns a manual step that describes a further part of an edit in its source.
func byHandInSource(instruction string) change.Steps {
	steps := change.ByHand(instruction)
	steps[0].InSource = true
	return steps
}

// settingsOf returns the program settings that the fix changes, or nil if the object's pod template lacks the diagnosed container.
func (r *routing) settingsOf(o *managedObject) (all []setting) {
	container := r.subject.Container
	if containers := o.template.Spec.Containers; container == "" && len(containers) == 1 {
		container = containers[0].Name
	}
	if facts.ContainerIn(&o.template.Spec, container) == nil {
		return nil
	}
	for i, s := range r.remedy.Settings {
		all = append(all, setting{container: container, name: s.Name, old: s.Was, new: s.Value, index: i})
	}
	return all
}

// isManagedByHelm reports whether Helm itself manages the release, and not a tool such as Argo CD or Flux.
func (c *releaseChange) isManagedByHelm() bool { return c.object.Manager.Tool == facts.Helm }

// pasteInstruction returns the sentence that tells the user where to put the values YAML. first is true for the release's first block of
// YAML.
func (r *routing) pasteInstruction(release *releaseChange, first bool) string {
	valuesFile := "your own values file for Helm release " + check.Truncate(cmp.Or(release.object.releaseID().String(), "RELEASE"), 120)
	switch {
	case !release.isManagedByHelm():
		return "Merge this into " + release.valuesLocation() + ":"
	case !first:
		return "Also add this to " + valuesFile + ":"
	case release.upgradeMayRevertEdits():
		return "Add this to " + valuesFile + ". Applied alone, it resets the other values:"
	}
	return "Add this to " + valuesFile + ", and upgrade it. Applied alone, it resets the other values:"
}

// findKeyInstruction returns text that explains why the key in the Helm values is unknown and how to find it, and a command if one helps.
func (r *routing) findKeyInstruction(c *releaseChange) (string, change.Steps) {
	o := c.object
	why := whyInlineValuesLackKey(o, r.subject.Container)
	files := "the chart's values.yaml, and again for each of your values files."
	if c.lacksDefaults {
		why = "The values in the checkout do not show the key."
		files = "the chart's values.yaml."
	}
	// The command reads the values from standard input, and names the release only if the report concerns several.
	argument := "-"
	if names := r.valuesFlagNames(o.releaseID()); !slices.Contains(names, "") {
		argument = cmp.Or(cmp.Or(names...), "RELEASE") + "=-"
	}
	if !o.hasRelease() {
		return check.Sentences(why, "To find the key, rerun this command with --values for "+files, "Then set that key in "+c.valuesLocation()+"."), nil
	}
	release := o.helmRelease()
	return check.Sentences(why, "Print the change for "+c.valuesLocation()+":"), change.HelmValues(release.Name, release.Namespace, r.rerunCommand().Flags("--values", argument))
}

// whyInlineValuesLackKey returns a sentence that says why the key for a container was not found in the object's Application or HelmRelease.
// It returns "" if the object has no such deployer.
func whyInlineValuesLackKey(o *managedObject, container string) string {
	if o.Deployer == nil {
		return ""
	}
	switch {
	case o.Deployer.Unread != "":
		return fmt.Sprintf("The %s was not read: %s.", o.Deployer.Object.Kind, check.Truncate(o.Deployer.Unread, 120))
	case len(o.Charts) > 1:
		return "Several sources of the Application may render " + o.title() + "."
	case len(o.Charts) == 1 && len(o.Charts[0].Outline.Resources(o.searchTarget(container)).Entries) > 0:
		return "The inline values do not show which Helm key sets these resources."
	case len(o.Charts) == 1 && container == "":
		return "Its inline values alone do not show which keys to set."
	case o.Manager.Tool == facts.ArgoCD && !o.ValuesInGit(), !o.Deployer.External:
		return "Its inline values do not have the key."
	case o.Manager.Tool == facts.Flux:
		return "Its inline values do not have the key, and those of valuesFrom are not read."
	default:
		return "Its inline values do not have the key, and those in Git are not read."
	}
}

// reportValues converts the change of a Helm release to its form in a report: the keys, the new values and the values that undo them.
func (c *releaseChange) reportValues() report.Values {
	inline := c.findInlineValues()
	v := report.Values{Release: c.object.releaseName(), ReleaseID: c.object.releaseID(), Object: inline.object, Field: inline.field.String(), AppliedFrom: inline.appliedFrom, Uncertain: c.uncertain,
		YAML: change.ValuesYAML(c.newValues), Undo: change.ValuesYAML(c.oldValues), Manual: c.manualSteps, Partial: c.partial}
	for _, key := range c.keys {
		if !slices.Contains(v.Keys, key.String()) {
			v.Keys = append(v.Keys, key.String())
		}
	}
	if len(c.oldValues) > 0 {
		v.UndoCondition = c.undo().Condition
	}
	return v
}
