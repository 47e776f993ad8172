package termination

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// An eviction terminates a pod before its replacement exists. Two replicas and a PodDisruptionBudget keep one available.
const (
	keepAvailable = "To stay available during evictions, run at least two replicas with a PodDisruptionBudget."
	spread        = "To stay available, run at least two replicas on different nodes."
)

// preventions say what would have prevented the removal of a pod and what that costs, or that nothing does.
var preventions = map[report.Reason][]string{
	trace.Expired:      {"No disruption budget stops expiration. Raise the NodePool's expireAfter to make it rarer, which keeps older nodes. " + keepAvailable},
	trace.Interrupted:  {"Nothing stops an interruption, not even a PodDisruptionBudget. " + spread, "If the node was a spot instance, require on-demand nodes, which cost more."},
	trace.Unhealthy:    {"No PodDisruptionBudget stops node repair. Find out why the node failed. " + spread},
	trace.Deleted:      {"No disruption budget keeps such a node. " + keepAvailable},
	trace.Rebalanced:   {"Set enableRebalanceDraining: false in aws-node-termination-handler. Pods then leave only at the interruption notice, with two minutes to stop."},
	trace.Drained:      {"A PodDisruptionBudget slows a drain, and nothing else stops one. " + keepAvailable},
	trace.Rebooted:     {"A reboot needs the drain. " + keepAvailable},
	trace.Upgraded:     {"An upgrade needs the drain. " + keepAvailable},
	trace.Shutdown:     {"Nothing in Kubernetes stops a shutdown; the cloud provider's log shows who requested it. " + spread},
	trace.NodeLost:     {"No PodDisruptionBudget stops the loss of a node; the cloud provider's log shows what ended its instance. " + spread},
	trace.NodeDeleted:  {"Drain a node before it is deleted: a deletion ignores PodDisruptionBudgets. The API server's audit log shows who deleted it."},
	trace.Preempted:    {"Set a higher priorityClassName in the pod template, so that other pods are preempted instead. A PodDisruptionBudget does not reliably stop preemption.", "Add capacity, so that both pods fit."},
	trace.Tainted:      {"Find out why the node had the taint. A PodDisruptionBudget does not stop this deletion.", "Tolerate the taint for longer, which delays the replacement of a pod on a failed node."},
	trace.NodePressure: {"Set requests in the pod template that cover the pod's usage, so that other pods are evicted first. A PodDisruptionBudget does not stop the kubelet."},
	trace.Descheduled:  {keepAvailable, "Exclude the workload in the descheduler's policy, which leaves its pods where they are."},
	trace.Resized:      {keepAvailable, "Set the VerticalPodAutoscaler's updateMode to Initial, so that only new pods get new requests."},

	trace.DeadlineExceeded:     {"Raise spec.activeDeadlineSeconds where the Job is defined, or make it finish sooner, and run it again."},
	trace.BackoffLimitExceeded: {"Find out why the pods failed, and run the Job again. With restartPolicy: Never, failed pods and their logs are kept."},
	trace.PodFailurePolicy:     {"Find out why the pod failed: a rule of spec.podFailurePolicy ended the Job for it."},
	trace.Suspended:            {"Set spec.suspend to false to resume the Job, unless a queue such as Kueue manages that field."},
}

// prevention is the fix for the cause of a pod's removal. It is for the workload, because the pod is gone.
func prevention(log *removals.Log, r removals.Record) []check.Remedy {
	var out []check.Remedy
	for i, text := range preventions[r.Cause] {
		out = append(out, check.Remedy{Summary: text, Alternative: i > 0})
	}
	switch voluntary := r.Actor == trace.Karpenter && len(out) == 0; {
	case pastDeadline(r):
		return []check.Remedy{{Summary: "Raise the NodePool's terminationGracePeriod, or make the pod finish sooner. At that deadline, no PodDisruptionBudget or annotation keeps a pod."}}
	case voluntary && r.Cause != trace.Unknown:
		return []check.Remedy{{Summary: keepAvailable}, pin(r, "karpenter.sh/do-not-disrupt", "true", "consolidation and drift")}
	case voluntary:
		return []check.Remedy{{Summary: keepAvailable}}
	case r.Cause == trace.ScaleDown:
		return []check.Remedy{{Summary: keepAvailable}, pin(r, "cluster-autoscaler.kubernetes.io/safe-to-evict", "false", "scale-down")}
	case r.Actor == trace.HPA:
		return []check.Remedy{check.NoChange("No change is needed: the load fell."), check.Instead("To keep more pods, raise the HPA's minReplicas or its scale-down stabilization window.")}
	case r.Cause == trace.Rollout:
		return []check.Remedy{check.NoChange("No change is needed: a rollout replaces every pod.")}
	case r.Cause == trace.ScaledIn, r.Cause == trace.DeletedByOwner:
		return []check.Remedy{check.NoChange("No change is needed if that was intended. The API server's audit log shows who changed the workload.")}
	case len(out) == 0:
		return []check.Remedy{auditLog(r)}
	case r.Cause == trace.Drained && r.Actor == "":
		out[0].Summary += " The API server's audit log shows who cordoned the node."
	case (r.Cause == trace.Tainted || r.Cause == trace.NodePressure) && log.HasNode(r.Node):
		out[0].Steps = change.ExplainNode(r.Node)
	}
	return out
}

