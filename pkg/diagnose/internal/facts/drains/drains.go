package drains

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Request is one drain.
type Request struct {
	// Nodes are cordoned together, and drained in this order.
	Nodes []string
	// Karpenter is set if Karpenter drains the one node. Otherwise kubectl does, which ignores do-not-disrupt and has no deadline.
	Karpenter *disruption.Drain
	// At replaces the time of the snapshot, unless it is zero.
	At time.Time
	// Edited is set to try a fix.
	Edited *Edited
	// Autoscaler has the flags of Cluster Autoscaler. If it is nil, those of its pod apply.
	Autoscaler *autoscaler.Settings
	// AcceptsLoss keeps the loss of a pod's data from hiding that the rest of its outcome is unknown.
	AcceptsLoss bool
}

// Edited is what a fix has changed.
type Edited struct {
	// PDBs replace those of the snapshot.
	PDBs disruption.PDBs
	// Added are new replicas without a node, which PDBs count as healthy.
	Added []*corev1.Pod
	// Recount are the PDBs whose status may be stale, as after another one selected the same pods.
	Recount []types.NamespacedName
}

// Reasons of an outcome.
const (
	PDBAllowsNone      report.Reason = "PDBAllowsNone"
	SeveralPDBs        report.Reason = "SeveralPDBs"
	ReplacementPending report.Reason = "ReplacementPending" // a PDB waits for a pod that gets no node
	ReplacementUnready report.Reason = "ReplacementUnready" // a PDB waits for the replacement of a failing pod
	DoNotDisrupt       report.Reason = "DoNotDisrupt"
	NodeSilent         report.Reason = "NodeSilent"
	StuckTerminating   report.Reason = "StuckTerminating"

	Unschedulable  report.Reason = "Unschedulable"
	NotCreated     report.Reason = "NotCreated"
	KubeletRejects report.Reason = "KubeletRejects"
	DiskInUse      report.Reason = "DiskInUse"
	RevisionFails  report.Reason = "RevisionFails"

	NoController report.Reason = "NoController"
	JobFails     report.Reason = "JobFails"
	VolumeLost   report.Reason = "VolumeLost"
	DataDirLost  report.Reason = "DataDirLost" // see [DataDirOf]

	MachineMayBeDeleted report.Reason = "MachineMayBeDeleted" // its provider usually deletes the machine that has its data
	IgnoredByKarpenter  report.Reason = "IgnoredByKarpenter"
	ServedByDRA         report.Reason = "ServedByDRA"

	NoReadyPod          report.Reason = "NoReadyPod"
	JobRestarts         report.Reason = "JobRestarts"
	EmptyDirLost        report.Reason = "EmptyDirLost"
	EphemeralVolumeLost report.Reason = "EphemeralVolumeLost"
	HostPathLeft        report.Reason = "HostPathLeft"
	NewRevision         report.Reason = "NewRevision"
	RareHarm            report.Reason = "RareHarm" // only a few orders of an upgrade harm it
	Forced              report.Reason = "Forced"   // Karpenter deletes it at the node's deadline

	OperatorActs   report.Reason = "OperatorActs"
	VirtualMachine report.Reason = "VirtualMachine"

	Returns   report.Reason = "Returns"
	Ending    report.Reason = "Ending" // it has been deleted, and its grace period is running
	OnNewNode report.Reason = "OnNewNode"
	NotRead   report.Reason = "NotRead"
)

// Pod is what a drain does to one pod.
type Pod struct {
	Pod      *corev1.Pod
	Workload workload.Subject
	Outcome  report.DrainOutcome
	Reason   report.Reason
	// Why is a short clause, such as "no other node has room for 3 CPUs".
	Why string
	// PDBs refuse its eviction. Until is when Karpenter's deadline, or the end of a do-not-disrupt or grace period, lets the drain go on.
	PDBs  []*policyv1.PodDisruptionBudget
	Until time.Time
	// Blocker is what keeps a Forced pod until its node's terminationGracePeriod, which is Deadline.
	Blocker  *Pod
	Deadline time.Duration
	// Missing is the list that would decide its unknown outcome, such as "Jobs", or "".
	Missing string
	// To is the existing node of its replacement.
	To string
	// PreemptedBy is set for a pod of another node, which makes room for a replacement.
	PreemptedBy *corev1.Pod
	// Room is set if it is Unschedulable.
	Room *MissingRoom
	// Awaits is the pod without a node for which its PDB or StatefulSet waits.
	Awaits *Pod
	// Failing is the pod that shows that a revision fails.
	Failing *corev1.Pod
	// Lift is the reaction of its operator, if that was asked.
	Lift operators.Lift
	// VolumeDeletedBy is the platform whose upgrades delete the node, if the pod has a local volume there.
	VolumeDeletedBy string
	// IsDown is set if it is pending, and its workload has no Ready pod left.
	IsDown bool
	// Returns is set if its replacement goes to a drained node, and GetsNewRevision if no pod of that revision has been Ready yet.
	Returns, GetsNewRevision bool
	// NoReadyPod is set if its workload had a Ready pod, and has none for a while.
	NoReadyPod bool
	// NotReplayed is set if it may get exclusive CPUs, and the files of its destination were not read.
	NotReplayed bool
	// Possible is set if its workload is not harmed in some order of the scheduler.
	Possible bool
}

