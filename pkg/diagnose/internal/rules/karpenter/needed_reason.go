package karpenter

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const limitsExceeded report.Reason = "LimitsExceeded"

// reasonFinding is why the node is not replaced, with the changes that may alter that. The driver drops those that do not.
func (n *nodeCase) reasonFinding(d *need) check.Finding {
	var f check.Finding
	preferred := d.Need != nil && d.Constraint.Preferred
	switch d.why {
	case placement.NoPlace:
		return n.podsFitNowhere(d)
	case placement.SeveralNodes:
		f = n.needFinding(report.NeedsSeveralReplacements, d)
		if pod, key := n.prefersApart(); pod != nil {
			f.Reason, f.Key, preferred = "PreferredAntiAffinity", scaledown.WorkloadName(pod), true
			f.Summary += fmt.Sprintf(" The pods of %s prefer to spread on %s, which Karpenter treats as required if new nodes could satisfy it.", f.Key, check.Truncate(key, 100))
		}
	case placement.SpotToSpotOff:
		f = n.needFinding(report.SpotToSpotBarred, d)
		if f.Reason = "SpotToSpotDisabled"; !n.gateIsMoot(d) || !scaledown.Settable(n.Cluster.Cluster, support.SpotToSpot) {
			f.Remedies = remediesFor(n, d.why)
		}
	case placement.TooFewSpot:
		f = n.needFinding(report.SpotToSpotBarred, d)
		f.Reason = "TooFewSpotTypes"
		f.Remedies = []check.Remedy{{Summary: "To let Karpenter replace the node, allow more instance types in the NodePool's requirements.",
			Effect: "deletion and multi-node consolidation have no such minimum"}}
	case placement.BelowThreshold:
		f = n.needFinding(report.BalancedScoreBelow, d)
		if n.pool != nil {
			f.Remedies = remediesFor(n, d.why)
		}
	default:
		f = n.needFinding(report.NoCheaperReplacement, d)
		if d.why == placement.TooFewValues {
			f.Reason = "MinValues"
		}
		n.excludedByRequirement(&f, d)
	}
	if preferred {
		f.Remedies = append(f.Remedies, remediesFor(n, scaledown.CheckPreference)...)
	}
	f.Remedies = append(f.Remedies, keep(d))
	return f
}

// prefersApart is one of two or more pods of the node with a preferred anti-affinity or a ScheduleAnyway spread on the same key.
func (n *nodeCase) prefersApart() (*corev1.Pod, string) {
	seen := map[string]bool{}
	for _, pod := range n.State.Pods {
		key := ""
		if a := pod.Spec.Affinity; a != nil && a.PodAntiAffinity != nil && len(a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution) > 0 {
			key = a.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution[0].PodAffinityTerm.TopologyKey
		}
		for _, c := range pod.Spec.TopologySpreadConstraints {
			if key == "" && c.WhenUnsatisfiable == corev1.ScheduleAnyway {
				key = c.TopologyKey
			}
		}
		if key == "" || !disruption.IsReschedulable(pod) {
			continue
		}
		if seen[key] {
			return pod, key
		}
		seen[key] = true
	}
	return nil, ""
}

// excludedByRequirement names a requirement of the NodePool, such as a floor on instance-cpu, that excludes every cheaper type.
func (n *nodeCase) excludedByRequirement(f *check.Finding, d *need) {
	if d.verdict.Why != placement.NoCheaper || n.pool == nil {
		return
	}
	x := n.Planner().Excluding(n.State)
	if x == nil {
		return
	}
	r := n.pool.Object.Spec.Template.Spec.Requirements[x.Index]
	fix, ok := scaledown.AllowCheaperType(n.pool.Object, x)
	if !ok {
		return
	}
	rule := check.Truncate(fmt.Sprintf("%s %s %v", r.Key, r.Operator, r.Values), 100)
	f.Reason, f.Key, f.Title, f.ShortFix = "ExcludedByRequirement", r.Key, "", "allow smaller instances"
	f.Headline = "a NodePool requirement excludes every cheaper instance type that fits"
	f.Summary += fmt.Sprintf(" Without requirement %s, it would be replaced by %s, saving %s.", rule, x.Replacement.InstanceType, scaledown.FormatMonthlyCost(x.Saving))
	f.Figures = []report.Figure{report.FigureCause.Row(fmt.Sprintf("%s excludes %s", rule, x.Replacement.InstanceType))}
	f.Because = append(f.Because, n.pool.Field(fmt.Sprintf("spec.template.spec.requirements[%d]", x.Index), rule, "excludes "+x.Replacement.InstanceType))
	f.Remedies = scaledown.Remedies(fix)
}

