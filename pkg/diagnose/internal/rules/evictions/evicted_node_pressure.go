package evictions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(evictedNodePressure, report.EvictedNodePressure) }

// evictedNodePressure speaks of a pod that the kubelet ended, or refused, because
// the node was short of memory, disk space, inodes or process numbers (kubelet 1.34 to
// 1.37, eviction manager). Only a pod that has ended was evicted; the
// event alone is an attempt.
func evictedNodePressure(c *facts.Pod) []check.Finding {
	t, ok := nodepressure.LastEviction(c)
	if !ok {
		return namesakeEvicted(c)
	}
	if !t.Done {
		return nil
	}
	switch t.Kind {
	case eviction.NodeLow, eviction.NodeCondition, eviction.Unknown:
		return []check.Finding{evictedFinding(c, t)}
	}
	return nil
}

// namesakeEvicted speaks of the pod that had this one's name before, as a StatefulSet makes them. Only its events are left.
func namesakeEvicted(c *facts.Pod) []check.Finding {
	events := evictionsOfName(c)
	for _, e := range slices.Backward(events) {
		t := nodepressure.Eviction{Message: eviction.ParseMessage(e.Message), At: facts.LastSeen(e)}

		f := check.NewFinding(report.EvictedNodePressure, report.Likely, c.Subject(""), fmt.Sprintf("The previous pod with this name was evicted at %s: %s.", check.UTC(t.At), t.CauseText()),
			facts.EventEvidence(e, "event for a pod with the same name and a different UID"))
		f.Severity, f.State, f.Headline, f.Figures = report.Info, "made anew", "the previous pod was evicted: "+t.Headline(), evictionFigures(c, t)
		if n := evictionCount(c); n > 1 {
			f.Severity, f.Harm = report.Warning, float64(n)
			f.Headline = check.Headline(fmt.Sprintf("evicted %d times: %s", n, t.Headline()))
			f.Remedies = evictionRemedies(c.Node, t)
		}
		if more, ok := requestUse(c, t); ok {
			f.Remedies = more
		}
		return []check.Finding{f}
	}
	return nil
}

