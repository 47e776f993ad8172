package turnover

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Keys of the causes for which nodes are removed and launched again.
const (
	keyShortTimer  = "ShortTimer"
	keyPendingPod  = "PendingPod"
	keySmallerNode = "SmallerNode"
)

// relaunches reports whether the pool's nodes are removed as unneeded and then needed again, as opposed to being replaced.
func (c churning) relaunches() bool {
	return c.Reason == turnover.Empty || c.Reason == turnover.ScaleDown
}

// explainRelaunches sets the key, the cause and the fixes of such a loop.
func (c churning) explainRelaunches(f *check.Finding) (cause string) {
	pod := c.neverScheduled()
	if pod == nil && c.Emptier != nil {
		return c.explainEmptier(f)
	}
	if pod == nil {
		f.Key = keyShortTimer
		f.Remedies = c.outlastCycle()
		f.CapCause(report.Likely) // a drain can leave no trace
		name, wait := c.timer()
		if c.timerRaised() {
			return fmt.Sprintf("the load returned within %s of each removal", scaledown.FormatDuration(c.LongestGap))
		}
		return fmt.Sprintf("%s is %s, and the load returns within %s of a removal", name, scaledown.FormatDuration(wait), scaledown.FormatDuration(c.LongestGap))
	}
	cause = "Each node is launched for pod " + scaledown.PodName(pod) + ", which stays Pending."
	if s := scaledown.ShortfallOf(c.cluster.Nodes, c.NodePool, pod); s != nil {
		f.Key = keySmallerNode
		f.Remedies = s.Fixes()
		f.Because = append(s.Evidence(), f.Because...)
		return cause + " " + s.Text()
	}
	f.Key = keyPendingPod
	f.Because = append([]report.Evidence{scaledown.PodFieldEvidence(pod, "status.phase", string(corev1.PodPending), "several new nodes were launched for it")}, f.Because...)
	f.Remedies = []check.Remedy{{Summary: "Find out why the scheduler rejects the new nodes for this pod. A longer timer would only keep more empty nodes.",
		Short: "fix the pending pod", Steps: change.ExplainPod(pod.Namespace, pod.Name)}}
	return cause
}

var nominatedClaim = lazyregexp.New(`nodeclaim/([a-z0-9.-]+)-[a-z0-9]{5}\b`)

// neverScheduled is a Pending pod for which the autoscaler has launched nodes of the pool again and again.
func (c churning) neverScheduled() *corev1.Pod {
	cluster := c.cluster
	for i := range cluster.Pods {
		pod := &cluster.Pods[i]
		if pod.Spec.NodeName != "" || !facts.IsActivePod(pod) {
			continue
		}
		launches := 0
		for _, e := range cluster.EventsOn("Pod", pod.Name) {
			// A StatefulSet's earlier pod has the same name.
			if e.InvolvedObject.Namespace == pod.Namespace && !facts.FirstSeen(e).Before(pod.CreationTimestamp.Time) {
				launches += c.launchesIn(e)
			}
		}
		if launches >= turnover.MinLoops {
			return pod
		}
	}
	return nil
}

// launchesIn counts the launches in the pool that a pod's event records.
func (c churning) launchesIn(e corev1.Event) int {
	if c.NodeGroup {
		if e.Reason == "TriggeredScaleUp" && strings.Contains(e.Message, c.NodePool+" ") {
			return int(max(e.Count, 1))
		}
		return 0
	}
	if m := nominatedClaim().FindStringSubmatch(e.Message); e.Reason == "Nominated" && m != nil && m[1] == c.NodePool {
		return 1
	}
	return 0
}

// timer is the setting for which an unneeded node is kept.
func (c churning) timer() (name string, wait time.Duration) {
	if c.NodeGroup {
		return "--" + autoscaler.FlagUnneededTime, c.cluster.Autoscaler().Settings.UnneededTime
	}
	return "consolidateAfter", c.object.Disruption().ConsolidateAfter.Duration
}

