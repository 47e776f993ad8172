package admission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// misfit is one thing for which the kubelet's own fit check refuses a pod: an
// insufficient resource, or a predicate.
type misfit struct {
	// reason and message are what the kubelet writes into the status.
	reason, message string

	resource corev1.ResourceName // "" for a predicate
	// requested of the pod, used by the active pods and allocatable, in the unit
	// that the kubelet counts in: thousandths for cpu.
	requested, used, allocatable int64

	// key is the port or taint of a predicate, and holder the pod that uses the port.
	key, holder string
	evidence    []report.Evidence // of a predicate
}

// fitCheck are the kubelet's reasons in its order (lifecycle/predicate.go,
// which comes after the managers): the first is the one it gives. The node's
// active pods count against the new one, but for those that are gone. known is
// false without the node object, whose allocatable and taints it goes by, and
// where nothing but the sums could tell and they do not hold an amount.
func (n *nodeView) fitCheck(pod *corev1.Pod, source string, gone ...types.UID) (misfits []misfit, known bool) {
	return n.fitAmong(pod, source, n.managers.OtherActivePods(pod, gone...), n.managers.Requests())
}

// fitAmong is fitCheck beside these pods.
func (n *nodeView) fitAmong(pod *corev1.Pod, source string, others []*corev1.Pod, requests managers.Requests) (misfits []misfit, known bool) {
	found, known := n.managers.FitFailures(pod, others, requests)
	return n.describeMisfits(found, pod, source), known
}

func (n *nodeView) describeMisfits(found []facts.Misfit, pod *corev1.Pod, source string) (out []misfit) {
	for _, m := range found {
		out = append(out, n.describeMisfit(m, pod, source))
	}
	return out
}

// describeMisfit adds the kubelet's reason and message, and the evidence.
func (n *nodeView) describeMisfit(m facts.Misfit, pod *corev1.Pod, source string) misfit {
	out := misfit{reason: managers.MisfitReason(m)}
	failed := "Predicate " + out.reason + " failed: node(s) "
	switch m.Predicate {
	case facts.PodOS:
		out.message = "Failed to admit pod as the OS field doesn't match node OS"
		out.evidence = []report.Evidence{{Source: source, Field: "spec.os.name", Value: string(pod.Spec.OS.Name)}}
	case facts.NodeAffinity:
		out.message = failed + "didn't match Pod's node affinity/selector"
		out.evidence = n.affinityEvidence(pod, source)
	case facts.NodeName:
		out.message = failed + "didn't match the requested node name"
		out.evidence = []report.Evidence{{Source: source, Field: "spec.nodeName", Value: pod.Spec.NodeName}}
	case facts.NodePorts:
		out.message = failed + "didn't have free ports for the requested pod ports"
		out.key = m.Port
		out.holder = m.Holder.Namespace + "/" + m.Holder.Name
		out.evidence = []report.Evidence{{Source: source, Field: "hostPort", Value: m.Port}, {Source: "api:pods/" + out.holder, Field: "hostPort", Value: m.Port, Means: "in use"}}
	case facts.TaintToleration:
		out.message = failed + "had taints that the pod didn't tolerate"
		out.key = m.Taint.ToString()
		out.evidence = []report.Evidence{n.APIEvidence("spec.taints", out.key, "not tolerated; the kubelet checks only NoExecute taints")}
	default:
		out = misfit{reason: out.reason, resource: m.Resource, requested: m.Requested, used: m.Used, allocatable: m.Allocatable,
			message: fmt.Sprintf("Node didn't have enough resource: %s, requested: %d, used: %d, capacity: %d", m.Resource, m.Requested, m.Used, m.Allocatable)}
	}
	return out
}

// describePressure is the rejection of a pod for the node's conditions.
func (n *nodeView) describePressure(conditions []corev1.NodeConditionType) misfit {
	m := misfit{reason: facts.ReasonEvicted, message: fmt.Sprintf("The node had condition: %v. ", conditions)}
	for _, c := range conditions {
		m.evidence = append(m.evidence, n.APIEvidence("status.conditions["+string(c)+"]", string(corev1.ConditionTrue), ""))
	}
	return m
}

