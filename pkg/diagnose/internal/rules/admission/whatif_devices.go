package admission

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// layoutFigures shows the verdict for each possible NUMA layout of the devices.
func layoutFigures(p managers.Possibilities) []report.Figure {
	if len(p.Admitted)+len(p.Rejected) == 0 {
		return []report.Figure{{Name: "unknown", Text: "the device manager's checkpoint was not read, or leaves too many possibilities to replay"}}
	}
	out := []report.Figure{{Name: "unknown", Text: "the NUMA nodes of the unallocated " + check.Join(p.Resources)}}
	for i, list := range [][]managers.Possibility{p.Admitted, p.Rejected} {
		if len(list) > 0 {
			outcome := []string{"admitted", "rejected"}[i]
			out = append(out, report.Figure{Name: outcome, ShownAs: screen.Detail, Text: outcome + " with " + layoutsText(list)})
		}
	}
	return out
}

func layoutsText(list []managers.Possibility) string {
	const maxNamed = 3
	var texts []string
	for _, one := range list[:min(len(list), maxNamed)] {
		texts = append(texts, one.Text)
	}
	if len(list) > maxNamed {
		texts = append(texts, check.Plural(len(list)-maxNamed, "other layout"))
	}
	return strings.Join(texts, ", or ")
}

// answerForUnlocatedDevices answers for a pod that is admitted only if its devices and claims are ignored. If every NUMA layout of the
// devices rejects the pod, one of those layouts explains the rejection.
func (w *whatIf) answerForUnlocatedDevices(fact report.WhatIf, without trial, world world) (report.WhatIf, []check.Finding, bool) {
	rejectedAnyway := !without.admitted()
	if a := without.admissionReplay; a != nil {
		rejectedAnyway = a.crash != nil || !a.result.Admit
	}
	if rejectedAnyway {
		return fact, nil, false
	}
	p := w.changed.managers.ReplayDeviceLayouts(world.ReplayInput, w.pod)
	f := check.NewFinding(report.EvidenceMissing, report.Proven, w.subject(), "",
		report.Evidence{Source: w.source, Field: "spec.containers[].resources", Value: check.Join(p.Resources), Means: "requested, and not located"})
	switch claims := w.changed.managers.DRARequestsOf(w.pod); {
	case len(p.Rejected) > 0 && len(p.Admitted) == 0:
		w.changed.managers.RecordDeviceGaps(p.Resources)
		t := trial{admissionReplay: replayOf(p.Rejected[len(p.Rejected)/2].Replay)}
		t.source = w.source
		fact, findings := w.rejected(fact, t, world)
		headline := "rejected wherever the free devices are"
		figures := layoutFigures(p)
		if i := slices.IndexFunc(without.misfits, func(failure fitFailure) bool { return slices.Contains(p.Resources, string(failure.resource)) }); i >= 0 {
			failure := without.misfits[i]
			headline = check.Headline(fmt.Sprintf("requests %d %s, and the node has %d free", failure.requested, failure.resource, max(failure.allocatable-failure.used, 0)))
			figures = nil
		}
		for i := range findings {
			f := &findings[i]
			f.Summary += " The positions of the unallocated devices are unknown, and every possibility is rejected."
			if f.Code != report.WouldBeRefusedNow || len(findings) == 1 {
				f.Headline = headline
				f.Figures = figures
			}
		}
		return fact, findings, true
	case !without.admitted():
		return fact, nil, false // the fit check rejects it in any case
	case p.MayReject():
		w.changed.managers.RecordDeviceGaps(p.Resources)
		f.Reason = "DevicePositionUnknown"
		f.Figures = layoutFigures(p)
		f.Headline = check.Headline("admission depends on the NUMA nodes of " + check.Join(p.Resources))
		f.Summary = fmt.Sprintf("Admission by the kubelet on %s depends on the NUMA nodes of %s, which are unknown.", w.now.Name, check.Join(p.Resources))
		for _, figure := range f.Figures[1:] {
			f.Summary += " The pod is " + figure.Text + "."
		}
	case len(claims) > 0:
		f.Reason = "ResourceClaimsNotSimulated"
		f.Headline = "its other requests fit, but DRA claims are not simulated"
		f.Because[0].Value = check.Join(claims)
		f.Because[0].Means = "allocated by the scheduler"
		f.Summary = fmt.Sprintf("The pod's other requests fit on %s, but whether the scheduler can allocate %s there is not simulated.", w.now.Name, check.Join(claims))
	default:
		return fact, nil, false
	}
	return fact, []check.Finding{f}, true
}

// placementInAllLayouts returns a trial with the containers' placement, and whether every NUMA layout of the devices gives that same
// placement.
func (w *whatIf) placementInAllLayouts(t trial, world world) (trial, bool) {
	all := w.changed.managers.ReplayDeviceLayouts(world.ReplayInput, w.pod).Admitted
	if len(all) == 0 {
		return t, true
	}
	t.admissionReplay = replayOf(all[0].Replay)
	t.source = w.source
	return t, !slices.ContainsFunc(all, func(p managers.Possibility) bool {
		return !reflect.DeepEqual(w.places(trial{admissionReplay: replayOf(p.Replay)}), w.places(t))
	})
}
