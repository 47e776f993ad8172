package karpenter

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	limitsExceeded        report.Reason = "LimitsExceeded"
	excludedByRequirement report.Reason = "ExcludedByRequirement"
	nodePoolWeight        report.Reason = "NodePoolWeight"
)

// noReplacementFinding explains why Karpenter does not replace the node, and lists the fixes that might change that. The fixes are checked
// later, and those without effect are dropped.
func (n *nodeCase) noReplacementFinding(need *need) check.Finding {
	var f check.Finding
	preferred := need.Need != nil && need.Constraint.Preferred
	switch need.why {
	case placement.NoPlace:
		return n.podsFitNowhere(need)
	case placement.SeveralNodes:
		f = n.needFinding(report.NeedsSeveralReplacements, need)
		if split := need.verdict.Split; split != nil && split.Constraint.Preferred {
			f.Reason = "PreferredAntiAffinity"
			f.Key = scaledown.WorkloadKey(split.Pod)
			preferred = true
			f.Summary += fmt.Sprintf(" The pods of %s have a preference on %s, which Karpenter treats as required if new nodes could satisfy it.", scaledown.WorkloadName(split.Pod), check.Truncate(split.Constraint.Key, 100))
		} else {
			n.explainMissedReplacement(&f, need)
		}
	case placement.SpotToSpotOff:
		f = n.needFinding(report.SpotToSpotBarred, need)
		f.Reason = "SpotToSpotDisabled"
		f.Remedies = fixesFor(n, need.why)
	case placement.TooFewSpot:
		f = n.needFinding(report.SpotToSpotBarred, need)
		f.Reason = "TooFewSpotTypes"
		f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Check whether the NodePool's requirements can allow more instance types.",
			Effect: "deletion and multi-node consolidation have no such minimum"}}
	case placement.BelowThreshold:
		f = n.needFinding(report.BalancedScoreBelow, need)
		if n.pool != nil {
			f.Remedies = fixesFor(n, need.why)
		}
	default:
		f = n.needFinding(report.NoCheaperReplacement, need)
		if need.why == placement.TooFewValues {
			f.Reason = "MinValues"
		}
		n.explainMissedReplacement(&f, need)
	}
	if preferred {
		f.Remedies = append(f.Remedies, fixesFor(n, scaledown.CheckPreference)...)
	}
	f.Remedies = append(f.Remedies, n.neededAdvice(need))
	return f
}

// explainMissedReplacement names the setting that keeps Karpenter from a cheaper replacement, if the simulation finds one without it: a
// requirement of the chosen NodePool, such as a floor on instance-cpu, or that NodePool's weight.
func (n *nodeCase) explainMissedReplacement(f *check.Finding, need *need) {
	chosen := n.Karpenter.Pools[need.verdict.NodePool]
	if chosen == nil || need.verdict.Why != need.why || need.Need == nil {
		return
	}
	missed := n.fixer().MissedReplacement(n.State, chosen)
	if len(missed.Fixes) == 0 {
		return
	}
	pool := n.poolOf(chosen)
	var headline, cause string
	if exclusion := missed.Exclusion; exclusion != nil {
		r := chosen.Spec.Template.Spec.Requirements[exclusion.Index]
		rule := check.Truncate(fmt.Sprintf("%s %s %v", r.Key, r.Operator, r.Values), 100)
		headline = "a NodePool requirement excludes every cheaper instance type that fits"
		cause = fmt.Sprintf("%s excludes %s.", rule, exclusion.Replacement.InstanceType)
		f.Reason = excludedByRequirement
		f.Key = r.Key
		f.ShortFix = "allow another instance size"
		f.Summary += fmt.Sprintf(" Without requirement %s, it would be replaced by %s, saving %s.", rule, exclusion.Replacement.InstanceType, check.FormatMonthlyCost(exclusion.Saving))
		f.Because = append(f.Because, pool.Field(fmt.Sprintf("spec.template.spec.requirements[%d]", exclusion.Index), rule, "excludes "+exclusion.Replacement.InstanceType))
	}
	if better := missed.Outranked; better != nil {
		headline = check.Headline("NodePool " + chosen.Name + " is tried first, and has no cheaper instance type")
		cause = fmt.Sprintf("Karpenter tries NodePool %s (weight %d) before %s (weight %d), where one %s would do.",
			chosen.Name, scaledown.WeightOf(chosen), better.NodePool, scaledown.WeightOf(n.Karpenter.Pools[better.NodePool]), better.InstanceType)
		f.Reason = nodePoolWeight
		f.Key = chosen.Name
		f.ShortFix = cmp.Or(f.ShortFix, "change the NodePools' weights")
		f.Summary += " " + cause
		f.Because = append(f.Because, pool.Field("spec.weight", fmt.Sprint(scaledown.WeightOf(chosen)), "Karpenter uses the first NodePool that fits a pod, by weight and then by name"))
	}
	if need.why == placement.NoCheaper {
		f.Headline = headline
	}
	f.Title = ""
	f.Figures = []report.Figure{report.FigureCause.Row(scaledown.JoinSentences(cause, podSentence(need.Need)))}
	f.Remedies = scaledown.Remedies(missed.Fixes...)
}

