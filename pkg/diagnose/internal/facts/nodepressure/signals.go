// Package nodepressure holds the kubelet's eviction signals and thresholds, the node's pressure conditions, and evictions.
package nodepressure

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/kubeletconfig"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const StatsSource = "kubelet:/stats/summary"

// Signal is the current value of one eviction signal.
type Signal struct {
	Name                string
	Available, Capacity int64
	Evidence            []report.Evidence
	Arithmetic          string // "" where the kubelet itself gives the figure
}

// Eviction signals. The kubelet ranks pods in the same way for both memory signals.
const (
	SignalMemory      = "memory.available"
	SignalAllocatable = "allocatableMemory.available"
	SignalPIDs        = "pid.available"
)

// Signals returns the current values of the node's eviction signals in the kubelet's order, memory first. They come from /stats/summary,
// and the memory signals also from cgroup files.
func Signals(n *facts.Node) []Signal {
	var out []Signal
	stats, err := n.Stats()
	if err == nil {
		for _, o := range eviction.Observations(stats) {
			e := report.Evidence{Source: StatsSource, Field: o.Field, Value: fmt.Sprint(o.Available), Means: o.Signal + " as measured by the kubelet"}
			if !o.Time.IsZero() {
				e.At.Time = o.Time
			}
			out = append(out, Signal{Name: o.Signal, Available: o.Available, Capacity: o.Capacity, Evidence: []report.Evidence{e}})
		}
	}
	for _, compute := range []func(*facts.Node) (Signal, bool){MemorySignal, allocatableSignal} {
		if s, ok := compute(n); ok {
			out = append(out, s)
		}
	}
	slices.SortStableFunc(out, func(left, right Signal) int { return signalRank(left.Name) - signalRank(right.Name) })
	return out
}

// signalRank returns a sort key that puts memory.available first, allocatableMemory.available second and other signals last.
func signalRank(name string) int {
	order := []string{SignalMemory, SignalAllocatable}
	if i := slices.Index(order, name); i >= 0 {
		return i
	}
	return len(order)
}

// MemorySignal computes the eviction signal memory.available from /proc/meminfo and the root cgroup's memory.stat. It needs cgroup v2.
func MemorySignal(n *facts.Node) (Signal, bool) {
	mem, err := cgroup.ReadMeminfo(n.FS)
	if err != nil || n.Mode != cgroup.V2 {
		return Signal{}, false
	}
	root := cgroup.Group{FS: n.FS, Path: "/"}
	stat, err := root.MemoryStat()
	if err != nil {
		return Signal{}, false
	}
	anon, okAnon := stat.Anon()
	file, okFile := stat.File()
	inactive, okInactive := stat.InactiveFile()
	if !okAnon || !okFile || !okInactive {
		return Signal{}, false
	}
	total := mem["MemTotal"]
	s := Signal{Name: SignalMemory, Available: eviction.MemoryAvailable(total, anon, file, inactive), Capacity: int64(total)}
	s.Evidence = []report.Evidence{n.FileEvidence("proc/meminfo", "MemTotal", fmt.Sprintf("%d kB", total/1024), "total memory")}
	for _, kv := range []struct {
		key   string
		value uint64
	}{{"anon", anon}, {"file", file}, {"inactive_file", inactive}} {
		s.Evidence = append(s.Evidence, n.FileEvidence(root.File("memory.stat"), kv.key, fmt.Sprint(kv.value), "whole node"))
	}
	if hugePages, hugeEvidence := excludedHugePages(n); hugePages > 0 {
		s.Available = max(s.Available-hugePages, 0)
		s.Capacity = max(s.Capacity-hugePages, 0)
		s.Evidence = append(s.Evidence, hugeEvidence...)
		s.Arithmetic = fmt.Sprintf("memory.available = %d − (anon %d + file %d − inactive_file %d) − huge pages %d = %d (kernel memory is not counted)",
			total, anon, file, inactive, hugePages, s.Available)
		return s, true
	}
	s.Arithmetic = fmt.Sprintf("memory.available = %d − (anon %d + file %d − inactive_file %d) = %d (kernel memory and huge pages are not counted)",
		total, anon, file, inactive, s.Available)
	return s, true
}

// excludedHugePages returns the huge page capacity that the kubelet subtracts from memory.available, whether or not it is in use.
func excludedHugePages(n *facts.Node) (bytes int64, evidence []report.Evidence) {
	if n.Object == nil || !n.Gate("HugepageAwareEviction") {
		return 0, nil
	}
	for _, name := range slices.Sorted(maps.Keys(n.Object.Status.Capacity)) {
		if q := n.Object.Status.Capacity[name]; strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) && q.Sign() > 0 {
			const maxBytes = 1 << 60
			bytes = min(bytes+min(q.Value(), maxBytes), maxBytes)
			evidence = append(evidence, report.Evidence{Source: "api:nodes/" + n.Name, Field: "status.capacity." + string(name), Value: q.String(), Means: "not available to the kubelet's signal"})
		}
	}
	return bytes, evidence
}

