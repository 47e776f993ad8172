package coverage

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Unchecked reports whether a finding only says that the checks could not run.
func Unchecked(f check.Finding) bool {
	return f.Code == report.CgroupV1Unsupported || (f.Code == report.EvidenceMissing && f.Reason == check.ReasonNotChecked)
}

// addUsage adds the figures of current usage to a finding that names no cause. It returns false if there are no figures.
func addUsage(f *check.Finding, figures []report.Figure, because []report.Evidence) bool {
	if len(figures) == 0 {
		return false
	}
	if f.Code == report.EvidenceMissing {
		f.Figures = nil // the usage figures name the limits too
		if f.Reason == check.ReasonNotChecked && f.Subject.Kind == "Pod" {
			f.Title = check.TitlePartlyChecked
			f.Headline = "current usage is known, but not whether it is short of CPU or memory"
		}
	}
	f.Figures = append(f.Figures, figures...)
	f.Because = check.DedupeEvidence(append(f.Because, because...))
	return true
}

// leadWithoutCause returns the finding that the report will be about if no rule found a problem or a cause: one about missing data, or else
// a passed check. Otherwise it returns nil.
func leadWithoutCause(findings []check.Finding) *check.Finding {
	unchecked := -1
	passed := -1
	for i := range findings {
		switch f := &findings[i]; {
		case Unchecked(*f) && (f.Severity != report.Info || f.Code == report.EvidenceMissing):
			unchecked = i
		case outranksUsage(*f):
			return nil
		case f.Plays() == report.RoleHealthy && passed < 0:
			passed = i
		}
	}
	switch {
	case unchecked >= 0:
		return &findings[unchecked]
	case passed >= 0 && findings[passed].Headline == "" && !check.Has(findings, report.MemoryHealthy):
		return &findings[passed]
	}
	return nil
}

// podUsage adds a pod's current usage, and anything notable about it, if no cause was found.
func podUsage(pod *facts.Pod, findings []check.Finding) []check.Finding {
	f := leadWithoutCause(findings)
	if f == nil {
		return findings
	}
	figures, because := inuse.PodUsageFigures(pod, pod.Only)
	looksHealthy := pod.PodReady() && len(pod.FailedContainers()) == 0
	if addUsage(f, figures, because) && Unchecked(*f) && looksHealthy {
		// The pod looks healthy and its usage is known, so the missing data are only a note.
		f.Severity = report.Info
		f.Remedies = diagnosis.IdleRequestRemedies(pod)
		if h, ok := diagnosis.HintOf(pod, pod.Only); ok {
			h.ApplyTo(f)
		}
	}
	return findings
}

// nodeUsage adds a node's current usage, and anything notable about it, to the finding about missing data if no problem was found.
func nodeUsage(n *facts.Node, findings []check.Finding) []check.Finding {
	i := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Plays() == report.RoleUnknown && f.Code.Has(report.Coverage) })
	problem := func(f check.Finding) bool {
		return f.Severity != report.Info && f.Plays() != report.RoleUnknown && f.Code.Group() != report.GroupShrinking
	}
	if i < 0 || slices.ContainsFunc(findings, problem) {
		return findings
	}
	f := &findings[i]
	figures, because := inuse.NodeUsageFigures(n)
	if _, ready, _ := n.Ready(); addUsage(f, figures, because) && ready && f.Code != report.NodeHealthy {
		// The node is Ready and its usage is known, so the missing data are only a note.
		f.Severity = report.Info
		f.Remedies = nil
		if h, ok := diagnosis.HintOfNode(n); ok {
			h.ApplyTo(f)
		} else {
			describeFullMemory(n, f)
		}
	}
	return findings
}

// nodePressure rewrites the EvidenceMissing finding of a Ready pod to warn that it may be evicted, if its node is under pressure. Critical
// pods are exempt.
func nodePressure(pod *facts.Pod, findings []check.Finding) []check.Finding {
	i := check.Index(findings, report.EvidenceMissing)
	if i < 0 || !pod.PodReady() || eviction.Critical(pod.Object) {
		return findings
	}
	f := &findings[i]
	pressures := nodepressure.ActiveConditions(pod.Node)
	if len(pressures) > 0 {
		f.Reason = "NodePressure"
		f.State = "may be evicted"
		f.Headline = check.Headline("its node reports " + check.Join(pressures))
		f.Because = append(f.Because, pod.APIEvidence("status.conditions["+pressures[0]+"]", "True", "the kubelet evicts pods until the pressure ends"))
		f.Remedies = []check.Remedy{{Summary: "Check what uses the node's resources.", Steps: change.ExplainNode(pod.Node.Name)}}
	}
	return findings
}

// outranksUsage reports whether a finding says more than current usage would: it is a problem, another finding about the evidence, a past
// event that is more than context, or a cause other than placement.
func outranksUsage(f check.Finding) bool {
	if f.Severity != report.Info || f.Code.Group() == report.GroupEvidence {
		return true
	}
	pastEvent := f.Plays() == report.RolePast && f.Code.Role() != report.RoleContext
	cause := f.Plays() == report.RoleCause && f.Code.Group() != report.GroupPlacement
	return pastEvent || cause
}
