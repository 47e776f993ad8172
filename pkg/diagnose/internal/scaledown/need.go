package scaledown

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// constraintKinds have the name of each kind of constraint, and the field of the pod that it comes from.
var constraintKinds = map[placement.ConstraintKind]struct{ name, field string }{
	placement.ByUnschedulable:      {"cordoned, NotReady or overcommitted nodes", ""},
	placement.ByTaint:              {"taint", "spec.tolerations"},
	placement.ByNodeAffinity:       {"node affinity on", "spec.nodeSelector or spec.affinity.nodeAffinity"},
	placement.ByResources:          {"requests of", "spec.containers[].resources.requests"},
	placement.ByVolume:             {"volume affinity on", "spec.volumes[].persistentVolumeClaim"},
	placement.ByHostPort:           {"hostPort", "spec.containers[].ports[].hostPort"},
	placement.ByPodAffinity:        {"pod affinity on", "spec.affinity.podAffinity"},
	placement.ByPodAntiAffinity:    {"anti-affinity on", "spec.affinity.podAntiAffinity"},
	placement.BySpread:             {"topology spread on", "spec.topologySpreadConstraints"},
	placement.ByOthersAntiAffinity: {"other pods' anti-affinity on", "metadata.labels"},
	placement.ByConsolidateAfter:   {"consolidateAfter of other nodes", ""},
	placement.ByUninitialized:      {"uninitialized nodes", ""},
	placement.ByLimits:             {"spec.limits of", ""},
	placement.ByInstanceTypes:      {"no instance type that fits", ""},
	placement.ByMinValues:          {"minValues of", ""},
}

// ConstraintName returns the display name of a scheduling constraint, such as "preferred anti-affinity on hostname".
func ConstraintName(c placement.Constraint) string {
	key := c.Key
	if key == corev1.LabelHostname || key == corev1.LabelTopologyZone {
		_, key, _ = strings.Cut(key, "/")
	}
	name := strings.TrimSpace(constraintKinds[c.Kind].name + " " + check.Truncate(key, 100))
	if c.Preferred {
		return "preferred " + name
	}
	return name
}

// formatAmount formats milli-units of the constraint's resource. A negative amount is shown as 0.
func formatAmount(c placement.Constraint, thousandths int64) string {
	return FormatMilliRounded(corev1.ResourceName(c.Key), max(0, thousandths))
}

// UnmovablePodText returns the headline for a pod that fits on no other node. detail is an optional sentence with the facts that the
// headline leaves out.
func UnmovablePodText(need *placement.Need) (headline, detail string) {
	constraint := need.Constraint
	pod := PodName(need.Pod)
	predicate := noFitPredicate(constraint)
	if constraint.Kind == placement.ByResources {
		detail = fmt.Sprintf(" requests %s: %s, and no other node has more than %s free.", check.Truncate(constraint.Key, 40), formatAmount(constraint, constraint.Requested), formatAmount(constraint, constraint.Free))
		if constraint.Key == string(corev1.ResourcePods) {
			detail = " cannot move, because other nodes are at their pod limit."
		}
	}
	headline = "pod " + pod + predicate
	switch {
	case len(headline) > check.LongestHeadline: // move the pod's name to the detail
		return check.Headline("a pod" + predicate), "Pod " + pod + cmp.Or(detail, " cannot move.")
	case detail != "":
		detail = "Pod " + pod + detail
	}
	return headline, detail
}

// ConstraintsText describes why the other nodes reject a pod, by counting them under the first scheduling constraint that each fails.
func ConstraintsText(need *placement.Need) string {
	if len(need.All) == 0 {
		return "no other node remains"
	}
	var out []string
	for _, c := range need.All[:min(len(need.All), MaxNamed)] {
		text := ConstraintName(c)
		if c.Kind == placement.ByResources {
			text = fmt.Sprintf("%s %s requested, at most %s free", c.Key, formatAmount(c, c.Requested), formatAmount(c, c.Free))
		}
		out = append(out, check.Plural(c.Nodes, "node")+": "+text)
	}
	if more := len(need.All) - len(out); more > 0 {
		out = append(out, "and "+check.Plural(more, "more reason"))
	}
	return strings.Join(out, "; ")
}

