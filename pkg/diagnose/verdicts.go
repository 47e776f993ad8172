package diagnose

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Verdicts sorts the reports of several pods: identical verdicts stand together,
// the worst first, each in the order that the reports had. The same findings by
// code, reason, key, severity, confidence and what they are about are the same verdict,
// whatever their numbers, unless their fixes edit different workloads or name different settings.
// Replicas that need a change or a look for the same cause are one verdict too, led by the largest change.
// While replicas are rejected, the alignment of the running ones becomes a row of the rejection's screen.
func Verdicts(reports []report.Report) []report.Verdict {
	type group struct {
		weight  []int
		reports []report.Report
	}
	index := map[string]int{}
	var groups []group
	for _, r := range reports {
		key := cmp.Or(workloadCauseKey(r), verdictKey(r)+fixKey(r)+servingKey(r)+unexplainedKey(r))
		if r.Decision != nil && r.Answer.Code.Group() == report.GroupPlacement && r.Answer.Table != nil { // each pod has its own CPUs
			key += strconv.Quote(r.Metadata.Namespace + "/" + r.Metadata.Name)
		}
		i, known := index[key]
		if !known {
			i = len(groups)
			index[key] = i
			groups = append(groups, group{weight: weigh(r)})
		}
		groups[i].reports = append(groups[i].reports, r)
		groups[i].weight = slices.MinFunc([][]int{groups[i].weight, weigh(r)}, slices.Compare)
	}
	slices.SortStableFunc(groups, func(a, b group) int { return slices.Compare(a.weight, b.weight) })
	moveFixesAhead(groups, func(g group) report.Report { return g.reports[0] })
	verdicts := make([]report.Verdict, 0, len(groups))
	n := 0
	for _, g := range groups {
		v := report.Verdict{Codes: []report.Code{}}
		if workloadCauseKey(g.reports[0]) != "" {
			sortReplicas(g.reports)
		}
		for i, f := range g.reports[0].Findings {
			shared := i == g.reports[0].LeadIndex() || allHave(g.reports, f.Code) // one cause can have several codes
			if shared && !slices.Contains(v.Codes, f.Code) {
				v.Codes = append(v.Codes, f.Code)
			}
		}
		for _, r := range g.reports {
			v.Pods = append(v.Pods, report.Metadata{Namespace: r.Metadata.Namespace, Name: r.Metadata.Name, Node: r.Metadata.Node, File: r.Metadata.File})
			reports[n] = r
			n++
		}
		verdicts = append(verdicts, v)
	}
	subordinateAlignment(reports)
	showRolloutsOnce(reports)
	return verdicts
}

// weigh is what a report is compared by, the worst first: the gravity of its
// first finding, how many critical ones and how many warnings there are, how sure
// the first is, its place in the catalogue, and how many warnings are unexplained.
func weigh(r report.Report) []int {
	if len(r.Findings) == 0 {
		return []int{len(report.Severities())}
	}
	count := map[report.Severity]int{}
	for _, f := range r.Findings {
		count[f.Severity]++
	}
	first := r.Findings[r.LeadIndex()]
	wasRejectedEarlier := first.Past && first.Severity == report.Info && first.Code.Group() == report.GroupAdmission
	leavesWithoutProblem := r.IsTerminating && first.Severity == report.Info && r.Answer != nil &&
		(r.Answer.Role == report.RoleHealthy || r.Answer.Role == report.RoleUnknown)
	if wasRejectedEarlier || leavesWithoutProblem || first.Reason == lifecycle.ReasonOlderTemplate { // the current pods lead
		return []int{len(report.Severities())}
	}
	backsOff := first.Code == report.CrashLoopBackOff && first.Severity == report.Info
	if backsOff || lifecycle.Waiting(check.Finding{Finding: first}) { // it does not run: worse than all that is only noted
		first.Severity = report.Warning
	}
	return weighByPhase([]int{first.Severity.Rank(), -count[report.Critical], -count[report.Warning], first.Confidence.Rank(), first.Code.Position(), -len(unexplainedOf(r))}, first)
}

func verdictKey(r report.Report) string {
	var b strings.Builder
	for _, f := range r.Findings {
		s := f.Subject
		switch {
		case s.Kind == "Pod" && s.Namespace == r.Metadata.Namespace && s.Name == r.Metadata.Name,
			s.Kind == "Node" && s.Name == r.Metadata.Node:
			s.Namespace, s.Name = "", ""
		}
		for _, part := range []string{string(f.Code), string(f.Reason), f.Key, string(f.Severity), string(f.Confidence), s.Kind, s.Namespace, s.Name, s.Container, s.File} {
			b.WriteString(strconv.Quote(part))
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// fixKey is what a report's fix changes beyond the pod itself.
func fixKey(r report.Report) (key string) {
	if r.Answer == nil || r.Answer.Fix == nil || r.Answer.Role == report.RoleHealthy {
		return ""
	}
	for _, e := range r.Answer.Fix.Edits {
		if e.Kind != "Pod" {
			key += strconv.Quote(e.Kind + "/" + e.Namespace + "/" + e.Name)
		}
	}
	for _, s := range r.Answer.Fix.Settings {
		key += strconv.Quote(s.Argument)
	}
	return key
}

// servingKey keeps pods without a problem apart if some are terminating or not Ready, which no finding shows.
func servingKey(r report.Report) string {
	if r.Answer == nil || len(r.Findings) == 0 || r.Findings[r.LeadIndex()].Severity != report.Info {
		return ""
	}
	return strconv.Quote(r.Answer.Title)
}

// unexplainedKey keeps a pod with an unexplained warning apart from the pods without it.
func unexplainedKey(r report.Report) string {
	if quotes := unexplainedOf(r); len(quotes) > 0 {
		return strconv.Quote(quotes[0].Field)
	}
	return ""
}

func unexplainedOf(r report.Report) []report.Evidence {
	if r.Answer == nil {
		return nil
	}
	return r.Answer.Unexplained
}
