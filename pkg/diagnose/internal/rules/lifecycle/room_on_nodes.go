package lifecycle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// insufficientResource captures the resource in the scheduler's "Insufficient" reason.
var insufficientResource = lazyregexp.New(`\bInsufficient ([A-Za-z0-9](?:[A-Za-z0-9./-]*[A-Za-z0-9])?)`)

// unnamedResource matches old schedulers' messages that do not name the insufficient resource.
var unnamedResource = lazyregexp.New(`resource fit failed|PodFitsResources|didn't have enough resource`)

// namedResources are the resources that the message names, or all that the pod requests where it names none.
func namedResources(pod *facts.Pod, message string) []corev1.ResourceName {
	var out []corev1.ResourceName
	for _, m := range insufficientResource().FindAllStringSubmatch(message, -1) {
		out = append(out, corev1.ResourceName(m[1]))
	}
	if len(out) == 0 && unnamedResource().MatchString(message) {
		return slices.Sorted(maps.Keys(requestsOf(pod.Object)))
	}
	return out
}

// capacityAnalysis is what the nodes' allocatable resources and requests show about an unschedulable pod.
type capacityAnalysis struct {
	headline string
	figures  []report.Figure
	because  []report.Evidence
	remedies []check.Remedy
	// fits is set if a node has room for the pod, whatever the scheduler says.
	fits bool
	// neverFits is a resource of which the pod requests more than any eligible node has left after its daemons.
	neverFits corev1.ResourceName
	// exceedsAllNodes is also set for a resource that no eligible node offers.
	exceedsAllNodes bool
}

// maxFigures is the number of figures shown in addition to the scheduler's message.
const maxFigures = 3

// explainCapacity uses allocatable and requests to show why the pod fits no eligible node, and what would help. It is empty if the nodes or
// their pods were not read.
func explainCapacity(pod *facts.Pod, message string) capacityAnalysis {
	fs := failuresOf(pod, message)
	eligible, unavailable := eligibleNodes(pod)
	// Cordoned nodes are not mentioned if they would reject the pod anyway.
	if slices.ContainsFunc(fs.list, func(f filterFailure) bool { return f.rank == rankIncidental }) {
		unavailable = slices.DeleteFunc(unavailable, func(node unavailableNode) bool { return node.taint.Key == corev1.TaintNodeUnschedulable })
	}
	figures, because, remedies := describeUnavailableNodes(pod, fs, unavailable)
	analysis := capacityAnalysis{figures: figures, because: because, remedies: remedies}
	eligible = withinReach(pod, eligible)
	if len(eligible) == 0 {
		return analysis
	}
	if fs.leadsWith(hostPortConflict) {
		analysis.addHostPortConflict(pod, eligible)
	}
	hasAllPods := allPodsKnown(pod) // otherwise only allocatable is reliable
	if !hasAllPods && !hasAllCountedNodes(pod, message) {
		return analysis
	}
	if hasAllPods && fs.has(tooManyPods) {
		analysis.addPodSlots(pod, eligible)
	}
	analysis.addShortfalls(pod, eligible, namedResources(pod, message), hasAllPods)
	onlyStaleReasons := len(analysis.remedies) == 0 && verifiableFromNodes(fs)
	if nodeName := nodeThatFitsNow(pod, eligible); hasAllPods && onlyStaleReasons && nodeName != "" {
		analysis.setFitsOn(nodeName)
	}
	return analysis
}

// addHostPortConflict adds the pod that holds a host port on an eligible node, if there is one.
func (a *capacityAnalysis) addHostPortConflict(pod *facts.Pod, eligible []podfit.Host) {
	if figure, evidence, remedy, taken := explainHostPortConflict(pod, eligible); taken {
		a.figures = append(a.figures, figure)
		a.because = append(a.because, evidence)
		a.remedies = append(a.remedies, remedy)
	}
}