func addClipped(a, b int64) int64 {
	if sum := a + b; sum >= a {
		return sum
	}
	return a
}

// amount shows a counted amount as a quantity.
func (m misfit) amount(v int64) string {
	switch {
	case m.resource == corev1.ResourceCPU:
		return resource.NewMilliQuantity(v, resource.DecimalSI).String()
	case m.resource == corev1.ResourceMemory, m.resource == corev1.ResourceEphemeralStorage, strings.HasPrefix(string(m.resource), corev1.ResourceHugePagesPrefix):
		return resource.NewQuantity(v, resource.BinarySI).String()
	}
	return fmt.Sprint(v)
}

// rounded is amount for the first screen, where bytes that are no whole Mi are too exact.
func (m misfit) rounded(v int64) string {
	if text := m.amount(v); (v > 1<<20 && strings.HasSuffix(text, "Ki")) || (v > 1<<20 && m.resource == corev1.ResourceMemory && v%(1<<10) != 0) {
		return check.Bytes(uint64(v))
	}
	return m.amount(v)
}

// sum shows used and requested together, which int64 need not hold.
func (m misfit) sum() string {
	if sum := m.used + m.requested; sum >= m.used {
		return m.amount(sum)
	}
	q := resource.MustParse(m.amount(m.used))
	q.Add(resource.MustParse(m.amount(m.requested)))
	return q.String()
}

func (n *nodeView) affinityEvidence(pod *corev1.Pod, source string) []report.Evidence {
	var out []report.Evidence
	for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
		want := pod.Spec.NodeSelector[key]
		has, ok := n.Object.Labels[key]
		if ok && has == want {
			continue
		}
		if !ok {
			has = "no such label"
		}
		out = append(out, report.Evidence{Source: source, Field: "spec.nodeSelector[" + key + "]", Value: check.Clip(want)},
			n.APIEvidence("metadata.labels["+key+"]", check.Clip(has), ""))
	}
	if a := pod.Spec.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		var terms []string
		for _, t := range a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			var parts []string
			for _, requirement := range append(slices.Clone(t.MatchExpressions), t.MatchFields...) {
				parts = append(parts, fmt.Sprintf("%s %s %s", requirement.Key, requirement.Operator, strings.Join(requirement.Values, ",")))
			}
			terms = append(terms, strings.Join(parts, " and "))
		}
		out = append(out, report.Evidence{Source: source, Field: "spec.affinity.nodeAffinity.required", Value: check.Clip(strings.Join(terms, "; or ")), Means: "no term matches the node's labels"})
	}
	return out
}