func evictedFinding(c *facts.Pod, t nodepressure.Eviction) check.Finding {
	did := "evicted the pod"
	if t.Kind == eviction.NodeCondition {
		did = "rejected the pod at admission"
	}
	summary := "The kubelet " + did
	if !t.At.IsZero() {
		summary += " at " + check.UTC(t.At)
	}
	summary += ": " + t.CauseText()
	if who := t.ConsumersText(); who != "" {
		summary += "; " + who
	}
	rank, because := rank(c, t)
	if rank != "" {
		summary += "; " + rank
	}
	f := check.NewFinding(report.EvictedNodePressure, report.Proven, c.Subject(""), summary+". This was not an OOM kill.")
	signal := nodepressure.IdentifySignal(c.Node, t).Signal()
	f.Reason, f.Key = facts.ReasonEvicted, cmp.Or(t.Resource, t.Conditions)
	if t.Kind == eviction.Unknown {
		f.Cap(report.Likely)
	}
	f.Headline, _ = shortage(c.Node, t)
	f.Figures, f.Because = evictionFigures(c, t), append(evictionEvidence(c, t), because...)
	addSignal(c.Node, &f, t)
	f.Because = append(f.Because, noOOM(c)...)
	f.Remedies = evictionRemedies(c.Node, t)
	if disk, ok := freedSince(c.Node, t); ok {
		disk.describe(c, t, &f)
	}
	if t.Resource == string(corev1.ResourceMemory) && len(t.Consumers) == 0 && t.Threshold != "" && signal != nodepressure.SignalAllocatable && alloc.QOSClass(c.Object, c.Rules) == corev1.PodQOSGuaranteed {
		f.Remedies = []check.Remedy{{Summary: "Free memory on the node. A Guaranteed pod is evicted only because of other usage, such as system services."}, check.Instead("To have other pods evicted first, raise the pod's priority."), check.Instead("If the eviction threshold is higher than the node needs, lower it.")}
	}
	if since := clearedAt(c.Node, corev1.NodeConditionType(t.Conditions)); since.After(c.Object.CreationTimestamp.Time) && len(nodepressure.ActiveConditions(c.Node)) == 0 {
		f.Figures = append(f.Figures, report.FigureNote.Row("the pressure cleared at "+c.Clocks([]time.Time{since})))
		f.Remedies = []check.Remedy{{Summary: "Delete this pod and recreate it, unless its controller already has. The node accepts pods again; if the pressure returns, check what fills the node.", Steps: change.Delete(change.Pod(c.Object.Namespace, c.Object.Name))}}
		if metav1.GetControllerOfNoCopy(c.Object) == nil { // deleting it would lose its spec
			f.Remedies[0] = fix.RestartPod(c, "Recreate this pod: the node accepts pods again. If the pressure returns, check what fills the node.")
		}
	}
	if _, still := nodepressure.ConditionEvidence(c.Node, nodepressure.SignalMemory); still && t.Resource == string(corev1.ResourceMemory) && signal != nodepressure.SignalAllocatable {
		if beside, ok := memoryOutsidePods(c.Node); ok {
			f.Figures, f.Because, f.Remedies = append(f.Figures, beside.figure), append(f.Because, beside.evidence), append([]check.Remedy{beside.remedy}, f.Remedies...)
		}
	}
	if lower, because, ok := strictThreshold(c.Node, nodepressure.IdentifySignal(c.Node, t).Signals...); ok {
		if _, sized := requestUse(c, t); sized && !t.IsForDisk() {
			lower.Alternative = true
		}
		f.Remedies, f.Because = []check.Remedy{lower, {Summary: f.Remedies[0].Summary}}, append(f.Because, because)
	}
	if own, ok := ownDoing(t); ok {
		f.Remedies = own
	}
	f.Remedies = withRequest(c, t, f.Remedies)
	if n := evictionCount(c); n > 1 && len(evictionsOfName(c)) > 1 {
		f.Headline = check.Headline(fmt.Sprintf("evicted %d times: %s", n, f.Headline))
	}
	diagnosis.CountOtherFailures(c, &f)
	return f
}

// withRequest adds the answer to why this pod was chosen: it was above its request. That leads unless other usage filled the disk,
// where a request only has the kubelet evict another pod.
func withRequest(c *facts.Pod, t nodepressure.Eviction, remedies []check.Remedy) []check.Remedy {
	request, ok := requestUse(c, t)
	switch {
	case !ok:
		return remedies
	case !t.IsForDisk():
		remedies = slices.DeleteFunc(remedies, func(r check.Remedy) bool { return len(r.Steps) == 0 && !r.Alternative })
	case !t.PodCausedPressure() && (t.Threshold != "" || !wroteMuch(c, t)):
		return append(remedies, diskRequestInstead(c, t)...)
	}
	return append(request, remedies...)
}

// wroteMuch says whether the pod held so much of the disk that it matters. Old kubelets do not say how much was missing.
func wroteMuch(c *facts.Pod, t nodepressure.Eviction) bool {
	disk, _ := nodepressure.Capacity(c.Node, "nodefs.available")
	much := max(1<<30, disk/100)
	k, ok := t.LargestConsumer()
	used, err := resource.ParseQuantity(k.Usage)
	return ok && err == nil && used.Value() >= much
}

