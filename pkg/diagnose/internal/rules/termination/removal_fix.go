package termination

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	spread         = "To stay available, run at least two replicas on different nodes."
	ignoresBudgets = "No disruption budget stops expiration."
	raiseExpiry    = "Raise the NodePool's expireAfter to make expiration rarer, which keeps older nodes."
)

// preventions are for the causes that nothing prevents, or whose fix needs a value that only the user knows.
var preventions = map[report.Reason][]string{
	trace.Unhealthy:    {"No PodDisruptionBudget stops node repair. Find out why the node failed. " + spread},
	trace.Rebalanced:   {"Set enableRebalanceDraining: false in aws-node-termination-handler. Pods then leave only at the interruption notice, with two minutes to stop."},
	trace.Shutdown:     {"Nothing in Kubernetes stops a shutdown; the cloud provider's log shows who requested it. " + spread},
	trace.NodeLost:     {"No PodDisruptionBudget stops the loss of a node; the cloud provider's log shows what ended its instance. " + spread},
	trace.NodeDeleted:  {"Drain a node before it is deleted: a deletion ignores PodDisruptionBudgets. The API server's audit log shows who deleted it."},
	trace.Preempted:    {"Set a higher priorityClassName in the pod template, so that other pods are preempted instead. A PodDisruptionBudget does not reliably stop preemption.", "Add capacity, so that both pods fit."},
	trace.Tainted:      {"Find out why the node had the taint. A PodDisruptionBudget does not stop this deletion.", "Tolerate the taint for longer, which delays the replacement of a pod on a failed node."},
	trace.NodePressure: {"Set requests in the pod template that cover the pod's usage, so that other pods are evicted first. A PodDisruptionBudget does not stop the kubelet."},

	trace.DeadlineExceeded:     {"Raise spec.activeDeadlineSeconds where the Job is defined, or make it finish sooner, and run it again."},
	trace.BackoffLimitExceeded: {"Find out why the pods failed, and run the Job again. With restartPolicy: Never, failed pods and their logs are kept."},
	trace.PodFailurePolicy:     {"Find out why the pod failed: a rule of spec.podFailurePolicy ended the Job for it."},
	trace.Suspended:            {"Set spec.suspend to false to resume the Job, unless a queue such as Kueue manages that field."},
}

// prevention is the fix for the cause of a pod's removal. It is for the workload, because the pod is gone.
func prevention(n *facts.Node, r removals.Record, recurs bool) []check.Remedy {
	if pastDeadline(r) {
		return []check.Remedy{{Summary: "Raise the NodePool's terminationGracePeriod, or make the pod finish sooner. At that deadline, no PodDisruptionBudget or annotation keeps a pod."}}
	}
	p := newPreventer(n, r)
	note, options := p.options()
	if len(options) == 0 {
		return advice(logOf(n), r)
	}
	var out []check.Remedy
	for _, option := range options {
		option.Alternative = true
		if option.NoChange {
			note = check.Sentences(note, option.Summary)
		} else {
			out = append(out, option)
		}
	}
	// A replica that moves now and then is the normal operation of a cluster, so the changes are only offered.
	if ordinary := p.hasReplicas() && !recurs; ordinary || len(out) == 0 {
		return slices.Insert(out, 0, check.NoChange(check.Sentences("No change is needed if the workload tolerates evictions.", note)))
	}
	out[0].Summary = check.Sentences(note, out[0].Summary)
	out[0].Alternative = false
	return out
}

// options are the changes that prevent an eviction or limit its harm, best first. note says what does not prevent it.
func (p preventer) options() (note string, options []check.Remedy) {
	switch p.Cause {
	case trace.Underutilized, trace.Empty, trace.Drifted:
		return "", []check.Remedy{p.stayAvailable(), p.pin(karpenter.DoNotDisruptAnnotation, "true", "consolidation and drift")}
	case trace.ScaleDown:
		return "", []check.Remedy{p.stayAvailable(), p.pin(autoscaler.SafeToEvict, "false", "scale-down")}
	case trace.Expired:
		return ignoresBudgets, []check.Remedy{p.longerExpiry(), p.stayAvailable()}
	case trace.Interrupted:
		return "Nothing stops an interruption, not even a PodDisruptionBudget.", []check.Remedy{p.onDemand(), {Summary: spread}}
	case trace.Resized:
		return "", []check.Remedy{p.initialVPA(), p.stayAvailable()}
	case trace.Descheduled:
		return "", []check.Remedy{p.stayAvailable(), {Summary: "Exclude the workload in the descheduler's policy, which leaves its pods where they are."}}
	case trace.Deleted:
		note = "No disruption budget keeps such a node."
	case trace.Rebooted:
		note = "A reboot needs the drain."
	case trace.Upgraded:
		note = "An upgrade needs the drain."
	case trace.Drained:
		note = "Nothing prevents a drain."
		if p.Actor == "" {
			note += " The API server's audit log shows who cordoned the node."
		}
	default:
		if p.Actor != trace.Karpenter || len(preventions[p.Cause]) > 0 {
			return "", nil
		}
	}
	return note, []check.Remedy{p.stayAvailable()}
}

// advice is for a removal that has no options.
func advice(log *removals.Log, r removals.Record) []check.Remedy {
	var out []check.Remedy
	for i, text := range preventions[r.Cause] {
		out = append(out, check.Remedy{Summary: text, Alternative: i > 0})
	}
	switch {
	case r.Actor == trace.HPA:
		return []check.Remedy{check.NoChange("No change is needed: the load fell."), check.Instead("To keep more pods, raise the HPA's minReplicas or its scale-down stabilization window.")}
	case r.Cause == trace.Rollout:
		return []check.Remedy{check.NoChange("No change is needed: a rollout replaces every pod.")}
	case r.Cause == trace.ScaledIn, r.Cause == trace.DeletedByOwner:
		return []check.Remedy{check.NoChange("No change is needed if that was intended. The API server's audit log shows who changed the workload.")}
	case len(out) == 0:
		return []check.Remedy{auditLog(r)}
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

func auditLog(r removals.Record) check.Remedy {
	request := "delete request"
	if r.Subject.Kind == "Pod" {
		request = "delete or eviction request"
	}
	return check.Remedy{Summary: fmt.Sprintf("To find the user, search the API server's audit log for the %s of %s %s.", request, strings.ToLower(r.Subject.Kind), check.Truncate(r.Subject.Name, 253))}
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
		return explainPool(check.Sentences(ignoresBudgets, raiseExpiry))
	case trace.ScaleDown:
		return []check.Remedy{{Summary: "If that happens too often, raise --scale-down-unneeded-time, which keeps unneeded nodes for longer."}}
	case trace.Interrupted:
		return []check.Remedy{{Summary: "Nothing stops an interruption. More instance types make spot interruptions rarer, and on-demand nodes avoid them at a higher price."}}
	case trace.Unhealthy:
		return []check.Remedy{{Summary: "Find out why the node failed. Without node repair, its pods would have stayed on the unhealthy node."}}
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
