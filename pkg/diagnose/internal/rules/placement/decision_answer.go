package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// View says how an active pod was placed.
type View struct {
	pod    *podView
	placed diagnosis.Placed
}

// ViewOf returns the view of a pod and its [Decision], which can be nil.
func ViewOf(pod *facts.Pod, decision *report.Decision) View {
	places := slices.DeleteFunc(managers.Places(pod), func(place report.WhatIfContainer) bool { return pod.Only != "" && place.Name != pod.Only })
	return View{podOf(pod), diagnosis.Placed{Pod: pod.Object, Rules: pod.Rules, Containers: places, Decision: decision}}
}

// Findings returns those about the pod's placement, including one that says if it is not known.
func (v View) Findings() []check.Finding {
	pod := v.pod.Pod
	found := check.FilterByContainer(check.Apply(PodRules, pod), pod.Only)
	diagnosis.CapConfigFileConfidence(pod.Node, found)
	unknown := slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool {
		asked := container.Name == pod.Only || (pod.Only == "" && !container.Init)
		return asked && !container.Finished() && !slices.ContainsFunc(v.placed.Containers, func(place report.WhatIfContainer) bool { return place.Name == container.Name })
	})
	if unknown || len(found) == 0 {
		f := check.NewFinding(report.EvidenceMissing, report.Proven, pod.Subject(pod.Only), "The data that was read does not show which CPUs the pod has.")
		f.Reason = "ReplayUnavailable"
		f.Headline = "not enough data to show its CPUs"
		found = append(found, f)
	}
	return found
}

// Tiers puts problems first, then missing data, and then the finding about the CPUs of the main container.
func (v View) Tiers(ranking check.Ranking) []check.Tier {
	main := v.mainContainer()
	return ranking.MapTiers(func(f check.Finding) check.Tier {
		switch {
		case f.Severity != report.Info:
			return check.TierProblem
		case f.Code == report.EvidenceMissing:
			return check.TierDecisive
		case f.Subject.Container == main:
			return check.TierCause
		}
		return check.TierRest
	})
}

func (v View) mainContainer() string {
	if len(v.placed.Containers) == 0 {
		return ""
	}
	return v.placed.Main().Name
}

// Describe adds the table of the decision to the draft. It also says which CPUs the pod has and why, unless the problem is another.
func (v View) Describe(findings []check.Finding, d *check.Draft) {
	decision := v.placed.Decision
	if d.Severity == report.Info && d.Code != report.EvidenceMissing && len(v.placed.Containers) > 0 {
		v.describeCPUs(findings, d)
	} else if d.Code.Has(report.Alignment) && !v.setByOtherAllocator() {
		v.describeMisaligned(d)
	}
	diagnosis.ShowDecision(d, decision, d.Subject.Container)
	for i, f := range findings { // the screen has what these notes say
		findings[i].Repeats = f.Repeats || f.Code == report.ExclusiveCPUs
	}
	switch {
	case decision == nil:
		return
	case decision.Basis == report.BasisAdmission:
		d.Proof += "; the replay agrees"
	case check.Has(findings, report.PlacementNeedsGonePods):
		d.Proof += "; the state at admission is unknown, because pods were deleted since"
	default:
		d.Proof += "; the choice at admission cannot be replayed"
	}
}

func (v View) describeCPUs(findings []check.Finding, d *check.Draft) {
	main := v.placed.Main()
	if v.setByOtherAllocator() { // the kubelet's reasons do not apply
		d.Figures = slices.Concat(d.Figures, managers.PodMapFigures(v.pod.Pod))
		return
	}
	d.Title = "Placed"
	switch {
	case main.Exclusive:
		d.Headline = exclusiveText(main)
	case main.PodPool:
		d.Headline = "in the pod's own shared pool"
	default:
		d.Headline = "in the node's shared pool"
	}
	d.Figures = slices.Concat(v.causeFigures(), v.containerFigures(), v.pictures())
	if !main.Exclusive && len(d.Remedies) > 0 { // shared CPUs are no fault
		d.Remedies = []check.Remedy{check.NoChange("Shared CPUs suit most workloads."), check.Instead(d.Remedies[0].Summary)}
	}
	for i, f := range findings {
		if f.Lead { // the other containers have rows
			findings[i].Alike = nil
		}
	}
	if i := check.Index(findings, report.PlacementReplayed); i >= 0 {
		d.Cap(findings[i].Confidence)
	}
}

