package nodefix

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Complete gives a fix all that its work on a node needs: the drain, the deletion of checkpoints, the restart, or what the platform does
// in their place, and the warnings of each. A second call changes nothing.
func Complete(s *snapshot.Snapshot, r check.Remedy) check.Remedy {
	if s == nil {
		return r
	}
	if i := slices.IndexFunc(r.Steps, needsProcedure); i >= 0 {
		r = withProcedure(r, i, procedureFor(s, r.Steps, i))
	}
	for _, step := range r.Steps {
		intent := check.NodeStepOf(step)
		if intent.Does == check.Drains && intent.Node != "" {
			r = withDrainWarnings(s, intent.Node, r)
		}
		r = withPlatformLosses(s, step, r)
		r.Cautions = r.Cautions.And(removalWarnings(s, intent.Pods))
	}
	return r
}

// needsProcedure reports whether a step changes or restarts a kubelet or its machine, and lacks the steps around that. An edit that names
// its place has them.
func needsProcedure(step change.Step) bool {
	if _, isEdit := ConfigEdit(change.Steps{step}); isEdit {
		return step.Place == ""
	}
	intent := check.NodeStepOf(step)
	interrupts := []check.NodeAction{check.SetsKubelet, check.UpgradesKubelet, check.RestartsKubelet, check.Reboots}
	return intent.Node != "" && !intent.Completed && slices.Contains(interrupts, intent.Does)
}

// procedureKey identifies work on a node in a snapshot. Many pods of the node can need the same.
type procedureKey struct{ node, work string }

// procedureFor returns the steps and warnings that replace the step at index i.
func procedureFor(s *snapshot.Snapshot, steps change.Steps, i int) check.Remedy {
	step := steps[i : i+1]
	cached := func(node, work string, plan func(*kubelet.Node) check.Remedy) check.Remedy {
		procedure := s.Derived(procedureKey{node, work}, func() check.Remedy { return plan(kubelet.Of(facts.NewNode(s, node, time.Time{}))) })
		return procedure
	}
	if edit, isEdit := ConfigEdit(step); isEdit {
		return cached(edit.Name, string(edit.Patch), func(n *kubelet.Node) check.Remedy { return editProcedure(n, step, kubeletDown(n)) })
	}
	intent := check.NodeStepOf(steps[i])
	intent.Completed = true
	procedure := cached(intent.Node, fmt.Sprint(intent), func(n *kubelet.Node) check.Remedy { return adviceProcedure(n, intent) })
	if len(procedure.Steps) == 0 || check.HasNodeStep(steps, check.Drains) {
		return check.Remedy{Steps: withIntent(step, intent)}
	}
	return procedure
}

// adviceProcedure returns the steps and warnings for work that has no edit. It returns no steps if the work needs no others.
func adviceProcedure(n *kubelet.Node, intent check.NodeStep) check.Remedy {
	switch {
	case n.Planned: // no kubelet runs there yet
		return check.Remedy{}
	case intent.Does == check.SetsKubelet, intent.Does == check.UpgradesKubelet:
		return settingProcedure(n, intent)
	case kubeletDown(n): // a drain would wait forever
		return check.Remedy{}
	case intent.Does == check.Reboots:
		return check.Remedy{Steps: whileDrained(n.Node, drainByHand(n.Node), byHand("Reboot the node.", check.Reboots, n.Name))}
	case restartRejectsAPod(n):
		return drainedProcedure(n.Node, nil, nil)
	}
	return check.Remedy{}
}

// withProcedure replaces the step of a remedy at index i.
func withProcedure(r check.Remedy, i int, procedure check.Remedy) check.Remedy {
	r.Steps = r.Steps[:i].Then(procedure.Steps, r.Steps[i+1:])
	r.Cautions = r.Cautions.And(procedure.Cautions)
	r.Check = cmp.Or(procedure.Check, r.Check)
	return r
}