// evictionFigures are when it was, how far the node was down, and what the pod used.
func evictionFigures(c *facts.Pod, t nodepressure.Eviction) []report.Figure {
	var out []report.Figure
	if !t.At.IsZero() {
		out = append(out, report.Figure{Name: "time", Text: c.Clocks([]time.Time{t.At})})
	}
	if free, ok := signalFigure(c.Node, t); ok {
		out = append(out, free)
	}
	if grace := c.Object.Spec.TerminationGracePeriodSeconds; atHardThreshold(c, t) && grace != nil && *grace > 1 {
		out = append(out, report.Figure{Name: "grace", Text: fmt.Sprintf("1s instead of the pod's %ds, because the threshold is hard", *grace)})
	}
	if k, ok := t.LargestConsumer(); ok {
		text := fmt.Sprintf("%s by %s, which requested %s", t.FormatAmount(k.Usage), k.Name, t.FormatAmount(k.Request))
		if k.Pod {
			text = fmt.Sprintf("%s, with a request of %s", t.FormatAmount(k.Usage), t.FormatAmount(k.Request))
		}
		if unit := counted[t.Resource]; unit != "" {
			text = fmt.Sprintf("%s %s by %s", t.FormatAmount(k.Usage), unit, k.Name)
		}
		for _, other := range t.Consumers {
			if size, err := resource.ParseQuantity(other.Usage); err == nil && other.Name != k.Name && size.Value() >= 256<<20 {
				text += fmt.Sprintf("; %s by %s, which requested %s", t.FormatAmount(other.Usage), other.Name, t.FormatAmount(other.Request))
				break
			}
		}
		most := atMost(c, t)
		if t.IsForDisk() && !k.Pod && hasEmptyDir(c) {
			text += "; emptyDir usage is additional and not reported"
		} else if t.IsForDisk() && (t.Threshold != "" && !most.PodCausedPressure() || t.Threshold == "" && !wroteMuch(c, most)) {
			if used, _ := resource.ParseQuantity(k.Usage); used.Value() < 10<<20 && t.Resource != "inodes" {
				text += ": too little to have filled the disk"
			} else {
				text += ": other usage also filled the disk"
			}
		}
		if t.Resource == string(corev1.ResourceMemory) && usedLittle(c, most) {
			text += ": other workloads filled the node"
		}
		out = append(out, report.Figure{Name: "usage", Text: text})
	}
	return out
}

// hasEmptyDir says whether the pod has a volume on the node's disk, which the kubelet's message counts for no container.
func hasEmptyDir(c *facts.Pod) bool {
	return slices.ContainsFunc(c.Object.Spec.Volumes, func(v corev1.Volume) bool {
		return v.EmptyDir != nil && v.EmptyDir.Medium == corev1.StorageMediumDefault
	})
}

// counted are resources that are no sizes, and nobody can ask for.
var counted = map[string]string{"pids": "processes", "inodes": "files"}

// atMost adds the containers that the kubelet does not list, as they stayed below their requests: each may have used that much.
func atMost(c *facts.Pod, t nodepressure.Eviction) nodepressure.Eviction {
	listed := t.Consumers
	t.Consumers = slices.Clone(listed)
	for _, k := range c.Containers() {
		request, ok := k.Resources.Requests[corev1.ResourceName(t.Resource)]
		if ok && !slices.ContainsFunc(listed, func(l eviction.Consumer) bool { return l.Pod || l.Name == k.Name }) {
			t.Consumers = append(t.Consumers, eviction.Consumer{Name: k.Name, Usage: request.String(), Request: request.String()})
		}
	}
	return t
}

// usedLittle says whether the pod held so little memory that any node is filled by others.
func usedLittle(c *facts.Pod, t nodepressure.Eviction) bool {
	least := int64(2 << 30) // of a node
	if c.Node.Object != nil && !c.Node.Object.Status.Capacity.Memory().IsZero() {
		least = c.Node.Object.Status.Capacity.Memory().Value()
	}
	var used int64
	for _, k := range t.Consumers {
		if q, err := resource.ParseQuantity(k.Usage); err == nil {
			used += min(q.Value(), 1<<50)
		}
	}
	return used > 0 && used < least/20
}

// mostOfNode says whether so many bytes are more than half of the node's memory.
func mostOfNode(c *facts.Pod, bytes int64) bool {
	return c.Node.Object != nil && !c.Node.Object.Status.Capacity.Memory().IsZero() && bytes > c.Node.Object.Status.Capacity.Memory().Value()/2
}

