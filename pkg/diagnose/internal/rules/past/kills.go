package past

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(oomKills, report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.OOMCauseUnproven, report.ContainerStartOOM)
}

const (
	// atLimitShare is the share of a limit that counts as reaching it, because the last allocation falls between two scrapes.
	atLimitShare = 0.95
	// exitSIGKILL is 128 and the signal's number.
	exitSIGKILL = 137
)

// end is a container termination, with the memory usage before it.
type end struct {
	prometheus.End
	// limit is the memory limit that was reached, and size its value in bytes.
	limit limit
	size  float64
	// peak is the highest recorded usage before it, and anon the highest anonymous memory.
	peak highest
	anon prometheus.Point
	// oom: it was an OOM kill. reported: the runtime or the kernel said so; otherwise it is inferred.
	oom, reported bool
	// startOOM: the runtime could not start the container, because memory that outlives containers filled the limit.
	startOOM bool
}

// startErrors are the reasons of runtimes for a container whose program never ran.
var startErrors = []string{"StartError", "ContainerCannotRun"}

// highest is a value with the metric that has it.
type highest struct {
	prometheus.Point
	metric string
}

type limit int

const (
	noLimitReached limit = iota
	ownLimit
	podLimit
)

// ends returns a container's terminations and marks the OOM kills. Runtimes miss some, which SIGKILL at the memory limit then reveals.
func (c *Pod) ends(container string) []end {
	var out []end
	runStart := c.History.From
	ends := c.History.Ends(c.name, container)
	recordsOOM := c.History.NamesOOM(c.name, container) || slices.ContainsFunc(ends, prometheus.End.Killed)
	for _, e := range ends {
		x := end{End: e, reported: e.Killed()}
		x.limit, x.size, x.peak = c.limitReached(container, runStart, e.At)
		x.anon, _ = c.History.Highest(prometheus.Anon, c.name, container, runStart, e.At)
		x.startOOM = x.limit != noLimitReached && slices.Contains(startErrors, e.Reason)
		x.oom = x.reported || x.startOOM || c.inferOOM(container, x, runStart, recordsOOM)
		out = append(out, x)
		runStart = e.At
	}
	return out
}

// inferOOM reports whether an exit at the memory limit was an OOM kill. recordsOOM: the history would have named one.
func (c *Pod) inferOOM(container string, x end, runStart time.Time, recordsOOM bool) bool {
	if x.limit == noLimitReached {
		return false
	}
	anonAtLimit := x.anon.Value >= atLimitShare*x.size
	switch {
	case recordsOOM:
		return x.ExitCode == exitSIGKILL && anonAtLimit
	case x.ExitCode == exitSIGKILL:
		return anonAtLimit || !c.filledByCache(container, x, runStart)
	}
	unknownExit := x.ExitCode == -1 && x.Reason == ""
	return unknownExit && anonAtLimit
}

// filledByCache reports whether page cache, which causes no OOM kill, may have filled the limit. Without the metric, it may have.
func (c *Pod) filledByCache(container string, x end, runStart time.Time) bool {
	cgroup := container
	if x.limit == podLimit {
		cgroup = ""
	}
	cache, ok := c.History.Highest(prometheus.Cache, c.name, cgroup, runStart, x.At)
	if !ok {
		cache, ok = c.History.Highest(prometheus.Cache, c.name, container, runStart, x.At)
	}
	return !ok || cache.Value+x.anon.Value >= atLimitShare*x.size
}

// limitReached returns the memory limit that a container reached in a time range. The container's own metrics come first, because the
// peak of the pod's cgroup outlives its containers.
func (c *Pod) limitReached(container string, from, until time.Time) (limit, float64, highest) {
	var peak highest
	own, bounded := c.History.Limit(string(corev1.ResourceMemory), c.name, container, until)
	if !bounded {
		own, bounded = c.specLimit(container, corev1.ResourceMemory)
	}
	for _, metric := range []string{prometheus.Peak, prometheus.WorkingSet, prometheus.Anon} {
		p, ok := c.History.Highest(metric, c.name, container, from, until)
		if ok && p.Value > peak.Value {
			peak = highest{p, metric}
		}
		if ok && bounded && p.Value >= atLimitShare*own {
			return ownLimit, own, peak
		}
	}
	whole, ok := c.History.Highest(prometheus.Peak, c.name, "", from, until)
	if !ok {
		return noLimitReached, own, peak
	}
	if shared := c.Object.Spec.Resources; shared != nil && !shared.Limits.Memory().IsZero() {
		if size := shared.Limits.Memory().AsApproximateFloat64(); whole.Value >= atLimitShare*size {
			return podLimit, size, highest{whole, prometheus.Peak}
		}
	} else if bounded && whole.Value >= atLimitShare*own && c.onlyContainer(container, from, until) {
		return ownLimit, own, highest{whole, prometheus.Peak}
	}
	return noLimitReached, own, peak
}

// onlyContainer reports whether no other container is known to have run in a time range, so that the pod's usage was this container's.
func (c *Pod) onlyContainer(container string, from, until time.Time) bool {
	for _, other := range c.History.Containers(c.name) {
		if _, ran := c.History.Highest(prometheus.WorkingSet, c.name, other, from, until); ran && other != container {
			return false
		}
	}
	return true
}

