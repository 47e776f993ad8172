package admission

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// byFitCheck reports whether the kubelet's fit check rejected a pod.
func byFitCheck(s corev1.PodStatus) bool {
	reason := facts.RejectionReason(s)
	switch reason {
	case "NodeAffinity", "NodeName", "NodePorts", "TaintToleration", "PodOSNotSupported":
		return true
	}
	return strings.HasPrefix(reason, "OutOf") && !facts.RejectedForManagerShortage(s)
}

// fitsNow is a rejection by a fit check that the pod would pass now.
const fitsNow report.Reason = "FitsNow"

// fitRefused explains a rejection by the kubelet's fit check, from the current requests if they still cause it, or else from its message.
func (c *podView) fitRefused() []check.Finding {
	s := c.Object.Status
	s.Reason = facts.RejectionReason(s)
	source := "api:pods/" + c.Object.Namespace + "/" + c.Object.Name
	pod := managers.KubeletPod(c.Object).Pod
	if misfits, known := c.host.fitCheck(pod, source); known {
		if i := slices.IndexFunc(misfits, func(m misfit) bool {
			return m.reason == s.Reason || (s.Reason == facts.OutOfCapacity && isCPUOrMemory(m.resource))
		}); i >= 0 {
			first := misfits[i]
			rest := slices.Delete(slices.Clone(misfits), i, i+1)
			f := c.host.fitRefusal(append([]misfit{first}, rest...), pod, c.Subject(""), source)
			search := elsewhere(c.Pod)
			if r, ok := c.neverFits(&f, first); ok {
				f.Remedies, search = r, onLargerNode(c.Pod)
			}
			if !c.unrelatedToCapacity(first) {
				f.Remedies = rankByLoss(append(f.Remedies, search...))
			}
			return []check.Finding{f}
		}
	}
	f := check.NewFinding(report.FitCheckRefused, report.Proven, c.Subject(""),
		fmt.Sprintf("The kubelet rejected the pod in its fit check, which runs after the resource managers: %s (%s).", s.Reason, check.Clip(c.refusedWords())))
	if c.Node.Object != nil {
		f.Summary += " In the node's current state the pod would pass."
	}
	f.Reason, f.Key = rejectionIdentity(s)
	f.Headline = fitHeadline(s.Reason, c.nodeText())
	if short, ok := ReadShortage(s.Message); ok {
		f.Arithmetic, f.Headline = short.Arithmetic(), short.Headline()
		f.Summary = fmt.Sprintf("The kubelet rejected the pod in its fit check, which runs after the resource managers (%s): %s.", s.Reason, short.Why())
		if name := corev1.ResourceName(short.Resource); short.Used > 0 && isCPUOrMemory(name) {
			f.Figures = []report.Figure{{Name: "requests", Text: fmt.Sprintf("other pods requested %s of %s %s, whether used or not", short.short(short.Used), short.short(short.Capacity), name)}}
		}
		if short.Used > 0 && len(f.Figures) == 0 {
			f.Figures = []report.Figure{{Name: "requests", Text: fmt.Sprintf("other pods requested %s of %s", short.short(short.Used), short.short(short.Capacity))}}
		}
		if short.Resource == string(corev1.ResourcePods) {
			f.Figures = []report.Figure{{Name: "maxPods", Text: short.short(short.Capacity)}}
		}
		if short.Used > short.Capacity {
			// No scheduler fills a node so far: pods that have ended are in the sum.
			f.Headline = "the kubelet probably still counted terminated pods"
			f.Figures = []report.Figure{report.FigureCause.Row(fmt.Sprintf("the kubelet counted requests of %s, but allocatable is %s", short.short(short.Used), short.short(short.Capacity)))}
			c.noteTerminatedPodBug(&f)
		}
	}

	f.Remedies = c.elsewhere(makeRoom)
	if short, ok := ReadShortage(s.Message); ok && short.Capacity > 0 && short.Requested > short.Capacity {
		f.Reason, f.ShortFix, f.Remedies = facts.ExceedsAllocatable, neverFitsShort, onLargerNode(c.Pod)
	}
	if s.Reason == "OutOfpods" {
		f.Remedies = append(f.Remedies, check.Instead("Raise maxPods on this node."))
	}
	if s.Reason == "PodOSNotSupported" {
		f.Remedies = c.host.predicateRemedies(misfit{reason: s.Reason}, pod)
	}
	capacityKnown := strings.HasPrefix(s.Reason, "OutOf") && c.PodsErr == nil && c.hasAdmittedPods()
	if then, ok := fitsByNow[s.Reason]; (ok || capacityKnown) && c.fits(pod, source) {
		f.Remedies = []check.Remedy{c.afresh()}
		f.Remedies[0].Effect = "The requests of the active pods now leave enough free capacity."
		f.Reason, f.Key, f.ShortFix = fitsNow, cmp.Or(f.Key, s.Reason), recreateShort
		f.Figures = append(f.Figures, report.FigureNote.Row(c.Node.Name+" now has enough free capacity"))
		if ok {
			f.Headline = c.nodeText() + " " + then
			f.Remedies[0].Effect = "The pod now matches the node."
			f.Figures[len(f.Figures)-1].Text = "the pod now matches the node"
		}
	}
	return []check.Finding{f}
}