// addPodSlots adds an eligible node that has reached its maximum number of pods, if there is one.
func (a *capacityAnalysis) addPodSlots(pod *facts.Pod, eligible []podfit.Host) {
	fit, ok := nodeWithoutPodSlots(eligible)
	if !ok {
		return
	}
	most := fit.Node.Status.Allocatable[corev1.ResourcePods]
	a.figures = append(a.figures, report.Figure{Name: "pods", Label: screen.Pods, Text: fmt.Sprintf("%s has %d of %d", fit.Node.Name, len(fit.Pods), most.Value())})
	a.because = append(a.because, report.Evidence{Source: "api:nodes/" + fit.Node.Name, Field: "status.allocatable.pods", Value: most.String(), Means: fmt.Sprintf("it has %s", check.Plural(len(fit.Pods), "pod"))})
	a.remedies = append(a.remedies, raiseMaxPodsFixes(pod, fit.Node)...)
}

// addShortfalls compares the pod's request for each named resource with what the eligible nodes have, until there are maxFigures figures.
func (a *capacityAnalysis) addShortfalls(pod *facts.Pod, eligible []podfit.Host, names []corev1.ResourceName, hasAllPods bool) {
	slices.SortStableFunc(names, func(left, right corev1.ResourceName) int {
		return cmp.Compare(scarcityOf(pod, eligible, left), scarcityOf(pod, eligible, right))
	})
	a.exceedsAllNodes = len(names) > 0 && scarcityOf(pod, eligible, names[0]) != inUse
	for _, name := range names {
		if name == corev1.ResourcePods || len(a.figures) >= maxFigures {
			continue
		}
		headline, figures, because, remedies := describeShortfall(pod, eligible, name, hasAllPods)
		a.headline = cmp.Or(a.headline, headline)
		if name == names[0] && scarcityOf(pod, eligible, name) == tooSmall {
			a.neverFits = name
		}
		if len(figures) > 1 && (len(a.figures) > 0 || len(names) > 1) {
			figures = figures[:1] // with several resources, show only the shortfall
		}
		a.figures = append(a.figures, figures...)
		a.because = append(a.because, because...)
		a.remedies = append(a.remedies, remedies...)
	}
}

// setFitsOn records that a node has room for the pod now, so the only fix is to wait for the scheduler's retry.
func (a *capacityAnalysis) setFitsOn(nodeName string) {
	a.fits = true
	a.because = append(a.because, report.Evidence{Source: "api:nodes/" + nodeName, Field: "status.allocatable", Value: "enough", Means: "less what its pods request"})
	a.figures = append(a.figures, report.FigureNote.Row(fmt.Sprintf("by pod requests, %s has enough free capacity", nodeName)))
	a.remedies = []check.Remedy{{Action: report.ActionWait, Summary: "The scheduler tries again within 5 minutes. If the pod is still Pending then, run this again: the node may have pods that were not read."}}
}

// unavailableNode is a node that accepts no pods, by the taint that says so.
type unavailableNode struct {
	node  string
	taint corev1.Taint
}

// describeUnavailableNodes names the first two nodes that accept no pods. It returns at most one fix: for a node that is not ready, or for
// a cordoned or unreachable node if that is the scheduler's leading reason.
func describeUnavailableNodes(pod *facts.Pod, fs filterFailures, unavailable []unavailableNode) (figures []report.Figure, because []report.Evidence, remedies []check.Remedy) {
	for _, node := range unavailable[:min(2, len(unavailable))] {
		text := node.node + " " + conditionTaints[node.taint.Key]
		figures = append(figures, report.Figure{Name: "node", Label: screen.Node, Text: text})
		because = append(because, report.Evidence{Source: "api:nodes/" + node.node, Field: "spec.taints", Value: node.taint.ToString(), Means: text})
		switch {
		case len(remedies) > 0:
			continue
		case node.taint.Key == corev1.TaintNodeUnschedulable && fs.leadsWith(nodeUnschedulable):
			remedies = []check.Remedy{{Summary: "Uncordon the node if it can accept pods again. It was cordoned manually or by an upgrade.", Steps: change.Uncordon(node.node)}}
		case node.taint.Key == corev1.TaintNodeUnreachable && fs.leadsWith(nodeUnreachable):
			remedies = []check.Remedy{{Summary: fmt.Sprintf("Check why the kubelet of %s does not respond, or replace the node.", node.node), Steps: change.ExplainNode(node.node)}}
		case node.taint.Key == corev1.TaintNodeNotReady:
			remedies = []check.Remedy{{Summary: fmt.Sprintf("See why node %s is not ready, if it does not recover.", node.node), Steps: change.ExplainNode(node.node)}}
			if message := notReadyMessage(pod, node.node); message != "" {
				figures = append(figures, report.Figure{Name: "kubelet", Label: screen.Message, Text: check.Truncate(message, maxReasonLength/2)})
				if withoutNetwork().MatchString(message) {
					remedies[0].Summary = "Install a network plugin, or see why its pods do not run: until then no node is ready."
				}
			}
		}
	}
	return figures, because, remedies
}