// specLimit is the limit that the pod has now.
func (c *Pod) specLimit(container string, r corev1.ResourceName) (float64, bool) {
	for _, k := range c.Containers() {
		if q := k.Resources.Limits[r]; k.Name == container && !q.IsZero() {
			return q.AsApproximateFloat64(), true
		}
	}
	return 0, false
}

// oomKills reports containers that were OOM-killed.
func oomKills(c *Pod) []check.Finding {
	var out []check.Finding
	for _, container := range c.History.Containers(c.name) {
		kills, count := []end(nil), 0
		for _, e := range c.ends(container) {
			if e.oom {
				kills = append(kills, e)
				count += e.Count
			}
		}
		if len(kills) > 0 {
			out = append(out, c.killFinding(container, kills, count))
		}
	}
	return out
}

func (c *Pod) killFinding(container string, kills []end, count int) check.Finding {
	last := kills[len(kills)-1]
	for _, k := range kills { // a kill with a known limit stands in for the others
		if last.limit == noLimitReached && k.limit != noLimitReached {
			last.limit, last.size, last.peak = k.limit, k.size, k.peak
		}
	}
	often := "killed " + c.when(last.End)
	if count > 1 {
		often = fmt.Sprintf("%d kills %s", count, c.since())
	}
	code, where := report.OOMCauseUnproven, " (which limit was hit is unknown)"
	switch last.limit {
	case ownLimit:
		code, where = report.ContainerMemoryLimitOOM, " at its memory limit of "+check.Bytes(uint64(last.size))
	case podLimit:
		code, where = report.PodMemoryLimitOOM, " at the pod's limit of "+check.Bytes(uint64(last.size))
	}
	if last.startOOM {
		return c.startOOM(container, last, count)
	}
	f := check.NewFinding(code, report.Likely, c.Subject(container), fmt.Sprintf("Container %s was OOM-killed %s %s%s, the last time %s.",
		container, check.Times(uint64(count)), c.since(), where, c.when(last.End)))
	if filled := last.anon.Value >= atLimitShare*last.size && last.ExitCode == exitSIGKILL; !last.reported && !filled {
		f.Cap(report.Possible)
	}
	f.Headline = often + where
	f.Because = c.killEvidence(container, last)
	text := ""
	if count > 1 {
		text = "last " + c.clock(last.At)
	}
	f.Figures, f.Course = c.strip("killed", strings.TrimSuffix("x = kill; "+text, "; "), func(cell int) rune {
		for _, k := range kills {
			if c.cellOf(k.At) == cell {
				return killed
			}
		}
		return 0
	})
	if last.size > 0 && last.anon.Value > 0 && last.limit != noLimitReached {
		share := min(last.anon.Value/last.size, 1)
		f.Figures = append(f.Figures, report.Figure{Name: "memory", Share: &share, Text: check.Bytes(uint64(last.anon.Value)) + " before the kill (anonymous RSS)"})
	}
	f.Harm = float64(count)
	c.moreMemory(&f, container, last, count)
	return f
}

// startOOM reports a container that could not start, because memory-backed volumes keep their data when a container exits.
func (c *Pod) startOOM(container string, last end, count int) check.Finding {
	size := check.Bytes(uint64(last.size))
	f := check.NewFinding(report.ContainerStartOOM, report.Likely, c.Subject(container), fmt.Sprintf(
		"Container %s could not be started %s %s: memory that outlives the pod's containers filled the limit of %s, the last time %s.", container, check.Times(uint64(count)), c.since(), size, c.when(last.End)))
	f.Headline = fmt.Sprintf("%s %s: the memory limit of %s was full", check.Plural(count, "failed start"), c.since(), size)
	f.Because, f.Harm = c.killEvidence(container, last), float64(count)
	f.Remedies = []check.Remedy{{
		Summary: "Set the sizeLimit of emptyDir volumes with medium: Memory well below limits.memory, or raise that limit.",
		Effect:  "Their data counts as the container's memory, and remains until the pod is deleted.",
	}}
	return f
}

// when describes the time of a termination: exact, or between two scrapes.
func (c *Pod) when(e prometheus.End) string {
	if e.After.Equal(e.At) {
		return "at " + c.clock(e.At)
	}
	return c.between(e.After, e.At)
}

func (c *Pod) killEvidence(container string, last end) []report.Evidence {
	at := metav1.NewTime(last.At)
	var out []report.Evidence
	add := func(metric, field, value, means string) {
		out = append(out, report.Evidence{Source: source(metric), Field: field, Value: value, Means: means, At: at})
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
	if last.peak.Value > 0 {
		means := "its highest recorded memory usage"
		if last.limit != noLimitReached {
			means = fmt.Sprintf("its memory was at the limit of %s", check.BytesWithExact(uint64(last.size)))
		}
		out = append(out, report.Evidence{Source: source(last.peak.metric), Field: "memory", Value: check.BytesWithExact(uint64(last.peak.Value)), Means: means, At: metav1.NewTime(last.peak.At())})
	}
	return out
}
