package check

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Order sorts findings in place by severity, relevance, confidence, position in the catalogue of codes, measured harm and subject name.
// The sort is stable, so containers keep the order of the pod spec. Within a severity, a cause then moves ahead of its effects.
func Order(findings []Finding) {
	slices.SortStableFunc(findings, func(left, right Finding) int {
		return cmp.Or(
			cmp.Compare(left.Severity.Rank(), right.Severity.Rank()),
			cmp.Compare(relevanceRank(left), relevanceRank(right)),
			cmp.Compare(left.Confidence.Rank(), right.Confidence.Rank()),
			cmp.Compare(catalogueRank(left.Code), catalogueRank(right.Code)),
			cmp.Compare(right.Harm, left.Harm),
			cmp.Compare(left.Code.Position(), right.Code.Position()),
			cmp.Compare(left.Subject.Kind, right.Subject.Kind),
			cmp.Compare(left.Subject.Namespace, right.Subject.Namespace),
			cmp.Compare(left.Subject.Name, right.Subject.Name),
		)
	})
	for i, cause := range findings {
		if len(cause.Explains) == 0 {
			continue
		}
		if j := slices.IndexFunc(findings[:i], func(f Finding) bool { return f.Severity == cause.Severity && Explains(cause, f) }); j >= 0 {
			// Move the cause directly before its first effect.
			copy(findings[j+1:i+1], findings[j:i])
			findings[j] = cause
		}
	}
}

var throttlingPosition = slices.IndexFunc(report.Catalogue(), func(e report.Entry) bool { return e.Traits&report.Throttling != 0 })

// catalogueRank returns a code's position in the catalogue of codes. All throttling codes share one position, so that measured harm orders
// them.
func catalogueRank(code report.Code) int {
	if code.Has(report.Throttling) {
		return throttlingPosition
	}
	return code.Position()
}

// relevanceRank returns a sort key that puts intended blockers and current problems first, then past and transient ones, and background information last.
func relevanceRank(f Finding) int {
	switch aside := f.Code.Has(report.Aside); {
	case aside && f.Code.Group() == report.GroupEvidence:
		return 3
	case aside:
		return 2
	case f.Past, f.Passing:
		return 1
	case f.Intended:
		return -1
	}
	return 0
}

// Explains reports whether effect is a consequence of cause. Findings about different objects of one kind never explain each other.
// Nor do findings about different containers, except for kubelet admission, which applies to the whole pod.
func Explains(cause, effect Finding) bool {
	causeSubject := cause.Subject
	effectSubject := effect.Subject
	otherObject := causeSubject.Kind == effectSubject.Kind && (causeSubject.Namespace != effectSubject.Namespace || causeSubject.Name != effectSubject.Name)
	otherContainer := differentContainers(causeSubject, effectSubject) && effect.Code.Group() != report.GroupAdmission
	return slices.Contains(cause.Explains, effect.Code) && !otherObject && !otherContainer
}

// Mark flags the main finding, findings[lead], and the findings that repeat or follow from another, so that every output format shows each
// cause once. It sets Lead, Repeats, Alike and Consequence.
func Mark(findings []Finding, lead int) {
	if len(findings) == 0 {
		return
	}
	var causes []Finding
	for i := range findings {
		finding := &findings[i]
		finding.Lead = i == lead
		finding.Repeats = false
		finding.Alike = nil
		if len(finding.Explains) > 0 {
			causes = append(causes, *finding)
		}
	}
	markedByObject := map[report.Subject][]*Finding{}
	mark := func(finding *Finding) {
		finding.Consequence = slices.ContainsFunc(causes, func(cause Finding) bool { return Explains(cause, *finding) })
		markRepeat(finding, markedByObject)
	}
	// The main finding is marked first, so that it is never the repeat of another.
	mark(&findings[lead])
	for i := range findings {
		if i != lead {
			mark(&findings[i])
			findings[i].Repeats = findings[i].Repeats || isRedundant(findings[lead], findings[i])
		}
	}
	for i := range findings {
		if finding := &findings[i]; len(finding.Alike) == 1 && slices.ContainsFunc(finding.Figures, isOthersFigure) {
			finding.Alike = nil // a figure already names the other container
		}
	}
}

