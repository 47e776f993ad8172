package facts

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// Pod is what the rules know of one pod on its node.
type Pod struct {
	// Only is the container that the question is about, or "" for all.
	Only string
	// OfWorkload is set if the question is about the pod's workload, and not about this pod alone.
	OfWorkload bool

	*Node
	Object *corev1.Pod
	// UID is the kubelet's, which names the cgroup (a static pod's differs
	// from metadata.uid).
	UID string

	Groups    cgroup.PodGroups
	GroupsErr error // no cgroup of the pod was found
	// Sandboxed: the containers have no meaningful cgroups, so the pod's cgroup stands for all of them.
	Sandboxed bool

	memo memo
}

// NewPod returns the facts of a pod on a node, and looks up its cgroups.
func NewPod(n *Node, pod *corev1.Pod) *Pod {
	p := &Pod{Node: n, Object: pod, UID: cgroup.PodUID(pod), GroupsErr: n.TreeErr}
	switch {
	case n.TreeErr != nil:
		return p
	case n.Mode != cgroup.V2:
		p.GroupsErr = errNotV2
	default:
		found := n.cgroupsOf(pod)
		p.Groups = found.groups
		p.GroupsErr = found.err
		if p.GroupsErr != nil && !p.Ended() {
			n.Gaps.AddError(n.FilePath("sys/fs/cgroup/…/pod"+p.UID), p.GroupsErr, "limits and counters of this pod", "the debug pod")
		}
		p.Sandboxed = found.sandboxed
		if p.Sandboxed {
			p.Groups.Containers = nil
		}
	}
	return p
}

type podCgroups struct {
	groups    cgroup.PodGroups
	err       error
	sandboxed bool
}

var knownCgroups = MemoizePerNode(func(*Node) map[*corev1.Pod]podCgroups { return map[*corev1.Pod]podCgroups{} })

// cgroupsOf looks up a pod's cgroups once, because several rules of a node visit all of its pods.
func (n *Node) cgroupsOf(pod *corev1.Pod) podCgroups {
	found, known := knownCgroups(n)[pod]
	if !known {
		found.groups, found.err = n.Tree.Pod(pod)
		found.sandboxed = found.err == nil && found.groups.Sandboxed(pod)
		knownCgroups(n)[pod] = found
	}
	return found
}

// NewPodWithoutCgroups returns the facts of a pod without looking up its cgroups, for use when no node files are read.
func NewPodWithoutCgroups(n *Node, pod *corev1.Pod) *Pod {
	return &Pod{Node: n, Object: pod, UID: cgroup.PodUID(pod), GroupsErr: ErrNoNode}
}

var errNotV2 = errors.New("cgroup v1 or hybrid")

// Ended reports whether the pod's phase is Failed or Succeeded.
func (p *Pod) Ended() bool {
	return p.Object.Status.Phase == corev1.PodFailed || p.Object.Status.Phase == corev1.PodSucceeded
}

// Subject identifies the pod as the subject of a finding, or one of its containers if container is not "".
func (p *Pod) Subject(container string) report.Subject {
	return report.Subject{Kind: "Pod", Namespace: p.Object.Namespace, Name: p.Object.Name, Container: container}
}

// PodField quotes a field of the Pod object as evidence.
func (p *Pod) PodField(field, value, meaning string) report.Evidence {
	return report.Evidence{Source: "api:pods/" + p.Object.Namespace + "/" + p.Object.Name, Field: field, Value: check.Clip(value), Means: check.Clip(meaning)}
}

// Container is a container of the spec with its status.
type Container struct {
	corev1.Container
	Init    bool // in spec.initContainers
	Sidecar bool // Init with restartPolicy Always
	Index   int
	Status  *corev1.ContainerStatus // nil: the API has none
}

