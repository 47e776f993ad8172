package trace

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Actors. A workload's controller is named by the workload's kind.
const (
	Karpenter          = "Karpenter"
	ClusterAutoscaler  = "ClusterAutoscaler"
	Scheduler          = "Scheduler"
	Kubelet            = "Kubelet"
	TaintManager       = "TaintManager"
	DeviceTaintManager = "DeviceTaintManager"
	CloudController    = "CloudController"
	Descheduler        = "Descheduler"
	VPA                = "VerticalPodAutoscaler"
	HPA                = "HorizontalPodAutoscaler"
	KEDA               = "KEDA"
	Reloader           = "Reloader"
	TerminationHandler = "TerminationHandler"
	Kured              = "Kured"
	EKS                = "EKS"
	AKS                = "AKS"
	MachineConfig      = "MachineConfigOperator"
)

// Actor describes a component that removes pods or nodes.
type Actor struct {
	// Name is for a sentence.
	Name string
	// Condition is the reason of the DisruptionTarget condition that its pods get. If it is set, the answer about a deleted pod is a
	// warning with this reason and this Key.
	Condition report.Reason
	Key       string
}

// Actors has every actor but the controllers of workloads.
var Actors = map[string]Actor{
	Karpenter:          {"Karpenter", ByEvictionAPI, "karpenter"},
	ClusterAutoscaler:  {"Cluster Autoscaler", ByEvictionAPI, "cluster-autoscaler"},
	Scheduler:          {"the scheduler", "PreemptionByScheduler", ""},
	Kubelet:            {"the kubelet", "TerminationByKubelet", "kubelet"},
	TaintManager:       {"the taint manager", "DeletionByTaintManager", ""},
	DeviceTaintManager: {"the device taint manager", "DeletionByDeviceTaintManager", ""},
	Descheduler:        {"the descheduler", ByEvictionAPI, "Descheduled"},
	VPA:                {"the VPA", ByEvictionAPI, "EvictedByVPA"},
	CloudController:    {Name: "the cloud controller"},
	HPA:                {Name: "the HPA"},
	KEDA:               {Name: "KEDA"},
	Reloader:           {Name: "Reloader"},
	TerminationHandler: {Name: "the termination handler"},
	Kured:              {Name: "kured"},
	EKS:                {Name: "EKS"},
	AKS:                {Name: "AKS"},
	MachineConfig:      {Name: "the Machine Config Operator"},
}

// ScaledJob is KEDA's kind that creates Jobs, and ScaledJobs its resource.
const (
	ScaledJob  = "ScaledJob"
	ScaledJobs = "scaledjobs.keda.sh"
)

// ByEvictionAPI is the reason of the DisruptionTarget condition of a pod that any client has evicted.
const ByEvictionAPI = "EvictionByEvictionAPI"

var (
	pod         = []string{"Pod"}
	node        = []string{"Node"}
	claim       = []string{"NodeClaim"}
	nodeOrClaim = []string{"Node", "NodeClaim"}
	controller  = []string{"ReplicaSet", "ReplicationController", "DaemonSet", "Job"}
	statefulSet = []string{"StatefulSet"}
	deployment  = []string{"Deployment", "Rollout"}
	revised     = []string{"Deployment", "Rollout", "StatefulSet", "DaemonSet"}
	job         = []string{"Job"}

	condition = []string{inCondition}
	status    = []string{inStatus}
	// The kubelet writes one message to the event, the status and the condition.
	podOrStatus = []string{"Pod", inStatus}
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
	inScaling    = inController + "deployment/sync.go, and argoproj/argo-rollouts utils/conditions/conditions.go"
	inAzure      = "Azure/karpenter-provider-azure pkg/cloudprovider/cloudprovider.go"

	// scaledSet has the old size after the new one before Kubernetes 1.32.
	scaledSet = `(?:replica set|ReplicaSet) (?P<set>\S+)(?: \(revision \d+\))?(?: from (?P<from>\d+))? to (?P<size>\d+)(?: from (?P<from>\d+))?`
)

var pattern = lazyregexp.New

// Messages of the kubelet's evictions.
const (
	lowOnResource = `low on resource: (?P<detail>[\w-]+)`
	overLimit     = `^Usage of EmptyDir volume "(?P<detail>[^"]+)"|exceeded its local ephemeral storage limit|^Pod ephemeral local storage usage exceeds`
)