// fitRefusal explains why the kubelet's fit check refuses a pod that its
// managers admit: the first of the misfits, the others named.
func (n *nodeView) fitRefusal(misfits []misfit, pod *corev1.Pod, subject report.Subject, source string) check.Finding {
	m := misfits[0]
	subject.Container = ""
	var f check.Finding
	if m.reason == facts.ReasonEvicted {
		f = check.NewFinding(report.FitCheckRefused, report.Likely, subject,
			fmt.Sprintf("The kubelet on %s rejects this pod while the node is under pressure: %s", n.Name, strings.TrimSpace(m.message)), m.evidence...)
		f.Headline = "node " + n.Name + " is under pressure"
		f.Remedies = []check.Remedy{{Action: report.ActionWait, Summary: "The node admits pods again when the condition clears. MemoryPressure alone rejects only BestEffort pods that do not tolerate it."}}
	} else if m.resource == "" {
		f = check.NewFinding(report.FitCheckRefused, report.Proven, subject,
			fmt.Sprintf("The kubelet on %s rejects the pod in its fit check, which runs after the resource managers: %s.", n.Name, m.message), m.evidence...)
		f.Headline = fitHeadline(m.reason, n.Name)
		if m.holder != "" {
			f.Figures = []report.Figure{{Name: "port", Text: m.key + ", in use by pod " + m.holder}}
		}
		f.Remedies = n.predicateRemedies(m, pod)
	} else {
		left := m.allocatable - m.used
		f = check.NewFinding(report.FitCheckRefused, report.Proven, subject,
			fmt.Sprintf("The kubelet on %s rejects the pod in its fit check (%s): the active pods request %s of %s. The new pod's %s brings that to %s, more than the allocatable %s.",
				n.Name, m.reason, m.amount(m.used), m.resource, m.amount(m.requested), m.sum(), m.amount(m.allocatable)),
			report.Evidence{Source: source, Field: "requests." + string(m.resource), Value: m.amount(m.requested), Means: "the pod's total, as the kubelet counts it"},
			report.Evidence{Source: "api:pods", Field: "requests." + string(m.resource), Value: m.amount(m.used), Means: "the sum of the node's active pods"},
			n.APIEvidence("status.allocatable."+string(m.resource), m.amount(m.allocatable), ""))
		f.Headline = fmt.Sprintf("requests %s, but only %s is free on %s", sizeText(m.resource, resource.MustParse(m.amount(m.requested))), m.rounded(max(left, 0)), n.Name)
		if m.resource == corev1.ResourcePods {
			f.Headline = fmt.Sprintf("%s is at its pod limit (maxPods)", n.Name)
		}
		if m.allocatable > 0 {
			share := float64(m.used) / float64(m.allocatable)
			f.Figures = []report.Figure{{Name: "requests", Share: &share, Text: fmt.Sprintf("pods on the node request %s of %s", m.rounded(m.used), m.rounded(m.allocatable)) + " allocatable"}}
		}
		f.Arithmetic = fmt.Sprintf("%s + %s = %s > %s; %s left", m.amount(m.used), m.amount(m.requested), m.sum(), m.amount(m.allocatable), m.amount(max(left, 0)))
		less := fmt.Sprintf("Request at most %s of %s.", m.amount(left), m.resource)
		instead := "Lower the requests of other pods on the node."
		if left <= 0 {
			less = fmt.Sprintf("Lower the %s requests of other pods on the node.", m.resource)
			instead = "Use another node."
		}
		if size, huge := strings.CutPrefix(string(m.resource), corev1.ResourceHugePagesPrefix); huge && m.allocatable == 0 {
			f.Headline = fmt.Sprintf("%s has no allocatable huge pages of size %s", n.Name, size)
			less = "Restart the kubelet, which counts huge pages only at startup. If HugePages_Total in /proc/meminfo is 0, set vm.nr_hugepages first."
			instead = ""
		}
		if i := slices.IndexFunc(misfits, misfit.isPredicate); i >= 0 {
			less = fmt.Sprintf("Use another node. A smaller request does not help here: %s.", fitHeadline(misfits[i].reason, n.Name))
			instead = ""
		}
		f.Remedies = check.Remedy{Summary: less}.WithInstead(instead)
	}
	f.Reason, f.Key = rejectionIdentity(corev1.PodStatus{Reason: m.reason})
	f.Key = cmp.Or(m.key, f.Key)
	f.ShortFix = predicateFixes[m.reason]
	if m.reason == facts.ReasonEvicted {
		f.Reason = "NodePressure"
		f.Key = ""
	}
	f.Because = append(f.Because, report.Evidence{Source: "api:nodes/" + n.Name, Field: "replayed answer", Value: m.reason, Means: m.message})
	for _, more := range misfits[1:] {
		f.Because = append(f.Because, report.Evidence{Source: "api:nodes/" + n.Name, Field: "also", Value: more.reason, Means: more.message})
	}
	if managers.IsCritical(pod) && m.resource != "" {
		if pod.Status.Phase != corev1.PodFailed { // otherwise its status proves the rejection
			f.Cap(report.Likely)
		}
		f.Because = append(f.Because, report.Evidence{Source: source, Field: "spec.priorityClassName", Value: pod.Spec.PriorityClassName, Means: "to admit a critical pod, the kubelet evicts lower-priority pods if that frees enough"})
	}
	return f
}

func (m misfit) isPredicate() bool { return m.resource == "" }

// predicateFixes are the short fixes where another node is not the first choice.
var predicateFixes = map[string]string{"NodeAffinity": "fix the selector or label", "TaintToleration": "tolerate the taint", "NodePorts": "change the hostPort"}