// Field returns the container's path in the Pod object, such as "spec.containers[app]". section is "spec" or "status".
func (c Container) Field(section string) string {
	kind := "containers"
	if c.Init {
		kind = "initContainers"
	}
	if section == "status" {
		return fmt.Sprintf("status.%sStatuses[%s]", strings.TrimSuffix(kind, "s"), c.Name)
	}
	return fmt.Sprintf("spec.%s[%s]", kind, c.Name)
}

// ContainersOf lists init containers, then app containers, in the spec's order.
func ContainersOf(pod *corev1.Pod) []Container {
	out := slices.Grow([]Container(nil), len(pod.Spec.InitContainers)+len(pod.Spec.Containers))
	for i, container := range pod.Spec.InitContainers {
		sidecar := container.RestartPolicy != nil && *container.RestartPolicy == corev1.ContainerRestartPolicyAlways
		out = append(out, Container{Container: container, Init: true, Sidecar: sidecar, Index: i, Status: StatusOf(pod.Status.InitContainerStatuses, container.Name)})
	}
	for i, container := range pod.Spec.Containers {
		out = append(out, Container{Container: container, Index: i, Status: StatusOf(pod.Status.ContainerStatuses, container.Name)})
	}
	return out
}

// Containers returns the pod's init containers and then its app containers, each with its status.
func (p *Pod) Containers() []Container { return ContainersOf(p.Object) }

// LimitOwner is where the limit that bounds a container comes from.
type LimitOwner int

// Owners of a limit.
const (
	PodLimit     LimitOwner = iota // the pod's spec.resources
	OwnLimit                       // the container's spec
	DefaultLimit                   // a LimitRange's default
)

// String is the possessive that precedes "limit" in a sentence about the container.
func (o LimitOwner) String() string {
	return [...]string{PodLimit: "the pod's", OwnLimit: "its own", DefaultLimit: "its namespace's default"}[o]
}

// IsContainerLimit reports whether the limit is a container's, not the pod's.
func IsContainerLimit(owner LimitOwner) bool { return owner != PodLimit }

// DefaultLimit reports whether the API server took a container's limit from a LimitRange.
func (p *Pod) DefaultLimit(container string, resource corev1.ResourceName) bool {
	return p.setByLimitRange(container, resource, "limit")
}

// DefaultRequest reports whether the API server took a container's request from a LimitRange.
func (p *Pod) DefaultRequest(container string, resource corev1.ResourceName) bool {
	return p.setByLimitRange(container, resource, "request")
}

// setByLimitRange reports whether a LimitRange set a container's "request" or "limit", according to the API server's annotation, such as
// "LimitRanger plugin set: cpu, memory limit for container app".
func (p *Pod) setByLimitRange(container string, resource corev1.ResourceName, kind string) bool {
	_, set, _ := strings.Cut(p.Object.Annotations["kubernetes.io/limit-ranger"], "plugin set: ")
	for part := range strings.SplitSeq(set, "; ") {
		for _, containerKind := range []string{"container ", "init container "} {
			if names, ok := strings.CutSuffix(part, " "+kind+" for "+containerKind+container); ok && slices.Contains(strings.Split(names, ", "), string(resource)) {
				return true
			}
		}
	}
	return false
}

// LimitField describes the field that limits a container's resource, and returns where that limit comes from. A container without a limit
// gets the pod-level limit, which the kubelet also writes to its cgroup (kubelet 1.34 and later, getCPULimit and getMemoryLimit).
func (p *Pod) LimitField(name string, resource corev1.ResourceName) (field string, owner LimitOwner) {
	field = fmt.Sprintf("limits.%s of container %s", resource, name)
	if p.DefaultLimit(name, resource) {
		return field, DefaultLimit
	}
	hasLimit := func(limits corev1.ResourceList) bool { q := limits[resource]; return !q.IsZero() }
	if p.Object.Spec.Resources == nil || !hasLimit(p.Object.Spec.Resources.Limits) {
		return field, OwnLimit
	}
	for _, container := range p.Containers() {
		if container.Name == name && hasLimit(container.Resources.Limits) {
			return field, OwnLimit
		}
	}
	return fmt.Sprintf("the pod's spec.resources.limits.%s", resource), PodLimit
}

