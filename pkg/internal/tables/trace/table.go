package trace

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var (
	pod         = []string{"Pod"}
	node        = []string{"Node"}
	claim       = []string{"NodeClaim"}
	nodeOrClaim = []string{"Node", "NodeClaim"}
	controller  = []string{"ReplicaSet", "DaemonSet", "Job"}
	statefulSet = []string{"StatefulSet"}
	deployment  = []string{"Deployment"}
	job         = []string{"Job"}
)

const (
	handler = "aws-node-termination-handler"

	inKubelet    = "kubernetes/kubernetes pkg/kubelet/"
	inController = "kubernetes/kubernetes pkg/controller/"
	inKarpenter  = "kubernetes-sigs/karpenter pkg/controllers/"
	inTerminator = inKarpenter + "node/termination/terminator/events/events.go"
	inAutoscaler = "kubernetes/autoscaler cluster-autoscaler/core/scaledown/actuation/"
	inHandler    = "aws/aws-node-termination-handler pkg/observability/k8s-events.go"
	inInterrupts = "aws/karpenter-provider-aws pkg/controllers/interruption/events/events.go"
	inConditions = "awslabs/operatorpkg status/controller.go"
)

var pattern = lazyregexp.New

// table is searched in order, and the first match counts.
var table = []Row{
	{Kinds: pod, Reasons: "Scheduled", message: pattern(` to (?P<node>\S+)$`), Role: Begins, Source: "kubernetes/kubernetes pkg/scheduler/schedule_one.go"},
	{Kinds: pod, Reasons: "Killing", message: pattern(`^Stopping container`), Role: Stops, Source: inKubelet + "kuberuntime/kuberuntime_container.go"},
	{Kinds: pod, Reasons: "NodeNotReady", Role: Fails, Source: inController + "util/node/controller_utils.go"},
	{Kinds: pod, Reasons: "Preempted", message: pattern(`\bby (?:a pod|(?:\w+ )?(?P<detail>\S+)) on node (?P<node>\S+)|$`), Role: Removes, Actor: Scheduler, Cause: Preempted,
		Source: "kubernetes/kubernetes pkg/scheduler/framework/preemption/executor.go"},
	{Kinds: pod, Reasons: "Preempting", Component: "kubelet", Role: Removes, Actor: Kubelet, Cause: Preempted, Source: inKubelet + "preemption/preemption.go"},
	{Kinds: pod, Reasons: "TaintManagerEviction", message: pattern(`^Marking for deletion`), Role: Removes, Actor: TaintManager, Cause: Tainted, Source: inController + "tainteviction/taint_eviction.go"},
	{Kinds: pod, Reasons: "Evicted", Component: "kubelet", message: pattern(`low on resource: (?P<detail>[\w-]+)|$`), Role: Attempts, Actor: Kubelet, Cause: NodePressure,
		Source: inKubelet + "eviction/eviction_manager.go"},
	{Kinds: pod, Reasons: "Evicted", message: pattern(`^Evicted pod: Forceful Termination`), Role: Removes, Actor: Karpenter, Cause: Deleted, Source: inTerminator},
	{Kinds: pod, Reasons: "Evicted", message: pattern(`^Evicted pod(?:$|: (?P<cause>\w*))`), Role: Removes, Actor: Karpenter, Cause: Unknown, Source: inTerminator},
	{Kinds: pod, Reasons: "Evicted", Component: "karpenter", Role: Removes, Actor: Karpenter, Cause: Unknown, Source: inTerminator},
	{Kinds: pod, Reasons: "Disrupted", Component: "karpenter", Role: Removes, Actor: Karpenter, Cause: Deleted, Source: inTerminator},
	{Kinds: pod, Reasons: "ScaleDown", Component: "cluster-autoscaler", Role: Attempts, Actor: ClusterAutoscaler, Cause: ScaleDown, Source: inAutoscaler + "drain.go"},
	{Kinds: pod, Reasons: "ScaleDownFailed", Component: "cluster-autoscaler", Role: Cancels, Actor: ClusterAutoscaler, Source: inAutoscaler + "drain.go"},
	{Kinds: pod, Reasons: "EvictedByVPA", Role: Removes, Actor: VPA, Cause: Resized, Source: "kubernetes/autoscaler vertical-pod-autoscaler/pkg/updater/restriction/pods_eviction_restriction.go"},
	{Kinds: pod, Reasons: "EvictionFailed", Action: "Descheduled", Role: Cancels, Actor: Descheduler, Source: "kubernetes-sigs/descheduler pkg/descheduler/evictions/evictions.go"},
	{Kinds: pod, Action: "Descheduled", message: pattern(`from (?P<node>\S+) node|$`), Role: Removes, Actor: Descheduler, Cause: Descheduled, Source: "kubernetes-sigs/descheduler pkg/descheduler/evictions/evictions.go"},
	{Kinds: pod, Reasons: "Descheduled", Role: Removes, Actor: Descheduler, Cause: Descheduled, Source: "kubernetes-sigs/descheduler pkg/descheduler/evictions/evictions.go, before 0.25"},
	{Kinds: pod, Reasons: "PodEviction", Component: handler, message: pattern(`\(node (?P<node>[^\s)]+)\)|$`), Role: Attempts, Actor: TerminationHandler, Cause: Drained,
		Source: "aws/aws-node-termination-handler pkg/node/node.go"},

	{Kinds: controller, Reasons: "SuccessfulCreate", message: pattern(`Created pod: (?P<pod>\S+)`), Role: Creates, Source: inController + "controller_utils.go"},
	{Kinds: controller, Reasons: "SuccessfulDelete", message: pattern(`Deleted pod: (?P<pod>\S+)`), Role: Deletes, Source: inController + "controller_utils.go"},
	{Kinds: controller, Reasons: "FailedDaemonPod SucceededDaemonPod", message: pattern(`daemon pod \S+/(?P<pod>\S+)`), Role: Recreates, Source: inController + "daemon/daemon_controller.go"},
	{Kinds: statefulSet, Reasons: "SuccessfulCreate", message: pattern(`(?i)create Pod (?P<pod>\S+) in`), Role: Creates, Source: inController + "statefulset/stateful_pod_control.go"},
	{Kinds: statefulSet, Reasons: "SuccessfulDelete", message: pattern(`(?i)delete Pod (?P<pod>\S+) in`), Role: Deletes, Source: inController + "statefulset/stateful_pod_control.go"},
	{Kinds: statefulSet, Reasons: "RecreatingFailedPod RecreatingTerminatedPod", message: pattern(` Pod (?P<pod>\S+)$`), Role: Recreates, Source: inController + "statefulset/stateful_set_control.go"},
	{Kinds: deployment, Reasons: "ScalingReplicaSet", message: pattern(`Scaled up replica set (?P<set>\S+)`), Role: ScalesUp, Source: inController + "deployment/sync.go"},
	{Kinds: deployment, Reasons: "ScalingReplicaSet", message: pattern(`Scaled down replica set (?P<set>\S+)(?: from \d+)? to (?P<size>\d+)`), Role: ScalesDown, Source: inController + "deployment/sync.go"},
	{Kinds: []string{HPA}, Reasons: "SuccessfulRescale", message: pattern(`New size: (?P<size>\d+)`), Role: Rescales, Actor: HPA, Source: inController + "podautoscaler/horizontal.go"},
	{Kinds: job, Reasons: "DeadlineExceeded", Role: Ends, Cause: DeadlineExceeded, Source: inController + "job/job_controller.go"},
	{Kinds: job, Reasons: "BackoffLimitExceeded", Role: Ends, Cause: BackoffLimitExceeded, Source: inController + "job/job_controller.go"},
	{Kinds: job, Reasons: "PodFailurePolicy", Role: Ends, Cause: PodFailurePolicy, Source: inController + "job/job_controller.go"},
	{Kinds: job, Reasons: "Suspended", Role: Ends, Cause: Suspended, Source: inController + "job/job_controller.go"},
	{Kinds: job, Reasons: "Completed", Role: Ends, Cause: Completed, Source: inController + "job/job_controller.go"},

	// Older versions of Karpenter append their decision to the reason, as in "Underutilized/Delete".
	{Kinds: nodeOrClaim, Reasons: "DisruptionTerminating", message: pattern(`: (?P<cause>\w+)|$`), Role: Removes, Actor: Karpenter, Cause: Unknown, Source: inKarpenter + "disruption/events/events.go"},
	{Kinds: nodeOrClaim, Reasons: "SpotInterrupted TerminatingOnInterruption", message: pattern(`^(?P<detail>Spot)|$`), Role: Removes, Actor: Karpenter, Cause: Interrupted, Source: inInterrupts},
	{Kinds: nodeOrClaim, Reasons: "SpotRebalanceRecommendation", Role: Warns, Cause: Rebalanced, Source: inInterrupts},
	{Kinds: nodeOrClaim, Reasons: "FailedDraining TerminationGracePeriodExpiring", Role: Terminates, Actor: Karpenter, Source: inTerminator},
	{Kinds: claim, Reasons: "Drained InstanceTerminating", Role: Terminates, Actor: Karpenter, Source: inConditions},
	{Kinds: claim, Reasons: "DisruptionLaunching", message: pattern(`: (?P<cause>\w+)|$`), Role: Begins, Cause: Deleted, Source: inKarpenter + "disruption/events/events.go"},
	{Kinds: claim, Reasons: "Launched Registered Initialized", message: pattern(`-> True`), Role: Begins, Source: inConditions},
	{Kinds: claim, Reasons: "ConsolidationCandidate", message: pattern(`\[(?P<node>[^\s\],]+)\]`), Role: Names, Source: inKarpenter + "disruption/events/events.go"},
	{Kinds: node, Reasons: "ScaleDown", Component: "cluster-autoscaler", Role: Removes, Actor: ClusterAutoscaler, Cause: ScaleDown, Source: inAutoscaler + "actuator.go"},
	{Kinds: node, Reasons: "ScaleDownFailed", Component: "cluster-autoscaler", Role: Cancels, Actor: ClusterAutoscaler, Source: inAutoscaler + "delete_in_batch.go"},
	{Kinds: node, Reasons: "SpotInterruption ScheduledEvent", Component: handler, message: pattern(`^(?P<detail>Spot)|$`), Role: Removes, Actor: TerminationHandler, Cause: Interrupted, Source: inHandler},
	{Kinds: node, Reasons: "RebalanceRecommendation", Component: handler, Role: Warns, Actor: TerminationHandler, Cause: Rebalanced, Source: inHandler},
	{Kinds: node, Reasons: "PreDrain Cordon CordonAndDrain SQSTermination ASGLifecycle", Component: handler, Role: Cordons, Actor: TerminationHandler, Source: inHandler},
	{Kinds: node, Reasons: "Drain", Component: "upgrader", Role: Removes, Actor: AKS, Cause: Upgraded, Source: "the AKS documentation, View upgrade events"},
	{Kinds: node, Reasons: "Drain", message: pattern(`^Draining node to update config`), Role: Removes, Actor: MachineConfig, Cause: Upgraded, Source: "openshift/machine-config-operator pkg/daemon/drain.go"},
	{Kinds: node, Reasons: "Shutdown", message: pattern(`detected shutdown event`), Role: Removes, Actor: Kubelet, Cause: Shutdown, Source: inKubelet + "nodeshutdown/nodeshutdown_manager_linux.go"},
	{Kinds: node, Reasons: "NodeNotSchedulable", Role: Cordons, Source: inKubelet + "kubelet_node_status.go"},
	{Kinds: node, Reasons: "NodeSchedulable", Role: Cancels, Source: inKubelet + "kubelet_node_status.go"},
	{Kinds: node, Reasons: "Rebooted", Role: Reboots, Source: inKubelet + "nodestatus/setters.go"},
	{Kinds: node, Reasons: "NodeNotReady", Role: Fails, Source: inController + "nodelifecycle/node_lifecycle_controller.go"},
	{Kinds: node, Reasons: "NodeReady", Role: Recovers, Source: inKubelet + "nodestatus/setters.go"},
	{Kinds: node, Reasons: "DeletingNode", Role: Vanishes, Actor: CloudController, Cause: NodeLost, Source: "kubernetes/cloud-provider controllers/nodelifecycle/node_lifecycle_controller.go"},
	{Kinds: node, Reasons: "RemovingNode", Role: Vanishes, Cause: NodeDeleted, Source: inController + "nodelifecycle/node_lifecycle_controller.go"},
	{Kinds: node, message: pattern(`Type: (?:Ready|(?P<detail>\w+Ready)), Status: True -> (?:False|Unknown)`), Role: Fails, Source: inConditions},
	{Kinds: node, message: pattern(`Type: (?:Ready|(?P<detail>\w+Ready)), Status: \w+ -> True`), Role: Recovers, Source: inConditions},
}

