package admission

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nodeAnswer is the predicted verdict of one node's kubelet, with its findings.
type nodeAnswer struct {
	fact        report.WhatIf
	findings    []check.Finding
	changes     []nearChange
	suitability nodeSuitability
	// versionNote says that the rules of another kubelet version were used, or is "".
	versionNote string
}

func (a nodeAnswer) admits() bool { return a.fact.Admitted != nil && *a.fact.Admitted }

// rank puts nodes that admit the pod first, and those without a verdict last.
func (a nodeAnswer) rank() int {
	switch {
	case a.admits():
		return 0
	case a.fact.Admitted != nil:
		return 1
	}
	return 2
}

// drawbacks summarize the problems of the placement that the node would give.
func (a nodeAnswer) drawbacks() []string {
	const maxDrawbacks = 2
	var out []string
	if len(a.suitability.lacks) > 0 {
		out = append(out, "the node has no "+check.Join(a.suitability.lacks)+", so the scheduler would not place the pod there")
	}
	for _, f := range a.findings {
		if slices.Contains(predictedCodes, f.Code) && f.Severity != report.Info && len(out) < maxDrawbacks {
			out = append(out, check.HeadlineOf(f))
		}
	}
	return out
}

// whatIfQuestion asks whether the pod would be admitted, and where. A pod that was rejected elsewhere can be recreated where it is admitted.
func whatIfQuestion(r report.Report, nodes []nodeAnswer, was *corev1.Pod, args []string) check.Question {
	q := check.Question{
		Run: func() (findings []check.Finding) {
			for _, a := range sortedBySuitability(nodes) {
				findings = append(findings, a.findings...)
			}
			return findings
		},
		Tiers: func(ranking check.Ranking) []check.Tier {
			return ranking.MapTiers(func(f check.Finding) check.Tier {
				if f.Code == report.WouldBeAdmittedNow {
					return 0 // one node that admits the pod is enough
				}
				return 1
			})
		},
		Gaps: func() []report.Gap { return r.Gaps },
		Describe: func(findings []check.Finding, _ int, d *check.Draft) {
			describeWhatIf(findings, nodes, was, d)
			if len(args) > 0 {
				d.Again = change.Plugin("whatif").Flags(args...)
			}
		},
	}
	if was != nil && canRecreateOnChosenNode(was) {
		q.Combine = append(q.Combine, func(findings []check.Finding) []check.Finding {
			if i := check.Index(findings, report.WouldBeAdmittedNow); i >= 0 {
				findings[i].Remedies = slices.Insert(findings[i].Remedies, 0, recreateOnNodeFix(was, bestNode(nodes)))
			}
			return findings
		})
	}
	return q
}

// admissions counts the answers of the nodes.
type admissions struct{ admitting, rejecting, unknown int }

func countAdmissions(nodes []nodeAnswer) (count admissions) {
	for _, a := range nodes {
		switch {
		case a.admits():
			count.admitting++
		case a.fact.Admitted == nil:
			count.unknown++
		default:
			count.rejecting++
		}
	}
	return count
}

// describeWhatIf gives the answer for all nodes. A simulated rejection must not read like one that happened.
func describeWhatIf(findings []check.Finding, nodes []nodeAnswer, was *corev1.Pod, out *check.Draft) {
	out.More = 0
	if note := versionNote(nodes); note != "" {
		out.Proof = strings.TrimPrefix(out.Proof+"; "+note, "; ")
	}
	count := countAdmissions(nodes)
	admitted := count.admitting > 0
	code := report.WouldBeRefusedNow
	if admitted {
		code = report.WouldBeAdmittedNow
	}
	i := check.Index(findings, code)
	if kubeletFails := !admitted && out.Subject.Kind == "Node"; i < 0 || kubeletFails {
		return // no node's answer is known, or the kubelet would not start
	}
	out.SetState(code.State())
	if !admitted {
		out.Remedies = nearestFix(sortedBySuitability(nodes), out.Remedies)
	} else if was == nil || !canRecreateOnChosenNode(was) {
		out.Remedies = nil
	}
	if len(nodes) > 1 {
		out.About = check.SubjectText(findings[i].Subject) // the pod, without a container
		out.Headline = admissionsHeadline(count, nodes)
		out.Figures = nodeFigures(nodes)
	} else if admitted {
		out.Headline = admittingHeadline(nodes[0])
		out.Figures = admittingFigures(nodes[0])
	}
}

// versionNote names the first node that was simulated with the rules of another kubelet version, or is "".
func versionNote(nodes []nodeAnswer) string {
	i := slices.IndexFunc(nodes, func(a nodeAnswer) bool { return a.versionNote != "" })
	switch {
	case i < 0:
		return ""
	case len(nodes) > 1:
		return "on " + nodes[i].fact.Node + ", " + nodes[i].versionNote
	}
	return nodes[i].versionNote
}

