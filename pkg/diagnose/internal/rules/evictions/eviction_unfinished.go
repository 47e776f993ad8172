package evictions

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(evictionUnfinished, report.EvictionUnfinished)
	nodeRule(nodeEvictionUnfinished, report.EvictionUnfinished)
}

// evictionUnfinished speaks of an event Evicted whose pod runs on: the kubelet
// sends the event first and writes phase Failed, reason Evicted only once the pod
// is dead (kubelet 1.34 to 1.38, evictPod and killPodNow). On a node that thrashes
// it may never get there.
func evictionUnfinished(c *facts.Pod) []check.Finding {
	if f, ok := unfinished(c); ok {
		return []check.Finding{f}
	}
	return nil
}

// nodeEvictionUnfinished says it of every pod of the node.
func nodeEvictionUnfinished(n *facts.Node) []check.Finding {
	const most = 5
	var out []check.Finding
	for i := range n.Pods {
		if f, ok := unfinished(newBarePod(n, &n.Pods[i])); ok && len(out) < most {
			out = append(out, f)
		}
	}
	return out
}

func unfinished(c *facts.Pod) (check.Finding, bool) {
	t, ok := nodepressure.LastEviction(c)
	if !ok || t.Done || c.Ended() || t.Kind == eviction.NodeCondition {
		return check.Finding{}, false
	}
	exceeded := c.PodEvents("ExceededGracePeriod")
	for len(exceeded) > 0 && facts.LastSeen(exceeded[0]).Before(t.At) {
		exceeded = exceeded[1:]
	}
	since := c.At.Sub(t.At)
	underWay := len(exceeded) == 0 && since >= 0 && since <= evictionGrace
	began, later := "", ""
	if !t.At.IsZero() {
		began = " at " + check.UTC(t.At)
		if since >= 0 {
			later = since.Round(time.Second).String() + " later "
		}
	}
	state := fmt.Sprintf("%sthe pod is not evicted: its phase is %s, without reason Evicted", later, c.Object.Status.Phase)
	if underWay {
		state = later + "the eviction is still in progress"
	}
	summary := fmt.Sprintf("The kubelet started evicting the pod%s because %s, but %s", began, t.CauseText(), state)
	if len(exceeded) > 0 {
		summary += "; the runtime did not kill the pod in time (ExceededGracePeriod)"
	}
	f := check.NewFinding(report.EvictionUnfinished, report.Proven, c.Subject(""), summary+". The event records an attempt, not a completed eviction.")
	f.Headline, f.Figures = "the kubelet tried to evict the pod, but it is still running", evictionFigures(c, t)
	cause := t.Headline()
	if t.Kind == eviction.NodeLow {
		f.Headline = "the kubelet tried to evict the pod for " + nodepressure.ResourceDisplayName(t.Resource) + ", but it is not evicted yet"
	}
	if t.Kind == eviction.EmptyDirLimit {
		cause = fmt.Sprintf("volume %s exceeded its sizeLimit of %s", t.Volume, asLimit(t.Limit))
	}
	f.Figures = append([]report.Figure{report.FigureCause.Row(cause)}, f.Figures...)
	if underWay {
		f.Headline = "the kubelet is evicting the pod, which has not terminated yet"
	}
	if grace := c.Object.Spec.TerminationGracePeriodSeconds; grace != nil && since >= 0 && time.Duration(*grace)*time.Second > since {
		f.Figures = append(f.Figures, report.Figure{Name: "grace", Text: fmt.Sprintf("%ds in the pod spec, until %s; the pod ignores SIGTERM", *grace, c.Clocks([]time.Time{t.At.Add(time.Duration(*grace) * time.Second)}))})
	}
	f.Because = evictionEvidence(c, t)
	if len(exceeded) > 0 {
		f.Because = append(f.Because, facts.EventEvidence(exceeded[len(exceeded)-1], "the pod was still running 10s, or 1.5 grace periods, after the attempt"))
	}
	if ready, ok := nodeReady(c.Node); ok && ready.Value != "True" {
		f.Cap(report.Likely) // it may be done, and the kubelet cannot say so
		f.Because = append(f.Because, ready)
	}
	if underWay {
		f.Cap(report.Likely)
	}
	for _, k := range c.Containers() {
		if k.Running() && k.Status.State.Running.StartedAt.After(t.At) {
			f.Because = append(f.Because, c.PodField(k.Field("status")+".state.running.startedAt", check.UTC(k.Status.State.Running.StartedAt.Time), "started after the attempt, so the kubelet abandoned the eviction"))
		}
	}
	rank, because := rank(c, t)
	if rank != "" {
		f.Because = append(f.Because, because...)
		f.Arithmetic = "Eviction order: " + rank
	}
	f.Because = append(f.Because, noOOM(c)...)
	f.Remedies = unfinishedRemedies(c, t)
	return f, true
}

func unfinishedRemedies(c *facts.Pod, t nodepressure.Eviction) []check.Remedy {
	if t.Kind != eviction.NodeLow || t.Resource != "memory" {
		return []check.Remedy{{Summary: "Check the pod and the node again. The kubelet retries every 10s while the cause persists.", Steps: change.Inspect(c.Object.Namespace, "get", "pod", c.Object.Name, "-o", "wide")}}
	}
	remedy := check.Remedy{
		Summary: "Free memory on the node by stopping the workload that is growing, which may not be this pod.",
		Effect:  "A node in constant reclaim is too slow to kill pods. Prevent this with pod memory limits and an evictionHard memory.available well above zero.",
	}
	if limit, ok := limitOfAll(c); ok {
		remedy.Warn(report.CautionSideEffect, fmt.Sprintf("The pod's memory limit is %s, so evicting it frees no more than that.", check.Bytes(limit)))
	}
	if names := unlimitedOnNode(c.Node); len(names) > 0 {
		remedy.Summary += " Pods without a memory limit: " + check.Join(names) + "."
	}
	return []check.Remedy{remedy}
}

// limitOfAll is the most memory that the pod can hold by its spec.
func limitOfAll(c *facts.Pod) (uint64, bool) {
	limit, ok := c.MemoryLimit()
	return limit, ok && limit > 0
}

// unlimitedOnNode are running pods of the node without a memory limit, at most eight.
func unlimitedOnNode(n *facts.Node) []string {
	const most = 8
	var out []string
	for i := range n.Pods {
		c := newBarePod(n, &n.Pods[i])
		if _, limited := limitOfAll(c); limited || !facts.IsActivePod(c.Object) || strings.HasPrefix(c.Object.Namespace, "kube-") || len(out) == most {
			continue
		}
		out = append(out, c.Object.Namespace+"/"+c.Object.Name)
	}
	return out
}

// nodeReady is the node's condition Ready.
func nodeReady(n *facts.Node) (report.Evidence, bool) {
	if n.Object == nil {
		return report.Evidence{}, false
	}
	for _, c := range n.Object.Status.Conditions {
		if c.Type == corev1.NodeReady {
			e := n.APIEvidence("status.conditions[Ready]", string(c.Status), "the kubelet's last status may be stale: "+c.Message)
			e.At = c.LastTransitionTime
			return e, true
		}
	}
	return report.Evidence{}, false
}
