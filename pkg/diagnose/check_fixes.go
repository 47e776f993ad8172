package diagnose

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/managed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/revert"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// finalizeFixes prepares the checked fixes of the findings for the report, in place. A fix with edits gets its check outcome, an undo and
// the RBAC permissions that the user lacks. A fix that failed its check loses its steps.
func finalizeFixes(s *snapshot.Snapshot, findings []check.Finding) {
	finalizeFixesOf(s, scaledown.GuardOf(s), findings, nil)
}

// finalizeFixesOf is finalizeFixes for a question with a guard of its own. If only one command reports the findings, a step that needs
// another run repeats that question.
func finalizeFixesOf(s *snapshot.Snapshot, guard scaledown.Guard, findings []check.Finding, question change.Steps) {
	checkPodFixes(nil, findings) // reports of nodes and whatif have fixes for pods too
	router := managed.NewRouter(s, allSteps(findings))
	router.Question = question
	deliverFixes(s, guard, router, findings)
}

// finalizePodFixes is [finalizeFixes] for the findings of one pod. A step of a fix can then include the command that repeats the diagnosis.
func finalizePodFixes(pod *facts.Pod, findings []check.Finding) {
	for i, f := range findings {
		findings[i].Remedies = fix.RespectOwner(pod, f, termination.AboutProbe(f))
	}
	revert.RespectRollback(pod, findings)
	checkPodFixes(pod, findings)
	router := managed.NewRouter(pod.Snap, allSteps(findings))
	router.Rerun = rerunCommand(pod)
	deliverFixes(pod.Snap, scaledown.GuardOf(pod.Snap), router, findings)
}

// wayBack returns the rule that adds the way back to the finalized fixes of a pod. seenWell is nil without a watch.
func wayBack(pod *facts.Pod, seenWell map[string]int) revert.WayBack {
	deliver := func(subject report.Subject, r check.Remedy) check.Remedy {
		findings := []check.Finding{{Subject: subject, Remedies: []check.Remedy{r}}}
		finalizeFixes(pod.Snap, findings)
		return findings[0].Remedies[len(findings[0].Remedies)-1] // an obstacle comes before it
	}
	return revert.WayBack{Pod: pod, SeenWell: seenWell, Deliver: deliver}
}

// deliverFixes turns each fix of the findings into its final form, in place: the guard derives its harm, the router chooses how it is
// applied, and the fix gets an undo and a list of its changes. A fix that failed its check keeps only its summary and that outcome.
func deliverFixes(s *snapshot.Snapshot, guard scaledown.Guard, router *managed.Router, findings []check.Finding) {
	access := sync.OnceValue(func() facts.Access { return facts.ReadAccess(s) })
	for i := range findings {
		remedies := guard.SecureAll(findings[i].Subject, findings[i].Remedies)
		for j, r := range remedies {
			r = nodefix.Complete(s, r)
			r = nodefix.RestrictToPlatform(s, r)
			r = fix.CheckReplicas(s, r)
			r = fix.CheckRollouts(s, r)
			if check.Failed(r) {
				remedies[j] = check.Remedy{Summary: r.Summary, Check: r.Check}
				continue
			}
			before := s // supplies the old values, for the undo and the list of changes
			poolFromFile := r.Check != nil && r.Check.Reason == scaledown.ReasonPoolFromFile
			if poolFromFile {
				before = nil // the cluster's NodePool does not have the file's values
			}
			r, _ = router.Deliver(findings[i].Subject, r, fix.NewUndoer(before))
			if poolFromFile { // the lack of an undo needs no warning, because the file itself has the old values
				r.Cautions = slices.DeleteFunc(slices.Clone(r.Cautions), func(c report.Caution) bool { return c.Kind == report.CautionNoUndo })
			} else if len(r.Steps.Edits()) > 0 {
				r = withEditsChecked(s, r, access())
			}
			if r.Changes == nil {
				r.Changes = fix.Changes(before, findings[i].Subject, r)
			}
			remedies[j] = fix.AsAdmitted(r)
		}
		findings[i].Remedies = withObstacle(router, findings[i].Subject, remedies)
		verify.AddTargets(s, &findings[i])
	}
}

// withObstacle finds the first fix that a GitOps tool would not apply, for example because its sync is suspended. It returns the remedies
// with one that reports this obstacle inserted before that fix.
func withObstacle(router *managed.Router, subject report.Subject, remedies []check.Remedy) []check.Remedy {
	for i, r := range remedies {
		if obstacle, found := router.SyncPrerequisite(subject, r); found {
			return slices.Insert(remedies, i, obstacle)
		}
	}
	return remedies
}

// withFinalizedFixes returns q with its CheckFixes wrapped, so that finalizeFixes runs afterwards.
func withFinalizedFixes(state *Removal, q check.Question) check.Question {
	checkFixes := q.CheckFixes
	q.CheckFixes = func(findings []check.Finding) {
		checkFixes(findings)
		finalizeFixesOf(state.Snap, scaledown.FixerOf(state.Cluster).Guard(), findings, nil)
	}
	return q
}

// withEditsChecked returns the fix with its Check completed: whether its patches apply, and which RBAC permissions the user lacks for them.
func withEditsChecked(s *snapshot.Snapshot, r check.Remedy, access facts.Access) check.Remedy {
	outcome := *cmp.Or(r.Check, &report.Check{Outcome: report.NotChecked, Reason: report.NotSimulated, Detail: "This kind of change is not simulated."})
	outcome.Forbidden = fix.MissingPermissions(access, r.Steps)
	var err error
	r.Steps, err = withMergePatches(s, r.Steps)
	if err != nil {
		outcome = report.Check{Outcome: report.NotChecked, Reason: fix.EditDoesNotApply, Detail: "The patch does not apply: " + check.Clip(err.Error()) + ".", Forbidden: outcome.Forbidden}
	}
	r.Check = &outcome
	return r
}

// allSteps returns the steps of all fixes of the findings.
func allSteps(findings []check.Finding) (all change.Steps) {
	for _, f := range findings {
		for _, r := range f.Remedies {
			all = append(all, r.Steps...)
		}
	}
	return all
}

// withMergePatches returns a copy of steps in which each JSON patch also has the equivalent merge patch, which -o patch prints.
func withMergePatches(s *snapshot.Snapshot, steps change.Steps) (change.Steps, error) {
	steps = slices.Clone(steps)
	var errs []error
	for i := range steps {
		steps[i].Edits = slices.Clone(steps[i].Edits)
		for j, e := range steps[i].Edits {
			if e.Type != change.TypeJSON || e.AsMerge != nil || e.Opaque {
				continue
			}
			if object, err := s.ObjectJSON(e.Object); err == nil {
				steps[i].Edits[j], err = e.Resolved(object)
				errs = append(errs, err)
			}
		}
	}
	return steps, errors.Join(errs...)
}
