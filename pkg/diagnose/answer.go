package diagnose

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// mostFigures is how many an answer has at most.
const mostFigures = 4

// conclude settles the fixes of ranked findings, marks what to show, and makes the answer from the lead.
func conclude(s *snapshot.Snapshot, findings []report.Finding, lead int, gaps []report.Gap) *report.Answer {
	if len(findings) == 0 {
		return nil
	}
	settleFixes(s, findings)
	check.Mark(findings, lead)
	return check.AnswerAt(findings, lead, gaps)
}

// withFigure puts a figure first and keeps as many others as fit.
func withFigure(figures []report.Figure, first report.Figure) []report.Figure {
	return append([]report.Figure{first}, report.Figures(figures).Top(mostFigures-1)...)
}

// repeatCodes marks findings that the answer covers in its own words.
func repeatCodes(findings []report.Finding, codes ...report.Code) {
	for i := range findings {
		findings[i].Repeats = findings[i].Repeats || slices.Contains(codes, findings[i].Code)
	}
}

// harmless are causes that a healthy pod can have as infos.
var harmless = []report.Code{report.CPUInitThrottled, report.MemoryFilesDifferFromSpec}

// answer is that of the lead. A pod is healthy only if it is ready, both its memory and its CPU time were
// checked, and nothing else was found.
func (c *podCase) answer(findings []report.Finding, gaps []report.Gap) *report.Answer {
	return c.withDevices(c.leadAnswer(findings, gaps))
}

func (c *podCase) leadAnswer(findings []report.Finding, gaps []report.Gap) *report.Answer {
	if len(findings) == 0 {
		return nil
	}
	c.entitle(findings)
	lead := podLead(findings)
	calm := !slices.ContainsFunc(findings, func(f report.Finding) bool {
		role := f.Plays()
		return f.Severity != report.Info || role != report.RoleHealthy && role != report.RoleContext && !slices.Contains(harmless, f.Code)
	})
	cpu, memory := checksRun(findings)
	if calm && c.ready() && cpu && memory {
		return c.healthyAnswer(findings, gaps)
	}
	if calm && cpu && memory && c.awaitsReadiness() {
		out := c.healthyAnswer(findings, gaps)
		out.Headline += "; the pod is not Ready yet"
		out.Cap(report.Likely)
		return out
	}
	out := conclude(c.Snap, findings, lead, gaps)
	if out.Code.Group() == report.GroupStart || out.Code == report.PodNotGone || out.Code == report.NodeNotReady || waiting(findings[lead]) {
		out.Unread = "" // no file on the node explains these
	}
	partial := out.Role == report.RoleHealthy && cpu != memory && out.Code != report.NothingHappened
	if partial {
		// One check that passed is no all-clear.
		out.State, out.Role, out.Reason, out.Headline = report.EvidenceMissing.State(), report.RoleUnknown, reasonNotChecked, "no CPU throttling now; memory usage was not checked"
		if memory {
			out.Headline, out.Fix = "no memory problem; CPU throttling was not checked", nil // a lower limit is an option, not a fix
		}
		out.Cap(report.Likely)
	}
	retitle(out, findings[lead])
	if partial {
		out.Title = titlePartlyChecked
	}
	out.Status = c.statusReasons(findings[lead].Subject.Container).line(out.Title)
	return out
}

func (c *podCase) healthyAnswer(findings []report.Finding, gaps []report.Gap) *report.Answer {
	out := conclude(c.Snap, findings, slices.IndexFunc(findings, func(f report.Finding) bool { return f.Code == report.MemoryHealthy }), gaps)
	out.Subject, out.Headline = c.Object.Namespace+"/"+c.Object.Name, "no memory problem, and not throttled"
	if has(findings, report.CPUThrottleHistoryOnly) {
		out.Headline += " now"
	}
	var because []report.Evidence
	for _, f := range findings {
		because = append(because, f.Because[:min(1, len(f.Because))]...)
	}
	out.Proof, out.Fix = check.Proof(because), nil
	if i := slices.IndexFunc(findings, func(f report.Finding) bool { return f.Reason == cputime.RequestDiffersFromUsage }); i >= 0 {
		out.Figures = append(slices.Clip(out.Figures), findings[i].Figures[len(findings[i].Figures)-1])
	}
	return out
}

// ready reports whether the pod's Ready condition is true.
func (c *podCase) ready() bool {
	return slices.ContainsFunc(c.Object.Status.Conditions, func(cond corev1.PodCondition) bool {
		return cond.Type == corev1.PodReady && cond.Status == corev1.ConditionTrue
	})
}

// awaitsReadiness reports whether a running container has yet to pass its readiness probe.
func (c *podCase) awaitsReadiness() bool {
	return slices.ContainsFunc(c.Containers(), func(k facts.Container) bool { return k.Running() && k.ReadinessProbe != nil && !k.Status.Ready })
}

// queued are what Karpenter does with a node whatever the answer is about.
var queued = []report.Code{report.NodeRebooting, report.RepairQueued, report.DriftQueued}

// answer is that of findings[lead], with the node as its subject.
func (n *nodeCase) answer(findings []report.Finding, lead int) *report.Answer {
	gaps := n.Gaps.List()
	out := conclude(n.Snap, findings, lead, gaps)
	if _, up, known := n.Ready(); known && !up || !known && out.Code != report.EvidenceMissing {
		out.Unread = "" // a node that is not ready runs no debug pod
	}
	if out.Code.Group() == report.GroupShrinking {
		out.Unread = gap.Help(gap.OfCluster(gaps)) // no file on the node explains why it stays
		if out.Confidence == report.Proven {
			out.Unread = ""
		}
		repeatCodes(findings, report.NodeHealthy)
		if out.Role == report.RoleCause && out.Code != report.ProbablyRemovable {
			repeatCodes(findings, report.ShrinkBlockerUnknown) // a blocker is known
		}
		if out.Role == report.RoleCause && out.Code != report.ProbablyRemovable {
			out.Status = eventStatus(n.Snap, "Node", n.Name)
		}
	}
	if (out.Code == report.PDBBlocks || out.Code == report.SeveralPDBs) && has(findings, report.NodeCordoned) {
		out.Figures = withFigure(out.Figures, report.Figure{Name: "note", Text: "The node is cordoned, which is the first step of a drain."})
	}
	if slices.Contains(keptByPool, out.Code) {
		out.State, out.Subject = "stays", "node "+n.Name+" of "+out.Subject
	}
	if i := slices.IndexFunc(findings, func(f report.Finding) bool { return slices.Contains(queued, f.Code) }); i >= 0 && i != lead {
		out.Figures, findings[i].Repeats = withFigure(out.Figures, report.Figure{Name: "note", Text: findings[i].Headline}), true
	}
	return out
}

// expectUnready: a node is not ready while Karpenter reboots it, or once its instance is gone. That needs no fix.
func expectUnready(findings []report.Finding) {
	for i := range findings {
		if findings[i].Code == report.NodeNotReady {
			findings[i].Severity = report.Info
		}
	}
}

// poolAnswer is that of findings[lead], with what the budgets allow now unless the answer is about that.
func poolAnswer(s *snapshot.Snapshot, findings []report.Finding, lead int, now report.Figure, gaps []report.Gap) *report.Answer {
	out := conclude(s, findings, lead, gaps)
	if out != nil && now.Text != "" && out.Code != report.BudgetsOpen {
		out.Figures = append(report.Figures(out.Figures).Top(mostFigures-1), now)
	}
	return out
}
