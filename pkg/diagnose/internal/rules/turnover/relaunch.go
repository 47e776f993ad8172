package turnover

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// Keys of the causes for which nodes are removed and launched again.
const (
	keyShortTimer  = "ShortTimer"
	keyPendingPod  = "PendingPod"
	keySmallerNode = "SmallerNode"
	keyRedundant   = "RedundantLaunches"
)

// hasRelaunchLoop reports whether the pool's nodes are removed as unneeded and then needed again, as opposed to being replaced.
func (p replacedPool) hasRelaunchLoop() bool {
	return p.Reason == turnover.Empty || p.Reason == turnover.ScaleDown
}

// explainRelaunches explains why the pool's nodes are removed and then launched again. It sets the key and the fixes of f, and returns the
// cause.
func (p replacedPool) explainRelaunches(f *check.Finding) (cause string) {
	pod := p.neverScheduledPod()
	if launches := p.redundantLaunches(); pod == nil && len(launches) > 0 {
		redundant := diagnosis.RedundantLaunchCause(p.NodePool, launches)
		f.Key = keyRedundant
		f.Remedies = redundant.Fixes()
		f.Because = append(redundant.Because, f.Because...)
		f.CapCause(redundant.Confidence)
		return redundant.Figures[0].Text
	}
	if pod == nil && p.Emptier != nil {
		return p.explainEmptier(f)
	}
	if pod == nil {
		f.Key = keyShortTimer
		f.Remedies = p.longerDelayFixes()
		f.CapCause(report.Likely) // a drain can leave no trace
		name, wait := p.scaleDownDelay()
		if p.delayMayHaveBeenRaised() {
			return fmt.Sprintf("the load returned within %s of each removal", check.FormatDuration(p.LongestGap))
		}
		return fmt.Sprintf("%s is %s, and the load returns within %s of a removal", name, check.FormatDuration(wait), check.FormatDuration(p.LongestGap))
	}
	cause = "Each node is launched for pod " + scaledown.PodName(pod) + ", which stays Pending."
	if s := scaledown.ShortfallOf(p.cluster.Nodes, p.NodePool, pod); s != nil {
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

// redundantLaunches returns the launches that no pod needed, if they explain half of the recent removals. A longer timer would keep them.
func (p replacedPool) redundantLaunches() []supply.RedundantLaunch {
	if p.NodeGroup {
		return nil
	}
	launches := supply.RedundantLaunchesOf(p.cluster.Snap, p.nodePool, p.cluster.At)
	if 2*len(launches) < len(p.Recent) {
		return nil
	}
	return launches
}

var nominatedClaim = lazyregexp.New(`nodeclaim/([a-z0-9.-]+)-[a-z0-9]{5}\b`)

// neverScheduledPod returns a Pending pod for which the autoscaler has repeatedly launched nodes in the pool, or nil.
func (p replacedPool) neverScheduledPod() *corev1.Pod {
	cluster := p.cluster
	for i := range cluster.Pods {
		pod := &cluster.Pods[i]
		if pod.Spec.NodeName != "" || !facts.IsActivePod(pod) {
			continue
		}
		launches := 0
		for _, e := range cluster.EventsOn("Pod", pod.Name) {
			// A StatefulSet's earlier pod has the same name.
			if e.InvolvedObject.Namespace == pod.Namespace && !facts.FirstSeen(e).Before(pod.CreationTimestamp.Time) {
				launches += p.launchesIn(e)
			}
		}
		if launches >= turnover.MinLoops {
			return pod
		}
	}
	return nil
}

// launchesIn counts the launches in the pool that a pod's event records.
func (p replacedPool) launchesIn(e corev1.Event) int {
	if p.NodeGroup {
		if e.Reason == "TriggeredScaleUp" && strings.Contains(e.Message, p.NodePool+" ") {
			return int(max(e.Count, 1))
		}
		return 0
	}
	if m := nominatedClaim().FindStringSubmatch(e.Message); e.Reason == "Nominated" && m != nil && m[1] == p.NodePool {
		return 1
	}
	return 0
}

// scaleDownDelay returns the name and value of the setting for how long an unneeded node is kept.
func (p replacedPool) scaleDownDelay() (name string, wait time.Duration) {
	if p.NodeGroup {
		return "--" + autoscaler.FlagUnneededTime, p.cluster.Autoscaler().Settings.UnneededTime
	}
	return "consolidateAfter", p.nodePool.Disruption().ConsolidateAfter.Duration
}

// delayMayHaveBeenRaised reports whether the scale-down delay may have been raised since the observed relaunch loops. A node lasts at least
// as long as the delay, so a delay above the shortest observed lifetime must be a newer one.
func (p replacedPool) delayMayHaveBeenRaised() bool {
	_, wait := p.scaleDownDelay()
	// Prefer the autoscaler's start time, because the ages of a group's removed nodes are only lower bounds.
	if started := p.autoscalerStartTime(); !started.IsZero() {
		return started.After(p.LastLoop) && wait > min(p.ShortestLife, 2*p.LongestGap)
	}
	return wait > p.ShortestLife
}

// autoscalerStartTime returns since when the autoscaler of a node group has had its arguments, or zero if that is unknown.
func (p replacedPool) autoscalerStartTime() time.Time {
	if !p.NodeGroup {
		return time.Time{}
	}
	return p.cluster.Autoscaler().Started
}

// scaleDownDelayChoices are the delays that are proposed to bridge a pause of the load.
var scaleDownDelayChoices = []time.Duration{5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour}

// longerDelayFixes returns a fix that raises the scale-down delay, so that nodes are kept through a pause in load. It returns other advice
// if the delay may already have been raised, or if the pods were not read.
func (p replacedPool) longerDelayFixes() []check.Remedy {
	name, wait := p.scaleDownDelay()
	disabled := !p.NodeGroup && !p.nodePool.Disruption().ConsolidateAfter.Set
	switch {
	case p.delayMayHaveBeenRaised() && !p.autoscalerStartTime().IsZero():
		return []check.Remedy{{Action: report.ActionWait, Summary: "Cluster Autoscaler has restarted since the last of these loops, perhaps with a longer timer. If another follows, run this again.", Short: "wait: autoscaler restarted"}}
	case p.delayMayHaveBeenRaised(), disabled:
		return alreadySlowedFixes()
	case p.cluster.PodsErr != nil:
		return []check.Remedy{{Summary: "Explain the pool, which also reads the pods: a Pending pod can cause this loop, and then no timer ends it.",
			Short: "explain the pool", Steps: change.Plugin("explain", "nodepool", p.NodePool)}}
	}
	longer := p.delayThatBridgesPauses(wait)
	text := check.FormatDuration(longer)
	r := check.Remedy{Summary: fmt.Sprintf("Raise %s from %s to %s, so that a node is kept through a short drop in load.", name, check.FormatDuration(wait), text), Short: "raise " + name,
		Cautions: report.Warn(report.CautionSideEffect, "Every unneeded node is then kept for "+text+".")}
	if !p.NodeGroup {
		r.Steps = p.patchSpec(text, "disruption", "consolidateAfter")
		return p.checkFix(r, p.MeanNodesSaved)
	}
	return p.longerUnneededTimeFixes(r, name, wait, text)
}

// delayThatBridgesPauses returns a scale-down delay of at least twice the longest pause in load. wait is the current delay. Unless an
// autoscaler restart will reveal the change, it prefers a delay above the shortest node lifetime, so that a later diagnosis can detect
// that the delay was raised.
func (p replacedPool) delayThatBridgesPauses(wait time.Duration) time.Duration {
	longestPause := wait + p.LongestGap // the gap begins only when the node is removed
	for _, choice := range scaleDownDelayChoices {
		recognizable := choice > p.ShortestLife || !p.autoscalerStartTime().IsZero()
		if choice >= 2*longestPause && recognizable {
			return choice
		}
	}
	return 2 * longestPause.Round(time.Minute)
}

// longerUnneededTimeFixes completes r, the fix that raises Cluster Autoscaler's flag name from wait to longer, with the way to set that
// flag in this cluster. If the provider has no such setting, it proposes a higher minimum size instead.
func (p replacedPool) longerUnneededTimeFixes(r check.Remedy, name string, wait time.Duration, longer string) []check.Remedy {
	how, settable := scaledown.HowToSet(p.cluster, support.Feature(autoscaler.FlagUnneededTime), longer)
	r.Steps = scaledown.SetAutoscalerFlag(p.cluster, autoscaler.FlagUnneededTime, check.FormatDuration(wait), longer, check.Remedy{}).Steps
	switch override, isOverridden := scaledown.OverrideInGroup(p.cluster, p.name, autoscaler.FlagUnneededTime); {
	case isOverridden:
		return []check.Remedy{{Summary: fmt.Sprintf("To let a node outlast the pause of its load, raise the delay to %s in %s.", longer, override), Short: "raise the delay"}}
	case !settable:
		return []check.Remedy{{Summary: fmt.Sprintf("Raise the node group's minimum size to %d while the load recurs: the provider has no setting for the timer.", p.Size), Short: "raise the minimum size"}}
	case r.Steps == nil:
		r.Summary = fmt.Sprintf("To let a node outlast the pause of its load, %s.", how)
	default:
		if source := scaledown.SourceOf(p.cluster, r.Steps.Edits()[0].Object); source != "" {
			r.Steps = change.SetByHand(source, name, check.FormatDuration(wait), longer)
		}
		r.Check = &report.Check{Outcome: report.Clears, Detail: fmt.Sprintf("Compared with the %s: the longest pause was %s, so none of the %d nodes would have been added again.", p.Source, check.FormatDuration(wait+p.LongestGap), p.Relaunched)}
	}
	return []check.Remedy{scaledown.RedirectToSource(p.cluster, r)}
}