func unlimited(c *facts.Pod, container string) bool {
	return slices.ContainsFunc(c.Containers(), func(k facts.Container) bool { return k.Name == container && k.Resources.Limits.Memory().IsZero() })
}

// findForker is for a node that runs out of process numbers.
var findForker = check.Remedy{Summary: "Find the pod that leaks processes or threads. Set podPidsLimit in the kubelet configuration so that one pod cannot use all PIDs."}

func evictionRemedies(n *facts.Node, t nodepressure.Eviction) []check.Remedy {
	switch {
	case t.Kind == eviction.NodeCondition:
		const effect = "The condition remains for evictionPressureTransitionPeriod (5m by default) after the pressure clears."
		switch {
		case strings.Contains(t.Conditions, string(corev1.NodeDiskPressure)):
			remedies := diskRemedies(n, false)
			r := &remedies[0]
			r.Summary, r.Effect = "Free disk space on the node, which admits only critical pods until then. "+r.Summary, effect
			return remedies
		case strings.Contains(t.Conditions, string(corev1.NodePIDPressure)):
			return []check.Remedy{{Summary: "Find the pod that leaks processes or threads. Until then, the node admits only critical pods.", Effect: effect}}
		}
		return []check.Remedy{{
			Summary: "Set requests.memory on the pod. Under MemoryPressure, the node rejects only BestEffort pods.",
			Effect:  effect,
		}, check.Instead("Recreate the pod after the pressure has cleared.")}
	case t.Resource == "memory":
		out := []check.Remedy{{
			Summary:  "Set requests.memory close to actual usage, and set limits on workloads that can grow. Look for pods on the node that are far above their requests.",
			Effect:   "Pods below their request are evicted only after all pods above theirs.",
			Cautions: report.Warn(report.CautionSideEffect, "The evicted pod may not be the one that filled the node: the kubelet ranks by priority and usage above the request, not by size."),
		}}
		if lower, ok := reservationRemedy(n); ok && nodepressure.IdentifySignal(n, t).Signal() == nodepressure.SignalAllocatable {
			out = append(out, lower)
		}
		return out
	case onOwnImageDisk(n, nodepressure.IdentifySignal(n, t)):
		return imageDiskRemedies(n)
	case t.IsForDisk():
		if disk, freed := freedSince(n, t); freed {
			return disk.remedies()
		}
		return diskRemedies(n, t.Resource == "inodes")
	}
	if t.Resource == "pids" {
		return []check.Remedy{findForker}
	}
	return []check.Remedy{{Summary: "Find what uses the resource on the node, and raise the priority of pods that must not be evicted."}}
}

// newBarePod is a pod of which only the API is asked.
func newBarePod(n *facts.Node, pod *corev1.Pod) *facts.Pod {
	return facts.NewPodWithoutCgroups(n, pod)
}

// evictionGrace is how long after its event an eviction may still be under way:
// the kubelet waits that long for the pod to be gone (podCleanupTimeout).
const evictionGrace = 30 * time.Second

// ownDoing is what to do about a pod that held most of what was missing of a resource that nobody can ask for.
func ownDoing(t nodepressure.Eviction) ([]check.Remedy, bool) {
	k, ok := t.LargestConsumer()
	if !ok || !t.PodCausedPressure() {
		return nil, false
	}
	switch t.Resource {
	case "pids":
		return []check.Remedy{{Summary: fmt.Sprintf("Find what starts so many processes or threads in %s. Set podPidsLimit in the kubelet configuration so that one pod cannot use all PIDs.", k.Name)}}, true
	case "inodes":
		return check.Remedy{Summary: fmt.Sprintf("Make %s keep fewer files on the node's disk.", k.Name)}.WithInstead("Move the files to a dedicated volume."), true
	}
	return nil, false
}