// pastDeadline reports whether Karpenter deleted a pod at the node's terminationGracePeriod. Node repair sets a deadline of its own.
func pastDeadline(r removals.Record) bool {
	mayBeRepair := r.Cause == trace.Unhealthy || r.Cause == trace.Deleted
	return r.Own != nil && r.Own.Event.Reason == "Disrupted" && !mayBeRepair && r.Cause != trace.Interrupted
}

// pin is the annotation that keeps an autoscaler from evicting a workload's pods.
func pin(r removals.Record, key, value, blocks string) check.Remedy {
	where := "the pod template"
	if r.Workload.Name != "" {
		where += " of " + r.Workload.Kind + " " + r.Workload.Name
	}
	return check.Instead(fmt.Sprintf("To prevent the eviction, annotate %s with %s: %q. That blocks %s of its nodes.", where, key, value, blocks))
}

func auditLog(r removals.Record) check.Remedy {
	request := "delete request"
	if r.Subject.Kind == "Pod" {
		request = "delete or eviction request"
	}
	return check.Remedy{Summary: fmt.Sprintf("Search the API server's audit log for the %s of %s %s, which has the user.", request, strings.ToLower(r.Subject.Kind), check.Cut(r.Subject.Name, 253))}
}

// nodeAdvice is the next step for a node that is gone.
func nodeAdvice(r removals.Record) []check.Remedy {
	explainPool := func(summary string) []check.Remedy {
		remedy := check.Remedy{Summary: summary}
		if r.Pool != "" {
			remedy.Steps = change.Plugin("explain", "nodepool", r.Pool)
		}
		return []check.Remedy{remedy}
	}
	switch r.Cause {
	case trace.Underutilized, trace.Empty:
		return explainPool("If that happens too often, raise the NodePool's consolidateAfter or limit it with a disruption budget. Both keep unneeded nodes for longer.")
	case trace.Drifted:
		return explainPool("A disruption budget for Drifted sets when nodes are replaced, and delays their updates.")
	case trace.Expired:
		return explainPool("No disruption budget stops expiration. Raise the NodePool's expireAfter to make it rarer, which keeps older nodes.")
	case trace.ScaleDown:
		return []check.Remedy{{Summary: "If that happens too often, raise --scale-down-unneeded-time, which keeps unneeded nodes for longer."}}
	case trace.Interrupted:
		return []check.Remedy{{Summary: "Nothing stops an interruption. More instance types make spot interruptions rarer, and on-demand nodes avoid them at a higher price."}}
	case trace.Unhealthy:
		return []check.Remedy{{Summary: "Find out why the node failed. Without node repair, it would have kept its pods in that state."}}
	case trace.Upgraded, trace.Rebooted:
		return []check.Remedy{check.NoChange("No change is needed. PodDisruptionBudgets keep workloads available during such a drain.")}
	case trace.Shutdown, trace.NodeLost:
		return []check.Remedy{{Summary: "The cloud provider's log shows who or what ended the instance. Nothing in Kubernetes prevents that."}}
	case trace.Rebalanced:
		return []check.Remedy{{Summary: preventions[r.Cause][0]}}
	}
	return []check.Remedy{auditLog(r)}
}

// missingFigure says which traces were not read.
func missingFigure(r removals.Record) []report.Figure {
	if r.Unread == "" {
		return nil
	}
	return []report.Figure{{Name: "missing", Text: check.Clip(r.Unread)}}
}

// logOf has the removals up to the moment of a question.
func logOf(n *facts.Node) *removals.Log { return removals.Read(n.Snap, n.At) }