// fitHeadline says what a predicate of the fit check found.
func fitHeadline(reason, node string) string {
	switch reason {
	case "NodeAffinity":
		return "the labels of " + node + " do not match the pod's node affinity or selector"
	case "NodeName":
		return "spec.nodeName names a node other than " + node
	case "NodePorts":
		return "another pod uses the same hostPort on " + node
	case "TaintToleration":
		return "the pod does not tolerate a taint on " + node
	case "PodOSNotSupported":
		return "spec.os does not match the operating system of " + node
	case facts.OutOfCapacity:
		return "the pods on " + node + " requested more CPU or memory than is allocatable"
	case "OutOfpods":
		return node + " was at its pod limit (maxPods)"
	case "OutOfcpu", "OutOfmemory", "OutOfephemeral-storage":
		return "requests of other pods left too little " + strings.TrimPrefix(reason, "OutOf") + " on " + node
	case "OutOfDisk":
		return "the disk of " + node + " was full"
	}
	return reason + " on " + node
}

// ownLabels say what a node is: the kubelet or the cloud sets them, and another value would be a lie.
var ownLabels = []string{
	corev1.LabelHostname, corev1.LabelOSStable, corev1.LabelArchStable, corev1.LabelTopologyZone, corev1.LabelTopologyRegion, corev1.LabelInstanceTypeStable,
	corev1.LabelFailureDomainBetaZone, corev1.LabelFailureDomainBetaRegion, corev1.LabelInstanceType,
}

// predicateRemedies put back the one label that the pod selects and the node lacks, and
// say what else can be changed.
func (n *nodeView) predicateRemedies(m misfit, pod *corev1.Pod) []check.Remedy {
	var out []check.Remedy
	switch m.reason {
	case "PodOSNotSupported":
		system := "the right OS"
		if pod.Spec.OS != nil {
			system = string(pod.Spec.OS.Name)
		}
		return []check.Remedy{{Summary: fmt.Sprintf("Select %s nodes in the pod template (nodeSelector kubernetes.io/os).", system), Steps: change.Inspect("", "get", "nodes", "-L", corev1.LabelOSStable)}, check.Instead("If the pod is built for this node, correct spec.os.")}
	case "TaintToleration":
		bypass := " Either spec.nodeName bypassed the scheduler, or the taint was added after scheduling."
		taint := cmp.Or(m.key, "the taint")
		return []check.Remedy{{Summary: fmt.Sprintf("Add a toleration for %s to the pod template.%s", taint, bypass)}, check.Instead("Remove the taint from the node.")}
	}
	if m.reason == "NodeAffinity" {
		var lacks []string
		for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
			if has, ok := n.Object.Labels[key]; !ok || has != pod.Spec.NodeSelector[key] {
				lacks = append(lacks, key)
			}
		}
		if len(lacks) == 1 && slices.Contains(ownLabels, lacks[0]) {
			key := lacks[0]
			value := pod.Spec.NodeSelector[lacks[0]]
			return append(out, check.Remedy{Summary: fmt.Sprintf("Use a node with %s=%s. The label describes the node and should not be changed.", key, value)}, check.Instead("Remove that selector from the pod."))
		}
		if len(lacks) == 1 {
			summary := "Restore the label if the node should have it."
			instead := ""
			if o := facts.CustomResourceOwner(&pod.ObjectMeta); o != nil {
				summary = "Label the node if it should run these pods."
				instead = fmt.Sprintf("Change the selector in the source of %s %s, which assigns its pods to the node directly.", o.Kind, check.Truncate(o.Name, 80))
			}
			out = append(out, check.Remedy{Summary: summary,
				Steps: change.Label(change.Node(n.Name), map[string]string{lacks[0]: pod.Spec.NodeSelector[lacks[0]]})}.WithInstead(instead)...)
		}
	}
	return append(out, check.Remedy{Summary: "Change the pod's selector, affinity, ports or tolerations to match the node."}, check.Instead("Change the node's labels or taints."))
}

// requestedBut is what the node's active pods but for one request of a resource.
func (n *nodeView) requestedBut(name corev1.ResourceName, but *corev1.Pod) int64 {
	var sum int64
	for i := range n.Pods {
		if p := &n.Pods[i]; facts.IsActivePod(p) && p.UID != but.UID {
			sum = addClipped(sum, check.CountedAmount(name, n.managers.CountedRequests(managers.KubeletPod(p).Pod)[name]))
		}
	}
	return sum
}
