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
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Pod is what the rules know of one pod on its node.
type Pod struct {
	// WithoutEvents hides the pod's events, for questions that do not collect them.
	WithoutEvents bool
	// Only is the container that the question is about, or "" for all.
	Only string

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
	c := &Pod{Node: n, Object: pod, UID: cgroup.PodUID(pod), GroupsErr: n.TreeErr}
	switch {
	case n.TreeErr != nil:
	case n.Mode != cgroup.V2:
		c.GroupsErr = errNotV2
	default:
		if c.Groups, c.GroupsErr = n.Tree.Pod(pod); c.GroupsErr != nil && !c.Ended() {
			n.Gaps.AddError(n.FilePath("sys/fs/cgroup/…/pod"+c.UID), c.GroupsErr, "limits and counters of this pod", "the debug pod")
		}
		if c.Sandboxed = c.GroupsErr == nil && c.Groups.Sandboxed(pod); c.Sandboxed {
			c.Groups.Containers = nil
		}
	}
	return c
}

// NewUnreadPod returns a pod for which no node files are read.
func NewUnreadPod(n *Node, pod *corev1.Pod) *Pod {
	return &Pod{Node: n, Object: pod, UID: cgroup.PodUID(pod), GroupsErr: ErrNoNode}
}

var errNotV2 = errors.New("cgroup v1 or hybrid")

// Ended reports whether the pod is in a terminal phase.
func (c *Pod) Ended() bool {
	return c.Object.Status.Phase == corev1.PodFailed || c.Object.Status.Phase == corev1.PodSucceeded
}

// Subject is the pod, or one container of it.
func (c *Pod) Subject(container string) report.Subject {
	return report.Subject{Kind: "Pod", Namespace: c.Object.Namespace, Name: c.Object.Name, Container: container}
}

// PodField quotes a field of the Pod object as evidence.
func (c *Pod) PodField(field, value, means string) report.Evidence {
	return report.Evidence{Source: "api:pods/" + c.Object.Namespace + "/" + c.Object.Name, Field: field, Value: check.Clip(value), Means: check.Clip(means)}
}

// Container is a container of the spec with its status.
type Container struct {
	corev1.Container
	Init    bool // in spec.initContainers
	Sidecar bool // Init with restartPolicy Always
	Index   int
	Status  *corev1.ContainerStatus // nil: the API has none
}

// Field returns the container's field path, such as "spec.containers[app]". list is "spec" or "status".
func (k Container) Field(list string) string {
	kind := "containers"
	if k.Init {
		kind = "initContainers"
	}
	if list == "status" {
		return fmt.Sprintf("status.%sStatuses[%s]", strings.TrimSuffix(kind, "s"), k.Name)
	}
	return fmt.Sprintf("spec.%s[%s]", kind, k.Name)
}

// ContainersOf lists init containers, then app containers, in the spec's order.
func ContainersOf(pod *corev1.Pod) []Container {
	var out []Container
	for i, k := range pod.Spec.InitContainers {
		sidecar := k.RestartPolicy != nil && *k.RestartPolicy == corev1.ContainerRestartPolicyAlways
		out = append(out, Container{Container: k, Init: true, Sidecar: sidecar, Index: i, Status: StatusOf(pod.Status.InitContainerStatuses, k.Name)})
	}
	for i, k := range pod.Spec.Containers {
		out = append(out, Container{Container: k, Index: i, Status: StatusOf(pod.Status.ContainerStatuses, k.Name)})
	}
	return out
}

// Containers are those of the pod.
func (c *Pod) Containers() []Container { return ContainersOf(c.Object) }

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
func IsContainerLimit(whose LimitOwner) bool { return whose != PodLimit }

// DefaultLimit reports whether the API server took the limit from a LimitRange.
func (c *Pod) DefaultLimit(container string, resource corev1.ResourceName) bool {
	return c.setByLimitRange(container, resource, "limit")
}

// DefaultRequest reports whether the API server took a container's request from a LimitRange.
func (c *Pod) DefaultRequest(container string, resource corev1.ResourceName) bool {
	return c.setByLimitRange(container, resource, "request")
}

