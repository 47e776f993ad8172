package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// GroupScreen is the screen of a group of pods with the same verdict.
type GroupScreen struct {
	screen.Screen
	// Report is that of the first pod, and Others are the further pods.
	Report report.Report
	Others []report.Metadata
}

// Selection returns a screen for each group of pods with the same verdict. A finding about a whole workload is shown once. If any group has
// a problem, the groups without one get only a headline. A group that only repeats the fix for its workload's evicted pods is a row of
// their screen.
func Selection(list report.List) (screens []GroupScreen) {
	groups := slices.DeleteFunc(groupsOf(list), func(group podGroup) bool { return group.first.Answer == nil || isFolded(group.first) })
	anyGroupHasProblem := slices.ContainsFunc(groups, func(group podGroup) bool { return !hasNoProblem(group.first) && !isPastRejection(group.first) })
	var shownNotes []screen.Row
	var shownWorkloads []report.Subject
	for _, group := range groups {
		s := Report(group.first)
		s.Notes = withoutRepeatedAlsoRows(s.Notes, shownNotes)
		shownNotes = append(shownNotes, s.Notes...)
		hasFurtherProblem := slices.ContainsFunc(s.Notes, isAlsoRow)
		workload, isAboutWorkload := removalsWorkload(group.first)
		evicted := slices.IndexFunc(screens, func(shown GroupScreen) bool { return shown.canMention(group.first) })
		switch {
		case evicted >= 0 && !isAboutWorkload && !hasFurtherProblem:
			screens[evicted].Notes = append(screens[evicted].Notes, screen.Also.Row(s.Title+", "+group.names()+": "+s.Headline))
			screens[evicted].More = cmp.Or(screens[evicted].More, "more in -o wide")
			continue
		case isAboutWorkload:
			isShown := slices.Contains(shownWorkloads, workload) || slices.ContainsFunc(screens, func(shown GroupScreen) bool { return haveSameChanges(shown.Report, group.first) })
			if !hasFurtherProblem && (isShown || removedPodsHaveAnswers(group.first, list)) {
				continue // other screens show all that this one would
			}
			shownWorkloads = append(shownWorkloads, workload)
		case anyGroupHasProblem && hasNoProblem(group.first) && !hasFurtherProblem:
			s = screen.Screen{Title: s.Title, Subject: group.names(), Headline: s.Headline, Tone: s.Tone}
		case len(group.others) > 0:
			s = withPodCount(s, group, list.Selection.Pods, mayHaveMorePods(group, groups, list.Selection))
		}
		screens = append(screens, GroupScreen{Screen: s, Report: group.first, Others: group.others})
	}
	if len(screens) > 0 {
		screens[0].Notes = withUnreadFiles(screens[0].Notes, list.Selection.NotRead)
	}
	return screens
}

// canMention reports whether a screen about evicted pods has the fix of another report of their workload, and room for its row.
func (g GroupScreen) canMention(other report.Report) bool {
	shown := g.Report.Answer.Fix
	if shown == nil || other.Answer.Fix == nil || len(g.Report.Findings) == 0 || g.Report.Workload != other.Workload {
		return false
	}
	isEvicted := g.Report.Findings[g.Report.LeadIndex()].Category() == report.CategoryEvicted
	hasSameFix := shown.Command != "" && shown.Command == other.Answer.Fix.Command && shown.Summary == other.Answer.Fix.Summary
	return isEvicted && hasSameFix && !slices.ContainsFunc(g.Notes, isAlsoRow)
}

// WideSelection returns the groups of [Selection], and then those that the default screen leaves out.
func WideSelection(list report.List) []GroupScreen {
	screens := Selection(list)
	shown := map[report.Metadata]bool{}
	for _, group := range screens {
		shown[group.Report.Metadata] = true
	}
	for _, group := range groupsOf(list) {
		if !shown[group.first.Metadata] {
			screens = append(screens, GroupScreen{Report: group.first, Others: group.others})
		}
	}
	return screens
}

func isFolded(r report.Report) bool { return r.Answer.Brief != nil && r.Answer.Brief.Folded }

func isAlsoRow(row screen.Row) bool { return row.Label == screen.Also }

// withoutRepeatedAlsoRows removes the Also rows whose text an earlier screen has shown. It modifies notes.
func withoutRepeatedAlsoRows(notes, shownNotes []screen.Row) []screen.Row {
	return slices.DeleteFunc(notes, func(row screen.Row) bool {
		return isAlsoRow(row) && slices.ContainsFunc(shownNotes, func(shown screen.Row) bool { return shown.Text == row.Text })
	})
}

// podGroup is the report of the first pod with a verdict, and the other pods that have it.
type podGroup struct {
	first  report.Report
	others []report.Metadata
}

