package operators

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Lift says whether an operator lets a pod leave a node that is being drained.
type Lift struct {
	Happens facts.Answer
	// Why is a short clause. It is empty if the operator does not react at all.
	Why string
	// Promoted is the replica that takes the pod's role, and so its place under the PodDisruptionBudgets.
	Promoted *corev1.Pod
}

func holds(why string) Lift { return Lift{Happens: facts.No, Why: why} }

// Lift returns the operator's reaction to the drain of a guard's first pod.
func (o *Operator) Lift(g Guard) Lift {
	if o.lift == nil {
		return holds("")
	}
	lift := o.lift(g)
	isReady, hasPod := programsOf(g.Snap).isReady[o.app]
	switch {
	case lift.Why == "":
		return lift
	case g.IsPartial:
		return Lift{Why: "the other pods of " + o.Name + " were not read"}
	case hasPod && !isReady:
		return holds("the operator of " + o.Name + " is not Ready")
	}
	return lift
}

// switchOver promotes one of the replicas, if it is Ready on a node that is not cordoned.
func (g Guard) switchOver(operator string, replicas []*corev1.Pod) Lift {
	i := slices.IndexFunc(replicas, func(pod *corev1.Pod) bool { return !isUnready(pod) && !g.IsCordoned(pod.Spec.NodeName) })
	if i < 0 {
		return holds(operator + " has no Ready replica to switch to")
	}
	if g.IsOverdue {
		return holds(operator + " has not switched over since the cordon")
	}
	return Lift{Happens: facts.Yes, Why: operator + " switches the primary over", Promoted: replicas[i]}
}

// liftOfCloudNativePG follows setPrimaryOnSchedulableNode in internal/controller/replicas.go. Unless an instance crashes, the operator
// first waits until all others are Ready on other nodes.
func liftOfCloudNativePG(g Guard) Lift {
	if !strings.HasSuffix(g.PDB.Name, "-primary") {
		return holds("")
	}
	replicas := g.otherInstances(cnpgCluster)
	isAwaited := func(pod *corev1.Pod) bool { return isUnready(pod) || pod.Spec.NodeName == g.Blocked[0].Spec.NodeName }
	crashes := func(pod *corev1.Pod) bool { return isUnready(pod) && facts.HasFailingContainer(pod) }
	if slices.ContainsFunc(replicas, isAwaited) && !slices.ContainsFunc(replicas, crashes) {
		return holds("CloudNativePG waits for a replica")
	}
	return g.switchOver("CloudNativePG", replicas)
}

// liftOfZalando follows nodeUpdate in pkg/controller/node.go, and MigrateMasterPod in pkg/cluster/pod.go, which deletes an only instance.
func liftOfZalando(g Guard) Lift {
	if strings.HasSuffix(g.PDB.Name, "-critical-op-pdb") {
		return holds("")
	}
	if isOnlyInstance(zalandoCluster)(g) && !g.IsOverdue {
		return Lift{Happens: facts.Yes, Why: "its operator restarts the only instance"}
	}
	return g.switchOver("its operator", g.otherInstances(zalandoCluster))
}

// liftOfRook follows handleActiveDrains in pkg/operator/ceph/disruption/clusterdisruption/osd.go. Once an OSD of a drained node is down,
// Rook replaces its default budget by one for each other failure domain. The pods do not show whether that domain is more than the host.
func liftOfRook(g Guard) Lift {
	const location = "topology-location-"
	down := slices.DeleteFunc(g.otherSelected(), func(pod *corev1.Pod) bool { return !isUnready(pod) })
	if g.PDB.Name != "rook-ceph-osd" || len(down) == 0 {
		return holds("")
	}
	allShare := func(domainOf func(*corev1.Pod) string) bool {
		own := domainOf(g.Blocked[0])
		return own != "" && !slices.ContainsFunc(down, func(pod *corev1.Pod) bool { return domainOf(pod) != own })
	}
	if allShare(func(pod *corev1.Pod) string {
		return cmp.Or(pod.Labels[location+"host"], pod.Spec.NodeSelector[corev1.LabelHostname])
	}) {
		return Lift{Happens: facts.Yes, Why: "Rook lets the OSDs of one node go"}
	}
	if allShare(func(pod *corev1.Pod) string { return cmp.Or(pod.Labels[location+"zone"], pod.Labels[location+"rack"]) }) {
		return Lift{Why: "Ceph's failure domain decides whether Rook lets it go"}
	}
	return holds("an OSD of another node is down")
}

// liftOfLonghorn follows canDeleteInstanceManagerPDB in controller/instance_manager_controller.go. Longhorn's replicas are not read.
func liftOfLonghorn(Guard) Lift {
	return Lift{Why: "Longhorn lifts its PDB unless the node has a volume's last healthy replica"}
}

// liftOfStrimzi follows ValidatingWebhook.java of Drain Cleaner, which in either mode has the operator roll a pod whose eviction is tried.
func liftOfStrimzi(g Guard) Lift {
	isHandled := strings.HasSuffix(g.PDB.Name, "-kafka") || strings.HasSuffix(g.PDB.Name, "-zookeeper")
	if !isHandled || !programsOf(g.Snap).hasReadyDrainCleaner {
		return holds("")
	}
	if slices.ContainsFunc(g.otherSelected(), isUnready) {
		return Lift{Why: "another pod is not Ready, so Strimzi rolls it only if every topic stays available"}
	}
	return Lift{Happens: facts.Yes, Why: "Drain Cleaner has Strimzi roll it"}
}