// markRepeat sets Repeats if a finding repeats one that was marked earlier for the same object. If the two differ only in their
// container, the earlier one lists that container in Alike, unless they are healthy findings. Otherwise finding joins markedByObject.
func markRepeat(finding *Finding, markedByObject map[report.Subject][]*Finding) {
	object := finding.Subject
	object.Container = ""
	for _, earlier := range markedByObject[object] {
		if isSameInOtherContainer(earlier, finding) {
			finding.Repeats = true
			if finding.Plays() != report.RoleHealthy && !slices.Contains(earlier.Alike, finding.Subject.Container) {
				earlier.Alike = append(earlier.Alike, finding.Subject.Container)
			}
			return
		}
		finding.Repeats = finding.Repeats || sameCause(earlier, finding)
	}
	markedByObject[object] = append(markedByObject[object], finding)
}

// isRedundant reports whether f restates the main finding, lead, or offers a fix that the main finding makes pointless.
func isRedundant(lead, f Finding) bool {
	tunesBudgets := f.Code.Has(report.Budgeted) && f.Code.Role() == report.RoleContext
	switch {
	case f.OfWorkload:
		return Explains(lead, f)
	case f.Code == report.InitContainerHoldsCPUs:
		return lead.Reason == ReasonHeldByInitContainer
	case f.Code.Has(report.ChildProcess): // the main finding already reports the OOM kill in that container
		return lead.Category() == report.CategoryOOMKill && lead.Subject == f.Subject
	case f.Code.Has(report.Minor) && f.Code.Group() == report.GroupShrinking: // the user did not ask about scale-down
		return lead.Severity != report.Info
	case lead.Code.Has(report.Need | report.Churn): // the nodes are needed or replaced too often, so advice on budgets is beside the point
		return tunesBudgets
	case lead.Code.Has(report.Forced) && lead.Subject.Kind == "Node": // the node is removed regardless of budgets and consolidation
		return tunesBudgets || f.Code.Has(report.PoolWide|report.ConsolidationOnly)
	case lead.Code.Has(report.Blocker) && lead.Severity == report.Critical: // a stuck removal implies that the node is being removed
		return f.Code.Has(report.Forced) && f.Plays() == report.RoleCause && f.Subject == lead.Subject
	}
	return false
}

// isOthersFigure reports whether a figure is the one that lists other containers or pods with the same problem.
func isOthersFigure(f report.Figure) bool { return f.Kind == report.FigureOthers }

// isSameInOtherContainer reports whether two findings have the same code, reason, key and severity, but are about different containers.
func isSameInOtherContainer(left, right *Finding) bool {
	sameIdentity := left.Code == right.Code && left.Reason == right.Reason && left.Key == right.Key
	return sameIdentity && left.Severity == right.Severity && differentContainers(left.Subject, right.Subject)
}

// sameCause reports whether two findings about one subject describe the same problem. If f's first fix has steps, they do if
// the earlier finding's first fix has the same steps. Otherwise they do if they are different codes for the same event, unless f is about
// scale-down. An info finding never repeats another.
func sameCause(earlier, f *Finding) bool {
	if earlier.Subject != f.Subject || f.Severity == report.Info {
		return false
	}
	if len(f.Remedies) > 0 && !IsAdvice(f.Remedies[0]) {
		return len(earlier.Remedies) > 0 && earlier.Remedies[0].Steps.Equal(f.Remedies[0].Steps)
	}
	distinctKills := isProvenKillOnNode(earlier) && isProvenKillOnNode(f) // one kill has only one proven cause
	return earlier.Code != f.Code && earlier.Happened() == f.Happened() && f.Code.Group() != report.GroupShrinking && !distinctKills
}

func isProvenKillOnNode(f *Finding) bool {
	return f.Subject.Kind == "Node" && f.Category() == report.CategoryOOMKill && f.Confidence == report.Proven
}

func differentContainers(left, right report.Subject) bool {
	return left.Container != "" && right.Container != "" && left.Container != right.Container
}