// table is searched in order, and the first match counts.
var table = []Row{
	{Kinds: pod, Reasons: "Scheduled", message: pattern(` to (?P<node>\S+)$`), Role: Begins, Source: "kubernetes/kubernetes pkg/scheduler/schedule_one.go"},
	{Kinds: pod, Reasons: "Killing", message: pattern(`^Stopping container`), Role: Stops, Source: inKubelet + "kuberuntime/kuberuntime_container.go"},
	{Kinds: pod, Reasons: "NodeNotReady", Role: Fails, Source: inController + "util/node/controller_utils.go"},
	{Kinds: pod, Reasons: "Preempted", message: pattern(`\bby (?:a pod|(?:\w+ )?(?P<detail>\S+)) on node (?P<node>\S+)|$`), Role: Removes, Actor: Scheduler, Cause: Preempted,
		Source: "kubernetes/kubernetes pkg/scheduler/framework/preemption/executor.go"},
	{Kinds: pod, Reasons: "Preempting", Component: "kubelet", Role: Removes, Actor: Kubelet, Cause: Preempted, Source: inKubelet + "preemption/preemption.go"},
	{Kinds: pod, Reasons: "TaintManagerEviction", message: pattern(`^Marking for deletion`), Role: Removes, Actor: TaintManager, Cause: Tainted, Source: inController + "tainteviction/taint_eviction.go"},
	{Kinds: pod, Reasons: "DeviceTaintManagerEviction", message: pattern(`^Marking for deletion`), Role: Removes, Actor: DeviceTaintManager, Cause: DeviceTainted,
		Source: inController + "devicetainteviction/device_taint_eviction.go"},
	{Kinds: pod, Reasons: "UnexpectedAdmissionError TopologyAffinityError SMTAlignmentError NodeAffinity OutOfcpu OutOfmemory OutOfpods", Role: Ends, Actor: Kubelet, Cause: Rejected,
		Source: inKubelet + "kubelet.go"},
	{Kinds: podOrStatus, Reasons: "Evicted", message: pattern(overLimit), Role: Attempts, Actor: Kubelet, Cause: StorageLimit, Source: inKubelet + "eviction/helpers.go"},
	{Kinds: pod, Reasons: "Evicted", Component: "kubelet", message: pattern(lowOnResource + `|$`), Role: Attempts, Actor: Kubelet, Cause: NodePressure,
		Source: inKubelet + "eviction/eviction_manager.go"},
	{Kinds: pod, Reasons: "Evicted", message: pattern(`^Evicted pod: Forceful Termination`), Role: Removes, Actor: Karpenter, Cause: Deleted, Source: inTerminator},
	{Kinds: pod, Reasons: "Evicted", message: pattern(`^Evicted pod(?:$|: (?P<cause>\w*))`), Role: Removes, Actor: Karpenter, Cause: Unknown, Source: inTerminator},
	{Kinds: pod, Reasons: "Evicted", Component: karpenterSources, Role: Removes, Actor: Karpenter, Cause: Unknown, Source: inTerminator},
	{Kinds: pod, Reasons: "Disrupted", Component: karpenterSources, Role: Removes, Actor: Karpenter, Cause: Deleted, Source: inTerminator},
	{Kinds: pod, Reasons: "ScaleDown", Component: "cluster-autoscaler", Role: Attempts, Actor: ClusterAutoscaler, Cause: ScaleDown, Source: inAutoscaler + "drain.go"},
	{Kinds: pod, Reasons: "ScaleDown", message: pattern(`^deleting pod for node scale down`), Role: Attempts, Actor: ClusterAutoscaler, Cause: ScaleDown, Source: inAutoscaler + "drain.go"},
	{Kinds: pod, Reasons: "ScaleDownFailed", Role: Cancels, Actor: ClusterAutoscaler, Source: inAutoscaler + "drain.go"},
	{Kinds: pod, Reasons: "EvictedByVPA", Role: Removes, Actor: VPA, Cause: Resized, Source: "kubernetes/autoscaler vertical-pod-autoscaler/pkg/updater/restriction/pods_eviction_restriction.go"},
	{Kinds: pod, Reasons: "EvictionFailed", Action: "Descheduled", Role: Cancels, Actor: Descheduler, Source: "kubernetes-sigs/descheduler pkg/descheduler/evictions/evictions.go"},
	{Kinds: pod, Action: "Descheduled", message: pattern(`from (?P<node>\S+) node|$`), Role: Removes, Actor: Descheduler, Cause: Descheduled, Source: "kubernetes-sigs/descheduler pkg/descheduler/evictions/evictions.go"},
	{Kinds: pod, message: pattern(`^pod eviction from (?P<node>\S+) node by sigs.k8s.io/descheduler$`), Role: Removes, Actor: Descheduler, Cause: Descheduled,
		Source: "kubernetes-sigs/descheduler pkg/descheduler/evictions/evictions.go; kubectl prints no action"},
	{Kinds: pod, Reasons: "Descheduled", Role: Removes, Actor: Descheduler, Cause: Descheduled, Source: "kubernetes-sigs/descheduler pkg/descheduler/evictions/evictions.go, before 0.25"},
	{Kinds: pod, Reasons: "PodEviction", Component: handler, message: pattern(`\(node (?P<node>[^\s)]+)\)|$`), Role: Attempts, Actor: TerminationHandler, Cause: Drained,
		Source: "aws/aws-node-termination-handler pkg/node/node.go"},

	{Kinds: condition, Reasons: "PreemptionByScheduler", Role: Removes, Actor: Scheduler, Cause: Preempted, Source: "kubernetes/kubernetes pkg/scheduler/framework/preemption/executor.go"},
	{Kinds: condition, Reasons: "DeletionByTaintManager", Role: Removes, Actor: TaintManager, Cause: Tainted, Source: inController + "tainteviction/taint_eviction.go"},
	{Kinds: condition, Reasons: "DeletionByDeviceTaintManager", Role: Removes, Actor: DeviceTaintManager, Cause: DeviceTainted, Source: inController + "devicetainteviction/device_taint_eviction.go"},
	{Kinds: condition, Reasons: ByEvictionAPI, Role: Removes, Cause: Evicted, Source: "kubernetes/kubernetes pkg/registry/core/pod/storage/eviction.go"},
	{Kinds: condition, Reasons: "DeletionByPodGC", Role: Removes, Cause: NodeDeleted, Source: inController + "podgc/gc_controller.go"},
	{Kinds: condition, Reasons: "TerminationByKubelet", message: pattern(lowOnResource), Role: Removes, Actor: Kubelet, Cause: NodePressure, Source: inKubelet + "eviction/eviction_manager.go"},
	{Kinds: condition, Reasons: "TerminationByKubelet", message: pattern(`node shutdown`), Role: Removes, Actor: Kubelet, Cause: Shutdown, Source: inKubelet + "nodeshutdown/nodeshutdown_manager.go"},
	{Kinds: condition, Reasons: "TerminationByKubelet", Role: Removes, Actor: Kubelet, Cause: Terminated, Source: inKubelet + "preemption/preemption.go"},
	{Kinds: status, Reasons: "Evicted", message: pattern(lowOnResource + `|$`), Role: Removes, Actor: Kubelet, Cause: NodePressure, Source: inKubelet + "eviction/eviction_manager.go"},
	{Kinds: status, Reasons: "Terminated Shutdown", Role: Removes, Actor: Kubelet, Cause: Shutdown, Source: inKubelet + "nodeshutdown/nodeshutdown_manager.go; Shutdown before 1.22"},
	{Kinds: status, Reasons: "NodeShutdown", Role: Ends, Actor: Kubelet, Cause: Shutdown, Source: inKubelet + "nodeshutdown/nodeshutdown_manager.go"},
	{Kinds: status, Reasons: "Preempting Preempted", Role: Removes, Actor: Kubelet, Cause: Preempted, Source: inKubelet + "preemption/preemption.go"},
	{Kinds: status, Reasons: "NodeLost", Role: Removes, Cause: NodeLost, detail: NotReady, Source: inController + "util/node/controller_utils.go"},
	{Kinds: status, Reasons: "DeadlineExceeded", Role: Removes, Actor: Kubelet, Cause: DeadlineExceeded, Source: inKubelet + "active_deadline.go"},

	{Kinds: controller, Reasons: "SuccessfulCreate", message: pattern(`Created pod: (?P<pod>\S+)`), Role: Creates, Source: inController + "controller_utils.go"},
	{Kinds: controller, Reasons: "SuccessfulDelete", message: pattern(`Deleted pod: (?P<pod>\S+)`), Role: Deletes, Source: inController + "controller_utils.go"},
	{Kinds: controller, Reasons: "FailedDaemonPod SucceededDaemonPod", message: pattern(`daemon pod \S+/(?P<pod>\S+)`), Role: Recreates, Source: inController + "daemon/daemon_controller.go"},
	{Kinds: statefulSet, Reasons: "SuccessfulCreate", message: pattern(`(?i)create Pod (?P<pod>\S+) in`), Role: Creates, Source: inController + "statefulset/stateful_pod_control.go"},
	{Kinds: statefulSet, Reasons: "SuccessfulDelete", message: pattern(`(?i)delete Pod (?P<pod>\S+) in`), Role: Deletes, Source: inController + "statefulset/stateful_pod_control.go"},
	{Kinds: statefulSet, Reasons: "RecreatingFailedPod RecreatingTerminatedPod", message: pattern(` Pod (?P<pod>\S+)$`), Role: Recreates, Source: inController + "statefulset/stateful_set_control.go, before 1.30"},
	{Kinds: deployment, Reasons: "ScalingReplicaSet", message: pattern(`Scaled up ` + scaledSet), Role: ScalesUp, Source: inScaling},
	{Kinds: deployment, Reasons: "ScalingReplicaSet", message: pattern(`Scaled down ` + scaledSet), Role: ScalesDown, Source: inScaling},
	{Kinds: revised, Reasons: "Reloaded", message: pattern(`Changes detected in '(?P<detail>[^']+' of type '\w+)'`), Role: Revises, Actor: Reloader, Source: "stakater/Reloader internal/pkg/handler/upgrade.go"},
	{Kinds: []string{HPA}, Reasons: "SuccessfulRescale", message: pattern(`New size: (?P<size>\d+)(?:; reason: (?P<detail>.+))?`), Role: Rescales, Actor: HPA, Source: inController + "podautoscaler/horizontal.go"},
	{Kinds: []string{"ScaledObject"}, Reasons: "KEDAScaleTargetDeactivated", message: pattern(`^Deactivated (?:\S+\.)?(?P<kind>\w+) [^\s/]+/(?P<name>\S+) from \d+ to (?P<size>\d+)`), Role: Rescales, Actor: KEDA,
		detail: "no trigger was active for its cooldownPeriod", Source: "kedacore/keda pkg/scaling/executor/scale_scaledobjects.go"},
	{Kinds: []string{"CronJob"}, Reasons: "SuccessfulDelete", message: pattern(`Deleted job (?P<name>\S+)`), Role: DeletesJob, Source: inController + "cronjob/cronjob_controllerv2.go"},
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
	{Kinds: node, Reasons: "RebalanceRecommendation", Component: handler, message: pattern(`^Rebalance recommendation event received`), Role: Warns, Actor: TerminationHandler, Cause: Rebalanced,
		detail: QueueMode, Source: "aws/aws-node-termination-handler pkg/monitor/sqsevent/rebalance-recommendation-event.go"},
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
	{Kinds: node, message: pattern(`Type: PreemptionScheduled, Status: (?:\w+ -> )?True(?:,|$)`), Role: Condemns, Cause: Interrupted, detail: Spot, Source: inAzure},
	{Kinds: node, message: pattern(`Type: kubernetes.azure.com/(?P<detail>NodeHealthy), Status: (?:\w+ -> )?False(?:,|$)`), Role: Condemns, Cause: Unhealthy, Source: inAzure},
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
	// KuredWaits is the annotation that a node has from then until its reboot is over.
	KuredWaits = "weave.works/kured-reboot-in-progress"
)

