package plan

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Change holds the cluster before and after the manifests of -f are applied, so that rules can be run on both.
type Change struct {
	files         *Files
	facts         *scaledown.Cluster
	before, after world
}

// TrackChange returns a copy of the files, and the Change that [Make] fills in when it applies them.
func TrackChange(files *Files) (*Files, *Change) {
	observed := *files
	observed.change = &Change{}
	return &observed, observed.change
}

// Clusters returns the whole cluster before and after the files are applied. No autoscaler has reacted yet.
func (c *Change) Clusters() (before, after *scaledown.Cluster) {
	return c.facts, c.facts.With(c.after.Overlay)
}

// Template holds a sample pod of a workload before and after the manifests of -f are applied. Before is nil for a new workload.
type Template struct {
	Of            report.Subject
	Before, After *corev1.Pod
}

// Templates returns a sample pod before and after the change for each object in the files that has a pod template.
func (c *Change) Templates() (out []Template) {
	running := c.before.samplePods()
	stored := facts.ReadWorkloads(c.facts.Snap)
	specs := map[string]*corev1.PodSpec{}
	for _, w := range stored {
		specs[w.String()] = w.Spec
	}
	add := func(workload Workload, was *corev1.PodSpec) {
		t := Template{Of: report.Subject{Kind: workload.Kind.Kind, Namespace: workload.Namespace, Name: workload.Name}, After: workload.newPod(0, nil)}
		if was != nil {
			workload.Template.Spec = *was
			t.Before = workload.newPod(0, nil)
		}
		out = append(out, t)
	}
	for _, workload := range c.files.Workloads {
		was := specs[workloadName(workload.Ref)]
		if pod := running[workloadName(workload.Ref)]; was == nil && pod != nil {
			was = &pod.Spec
		}
		add(workload, was)
	}
	for _, o := range c.files.Others {
		if template, _ := templateOf(o.JSON); template != nil {
			var was *corev1.PodSpec
			object, _ := c.facts.Snap.ObjectJSON(o.Object)
			if old, _ := templateOf(object); old != nil {
				was = &old.Spec
			}
			add(Workload{Ref: workload.Ref{Kind: workload.Kind{Kind: o.Kind}, Namespace: o.Namespace, Name: o.Name}, Template: *template}, was)
		}
	}
	return out
}

// Probe is a simulated cluster, before and after a change, in which some nodes run only one pod of a workload. A new finding on such a
// node is due to that workload, wherever the scheduler would put it, and no other pod's blocker hides it.
type Probe struct {
	Before, After *scaledown.Cluster
	// Workloads are by node.
	Workloads map[string]report.Subject
}

// Probes yields simulated clusters that test each workload whose eviction protection may have changed, such as its PodDisruptionBudget.
// Each tested node runs only one pod of one workload, so several clusters are needed if workloads share a node.
func (c *Change) Probes(yield func(Probe) bool) {
	type pair struct{ before, after *corev1.Pod }
	var rounds []map[string]pair
	used := map[string]int{}
	before := c.before.samplePods()
	after := c.after.samplePods()
	hosts := c.before.autoscaledNodes()
	for _, workload := range c.files.Workloads {
		if pod := after[workloadName(workload.Ref)]; pod != nil {
			withVolumes := *pod // the simulation keeps those of the old pod
			after[workloadName(workload.Ref)] = &withVolumes
			withVolumes.Spec.Volumes = workload.Template.Spec.Volumes
		}
	}
	for _, owner := range slices.Sorted(maps.Keys(after)) {
		p := pair{before[owner], after[owner]}
		if p.before == nil {
			p.before = unprotectedCopy(p.after)
		}
		if c.before.protectionKey(p.before) == c.after.protectionKey(p.after) {
			continue
		}
		if host := hostFor(p.after, hosts, used); host != "" {
			if used[host] == len(rounds) {
				rounds = append(rounds, map[string]pair{})
			}
			rounds[used[host]][host] = p
			used[host]++
		}
	}
	for _, round := range rounds {
		probe := Probe{Workloads: map[string]report.Subject{}}
		olds := map[string]*corev1.Pod{}
		news := map[string]*corev1.Pod{}
		for host, p := range round {
			olds[host] = p.before
			news[host] = p.after
			probe.Workloads[host] = subjectOf(p.after)
		}
		probe.Before = c.facts.With(c.before.withOnlyPods(olds))
		probe.After = c.facts.With(c.after.withOnlyPods(news))
		if !yield(probe) {
			return
		}
	}
}

