package removed

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// slowDown says which setting of the actor makes the removal rarer, with its value if that was read. It returns "" if none does.
func (b fixBuilder) slowDown() string {
	if pool := b.likelyPool(); pool != nil && b.Cause != trace.Interrupted {
		if advice := scaledown.NodePoolSlowDown(pool, b.Cause, b.At.Time); advice != "" {
			return advice + " (NodePool " + pool.Name + ")"
		}
		return ""
	}
	if node := b.host.Object; b.Cause == trace.ScaleDown && node != nil {
		provider, _ := support.ProviderOf(support.ClusterAutoscaler, support.Signs{ProviderID: node.Spec.ProviderID, Labels: node.Labels})
		if override, found := provider.OverrideOn(node.Labels, autoscaler.FlagUnneededTime); found {
			return "raise " + override.String()
		}
		if _, settable := provider.HowToSet(support.Version{Minor: support.Latest}, autoscaler.FlagUnneededTime, ""); !settable {
			return scaledown.RaiseMinimumSize
		}
	}
	return b.CauseInfo().SlowDown
}

// likelyPool returns the NodePool of the node that Karpenter removed, or the only one that exists. It may be nil.
func (b fixBuilder) likelyPool() *karpenter.NodePool {
	if b.Actor != trace.Karpenter {
		return nil
	}
	return cmp.Or(b.pool, b.log.OnlyNodePool())
}

// leavesActorAlone reports whether the measures that the screen has room for only shield the workload or look further, so that it has yet
// to name the actor's setting.
func (b fixBuilder) leavesActorAlone(measures []trace.Measure, needsFix bool) bool {
	shown := 1 // beside "no change is needed"
	if needsFix {
		shown = 2
	}
	offered := slices.DeleteFunc(slices.Clone(measures), func(measure trace.Measure) bool {
		remedy, applies := b.build(measure)
		return !applies || remedy.NoChange
	})
	return !b.Routine() && !slices.ContainsFunc(offered[:min(len(offered), shown)], func(measure trace.Measure) bool {
		return !slices.Contains([]trace.Edit{trace.StayAvailable, trace.DoNotDisrupt, trace.NotSafeToEvict, trace.ExplainPool}, measure.Edit)
	})
}

// overrodeDoNotDisrupt reports whether the pod was removed in spite of do-not-disrupt, which shows that it tolerates no eviction. Karpenter
// evicts no such pod: if it did, the annotation is newer than the removal.
func (b fixBuilder) overrodeDoNotDisrupt() bool {
	if b.Routine() || !b.hasDoNotDisrupt() {
		return false
	}
	if b.Actor == trace.Karpenter {
		return b.deletedAtNodeDeadline() || b.Cause == trace.Interrupted
	}
	return b.CauseInfo().SlowDown != ""
}

// hasDoNotDisrupt reports whether the removed pod, or else its workload's template, has do-not-disrupt without a time limit.
func (b fixBuilder) hasDoNotDisrupt() bool {
	pod := b.log.PodOf(b.Record)
	if pod == nil && b.nextPod != nil {
		pod = b.nextPod.Object
	}
	return pod != nil && disruption.DoNotDisruptOf(pod, karpenter.DefaultRules()).Forever
}

// deletedAtNodeDeadline reports whether Karpenter deleted a pod at the node's terminationGracePeriod. Node repair sets a deadline of its
// own, so an unknown cause counts only for a pod with do-not-disrupt in a NodePool with that field.
func (b fixBuilder) deletedAtNodeDeadline() bool {
	if b.PodTrace == nil || b.PodTrace.Event.Reason != "Disrupted" || b.Work == trace.Daemon {
		return false
	}
	if b.Cause == trace.Deleted {
		pool := b.likelyPool()
		return b.hasDoNotDisrupt() && pool != nil && pool.Spec.Template.Spec.TerminationGracePeriod != nil
	}
	return b.Cause != trace.Unhealthy && b.Cause != trace.Interrupted
}

// raiseGracePeriodFix adds the NodePool's present terminationGracePeriod to r. The fix has no command, because only the pod's owner knows
// how long it needs, and when one more replacement of all nodes is acceptable.
func raiseGracePeriodFix(builder fixBuilder, r check.Remedy) (check.Remedy, bool) {
	if pool := builder.likelyPool(); pool != nil && pool.Spec.Template.Spec.TerminationGracePeriod != nil {
		r.Summary = fmt.Sprintf("Raise terminationGracePeriod of NodePool %s from %s, or remove it: at that deadline, no PodDisruptionBudget or annotation keeps a pod.",
			pool.Name, check.FormatDuration(pool.Spec.Template.Spec.TerminationGracePeriod.Duration))
	}
	r.Warn(report.CautionRestart, "That drifts all its nodes once more, under the old deadline.")
	return r, true
}