// UnmovablePodEvidence returns evidence for the constraints that keep a pod of n off the other nodes. If one of them is a lack of
// resources, calculation shows the arithmetic.
func UnmovablePodEvidence(n *Node, need *placement.Need) (evidence []report.Evidence, calculation string) {
	for _, c := range need.All[:min(len(need.All), MaxNamed)] {
		value := strings.TrimSpace(constraintKinds[c.Kind].name + " " + check.Truncate(c.Key, 100))
		means := fmt.Sprintf("excludes %s, such as %s", check.Plural(c.Nodes, "node"), c.Example.Name())
		if c.Kind == placement.ByResources {
			value = c.Key + " " + formatAmount(c, c.Requested)
		}
		if field := constraintKinds[c.Kind].field; field != "" {
			evidence = append(evidence, PodFieldEvidence(need.Pod, field, value, means))
		} else {
			evidence = append(evidence, report.Evidence{Source: "api:nodes/" + c.Example.Name(), Field: "status", Value: value, Means: means})
		}
		// Only the first lack of resources gets a calculation.
		if c.Kind != placement.ByResources || calculation != "" || c.Example.Node == nil {
			continue
		}
		allocatable := c.Example.Node.Status.Allocatable[corev1.ResourceName(c.Key)]
		evidence = append(evidence, report.Evidence{Source: "api:nodes/" + c.Example.Name(), Field: "status.allocatable." + c.Key, Value: allocatable.String(), Means: "the node with the most that is free"})
		calculation = fmt.Sprintf("%s on %s: %s allocatable - %s requested by its pods and by those placed earlier = %s < %s", c.Key, c.Example.Name(),
			formatAmount(c, allocatable.MilliValue()), formatAmount(c, allocatable.MilliValue()-c.Free), formatAmount(c, c.Free), formatAmount(c, c.Requested))
	}
	if len(evidence) == 0 {
		evidence = append(evidence, PodFieldEvidence(need.Pod, "spec.nodeName", n.State.Name(), "no other node remains for the pod"))
	}
	return evidence, calculation
}

// LargestRequests returns a report row with the three workloads whose pods request the most of a resource, or nil if none requests it.
// If the first ones use at most half of that in the snapshot's sample, the row has only those, with their usage, and is for the default screen.
func LargestRequests(s *snapshot.Snapshot, pods []*corev1.Pod, name corev1.ResourceName) []report.Figure {
	const (
		maxWorkloads = 3
		maxIdle      = 2
	)
	format := func(amount int64) string {
		if name == corev1.ResourceCPU {
			return check.Cores(float64(amount) / 1000)
		}
		return FormatMilliRounded(name, 1000*min(amount, math.MaxInt64/1000))
	}
	var parts, idle []string
	holders := capacity.Largest(pods, name, OwnerName)
	for i, holder := range holders[:min(len(holders), maxWorkloads)] {
		parts = append(parts, check.Truncate(holder.Name, 100)+" requests "+format(holder.Requested))
		used, isMeasured := sampledUsage(s, pods, holder.Name, name)
		if isIdle := isMeasured && used <= holder.Requested/2; isIdle && len(idle) == i && i < maxIdle {
			idle = append(idle, parts[i]+" and uses "+format(used))
		}
	}
	if len(idle) > 0 {
		return []report.Figure{{Name: "largest", Label: screen.Requests, Text: strings.Join(idle, ", ") + ", in one sample"}}
	}
	if len(parts) == 0 {
		return nil
	}
	return []report.Figure{{Name: "largest", Label: screen.Requests, Text: strings.Join(parts, ", "), Wide: true}}
}

// sampledUsage returns what the pods of one owner use in the snapshot's sample, in millicores or bytes, and whether all were measured.
func sampledUsage(s *snapshot.Snapshot, pods []*corev1.Pod, owner string, name corev1.ResourceName) (used int64, isMeasured bool) {
	var sum capacity.Sum
	for _, pod := range capacity.Weigh(pods, capacity.SampleOf(s).Usage) {
		if OwnerName(pod.Pod) == owner {
			sum.Add(pod)
		}
	}
	usage := sum.Of(name).Usage
	if usage == nil || sum.MeasuredPods < sum.Pods {
		return 0, false
	}
	return *usage, true
}

// LacksOnlyRoom reports whether no scheduling constraint is behind a need: the other nodes are full, or there are none for the pod.
func LacksOnlyRoom(need *placement.Need) bool {
	return need.Constraint.Kind == placement.ByResources || need.Constraint.Kind == ""
}

