package managers

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Allocator is the component that assigns CPUs to containers.
type Allocator string

// The zero value is the kubelet.
const (
	Kubelet   Allocator = ""
	DRADriver Allocator = "DRA driver " + cpuDriver
	NRIPlugin Allocator = "an NRI plugin"
	CRIO      Allocator = "CRI-O"
	// Unidentified has narrowed a cpuset although the kubelet's policy is none.
	Unidentified Allocator = "another program"
)

// OtherAllocator is a CPU allocator other than the kubelet, detected from API objects.
type OtherAllocator struct {
	Allocator
	Because report.Evidence
	// Runs is false if only an annotation suggests it, which has no effect without the plugin.
	Runs bool
}

// OtherAllocatorOn looks for a driver's devices, then its pod, then its annotations.
var OtherAllocatorOn = facts.MemoizePerNode(func(n *facts.Node) OtherAllocator {
	for id := range draOf(n).devices {
		if id.driver == cpuDriver {
			return OtherAllocator{DRADriver, report.Evidence{Source: "api:resourceslices", Field: "spec.driver", Value: cpuDriver, Means: "publishes the node's CPUs"}, true}
		}
	}
	var suggested OtherAllocator
	for i := range n.Pods {
		if !facts.IsActivePod(&n.Pods[i]) {
			continue
		}
		pod := facts.NewPodWithoutCgroups(n, &n.Pods[i])
		for _, container := range pod.Containers() {
			if claim, ok := CPUClaimOf(pod, container); ok {
				return OtherAllocator{DRADriver, claim.AllocationEvidence(), true}
			}
			if by := allocatorOfImage(container.Image); by != Kubelet && container.Running() {
				return OtherAllocator{by, pod.PodField(container.Field("spec")+".image", container.Image, "assigns CPUs to the node's containers"), true}
			}
		}
		if key := nriAnnotation(pod.Object); key != "" {
			suggested = OtherAllocator{NRIPlugin, pod.PodField("metadata.annotations", key, "read by an NRI resource policy"), false}
		}
	}
	return suggested
})

// allocatorOfImage returns the CPU allocator that an image name suggests, or Kubelet for any other image.
func allocatorOfImage(image string) Allocator {
	switch {
	case strings.Contains(image, "dra-driver-cpu"):
		return DRADriver
	case strings.Contains(image, "nri-resource-policy"):
		return NRIPlugin
	}
	return Kubelet
}

// nriAnnotation returns the pod's alphabetically first annotation key for an NRI resource policy, or "".
func nriAnnotation(pod *corev1.Pod) (first string) {
	for key := range pod.Annotations {
		if strings.Contains(key, ".resource-policy.nri.io") && (first == "" || key < first) {
			first = key
		}
	}
	return first
}

// Observed is the cpuset of a running container's cgroup.
type Observed struct {
	Pod *facts.Pod
	facts.Container
	CPUs cpuset.Set
	File string
}

// ReadCPUSet reads the cpuset of a running container's cgroup.
func ReadCPUSet(pod *facts.Pod, container facts.Container) (Observed, bool) {
	if !container.Running() {
		return Observed{}, false
	}
	live, file, ok := pod.LiveCPUs(container.Name)
	set, err := cpuset.Parse(live)
	return Observed{pod, container, set, file}, ok && err == nil
}

// Evidence quotes the container's cpuset file as evidence.
func (o Observed) Evidence() report.Evidence {
	return o.Pod.FileEvidence(o.File, "", o.CPUs.String(), "the cpuset of container "+o.Name+" of pod "+o.Pod.Object.Name)
}

// withoutGapRecording returns a copy of the node whose failed reads are not reported as missing data. Use it for optional reads.
func withoutGapRecording(n *facts.Node) *facts.Node {
	quiet := *n
	quiet.Gaps = &gap.Log{}
	return &quiet
}

