package managed

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// troubleOf returns the state of Flux or Argo CD on the route of an object's change.
func (r *Router) troubleOf(o *managedObject, container string) (fix.SyncTrouble, bool) {
	return fix.SyncTroubleOf(r.snap, o.Origin, o.workload, container)
}

// noteSync makes the remedy say what state the object's deployer is in, and what else its next sync rolls out.
func (r *routing) noteSync(o *managedObject) {
	trouble, found := r.troubleOf(o, r.subject.Container)
	if !found || slices.Contains(r.troubles, trouble.State) {
		return
	}
	r.troubles = append(r.troubles, trouble.State)
	if trouble.Stops || r.subject.Kind == "" { // A blocking state is shown as a separate fix, and a plan step has no summary.
		r.remedy.Warn(report.CautionPrecondition, check.Sentences(trouble.State, trouble.Advice))
	} else {
		r.remedy.Summary = check.Sentences(trouble.State, r.remedy.Summary)
	}
	r.remedy.Warn(report.CautionSideEffect, trouble.RollsOut)
}

// Obstacle returns what has to come before a pod's fix that was delivered: a look at a deployer that is suspended or fails.
func (r *Router) Obstacle(subject report.Subject, delivered check.Remedy) (check.Remedy, bool) {
	pod := r.subjectPod(subject)
	if pod == nil || pod.Workload() == nil || !delivered.Routed || delivered.Alternative {
		return check.Remedy{}, false
	}
	o := r.loadObject(pod.Workload().Object, pod)
	for _, step := range delivered.Steps {
		if edited := r.objectToRoute(step, pod); edited != nil && edited.Object == o.Object {
			o = edited
		}
	}
	trouble, _ := r.troubleOf(o, subject.Container)
	if !trouble.Stops {
		return check.Remedy{}, false
	}
	obstacle := check.Next(check.Sentences(trouble.State, trouble.Advice, laterFix(delivered.Changes)), trouble.Look)
	obstacle.Short = trouble.Short
	obstacle.Warn(report.CautionSideEffect, trouble.RollsOut)
	return obstacle, true
}

// laterFix names the main change of a fix that has to wait.
func laterFix(changes []change.FieldChange) string {
	if len(changes) == 0 {
		return "-o wide has the fix for afterwards."
	}
	return "Afterwards, set " + check.Truncate(changes[0].Field, 80) + " to " + check.Truncate(changes[0].New, 80) + " (-o wide has the steps)."
}

// routeToManifest returns the steps for an object whose manifest a GitOps tool applies. A patch in the deployer overrides that manifest.
func (r *routing) routeToManifest(step change.Step, o *managedObject, parts editParts) change.Steps {
	place := manifestLocation(o.Manager, step.Edits[0].Object)
	step.Kustomize = o.Sync().Kustomize || o.Manager.Tool == facts.Flux
	for _, resize := range parts.resizes {
		switch patch := o.SizingPatch(o.searchTarget(resize.container)); {
		case patch == nil:
			continue
		case patch.BySelector:
			r.warnOfSelector(o, patch.Path.String())
		default:
			place = o.PatchLocation(patch) + ", which overrides the manifest"
			r.remedy.Warn(report.CautionNote, "A patch from -o patch takes effect only as the last item of that list.")
		}
	}
	return change.Steps{step}.In(place)
}

func (r *routing) warnOfSelector(o *managedObject, patch string) {
	r.remedy.Warn(report.CautionReverted, "If the selector of "+patch+" of "+o.Manager.Release()+" matches "+o.title()+", that patch overrides this change. Change the resources there instead.")
}
