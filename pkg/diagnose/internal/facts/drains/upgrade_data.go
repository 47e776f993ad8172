package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// This file has the data that an upgrade deletes.

const whyVolumeLost = "its local volume is deleted with the node"

// loseVolumes notes the volumes whose last node has just been deleted.
func (u *upgrade) loseVolumes() {
	exists := func(node string) bool {
		index, _ := u.cluster.Index(node)
		return !u.rooms[index].isDeleted
	}
	for _, claim := range u.volumes().claimsOn[u.turn] {
		if slices.ContainsFunc(u.volumes().homes[claim], exists) {
			continue
		}
		if len(u.usersOf[claim]) == 0 {
			u.record(report.UpgradeLost, unusedClaim(claim).with(report.DrainLost, VolumeLost, whyVolumeLost))
		}
		for _, pod := range u.usersOf[claim] {
			r := u.follow(pod)
			r.hasLostVolume = r.isWaiting && u.isTied(r, u.filterFor(r))
			u.record(report.UpgradeLost, r.with(report.DrainLost, VolumeLost, whyVolumeLost))
		}
	}
}

// loseHostPaths notes the data directories on a machine that has just been deleted.
func (u *upgrade) loseHostPaths() {
	for _, pod := range u.hostPathUsersOn(u.turn) {
		u.record(report.UpgradeLost, pod.with(report.DrainLost, DataDirLost, "hostPath "+DataDirOf(pod.Pod).HostPath.Path+" is deleted with the node"))
	}
}

// loseEmptyDir notes a data directory that any eviction deletes, and reports whether the replica has one.
func (u *upgrade) loseEmptyDir(r *replica) bool {
	why, isLost := whyEvictionLosesData(r.Pod.Pod)
	if isLost {
		u.record(report.UpgradeLost, r.with(report.DrainLost, DataDirLost, why))
	}
	return isLost
}

// doubtLocalData notes the data on a machine that its provider may delete.
func (u *upgrade) doubtLocalData(provider platform.Provider) {
	why := "its cloud may delete the machine with its data"
	if provider.Name != "" {
		why = provider.Name + " usually deletes the machine with its data"
	}
	for _, pod := range slices.Concat(u.LocalVolumesOn(u.turn), u.hostPathUsersOn(u.turn)) {
		u.record(report.UpgradeUnknown, pod.with(report.DrainUnknown, MachineMayBeDeleted, why))
	}
}

func (c *Cluster) hostPathUsersOn(node string) []Pod {
	return c.evictedFrom(node, func(pod *corev1.Pod) bool {
		dir := DataDirOf(pod)
		return dir != nil && dir.HostPath != nil
	})
}
