package memory

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// systemOOMEvents returns the kubelet's events about OOMs that no cgroup limit explains.
func systemOOMEvents(pod *facts.Pod) []corev1.Event {
	return pod.EventsOf(func(e *corev1.Event) bool {
		return e.InvolvedObject.Kind == "Node" && e.InvolvedObject.Name == pod.Node.Name
	}, "SystemOOM")
}

// overreportsSystemOOM reports whether the kubelet sends SystemOOM for kills at cgroup limits too. Before 1.21, it could not parse the cgroup
// in the reports of Linux 5.0 and later, and of Red Hat's 4.18.
func overreportsSystemOOM(n *facts.Node) bool {
	if n.Fault(facts.BlursOOMs) == "" {
		return false
	}
	release := n.Versions().Kernel
	var major int
	_, err := fmt.Sscanf(release, "%d.", &major)
	return (err == nil && major >= 5) || strings.Contains(release, ".el8")
}

// limitFromSystemOOM sets the verdict's limit from a SystemOOM event at the time of the container's exit. The event means a node OOM,
// unless this kubelet also sends it for kills at limits and the container has a limit that it can reach.
func limitFromSystemOOM(pod *facts.Pod, v *oomVerdict) {
	v.limit = limitNode
	v.confidence = report.Likely
	v.why = "the kubelet reported an OOM kill outside any cgroup limit at that time"
	means := "an OOM kill outside any cgroup limit, within seconds of the exit"
	if overreportsSystemOOM(pod.Node) && len(memcg.ContainerLimits(v.container)) > 0 && !beyondNode(pod, v.container) {
		v.limit = limitContainer
		v.why = "the kubelet reported an OOM kill at that time, and the container's limit is the first that applies"
		means = "an OOM kill within seconds of the exit; this kubelet version also reports kills at limits as SystemOOM"
	}
	for _, ev := range systemOOMNear(pod, v.container.End().FinishedAt.Time) {
		v.because = append(v.because, facts.EventEvidence(ev, means))
	}
}

// systemOOMNear returns the SystemOOM events within 15 seconds of a time.
func systemOOMNear(pod *facts.Pod, at time.Time) []corev1.Event {
	const near = 15 * time.Second
	var out []corev1.Event
	for _, e := range systemOOMEvents(pod) {
		if facts.LastSeen(e).Sub(at).Abs() <= near {
			out = append(out, e)
		}
	}
	return out
}

// exitedAtNodeOOM reports whether a container exited by SIGKILL at a SystemOOM event, with no other known cause. The runtime does
// not report every such kill as OOMKilled. It is false if the pod's counters were read, because they decide.
func exitedAtNodeOOM(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	if _, counted := oomOf(pod).Slice.SubtreeCount("oom_kill"); counted || !exits.BySIGKILL(end) || len(systemOOMNear(pod, end.FinishedAt.Time)) == 0 {
		return false
	}
	cause, found := findSIGKILLSender(pod, container, end)
	return !found || !cause.duringThisRun
}

// limitFromSimultaneousKills infers a node OOM if pods of several workloads were OOM-killed at once. Replicas of one workload, and pods that
// started together, may hit their own limits together.
func limitFromSimultaneousKills(pod *facts.Pod, v *oomVerdict) bool {
	const minWorkloads = 3
	end := v.container.End()
	if end == nil || end.Reason != facts.ReasonOOMKilled {
		return false
	}
	workloads := map[workload.Subject]bool{}
	var because []report.Evidence
	for _, o := range containersOOMKilledAt(pod.Node, end.FinishedAt.Time) {
		// Containers that ran for less than 10 minutes may have started together.
		young := slices.ContainsFunc(facts.ContainersOf(o.Pod), func(container facts.Container) bool {
			return container.Name == o.Container && container.End() != nil && container.End().FinishedAt.Sub(container.End().StartedAt.Time) < 10*time.Minute
		})
		if subject := workload.SubjectOf(&o.Pod.ObjectMeta); !young && !workloads[subject] && len(workloads) < minWorkloads {
			workloads[subject] = true
			because = append(because, report.Evidence{Source: "api:pods/" + o.Pod.Namespace + "/" + o.Pod.Name, Field: "status", Value: facts.ReasonOOMKilled, Means: "container " + o.Container + ", within 2s"})
		}
	}
	if len(workloads) < minWorkloads {
		return false
	}
	v.limit = limitNode
	v.confidence = report.Likely
	v.why = "pods of several workloads were killed at the same time"
	v.because = because
	return true
}
