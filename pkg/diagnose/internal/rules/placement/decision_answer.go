package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// View says how an active pod was placed.
type View struct {
	pod    *podView
	placed diagnosis.Placed
}

// ViewOf returns the view of a pod and its [Decision], which can be nil.
func ViewOf(pod *facts.Pod, decision *report.Decision) View {
	places := slices.DeleteFunc(kubelet.Places(pod), func(place report.WhatIfContainer) bool { return pod.Only != "" && place.Name != pod.Only })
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
	} else if len(v.placed.Containers) > 0 {
		v.describeBesideProblem(d)
	}
	diagnosis.ShowDecision(d, decision, d.Subject.Container)
	for i, f := range findings { // the screen has what these notes say
		findings[i].Repeats = f.Repeats || f.Code == report.ExclusiveCPUs
	}
	if remark := v.replayRemark(); remark != "" {
		d.Proof += "; " + remark
	}
}

// replayRemark says what the table of the decision rests on, or why there is none.
func (v View) replayRemark() string {
	_, step, holds := v.pod.pastStep()
	switch decision := v.placed.Decision; {
	case decision != nil && decision.Basis == report.BasisAdmission:
		return "the replay agrees"
	case decision != nil:
		return "replay of known pods"
	case !step.Held.IsEmpty():
		return fmt.Sprintf("the replay differs: other pods may have held %s %s, or the settings have changed", check.Noun(step.Held.Size(), "CPU"), step.Held)
	case holds:
		return "the choice at admission cannot be replayed"
	}
	return ""
}

func (v View) describeCPUs(findings []check.Finding, d *check.Draft) {
	main := v.placed.Main()
	if v.setByOtherAllocator() { // the kubelet's reasons do not apply
		d.Figures = slices.Concat(d.Figures, kubelet.PodMapFigures(v.pod.Pod))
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
	d.Figures = slices.Concat(v.causeFigures(), v.containerFigures(), v.pictures(), v.hostFigures())
	if pin, ok := diagnosis.PinningFix(d.Remedies); ok && d.Code.Has(report.Unpinned) {
		pin.Alternative = true
		d.Remedies = []check.Remedy{diagnosis.SharedCPUsAreFine(), pin}
	} else if !main.Exclusive {
		d.Remedies = v.placed.SharedCPUsAdvice(v.pod.managers.CPUStep())
	} else if advice := v.unpinAdvice(); advice != "" {
		if len(d.Remedies) == 0 {
			d.Remedies = []check.Remedy{check.NoChange("Each container that requests whole CPUs gets its own.")}
		}
		d.Remedies = append(slices.Clip(d.Remedies), check.Instead(advice))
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

// unpinAdvice says how a container beside the pod's main one gives up its exclusive CPUs. It is empty if the view has no such container.
func (v View) unpinAdvice() string {
	whole := diagnosis.Placed{Pod: v.pod.Object, Containers: kubelet.Places(v.pod.Pod)}
	for _, place := range whole.ByImportance()[1:] {
		container, _ := v.pod.ContainerNamed(place.Name)
		isShown := v.pod.Only == "" || v.pod.Only == place.Name
		if isShown && place.Exclusive && !container.Finished() {
			return fmt.Sprintf("To run %s on shared CPUs, give it a fractional CPU request and an equal limit, such as %dm. The pod stays Guaranteed.",
				place.Name, container.Resources.Requests.Cpu().MilliValue()-100)
		}
	}
	return ""
}

// describeBesideProblem starts the facts of a problem with the CPUs of its container. For a misaligned one, it also says why the container
// got them, and marks them on the map as the pod's own.
func (v View) describeBesideProblem(d *check.Draft) {
	if i := slices.IndexFunc(v.placed.Containers, func(place report.WhatIfContainer) bool { return place.Name == d.Subject.Container }); i >= 0 {
		v.placed.Containers = v.placed.Containers[i : i+1]
	}
	figures := slices.Concat(v.containerRows()[:1], d.Figures)
	d.Figures = figures
	if !d.Code.Has(report.Alignment) || !v.placed.Main().Exclusive || v.setByOtherAllocator() {
		return
	}
	d.Figures = slices.DeleteFunc(slices.Clone(figures), func(figure report.Figure) bool { return figure.Marks != "" })
	if len(d.Figures) < len(figures) {
		d.Figures = append(d.Figures, kubelet.PodMapFigures(v.pod.Pod)...)
	}
	if !report.Figures(figures).Has(report.FigureCause) {
		d.Figures = append(v.causeFigures(), d.Figures...)
	}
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
		_, _, restricted := kubelet.RestrictedByOtherAllocator(v.pod.Pod, container)
		return restricted
	})
}

// pictures returns the map of the pod's CPUs, or else the NUMA nodes of its devices.
func (v View) pictures() []report.Figure {
	figures := kubelet.PodMapFigures(v.pod.Pod)
	if len(figures) == 0 {
		return kubelet.AlignmentFigures(v.pod.Pod)
	}
	return figures
}

// hostFigures says which host processes can run on the exclusive CPUs of the main container.
func (v View) hostFigures() []report.Figure {
	main := v.placed.Main()
	if !main.Exclusive {
		return nil
	}
	cpus, _ := cpuset.Parse(*main.CPUs) // exclusive CPUs are a formatted set
	return v.pod.host.hostProcessFigures(cpus)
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
		if len(rows) > 1 && v.placed.ByImportance()[1].Exclusive { // the screen may have room for only one
			rows[0], rows[1] = rows[1], rows[0]
		}
	}
	return slices.DeleteFunc(rows, func(row report.Figure) bool { return row.Text == "" })
}

// containerRows has a row with the CPUs of each of the most important containers.
func (v View) containerRows() (rows []report.Figure) {
	const maxRows = 3
	containers := v.placed.ByImportance()
	for i, container := range containers {
		if i == maxRows-1 && len(containers) > maxRows {
			return append(rows, report.Figure{Name: "CPUs", Label: screen.CPU, Text: fmt.Sprintf("and %d more containers (-c)", len(containers)-i)})
		}
		text := diagnosis.SharedCPUsText(container)
		if container.Exclusive {
			text = "has " + exclusiveText(container)
		}
		name := container.Name
		if container.Init {
			name += " (init)"
		}
		rows = append(rows, report.Figure{Name: "CPUs", Label: screen.CPU, Text: strings.TrimSuffix(name+" "+text+": "+v.details(container), ": ")})
	}
	return rows
}

// details says how a container got its CPUs, and whether they have a quota if their cgroup was read.
func (v View) details(container report.WhatIfContainer) string {
	text := v.placed.Detail(container)
	if group, found := v.pod.QuotaGroup(container.Name); found && container.Exclusive {
		if quota, err := group.CPUMax(); err == nil && quota.Max {
			text = strings.TrimPrefix(text+"; no CFS quota", "; ")
		} else if err == nil {
			text = strings.TrimPrefix(text+"; limited by a CFS quota", "; ")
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