// withoutNetwork matches the Ready message of a node without a working CNI plugin.
var withoutNetwork = lazyregexp.New(`NetworkPluginNotReady|cni config uninitialized|cni plugin not initialized`)

// notReadyMessage returns the kubelet's reason why a node is NotReady.
func notReadyMessage(pod *facts.Pod, name string) string {
	node, err := pod.Snap.NodeNamed(name)
	if err != nil || node == nil {
		return ""
	}
	for _, cond := range node.Status.Conditions {
		if cond.Type == corev1.NodeReady && cond.Status == corev1.ConditionFalse {
			return cond.Message
		}
	}
	return ""
}

// raiseMaxPodsFixes returns the fixes for a node without free pod slots: remove pods, or raise maxPods in the way that its platform
// requires.
func raiseMaxPodsFixes(pod *facts.Pod, n *corev1.Node) []check.Remedy {
	has := func(label string) bool { _, ok := n.Labels[label]; return ok }
	version := n.Status.NodeInfo.KubeletVersion
	freeSlots := fmt.Sprintf("Remove pods from %s, or add a node.", n.Name)
	raise := check.Instead("Raise maxPods.").With(nodefix.RelaxKubelet(n.Name, "maxPods"))
	if owner := metav1.GetControllerOfNoCopy(pod.Object); owner != nil && owner.Kind == "DaemonSet" {
		freeSlots = fmt.Sprintf("Remove pods from %s, the only node that this pod can use.", n.Name)
	}
	switch {
	case has("microk8s.io/cluster"), strings.Contains(version, "+k3s"), strings.Contains(version, "+rke2"):
		raise.Summary = "Raise the kubelet's argument max-pods."
	case strings.Contains(version, "-eks"), has("eks.amazonaws.com/nodegroup"):
		raise.Summary = "Raise maxPods, with prefix delegation (ENABLE_PREFIX_DELEGATION of the VPC CNI) or larger instances."
	case strings.Contains(version, "-gke."), has("kubernetes.azure.com/agentpool"), has("agentpool"):
		raise = check.Instead("Create a node pool with a higher maxPods; that of an existing pool cannot be changed.")
	}
	return []check.Remedy{{Summary: freeSlots}, raise}
}

// verifiableFromNodes reports whether every reason of the scheduler can be checked again from the nodes' resources, labels and taints.
func verifiableFromNodes(fs filterFailures) bool {
	return len(fs.list) > 0 && !fs.unknown && !slices.ContainsFunc(fs.list, func(f filterFailure) bool { return f.Values["checkable"] == "" })
}

// nodeThatFitsNow is a node that passes the scheduler's filters, "" if none does.
func nodeThatFitsNow(pod *facts.Pod, fits []podfit.Host) string {
	for _, fit := range fits {
		if filterOf(pod).Check(&fit).Fits() {
			return fit.Node.Name
		}
	}
	return ""
}

// nodeThatFitsIfEmpty is a node that would take the pod if it ran only its daemons.
func nodeThatFitsIfEmpty(pod *facts.Pod) string {
	for _, fit := range withinReach(pod, eligibleNodesWithPods(pod)) {
		if len(fit.Emptied().CheckAlone(pod.Object).Misfits) == 0 {
			return fit.Node.Name
		}
	}
	return ""
}

