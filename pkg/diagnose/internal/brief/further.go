package brief

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// chooseFurtherProblems fills in the Also rows: other containers with the same problem, other problems, routine removals, the
// setting that slows removals, and the nodes that the workload keeps.
func chooseFurtherProblems(brief *screen.Brief, r report.Report) {
	var texts []string
	if containers := otherAffectedContainers(r); len(containers) > 0 {
		texts = append(texts, "affects "+check.Noun(len(containers), "container")+" "+screen.FirstNames(containers))
	}
	for _, finding := range furtherFindings(r) {
		isInTable := r.Kind == report.NodeReport && r.Answer.Table != nil && finding.Code.Has(report.Blocker)
		if !finding.Code.Has(report.Coverage) && !isInTable {
			texts = append(texts, problemText(finding, r))
		}
	}
	for i, finding := range r.Findings {
		if i != r.LeadIndex() && finding.Severity == report.Info && len(finding.Removals) > 0 && !finding.Repeats {
			if isShownAsApplied := isOnlyRollout(finding) && report.Figures(r.Answer.Figures).Has(check.FigureApplied); !isShownAsApplied {
				texts = append(texts, removalsText(finding, r))
			}
		}
		isInPeriod := finding.Code == report.NodesReplaced && finding.Episode != nil
		if i != r.LeadIndex() && (isInPeriod || isPendingRejection(finding, r)) {
			texts = append(texts, headlineWithSubject(finding, r))
		}
	}
	for _, finding := range warningsBehindReassurance(r) {
		texts = append(texts, headlineWithSubject(finding, r))
	}
	if r.Answer.SlowDown != "" {
		texts = append(texts, r.Answer.SlowDown)
	}
	texts = slices.Compact(texts) // such as the same wrong limit in the cgroups of a container and of its pod
	shown := min(len(texts), screen.MaxAlso)
	for _, text := range texts[:shown] {
		brief.Also = append(brief.Also, screen.Also.Row(text))
	}
	if r.Protected != nil && shown < screen.MaxAlso {
		brief.Also = append(brief.Also, screen.Also.Row(compose.Protection(*r.Protected)))
	}
	brief.MoreFindings = len(texts) - shown
}

// isOnlyRollout reports whether rollouts caused all of a finding's removals.
func isOnlyRollout(finding report.Finding) bool {
	hasOtherCause := slices.ContainsFunc(finding.Removals, func(removal report.Removal) bool { return removal.Cause != trace.Rollout })
	return len(finding.Removals) > 0 && !hasOtherCause
}

// WithoutRollouts returns a report without its Also rows about pods that a rollout replaced.
func WithoutRollouts(r report.Report) report.Report {
	brief := *r.Answer.Brief
	for _, finding := range r.Findings {
		if finding.Severity == report.Info && isOnlyRollout(finding) {
			text := removalsText(finding, r)
			brief.Also = slices.DeleteFunc(slices.Clone(brief.Also), func(row screen.Row) bool { return row.Text == text })
		}
	}
	return withBrief(r, brief)
}

// Reassures reports whether the answer of a report asks for no action, or reaches no conclusion.
func Reassures(r report.Report) bool {
	return r.Answer != nil && len(r.Findings) > 0 && check.Reassures(r.Answer)
}

// warningsBehindReassurance returns the warnings about scale-down that were set aside as beside the point, if the answer reassures. Each
// code counts once. The answer itself lists needs, and blockers in its table or beside a node's need.
func warningsBehindReassurance(r report.Report) (hidden []report.Finding) {
	if !Reassures(r) {
		return nil
	}
	listsBlockers := r.Answer.Table != nil || (r.Kind == report.NodeReport && leadOf(r).Code.Has(report.Need))
	for _, finding := range r.Findings {
		isListed := finding.Code.Has(report.Need) || (listsBlockers && finding.Code.Has(report.Blocker))
		isWarning := finding.Matters() && finding.Code.Group() == report.GroupShrinking
		if isWarning && !isListed && !namesCode(r, finding.Code) && !hasCode(hidden, finding.Code) {
			hidden = append(hidden, finding)
		}
	}
	return hidden
}

// namesCode reports whether the answer or a further problem has a code.
func namesCode(r report.Report, code report.Code) bool {
	return leadOf(r).Code == code || hasCode(furtherFindings(r), code)
}

func hasCode(findings []report.Finding, code report.Code) bool {
	return slices.ContainsFunc(findings, func(finding report.Finding) bool { return finding.Code == code })
}

