package memory

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// owner is whom a process belongs to.
type owner struct {
	Pod       *corev1.Pod // nil: none that the API knows on this node
	PodUID    string      // of the pod in the cgroup path, "" outside of pods
	Container string      // "" for the sandbox and for containers that the API does not show
	Scope     string      // the container's cgroup, "" outside of containers
	Unknown   bool        // nothing names its cgroup
}

// name says it in words.
func (o owner) Whose() string {
	switch {
	case o.Pod != nil && o.Container != "":
		return fmt.Sprintf("container %s of pod %s/%s", o.Container, o.Pod.Namespace, o.Pod.Name)
	case o.Pod != nil:
		return fmt.Sprintf("a container of pod %s/%s", o.Pod.Namespace, o.Pod.Name)
	case o.PodUID != "":
		return "a pod unknown to the API server (" + o.PodUID + ")"
	case o.Unknown:
		return "an unknown cgroup"
	default:
		return "the host"
	}
}

// ownerOf tells by its cgroup path whom a process belongs to: by the pod's UID
// and the container's id.
func ownerOf(n *facts.Node, path string) owner {
	info := cgroup.ParsePath(path)
	o := owner{PodUID: info.PodUID, Unknown: path == ""}
	if info.PodUID == "" {
		return o
	}
	if info.ContainerID != "" {
		o.Scope = info.ContainerID
	}
	if o.Pod = podsByUID(n)[info.PodUID]; o.Pod != nil {
		for _, k := range facts.ContainersOf(o.Pod) {
			if slices.Contains(k.IDs(), info.ContainerID) {
				o.Container = k.Name
			}
		}
	}
	return o
}

// inQueue is a process as the kernel would weigh it if the node ran out of
// memory now.
type inQueue struct {
	cgroup.Process
	owner
	task    cgroup.OOMTask
	badness int64
}

// oomQueue is the queue of a node that runs out of memory, the first to die in
// front, of those processes whose memory and oom_score_adj were read.
type oomQueue struct {
	total     uint64 // pages: all memory and swap
	mem       cgroup.Meminfo
	processes []inQueue
	read      int  // processes read, kernel threads and those never killed included
	host      bool // processes outside of pods are among them
}

// rankForOOM computes it; ok is false where the data do not allow.
func rankForOOM(n *facts.Node) (oomQueue, bool) {
	all, err := n.Processes()
	if err != nil || len(all) == 0 {
		return oomQueue{}, false
	}
	var q oomQueue
	if q.mem, err = cgroup.ReadMeminfo(n.FS); err != nil {
		n.Gaps.AddError(n.FilePath("proc/meminfo"), err, "which process the kernel would kill first if the node ran out of memory", "the debug pod")
		return oomQueue{}, false
	}
	q.total, q.read = q.mem.TotalPages(), len(all)
	page := q.mem.PageBytes()
	for _, p := range all {
		task := p.OOMTask(page)
		// PID 1 and kernel threads are never killed.
		if p.PID == 1 || !p.HasMemory || !p.HasOOMScoreAdj || !task.Killable() {
			continue
		}
		o := ownerOf(n, p.Cgroup)
		q.host = q.host || p.Cgroup != "" && o.PodUID == ""
		q.processes = append(q.processes, inQueue{Process: p, owner: o, task: task, badness: task.Badness(q.total)})
	}
	// Of equals the kernel takes the later one in its list, most often the younger.
	slices.SortStableFunc(q.processes, func(a, b inQueue) int {
		return cmp.Or(cmp.Compare(b.badness, a.badness), cmp.Compare(b.PID, a.PID))
	})
	return q, len(q.processes) > 0
}

// oomRow quotes a process of the queue.
func oomRow(n *facts.Node, q oomQueue, p inQueue, place int) report.Evidence {
	return n.FileEvidence(p.Dir()+"/status", "VmRSS, VmSwap, VmPTE",
		fmt.Sprintf("%d kB, %d kB, %d kB; oom_score_adj %d", p.RSSKB, p.SwapKB, p.PgtablesKB, p.OOMScoreAdj),
		fmt.Sprintf("rank %d: %s of %s, %d points = %s", place, quoteName(p.Name), p.Whose(), p.badness, perMille(p.task, q.total)))
}

// perMille is badness on the kernel's scale: thousandths of all memory, to which
// oom_score_adj is added as it is.
func perMille(t cgroup.OOMTask, total uint64) string {
	sign, adj := "+", t.Adj
	if adj < 0 {
		sign, adj = "−", -adj
	}
	usage := 0.0
	if total > 0 {
		usage = float64(t.Usage()) * 1000 / float64(total)
	}
	return fmt.Sprintf("usage %s ‰ %s %d = %s ‰", oneDecimal(usage), sign, adj, oneDecimal(usage+float64(t.Adj)))
}

func oneDecimal(v float64) string { return check.TrimZeros(fmt.Sprintf("%.1f", v)) }

// quoteName shows a name that a process chose itself.
func quoteName(name string) string {
	for _, r := range name {
		if r < '!' || r > '~' {
			return fmt.Sprintf("%q", name)
		}
	}
	return name
}
