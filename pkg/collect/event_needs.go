package collect

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxUndecidedEvents limits the pod events that are kept while the selected pods are not known. After that, the list waits for the pods.
const maxUndecidedEvents = 20_000

// debugContainerPath is the fieldPath in the events of a debug pod's container.
const debugContainerPath = "spec.containers{" + nodepod.Container + "}"

var (
	// containerStartReasons are those of most events. Rules read them only for the pods that a question is about.
	containerStartReasons = []string{"Pulling", "Pulled", "Created", "Started"}
	// kindsWithEvents are the kinds other than pods and workloads whose events rules read.
	kindsWithEvents = []string{"Node", "NodeClaim", "NodePool", "PersistentVolumeClaim"}
)

// eventNeeds says which events the rules may read for a request, besides those that the table of traces matches.
type eventNeeds struct {
	// bySelector is set for a question about one pod or node, and for the polls of a watch. The events of an object are then listed with
	// a field selector, which keeps the response small.
	bySelector bool
	// clusterWide is set if the question needs events of all namespaces, so that one list serves every namespace.
	clusterWide bool
	// scaleDown is set if the question is also about autoscalers.
	scaleDown bool
	// podNamespaces has the namespaces of the pods that the question is about, and "" if they can be in any namespace.
	podNamespaces map[string]bool
	nodes         []string
	namedPods     map[types.NamespacedName]bool
	// earlierPods matches the names of a watched workload's pods, including deleted ones. It is nil unless they are requested.
	earlierPods *regexp.Regexp

	// selectedPods may be read once selectionDone is closed.
	selectedPods  map[types.NamespacedName]bool
	selectionDone chan struct{}
	selectOnce    sync.Once
	undecided     atomic.Int64
}

// newEventNeeds derives from a request which events the rules may read, and how to list them.
func newEventNeeds(want Request) *eventNeeds {
	needs := &eventNeeds{
		scaleDown:     want.Removal != NoRemoval,
		podNamespaces: podNamespacesOf(want),
		nodes:         want.Nodes,
		namedPods:     map[types.NamespacedName]bool{},
		earlierPods:   earlierPodsPattern(want),
		selectionDone: make(chan struct{}),
	}
	for _, pod := range want.Pods {
		needs.namedPods[pod] = true
	}
	selectsPods := want.Select != nil || want.Census != nil
	if !selectsPods {
		needs.setSelectedPods(nil)
	}
	manyObjects := selectsPods || want.NodeLabels != nil || needs.earlierPods != nil || len(needs.namedPods)+len(want.Nodes) > 1
	needs.bySelector = !manyObjects
	needs.clusterWide = want.Removal == WholeCluster || needs.podNamespaces[""]
	return needs
}

// podNamespacesOf returns the namespaces of the pods that a request names or selects. "" stands for all namespaces.
func podNamespacesOf(want Request) map[string]bool {
	namespaces := map[string]bool{}
	for _, pod := range slices.Concat(want.Pods, want.Templates) {
		namespaces[pod.Namespace] = true
	}
	if want.Watched != nil {
		namespaces[want.Watched.Namespace] = true
	}
	if want.Census != nil && want.Census.Pods != nil {
		namespaces[want.Census.Pods.Namespace] = true
	}
	if want.Select == nil {
		return namespaces
	}
	if len(want.Select.Workloads) == 0 {
		namespaces[want.Select.Namespace] = true
	}
	for _, ref := range want.Select.Workloads {
		namespaces[ref.Namespace] = true
	}
	return namespaces
}

// earlierPodsPattern returns a pattern for the pod names of a watched workload, or nil if its earlier failures are not read.
func earlierPodsPattern(want Request) *regexp.Regexp {
	ref := want.Watched
	if ref == nil || !want.EarlierFailures || ref.IsPod() || ref.Kind.IsCustom() {
		return nil
	}
	pattern, _ := regexp.Compile("^(?:" + workload.PodNames(*ref) + ")$") // nil for an invalid name
	return pattern
}

// setSelectedPods names the pods of a selection or scan whose events will be read. Only the first call counts.
func (n *eventNeeds) setSelectedPods(pods map[types.NamespacedName]bool) {
	n.selectOnce.Do(func() {
		n.selectedPods = pods
		close(n.selectionDone)
	})
}

// fieldSelector returns the field selector for the shared event list of a namespace, or of all namespaces if it is "". It excludes events
// that no reader needs, as far as that is possible without an OR operator.
func (n *eventNeeds) fieldSelector(namespace string) string {
	hasPods := n.mayHavePodsIn(namespace)
	hasDebugPods := namespace == "" && n.scaleDown && len(n.nodes) > 0
	switch {
	case hasDebugPods, hasPods && !n.bySelector:
		return "" // the events of these pods are taken from this list, whatever their reason
	case namespace == metav1.NamespaceDefault && !hasPods:
		return "involvedObject.kind!=Pod" // this namespace is listed for the events of nodes
	case n.bySelector && !n.scaleDown:
		// The object's own events come from a separate request, so this list need only show who removed a pod or node.
		return excludeReasons(trace.FrequentUnrelatedReasons())
	}
	return excludeReasons(containerStartReasons)
}

// mayHavePodsIn reports whether a pod that the question is about may be in a namespace, or in any namespace if it is "".
func (n *eventNeeds) mayHavePodsIn(namespace string) bool {
	return n.podNamespaces[namespace] || n.podNamespaces[""] || (namespace == "" && len(n.podNamespaces) > 0)
}

func excludeReasons(reasons []string) string {
	return "reason!=" + strings.Join(reasons, ",reason!=")
}

// mayNeed reports whether a reader of the shared list may need an event. It can block until the selected pods are known.
func (n *eventNeeds) mayNeed(ctx context.Context, event *corev1.Event) bool {
	object := event.InvolvedObject
	source := eventSource(event)
	if n.scaleDown && (trace.IsKarpenter(source) || source == autoscalerSource) {
		return true
	}
	if object.Kind != "Pod" {
		_, isWorkload := workload.Selectable(object.Kind)
		return isWorkload || slices.Contains(kindsWithEvents, object.Kind) || slices.Contains(workload.CreateFailures(), event.Reason)
	}
	pod := types.NamespacedName{Namespace: event.Namespace, Name: object.Name}
	isEarlierPod := n.earlierPods != nil && n.earlierPods.MatchString(pod.Name)
	if n.namedPods[pod] || isEarlierPod || object.FieldPath == debugContainerPath || isReportedByNode(event, n.nodes) {
		return true
	}
	return n.mayBeSelected(ctx, pod)
}

// mayBeSelected reports whether a pod is selected. Events are listed concurrently with pods, so until the selection is known it returns
// true, and after maxUndecidedEvents such calls it waits.
func (n *eventNeeds) mayBeSelected(ctx context.Context, pod types.NamespacedName) bool {
	select {
	case <-n.selectionDone:
		return n.selectedPods[pod]
	default:
	}
	if n.undecided.Add(1) <= maxUndecidedEvents {
		return true
	}
	select {
	case <-n.selectionDone:
		return n.selectedPods[pod]
	case <-ctx.Done():
		return false
	}
}

// eventSource returns the component that reported an event, as the field selector "source" sees it.
func eventSource(event *corev1.Event) string {
	if event.Source.Component != "" {
		return event.Source.Component
	}
	return event.ReportingController
}

func isReportedByNode(event *corev1.Event, nodes []string) bool {
	return slices.Contains(nodes, event.Source.Host) || slices.Contains(nodes, event.ReportingInstance)
}
