package compose

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file collects the fixes that lead the screens of some reports. It chooses none: each is the fix of an answer, or the remedy that
// [report.Remedy.Leads] marks.

// Recommendation is the action of one finding's screen.
type Recommendation struct {
	report.Remedy
	Code report.Code
	// subject is the workload, or else what the finding is about.
	subject report.Subject
	// answer is nil for a finding that the report's screen is not about.
	answer *report.Answer
	// isListed is set if the report has a table with the fix of each finding.
	isListed bool
	// alternatives are all remedies of the finding.
	alternatives []report.Remedy
	omission     Omission
}

// Recommendations are in the order of their precedence.
type Recommendations []Recommendation

// recommendationsOf returns the fix of each answer and each row of a scan, each followed by those of its report's other findings.
func recommendationsOf(reports []report.Report) (all Recommendations) {
	for _, r := range reports {
		switch {
		case r.Plan != nil:
			continue
		case r.Review != nil:
			all = append(all, recommendationsOfReview(r.Review)...)
		case r.Scan != nil:
			all = append(all, recommendationsOfScan(r)...)
		default:
			all = append(all, recommendationsOfFindings(r)...)
		}
	}
	return all
}

func recommendationsOfScan(r report.Report) (all Recommendations) {
	for i, row := range r.Scan.Rows {
		if !needsOwnFix(r.Findings[i], false) {
			continue
		}
		own := recommendationOfAnswer(row.Answer, r.Findings[i], row.Subject, r.Findings[i:i+1])
		isRejection := func(other report.ScanRow) bool {
			return other.Subject == row.Subject && other.Code.Group() == report.GroupAdmission && !other.Over
		}
		if row.Code.Has(report.Alignment) && slices.ContainsFunc(r.Scan.Rows, isRejection) { // only explain compares the two fixes
			own.omission = afterRejection
		}
		all = append(all, own)
	}
	return all
}

func recommendationsOfFindings(r report.Report) (all Recommendations) {
	isListed := r.Drain != nil || r.Upgrade != nil
	hasOwnScreen := r.Answer != nil && !isListed
	advisesNoChange := hasOwnScreen && (r.Answer.Action == report.ActionOK || r.Answer.Action == report.ActionWait)
	for i, f := range r.Findings {
		subject := f.Subject
		if r.Kind == report.PodReport && subject.Kind == "Pod" {
			subject = cmp.Or(r.Workload, subject)
		}
		switch isLead := i == r.LeadIndex(); {
		case !needsOwnFix(f, isLead && r.Verification != nil):
			continue
		case isLead && hasOwnScreen:
			all = slices.Insert(all, 0, recommendationOfAnswer(r.Answer, f, subject, r.Findings))
		case !advisesNoChange:
			own := Recommendation{Code: f.Code, subject: subject, isListed: isListed, alternatives: f.Remedies}
			if k := slices.IndexFunc(f.Remedies, isAdvised); k >= 0 {
				own.Remedy = f.Remedies[k]
			}
			all = append(all, own)
		}
	}
	return all
}

// needsOwnFix is false for the consequence of another finding, for the option to lower a healthy limit, and for a manifest whose name
// other manifests have too. The verdict of verify is no mere option, because the user asked for its target.
func needsOwnFix(f report.Finding, isVerdict bool) bool {
	isOptional := f.Plays() == report.RoleHealthy && !isVerdict
	return !f.Consequence && !isOptional && f.Subject.File == ""
}

func isAdvised(remedy report.Remedy) bool {
	return remedy.Leads && remedy.Action != report.ActionOK && remedy.Action != report.ActionWait
}

func recommendationOfAnswer(answer *report.Answer, f report.Finding, subject report.Subject, findings []report.Finding) Recommendation {
	own := Recommendation{Code: f.Code, subject: subject, answer: answer, alternatives: f.Remedies}
	if AdvisesFix(*answer) {
		own.Remedy = *RemedyOf(answer.Fix, findings)
		own.Action = answer.Action
	}
	return own
}

// RemedyOf returns the remedy that an answer shows, which has its typed steps. If the answer has a fix of its own, the result lacks them.
func RemedyOf(shown *report.Fix, findings []report.Finding) *report.Remedy {
	for _, finding := range findings {
		for i, remedy := range finding.Remedies {
			if remedy.Command == shown.Command && slices.Equal(remedy.Procedure, shown.Steps) && reflect.DeepEqual(remedy.Edits, shown.Edits) {
				return &finding.Remedies[i]
			}
		}
	}
	return &report.Remedy{Summary: shown.Summary, Command: shown.Command, Procedure: shown.Steps, Edits: shown.Edits, Settings: shown.Settings,
		Changes: shown.Changes, Values: shown.Values, Cautions: shown.Cautions}
}

// protectsOlderPods reports whether the finding has a guess that does not lead because its rollout could replace working pods.
func (r Recommendation) protectsOlderPods() bool {
	return slices.ContainsFunc(r.alternatives, func(remedy report.Remedy) bool {
		return remedy.Guessed && remedy.Harm == report.HarmReplacesWorkingPods
	})
}

// rollsOut reports whether the fix edits the pod template of a workload.
func (r Recommendation) rollsOut(workload report.Subject) bool {
	return slices.ContainsFunc(r.Edits, func(edit change.Edit) bool {
		return edit.Kind == workload.Kind && edit.Namespace == workload.Namespace && edit.Name == workload.Name && edit.RollsOut()
	})
}

// stops returns the workload that the fix scales to zero, if any.
func (r Recommendation) stops() (change.Object, bool) {
	for _, edit := range r.Edits {
		if replicas, scales := edit.Replicas(); scales && replicas == 0 {
			return edit.Object, true
		}
	}
	return change.Object{}, false
}