// admissionsHeadline says how many of several nodes give the answer.
func admissionsHeadline(count admissions, nodes []nodeAnswer) string {
	var headline string
	switch {
	case count.admitting > 0:
		headline = fmt.Sprintf("by %d of %d nodes", count.admitting, len(nodes))
		if replicas := replicasText(nodes); replicas != "" {
			headline = replicas + ", " + headline
		}
	case count.unknown > 0:
		headline = fmt.Sprintf("by %d of %d nodes", count.rejecting, len(nodes))
	default:
		headline = fmt.Sprintf("by each of %d nodes", len(nodes))
	}
	if count.unknown > 0 {
		headline += fmt.Sprintf("; not known for %d", count.unknown)
	}
	return headline
}

// admittingHeadline is for the only node that was asked, which admits the pod.
func admittingHeadline(a nodeAnswer) string {
	if len(a.suitability.lacks) > 0 {
		return "by the kubelet on " + a.fact.Node + ", but without its devices"
	}
	if replicas := replicasText([]nodeAnswer{a}); replicas != "" {
		return replicas + ", on node " + a.fact.Node
	}
	return "on node " + a.fact.Node
}

func admittingFigures(a nodeAnswer) []report.Figure {
	figures := placementFigures(a.fact.Containers)
	if r := a.fact.Replicas; r != nil && r.Reason != "" {
		figures = append(figures, report.FigureOthers.Row(check.Clip(r.Reason+": "+r.Message)))
	}
	for _, text := range a.drawbacks() {
		figures = append(figures, report.FigureNote.Row(text))
	}
	return figures
}

// bestNode is the first that admits the pod, and of these one without drawbacks if there is any.
func bestNode(nodes []nodeAnswer) string {
	best := ""
	for _, a := range nodes {
		switch {
		case !a.admits():
			continue
		case len(a.drawbacks()) == 0:
			return a.fact.Node
		case best == "":
			best = a.fact.Node
		}
	}
	return best
}

// nearestFix returns the first change with which a node would admit the pod, or else the fix for the most promising node. A node that the
// scheduler would not choose counts only if there is no other.
func nearestFix(nodes []nodeAnswer, otherwise []check.Remedy) []check.Remedy {
	best := nodes[0]
	for _, a := range nodes {
		if avoided := a.suitability.excluded && !best.suitability.excluded; len(a.changes) == 0 || avoided {
			continue
		}
		c := a.changes[0]
		action := "Request " + c.Change

		switch {
		case c.endsPod:
			action = "Free capacity by " + c.Change
		case len(c.setting) > 0:
			action = "Try " + c.Change
		}
		return []check.Remedy{{Summary: fmt.Sprintf("%s. Node %s then admits the pod (simulated).", action, a.fact.Node)}}
	}
	if len(nodes) == 1 {
		return otherwise
	}
	findings := slices.Clone(best.findings)
	check.Order(findings)
	if fix := check.SelectFix(findings[0].Remedies); fix != nil && len(fix.Edits) > 0 {
		return otherwise // only the lead's edits were verified
	}
	return findings[0].Remedies
}

// placementFigures shows the CPUs and memory that the first containers would get.
func placementFigures(containers []report.WhatIfContainer) []report.Figure {
	var out []report.Figure
	for _, c := range containers[:min(maxFigures, len(containers))] {
		out = append(out, report.Figure{Name: "container", ShownAs: screen.CPU, Text: "container " + c.Name + " " + placeText(c)})
	}
	return out
}

// nodeFigures shows the verdicts of the first nodes, starting with those that admit the pod.
func nodeFigures(nodes []nodeAnswer) []report.Figure {
	sorted := slices.Clone(nodes)
	slices.SortStableFunc(sorted, func(left, right nodeAnswer) int {
		return left.rank() - right.rank()
	})
	var out []report.Figure
	for i, a := range sorted {
		if left := len(sorted) - i; i == maxFigures-1 && left > 1 {
			return append(out, report.FigureOthers.Row(fmt.Sprintf("%d more nodes: -o wide", left)))
		}
		f := report.Figure{Name: "node", Text: "could not be checked"}
		switch {
		case a.admits():
			f.Text = "would admit the pod: " + placesText(a.fact.Containers)
			if text := replicasText([]nodeAnswer{a}); text != "" {
				f.Text = "would admit " + text + ": " + placesText(a.fact.Containers)
			}
			if but := a.drawbacks(); len(but) > 0 {
				f.Text += "; but " + but[0]
			}
		case len(a.findings) > 0 && a.fact.Admitted != nil:
			f.Text = "would reject the pod: " + check.HeadlineOf(a.findings[0])
		}
		f.Text = a.fact.Node + " " + f.Text
		out = append(out, f)
	}
	return out
}