// podsFitNowhere: a pod fits on no other node, and no NodePool can launch one for it.
func (n *nodeCase) podsFitNowhere(d *need) check.Finding {
	f := n.needFinding(report.PodsFitNowhere, d)
	f.Reason, f.ShortFix = "PodWouldNotSchedule", "see the Karpenter event"
	if pool, name := n.limitedBy(d); pool != nil {
		limit := pool.Object.Spec.Limits[name]
		f.Reason, f.Key, f.ShortFix = limitsExceeded, string(name), ""
		f.Because = append(f.Because, pool.Field("spec.limits."+string(name), limit.String(), "Karpenter launches no node that would exceed this limit"))
		total := n.fixes().UsedCapacity(pool.Object, name)
		f.Arithmetic = strings.TrimPrefix(fmt.Sprintf("%s; %s of NodePool %s: its nodes have %s of the limit of %s", f.Arithmetic, name, pool.Object.Name, &total, &limit), "; ")
		f.Remedies = append(n.fixes().Remedies(n.limitBlock(pool, name)), keep(d))
		return f
	}
	if d.Need != nil {
		n.nameNoFit(&f, d)
	}
	if d.reported != nil {
		if rule, ok := unmet(d.reported.Message); ok {
			f.Headline, f.Figures = check.Headline(fmt.Sprintf("pod %s cannot be rescheduled because of its %s", d.reported.pod, rule)), nil
			f.Reason, f.Key, f.ShortFix = "UnsatisfiableTopology", rule.key, "loosen the constraint"
			if pod := n.podCalled(d.reported.pod); pod != nil {
				f.Remedies = append([]check.Remedy{n.loosen(rule, pod)}, f.Remedies...)
			}
		}
		f.Remedies = append(f.Remedies, check.Remedy{Summary: "Read Karpenter's event for the scheduling failure in each NodePool.", Steps: change.Describe(change.Node(n.State.Node.Name))})
	}
	f.Remedies = append(f.Remedies, keep(d))
	return f
}

// nameNoFit gives the finding the reason and key of the closest constraint.
func (n *nodeCase) nameNoFit(f *check.Finding, d *need) {
	switch c := d.Constraint; c.Kind {
	case placement.ByResources:
		f.Reason, f.Key, f.ShortFix = "InsufficientResource", c.Key, "lower the request"
	case placement.ByTaint:
		f.Reason, f.Key, f.ShortFix = "UntoleratedTaint", c.Key, "tolerate the taint"
	case placement.ByHostPort:
		f.Reason, f.ShortFix = "NodePorts", "remove the hostPort"
	case placement.ByVolume:
		f.Reason, f.ShortFix = "VolumeZone", "allow the volume's zone"
	case placement.ByNodeAffinity:
		f.Reason, f.Key, f.ShortFix = "NodeAffinity", c.Key, "loosen the node selector"
		f.Remedies = n.fixes().Remedies(scaledown.ConstraintBlock(n.State, d.Need))
	case "":
		f.Reason, f.ShortFix = "NoOtherNode", "add capacity for the pod"
	default:
		f.Reason, f.Key, f.ShortFix = "UnsatisfiableTopology", c.Key, "loosen the constraint"
	}
}

// limitedBy is the NodePool whose limit prevents a new node, by the simulation or by Karpenter's event; nil where there is none.
func (n *nodeCase) limitedBy(d *need) (*Pool, corev1.ResourceName) {
	if d.Need != nil {
		for _, r := range d.Pools {
			if r.Kind == placement.ByLimits {
				return n.poolOf(n.Karpenter.Pools[r.NodePool]), corev1.ResourceName(r.Key)
			}
		}
	}
	if d.reported == nil || n.pool == nil || !poolFailures.Is(d.reported.Message, limitsExceeded) {
		return nil, ""
	}
	// The event does not name the resource: it is one of which another node like this would be too much.
	for _, name := range sortedResources(n.pool.Object.Spec.Limits) {
		with := n.fixes().UsedCapacity(n.pool.Object, name)
		if with.Add(scaledown.CapacityOf(n.State, name)); with.Cmp(n.pool.Object.Spec.Limits[name]) > 0 {
			return n.pool, name
		}
	}
	return nil, ""
}

func (n *nodeCase) limitBlock(pool *Pool, name corev1.ResourceName) scaledown.Block {
	return scaledown.Block{Check: scaledown.Check(placement.ByLimits), Node: n.State, Pool: pool.Object, Key: string(name)}
}