// describeMisaligned adds why and how the draft's container got its exclusive CPUs, and marks them on the map as the pod's own.
func (v View) describeMisaligned(d *check.Draft) {
	i := slices.IndexFunc(v.placed.Containers, func(container report.WhatIfContainer) bool { return container.Name == d.Subject.Container })
	if i < 0 || !v.placed.Containers[i].Exclusive {
		return
	}
	v.placed.Containers = v.placed.Containers[i : i+1]
	var cause []report.Figure
	if !report.Figures(d.Figures).Has(report.FigureCause) {
		cause = v.causeFigures()
	}
	others := slices.DeleteFunc(slices.Clone(d.Figures), func(figure report.Figure) bool { return figure.Marks != "" })
	if len(others) < len(d.Figures) {
		others = append(others, managers.PodMapFigures(v.pod.Pod)...)
	}
	pictures := slices.IndexFunc(others, compose.IsPicture)
	if pictures < 0 {
		pictures = len(others)
	}
	d.Figures = slices.Concat(cause, others[:pictures], v.containerFigures(), others[pictures:])
}

// AddToHealthy replaces the memory bar on the screen of a healthy pod with its exclusive CPUs, their reason and their map.
func (v View) AddToHealthy(findings []check.Finding, d *check.Draft) {
	if len(v.placed.Containers) == 0 || !v.placed.Main().Exclusive || v.setByOtherAllocator() {
		return
	}
	d.Figures = slices.Clone(d.Figures)
	for i, figure := range d.Figures {
		d.Figures[i].Wide = !figure.Essential()
	}
	d.Figures = slices.Concat(d.Figures, v.containerRows(), v.causeFigures(), v.pictures())
	for i, f := range findings {
		findings[i].Repeats = f.Repeats || f.Code == report.ExclusiveCPUs
	}
}

func (v View) setByOtherAllocator() bool {
	return slices.ContainsFunc(v.pod.Containers(), func(container facts.Container) bool {
		_, _, restricted := managers.RestrictedByOtherAllocator(v.pod.Pod, container)
		return restricted
	})
}

// pictures returns the map of the pod's CPUs, or else the NUMA nodes of its devices.
func (v View) pictures() []report.Figure {
	figures := managers.PodMapFigures(v.pod.Pod)
	if len(figures) == 0 {
		return managers.AlignmentFigures(v.pod.Pod)
	}
	return figures
}

func (v View) causeFigures() []report.Figure {
	if cause := v.placed.Cause(); cause != "" {
		return []report.Figure{report.FigureCause.Row(cause)}
	}
	return nil
}

// containerFigures is containerRows without the exclusive CPUs that the headline names.
func (v View) containerFigures() []report.Figure {
	rows := v.containerRows()
	if main := v.placed.Main(); main.Exclusive {
		rows[0].Text = v.details(main)
	}
	return slices.DeleteFunc(rows, func(row report.Figure) bool { return row.Text == "" })
}

// containerRows has a row with the CPUs of each of the most important containers.
func (v View) containerRows() (rows []report.Figure) {
	const maxRows = 3
	containers := v.placed.ByImportance()
	for i, container := range containers {
		if i == maxRows-1 && len(containers) > maxRows {
			return append(rows, report.Figure{Name: "CPUs", Text: fmt.Sprintf("and %d more containers (-c)", len(containers)-i)})
		}
		text := diagnosis.SharedCPUsText(container)
		if container.Exclusive {
			text = "has " + exclusiveText(container)
		}
		name := container.Name
		if container.Init {
			name += " (init)"
		}
		rows = append(rows, report.Figure{Name: "CPUs", Text: strings.TrimSuffix(name+" "+text+": "+v.details(container), ": ")})
	}
	return rows
}

// details says how a container got its CPUs, and if their cgroup was read and has no quota.
func (v View) details(container report.WhatIfContainer) string {
	text := v.placed.Detail(container)
	if group, found := v.pod.ContainerGroup(container.Name); found && container.Exclusive {
		if quota, err := group.CPUMax(); err == nil && quota.Max {
			text = strings.TrimPrefix(text+"; no CFS quota", "; ")
		}
	}
	return text
}

func exclusiveText(container report.WhatIfContainer) string {
	cpus, _ := cpuset.Parse(*container.CPUs) // exclusive CPUs are a formatted set
	text := fmt.Sprintf("exclusive %s %s", check.Noun(cpus.Size(), "CPU"), cpus)
	if len(container.NUMANodes) > 0 {
		text += " on NUMA " + facts.FormatIDList(container.NUMANodes)
	}
	return text
}
