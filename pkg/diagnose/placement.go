package diagnose

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Placement lays out who holds which CPUs and memory of a node, and whether the
// kubelet's rules give exactly that. Errors: *NotFoundError.
func Placement(s *snapshot.Snapshot, name string, o Options) (report.Report, error) {
	if known := s.NodeNames(); !slices.Contains(known, name) {
		return report.Report{}, &facts.NotFoundError{What: "nodes", Name: name, Known: known}
	}
	n := newNodeCase(s, name, o.At)
	findings := n.placementFindings()
	check.Order(findings)
	n.noteUnreadDevices()
	uid := ""
	if n.Object != nil {
		uid = string(n.Object.UID)
	}
	facts := managers.Of(n.Node).Placement(n.Pods)
	if facts != nil {
		facts.Layout = managers.Of(n.Node).Layout()
	}
	return report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PlacementReport,
		Metadata:   report.Metadata{Name: name, UID: uid},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     n.placementAnswer(findings),
		Findings:   findings,
		Placement:  facts,
		Gaps:       n.Gaps.List(),
	}, nil
}

// noteUnreadDevices records the gaps of the node's device map.
func (n *nodeCase) noteUnreadDevices() {
	m := managers.Of(n.Node)
	m.NotePositionGaps(m.AllDevices())
}

// placementPodCodes are asked of every pod of the node.
var placementPodCodes = []report.Code{report.IsolatedCPUsInSet, report.SMTSiblingShared, report.NUMASplit, report.UncoreCacheSplit, report.MemoryRemote, report.DeviceNUMAMismatch}

// placementNodeCodes are those of the node beside the group Placement: why the
// kubelet would not take its own record or setting.
var placementNodeCodes = []report.Code{report.KubeletCheckpointInvalid, report.KubeletConfigInvalid, report.ReservedMemoryMismatch, report.TooManyNUMANodes}

func (n *nodeCase) placementFindings() []report.Finding {
	findings := placement.Replayed(n.Node)
	for _, r := range n.questions() {
		about := func(code report.Code) bool {
			e, _ := report.Lookup(code)
			return e.Group == report.GroupPlacement && code != report.PlacementDiffers || slices.Contains(placementNodeCodes, code)
		}
		if slices.ContainsFunc(r.codes, about) {
			findings = append(findings, r.find()...)
		}
	}
	of := map[report.Code][]report.Finding{}
	for i := range n.Pods {
		for _, q := range n.pod(&n.Pods[i]).questions() {
			if slices.ContainsFunc(q.codes, func(code report.Code) bool { return slices.Contains(placementPodCodes, code) }) {
				of[q.codes[0]] = append(of[q.codes[0]], q.find()...)
			}
		}
	}
	for _, code := range placementPodCodes {
		findings = append(findings, firstOf(of[code])...)
	}
	return findings
}

// firstOf keeps a code's report readable where the whole node shows the same:
// the facts name every container.
func firstOf(findings []report.Finding) []report.Finding {
	const most = 12
	if len(findings) <= most {
		return findings
	}
	last := &findings[most-1]
	last.Summary += fmt.Sprintf(" (%d more containers on the node have the same finding.)", len(findings)-most)
	return findings[:most]
}

// placementAnswer says who has the node's CPUs, after what is wrong with that.
func (n *nodeCase) placementAnswer(findings []report.Finding) *report.Answer {
	// Events have no bearing on who has which CPUs.
	gaps := gap.Without(n.Gaps.List(), report.SourceEvents)
	lead := placementLead(findings)
	out := conclude(n.Snap, findings, lead, gaps)
	if out == nil {
		return nil
	}
	text, figures := managers.Of(n.Node).CPUsHeld()
	switch {
	case findings[lead].Severity != report.Info && len(out.Figures) > 0:
		out.Figures = managers.Of(n.Node).WithWholeMap(out.Figures)
	case findings[lead].Severity != report.Info:
		out.Figures = managers.Of(n.Node).CPURows()
	case text != "":
		out.State, out.Subject, out.Headline, out.Figures, out.Fix = "placed", "node "+n.Name, text, figures, nil
		retitle(out, findings[lead])
	default:
		if len(figures) > 0 && out.Code == report.EvidenceMissing {
			out.Title, out.Headline, out.Proof = titlePartlyChecked, "the CPU assignments are only partly known", "the data that was read"
		}
		out.Figures = append(figures, out.Figures...)
	}
	return out
}

// withDevices shows where a healthy pod's CPUs and devices are. A pod that requests something that was not read is not healthy.
func (c *podCase) withDevices(out *report.Answer) *report.Answer {
	if out == nil || out.Role != report.RoleHealthy || c.Object.Status.Phase != corev1.PodRunning {
		return out
	}
	if len(out.Figures) == 0 {
		out.Figures = managers.Alignment(c.Pod)
	}
	if unread := managers.Unread(c.Pod); len(unread) > 0 {
		out.Figures = withFigure(out.Figures, report.Figure{Name: "checked", Text: out.Headline})
		out.State, out.Role, out.Reason = report.EvidenceMissing.State(), report.RoleUnknown, reasonNotChecked
		out.Title, out.Headline = report.TitleOf(out.State), check.Headline(check.Join(unread)+check.Verb(len(unread), " was", " were")+" not checked")
		out.Cap(report.Likely)
	}
	return out
}