// MissingRoom says why a replacement finds no node.
type MissingRoom struct {
	// Closest is the verdict of the node that comes closest. Its Host is nil if there is no other node.
	Closest podfit.Verdict
	// IsRestricted is set if labels, taints or volumes may rule out some nodes. IsTied is set if a local volume rules out all, and
	// IsPinned if the name of a node does.
	IsRestricted, IsTied, IsPinned bool
	// Like is a node whose new copy would take the pod, or nil.
	Like *corev1.Node
	// LostLabel is a label that the pod requires, and that its node has but Pool does not give. Daemons leave it too little of a new
	// node of Pool. Like is nil if either is set.
	LostLabel string
	Daemons   supply.Daemons
	Pool      string
	// IsExpendable is set if Cluster Autoscaler adds no node for the pod's priority.
	IsExpendable bool
	// FullPool and FullGroup could add a node, but are at their limit.
	FullPool, FullGroup string
	// Exclusion is set if the NodePool of the pod's node cannot launch another for it. Like is then nil.
	Exclusion *supply.Fit
	// Cordoned is a node outside the drain that would take the pod if it were uncordoned.
	Cordoned string
}

// Name returns the namespace and name of the pod's workload.
func (p Pod) Name() string { return p.Workload.Namespace + "/" + p.Workload.Name }

// Root returns the pod whose outcome causes this one's, or else the pod itself.
func (p Pod) Root() Pod {
	for p.Awaits != nil {
		p = *p.Awaits
	}
	return p
}

// IsHarmed reports whether the pod is blocked, pending or lost.
func (p Pod) IsHarmed() bool { return p.Outcome.Severity() == report.Warning }

// LosesOnlyData reports whether the pod is lost although it gets a replacement.
func (p Pod) LosesOnlyData() bool { return p.Reason == DataDirLost }

// Result is a simulated drain. If it depends on the scheduler's order, it is the worst one.
type Result struct {
	// Pods are those of the nodes that have not finished, and those that are preempted.
	Pods []Pod
	// Stranded are the replicas that a fix has added, and that find no node.
	Stranded []Pod
	// Plan has the flags that kubectl needs.
	Plan drain.Plan
	// NewNodes names the pool of each node that an autoscaler adds.
	NewNodes []string
	// DependsOnOrder is set if the drain does no harm in some order.
	DependsOnOrder bool
	// NeedsCluster is set if the nodes, pods or PodDisruptionBudgets were read only in part.
	NeedsCluster bool
	// PodsUnread is set if the nodes may have further pods.
	PodsUnread bool
}

// Outcome returns the worst outcome of the pods.
func (r Result) Outcome() report.DrainOutcome {
	worst := report.DrainStays
	if r.PodsUnread {
		worst = report.DrainUnknown
	}
	for _, pod := range r.Pods {
		if pod.Outcome.Rank() < worst.Rank() {
			worst = pod.Outcome
		}
	}
	return worst
}

// With returns the pods that have one of the outcomes.
func (r Result) With(outcomes ...report.DrainOutcome) []Pod {
	return r.where(func(pod Pod) bool { return slices.Contains(outcomes, pod.Outcome) })
}

// Has reports whether a pod has one of the outcomes.
func (r Result) Has(outcomes ...report.DrainOutcome) bool { return len(r.With(outcomes...)) > 0 }

func (r Result) where(keep func(Pod) bool) (pods []Pod) {
	for _, pod := range r.Pods {
		if keep(pod) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// Simulate drains nodes in a copy of the cluster. Where room is scarce, it tries several orders of the scheduler.
func (c *Cluster) Simulate(request Request) Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	first := c.newTrial(request, orders[0])
	results := []Result{first.run()}
	if first.isTight {
		for _, other := range ordersFor(len(first.cluster.Hosts), len(results[0].Pods))[1:] {
			results = append(results, c.newTrial(request, other).run())
		}
	}
	return worstOf(results)
}

// worstOf returns the first result with the worst outcome, and marks the harm that other orders avoid.
func worstOf(results []Result) Result {
	worst := slices.MinFunc(results, func(left, right Result) int { return left.Outcome().Rank() - right.Outcome().Rank() })
	for _, result := range results {
		harmed := map[workload.Subject]bool{}
		for _, pod := range result.where(Pod.IsHarmed) {
			harmed[pod.Workload] = true
		}
		for i, pod := range worst.Pods {
			if pod.IsHarmed() && !harmed[pod.Workload] {
				worst.Pods[i].Possible = true
				worst.DependsOnOrder = worst.DependsOnOrder || len(harmed) == 0
			}
		}
	}
	return worst
}
