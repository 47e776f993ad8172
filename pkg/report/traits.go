package report

// Traits are behaviors that several codes share. The driver and scan decide by them, so that a new code needs no
// change there.
type Traits uint64

// Traits of ranking, of reports about nodes, of scans, and of scale-down.
const (
	// Aside findings answer nothing, and are listed after the others of their severity.
	Aside Traits = 1 << iota
	// Decisive findings settle their question even as an info.
	Decisive
	// Minor causes lead only if nothing else was found.
	Minor
	// Harmless causes can be infos of a healthy pod.
	Harmless
	// AllClear findings show that the check of their group ran and found no current problem.
	AllClear
	// Coverage findings say only how much of the subject was checked.
	Coverage
	// OutranksCPU problems lead before any shortage of CPU time.
	OutranksCPU
	// Throttling findings measure their harm alike, so it orders them across codes.
	Throttling
	// ChildProcess kills leave the container running, so its status does not show them.
	ChildProcess
	// StatusOnly problems are not explained by any file on the node.
	StatusOnly

	// EndsPod problems stop a pod or keep it from starting. The report of a node looks for them in its pods.
	EndsPod
	// Alignment findings are about where a container's CPUs, memory and devices are. `placement` lists them for every pod.
	Alignment
	// StopsKubelet faults keep the kubelet from starting.
	StopsKubelet

	// Standing findings describe a measured or configured state, which holds however long ago the last restart was.
	Standing
	// FollowsNodeLoss findings are what a pod shows when its node is not ready.
	FollowsNodeLoss
	// SharedByNode causes lie in the node or in another pod on it. A scan has one row for all that they affect there.
	SharedByNode
	// SharedByPool causes are kubelet settings, which the nodes of a pool have in common.
	SharedByPool
	// SharedByNamespace causes can affect several workloads of one namespace, as a missing Secret does.
	SharedByNamespace
	// SharedByCluster causes can affect workloads of any namespace.
	SharedByCluster

	// Blocker causes keep an autoscaler from removing a node.
	Blocker
	// Need blockers say that the node's pods have no other place or none that is cheaper, or that the autoscaler requires its capacity.
	Need
	// Liftable blockers end with a change or with time. They do not lead for a node that is needed regardless.
	Liftable
	// Simulated findings depend on objects alone, so their fix has to make them disappear in a simulation.
	Simulated
	// Budgeted findings depend on the disruption budgets of a NodePool, whose fixes are simulated too.
	Budgeted
	// PoolWide blockers are settings of a NodePool that block each of its nodes.
	PoolWide
	// BlocksEviction blockers also stop a drain.
	BlocksEviction
	// ConsolidationOnly blockers do not delay the replacement of a drifted node.
	ConsolidationOnly
	// CoversAllPods findings stand for all pods of their kind on a node, although their key names only the first.
	CoversAllPods
	// Queued findings say what Karpenter will do with a node, whatever else is reported.
	Queued
	// Forecast findings bear on the size of a pool without being a fault or a lasting blocker.
	Forecast
	// Churn findings say that a pool is disrupted too often. They lead before whatever keeps its nodes.
	Churn
	// Forced findings say that a node is disrupted whatever blocks its consolidation.
	Forced
	// InPoolSummary findings add nothing to the summary of a pool, so its screen does not list them.
	InPoolSummary

	// Unpinned findings say why a container has no exclusive CPUs.
	Unpinned
	// InPlaceResize findings are about a resize of a pod that the kubelet has admitted.
	InPlaceResize
	// TooStrict mistakes make a disruption budget block more than its author meant.
	TooStrict
)

// Has reports whether the code has any of the traits.
func (c Code) Has(traits Traits) bool { return c.entry().Traits&traits != 0 }
