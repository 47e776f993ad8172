package memory

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(containerStartOOM, report.ContainerStartOOM) }

// minProposedLimit is the smallest limit that a fix proposes.
const minProposedLimit = 64 << 20

const (
	reasonVolumeFull report.Reason = "MemoryVolumeFull"
	reasonPodFull    report.Reason = "PodMemoryFull"
)

// containerStartOOM reports containers that the runtime cannot start for lack of memory. What an earlier container left behind, usually in
// a memory-backed emptyDir, is still charged to the pod and leaves too little below the limit.
func containerStartOOM(podFacts *facts.Pod) []check.Finding {
	e := oomOf(podFacts)
	var out []check.Finding
	for _, container := range podFacts.Containers() {
		if !exits.StartFailed(podFacts, container) {
			out = append(out, runtimeOOMKilledAtStart(podFacts, container)...)
			continue
		}
		if !startFailedByOOM(podFacts, container) {
			_, isCounted := e.Slice.SubtreeCount("oom")
			if volume, ok := volumeThatMayFillLimit(podFacts, container); ok && !isCounted && initMayBeOOMKilled(podFacts, container) {
				out = append(out, suspectedFullVolumeFinding(podFacts, container, volume))
			}
			continue
		}
		if usage, ok := readPodMemoryUsage(podFacts, e.Slice.Group); ok && usage.isFull() {
			out = append(out, podFullAtStartFinding(podFacts, e, container, usage))
		} else { // the pod is not known to be full, so the start itself needed too much
			out = append(out, startLimitTooLow(podFacts, container))
		}
	}
	return markPastIfRunning(podFacts, out)
}

// podMemoryUsage is the memory limit of a pod's cgroup, its current usage, and the part of that in tmpfs, in bytes.
type podMemoryUsage struct {
	limit, current, shmem uint64
}

// readPodMemoryUsage returns false if the pod has no memory limit, or if its cgroup was not read.
func readPodMemoryUsage(pod *facts.Pod, podCgroup cgroup.Group) (podMemoryUsage, bool) {
	limit, limited := pod.MemoryLimit()
	if pod.GroupsErr != nil {
		return podMemoryUsage{}, false
	}
	stat, statErr := podCgroup.MemoryStat()
	current, currentErr := podCgroup.MemoryCurrent()
	if !limited || statErr != nil || currentErr != nil {
		return podMemoryUsage{}, false
	}
	shmem, _ := stat.Shmem()
	return podMemoryUsage{limit: limit, current: current, shmem: shmem}, true
}

// isFull reports whether the usage is near the limit, or tmpfs holds a large share of the limit.
func (u podMemoryUsage) isFull() bool {
	return float64(u.current) >= nearLimit*float64(u.limit) || float64(u.shmem) >= tmpfsShare*float64(u.limit)
}

