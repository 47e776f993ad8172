// Package managed redirects a fix for an object that Helm, Argo CD, Flux or an operator manages to the key where the change persists.
//
// facts.Origin.Layers lists the places that can set a field, in the order of their precedence. arrival.go handles a pinned revision and an
// ignored field, which come first on the screen because no commit would arrive.
package managed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Router redirects the fixes of one report to the sources of their objects, such as Helm values or a manifest in Git.
type Router struct {
	// Rerun repeats the user's question about a pod. Without it, a step asks about the subject of its finding.
	Rerun change.Steps
	// Question repeats a question whose findings explain does not report, such as a drain.
	Question change.Steps
	// Questions replace Question for the fixes of their subjects.
	Questions map[report.Subject]change.Steps
	snap      *snapshot.Snapshot
	sources   func() facts.Sources
	// releases are those that the report's fixes concern.
	releases func() map[report.ReleaseID]bool
}

// NewRouter returns a Router for one report, given the steps of all the report's fixes. The snapshot may be nil.
func NewRouter(s *snapshot.Snapshot, allSteps change.Steps) *Router {
	r := &Router{snap: s, sources: sync.OnceValue(func() facts.Sources { return facts.ReadSources(s) })}
	r.releases = sync.OnceValue(func() map[report.ReleaseID]bool {
		releases := map[report.ReleaseID]bool{}
		for _, step := range allSteps {
			if o := r.objectToRoute(step, nil); o != nil && o.FromChart() {
				releases[o.releaseID()] = true
			}
		}
		return releases
	})
	return r
}

// routing is the state while one remedy is redirected to the sources of its objects.
type routing struct {
	*Router
	subject report.Subject
	remedy  check.Remedy
	// releaseChanges are the changes of Helm releases, in the order of their first steps.
	releaseChanges []*releaseChange
	// editsPods is set once a step has changed a workload in a chart, which also routes the settings.
	editsPods bool
	// notedSyncStates are the states of deployers that the remedy already names.
	notedSyncStates []string
}

// Route rewrites a remedy so that managed objects are changed at their source, such as Helm values, and adds the commands that apply the
// change. It also returns the new values of each Helm release. If there is only one release, the remedy contains its values too.
func (r *Router) Route(subject report.Subject, remedy check.Remedy) (check.Remedy, []report.Values) {
	inSource := slices.ContainsFunc(remedy.Steps, func(s change.Step) bool { return s.InSource })
	hasSource := inSource || len(remedy.Settings) > 0
	if r.snap == nil || remedy.Routed || !hasSource {
		return remedy, nil
	}
	remedy.Settings = slices.Clone(remedy.Settings)
	remedy.Routed = true
	routing := &routing{Router: r, subject: subject, remedy: remedy}
	pod := r.subjectPod(subject)
	// Steps that edit the Helm values make the revert warning redundant. A plan keeps it, because its screen shows no steps.
	if isPlan := subject.Kind == ""; !isPlan && r.editsOnlyValues(remedy.Steps, pod) {
		routing.remedy.Cautions = slices.DeleteFunc(slices.Clone(remedy.Cautions), func(c report.Caution) bool { return c.Kind == report.CautionReverted })
	}
	steps := routing.routeAllSteps(remedy.Steps, pod)
	steps = routing.withUpgradeSteps(steps)
	located := routing.reportLocatedValues()
	routing.noteChartNotRendered()
	routing.remedy.Steps = steps
	return routing.remedy, located
}

// routeAllSteps redirects each step, and then the program settings unless a step has covered them. It records where the steps of each
// release end. pod is the subject of the report, or nil.
func (r *routing) routeAllSteps(original change.Steps, pod *facts.Pod) change.Steps {
	hasSettings := len(r.remedy.Settings) > 0
	var steps change.Steps
	for _, step := range original {
		steps = appendRouted(steps, r.routeStep(step, r.objectToRoute(step, pod)))
		for _, c := range r.releaseChanges {
			if c.touched {
				c.touched = false
				c.endIndex = len(steps)
			}
		}
	}
	if !hasSettings || pod == nil || r.editsPods {
		return steps
	}
	settingSteps := r.routeSettings(pod)
	for _, c := range r.releaseChanges {
		c.endIndex += len(settingSteps)
	}
	return settingSteps.Then(steps)
}