// allocatableSignal computes allocatableMemory.available: the memory limit of all pods minus their working set.
func allocatableSignal(n *facts.Node) (Signal, bool) {
	g, ok := n.Kubepods()
	if !ok {
		return Signal{}, false
	}
	limit, err := g.MemoryMax()
	current, errCurrent := g.MemoryCurrent()
	stat, errStat := g.MemoryStat()
	if unread := err != nil || errCurrent != nil || errStat != nil; unread || limit.Max {
		return Signal{}, false
	}
	working, ok := cgroup.WorkingSet(current, stat)
	const maxPlausibleBytes = 1 << 62
	if !ok || limit.Bytes > maxPlausibleBytes {
		return Signal{}, false
	}
	inactive, _ := stat.InactiveFile()
	s := Signal{Name: SignalAllocatable, Available: int64(limit.Bytes - min(limit.Bytes, working)), Capacity: int64(limit.Bytes)}
	s.Evidence = []report.Evidence{
		n.FileEvidence(g.File("memory.max"), "", limit.String(), "the node allocatable limit"),
		n.FileEvidence(g.File("memory.current"), "", fmt.Sprint(current), "all pods"),
		n.FileEvidence(g.File("memory.stat"), "inactive_file", fmt.Sprint(inactive), "not counted"),
	}
	s.Arithmetic = fmt.Sprintf("allocatableMemory.available = %d − (%d − %d) = %d", limit.Bytes, current, inactive, s.Available)
	return s, true
}

// Pressure compares a signal with one of its thresholds.
type Pressure struct {
	Signal
	Threshold kubeletconfig.EvictionThreshold
	Level     int64 // the threshold's amount
}

// margin returns how far the eviction signal is above its threshold. It is negative below the threshold.
func (p Pressure) margin() int64 { return p.Available - p.Level }

// NearThreshold reports whether the signal is below its eviction threshold or close above it. By this project's convention, close means
// within 5% of capacity for memory, and within 2% for other signals.
func (p Pressure) NearThreshold() bool {
	if p.Name == SignalMemory || p.Name == SignalAllocatable {
		return p.margin() < p.Capacity/20
	}
	// Disk space, inodes and PIDs run out more slowly than memory, so a smaller margin is enough.
	return p.margin() < p.Capacity/50
}

// ThresholdMet reports whether the signal is below its eviction threshold.
func (p Pressure) ThresholdMet() bool { return p.margin() < 0 }

// FormatAmount formats a value in the signal's unit.
func (s Signal) FormatAmount(v int64) string {
	switch {
	case s.Name == SignalPIDs:
		return fmt.Sprintf("%d PIDs", v)
	case s.CountsInodes():
		return fmt.Sprintf("%d inodes", v)
	case v < 0:
		return "−" + check.Bytes(uint64(-v))
	default:
		return check.Bytes(uint64(v))
	}
}

func (s Signal) CountsInodes() bool {
	return s.Name == "nodefs.inodesFree" || s.Name == "imagefs.inodesFree" || s.Name == "containerfs.inodesFree"
}

// Text describes the eviction signal's value and how far it is above or below its threshold.
func (p Pressure) Text() string {
	kind := "hard"
	if p.Threshold.Soft {
		kind = "soft"
	}
	side := "above"
	gap := p.margin()
	if p.ThresholdMet() {
		side = "below"
		gap = -gap
	}
	return fmt.Sprintf("%s is %s, %s %s the %s threshold of %s", p.Name, p.FormatAmount(p.Available), p.FormatAmount(gap), side, kind, p.Threshold.Quantity(p.Capacity))
}

// CompareWithThresholds pairs every known eviction signal with each of its thresholds, in the order in which the kubelet would act:
// crossed thresholds first, and memory before other signals.
func CompareWithThresholds(n *facts.Node) []Pressure {
	if n.ConfigErr != nil {
		return nil
	}
	thresholds, err := n.Config.EvictionThresholds()
	if err != nil {
		n.Gaps.AddText("nodes/"+n.Name+"/configz.json", err.Error(), "eviction thresholds", "")
	}
	var out []Pressure
	for _, s := range Signals(n) {
		for _, t := range thresholds {
			// The kubelet overrides containerfs with the file system that it is on.
			if t.Signal == s.Name {
				out = append(out, Pressure{Signal: s, Threshold: t, Level: t.Of(s.Capacity)})
			}
		}
	}
	slices.SortStableFunc(out, func(left, right Pressure) int {
		switch {
		case left.ThresholdMet() != right.ThresholdMet():
			return boolToInt(right.ThresholdMet()) - boolToInt(left.ThresholdMet())
		case signalRank(left.Name) != signalRank(right.Name):
			return signalRank(left.Name) - signalRank(right.Name)
		}
		return 0
	})
	return out
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Source returns the file or endpoint that the signal's first piece of evidence was read from, or "".
func (s Signal) Source() string {
	if len(s.Evidence) == 0 {
		return ""
	}
	return s.Evidence[0].Source
}