// UnmovablePodClause says which pod cannot move and why, at any length.
func UnmovablePodClause(need *placement.Need) string {
	pod := "pod " + PodName(need.Pod)
	if device := DeviceRequestText(need.Pod); device != "" && need.Constraint.Kind != placement.ByResources {
		pod += " (" + device + ")"
	}
	return pod + noFitPredicate(need.Constraint)
}

func noFitPredicate(constraint placement.Constraint) string {
	switch {
	case constraint.Kind == "":
		return " has no other node to move to"
	case constraint.Kind != placement.ByResources:
		return " fits on no other node: " + ConstraintName(constraint)
	case constraint.Key == string(corev1.ResourcePods):
		return " fits on no other node: too many pods"
	}
	return " fits on no other node: insufficient " + check.Truncate(constraint.Key, 40)
}

// NeededAdvice is the action for a node whose pod cannot move, unless a simulated change frees the node. need may be nil.
func NeededAdvice(need *placement.Need) check.Remedy {
	excludesPool := func(refusal placement.PoolRefusal) bool { return refusal.Kind == placement.ByNodeAffinity }
	if need == nil || (LacksOnlyRoom(need) && !slices.ContainsFunc(need.Pools, excludesPool)) {
		return check.NoChange("The pods need this capacity at their current requests.")
	}
	return check.NoChange(fmt.Sprintf("Nothing is needed if the scheduling constraints of %s are intended.", WorkloadName(need.Pod)))
}

// ConstraintField returns the field of a pod in which its owner chose a scheduling constraint, or "" for any other kind.
func ConstraintField(kind placement.ConstraintKind) string {
	if kind == placement.ByResources || kind == placement.ByVolume || kind == placement.ByOthersAntiAffinity {
		return ""
	}
	return constraintKinds[kind].field
}

// RelaxConstraintText is the alternative to keeping the nodes for a constraint that has a [ConstraintField].
func RelaxConstraintText(kind placement.ConstraintKind, owner string) string {
	return fmt.Sprintf("To let the pods move, change %s of %s. They then lose that separation or placement.", ConstraintField(kind), owner)
}

// IsPlaceholder reports whether a pod looks like one that only reserves spare capacity: any ordinary pod preempts it, and it never ends.
func IsPlaceholder(pod *corev1.Pod) bool {
	return pod.Spec.Priority != nil && *pod.Spec.Priority < 0 && ControllerOf(pod).Kind == "ReplicaSet"
}

// MarkHeadroom rewords the finding of a need whose pod is a placeholder. Its requests and constraints are its purpose.
func MarkHeadroom(f *check.Finding, need *placement.Need) {
	if need == nil || !IsPlaceholder(need.Pod) {
		return
	}
	name := WorkloadName(need.Pod)
	f.Severity = report.Info
	f.ShortFix = "run fewer placeholders"
	f.Figures = []report.Figure{report.FigureCause.Row(fmt.Sprintf("%s has priority %d, like the placeholder pods of overprovisioning.", name, *need.Pod.Spec.Priority))}
	f.Because = append(slices.Clip(f.Because), PodFieldEvidence(need.Pod, "spec.priority", fmt.Sprint(*need.Pod.Spec.Priority), "any pod of default priority preempts it"))
	f.Remedies = check.NoChange("Placeholders keep headroom on purpose, and their replicas set its size.").
		WithInstead("For less headroom, run fewer replicas of " + name + ". More pods then wait for a new node.")
}

// LiftedConstraintNote says that a node would also stay without the constraint of a need.
func LiftedConstraintNote(lifted *placement.Need) report.Figure {
	return report.FigureNote.Row(fmt.Sprintf("The node would be needed even without the %s of %s.", ConstraintName(lifted.Constraint), WorkloadName(lifted.Pod)))
}

// AddNeedBehind adds to the finding of a constraint that another need remains without it.
func AddNeedBehind(f *check.Finding, behind *placement.Need) {
	f.Figures = append(f.Figures, report.FigureNote.Row("Even without that, "+UnmovablePodClause(behind)+"."))
	f.Remedies = AsPartialAdvice(f.Remedies)
}

// AsPartialAdvice turns the fixes that have no edits into next steps, for a node that something else still keeps. A fix with edits is
// simulated, and says itself what it frees.
func AsPartialAdvice(remedies []check.Remedy) []check.Remedy {
	remedies = slices.Clone(remedies) // findings can share them
	for i, remedy := range remedies {
		if len(remedy.Steps.Edits()) == 0 && remedy.Does() == report.ActionFix {
			remedies[i].Action = report.ActionNext
		}
	}
	return remedies
}