// setByLimitRange reports whether a LimitRange set a container's "request" or "limit", according to the API server's annotation, such as
// "LimitRanger plugin set: cpu, memory limit for container app".
func (c *Pod) setByLimitRange(container string, resource corev1.ResourceName, kind string) bool {
	_, set, _ := strings.Cut(c.Object.Annotations["kubernetes.io/limit-ranger"], "plugin set: ")
	for part := range strings.SplitSeq(set, "; ") {
		for _, of := range []string{"container ", "init container "} {
			if names, ok := strings.CutSuffix(part, " "+kind+" for "+of+container); ok && slices.Contains(strings.Split(names, ", "), string(resource)) {
				return true
			}
		}
	}
	return false
}

// LimitField names the limit that applies to a container, and its owner. A container without a limit gets the pod-level one, which the
// kubelet also writes to its cgroup (kubelet 1.34 and later, getCPULimit and getMemoryLimit).
func (c *Pod) LimitField(name string, resource corev1.ResourceName) (field string, whose LimitOwner) {
	field = fmt.Sprintf("limits.%s of container %s", resource, name)
	if c.DefaultLimit(name, resource) {
		return field, DefaultLimit
	}
	names := func(limits corev1.ResourceList) bool { q := limits[resource]; return !q.IsZero() }
	if c.Object.Spec.Resources == nil || !names(c.Object.Spec.Resources.Limits) {
		return field, OwnLimit
	}
	for _, k := range c.Containers() {
		if k.Name == name && names(k.Resources.Limits) {
			return field, OwnLimit
		}
	}
	return fmt.Sprintf("the pod's spec.resources.limits.%s", resource), PodLimit
}

func StatusOf(statuses []corev1.ContainerStatus, name string) *corev1.ContainerStatus {
	for i := range statuses {
		if statuses[i].Name == name {
			return &statuses[i]
		}
	}
	return nil
}

// Running reports whether the container's status is running.
func (k Container) Running() bool { return k.Status != nil && k.Status.State.Running != nil }

// End returns the container's terminated state, or else that of lastState, or nil.
func (k Container) End() *corev1.ContainerStateTerminated {
	if k.Status == nil {
		return nil
	}
	t := k.Status.State.Terminated
	if t == nil {
		t = k.Status.LastTerminationState.Terminated
	}
	if t != nil && t.Reason == "OOM Killed" { // as the first kubelets wrote it
		today := *t
		today.Reason = ReasonOOMKilled
		return &today
	}
	return t
}

// LostWithNode reports whether a container died with its node or runtime: containerd finds it dead after a restart, without an exit code.
func LostWithNode(end *corev1.ContainerStateTerminated) bool {
	return end != nil && end.ExitCode == 255 && end.Reason == "Unknown"
}

// EndField is the status field from which [Container.End] is read.
func (k Container) EndField() string {
	if k.Status != nil && k.Status.State.Terminated != nil {
		return k.Field("status") + ".state.terminated"
	}
	return k.Field("status") + ".lastState.terminated"
}

// EndEvidence quotes the container's last exit.
func (c *Pod) EndEvidence(k Container, means string) report.Evidence {
	t := k.End()
	e := c.PodField(k.EndField(), fmt.Sprintf("%s, exit code %d", t.Reason, t.ExitCode), means)
	if c.Unseen(fragment.ExitCode(k.Name)) {
		e.Value = t.Reason
	}
	e.At = t.FinishedAt
	return e
}