const handlerTaints = "aws/aws-node-termination-handler pkg/node/node.go"

var taints = []Taint{
	{"karpenter.sh/disrupted", "", Removes, Karpenter, Unknown, "kubernetes-sigs/karpenter pkg/apis/v1/taints.go"},
	{"karpenter.sh/disruption", "", Removes, Karpenter, Unknown, "kubernetes-sigs/karpenter pkg/apis/v1beta1/taints.go"},
	{"karpenter.sh/rebooting", "", Removes, Karpenter, Rebooted, "kubernetes-sigs/karpenter pkg/apis/v1/taints.go"},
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

// OfTaint returns what a node taint indicates about a removal. Among several taints, the one with the lowest rank is the most specific.
func OfTaint(key, value string) (t Taint, rank int, ok bool) {
	rank = slices.IndexFunc(taints, func(t Taint) bool { return t.key == key && (t.value == "" || t.value == value) })
	if rank < 0 {
		return Taint{}, 0, false
	}
	return taints[rank], rank, true
}

// templateWriters are the tools that start a rollout by an annotation of the pod template. A key may be a prefix.
var templateWriters = []struct{ key, tool string }{
	{ReloadedFrom, "Reloader"},
	{"kubectl.kubernetes.io/restartedAt", "kubectl rollout restart"},
	{"checksum/", "a chart's checksum annotation"},
	{"wave.pusher.com/config-hash", "Wave"},
	{"keel.sh/update-time", "Keel"},
	{"vso.secrets.hashicorp.com/restartedAt", "the Vault Secrets Operator"},
}

// ReloadedFrom is the annotation in which Reloader names the ConfigMap or Secret that changed.
const ReloadedFrom = "reloader.stakater.com/last-reloaded-from"

// WriterOf returns the tool that writes an annotation of a pod template, or "".
func WriterOf(annotation string) string {
	for _, writer := range templateWriters {
		if strings.HasPrefix(annotation, writer.key) {
			return writer.tool
		}
	}
	return ""
}