// StatusOf returns the status of the named container, or nil.
func StatusOf(statuses []corev1.ContainerStatus, name string) *corev1.ContainerStatus {
	for i := range statuses {
		if statuses[i].Name == name {
			return &statuses[i]
		}
	}
	return nil
}

// Running reports whether the container's status is running.
func (c Container) Running() bool { return c.Status != nil && c.Status.State.Running != nil }

// End returns the container's state.terminated, or else its lastState.terminated, or nil.
func (c Container) End() *corev1.ContainerStateTerminated {
	if c.Status == nil {
		return nil
	}
	t := c.Status.State.Terminated
	if t == nil {
		t = c.Status.LastTerminationState.Terminated
	}
	if t != nil && t.Reason == "OOM Killed" { // the spelling of early kubelets
		normalized := *t
		normalized.Reason = ReasonOOMKilled
		return &normalized
	}
	return t
}

// TerminatedByNodeRestart reports whether a container died with its node or runtime. After a restart, containerd finds such a container
// dead and reports exit code 255 with reason Unknown.
func TerminatedByNodeRestart(end *corev1.ContainerStateTerminated) bool {
	return end != nil && end.ExitCode == 255 && end.Reason == "Unknown"
}

// ReasonRestartingAllContainers is the reason of a container that the kubelet removed for a RestartAllContainers rule.
const ReasonRestartingAllContainers = "RestartingAllContainers"

// HasPlaceholderExitCode reports whether the kubelet made up the exit code. It writes 137 for a container that it has lost or removed.
func HasPlaceholderExitCode(end *corev1.ContainerStateTerminated) bool {
	return end != nil && (end.Reason == "ContainerStatusUnknown" || end.Reason == ReasonRestartingAllContainers)
}

// EndField returns the path of the status field from which [Container.End] is read.
func (c Container) EndField() string {
	if c.Status != nil && c.Status.State.Terminated != nil {
		return c.Field("status") + ".state.terminated"
	}
	return c.Field("status") + ".lastState.terminated"
}

// EndEvidence quotes the reason and exit code of the container's last termination. The container must have terminated.
func (p *Pod) EndEvidence(container Container, meaning string) report.Evidence {
	t := container.End()
	e := p.PodField(container.EndField(), fmt.Sprintf("%s, exit code %d", t.Reason, t.ExitCode), meaning)
	if p.Unseen(fragment.ExitCode(container.Name)) {
		e.Value = t.Reason
	}
	e.At = t.FinishedAt
	return e
}