// withinReach returns the nodes that the pod's volumes do not rule out.
func withinReach(pod *facts.Pod, eligible []podfit.Host) []podfit.Host {
	return slices.DeleteFunc(eligible, func(host podfit.Host) bool { return filterOf(pod).Check(&host).Reason().ExcludesNode() })
}

// conditionTaints describes the taints that mirror node conditions.
var conditionTaints = map[string]string{
	corev1.TaintNodeMemoryPressure:     "has MemoryPressure",
	corev1.TaintNodeDiskPressure:       "has DiskPressure",
	corev1.TaintNodePIDPressure:        "has PIDPressure",
	corev1.TaintNodeNotReady:           "is not ready",
	corev1.TaintNodeUnreachable:        "is unreachable",
	corev1.TaintNodeUnschedulable:      "is cordoned",
	corev1.TaintNodeNetworkUnavailable: "has no network yet",
}

// eligibleNodesWithPods returns the eligible nodes only if their pods were read too.
func eligibleNodesWithPods(pod *facts.Pod) []podfit.Host {
	if facts.SchedulerView(pod.Snap).Partial {
		return nil
	}
	eligible, _ := eligibleNodes(pod)
	return eligible
}

// eligibleNodes returns the nodes whose labels and taints allow the pod, with those of their pods that were read. unavailable lists the
// matching nodes that a condition taint, such as NotReady or cordoned, excludes.
func eligibleNodes(pod *facts.Pod) (out []podfit.Host, unavailable []unavailableNode) {
	if _, listed := clusterNodes(pod); !listed {
		return nil, nil
	}
	for _, host := range facts.SchedulerView(pod.Snap).Hosts {
		n := host.Node
		if !podfit.MatchesNodeAffinity(pod.Object, n) {
			continue
		}
		if taint, untolerated := podfit.UntoleratedTaint(pod.Object, n); untolerated {
			if _, ok := conditionTaints[taint.Key]; ok {
				unavailable = append(unavailable, unavailableNode{n.Name, taint})
			}
			continue
		}
		out = append(out, host)
	}
	return out, unavailable
}

// hasPodsOfAllNamespaces reports whether the snapshot seems to have the pods of the whole cluster. A handmade bundle may have only one
// namespace, and its sums would be too low.
func hasPodsOfAllNamespaces(pod *facts.Pod) bool {
	pods, err := pod.Snap.Pods()
	return err == nil && slices.ContainsFunc(pods, func(p corev1.Pod) bool {
		return p.Namespace == "kube-system" || strings.HasPrefix(p.Namespace, "openshift-")
	})
}

// hasAllCountedNodes reports whether the snapshot has as many nodes as the scheduler counted in "0/3 nodes are available".
func hasAllCountedNodes(pod *facts.Pod, message string) bool {
	nodes, err := pod.Snap.Nodes()
	count, ok := strings.CutPrefix(message, "0/")
	count, _, _ = strings.Cut(count, " ")
	n, errCount := strconv.Atoi(count)
	counted := ok && errCount == nil
	return err == nil && counted && n == len(nodes)
}

// nodeWithoutPodSlots returns the node with the fewest free pod slots, or false if it has a free one.
func nodeWithoutPodSlots(fits []podfit.Host) (podfit.Host, bool) {
	freeSlots := func(fit podfit.Host) int64 {
		q := fit.Node.Status.Allocatable[corev1.ResourcePods]
		return q.Value() - int64(len(fit.Pods))
	}
	fit := slices.MinFunc(fits, func(first, second podfit.Host) int { return cmp.Compare(freeSlots(first), freeSlots(second)) })
	return fit, freeSlots(fit) <= 0
}

// maxFreeIfEmpty returns the largest amount of a resource that any node would have free if it ran only its daemon pods. If the daemons use
// all of it on every node, it returns the largest allocatable amount instead, because then the daemons must change.
func maxFreeIfEmpty(fits []podfit.Host, name corev1.ResourceName) int64 {
	var free, allocatable int64
	for _, fit := range fits {
		free = max(free, fit.Emptied().Free(name))
		allocatable = max(allocatable, fit.Allocatable(name))
	}
	return cmp.Or(free, allocatable)
}