// podFullAtStartFinding returns the finding for a container that cannot start because the pod's memory is already full.
func podFullAtStartFinding(podFacts *facts.Pod, e oomEvidence, container facts.Container, usage podMemoryUsage) check.Finding {
	podCgroup := e.Slice.Group
	limit := usage.limit
	current := usage.current
	shmem := usage.shmem
	f := check.NewFinding(report.ContainerStartOOM, report.Proven, podFacts.Subject(container.Name),
		fmt.Sprintf("Container %s %s: before it runs, the pod already uses %s of its memory limit of %s (%s), including %s of tmpfs%s.",
			container.Name, cannotStartText(container), check.Bytes(current), check.BytesWithExact(limit), check.Percent(float64(current)/float64(limit)), check.BytesWithExact(shmem), volumesText(podFacts, ", in ")))
	f.Reason = reasonVolumeFull
	if float64(shmem) < tmpfsShare*float64(limit) {
		f.Reason = reasonPodFull
		f.Cap(report.Likely)
	}
	f.Headline = fmt.Sprintf("the pod already uses %s of memory before the container starts", memsize.FormatPartOf(current, limit))
	tmpfsPart := min(float64(shmem)/float64(limit), 1)
	f.Figures = []report.Figure{{Name: "tmpfs", Label: screen.Memory, Prefix: "tmpfs: ", Share: &tmpfsPart, Text: memsize.FormatPartOf(shmem, limit) + " remains from the previous container"}}
	f.Because = append(f.Because, podFacts.EndEvidence(container, "the runtime failed to start the container"),
		podFacts.FileEvidence(podCgroup.File("memory.current"), "", fmt.Sprint(current), "current usage of the pod"),
		podFacts.FileEvidence(podCgroup.File("memory.stat"), "shmem", fmt.Sprint(shmem), "tmpfs pages remain after the container that wrote them exits"))
	if l, err := podCgroup.MemoryMax(); err == nil {
		f.Because = append(f.Because, podFacts.FileEvidence(podCgroup.File("memory.max"), "", l.String(), "the pod's limit"))
	}
	f.Because = append(f.Because, eventsEvidence(podFacts.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill")...)
	f.Because = append(f.Because, volumeEvidence(podFacts)...)
	if kills := e.of(container.Name); len(kills) > 0 {
		f.Because = append(f.Because, killEvidence(kills[len(kills)-1], "the latest kill in the kernel log"))
	}
	f.Arithmetic = fmt.Sprintf("%d / %d = %s", current, limit, check.Percent(float64(current)/float64(limit)))
	recreate := fix.Restart(podFacts, "Recreate the pod to empty its memory-backed emptyDir. To prevent a repeat, set emptyDir.sizeLimit well below limits.memory.")
	recreate.Effect = "The new pod starts with an empty volume."
	f.Remedies = []check.Remedy{recreate, {
		Summary: "Set a sizeLimit on the memory-backed emptyDir that leaves the container enough memory.",
		Effect:  "Writes beyond sizeLimit fail with ENOSPC instead of filling the pod's memory.",
	}, check.Instead("If the volume must hold that much, raise limits.memory by its size.")}
	if f.Reason == reasonVolumeFull {
		addVolumeFix(podFacts, container, &f, limit)
	}
	return f
}

// addVolumeFix gives a failed start the same fix as the kill that left the volume full. Recreating the pod helps only until the
// volume fills again.
func addVolumeFix(pod *facts.Pod, container facts.Container, f *check.Finding, limit uint64) {
	if v, ok := fullestVolume(pod); ok && !isMountedAtDevShm(pod, v) {
		var fix check.Remedy
		fix, f.ShortFix = volumeFix(pod, container, v, limit)
		f.Remedies = []check.Remedy{fix, f.Remedies[0]}
	}
}

// runtimeOOMKilledAtStart reports a container with a tiny limit that has never run, if only the kernel log shows that the runtime's own
// process was OOM-killed.
func runtimeOOMKilledAtStart(pod *facts.Pod, container facts.Container) []check.Finding {
	if container.Status == nil || container.Status.State.Waiting == nil || container.Status.State.Waiting.Reason != "ContainerCreating" || container.End() != nil {
		return nil
	}
	if len(pod.PodEvents("FailedMount", "FailedAttachVolume", "FailedCreatePodSandBox")) > 0 {
		return nil // other rules explain these failures
	}
	for _, kill := range slices.Backward(oomOf(pod).lone) {
		ofRuntime := strings.HasPrefix(kill.Task, "runc") || kill.Task == "crun"
		beforePod := kill.Time.HasWall && kill.Time.Wall.Before(pod.Object.CreationTimestamp.Time)
		if kill.Global || !ofRuntime || beforePod {
			continue
		}
		f := check.NewFinding(report.ContainerStartOOM, report.Likely, pod.Subject(container.Name),
			fmt.Sprintf("Container %s does not start, and the kernel killed a runtime process at a memory limit.", container.Name), kill.evidence("the log line names no pod"))
		if diagnosis.LimitTooSmall(pod, container.Name, "OOM-killed", &f) {
			return []check.Finding{f}
		}
	}
	return nil
}

// startErrorIndicatesOOM reports whether the runtime's error for a failed start points to a lack of memory.
func startErrorIndicatesOOM(container facts.Container) bool {
	message := container.End().Message
	limit := container.Resources.Limits.Memory()
	return facts.StartKills.Is(message, "OOMKilled") || (!limit.IsZero() && limit.Value() < facts.NeededToStart && facts.KilledAtStart(message))
}

// volumeThatMayFillLimit returns a memory-backed volume of the container that can fill its whole limit, if the limit is far above what a
// start needs.
func volumeThatMayFillLimit(pod *facts.Pod, container facts.Container) (string, bool) {
	const ample = 2 * minProposedLimit
	limit := container.Resources.Limits.Memory()
	if limit.Value() < ample {
		return "", false
	}
	for _, v := range exits.MemoryVolumes(pod) {
		size := v.EmptyDir.SizeLimit
		mounted := slices.ContainsFunc(container.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == v.Name })
		if mounted && (size == nil || size.IsZero() || size.Value() >= limit.Value()-ample/2) {
			return v.Name, true
		}
	}
	return "", false
}

// startLimitTooLow explains an OOM that the runtime reports at a container's start, if the pod's cgroup is not known to be full. The cause
// depends on the container's limit: there is none, a memory-backed volume can fill it, it is so large that leftover files must fill it, or
// it is too small.
func startLimitTooLow(pod *facts.Pod, container facts.Container) check.Finding {
	e := oomOf(pod)
	limit := check.QuantityOrNone(container.Resources.Limits, corev1.ResourceMemory)
	f := check.NewFinding(report.ContainerStartOOM, report.Likely, pod.Subject(container.Name),
		fmt.Sprintf("Container %s %s: the runtime reports that its init process was OOM-killed, or that the limit could not be set. The memory limit of %s is too low to start a container, or leftover files fill it.", container.Name, cannotStartText(container), limit),
		pod.EndEvidence(container, check.Clip(container.End().Message)),
		pod.PodField(container.Field("spec")+".resources.limits.memory", limit, "the runtime needs a few MiB to start a container"))
	f.Because = append(f.Because, eventsEvidence(pod.Node, e.Slice, false, "the pod's cgroup", "oom", "oom_kill")...)
	if kills := e.of(container.Name); len(kills) > 0 {
		f.Because = append(f.Because, killEvidence(kills[len(kills)-1], "the latest kill in the kernel log"))
	}
	if container.Resources.Limits.Memory().IsZero() {
		f.Summary = fmt.Sprintf("Container %s %s: the runtime reports that its init process was OOM-killed. The container has no memory limit, so the pod reached its limit or the node ran out of memory.", container.Name, cannotStartText(container))
		f.Reason = "NoContainerLimit"
		f.ShortFix = "read the kernel log"
		f.Headline = "the runtime's init process was OOM-killed; the container has no memory limit"
		f.Remedies = catchNextOOM(pod)
		return f
	}
	if volume, ok := volumeThatMayFillLimit(pod, container); ok {
		f.Reason = reasonVolumeFull
		f.Key = volume
		f.Headline = fmt.Sprintf("files in memory-backed volume %s fill the %s memory limit", volume, limit)
		f.Because = append(f.Because, volumeEvidence(pod)...)
		recreate := fix.Restart(pod, "Recreate the pod to empty its memory-backed emptyDir. To prevent a repeat, set emptyDir.sizeLimit well below limits.memory.")
		recreate.Effect = "The new pod starts with an empty volume."
		f.Remedies = []check.Remedy{recreate}
		addVolumeFix(pod, container, &f, memsize.Bytes(container.Resources.Limits))
		return f
	}
	const ample = 2 * minProposedLimit // far above what a start takes
	if container.Resources.Limits.Memory().Value() >= ample {
		f.Reason = reasonPodFull
		f.Headline = fmt.Sprintf("the %s memory limit is full before the container starts", limit)
		recreate := fix.Restart(pod, "Recreate the pod: files left in /dev/shm survive restarts and most likely fill the limit. If that does not help, raise limits.memory.")
		recreate.Effect = "/dev/shm belongs to the pod, not to the container."
		f.Remedies = []check.Remedy{recreate}
		return f
	}
	f.Reason = "MemoryLimitTooSmall"
	f.ShortFix = "raise limits.memory"
	f.Headline = "limits.memory of " + limit + " is too low to start a container"
	raise, ok := memsize.RaiseLimit(pod, container, false, memsize.Need{Limit: max(minProposedLimit, 2*memsize.Bytes(container.Resources.Limits)), Why: "the runtime needs a few MiB to start a container."})
	if !ok {
		raise.Summary = "Raise limits.memory. The runtime needs a few MiB to start a container."
	}
	raise.Effect = "The limit also applies to the runtime's init process, before the program runs."
	f.Remedies = []check.Remedy{raise}
	return f
}

// suspectedFullVolumeFinding offers a memory-backed volume as the cause of a start that the runtime does not explain.
func suspectedFullVolumeFinding(pod *facts.Pod, container facts.Container, volume string) check.Finding {
	limit := container.Resources.Limits.Memory()
	f := check.NewFinding(report.ContainerStartOOM, report.Likely, pod.Subject(container.Name), fmt.Sprintf(
		"Container %s %s: the runtime's init process exited without an error message. Memory-backed volume %s can fill the memory limit of %s and survives restarts, so the process was most likely OOM-killed. The pod's cgroup would confirm this but was not read.",
		container.Name, cannotStartText(container), volume, limit), append([]report.Evidence{pod.EndEvidence(container, check.Clip(container.End().Message))}, volumeEvidence(pod)...)...)
	f.Reason = reasonVolumeFull
	f.Key = volume
	f.Explains = []report.Code{report.ContainerStartFailed}
	f.Headline = check.Headline(fmt.Sprintf("memory-backed volume %s most likely fills the limit of %s", volume, limit))
	recreate := fix.Restart(pod, "Set the volume's sizeLimit well below limits.memory, then recreate the pod: a restart keeps the volume's files.")
	recreate.Effect = "The new pod starts with an empty volume."
	f.Remedies = []check.Remedy{recreate}
	return f
}

// cannotStartText returns "cannot start", or "could not start" for a container that has started since.
func cannotStartText(container facts.Container) string {
	if container.Running() {
		return "could not start"
	}
	return "cannot start"
}
