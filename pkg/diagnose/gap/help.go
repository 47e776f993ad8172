package gap

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// fixable are the failures that more access or another attempt can fix.
var fixable = []report.GapFailure{report.FailureForbidden, report.FailureNotCollected, report.FailureNotFound, report.FailureRefused, report.FailureTimeout, report.FailureUnreadable}

// Help is [HelpFor] an answer that has no finding: all gaps count the same.
func Help(gaps []report.Gap) string { return HelpFor("", gaps) }

// HelpFor is one line that names the missing sources that cost an answer with the code the most, and the
// flag or permission that supplies them. It is "" where nothing is known to help.
func HelpFor(code report.Code, gaps []report.Gap) string { return AdviceFor(code, gaps).Text }

// AdviceFor is [HelpFor] with its parts.
func AdviceFor(code report.Code, gaps []report.Gap) Advice {
	typed := make([]report.Gap, len(gaps))
	for i, g := range gaps {
		typed[i] = decoded(g)
	}
	needed := readBy[code.Group()]
	if code == report.EvidenceMissing {
		needed = measured(typed)
	}
	noDebugPod := slices.ContainsFunc(typed, func(g report.Gap) bool { return g.Source == report.SourceCgroupTree })
	best := bestSupply(typed, needed, noDebugPod)

	wantsUsage := len(best.needed) == 0 || slices.Contains(needed, report.SourceMetricsAPI)
	if smallest := smallestDenied(typed); noDebugPod && wantsUsage && smallest.Text != "" {
		smallest.Needed = len(best.needed) > 0
		return smallest
	}
	if best.gaps == 0 {
		return Advice{}
	}
	const maxNames = 3
	names := best.needed
	if len(names) == 0 {
		names = best.others
	}
	if noDebugPod && best.ofDebugPod && best.how.Flag == "" {
		best.how.Action = withoutQuote(best.how.Text)
	}
	best.how.Needed = len(best.needed) > 0
	return best.how.about(strings.Join(names[:min(len(names), maxNames)], ", "))
}

// measured lists the sources whose lack leaves a subject unchecked. It gives a fix to the cgroup files that nobody asked for,
// which other answers do without.
func measured(gaps []report.Gap) []report.GapSource {
	for i, g := range gaps {
		if g.Source == report.SourceCgroupFile && g.Failure == report.FailureNotCollected {
			gaps[i].Fix = cmp.Or(g.Fix, "the debug pod")
		}
	}
	return []report.GapSource{report.SourceCgroupTree, report.SourceCgroupFile, report.SourceKernelLog, report.SourceCheckpoints, report.SourceTopology, report.SourceMetricsAPI}
}

// supply is one flag or permission, and the gaps that it closes.
type supply struct {
	how Advice
	// ofDebugPod is true if it would let the debug pod run.
	ofDebugPod bool
	// needed names the sources that the answer's rules read, and others the rest.
	needed, others []string
	gaps           int
}

func (s *supply) add(name string, needed bool) {
	names := &s.others
	if needed {
		names = &s.needed
	}
	s.gaps++
	if !slices.Contains(*names, name) {
		*names = append(*names, name)
	}
}

func (s *supply) beats(other *supply) bool {
	if len(s.needed) != len(other.needed) {
		return len(s.needed) > len(other.needed)
	}
	return s.gaps > other.gaps
}

// bestSupply is the one that supplies the most needed sources, and then closes the most gaps.
func bestSupply(gaps []report.Gap, needed []report.GapSource, noDebugPod bool) *supply {
	byHow := map[Advice]*supply{}
	best := &supply{}
	for _, g := range gaps {
		partOfMissingTree := noDebugPod && g.Source == report.SourceCgroupFile
		if !canBeClosed(g) || partOfMissingTree {
			continue
		}
		if noDebugPod && g.Access == report.AccessPrivileged {
			g.Access = report.AccessDebugPod // a debug pod is needed before privileges matter
		}
		how := howToSupply(g)
		name := nameOf(g)
		s := byHow[how]
		switch {
		case how.Text == "":
			s = &supply{how: recorded(g.Fix)}
			name = g.Costs
		case s == nil:
			s = &supply{how: how}
			byHow[how] = s
		}
		s.ofDebugPod = s.ofDebugPod || g.Source == report.SourceCgroupTree
		// A file that does not exist never counts as needed, so that it does not outrank one that more access would supply.
		s.add(name, how.Text != "" && slices.Contains(needed, g.Source))
		if s.beats(best) {
			best = s
		}
	}
	return best
}

// smallestDenied names the denied permission that is closest to a namespace user's: the Metrics API, then pods/exec. Those that
// read a whole node are a cluster administrator's.
func smallestDenied(gaps []report.Gap) Advice {
	for _, small := range []struct {
		source report.GapSource
		name   string
	}{{report.SourceMetricsAPI, "usage"}, {report.SourceCgroupFile, "cgroup stats"}} {
		for _, g := range gaps {
			if g.Source == small.source && g.Failure == report.FailureForbidden && g.Detail != "" {
				return recorded(g.Detail).about(small.name)
			}
		}
	}
	return Advice{}
}

// howToSupply says why a source is missing and how to get it. It is empty where only the gap's own fix says that.
func howToSupply(g report.Gap) Advice {
	switch {
	case g.Source == report.SourceOther, g.Failure == report.FailureNotFound:
		return Advice{}
	case g.Failure == report.FailureTimeout && g.Detail == "":
		return Advice{Text: "the request timed out"}
	case needsPrivileged(g):
		return byFlag("needs", "--privileged")
	case g.Detail != "":
		return recorded(g.Detail)
	case g.Access == report.AccessKubelet:
		return Advice{Text: "needs get nodes/proxy"}
	case g.Access == report.AccessDebugPod:
		return byFlag("collect with", "--access=node")
	case g.Failure == report.FailureForbidden:
		return Advice{Text: "needs the list permission"}
	}
	return Advice{Text: "not collected"}
}

// canBeClosed reports whether more access or another attempt would supply what a gap lacks.
func canBeClosed(g report.Gap) bool {
	return (g.Fix != "" || g.Failure == report.FailureTimeout) && slices.Contains(fixable, g.Failure)
}

// needsPrivileged is false if a timeout or a read error explains the gap.
func needsPrivileged(g report.Gap) bool {
	hasReadError := g.Failure == report.FailureUnreadable && g.Detail != ""
	return g.Access == report.AccessPrivileged && g.Failure != report.FailureTimeout && !hasReadError
}