// describeShortfall explains why the pod's request for a resource fits none of the nodes, and returns nothing if it may fit. Unless
// hasAllPods is set, the free amounts are unreliable, so only a request that exceeds even an empty node is reported.
func describeShortfall(pod *facts.Pod, fits []podfit.Host, name corev1.ResourceName, hasAllPods bool) (headline string, figures []report.Figure, because []report.Evidence, remedies []check.Remedy) {
	requested := check.CountedAmount(name, requestsOf(pod.Object)[name])
	freest := slices.MaxFunc(fits, func(left, right podfit.Host) int { return cmp.Compare(left.Free(name), right.Free(name)) })
	largest := maxFreeIfEmpty(fits, name)
	free := max(freest.Free(name), 0)
	mayFit := free >= requested || (!hasAllPods && requested <= largest)
	if requested == 0 || mayFit {
		return "", nil, nil, nil // the request fits now, or another filter excludes these nodes
	}
	amount := func(v int64) string { return formatRounded(name, v) }
	figure := report.ResourceFigure(shortName(name), fmt.Sprintf("requests %s%s; at most %s is free, on %s", amount(requested), requestBreakdown(pod, name, requested), amount(free), freest.Node.Name))
	because = []report.Evidence{
		pod.PodField("requests."+string(name), amount(requested), "as the scheduler counts the pod"),
		{Source: "api:nodes/" + freest.Node.Name, Field: "status.allocatable." + string(name), Value: amount(check.CountedAmount(name, freest.Node.Status.Allocatable[name])), Means: fmt.Sprintf("its pods request %s", amount(freest.Used[name]))},
	}
	figure, remedy := adviceForShortfall(pod, figure, freest, name, requested, selectedGroupOf(pod, fits))
	if requested > largest {
		headline, figure.Text, remedy = exceedsEveryNode(pod, fits, name, requested, largest)
		return headline, []report.Figure{figure}, because, []check.Remedy{remedy}
	}
	figures = []report.Figure{figure}
	if taken, ok := largestRequests(freest, name); ok {
		figures = append(figures, taken)
	}
	return headline, figures, because, []check.Remedy{remedy}
}

// adviceForShortfall returns the fix for a request that exceeds what is free on freest, the node with the most room. A request from a
// LimitRange, a pending resize on the node and a DaemonSet pod each have their own fix, and the last one that applies wins. The first two
// are also added to the figure. group is the node group that the pod selects, or "".
func adviceForShortfall(pod *facts.Pod, figure report.Figure, freest podfit.Host, name corev1.ResourceName, requested int64, group string) (report.Figure, check.Remedy) {
	free := max(freest.Free(name), 0)
	amount := func(v int64) string { return formatRounded(name, v) }
	if group != "" {
		group = " to node group " + group
	}
	remedy := check.Remedy{Summary: fmt.Sprintf("Request at most %s of %s, free capacity on a node, or add a node%s.", amount(free), name, group)}
	if free == 0 {
		remedy.Summary = fmt.Sprintf("Free capacity on a node, or add one%s: pod requests use all %s.", group, name)
	}
	if slices.ContainsFunc(pod.Containers(), func(container facts.Container) bool { return pod.DefaultRequest(container.Name, name) }) && free > 0 {
		figure.Text = fmt.Sprintf("requests %s by the namespace's default; at most %s is free, on %s", amount(requested), amount(free), freest.Node.Name)
		remedy = check.Remedy{Summary: fmt.Sprintf("Give its containers requests of their own: without one they get that of the namespace's LimitRange. At most %s of %s would fit.", amount(free), name),
			Steps: change.Inspect(pod.Object.Namespace, "describe", "limitranges")}
	}
	if resizingPod, newRequest := pendingResize(pod, freest.Node.Name, name); resizingPod != "" {
		figure.Text += fmt.Sprintf(", where a resize of %s to %s is pending and already counts", resizingPod, newRequest)
		remedy.Summary = fmt.Sprintf("Revert or lower the resize of %s. The scheduler counts the new request although it was not granted.", resizingPod)
	}
	if owner := metav1.GetControllerOfNoCopy(pod.Object); owner != nil && owner.Kind == "DaemonSet" {
		remedy.Summary = fmt.Sprintf("Free capacity on %s, or raise the DaemonSet's priorityClassName so that the scheduler preempts other pods.", freest.Node.Name)
	}
	return figure, remedy
}

