package pids

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(nearLimit, report.PIDsNearLimit) }

// nearShare is the share of a PID limit at which usage counts as near it.
const nearShare = 0.9

// nearLimit reports a container or pod that is near its PID limit, and a pod that exceeds the podPidsLimit that its replacement will get.
func nearLimit(pod *facts.Pod) []check.Finding {
	if pod.GroupsErr != nil || pod.Ended() || len(limitReached(pod)) > 0 {
		return nil
	}
	var out []check.Finding
	seen := map[string]bool{}
	for _, way := range pidsChains(pod) {
		for _, l := range way.levels {
			if isAbovePod(pod, l) || seen[l.Group.Path] || l.Current == nil {
				continue
			}
			seen[l.Group.Path] = true
			if l.Limited() && float64(*l.Current) >= nearShare*float64(l.Max.Bytes) {
				out = append(out, nearLimitFinding(pod, l))
			} else if l.Group.Path == pod.Groups.Pod.Path && exceedsPodPidsLimit(pod, *l.Current) {
				out = append(out, aboveNewLimitFinding(pod, l))
			}
		}
	}
	return out
}

func exceedsPodPidsLimit(pod *facts.Pod, tasks uint64) bool {
	return pod.ConfigErr == nil && pod.Config.PodPidsLimit > 0 && tasks > uint64(pod.Config.PodPidsLimit)
}

func nearLimitFinding(pod *facts.Pod, l pidsLevel) check.Finding {
	left := l.Max.Bytes - min(*l.Current, l.Max.Bytes)
	origin, remedies, because := pidsOrigin(pod, l)
	f := check.NewFinding(report.PIDsNearLimit, report.Proven, pod.Subject(l.container), fmt.Sprintf(
		"%s has %s and a PID limit of %d (pids.max), above which forks fail; %s.", check.Capitalize(l.who), check.Plural(*l.Current, "task"), l.Max.Bytes, origin))
	f.Headline = fmt.Sprintf("the PID limit allows only %d more processes or threads", left)
	share := float64(*l.Current) / float64(l.Max.Bytes)
	f.Figures = []report.Figure{{Name: "tasks", Share: &share, Text: fmt.Sprintf("%d of %d are in use", *l.Current, l.Max.Bytes)}}
	f.Because = append(pidsFiles(pod, l), because...)
	f.Arithmetic = fmt.Sprintf("%d / %d = %s", *l.Current, l.Max.Bytes, check.Percent(share))
	f.Remedies = append(remedies, check.Instead("Look for a process or thread leak: per-request thread pools, unreaped children or hanging probes."))
	return f
}

// aboveNewLimitFinding reports a lowered podPidsLimit, which applies only to new pods.
func aboveNewLimitFinding(pod *facts.Pod, l pidsLevel) check.Finding {
	limit := pod.Config.PodPidsLimit
	f := check.NewFinding(report.PIDsNearLimit, report.Likely, pod.Subject(""), fmt.Sprintf(
		"The pod has %s, but the kubelet's podPidsLimit is now %d. The pod predates that setting, so forks will fail in its replacement.", check.Plural(*l.Current, "task"), limit))
	f.Headline = fmt.Sprintf("uses %d processes and threads, but a replacement pod is limited to %d", *l.Current, limit)
	f.Because = append(pidsFiles(pod, l), pod.ConfigEvidence("podPidsLimit", fmt.Sprint(limit), "applied to a pod's cgroup when it is created"))
	f.Remedies = []check.Remedy{{Summary: "Raise podPidsLimit in the kubelet configuration above the pod's usage before the pod is recreated."}}
	return f
}