// WithWarningsOfPool returns the report of a pod or node with rows for warnings that only the report of its pool has.
func WithWarningsOfPool(r report.Report, warnings []report.Finding) report.Report {
	brief := *r.Answer.Brief
	for _, warning := range warnings {
		if len(brief.Also) < screen.MaxAlso && !hasCode(r.Findings, warning.Code) {
			text := check.SubjectText(warning.Subject) + ": " + headlineOf(warning) + "; see " + change.Plugin("budgets", warning.Subject.Name).String()
			brief.Also = append(slices.Clip(brief.Also), screen.Also.Row(text))
		}
	}
	return withBrief(r, brief)
}

// isPendingRejection reports whether a finding names a running pod that the node's kubelet would reject if it restarted as it is.
func isPendingRejection(finding report.Finding, r report.Report) bool {
	return r.Kind == report.NodeReport && r.Restart == nil && check.RejectsAtRestart(finding)
}

// otherAffectedContainers returns the other containers that have the answer's problem. It returns nil if the fix already shows a change for
// each of them.
func otherAffectedContainers(r report.Report) []string {
	alike := leadOf(r).Alike
	if r.Answer.Fix == nil {
		return alike
	}
	for _, container := range alike {
		if !slices.ContainsFunc(r.Answer.Fix.Changes, func(c change.FieldChange) bool { return c.Container == container }) {
			return alike
		}
	}
	return nil
}

// furtherFindings returns the critical findings, warnings and intended blockers that the answer is not about, each cause once.
func furtherFindings(r report.Report) (further []report.Finding) {
	for i, finding := range r.Findings {
		isProblem := finding.Severity != report.Info && r.Answer.More > 0
		if i != r.LeadIndex() && (isProblem || finding.Intended) && !finding.Repeats {
			further = append(further, finding)
		}
	}
	return further
}

// problemText formats a further problem with its short fix, as in "CPU throttled: throttled in 41% of CFS periods; fix: raise the CPU
// limit".
func problemText(finding report.Finding, r report.Report) string {
	text := headlineWithSubject(finding, r)
	if finding.Heading() != r.Answer.Heading() {
		text = finding.Heading() + ": " + text
	}
	if len(finding.Alike) > 0 {
		text += " (also " + screen.FirstNames(finding.Alike) + ")"
	}
	if !hasOwnFix(finding, r) {
		return text
	}
	if fix := cmp.Or(finding.Remedies[0].Short, finding.ShortFix, finding.Code.Fix()); fix != "" {
		text += "; fix: " + fix
	}
	return text
}

// hasOwnFix reports whether a further finding has a fix that is worth showing. It returns false for a consequence of another finding, for
// advice to wait or do nothing, and for changes that the answer already shows.
func hasOwnFix(finding report.Finding, r report.Report) bool {
	if len(finding.Remedies) == 0 || finding.Consequence {
		return false
	}
	remedy := finding.Remedies[0]
	shown := r.Answer.Fix
	isNew := func(c change.FieldChange) bool { return !slices.Contains(shown.Changes, c) }
	repeats := shown != nil && len(remedy.Changes) > 0 && !slices.ContainsFunc(remedy.Changes, isNew) && finding.Subject == leadOf(r).Subject
	return remedy.Action != report.ActionOK && remedy.Action != report.ActionWait && !repeats
}

// headlineWithSubject returns a finding's headline, prefixed with its object or container if that differs from the one that the answer is
// about.
func headlineWithSubject(finding report.Finding, r report.Report) string {
	subject := finding.Subject
	lead := leadOf(r).Subject
	headline := headlineOf(finding)
	switch {
	case subject.Name != lead.Name && subject.Name != r.Metadata.Name:
		return check.SubjectText(subject) + ": " + headline
	case subject.Container != "" && lead.Container != "" && subject.Container != lead.Container:
		return "container " + subject.Container + ": " + strings.TrimPrefix(headline, subject.Container+" ")
	}
	return headline
}

func headlineOf(finding report.Finding) string {
	return check.HeadlineOf(check.Finding{Finding: finding})
}

// WithSameMistake returns a manifest's report with a row that names the other workloads that have its mistake.
func WithSameMistake(r report.Report, workloads []string) report.Report {
	if len(workloads) == 0 {
		return r
	}
	return withFirstAlso(r, "the same mistake is in "+screen.FirstNames(workloads))
}

func withFirstAlso(r report.Report, text string) report.Report {
	brief := *r.Answer.Brief
	kept := min(len(brief.Also), screen.MaxAlso-1)
	brief.MoreFindings += len(brief.Also) - kept
	brief.Also = append([]screen.Row{screen.Also.Row(text)}, brief.Also[:kept]...)
	return withBrief(r, brief)
}

func withBrief(r report.Report, brief screen.Brief) report.Report {
	r.Answer = new(*r.Answer)
	r.Answer.Brief = &brief
	return r
}
