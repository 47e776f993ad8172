package diagnosis

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NearLimitFinding is the finding for a measurement that is near its limit, without a cause or a fix. who is "container app" or
// "the pod's cgroup".
func NearLimitFinding(m inuse.Memory, subject report.Subject, who string) (check.Finding, bool) {
	if m.NearLimit() != facts.Yes {
		return check.Finding{}, false
	}
	held := m.Held - m.Swappable
	share := min(m.UnreclaimableShare(), 1)
	left := check.Bytes(m.Limit - min(held, m.Limit))
	kind := "unreclaimable"
	amount := check.BytesWithExact(held)
	headline := left + " of memory remains before an OOM kill"
	switch {
	case m.Basis == inuse.PartlyUnreclaimable:
		amount = "at least " + amount
	case m.Basis == inuse.Anonymous && m.Shared > 0:
		kind = "anonymous memory and tmpfs"
	case m.Basis == inuse.Anonymous:
		kind = "anonymous memory"
	case m.Basis == inuse.WorkingSet:
		kind = "in use, possibly including page cache"
		headline = "memory usage is close to the limit"
	}
	verb := "uses"
	if !m.Until.IsZero() {
		verb = "peaked at"
		headline = fmt.Sprintf("memory usage peaked at %s of the limit", check.Percent(share))
	}
	because := m.HeldBecause
	if because == nil {
		because = m.Because
	}
	f := check.NewFinding(report.MemoryNearLimit, m.Most, subject, fmt.Sprintf("%s %s %s, %s of its limit of %s. That is %s.",
		check.Capitalize(who), verb, amount, check.Percent(share), check.BytesWithExact(m.Limit), kind))
	f.Because = append(append(f.Because, m.LimitBecause...), because...)
	f.Headline = headline
	f.Harm = share
	f.Arithmetic = strings.TrimPrefix(fmt.Sprintf("%s; %d / %d = %s", m.Arithmetic, held, m.Limit, check.Percent(m.UnreclaimableShare())), "; ")
	f.Figures = []report.Figure{{Name: "memory", Share: &share, Text: memsize.FormatPartOf(held, m.Limit) + " now (" + kind + ")"}}
	return f, true
}
