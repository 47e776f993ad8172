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
	p := &Pod{Node: n, Object: pod, UID: cgroup.PodUID(pod), GroupsErr: n.TreeErr}
	switch {
	case n.TreeErr != nil:
	case n.Mode != cgroup.V2:
		p.GroupsErr = errNotV2
	default:
		if p.Groups, p.GroupsErr = n.Tree.Pod(pod); p.GroupsErr != nil && !p.Ended() {
			n.Gaps.AddError(n.FilePath("sys/fs/cgroup/…/pod"+p.UID), p.GroupsErr, "limits and counters of this pod", "the debug pod")
		}
		if p.Sandboxed = p.GroupsErr == nil && p.Groups.Sandboxed(pod); p.Sandboxed {
			p.Groups.Containers = nil
		}
	}
	return p
}

// NewPodWithoutCgroups returns the facts of a pod without looking up its cgroups, for use when no node files are read.
func NewPodWithoutCgroups(n *Node, pod *corev1.Pod) *Pod {
	return &Pod{Node: n, Object: pod, UID: cgroup.PodUID(pod), GroupsErr: ErrNoNode}
}

var errNotV2 = errors.New("cgroup v1 or hybrid")

// Ended reports whether the pod's phase is Failed or Succeeded.
func (c *Pod) Ended() bool {
	return c.Object.Status.Phase == corev1.PodFailed || c.Object.Status.Phase == corev1.PodSucceeded
}

// Subject identifies the pod as the subject of a finding, or one of its containers if container is not "".
func (c *Pod) Subject(container string) report.Subject {
	return report.Subject{Kind: "Pod", Namespace: c.Object.Namespace, Name: c.Object.Name, Container: container}
}