// allObserved are the cpusets of the node's containers that were read.
var allObserved = facts.MemoizePerNode(func(n *facts.Node) []Observed {
	var out []Observed
	quiet := withoutGapRecording(n)
	for i := range n.Pods {
		pod := facts.NewPod(quiet, &n.Pods[i])
		for _, container := range pod.Containers() {
			if o, ok := ReadCPUSet(pod, container); ok && facts.IsActivePod(pod.Object) {
				out = append(out, o)
			}
		}
	}
	return out
})

// OverlappingContainers returns the node's other containers whose cpusets overlap this container's, and the number of containers compared.
func (o Observed) OverlappingContainers() (sharing []Observed, compared int) {
	for _, other := range allObserved(o.Pod.Node) {
		if other.Pod.UID == o.Pod.UID && other.Name == o.Name {
			continue
		}
		compared++
		if !other.CPUs.Intersection(o.CPUs).IsEmpty() {
			sharing = append(sharing, other)
		}
	}
	return sharing, compared
}

// RestrictedByOtherAllocator returns a container's cpuset and the component that narrowed it, if that is not the kubelet. Under the none
// policy the kubelet writes no cpuset, so a container normally has all CPUs of its pod's cgroup.
func RestrictedByOtherAllocator(pod *facts.Pod, container facts.Container) (Observed, Allocator, bool) {
	if static, known := pod.StaticCPU(); static || (!known && OtherAllocatorOn(pod.Node).Allocator == Kubelet) {
		return Observed{}, Kubelet, false
	}
	quiet := *pod
	quiet.Node = withoutGapRecording(pod.Node)
	observed, read := ReadCPUSet(&quiet, container)
	if !read {
		return Observed{}, Kubelet, false
	}
	observed.Pod = pod
	podCPUs, err := pod.Groups.Pod.CPUSetCPUsEffective()
	if pod.GroupsErr != nil || err != nil {
		if topo, err := pod.Topology(); err == nil {
			podCPUs = topo.AllCPUs()
		}
	}
	switch allocator := OtherAllocatorOn(pod.Node).Allocator; {
	case podCPUs.Difference(observed.CPUs).IsEmpty():
		return Observed{}, Kubelet, false
	case pod.Partitioned():
		return observed, CRIO, true
	case allocator != Kubelet:
		return observed, allocator, true
	}
	// A limit on all pods, such as systemd's AllowedCPUs, gives every container the same set.
	return observed, Unidentified, slices.ContainsFunc(allObserved(pod.Node), func(other Observed) bool { return other.CPUs != observed.CPUs })
}

// pinnedByOtherAllocator returns a container's exclusive CPUs if the kubelet did not assign them. A cpuset is exclusive if it matches
// a DRA claim, or if it is no larger than the CPU request and overlaps no other container's.
func pinnedByOtherAllocator(pod *facts.Pod, container facts.Container) (Pinned, bool) {
	observed, allocator, confined := RestrictedByOtherAllocator(pod, container)
	if !confined || allocator == CRIO {
		return Pinned{}, false
	}
	p := Pinned{Container: container, CPUs: observed.CPUs, Because: []report.Evidence{observed.Evidence()}, Confidence: report.Likely, By: allocator}
	if claim, ok := CPUClaimOf(pod, container); ok {
		p.Because = append(p.Because, claim.AllocationEvidence())
		p.Confidence = report.Proven
		p.By = DRADriver
		return p, claim.Matches(observed.CPUs)
	}
	if int64(observed.CPUs.Size()) > container.Resources.Requests.Cpu().MilliValue()/1000 {
		return Pinned{}, false
	}
	if allocator != Unidentified {
		p.Because = append(p.Because, OtherAllocatorOn(pod.Node).Because)
	}
	sharing, compared := observed.OverlappingContainers()
	return p, compared > 0 && len(sharing) == 0
}

// Matches reports whether a cpuset has the claim's size and, if the API lists them, its CPUs.
func (c CPUClaim) Matches(set cpuset.Set) bool {
	return set.Size() == c.Count && (c.CPUs.IsEmpty() || c.CPUs == set)
}