// groupsOf returns a group for each verdict of a selection. list.Items has the reports of the pods in the order of the verdicts.
func groupsOf(list report.List) (groups []podGroup) {
	firstItem := 0 // the index of the verdict's first report
	for _, verdict := range list.Selection.Verdicts {
		if firstItem < len(list.Items) {
			otherPods := verdict.Pods[min(1, len(verdict.Pods)):]
			groups = append(groups, podGroup{first: list.Items[firstItem], others: otherPods})
		}
		firstItem += max(len(verdict.Pods), 1) // a verdict without pods still has one report
	}
	return groups
}

// otherNames returns the names of the group's other pods. It omits a namespace that equals that of the first pod.
func (g podGroup) otherNames() (names []string) {
	for _, pod := range g.others {
		if pod.Namespace == g.first.Metadata.Namespace {
			pod.Namespace = ""
		}
		names = append(names, strings.TrimPrefix(pod.Namespace+"/"+pod.Name, "/"))
	}
	return names
}

func (g podGroup) names() string {
	if g.first.Spec != nil && len(g.others) == 0 { // it has the kind of a manifest
		return inFile(g.first.Answer.Subject, g.first)
	}
	first := strings.TrimPrefix(g.first.Metadata.Namespace+"/"+g.first.Metadata.Name, "/")
	return screen.FirstNames(append([]string{inFile(first, g.first)}, g.otherNames()...))
}

// hasNoProblem reports whether a pod's report shows no problem and has no fix.
func hasNoProblem(r report.Report) bool {
	noProblem := r.Answer.Role == report.RoleHealthy || r.Answer.Role == report.RoleUnknown
	return noProblem && r.Answer.Fix == nil
}

func isPastRejection(r report.Report) bool {
	return r.Answer.Role == report.RolePast && r.Answer.Code.Group() == report.GroupAdmission
}

// removalsWorkload returns the workload whose removed pods an answer is about.
func removalsWorkload(r report.Report) (report.Subject, bool) {
	if len(r.Findings) == 0 {
		return report.Subject{}, false
	}
	lead := r.Findings[r.LeadIndex()]
	if !lead.OfWorkload || len(lead.Removals) == 0 {
		return report.Subject{}, false
	}
	return lead.Removals[0].Workload, true
}

func haveSameChanges(left, right report.Report) bool {
	one := left.Answer.Fix
	other := right.Answer.Fix
	return one != nil && other != nil && len(one.Changes) > 0 && slices.Equal(one.Changes, other.Changes)
}

// removedPodsHaveAnswers reports whether each pod that an answer lists as removed still exists, and has a problem of its own in the list.
func removedPodsHaveAnswers(r report.Report, list report.List) bool {
	answered := map[string]bool{}
	for _, other := range list.Items {
		if _, ofWorkload := removalsWorkload(other); other.Answer != nil && !ofWorkload && !hasNoProblem(other) {
			answered[other.Metadata.Namespace+"/"+other.Metadata.Name] = true
		}
	}
	return !slices.ContainsFunc(r.Findings[r.LeadIndex()].Removals, func(removal report.Removal) bool {
		return !answered[removal.Subject.Namespace+"/"+removal.Subject.Name]
	})
}

// mayHaveMorePods reports whether pods that were not explained can belong to a group. They look no worse than those that were, so they have
// no problem if one of these has none. The exception is a workload's dead pods, which leave their places to the running ones.
func mayHaveMorePods(group podGroup, groups []podGroup, selection *report.Selection) bool {
	anyIsWell := slices.ContainsFunc(groups, func(other podGroup) bool { return hasNoProblem(other.first) })
	anyIsDead := slices.ContainsFunc(selection.NotExplained, func(pods report.PodState) bool { return pods.Dead })
	return len(selection.NotExplained) > 0 && (hasNoProblem(group.first) || !anyIsWell || anyIsDead)
}

// withPodCount adds to the subject how many pods have the same answer. -o wide names them.
func withPodCount(s screen.Screen, group podGroup, totalPods int, isLowerBound bool) screen.Screen {
	affected := len(group.others) + 1
	count := fmt.Sprintf("%d of %d pods", affected, max(affected, totalPods))
	if isLowerBound {
		count = "at least " + count
	}
	s.Subject += " (" + count + ")"
	s.More = cmp.Or(s.More, "more in -o wide")
	// That makes a fact that counts the other pods redundant.
	for _, figure := range group.first.Answer.Figures {
		if countsOtherPods := figure.Kind == report.FigureOthers && figure.Label == screen.Pods; countsOtherPods {
			s.Facts = slices.DeleteFunc(slices.Clone(s.Facts), func(row screen.Row) bool { return row.Label == screen.Pods })
		}
	}
	return s
}
