package inuse

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Memory is one measurement of a container's or a pod's memory, from cgroup files, the kubelet, the Metrics API or history.
// Amounts are bytes, and 0 where the source does not have them.
type Memory struct {
	Total, Anon, Shared, Cache, Slab uint64
	// Held is what counts toward an OOM kill, as closely as the source shows it.
	Held  uint64
	Basis Basis
	// Swappable is the part of Held that still fits in swap.
	Swappable uint64
	// Limit is 0 if there is none.
	Limit uint64
	// Flat is set if usage was seen to have stopped growing.
	Flat bool
	// From and Until are the window of which this is the peak. They are zero for a current reading.
	From, Until time.Time
	// Most is the highest confidence that the source supports.
	Most report.Confidence
	// Because is the evidence for the amounts.
	Because []report.Evidence

	// HeldBecause replaces Because as the evidence for Held, and Arithmetic shows how Held was computed.
	HeldBecause, LimitBecause []report.Evidence
	Arithmetic                string
}

// Basis is how Held relates to unreclaimable memory.
type Basis int

const (
	NotMeasured Basis = iota
	// Usage includes all page cache, which fills any limit.
	Usage
	// WorkingSet includes the active page cache.
	WorkingSet
	// Anonymous leaves out kernel memory, and tmpfs unless Shared has it.
	Anonymous
	// PartlyUnreclaimable is the sum of the keys of an incomplete memory.stat.
	PartlyUnreclaimable
	Unreclaimable
)

// UnreclaimableShare returns the memory that can be neither reclaimed nor swapped out as a fraction of the limit, 0 without a limit.
func (m Memory) UnreclaimableShare() float64 {
	if m.Limit == 0 {
		return 0
	}
	return float64(m.Held-m.Swappable) / float64(m.Limit)
}

// NearLimit reports whether memory usage is so close to the limit that a little growth would cause an OOM kill. It returns Unknown if the
// measurement can neither show nor exclude that.
func (m Memory) NearLimit() facts.Answer {
	reaches := func(bytes uint64) bool { return float64(bytes) >= memcg.NearLimitShare*float64(m.Limit) }
	lowerBound := m.Basis == Anonymous || m.Basis == PartlyUnreclaimable
	switch {
	case m.Limit == 0 || m.Flat:
		return facts.No
	case m.Basis > Usage && reaches(m.Held-m.Swappable):
		return facts.Yes
	case m.Basis == NotMeasured, reaches(m.Held), lowerBound && (m.Total == 0 || reaches(m.Total)):
		return facts.Unknown
	}
	return facts.No
}

// IsFlatBelowLimit reports whether peak exceeds usage by at most 2% of the limit, and is at most 97% of the limit.
func IsFlatBelowLimit(peak, usage, limit uint64) bool {
	return peak <= min(usage+limit/50, limit/100*97)
}

// setAmount stores an amount in *to and appends its evidence, unless it is 0 or implausibly large.
func (m *Memory) setAmount(to *uint64, amount uint64, e report.Evidence) {
	if amount > 0 && amount < 1<<60 {
		*to = amount
		e.Value = fmt.Sprint(amount)
		m.Because = append(m.Because, e)
	}
}

// withEstimatedUnreclaimable returns a copy in which Held, the unreclaimable memory, is estimated as anonymous plus shared memory, or else
// as Total. totalBasis says what Total measures.
func (m Memory) withEstimatedUnreclaimable(totalBasis Basis) Memory {
	switch {
	case m.Anon > 0:
		m.Held = m.Anon + m.Shared
		m.Basis = Anonymous
		m.Most = report.Likely
	case m.Total > 0:
		m.Held = m.Total
		m.Basis = totalBasis
		m.Most = report.Possible
	}
	return m
}
