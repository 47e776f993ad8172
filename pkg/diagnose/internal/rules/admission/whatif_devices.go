package admission

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// possibility is an admission replayed with one possible NUMA layout of the devices whose position is unknown.
type possibility struct {
	managers.DeviceLayout
	*admissionReplay
}

// possibilities are those for a pod whose devices' positions matter and are unknown.
type possibilities struct {
	resources          []string
	admitted, rejected []possibility
}

// open reports whether the pod could be rejected for devices that were not located.
func (p possibilities) open() bool {
	return len(p.resources) > 0 && (len(p.rejected) > 0 || len(p.admitted) == 0)
}

// possibilities replays a pod with each layout. It has none if they cannot all be run.
func (n *nodeView) possibilities(m managers.ReplayInput, pod *corev1.Pod, gone ...types.UID) possibilities {
	p := possibilities{resources: slices.DeleteFunc(n.managers.UnknownDevices(pod), n.lacks)}
	if policy := m.Config.Kubelet.TopologyManagerPolicy; len(p.resources) == 0 || policy == "none" || policy == "" {
		return possibilities{}
	}
	for _, layout := range n.managers.DeviceLayouts(pod) {
		if !m.Budget.Spend(m.Config) {
			return possibilities{resources: p.resources}
		}
		a, err := try(m, layout.NewPodDevices(node.Pod{Pod: pod}, gone...))
		switch {
		case err != nil || a.crash != nil:
			return possibilities{resources: p.resources}
		case a.result.Admit:
			p.admitted = append(p.admitted, possibility{layout, a})
		default:
			p.rejected = append(p.rejected, possibility{layout, a})
		}
	}
	return p
}

// lacks reports whether the Node does not advertise an extended resource. The kubelet then ignores it, but the scheduler does not.
func (n *nodeView) lacks(name string) bool {
	if n.Object == nil || len(n.Object.Status.Allocatable) == 0 {
		return false
	}
	_, advertised := n.Object.Status.Allocatable[corev1.ResourceName(name)]
	return !advertised
}

// figures give the verdict for each possibility.
func (p possibilities) figures() []report.Figure {
	if len(p.admitted)+len(p.rejected) == 0 {
		return []report.Figure{{Name: "unknown", Text: "the device manager's checkpoint was not read, or leaves too many possibilities to replay"}}
	}
	out := []report.Figure{{Name: "unknown", Text: "the NUMA nodes of the unallocated " + check.Join(p.resources)}}
	for i, list := range [][]possibility{p.admitted, p.rejected} {
		if len(list) > 0 {
			out = append(out, report.Figure{Name: []string{"admitted", "rejected"}[i], Text: "with " + layoutsText(list)})
		}
	}
	return out
}

func layoutsText(list []possibility) string {
	const most = 3
	var texts []string
	for _, one := range list[:min(len(list), most)] {
		texts = append(texts, one.Text)
	}
	if len(list) > most {
		texts = append(texts, check.Plural(len(list)-most, "other layout"))
	}
	return strings.Join(texts, ", or ")
}

// undecided is the answer for a pod that is admitted only as far as its devices and claims are left out. If every layout of the
// devices rejects it, the question is asked again of one of them.
func (q *whatIf) undecided(fact report.WhatIf, without trial, w world) (report.WhatIf, []report.Finding, bool) {
	rejectedAnyway := !without.admitted()
	if a := without.admissionReplay; a != nil {
		rejectedAnyway = a.crash != nil || !a.result.Admit
	}
	if rejectedAnyway {
		return fact, nil, false
	}
	p := q.changed.possibilities(w.ReplayInput, q.pod)
	f := report.NewFinding(report.EvidenceMissing, report.Proven, q.subject(), "",
		report.Evidence{Source: q.source, Field: "spec.containers[].resources", Value: check.Join(p.resources), Means: "requested, and not located"})
	switch claims := q.changed.managers.ClaimedBy(q.pod); {
	case len(p.rejected) > 0 && len(p.admitted) == 0:
		q.changed.managers.NoteDeviceGaps(p.resources)
		t := trial{admissionReplay: p.rejected[len(p.rejected)/2].admissionReplay}
		t.source = q.source
		fact, findings := q.rejected(fact, t, w)
		headline, figures := "rejected wherever the free devices are", p.figures()
		if i := slices.IndexFunc(without.misfits, func(m misfit) bool { return slices.Contains(p.resources, string(m.resource)) }); i >= 0 {
			m := without.misfits[i]
			headline, figures = check.Headline(fmt.Sprintf("requests %d %s, and the node has %d free", m.requested, m.resource, max(m.allocatable-m.used, 0))), nil
		}
		for i := range findings {
			f := &findings[i]
			f.Summary += " The positions of the unallocated devices are unknown, and every possibility is rejected."
			if f.Code != report.WouldBeRefusedNow || len(findings) == 1 {
				f.Headline, f.Figures = headline, figures
			}
		}
		return fact, findings, true
	case !without.admitted():
		return fact, nil, false // the fit check rejects it in any case
	case p.open():
		q.changed.managers.NoteDeviceGaps(p.resources)
		f.Reason, f.Figures = "DevicePositionUnknown", p.figures()
		f.Headline = check.Headline("admission depends on the NUMA nodes of " + check.Join(p.resources))
		f.Summary = fmt.Sprintf("Admission by the kubelet on %s depends on the NUMA nodes of %s, which are unknown.", q.now.Name, check.Join(p.resources))
		for _, figure := range f.Figures[1:] {
			f.Summary += fmt.Sprintf(" The pod is %s %s.", figure.Name, figure.Text)
		}
	case len(claims) > 0:
		f.Reason, f.Headline = "ResourceClaimsNotSimulated", "its other requests fit, but DRA claims are not simulated"
		f.Because[0].Value, f.Because[0].Means = check.Join(claims), "allocated by the scheduler"
		f.Summary = fmt.Sprintf("The pod's other requests fit on %s, but whether the scheduler can allocate %s there is not simulated.", q.now.Name, check.Join(claims))
	default:
		return fact, nil, false
	}
	return fact, []report.Finding{f}, true
}

// agreedPlaces are the containers' places if every layout of the devices gives the same.
func (q *whatIf) agreedPlaces(t trial, w world) (trial, bool) {
	all := q.changed.possibilities(w.ReplayInput, q.pod).admitted
	if len(all) == 0 {
		return t, true
	}
	t.admissionReplay = all[0].admissionReplay
	t.source = q.source
	return t, !slices.ContainsFunc(all, func(p possibility) bool {
		return !reflect.DeepEqual(q.places(trial{admissionReplay: p.admissionReplay}), q.places(t))
	})
}