// valuesRequest is the intent of a step that only says how to find the keys in the values of a release.
type valuesRequest struct{ release report.ReleaseID }

// appendRouted appends the steps that an edit has become. A release needs its values only once, so a further request for them adds its
// edits to the first.
func appendRouted(steps, routed change.Steps) change.Steps {
	for _, step := range routed {
		request, isRequest := step.Intent.(valuesRequest)
		first := slices.IndexFunc(steps, func(earlier change.Step) bool { return isRequest && earlier.Intent == request })
		if first < 0 {
			steps = append(steps, step)
		} else {
			steps[first].Edits = slices.Concat(steps[first].Edits, step.Edits)
		}
	}
	return steps
}

// withUpgradeSteps inserts the steps that upgrade each release after the last step that changes its values, and adds their warnings.
func (r *routing) withUpgradeSteps(steps change.Steps) change.Steps {
	slices.SortStableFunc(r.releaseChanges, func(left, right *releaseChange) int { return cmp.Compare(left.endIndex, right.endIndex) })
	for _, c := range slices.Backward(r.releaseChanges) { // backward, so that an insertion does not shift the remaining indexes
		steps = slices.Insert(steps, c.endIndex, r.upgradeSteps(c)...)
		r.remedy.Cautions = r.remedy.Cautions.And(c.findInlineValues().cautions)
		r.warnAboutNull(c)
	}
	return steps
}

// reportLocatedValues returns the values of each release in which a key was found. If the remedy changes only one release, it also stores
// that release, its values and their undo in the remedy.
func (r *routing) reportLocatedValues() []report.Values {
	var located []report.Values
	for _, c := range r.releaseChanges {
		if v := c.reportValues(); len(v.Keys) > 0 {
			located = append(located, v)
		}
	}
	if len(r.releaseChanges) != 1 {
		return located
	}
	only := r.releaseChanges[0]
	r.remedy.Release = only.object.releaseID()
	if len(located) == 1 {
		r.remedy.Values = &located[0]
		if len(only.oldValues) > 0 {
			r.remedy.Undo = new(only.undo())
		}
	}
	return located
}

// noteChartNotRendered adds to the passed check of a remedy that changes Helm values that the rest of the upgrade was not checked.
func (r *routing) noteChartNotRendered() {
	if outcome := r.remedy.Check; len(r.releaseChanges) > 0 && outcome != nil && outcome.Outcome == report.Admissible {
		r.remedy.Check = new(*outcome) // remedies can share it
		r.remedy.Check.Detail = check.Sentences(outcome.Detail, "The chart was not rendered, so the rest of the upgrade was not checked.")
	}
}

// editsOnlyValues reports whether every edit of a managed object is made in the values of a Helm release.
func (r *Router) editsOnlyValues(steps change.Steps, pod *facts.Pod) (found bool) {
	for _, step := range steps {
		if step.Enables { // it is made in the same place as the step that it enables
			continue
		}
		switch o := r.objectToRoute(step, pod); {
		case o != nil && o.FromChart() && o.Manager.Tool == facts.Helm:
			found = true
		case step.InSource, len(step.Edits) > 0 && r.loadObject(step.Edits[0].Object, pod).Manager.Known():
			return false
		}
	}
	return found
}

// routeStep redirects a step to where its object is defined: Helm values, an operator's custom resource or a synced manifest. Other steps
// are returned unchanged.
func (r *routing) routeStep(step change.Step, o *managedObject) change.Steps {
	if o == nil {
		return change.Steps{step}
	}
	parts := o.splitEdit(step.Edits[0])
	direct, done := r.routeIgnoredFields(step, o, parts)
	if done {
		return direct
	}
	r.addSyncState(o)
	return direct.Then(r.routeToSource(step, o, parts))
}