// hasAdmittedPods reports whether any admitted pod of the node was read. Rejected pods say nothing about its free capacity.
func (c *podView) hasAdmittedPods() bool {
	return slices.ContainsFunc(c.Pods, func(p corev1.Pod) bool {
		return p.Status.Phase != corev1.PodFailed || !facts.RejectedByKubelet(p.Status)
	})
}

// explainUnregistered explains a rejection for a resource that the kubelet had not registered yet, and that the node has now.
func (c *podView) explainUnregistered(f *check.Finding) bool {
	short, ok := ReadShortage(c.Object.Status.Message)
	if !ok || short.Capacity > 0 || c.Node.Object == nil {
		return false
	}
	has := c.Node.Object.Status.Allocatable[corev1.ResourceName(short.Resource)]
	if has.IsZero() {
		return false
	}
	f.Reason, f.ShortFix = "ResourceNotYetReported", recreateShort
	f.Headline = check.Headline("the kubelet had no " + short.Resource + " registered, as after a restart")
	f.Figures = []report.Figure{report.FigureNote.Row("the node now has " + short.amount(uint64(max(check.CountedAmount(corev1.ResourceName(short.Resource), has), 0))))}
	f.Because = append(f.Because, c.APIEvidence("status.allocatable["+short.Resource+"]", has.String(), "the current value"))
	f.Remedies = []check.Remedy{c.afresh()}
	return true
}

// unrelatedToCapacity reports whether a rejection is unrelated to capacity, so that searching other nodes is not the first remedy.
func (c *podView) unrelatedToCapacity(m misfit) bool {
	noHugePages := strings.HasPrefix(string(m.resource), corev1.ResourceHugePagesPrefix) && m.allocatable == 0
	return m.reason == "TaintToleration" || m.reason == "PodOSNotSupported" || noHugePages
}

// neverFits explains a pod that requests more than its node has left after its daemons. If only one container has a
// request, the remedy lowers that to what is free.
func (c *podView) neverFits(f *check.Finding, m misfit) ([]check.Remedy, bool) {
	if !isCPUOrMemory(m.resource) {
		return nil, false
	}
	most := facts.KubeletFit(c.Node.Object, c.managers.OtherActivePods(c.Object), c.managers.CountedRequests).Emptied().Free(m.resource)
	if m.requested <= most || most <= 0 {
		return nil, false
	}
	requested := sizeText(m.resource, resource.MustParse(m.amount(m.requested)))
	f.Headline = fmt.Sprintf("requests %s, but allocatable on %s is only %s", requested, c.Node.Name, m.amount(m.allocatable))
	if m.requested <= m.allocatable {
		f.Headline = check.Headline(fmt.Sprintf("requests %s, but the daemons on %s leave only %s", requested, c.Node.Name, m.rounded(most)))
	}
	f.Reason, f.ShortFix = facts.ExceedsAllocatable, "lower the request"
	left := m.allocatable - m.used
	if left <= 0 {
		return check.Remedy{Summary: "Use a larger node."}.WithInstead(fmt.Sprintf("To stay on this node, request at most %s of %s and free that much.", m.rounded(most), m.resource)), true
	}
	var asking []facts.Container
	for _, k := range c.Containers() {
		if q, ok := k.Resources.Requests[m.resource]; ok && !q.IsZero() {
			asking = append(asking, k)
		}
	}
	q := resource.MustParse(m.amount(left))
	if m.resource == corev1.ResourceCPU && q.MilliValue() >= 1000 {
		q = cpuQuantity(int(q.MilliValue() / 1000))
	}
	summary := fmt.Sprintf("Request at most %s, which this node has free.", sizeText(m.resource, q))
	if len(asking) != 1 {
		return []check.Remedy{check.Instead(summary)}, true
	}
	requests, limits := corev1.ResourceList{m.resource: q}, corev1.ResourceList{}
	if _, limited := asking[0].Resources.Limits[m.resource]; limited {
		limits = requests
	}
	return []check.Remedy{withCut(fix.Recreate(c.Pod, asking[0].Name, summary, requests, limits), c.Object, asking[0].Name, m.resource, q)}, true
}

// fits reports whether the pod would pass the kubelet's fit check now.
func (c *podView) fits(pod *corev1.Pod, source string) bool {
	misfits, known := c.host.fitCheck(pod, source)
	return known && len(misfits) == 0
}

const recreateShort = "recreate the pod"

func isCPUOrMemory(name corev1.ResourceName) bool {
	return name == corev1.ResourceCPU || name == corev1.ResourceMemory
}

// nodeText names the pod's node in a headline. A fragment may not show it.
func (c *podView) nodeText() string {
	if fragment.IsUnknown(c.Node.Name) {
		return "the node"
	}
	return c.Node.Name
}
