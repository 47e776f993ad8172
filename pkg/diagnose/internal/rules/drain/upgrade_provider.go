package drain

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file says where a provider's upgrade goes beyond the simulated one.

// keptVolumesWarning names the local volumes on the machines of no provider or cloud. They survive only if their machines stay.
func (r *repairs) keptVolumesWarning() report.Cautions {
	if r.Strategy != "" {
		return nil
	}
	var users []drains.Pod
	for _, node := range r.Nodes {
		for _, user := range drains.Of(r.Snap).LocalVolumesOn(node.Name) {
			if platform.UpgraderOf(node).Name == "" && !platform.MayDeleteMachine(node) && !r.accepts(drains.Effect{Outcome: report.UpgradeLost, Cause: user}) {
				users = append(users, user)
			}
		}
	}
	if len(users) == 0 {
		return nil
	}
	return report.Warn(report.CautionDataLoss, "Replacing the machines deletes the local volumes of "+drains.Names(users)+". --upgrade=surge simulates that.")
}

// askForStrategy is the action if the plugin cannot tell whether the machines stay.
func (r *repairs) askForStrategy() check.Remedy {
	surge := r.Upgrade
	surge.Strategy = report.UpgradeSurge
	return check.Next("Find out whether your upgrade keeps the machines. If it does, write --upgrade=in-place. Otherwise, run:", surge.Command())
}

// providerRemarks has what matters of each provider's ways, the most harmful first.
func (r *repairs) providerRemarks() (remarks []string) {
	request := r.request()
	var providers []platform.Provider
	nodesOf := map[platform.Provider][]*corev1.Node{}
	for _, node := range r.Nodes {
		provider := request.ProviderOf(node)
		if nodesOf[provider] == nil {
			providers = append(providers, provider)
		}
		nodesOf[provider] = append(nodesOf[provider], node)
	}
	for _, provider := range providers {
		nodes := nodesOf[provider]
		assumesNoSurge := provider.DeletesMachine && !provider.Surges && r.Strategy == ""
		if assumesNoSurge && r.happensOn(nodes, goesWithMachine) {
			remarks = append(remarks, provider.Name+" deletes each machine with its disks. If yours stay, write --upgrade=in-place.")
		}
		if assumesNoSurge && r.happensOn(nodes, r.lacksRoom) {
			remarks = append(remarks, provider.Name+" may add a node before each drain. If yours does, write --upgrade=surge.")
		}
		if provider.Deadline > 0 {
			remarks = append(remarks, r.deadlineRemark(provider, nodes))
		}
		if provider.SurgesInAnyZone {
			remarks = append(remarks, r.zoneRemark(provider, nodes))
		}
	}
	return remarks
}

func goesWithMachine(effect drains.Effect) bool {
	cause := effect.Cause
	return cause.Reason == drains.VolumeLost || (cause.Reason == drains.DataDirLost && drains.DataDirOf(cause.Pod).HostPath != nil)
}

// lacksRoom reports whether an effect stands in the way because a pod finds no room, which a surge node would have.
func (r *repairs) lacksRoom(effect drains.Effect) bool {
	room := effect.Cause.Root().Room
	return room != nil && room.Like != nil && r.standsInTheWay(effect)
}

// happensOn reports whether such an effect happens at the turn of one of the nodes.
func (r *repairs) happensOn(nodes []*corev1.Node, keep func(drains.Effect) bool) bool {
	hasEffect := map[string]bool{}
	for _, effect := range r.before.where(keep) {
		for _, name := range effect.Nodes {
			hasEffect[name] = true
		}
	}
	return slices.ContainsFunc(nodes, func(node *corev1.Node) bool { return hasEffect[node.Name] })
}

// deadlineRemark returns "" unless a drain is blocked, or a pod may outlast the deadline. Most pods stop before their grace period ends.
func (r *repairs) deadlineRemark(provider platform.Provider, nodes []*corev1.Node) string {
	deadline := check.FormatDuration(provider.Deadline)
	text := "By default, " + provider.Name + " fails the upgrade if a drain takes over " + deadline + "."
	if provider.ForcesDrain {
		text = "By default, " + provider.Name + " deletes a node's pods after " + deadline + ", despite any PDB."
	}
	var slow []drains.Pod
	for _, node := range nodes {
		slow = append(slow, drains.Of(r.Snap).SlowerThan(node.Name, provider.Deadline)...)
	}
	if len(slow) > 0 {
		return text + " The grace period of " + drains.Names(slow) + " is longer."
	}
	if r.happensOn(nodes, is(report.UpgradeBlocked)) {
		return text
	}
	return ""
}

// zoneRemark returns "" unless a pool spans zones, and has pods with zonal disks.
func (r *repairs) zoneRemark(provider platform.Provider, nodes []*corev1.Node) string {
	isInSameZone := func(left, right *corev1.Node) bool {
		return left.Labels[corev1.LabelTopologyZone] == right.Labels[corev1.LabelTopologyZone]
	}
	onePerZone := map[string][]*corev1.Node{}
	for _, node := range nodes {
		if pool := PoolOf(node); !slices.ContainsFunc(onePerZone[pool], func(other *corev1.Node) bool { return isInSameZone(node, other) }) {
			onePerZone[pool] = append(onePerZone[pool], node)
		}
	}
	var bound []drains.Pod
	for _, node := range nodes {
		for _, other := range onePerZone[PoolOf(node)] {
			if !isInSameZone(node, other) {
				bound = append(bound, drains.Of(r.Snap).BoundToZone(node.Name, other)...)
			}
		}
	}
	if len(bound) == 0 {
		return ""
	}
	return "This assumes a surge node in the same zone. " + provider.Name + " may choose another, which cannot attach the disks of " + drains.Names(bound) + "."
}

// Guard returns the guard of an upgrade's fixes. It knows which machines the upgrade deletes, and which losses the user has accepted.
func (u Upgrade) Guard() scaledown.Guard {
	guard := scaledown.BaseOverlay(u.Cluster).Guard()
	request := u.request()
	guard.DeletesMachine = func(node *corev1.Node) bool { return node != nil && request.DeletesMachine(node) == facts.Yes }
	guard.Accepts = func(owner workload.Subject) bool {
		return u.accepts(drains.Effect{Outcome: report.UpgradeLost, Cause: drains.Pod{Workload: owner}})
	}
	return guard
}