// timerRaised reports whether the timer may be longer now than it was for the loops.
func (c churning) timerRaised() bool {
	_, wait := c.timer()
	// The ages of a group's removed nodes are only lower bounds, so the age of the autoscaler's pod comes first.
	if started := c.started(); !started.IsZero() {
		return started.After(c.LastLoop) && wait > min(c.ShortestLife, 2*c.LongestGap)
	}
	return wait > c.ShortestLife
}

// started is since when the autoscaler of a node group has had its arguments; zero if that is not known.
func (c churning) started() time.Time {
	if !c.NodeGroup {
		return time.Time{}
	}
	return c.cluster.Autoscaler().Started
}

// pauses are the timers that are proposed to bridge a pause of the load.
var pauses = []time.Duration{5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour}

// outlastCycle proposes a timer of twice the longest pause of the load. Unless the autoscaler's restart will show that it was raised,
// it also exceeds the shortest life of a node, by which a later run recognizes that.
func (c churning) outlastCycle() []check.Remedy {
	name, wait := c.timer()
	disabled := !c.NodeGroup && !c.object.Disruption().ConsolidateAfter.Set
	switch {
	case c.timerRaised() && !c.started().IsZero():
		return []check.Remedy{{Summary: "Wait: Cluster Autoscaler has restarted since the last of these loops, perhaps with a longer timer. If another follows, run this again.", Short: "wait: autoscaler restarted"}}
	case c.timerRaised(), disabled:
		return alreadySlowed()
	case c.cluster.PodsErr != nil:
		return []check.Remedy{{Summary: "Explain the pool, which also reads the pods: a Pending pod can cause this loop, and then no timer ends it.",
			Short: "explain the pool", Steps: change.Plugin("explain", "nodepool", c.NodePool)}}
	}
	i := slices.IndexFunc(pauses, func(d time.Duration) bool {
		recognizable := d > c.ShortestLife || !c.started().IsZero()
		return d >= 2*(wait+c.LongestGap) && recognizable
	})
	longer := 2 * (wait + c.LongestGap).Round(time.Minute)
	if i >= 0 {
		longer = pauses[i]
	}
	text := scaledown.FormatDuration(longer)
	r := check.Remedy{Summary: fmt.Sprintf("Raise %s from %s to %s, so that a node is kept through a short drop in load.", name, scaledown.FormatDuration(wait), text), Short: "raise " + name,
		Cautions: report.Warn(report.CautionSideEffect, "Every unneeded node is then kept for "+text+".")}
	if !c.NodeGroup {
		r.Steps = c.set(text, "disruption", "consolidateAfter")
		return c.checked(r, c.Idle)
	}
	how, settable := scaledown.HowToSet(c.cluster, support.Feature(autoscaler.FlagUnneededTime), text)
	r.Steps = scaledown.SetAutoscalerFlag(c.cluster, autoscaler.FlagUnneededTime, scaledown.FormatDuration(wait), text, check.Remedy{}).Steps
	switch {
	case !settable:
		return []check.Remedy{{Summary: fmt.Sprintf("Raise the node group's minimum size to %d while the load recurs: the provider has no setting for the timer.", c.Size), Short: "raise the minimum size"}}
	case r.Steps == nil:
		r.Summary = fmt.Sprintf("To let a node outlast the pause of its load, %s.", how)
	default:
		if source := scaledown.SourceOf(c.cluster, r.Steps.Edits()[0].Object); source != "" {
			r.Steps = change.SetByHand(source, name, scaledown.FormatDuration(wait), text)
		}
		r.Check = &report.Check{Outcome: report.Clears, Detail: fmt.Sprintf("Compared with the %s: the longest pause was %s, so none of the %d nodes would have been added again.", c.Source, scaledown.FormatDuration(wait+c.LongestGap), c.Relaunched)}
	}
	return []check.Remedy{scaledown.RedirectToSource(c.cluster, r)}
}