// routeToSource returns the steps that make an edit in the source of its object.
func (r *routing) routeToSource(step change.Step, o *managedObject, parts editParts) change.Steps {
	if o.FromChart() {
		r.editsPods = r.editsPods || len(o.template.Spec.Containers) > 0
		return r.routeToValues(step, o, parts)
	}
	r.warnAboutDrift(o, o.kubectlEdits)
	isPlan := r.subject.Kind == ""
	switch {
	case o.Manager.Tool == facts.OLM: // the Subscription does not have the fields of the ClusterServiceVersion
		return change.Steps{step}
	case o.Generator != nil && !isPlan: // a plan keeps the edits that it simulated
		return r.routeToOperator(step, o, parts)
	case o.hasUnreadOperator() && step.IsManual() && !isPlan:
		// YAML for the workload's container would not fit the operator's resource.
		step.Instruction = fmt.Sprintf(unknownFieldMessage, facts.KindAndName(o.Manager.Owner.Kind, o.Manager.Owner.Name), "it was not read")
	case o.Manager.SyncsManifests():
		return r.routeToManifest(step, o, parts)
	}
	return change.Steps{step}
}

// routeSettings redirects the remedy's program settings, such as a heap size, to the source of the pod's workload. It returns steps only
// if that source is a Helm chart.
func (r *routing) routeSettings(pod *facts.Pod) change.Steps {
	target := sourceObjectOf(pod)
	o := r.loadObject(target, pod)
	r.addSyncState(o)
	switch {
	case o.FromChart():
		return r.routeToValues(change.Step{Effect: change.Modifies, Transient: true}, o, editParts{})
	case o.Manager.Known():
		r.addSourceToSettings(o.DescribeSourceOfTruth(target.Kind + " " + target.Name))
	}
	return nil
}

// addSourceToSettings notes in each program setting of the remedy that it must be changed in source, such as a manifest in Git.
func (r *routing) addSourceToSettings(source string) {
	for i := range r.remedy.Settings {
		addSourceToSetting(&r.remedy.Settings[i], source)
	}
}

// addSourceToSetting adds to a setting's manual step that the change must be made in source, which would otherwise revert it.
func addSourceToSetting(s *report.Setting, source string) {
	if s.Instruction != "" {
		s.Instruction = check.Sentences(s.Instruction, "Do that through "+source+".")
	}
	if s.Where != "" {
		source = s.Where + ", through " + source
	}
	s.Where = source
}

// valuesFlagNames returns the names that identify the release unambiguously in --values, shortest first. "" means that no name is needed.
func (r *Router) valuesFlagNames(id report.ReleaseID) []string {
	onlyRelease := true
	nameIsUnique := true
	for other := range r.releases() {
		if other != id {
			onlyRelease = false
			nameIsUnique = nameIsUnique && other.Name != id.Name
		}
	}
	var names []string
	if onlyRelease {
		names = append(names, "")
	}
	if nameIsUnique {
		names = append(names, id.Name)
	}
	return append(names, id.String())
}

// userValues returns the values that the user passed for an object's release, or nil.
func (r *routing) userValues(o *managedObject) *values.Source {
	return values.GivenFor(r.sources().ValuesFiles, r.valuesFlagNames(o.releaseID())...)
}

// rerunCommand returns the explain, verify or plan command that produced the remedy. A plan has no subject.
func (r *routing) rerunCommand() change.Steps {
	pod := r.subjectPod(r.subject)
	_, err := r.snap.File(workload.WatchFile)
	fromVerify := err == nil // Only verify writes this file.
	kind, isWorkload := workload.Selectable(r.subject.Kind)
	switch {
	case len(r.Questions[r.subject]) > 0:
		return r.Questions[r.subject]
	case len(r.Question) > 0:
		return r.Question
	case r.subject.Kind == "":
		return change.Plugin("plan", "-o", "wide")
	case isWorkload:
		verb := "explain"
		if fromVerify {
			verb = "verify"
		}
		return change.Plugin(verb, workload.Ref{Kind: kind, Name: r.subject.Name}.Argument(), "-n", r.subject.Namespace)
	case pod == nil && r.subject.Namespace == "":
		return change.Plugin("explain", strings.ToLower(r.subject.Kind), r.subject.Name)
	case pod == nil:
		return change.Plugin("explain", strings.ToLower(r.subject.Kind), r.subject.Name, "-n", r.subject.Namespace)
	case !fromVerify && len(r.Rerun) > 0:
		return r.Rerun
	case !fromVerify:
		return change.ExplainPod(r.subject.Namespace, r.subject.Name)
	}
	ref, owned := workload.Of(&pod.Object.ObjectMeta)
	if !owned {
		ref = workload.Ref{Kind: workload.Pod, Name: r.subject.Name}
	}
	return change.Plugin("verify", ref.Argument(), "-n", r.subject.Namespace)
}
