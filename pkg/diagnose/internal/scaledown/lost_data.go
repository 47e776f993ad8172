package scaledown

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// WithLostData returns a fix with the harm of removing the nodes of these pods, if one of them keeps data there. Any change that frees such
// a node deletes the data, even if it touches only a NodePool.
func WithLostData(fix check.Remedy, pods []*corev1.Pod) check.Remedy {
	stores := LocalDataOwners(pods)
	if len(stores) == 0 || fix.AnyHarm() == report.HarmDeletesData {
		return fix
	}
	names := check.JoinFirstFew(stores)
	fix.Cautions = fix.Cautions.And(report.WarnOfHarm(report.HarmDeletesData, report.CautionDataLoss, "That deletes the local data of "+names+"."))
	fix.Decision = fmt.Sprintf("First move the local data of %s to a PersistentVolume, protect the pods from eviction, or decide that it may be lost.", names)
	return fix
}

// LocalDataOwners returns the sorted names of the workloads that lose data if the nodes of these pods are removed.
func LocalDataOwners(pods []*corev1.Pod) (names []string) {
	for _, pod := range pods {
		if KeepsLocalData(pod) {
			names = append(names, WorkloadName(pod))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// KeepsLocalData reports whether removing a pod's node deletes its data.
func KeepsLocalData(pod *corev1.Pod) bool {
	return facts.IsActivePod(pod) && drains.DataDirOf(pod) != nil
}
