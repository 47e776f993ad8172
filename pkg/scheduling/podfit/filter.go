package podfit

import (
	corev1 "k8s.io/api/core/v1"
)

// Filter checks a pod against the nodes of a cluster. It counts the pods of each topology domain once, so while it is in use, change the
// cluster only through [Filter.Add] and [Filter.Remove].
type Filter struct {
	cluster  *Cluster
	pod      *corev1.Pod
	requests corev1.ResourceList
	volumes  podVolumes
	affinity *podAffinity
	// Spreads are the pod's DoNotSchedule topology spread constraints.
	Spreads []*Spread
}

// FilterFor returns the filter for a pod that is not on any host. If the pod has a nodeName, it replaces a pod with the same volumes and
// devices on that node, so these are known to be available there.
func (c *Cluster) FilterFor(pod *corev1.Pod) *Filter {
	if c.shared != nil && c.hasPodsOf(c.shared.cluster) {
		return c.shared.filterOn(c, pod)
	}
	filter := Filter{cluster: c, affinity: newPodAffinity(c, pod), Spreads: spreadsOf(c, pod)}
	return filter.ForReplica(pod)
}

// ForReplica returns the filter for another pod of the same template, which shares the counts of f.
func (f *Filter) ForReplica(pod *corev1.Pod) *Filter {
	replica := *f
	replica.pod = pod
	replica.requests = Requests(pod)
	replica.volumes = volumesOf(f.cluster, pod)
	return &replica
}

// Check returns whether the scheduler would accept the pod on a host.
func (f *Filter) Check(host *Host) Verdict {
	verdict := Verdict{Host: host, Misfits: host.misfits(f.pod, f.requests)}
	if host.Unread {
		verdict.lack("Pods", "the capacity or the pods of node "+host.Node.Name+" were not read")
	}
	f.volumes.check(&verdict)
	if f.pod.Spec.NodeName != host.Node.Name {
		verdict.lack(f.volumes.missing, f.volumes.unknown)
		if len(f.pod.Spec.ResourceClaims) > 0 {
			verdict.doubt("ResourceClaims are not simulated")
		}
	}
	f.affinity.check(&verdict, f.cluster.Partial)
	for _, spread := range f.Spreads {
		spread.check(&verdict, f.cluster.Partial)
	}
	return verdict
}

// CheckAlone is [Filter.Check] for a caller that knows no other node.
func (h Host) CheckAlone(pod *corev1.Pod) Verdict {
	cluster := NewCluster([]Host{h}, Storage{})
	cluster.Partial = true
	return cluster.FilterFor(pod).Best()
}

// Best returns the verdict of the first host on which the pod fits, or else of the one where it comes closest. Its Host is nil in a cluster
// without nodes.
func (f *Filter) Best() (best Verdict) {
	for i := 0; i < len(f.cluster.Hosts) && !best.Fits(); i++ {
		best = best.Or(f.Check(&f.cluster.Hosts[i]))
	}
	return best
}

// Add puts the filter's pod on a host.
func (f *Filter) Add(host *Host) {
	host.Add(f.pod)
	f.count(f.pod, host.Node, 1)
}

// Remove takes a pod off its node, if the cluster has it.
func (f *Filter) Remove(pod *corev1.Pod) {
	if host := f.cluster.Host(pod.Spec.NodeName); host != nil && host.Remove(pod) {
		f.count(pod, host.Node, -1)
	}
}

func (f *Filter) count(pod *corev1.Pod, node *corev1.Node, delta int) {
	f.affinity.countPod(pod, node, delta)
	f.affinity.countTermsOfOthers(AntiAffinityTerms(pod), node, delta)
	for _, spread := range f.Spreads {
		spread.count(pod, node, delta)
	}
}

// Verdict is the answer for one pod and node. With any misfit, the pod does not fit, whatever else is unknown.
type Verdict struct {
	Host    *Host
	Misfits []Misfit
	// Unknown is a clause that says why the data do not decide a predicate.
	Unknown string
	// Missing is the list that would decide it, such as "PersistentVolumes", or "".
	Missing string
}

// Fits reports whether the pod is known to fit.
func (v Verdict) Fits() bool { return v.Host != nil && len(v.Misfits) == 0 && v.Unknown == "" }

func (v *Verdict) doubt(why string) { v.lack("", why) }

func (v *Verdict) lack(list, why string) {
	if v.Unknown == "" {
		v.Unknown = why
		v.Missing = list
	}
}

func (v *Verdict) reject(misfit Misfit) { v.Misfits = append(v.Misfits, misfit) }

// Reason returns the misfit that is the hardest to resolve, or the zero value if there is none.
func (v Verdict) Reason() (hardest Misfit) {
	for _, misfit := range v.Misfits {
		if misfit.difficulty() > hardest.difficulty() {
			hardest = misfit
		}
	}
	return hardest
}

// Or returns the verdict that is closer to a fit, and v in a tie. Any verdict is closer than the zero value.
func (v Verdict) Or(other Verdict) Verdict {
	if v.Fits() {
		return v
	}
	if v.Host == nil || other.Fits() || other.Reason().isEasierThan(v.Reason()) {
		return other
	}
	return v
}
