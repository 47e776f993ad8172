package turnover

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Eviction is a pod that Karpenter or Cluster Autoscaler evicted.
type Eviction struct {
	Event *corev1.Event
	At    time.Time
	// Reason is [ScaleDown] for Cluster Autoscaler. It is [Deleted] for every forceful termination, and empty if Karpenter gives none.
	Reason report.Reason
}

// EvictionOf is false for any other event.
func EvictionOf(e *corev1.Event) (Eviction, bool) {
	out := Eviction{Event: e, At: facts.LastSeen(*e)}
	switch source := cmp.Or(e.Source.Component, e.ReportingController); {
	case e.InvolvedObject.Kind != "Pod":
		return out, false
	case source == "cluster-autoscaler" && e.Reason == "ScaleDown":
		out.Reason = ScaleDown
	case source != "karpenter" || e.Reason != facts.ReasonEvicted:
		return out, false
	case e.Message == "Evicted pod: Forceful Termination":
		out.Reason = Deleted
	default:
		out.Reason = voluntary(e.Message)
	}
	return out, true
}

// By names the autoscaler.
func (e Eviction) By() string {
	if e.Reason == ScaleDown {
		return "Cluster Autoscaler"
	}
	return "Karpenter"
}

// Why completes "evicted by Karpenter".
func (e Eviction) Why() string {
	return cmp.Or(map[report.Reason]string{
		ScaleDown:     "to remove an underutilized node (ScaleDown)",
		Underutilized: "to consolidate a node (Underutilized)",
		Empty:         "to remove an empty node (Empty)",
		Drifted:       "to replace a drifted node (Drifted)",
		Unhealthy:     "to repair a node (Unhealthy)",
		Deleted:       "from an expired, interrupted or deleted node",
	}[e.Reason], "to remove or replace a node")
}

// Evictions are those in a namespace, or for "" in all, up to a moment. Each pod counts once, and the oldest is first.
func Evictions(s *snapshot.Snapshot, namespace string, at time.Time) (out []Eviction) {
	seen := map[corev1.ObjectReference]bool{}
	for _, event := range s.EventsFor(facts.ReasonEvicted, "ScaleDown") {
		pod := event.InvolvedObject
		if namespace != "" && pod.Namespace != namespace {
			continue
		}
		pod.ResourceVersion = ""
		if e, ok := EvictionOf(event); ok && !e.At.After(at) && !seen[pod] {
			seen[pod], out = true, append(out, e)
		}
	}
	slices.SortStableFunc(out, func(a, b Eviction) int { return a.At.Compare(b.At) })
	return out
}

// owners finds the workload of a pod that is gone, by the names of the pods that exist.
type owners struct {
	byPrefix map[[2]string]report.Subject // by namespace, and name of a controller or workload
	pools    map[report.Subject][]string
}

// add returns the pod's workload, if it has one.
func (o *owners) add(pod *corev1.Pod, pool string) report.Subject {
	ref, ok := workload.Of(&pod.ObjectMeta)
	if !ok {
		return report.Subject{}
	}
	w := report.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
	o.byPrefix[[2]string{pod.Namespace, ref.Name}], o.byPrefix[[2]string{pod.Namespace, parent(pod.Name)}] = w, w
	if pool != "" && !slices.Contains(o.pools[w], pool) {
		o.pools[w] = append(o.pools[w], pool)
	}
	return w
}

// of is the pod itself if its workload has no pod left.
func (o *owners) of(pod corev1.ObjectReference) report.Subject {
	if w, ok := o.byPrefix[[2]string{pod.Namespace, parent(pod.Name)}]; ok {
		return w
	}
	if w := o.byPrefix[[2]string{pod.Namespace, parent(parent(pod.Name))}]; w.Kind == workload.Deployment.Kind { // of an earlier ReplicaSet
		return w
	}
	return report.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}
}

// parent is a generated name without its suffix.
func parent(name string) string { return name[:max(0, strings.LastIndexByte(name, '-'))] }

// drainTime is how far an eviction may be from the recorded removal of its node.
const drainTime = 15 * time.Minute

// poolOf is the NodePool from which a pod was evicted, which its event does not say: that of the nearest removal for the same reason,
// preferably one in which the workload runs now. removals are sorted by time.
func poolOf(e Eviction, runsIn []string, removals []*life) string {
	first, _ := slices.BinarySearchFunc(removals, e.At.Add(-drainTime), func(l *life, t time.Time) int { return l.removed.Compare(t) })
	var own, other *life
	for _, l := range removals[first:] {
		if l.removed.Sub(e.At) > drainTime {
			break
		}
		nearest := &other
		if slices.Contains(runsIn, l.pool) {
			nearest = &own
		}
		bothForceful := e.Reason == Deleted && Forceful(l.reason)
		same := e.Reason == "" || e.Reason == l.reason || bothForceful
		if same && (*nearest == nil || l.removed.Sub(e.At).Abs() < (*nearest).removed.Sub(e.At).Abs()) {
			*nearest = l
		}
	}
	switch {
	case own != nil:
		return own.pool
	case len(runsIn) == 1 && (other == nil || e.Reason == Deleted): // a forceful removal may leave no event
		return runsIn[0]
	case other != nil:
		return other.pool
	}
	return ""
}