// Taint is what a node's taint shows. History has only these traces of a node.
type Taint struct {
	key, value string // an empty value matches any
	Role       Role
	Actor      string
	Cause      report.Reason
	Source     string
}

// Keys that name an actor which writes no events.
const (
	// EKSNodeGroup is a label of a managed node group's nodes, and a taint of the old ones during an upgrade.
	EKSNodeGroup = "eks.amazonaws.com/nodegroup"
	// KuredReboot is the annotation with the time at which kured last found that a node needs a reboot.
	KuredReboot = "weave.works/kured-most-recent-reboot-needed"
)

const handlerTaints = "aws/aws-node-termination-handler pkg/node/node.go"

var taints = []Taint{
	{"karpenter.sh/disrupted", "", Removes, Karpenter, Unknown, "kubernetes-sigs/karpenter pkg/apis/v1/taints.go"},
	{"karpenter.sh/disruption", "", Removes, Karpenter, Unknown, "kubernetes-sigs/karpenter pkg/apis/v1beta1/taints.go"},
	{"ToBeDeletedByClusterAutoscaler", "", Removes, ClusterAutoscaler, ScaleDown, "kubernetes/autoscaler cluster-autoscaler/utils/taints/taints.go"},
	{handler + "/spot-itn", "", Removes, TerminationHandler, Interrupted, handlerTaints},
	{handler + "/scheduled-maintenance", "", Removes, TerminationHandler, Interrupted, handlerTaints},
	{handler + "/rebalance-recommendation", "", Removes, TerminationHandler, Rebalanced, handlerTaints},
	{handler + "/asg-lifecycle-termination", "", Removes, TerminationHandler, Drained, handlerTaints},
	{EKSNodeGroup, "unschedulable", Cordons, EKS, Upgraded, "the EKS user guide, managed node update behavior"},
	{"node.kubernetes.io/unschedulable", "", Cordons, "", Drained, inController + "nodelifecycle/node_lifecycle_controller.go"},
	{"node.cloudprovider.kubernetes.io/shutdown", "", Fails, "", Shutdown, "kubernetes/cloud-provider controllers/nodelifecycle/node_lifecycle_controller.go"},
	{"node.kubernetes.io/unreachable", "", Fails, "", NodeLost, inController + "nodelifecycle/node_lifecycle_controller.go"},
	{"node.kubernetes.io/not-ready", "", Fails, "", NodeLost, inController + "nodelifecycle/node_lifecycle_controller.go"},
}

// OfTaint returns what a taint shows, or false. Of several taints, the one with the lowest rank says most.
func OfTaint(key, value string) (t Taint, rank int, ok bool) {
	rank = slices.IndexFunc(taints, func(t Taint) bool { return t.key == key && (t.value == "" || t.value == value) })
	if rank < 0 {
		return Taint{}, 0, false
	}
	return taints[rank], rank, true
}
