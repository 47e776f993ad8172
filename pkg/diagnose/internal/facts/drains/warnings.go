package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// Obstacles warns of what blocks the drain, and of what stays Pending.
func (r Result) Obstacles() (warnings report.Cautions) {
	would := "would"
	if r.DependsOnOrder {
		would = "may"
	}
	if pods := r.With(report.DrainBlocked); len(pods) > 0 {
		warnings = warnings.Warn(report.CautionAvailability, "The drain "+would+" hang on "+withCause(pods)+".")
	}
	if pods := r.With(report.DrainPending); len(pods) > 0 {
		warnings = warnings.Warn(report.CautionAvailability, "The drain "+would+" leave no running replacement for "+withCause(pods)+".")
	}
	return warnings
}

// Losses warns of the pods, data, work and uptime that a drain costs.
func (r Result) Losses() (warnings report.Cautions) {
	add := func(kind report.CautionKind, before string, concerns func(Pod) bool, after string) {
		if pods := r.where(concerns); len(pods) > 0 {
			warnings = warnings.Warn(kind, before+Names(pods)+after)
		}
	}
	losesEmptyDir := func(pod Pod) bool { return pod.Outcome != report.DrainStays && len(drain.EmptyDirs(pod.Pod)) > 0 }
	addLoss := func(harm report.FixHarm, isHarmed func(*corev1.Pod) bool, before string, concerns func(Pod) bool, after string) {
		pods := r.where(concerns)
		if !slices.ContainsFunc(pods, func(pod Pod) bool { return isHarmed(pod.Pod) }) {
			harm = ""
		}
		if len(pods) > 0 {
			warnings = warnings.And(report.WarnOfHarm(harm, report.CautionDataLoss, before+Names(pods)+after))
		}
	}
	runs := func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning }
	addLoss(report.HarmDeletesPod, runs, "The drain needs "+drain.Force+", and deletes ", hasReason(NoController), ", which nothing recreates.")
	addLoss(report.HarmDeletesPod, runs, "The eviction fails Job ", hasReason(JobFails), ".")
	addLoss(report.HarmDeletesData, losesData, "The drain deletes the emptyDir data of ", losesEmptyDir, ".")
	addLoss(report.HarmDeletesData, losesData, "The drain deletes the ephemeral volumes of ", leavesWith(isEphemeral), ".")
	addLoss(report.HarmDeletesData, losesData, "Any hostPath data of ", leavesWith(isHostDirectory), " stays on the node.")
	add(report.CautionAvailability, "No replica of ", func(pod Pod) bool { return pod.NoReadyPod }, " is Ready during the move.")
	add(report.CautionRestart, "The work of ", hasReason(JobRestarts), " is interrupted.")
	add(report.CautionRestart, "The pods of ", func(pod Pod) bool { return pod.GetsNewRevision }, " get a new revision, which no Ready pod has yet.")
	if pods := r.where(func(pod Pod) bool { return pod.Outcome == report.DrainInterrupted && pod.Lift.Why != "" }); len(pods) > 0 {
		warnings = warnings.Warn(report.CautionRestart, "The drain interrupts "+withCause(pods)+".")
	}
	add(report.CautionPrecondition, "A kubelet that pins CPUs may reject ", func(pod Pod) bool { return pod.NotReplayed }, ": that was not replayed.")
	return warnings
}

// UpgradeLosses warns of the local volumes on nodes that their platform replaces.
func (r Result) UpgradeLosses() report.Cautions {
	pods := r.where(func(pod Pod) bool { return pod.VolumeDeletedBy != "" })
	if len(pods) == 0 {
		return nil
	}
	return report.Warn(report.CautionDataLoss, "An upgrade by "+pods[0].VolumeDeletedBy+" deletes the local volumes of "+Names(pods)+" with their nodes.")
}

// leavesWith returns a condition for the pods that go to another node, and have such a volume.
func leavesWith(is func(corev1.Volume) bool) func(Pod) bool {
	return func(pod Pod) bool {
		isReplaced := pod.Outcome != report.DrainLost || pod.LosesOnlyData()
		return !supply.BelongsToNode(pod.Pod) && isReplaced && slices.ContainsFunc(pod.Pod.Spec.Volumes, is)
	}
}

func isHostDirectory(volume corev1.Volume) bool {
	directories := []corev1.HostPathType{corev1.HostPathUnset, corev1.HostPathDirectory, corev1.HostPathDirectoryOrCreate}
	return volume.HostPath != nil && (volume.HostPath.Type == nil || slices.Contains(directories, *volume.HostPath.Type))
}

// Warnings has the obstacles, the losses and what is not known. It is empty if every pod is known to move.
func (r Result) Warnings() report.Cautions {
	warnings := r.Obstacles().And(r.Losses())
	if pods := r.With(report.DrainUnknown); len(pods) > 0 {
		warnings = warnings.Warn(report.CautionPrecondition, "The outcome is not known for "+withCause(pods)+".")
	}
	if r.PodsUnread {
		warnings = warnings.Warn(report.CautionPrecondition, "The pods that the drain evicts were not read.")
	}
	return warnings
}

func hasReason(reason report.Reason) func(Pod) bool {
	return func(pod Pod) bool { return pod.Reason == reason }
}

// Names lists the first workloads of some pods, and counts the others.
func Names(pods []Pod) string { return screen.FirstNames(distinctNames(pods)) }

func distinctNames(pods []Pod) (names []string) {
	seen := map[string]bool{}
	for _, pod := range pods {
		if name := pod.Name(); !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	return names
}

// withCause names the workloads that have the cause of the first pod, that cause, and then the other workloads.
func withCause(pods []Pod) string {
	isAlike := func(pod Pod) bool { return pod.Why == pods[0].Why }
	alike := distinctNames(slices.DeleteFunc(slices.Clone(pods), func(pod Pod) bool { return !isAlike(pod) }))
	others := slices.DeleteFunc(distinctNames(pods), func(name string) bool { return slices.Contains(alike, name) })
	text := screen.FirstNames(alike) + " (" + check.Clip(pods[0].Why) + ")"
	if len(others) > 0 {
		text += ", and " + screen.FirstNames(others)
	}
	return text
}