// PodField quotes a field of the Pod object as evidence.
func (c *Pod) PodField(field, value, meaning string) report.Evidence {
	return report.Evidence{Source: "api:pods/" + c.Object.Namespace + "/" + c.Object.Name, Field: field, Value: check.Clip(value), Means: check.Clip(meaning)}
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
func (k Container) Field(section string) string {
	kind := "containers"
	if k.Init {
		kind = "initContainers"
	}
	if section == "status" {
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

// Containers returns the pod's init containers and then its app containers, each with its status.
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
func IsContainerLimit(owner LimitOwner) bool { return owner != PodLimit }

// DefaultLimit reports whether the API server took a container's limit from a LimitRange.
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
func (c *Pod) LimitField(name string, resource corev1.ResourceName) (field string, owner LimitOwner) {
	field = fmt.Sprintf("limits.%s of container %s", resource, name)
	if c.DefaultLimit(name, resource) {
		return field, DefaultLimit
	}
	hasLimit := func(limits corev1.ResourceList) bool { q := limits[resource]; return !q.IsZero() }
	if c.Object.Spec.Resources == nil || !hasLimit(c.Object.Spec.Resources.Limits) {
		return field, OwnLimit
	}
	for _, container := range c.Containers() {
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
func (k Container) Running() bool { return k.Status != nil && k.Status.State.Running != nil }

// End returns the container's state.terminated, or else its lastState.terminated, or nil.
func (k Container) End() *corev1.ContainerStateTerminated {
	if k.Status == nil {
		return nil
	}
	t := k.Status.State.Terminated
	if t == nil {
		t = k.Status.LastTerminationState.Terminated
	}
	if t != nil && t.Reason == "OOM Killed" { // as the first kubelets wrote it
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

// EndField returns the path of the status field from which [Container.End] is read.
func (k Container) EndField() string {
	if k.Status != nil && k.Status.State.Terminated != nil {
		return k.Field("status") + ".state.terminated"
	}
	return k.Field("status") + ".lastState.terminated"
}

// EndEvidence quotes the reason and exit code of the container's last termination. The container must have terminated.
func (c *Pod) EndEvidence(container Container, meaning string) report.Evidence {
	t := container.End()
	e := c.PodField(container.EndField(), fmt.Sprintf("%s, exit code %d", t.Reason, t.ExitCode), meaning)
	if c.Unseen(fragment.ExitCode(container.Name)) {
		e.Value = t.Reason
	}
	e.At = t.FinishedAt
	return e
}

// IDs returns the container runtime's IDs of the current and the previous run, as far as the status has them.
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

// ContainerGroup returns the cgroup of the named container, which is found by the container ID in the pod's status, or false.
func (c *Pod) ContainerGroup(name string) (cgroup.Group, bool) {
	groups, ok := c.GroupsOf(name)
	return groups.Own(), ok
}

// ExitedInSample reports whether a container's cgroup disappeared between the first and last sample, while the pod's remained.
func (c *Pod) ExitedInSample(name string) bool {
	g, found := c.ContainerGroup(name)
	if !found || c.First == nil || c.Last == nil {
		return false
	}
	_, errFirst := fs.Stat(c.First.Files, g.File("memory.current"))
	_, errLast := fs.Stat(c.Last.Files, g.File("memory.current"))
	_, errPod := fs.Stat(c.Last.Files, c.Groups.Pod.File("memory.current"))
	return errFirst == nil && errPod == nil && errors.Is(errLast, fs.ErrNotExist)
}

// GroupsOf returns the named container's cgroup together with its child cgroups, or false if none was found.
func (c *Pod) GroupsOf(name string) (cgroup.ContainerGroup, bool) {
	i := slices.IndexFunc(c.Groups.Containers, func(g cgroup.ContainerGroup) bool { return g.Name == name })
	if c.GroupsErr != nil || i < 0 {
		return cgroup.ContainerGroup{}, false
	}
	return c.Groups.Containers[i], true
}

// QuotaGroup returns the cgroup whose cpu.max limits the named container, or false if the container's cgroup was not found.
func (c *Pod) QuotaGroup(name string) (cgroup.Group, bool) {
	groups, ok := c.GroupsOf(name)
	return groups.Binding("cpu.max"), ok
}

// SubgroupUnread reports whether a container's limits and counters may be in a child cgroup that was not read, as with crun.
// If so, it records the missing data.
func (c *Pod) SubgroupUnread(name string) bool {
	groups, _ := c.GroupsOf(name)
	child, err := groups.UnreadSubgroup()
	if err != nil {
		c.Gaps.AddError(c.FilePath(child.File("cpu.stat")), err, "with crun, the exact limits and the counters of container "+name+" are in a child cgroup", "the debug pod")
	}
	return err != nil
}

// IsExtendedResource reports whether a resource is an extended one, which a device plugin
// may serve.
func IsExtendedResource(name corev1.ResourceName) bool {
	domain, _, ok := strings.Cut(string(name), "/")
	return ok && domain != "kubernetes.io" && !strings.HasSuffix(domain, ".kubernetes.io")
}

// RequestsOf returns the requests of pod p as this node's kubelet version computes them.
func (c *Pod) RequestsOf(p *corev1.Pod) alloc.PodRequests { return alloc.RequestsOf(p, c.Rules) }

// OnlyContainerName is the name of the pod's only container. It is "" if there are several, counting init containers.
func (c *Pod) OnlyContainerName() string {
	if all := c.Containers(); len(all) == 1 {
		return all[0].Name
	}
	return ""
}

// MemoryLimit returns memory.max of the pod's cgroup in bytes, or the value that the kubelet would compute if the file was not read.
// It returns false if the pod has no limit.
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

// OOMScoreAdj returns the oom_score_adj that the kubelet gives the named container's processes, and the calculation as text.
func (c *Pod) OOMScoreAdj(name string) (int, string, error) {
	if c.Node.Object == nil {
		return 0, "", ErrNoNode
	}
	return cgroup.OOMScoreAdj(c.Object, name, c.Node.Object.Status.Capacity.Memory().Value(), c.KubeletMinor())
}

// RunsToCompletion reports whether the container is an init container other than a sidecar.
func (k Container) RunsToCompletion() bool { return k.Init && !k.Sidecar }