// podsFitNowhere reports a pod that fits on no other node, and for which no NodePool can launch one.
func (n *nodeCase) podsFitNowhere(need *need) check.Finding {
	f := n.needFinding(report.PodsFitNowhere, need)
	f.Reason = "PodWouldNotSchedule"
	f.ShortFix = "see the Karpenter event"
	if need.limitedPool != nil {
		explainPoolLimit(n, &f, need)
		return f
	}
	if need.Need != nil {
		if fit, isCrowdedOut := n.fixer().CrowdedOut(n.State, need.Pod); isCrowdedOut {
			explainCrowdedOut(&f, diagnosis.PoolCauseOf(fit, need.Pod), need.Pod)
			return f
		}
		setConstraintReason(&f, need.Constraint)
		if need.Constraint.Kind == placement.ByNodeAffinity {
			f.Remedies = n.fixer().Remedies(scaledown.ConstraintBlock(n.State, need.Need))
		}
	}
	if need.reported != nil {
		if rule, ok := unmetConstraint(need.reported.Message); ok {
			f.Headline = check.Headline(fmt.Sprintf("pod %s cannot be rescheduled because of its %s", need.reported.pod, rule))
			f.Figures = nil
			f.Reason = "UnsatisfiableTopology"
			f.Key = rule.key
			f.ShortFix = "loosen the constraint"
			if pod := podByKey(n.Node, need.reported.pod); pod != nil {
				f.Remedies = append([]check.Remedy{n.loosenConstraintFix(rule, pod)}, f.Remedies...)
			}
		}
		f.Remedies = append(f.Remedies, check.Remedy{Summary: "Read Karpenter's event for the scheduling failure in each NodePool.", Steps: change.Describe(change.Node(n.State.Node.Name))})
	}
	f.Remedies = append(f.Remedies, n.neededAdvice(need))
	return f
}

// explainCrowdedOut adds to f the DaemonSets that leave a pod too little of a new node, with the fix for that.
func explainCrowdedOut(f *check.Finding, cause diagnosis.PoolCause, pod *corev1.Pod) {
	f.Headline = check.Headline("pod " + scaledown.PodName(pod) + " does not fit a new node beside the DaemonSets")
	f.Reason = cause.Reason
	f.Key = cause.Key
	f.ShortFix = cause.ShortFix
	f.Figures = cause.Figures
	f.Because = append(f.Because, cause.Because...)
	f.Remedies = []check.Remedy{cause.Remedy}
}

// explainPoolLimit adds to f the limit of need.limitedPool that prevents a new node, with the fixes for it.
func explainPoolLimit(n *nodeCase, f *check.Finding, need *need) {
	pool := need.limitedPool
	name := need.limitedResource
	limit := pool.Object.Spec.Limits[name]
	f.Reason = limitsExceeded
	f.Key = string(name)
	f.ShortFix = ""
	f.Because = append(f.Because, pool.Field("spec.limits."+string(name), limit.String(), "Karpenter launches no node that would exceed this limit"))
	total := n.fixer().UsedCapacity(pool.Object, name)
	f.Arithmetic = strings.TrimPrefix(fmt.Sprintf("%s; %s of NodePool %s: its nodes have %s of the limit of %s", f.Arithmetic, name, pool.Object.Name, &total, &limit), "; ")
	f.Remedies = append(n.fixer().Remedies(limitBlock(n.State, need)), n.neededAdvice(need))
}

// setConstraintReason gives the finding the reason and key of the closest constraint.
func setConstraintReason(f *check.Finding, c placement.Constraint) {
	switch c.Kind {
	case placement.ByResources:
		f.Reason = "InsufficientResource"
		f.Key = c.Key
		f.ShortFix = "lower the request"
	case placement.ByTaint:
		f.Reason = "UntoleratedTaint"
		f.Key = c.Key
		f.ShortFix = "tolerate the taint"
	case placement.ByHostPort:
		f.Reason = "NodePorts"
		f.ShortFix = "remove the hostPort"
	case placement.ByVolume:
		f.Reason = "VolumeZone"
		f.ShortFix = "allow the volume's zone"
	case placement.ByNodeAffinity:
		f.Reason = "NodeAffinity"
		f.Key = c.Key
		f.ShortFix = "loosen the node selector"
	case "":
		f.Reason = "NoOtherNode"
		f.ShortFix = "add capacity for the pod"
	default:
		f.Reason = "UnsatisfiableTopology"
		f.Key = c.Key
		f.ShortFix = "loosen the constraint"
	}
}

// limitingPool returns the NodePool and the resource whose limit prevents a new node, according to the simulation or Karpenter's event. The
// pool is nil if no limit does.
func (n *nodeCase) limitingPool(need *need) (*Pool, corev1.ResourceName) {
	if need.Need != nil {
		for _, r := range need.Pools {
			if r.Kind == placement.ByLimits {
				return n.poolOf(n.Karpenter.Pools[r.NodePool]), corev1.ResourceName(r.Key)
			}
		}
	}
	if need.reported == nil || n.pool == nil || !poolFailures.Is(need.reported.Message, limitsExceeded) {
		return nil, ""
	}
	// The event does not name the resource, so find a limit that one more node of this size would exceed.
	for _, name := range sortedResources(n.pool.Object.Spec.Limits) {
		usedWithNewNode := n.fixer().UsedCapacity(n.pool.Object, name)
		usedWithNewNode.Add(scaledown.CapacityOf(n.State, name))
		if usedWithNewNode.Cmp(n.pool.Object.Spec.Limits[name]) > 0 {
			return n.pool, name
		}
	}
	return nil, ""
}

func limitBlock(node *disruption.Node, need *need) scaledown.Block {
	return scaledown.Block{Check: scaledown.Check(placement.ByLimits), Node: node, Pool: need.limitedPool.Object, Key: string(need.limitedResource)}
}
