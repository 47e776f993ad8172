package past

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() {
	podRule(oomKills, report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.OOMCauseUnproven, report.ContainerStartOOM)
}

// terminations returns a container's terminations, with the OOM kills among them marked.
func (p *Pod) terminations(container string) []prometheus.Termination {
	var limits prometheus.SpecLimits
	limits.Container = p.specLimit(container, corev1.ResourceMemory)
	if ofPod := p.Object.Spec.Resources; ofPod != nil {
		limits.Pod = ofPod.Limits.Memory().AsApproximateFloat64()
	}
	return p.History.Terminations(p.name, container, limits)
}

// specLimit returns the container's limit for resource r from the pod's current spec, or 0.
func (p *Pod) specLimit(container string, r corev1.ResourceName) float64 {
	for _, containerFacts := range p.Containers() {
		if q := containerFacts.Resources.Limits[r]; containerFacts.Name == container && !q.IsZero() {
			return q.AsApproximateFloat64()
		}
	}
	return 0
}

// oomKills reports containers that were OOM-killed.
func oomKills(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.History.Containers(pod.name) {
		kills := []prometheus.Termination(nil)
		count := 0
		for _, t := range pod.terminations(container) {
			if t.IsOOMKill {
				kills = append(kills, t)
				count += t.Count
			}
		}
		if len(kills) > 0 {
			f := pod.killFinding(container, kills, count)
			f.Episode = episodeOfKills(kills, count)
			out = append(out, f)
		}
	}
	return out
}

// killFinding builds the finding for a container's OOM kills, with a timeline and a fix. count is the total number of kills.
func (p *Pod) killFinding(container string, kills []prometheus.Termination, count int) check.Finding {
	last := lastKillWithLimit(kills)
	occurrence := "killed " + p.terminationTimeText(last.End)
	if count > 1 {
		occurrence = fmt.Sprintf("%d kills %s", count, p.timeRangeText())
	}
	code := report.OOMCauseUnproven
	where := " (which limit was hit is unknown)"
	switch last.Reached {
	case prometheus.OwnLimit:
		code = report.ContainerMemoryLimitOOM
		where = " at its memory limit of " + check.Bytes(uint64(last.LimitBytes))
	case prometheus.PodLimit:
		code = report.PodMemoryLimitOOM
		where = " at the pod's limit of " + check.Bytes(uint64(last.LimitBytes))
	}
	if last.IsStartOOM {
		return p.startOOMFinding(container, last, count)
	}
	f := check.NewFinding(code, report.Likely, p.Subject(container), fmt.Sprintf("Container %s was OOM-killed %s %s%s, the last time %s.",
		container, check.Times(uint64(count)), p.timeRangeText(), where, p.terminationTimeText(last.End)))
	sigkilledAtLimit := last.AnonAtLimit() && last.ExitCode == prometheus.ExitSIGKILL
	if !last.Killed() && !sigkilledAtLimit {
		f.Cap(report.Possible) // the kill is only inferred, and from weak evidence
	}
	f.Headline = occurrence + where
	f.Because = p.killEvidence(container, last)
	text := ""
	if count > 1 {
		text = "last " + p.formatTime(last.At)
	}
	row := report.Figure{Name: "killed", Label: screen.When, Text: strings.TrimSuffix("x = kill; "+text, "; ")}
	f.Figures, f.Course = p.timeline(row, func(cell int) rune {
		for _, end := range kills {
			if p.cellOf(end.At) == cell {
				return markKilled
			}
		}
		return 0
	})
	if last.LimitBytes > 0 && last.Anon.Value > 0 && last.Reached != prometheus.NoLimitReached {
		share := min(last.Anon.Value/last.LimitBytes, 1)
		f.Figures = append(f.Figures, report.Figure{Name: "memory", Label: screen.Memory, Share: &share, Text: check.Bytes(uint64(last.Anon.Value)) + " before the kill (anonymous RSS)"})
	}
	f.Harm = float64(count)
	p.addMemoryFix(&f, container, last, count)
	return f
}

// lastKillWithLimit returns the last kill. If it is unknown which limit that kill reached, the limit and the peak are taken from the first
// kill for which it is known.
func lastKillWithLimit(kills []prometheus.Termination) prometheus.Termination {
	last := kills[len(kills)-1]
	if last.Reached != prometheus.NoLimitReached {
		return last
	}
	for _, earlier := range kills {
		if earlier.Reached != prometheus.NoLimitReached {
			last.Reached = earlier.Reached
			last.LimitBytes = earlier.LimitBytes
			last.Peak = earlier.Peak
			break
		}
	}
	return last
}

// startOOMFinding reports a container that could not start, because memory-backed volumes keep their data when a container exits.
func (p *Pod) startOOMFinding(container string, last prometheus.Termination, count int) check.Finding {
	size := check.Bytes(uint64(last.LimitBytes))
	f := check.NewFinding(report.ContainerStartOOM, report.Likely, p.Subject(container), fmt.Sprintf(
		"Container %s could not be started %s %s: memory that outlives the pod's containers filled the limit of %s, the last time %s.", container, check.Times(uint64(count)), p.timeRangeText(), size, p.terminationTimeText(last.End)))
	f.Headline = fmt.Sprintf("%s %s: the memory limit of %s was full", check.Plural(count, "failed start"), p.timeRangeText(), size)
	f.Because = p.killEvidence(container, last)
	f.Harm = float64(count)
	f.Remedies = []check.Remedy{{
		Summary: "Set the sizeLimit of emptyDir volumes with medium: Memory well below limits.memory, or raise that limit.",
		Effect:  "Their data counts as the container's memory, and remains until the pod is deleted.",
	}}
	return f
}

// terminationTimeText describes the time of a termination: exact, or between two scrapes.
func (p *Pod) terminationTimeText(e prometheus.End) string {
	if e.After.Equal(e.At) {
		return "at " + p.formatTime(e.At)
	}
	return p.betweenText(e.After, e.At)
}

// killEvidence returns the metrics that document the last kill: restarts, reason, exit code, OOM events and peak memory.
func (p *Pod) killEvidence(container string, last prometheus.Termination) []report.Evidence {
	at := metav1.NewTime(last.At)
	var out []report.Evidence
	add := func(metric, field, value, means string) {
		out = append(out, report.Evidence{Source: metricSource(metric), Field: field, Value: value, Means: means, At: at})
	}
	if last.Restarted {
		add(prometheus.Restarts, "restarts", fmt.Sprintf("+%d", last.Count), "container "+container+" was restarted")
	}
	if last.Reason != "" {
		add(prometheus.LastReason, "reason", check.Clip(last.Reason), "the runtime's termination reason")
	}
	if last.ExitCode >= 0 {
		add(prometheus.LastExitCode, "exit code", fmt.Sprint(last.ExitCode), "")
	}
	if last.OOM {
		add(prometheus.OOMEvents, "OOM kills", "more", "the kernel logged a kill in it")
	}
	if last.Peak.Value > 0 {
		means := "its highest recorded memory usage"
		if last.Reached != prometheus.NoLimitReached {
			means = fmt.Sprintf("its memory was at the limit of %s", check.BytesWithExact(uint64(last.LimitBytes)))
		}
		out = append(out, report.Evidence{Source: metricSource(last.Peak.Metric), Field: "memory", Value: check.BytesWithExact(uint64(last.Peak.Value)), Means: means, At: metav1.NewTime(last.Peak.At())})
	}
	return out
}
