package nodefix

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// This file finds what is lost on all the nodes that a platform replaces or reboots for a change of one kubelet.

// withPlatformLosses adds to a fix the harm of a step that changes the kubelet of a managed node. Any other step adds nothing.
func withPlatformLosses(s *snapshot.Snapshot, step change.Step, r check.Remedy) check.Remedy {
	name := reconfiguredNode(change.Steps{step})
	intent := check.NodeStepOf(step)
	isUpgrade := intent.Does == check.UpgradesKubelet
	if isUpgrade {
		name = intent.Node
	}
	if name == "" {
		return r
	}
	node, _ := s.NodeNamed(name)
	rollout := platform.KubeletOf(node).Rollout
	if rollout == platform.ByRestart || facts.IsPlanned(s, name) {
		return r
	}
	if rollout == platform.NewNodesOnly && !isUpgrade {
		r.Cautions = r.Cautions.And(lossWarnings(drains.Of(s).LossesOn(name)))
		return r
	}

	isInDrainWarning := func(loss drains.Loss) bool {
		return !loss.OfClaim && loss.Pod.Spec.NodeName == name && drains.HarmOfRemoving(loss.Pod) != ""
	}
	r.Cautions = r.Cautions.And(lossWarnings(slices.DeleteFunc(slices.Clone(lossesOfPool(s, node, rollout)), isInDrainWarning)))
	return withUnreadPool(s, rollout, r)
}

// withUnreadPool has a fix ask for the lists that show what its pool holds, and say so while it lacks them.
func withUnreadPool(s *snapshot.Snapshot, rollout platform.Rollout, r check.Remedy) check.Remedy {
	pods, podsErr := s.Pods()
	lacksPods := cmp.Or(podsErr, s.Partial("cluster/nodes.json"), s.Partial("cluster/pods.json")) != nil
	_, volumesErr := s.PersistentVolumes()
	_, claimsErr := s.PersistentVolumeClaims()
	volumesErr = cmp.Or(volumesErr, claimsErr, s.Partial("cluster/persistentvolumes.json"), s.Partial("cluster/persistentvolumeclaims.json"))
	lacksVolumes := volumesErr != nil && rollout != platform.RebootsNodes
	if lacksPods || (lacksVolumes && slices.ContainsFunc(pods, hasClaim)) {
		r.Warn(report.CautionPrecondition, "The pool's other nodes were not checked for local data.")
	}
	outcome := checkOf(r)
	outcome.NeedsAllNodes = outcome.NeedsAllNodes || lacksPods
	outcome.NeedsAllVolumes = lacksVolumes
	r.Check = &outcome
	return r
}

func hasClaim(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(volume corev1.Volume) bool { return volume.PersistentVolumeClaim != nil })
}

// poolKey identifies a pool. One without a label has all workers, or all nodes of the control plane.
type poolKey struct {
	selector       string
	isControlPlane bool
	rollout        platform.Rollout
}

func poolOf(node *corev1.Node, rollout platform.Rollout) poolKey {
	return poolKey{platform.PoolSelector(node), platform.IsControlPlane(node), rollout}
}

// lossesOfPool returns what is lost on the nodes of one node's pool.
func lossesOfPool(s *snapshot.Snapshot, member *corev1.Node, rollout platform.Rollout) []drains.Loss {
	pool := poolOf(member, rollout)
	return s.Derived(pool, func() (losses []drains.Loss) {
		lossesOn := drains.Of(s).LossesOn
		if rollout == platform.RebootsNodes {
			lossesOn = drains.Of(s).LossesOfDraining
		}
		nodes, _ := s.Nodes()
		for i := range nodes {
			node := &nodes[i]
			isKept := node.Labels[karpenter.NodePoolLabel] != "" && node.Annotations[karpenter.DoNotDisruptAnnotation] == "true"
			if poolOf(node, rollout) == pool && !isKept {
				losses = append(losses, lossesOn(node.Name)...)
			}
		}
		return losses
	})
}

// lossWarnings names the pods and the data that are lost, each with its harm.
func lossWarnings(losses []drains.Loss) (warnings report.Cautions) {
	add := func(harm report.FixHarm, before, after string) {
		var names []string
		for _, loss := range losses {
			if loss.Harm == harm {
				names = append(names, loss.Name())
			}
		}
		if len(names) > 0 {
			slices.Sort(names)
			warnings = warnings.And(report.WarnOfHarm(harm, report.CautionDataLoss, before+check.JoinFirstFew(slices.Compact(names))+after))
		}
	}
	add(report.HarmDeletesPod, "It deletes ", ", which nothing recreates.")
	add(report.HarmDeletesData, "It deletes the local data of ", ".")
	return warnings
}