// unprotectedCopy returns a copy of the pod without the labels, annotations and volumes that can block eviction. The copy stands in for a
// new workload before the change, so that a missing controller is reported both before and after it.
func unprotectedCopy(pod *corev1.Pod) *corev1.Pod {
	plain := *pod
	plain.Labels = nil
	plain.Annotations = nil
	plain.Spec.Volumes = nil
	return &plain
}

// subjectOf returns the pod's workload as the subject of a report, or the pod itself if it has none.
func subjectOf(pod *corev1.Pod) report.Subject {
	if ref, owned := workload.Of(&pod.ObjectMeta); owned {
		return report.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}
	}
	return report.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}
}

// samplePods returns one pod for each workload name, if possible from a node that an autoscaler may remove.
func (w *world) samplePods() map[string]*corev1.Pod {
	out := map[string]*corev1.Pod{}
	hosts := w.autoscaledNodes()
	for pod := range w.Pods {
		owner := scaledown.WorkloadName(pod)
		if known := out[owner]; known == nil || (hosts[known.Spec.NodeName] == nil && hosts[pod.Spec.NodeName] != nil) {
			out[owner] = pod
		}
	}
	return out
}

// autoscaledNodes returns the nodes of NodePools and node groups that are not being deleted, by name.
func (w *world) autoscaledNodes() map[string]*disruption.Node {
	inGroup := map[string]bool{}
	for _, g := range w.Known.Groups {
		for _, name := range g.Nodes {
			inGroup[name] = true
		}
	}
	out := map[string]*disruption.Node{}
	for _, n := range w.Cluster.Nodes {
		if n.Node != nil && !n.MarkedForDeletion() && (n.Managed() || inGroup[n.Name()]) {
			out[n.Name()] = n
		}
	}
	return out
}

// protectionKey encodes what can protect a pod from eviction (PodDisruptionBudgets, local volumes and autoscaler annotations) as a string
// for comparison.
func (w *world) protectionKey(pod *corev1.Pod) string {
	var parts []string
	for _, pdb := range w.Cluster.PDBs.Matching(pod) {
		parts = append(parts, fmt.Sprint("PDB ", pdb.Name, pdb.Status.DisruptionsAllowed > 0, pdb.Status.DesiredHealthy < pdb.Status.ExpectedPods))
	}
	for _, v := range pod.Spec.Volumes {
		if v.EmptyDir != nil || v.HostPath != nil {
			parts = append(parts, "volume "+v.Name)
		}
	}
	slices.Sort(parts)
	return fmt.Sprint(parts, autoscalerAnnotations(pod.Annotations))
}

// hostFor picks the node on which to simulate a pod. That is the pod's own node, or "" if that node is not in hosts. An unscheduled pod
// gets the least used of the hosts, preferably one that matches its node selector.
func hostFor(pod *corev1.Pod, hosts map[string]*disruption.Node, used map[string]int) (host string) {
	if pod.Spec.NodeName != "" {
		if hosts[pod.Spec.NodeName] == nil {
			return ""
		}
		return pod.Spec.NodeName
	}
	selector := labels.SelectorFromSet(pod.Spec.NodeSelector)
	selected := false
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		// A pod that no node suits gets a new one, for which any stands.
		matches := selector.Matches(labels.Set(hosts[name].Labels()))
		if host == "" || (matches && !selected) || (matches == selected && used[name] < used[host]) {
			host = name
			selected = matches
		}
	}
	return host
}

// withOnlyPods returns an overlay without pending pods, in which each node named in pods runs only the pod given for it.
func (w world) withOnlyPods(pods map[string]*corev1.Pod) scaledown.Overlay {
	w.Known.Pending = nil
	w.MapNodes(func(n *disruption.Node) *disruption.Node {
		pod, isHost := pods[n.Name()]
		if !isHost {
			return n
		}
		host := *n
		placed := *pod
		placed.Spec.NodeName = n.Name()
		placed.Status.Phase = corev1.PodRunning
		host.Pods = []*corev1.Pod{&placed}
		return &host
	})
	return w.Overlay
}