// IDs are the runtime's ids of the container that the API still shows.
func (k Container) IDs() []string {
	if k.Status == nil {
		return nil
	}
	var out []string
	add := func(id string) {
		if id = cgroup.ContainerID(id); id != "" && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	add(k.Status.ContainerID)
	for _, s := range []corev1.ContainerState{k.Status.State, k.Status.LastTerminationState} {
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
	for _, k := range pod.Spec.InitContainers {
		out = append(out, k.Name)
	}
	for _, k := range pod.Spec.Containers {
		out = append(out, k.Name)
	}
	return out
}

// ContainerGroup returns the cgroup of the container ID in the pod's status, if the tree has it.
func (c *Pod) ContainerGroup(name string) (cgroup.Group, bool) {
	groups, ok := c.GroupsOf(name)
	return groups.Own(), ok
}

// ExitedInSample reports whether a container's cgroup is in the first sample and not in the last, which has the pod's.
func (c *Pod) ExitedInSample(name string) bool {
	g, stands := c.ContainerGroup(name)
	if !stands || c.First == nil || c.Last == nil {
		return false
	}
	_, errFirst := fs.Stat(c.First.Files, g.File("memory.current"))
	_, errLast := fs.Stat(c.Last.Files, g.File("memory.current"))
	_, errPod := fs.Stat(c.Last.Files, c.Groups.Pod.File("memory.current"))
	return errFirst == nil && errPod == nil && errors.Is(errLast, fs.ErrNotExist)
}

// GroupsOf returns the cgroups of an existing container.
func (c *Pod) GroupsOf(name string) (cgroup.ContainerGroup, bool) {
	i := slices.IndexFunc(c.Groups.Containers, func(g cgroup.ContainerGroup) bool { return g.Name == name })
	if c.GroupsErr != nil || i < 0 {
		return cgroup.ContainerGroup{}, false
	}
	return c.Groups.Containers[i], true
}

// QuotaGroup is the cgroup whose CPU quota binds a container.
func (c *Pod) QuotaGroup(name string) (cgroup.Group, bool) {
	groups, ok := c.GroupsOf(name)
	return groups.Binding("cpu.max"), ok
}

// SubgroupUnread reports, and records as a gap, that a container's limits and counters may be in a child cgroup that was not read.
func (c *Pod) SubgroupUnread(name string) bool {
	groups, _ := c.GroupsOf(name)
	below, err := groups.UnreadSubgroup()
	if err != nil {
		c.Gaps.AddError(c.FilePath(below.File("cpu.stat")), err, "with crun, the exact limits and the counters of container "+name+" are in a child cgroup", "the debug pod")
	}
	return err != nil
}

// IsExtendedResource reports whether a resource is an extended one, which a device plugin
// may serve.
func IsExtendedResource(name corev1.ResourceName) bool {
	domain, _, ok := strings.Cut(string(name), "/")
	return ok && domain != "kubernetes.io" && !strings.HasSuffix(domain, ".kubernetes.io")
}

func (c *Pod) RequestsOf(p *corev1.Pod) alloc.PodRequests { return alloc.RequestsOf(p, c.Rules) }

// OnlyContainerName is the name of the pod's only container. It is "" if there are several, counting init containers.
func (c *Pod) OnlyContainerName() string {
	if all := c.Containers(); len(all) == 1 {
		return all[0].Name
	}
	return ""
}

// MemoryLimit is the limit of the pod's cgroup: as read, else as the
// kubelet computes it.
func (c *Pod) MemoryLimit() (uint64, bool) {
	if c.GroupsErr == nil {
		if l, err := c.Groups.Pod.MemoryMax(); err == nil {
			return l.Bytes, !l.Max
		}
	}
	for _, want := range cgroup.PodValues(c.Object, cgroup.Desired, c.Settings(c.UID)) {
		if want.File != "memory.max" || len(want.Accept) == 0 {
			continue
		}
		limit, err := strconv.ParseUint(want.Accept[0].Text, 10, 64)
		return limit, err == nil
	}
	return 0, false
}

// ContainerOfID returns the name of the container whose current or previous run has this runtime ID.
func (c *Pod) ContainerOfID(id string) (string, bool) {
	for _, k := range c.Containers() {
		if id != "" && slices.Contains(k.IDs(), id) {
			return k.Name, true
		}
	}
	return "", false
}

// OOMScoreAdj is what the kubelet gives the container's processes.
func (c *Pod) OOMScoreAdj(name string) (int, string, error) {
	if c.Node.Object == nil {
		return 0, "", ErrNoNode
	}
	return cgroup.OOMScoreAdj(c.Object, name, c.Node.Object.Status.Capacity.Memory().Value(), c.KubeletMinor())
}

// RunsToCompletion reports whether it is an init container other than a sidecar.
func (k Container) RunsToCompletion() bool { return k.Init && !k.Sidecar }