// IDs returns the container runtime's IDs of the current and the previous run, as far as the status has them.
func (c Container) IDs() []string {
	if c.Status == nil {
		return nil
	}
	var out []string
	add := func(id string) {
		id = cgroup.ContainerID(id)
		if id != "" && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	add(c.Status.ContainerID)
	for _, s := range []corev1.ContainerState{c.Status.State, c.Status.LastTerminationState} {
		if s.Terminated != nil {
			add(s.Terminated.ContainerID)
		}
	}
	return out
}

func HasContainer(pod *corev1.Pod, name string) bool {
	return slices.Contains(ContainerNames(pod), name)
}

func ContainerNames(pod *corev1.Pod) []string {
	var out []string
	for _, container := range pod.Spec.InitContainers {
		out = append(out, container.Name)
	}
	for _, container := range pod.Spec.Containers {
		out = append(out, container.Name)
	}
	return out
}

// ContainerGroup returns the cgroup of the named container, which is found by the container ID in the pod's status, or false.
func (p *Pod) ContainerGroup(name string) (cgroup.Group, bool) {
	groups, ok := p.GroupsOf(name)
	return groups.Own(), ok
}

// ExitedInSample reports whether a container's cgroup disappeared between the first and last sample, while the pod's remained.
func (p *Pod) ExitedInSample(name string) bool {
	g, found := p.ContainerGroup(name)
	if !found || p.First == nil || p.Last == nil {
		return false
	}
	_, errFirst := fs.Stat(p.First.Files, g.File("memory.current"))
	_, errLast := fs.Stat(p.Last.Files, g.File("memory.current"))
	_, errPod := fs.Stat(p.Last.Files, p.Groups.Pod.File("memory.current"))
	return errFirst == nil && errPod == nil && errors.Is(errLast, fs.ErrNotExist)
}

// GroupsOf returns the named container's cgroup together with its child cgroups, or false if none was found.
func (p *Pod) GroupsOf(name string) (cgroup.ContainerGroup, bool) {
	i := slices.IndexFunc(p.Groups.Containers, func(g cgroup.ContainerGroup) bool { return g.Name == name })
	if p.GroupsErr != nil || i < 0 {
		return cgroup.ContainerGroup{}, false
	}
	return p.Groups.Containers[i], true
}

// QuotaGroup returns the cgroup whose cpu.max limits the named container, or false if the container's cgroup was not found.
func (p *Pod) QuotaGroup(name string) (cgroup.Group, bool) {
	groups, ok := p.GroupsOf(name)
	return groups.Binding("cpu.max"), ok
}

// SubgroupUnread reports whether a container's limits and counters may be in a child cgroup that was not read, as with crun.
// If so, it records the missing data.
func (p *Pod) SubgroupUnread(name string) bool {
	groups, _ := p.GroupsOf(name)
	child, err := groups.UnreadSubgroup()
	if err != nil {
		p.Gaps.AddError(p.FilePath(child.File("cpu.stat")), err, "with crun, the exact limits and the counters of container "+name+" are in a child cgroup", "the debug pod")
	}
	return err != nil
}

// IsExtendedResource reports whether a resource is an extended one, which a device plugin may serve.
func IsExtendedResource(name corev1.ResourceName) bool { return podfit.IsExtendedResource(name) }

// RequestsOf returns the requests of pod p as this node's kubelet version computes them.
func (p *Pod) RequestsOf(pod *corev1.Pod) alloc.PodRequests { return alloc.RequestsOf(pod, p.Rules) }

// OnlyContainerName is the name of the pod's only container. It is "" if there are several, counting init containers.
func (p *Pod) OnlyContainerName() string {
	if all := p.Containers(); len(all) == 1 {
		return all[0].Name
	}
	return ""
}

// MemoryLimit returns memory.max of the pod's cgroup in bytes, or the value that the kubelet would compute if the file was not read.
// It returns false if the pod has no limit.
func (p *Pod) MemoryLimit() (uint64, bool) {
	if p.GroupsErr == nil {
		if l, err := p.Groups.Pod.MemoryMax(); err == nil {
			return l.Bytes, !l.Max
		}
	}
	for _, want := range cgroup.PodValues(p.Object, cgroup.Desired, p.Settings(p.UID)) {
		if want.File != "memory.max" || len(want.Accept) == 0 {
			continue
		}
		limit, err := strconv.ParseUint(want.Accept[0].Text, 10, 64)
		return limit, err == nil
	}
	return 0, false
}

// ContainerOfID returns the name of the container whose current or previous run has this runtime ID.
func (p *Pod) ContainerOfID(id string) (string, bool) {
	for _, container := range p.Containers() {
		if id != "" && slices.Contains(container.IDs(), id) {
			return container.Name, true
		}
	}
	return "", false
}

// OOMScoreAdj returns the oom_score_adj that the kubelet gives the named container's processes, and the calculation as text.
func (p *Pod) OOMScoreAdj(name string) (int, string, error) {
	if p.Node.Object == nil {
		return 0, "", ErrNoNode
	}
	return cgroup.OOMScoreAdj(p.Object, name, p.Node.Object.Status.Capacity.Memory().Value(), p.KubeletMinor())
}

// RunsToCompletion reports whether the container is an init container other than a sidecar.
func (c Container) RunsToCompletion() bool { return c.Init && !c.Sidecar }