// selectedGroupOf returns the provider's node group to which the pod's selector confines it, or "". eligible must not be empty.
func selectedGroupOf(pod *facts.Pod, eligible []podfit.Host) string {
	group := platform.PoolOf(eligible[0].Node.Labels)
	isInOther := func(host podfit.Host) bool {
		return platform.PoolOf(host.Node.Labels) != group || host.Node.Labels[karpenter.NodePoolLabel] != ""
	}
	selects := func(label podfit.RequiredLabel) bool {
		return requirement.NormalizeLabel(label.Requirement.Key) != corev1.LabelOSStable && label.Requirement.Key != corev1.LabelHostname
	}
	if !slices.ContainsFunc(podfit.RequiredLabels(pod.Object), selects) || slices.ContainsFunc(eligible, isInOther) {
		return ""
	}
	return group
}

// pendingResize returns the name of a pod on the node with a pending in-place resize, and its new request for the resource. Both are "" if
// there is none.
func pendingResize(podFacts *facts.Pod, node string, name corev1.ResourceName) (pod, request string) {
	pods, _ := podFacts.Snap.PodsOf(node)
	for i := range pods {
		p := &pods[i]
		pending := slices.ContainsFunc(p.Status.Conditions, func(cond corev1.PodCondition) bool {
			return cond.Type == corev1.PodResizePending && cond.Status == corev1.ConditionTrue
		})
		if q := requestsOf(p)[name]; pending && facts.IsActivePod(p) {
			return p.Namespace + "/" + p.Name, q.String()
		}
	}
	return "", ""
}

// inspectDevicePluginFix is the advice to inspect the device plugin of a resource on a node.
func inspectDevicePluginFix(pod *facts.Pod, node string, name corev1.ResourceName) check.Remedy {
	pods, _ := pod.Snap.PodsOf(node)
	return nodefix.DevicePluginLogFix(node, pods, name)
}

// nodeWithIdlePlugin returns a node on which the resource's device plugin runs, but advertises no devices.
func nodeWithIdlePlugin(pod *facts.Pod, fits []podfit.Host, name corev1.ResourceName) string {
	for _, fit := range fits {
		if pods, err := pod.Snap.PodsOf(fit.Node.Name); err == nil && facts.IsExtendedResource(name) && facts.DevicePlugin(pods, name) != nil {
			return fit.Node.Name
		}
	}
	return ""
}

// requestsOf returns a pod's requests as the scheduler counts them.
func requestsOf(pod *corev1.Pod) corev1.ResourceList {
	return podfit.Requests(pod)
}

func isCountedInBytes(name corev1.ResourceName) bool {
	return name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage || strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix)
}

// amountText formats an amount in the scheduler's unit as a quantity.
func amountText(name corev1.ResourceName, v int64) string {
	switch {
	case name == corev1.ResourceCPU:
		return resource.NewMilliQuantity(v, resource.DecimalSI).String()
	case isCountedInBytes(name):
		return resource.NewQuantity(v, resource.BinarySI).String()
	}
	return fmt.Sprint(v)
}

// nodeWithUnhealthyDevices returns the node with the most devices among those that have unhealthy ones, and its device capacity. The node
// is nil if there is none.
func nodeWithUnhealthyDevices(fits []podfit.Host, name corev1.ResourceName) (node *corev1.Node, maxCapacity int64) {
	for _, fit := range fits {
		capacity := check.CountedAmount(name, fit.Node.Status.Capacity[name])
		if facts.IsExtendedResource(name) && capacity > maxCapacity && capacity > check.CountedAmount(name, fit.Node.Status.Allocatable[name]) {
			node = fit.Node
			maxCapacity = capacity
		}
	}
	return node, maxCapacity
}

// shortName is a resource's name without its domain.
func shortName(name corev1.ResourceName) string {
	_, short, ok := strings.Cut(string(name), "/")
	if !ok {
		return string(name)
	}
	return short
}
