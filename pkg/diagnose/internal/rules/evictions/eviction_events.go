package evictions

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// evictionEvidence quotes the pod's status, the event, and the node's data about an eviction.
func evictionEvidence(pod *facts.Pod, evicted nodepressure.Eviction) []report.Evidence {
	out := evictionStatusEvidence(pod, evicted)
	if evicted.Event != nil {
		out = append(out, facts.EventEvidence(*evicted.Event, "emitted before the pod is killed"))
		for _, key := range []string{eviction.StarvedResource, eviction.OffendingContainers, eviction.OffendingContainersUsage} {
			if v := evicted.Event.Annotations[key]; v != "" {
				out = append(out, report.Evidence{Source: "api:events/" + evicted.Event.Namespace + "/" + evicted.Event.Name, Field: "metadata.annotations[" + key + "]", Value: check.Clip(v)})
			}
		}
	}
	for _, e := range pod.EventsOf(pod.Node.IsNodeEvent, "EvictionThresholdMet") {
		if evicted.At.IsZero() || facts.LastSeen(e).Sub(evicted.At).Abs() <= time.Minute {
			out = append(out, facts.EventEvidence(e, "the kubelet started evicting"))
		}
	}
	if evicted.Kind == eviction.NodeLow {
		out = append(out, thresholdEvidence(pod, evicted)...)
		if signals := eviction.Signals(evicted.Resource); len(signals) > 0 {
			if e, ok := nodepressure.ConditionEvidence(pod.Node, signals[0]); ok {
				out = append(out, e)
			}
		}
	}
	return out
}

// evictionStatusEvidence quotes the fields of the pod's status that show whether the eviction completed.
func evictionStatusEvidence(pod *facts.Pod, evicted nodepressure.Eviction) []report.Evidence {
	var out []report.Evidence
	s := pod.Object.Status
	if evicted.Completed {
		out = []report.Evidence{pod.PodField("status.reason", s.Reason, "phase "+string(s.Phase)+": a completed eviction"),
			pod.PodField("status.message", check.Clip(s.Message), "")}
		if s.Reason == "" {
			out = []report.Evidence{pod.PodField("status.phase", string(s.Phase), "the pod terminated at the time of the eviction, and the kubelet lost the reason")}
		}
		if condition := nodepressure.KubeletDisruptionCondition(pod); condition != nil {
			e := pod.PodField("status.conditions[DisruptionTarget]", string(condition.Reason), "the kubelet terminated the pod")
			if s.Message == "" {
				e.Means += ": " + check.Clip(condition.Message)
			}
			e.At = condition.LastTransitionTime
			out = append(out, e)
		}
	} else {
		out = append(out, pod.PodField("status.phase", string(s.Phase), "a completed eviction sets phase Failed and reason Evicted"))
	}
	return out
}

// thresholdEvidence quotes the configured threshold that the message refers to.
func thresholdEvidence(pod *facts.Pod, eviction nodepressure.Eviction) []report.Evidence {
	threshold := nodepressure.IdentifySignal(pod.Node, eviction).Threshold
	if threshold == nil {
		return nil
	}
	means := "hard threshold, with a 1s grace period"
	if threshold.Soft {
		means = fmt.Sprintf("soft threshold, met for %s", threshold.Grace)
	}
	return []report.Evidence{pod.ConfigEvidence(threshold.Field, threshold.Text, "the threshold that was met; "+means)}
}

// atHardThreshold reports whether a hard threshold caused the eviction, so that the pod's own grace period did not apply.
func atHardThreshold(pod *facts.Pod, eviction nodepressure.Eviction) bool {
	threshold := nodepressure.IdentifySignal(pod.Node, eviction).Threshold
	return threshold != nil && !threshold.Soft
}

// explainEvictionRank says why the kubelet chose this pod, from the ranking in its log or else from the event.
func explainEvictionRank(pod *facts.Pod, evicted nodepressure.Eviction) (string, []report.Evidence) {
	name := pod.Object.Namespace + "/" + pod.Object.Name
	if list, line, ok := rankingFromLog(pod.Node, evicted.At); ok {
		if i := slices.Index(list, name); i >= 0 {
			const maxNamed = 5
			return fmt.Sprintf("the kubelet ranked it %d of %d", i+1, len(list)), []report.Evidence{{Source: "kubelet:log", Field: fmt.Sprintf("line %d, pods ranked for eviction", line),
				Value: strings.Join(list[:min(maxNamed, len(list))], ", "), Means: "the kubelet's eviction order"}}
		}
	}
	switch {
	case evicted.LackedPodStats():
		return "the event has no starved_resource annotation, so the kubelet had no stats for the pod, and such pods are evicted first regardless of usage", nil
	case len(evicted.Consumers) > 0:
		return "the kubelet evicts pods above their request first, then by lower priority, then by larger excess", nil
	case evicted.Event != nil && evicted.Kind == eviction.NodeLow && evicted.Threshold != "":
		return "no container exceeded its request, so either the pod as a whole did or no pod above its request remained", nil
	}
	return "", nil
}

// rankingFromLog returns the last eviction ranking in the kubelet's log from a minute before a given time until 30s after it.
func rankingFromLog(n *facts.Node, at time.Time) (pods []string, line int, ok bool) {
	if at.IsZero() {
		return nil, 0, false
	}
	data, err := n.Files.File("kubelet.log")
	if err != nil {
		return nil, 0, false
	}
	const phrase = `"Eviction manager: pods ranked for eviction" pods=[`
	for i, text := range strings.Split(string(data), "\n") {
		_, rest, found := strings.Cut(text, phrase)
		if !found {
			continue
		}
		list, _, closed := strings.Cut(rest, "]")
		logged, err := logTime(text)
		if !closed || err != nil || logged.Before(at.Add(-time.Minute)) || logged.After(at.Add(30*time.Second)) {
			continue
		}
		pods = nil
		line = i + 1
		ok = true
		for name := range strings.SplitSeq(list, ",") {
			pods = append(pods, strings.Trim(name, `" `))
		}
	}
	return pods, line, ok
}

// logTime parses the timestamp that journalctl puts at the start of a line.
func logTime(line string) (time.Time, error) {
	word, _, _ := strings.Cut(line, " ")
	t, err := time.Parse("2006-01-02T15:04:05.999999999-0700", word)
	if err != nil {
		t, err = time.Parse(time.RFC3339Nano, word)
	}
	return t, err
}

// oomKillEvidence returns evidence that distinguishes the eviction from an OOM kill: the pod's oom_kill counter and its containers' exits.
func oomKillEvidence(pod *facts.Pod) []report.Evidence {
	var out []report.Evidence
	if pod.GroupsErr == nil {
		events, err := pod.Groups.Pod.MemoryEvents()
		if kills, ok := events.OOMKill(); err == nil && ok && kills == 0 {
			out = append(out, pod.FileEvidence(pod.Groups.Pod.File("memory.events"), "oom_kill", "0", "no OOM kill in the pod's cgroup or its descendants"))
		}
	}
	for _, container := range pod.Containers() {
		end := container.End()
		if end == nil || end.FinishedAt.IsZero() {
			continue
		}
		switch {
		case end.Reason == facts.ReasonOOMKilled:
			out = append(out, pod.EndEvidence(container, "a kernel OOM kill, separate from the eviction"))
		case end.ExitCode == 137 || end.ExitCode == 143:
			out = append(out, pod.EndEvidence(container, "SIGTERM or SIGKILL from the eviction, not an OOM kill"))
		}
	}
	return out
}
