package fragment

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Set collects the objects of one input. Two fragments are never merged into one container: the limit that someone quotes beside
// a kill may be the one that they tried next.
type Set struct {
	Pods   []corev1.Pod
	Nodes  []corev1.Node
	Events []corev1.Event
	// NodePools are whole objects.
	NodePools []map[string]any
	// Dropped names what was recognized and could not be used.
	Dropped []string

	podNames, nodeNames Names
	eventCounts         map[string]int
}

// IsEmpty reports whether the set has no object.
func (s *Set) IsEmpty() bool { return len(s.Pods)+len(s.Nodes)+len(s.NodePools)+len(s.Events) == 0 }

// Drop notes a recognized part that is not used.
func (s *Set) Drop(format string, args ...any) {
	s.Dropped = append(s.Dropped, fmt.Sprintf(format, args...))
}

// AddPod adds a pod and its events. A missing name, namespace or node is taken from its Scheduled event, or else gets a placeholder.
func (s *Set) AddPod(pod corev1.Pod, events []corev1.Event) {
	pod.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}
	for _, e := range events {
		m := scheduledMessage().FindStringSubmatch(e.Message)
		if m == nil {
			continue
		}
		namespace := m[1]
		name := m[2]
		node := m[3]
		if pod.Name != "" && pod.Name != name { // the event is about another pod
			continue
		}
		pod.Namespace = cmp.Or(pod.Namespace, namespace)
		pod.Name = name
		if IsUnknown(pod.Spec.NodeName) {
			pod.Spec.NodeName = node
		}
	}
	pod.Name = s.podNames.OrPlaceholder(pod.Name)
	pod.Namespace = cmp.Or(pod.Namespace, Unknown)
	pod.UID = cmp.Or(pod.UID, uidInMessages(pod.Name, events))
	s.Pods = append(s.Pods, pod)
	s.addEvents(corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}, events)
}

var scheduledMessage = lazyregexp.New(`^Successfully assigned ([a-z0-9][a-z0-9-]*)/([a-z0-9][a-z0-9.-]*) to ([a-z0-9][a-z0-9.-]*)$`)

// AddNode adds a node and its events. A node without a name gets a placeholder.
func (s *Set) AddNode(node corev1.Node, events []corev1.Event) {
	node.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}
	node.Name = s.nodeNames.OrPlaceholder(node.Name)
	s.Nodes = append(s.Nodes, node)
	s.addEvents(corev1.ObjectReference{Kind: "Node", Name: node.Name}, events)
}

func (s *Set) addEvents(about corev1.ObjectReference, events []corev1.Event) {
	if s.eventCounts == nil {
		s.eventCounts = map[string]int{}
	}
	for _, e := range events {
		s.eventCounts[about.Name]++
		about.FieldPath = e.InvolvedObject.FieldPath
		e.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Event"}
		e.InvolvedObject = about
		e.Namespace = about.Namespace
		e.Name = fmt.Sprintf("%s.%d", about.Name, s.eventCounts[about.Name])
		s.Events = append(s.Events, e)
	}
}

// AddEvents adds events that came without their object, oldest first. Those that name none are taken to be about one object.
func (s *Set) AddEvents(events []corev1.Event) {
	kind := kindOfEvents(events)
	namespace, name := podInMessages(events)
	var order []corev1.ObjectReference
	groups := map[corev1.ObjectReference][]corev1.Event{}
	for _, e := range events {
		about := corev1.ObjectReference{Kind: cmp.Or(e.InvolvedObject.Kind, kind), Namespace: e.InvolvedObject.Namespace, Name: e.InvolvedObject.Name}
		if about.Kind == "Pod" && about.Name == "" {
			about.Namespace = namespace
			about.Name = name
		}
		if groups[about] == nil {
			order = append(order, about)
		}
		groups[about] = append(groups[about], e)
	}
	for _, about := range order {
		switch meta := (metav1.ObjectMeta{Namespace: about.Namespace, Name: about.Name}); {
		case s.addToKnown(about, groups[about]):
			continue
		case about.Kind == "Node":
			s.AddNode(corev1.Node{Name: about.Name}, groups[about])
		case about.Kind == "Pod":
			s.AddPod(podOfEvents(meta, groups[about]), groups[about])
		case strings.EqualFold(about.Kind, "NodePool"): // kubectl get events prints a kind in lower case
			s.addEvents(corev1.ObjectReference{Kind: "NodePool", Name: about.Name}, groups[about])
		default:
			s.Drop("the events of %.40s %.100s: not a pod, node or NodePool", about.Kind, about.Name)
		}
	}
}

// addToKnown adds events to the pod or node of that name in the set, and reports whether there is one.
func (s *Set) addToKnown(about corev1.ObjectReference, events []corev1.Event) bool {
	if about.Kind == "Node" && slices.ContainsFunc(s.Nodes, func(n corev1.Node) bool { return n.Name == about.Name }) {
		s.addEvents(about, events)
		return true
	}
	i := slices.IndexFunc(s.Pods, func(p corev1.Pod) bool {
		return p.Name == about.Name && cmp.Or(about.Namespace, p.Namespace) == p.Namespace
	})
	if about.Kind != "Pod" || i < 0 {
		return false
	}
	about.Namespace = s.Pods[i].Namespace
	s.addEvents(about, events)
	return true
}

var podInMessage = lazyregexp.New(` in pod ([a-z0-9][a-z0-9.-]*)_([a-z0-9][a-z0-9-]*)\(([0-9a-f-]{36})?`)

// uidInMessages returns the UID with which the kubelet's latest event names a pod, or "". The kernel log knows a pod by that UID.
func uidInMessages(pod string, events []corev1.Event) types.UID {
	for _, e := range slices.Backward(events) {
		if m := podInMessage().FindStringSubmatch(e.Message); m != nil && m[1] == pod {
			return types.UID(m[3])
		}
	}
	return ""
}

// podInMessages returns the first pod that the events' messages name, or empty strings.
func podInMessages(events []corev1.Event) (namespace, name string) {
	for _, e := range events {
		if m := scheduledMessage().FindStringSubmatch(e.Message); m != nil {
			return m[1], m[2]
		}
		if m := podInMessage().FindStringSubmatch(e.Message); m != nil {
			return m[2], m[1]
		}
	}
	return "", ""
}

var nodeReasons = []string{"SystemOOM", "OOMKilling", "EvictionThresholdMet", "DisruptionBlocked", "Unconsolidatable", "RegisteredNode", "FreeDiskSpaceFailed", "ImageGCFailed"}

// kindOfEvents guesses the kind of object that the events are about: "Node" if one has a reason that only nodes get, and otherwise "Pod".
func kindOfEvents(events []corev1.Event) string {
	for _, e := range events {
		ofPodsToo := e.Reason == "NodeNotReady" || e.Reason == "NodeShutdown" || endsPod(e)
		// Cluster Autoscaler also gives these reasons to the pods of the node.
		isScaleDown := strings.HasPrefix(e.Reason, "ScaleDown") && !strings.HasPrefix(e.Message, "deleting pod") && !strings.HasPrefix(e.Message, "failed to delete pod")
		if isScaleDown || slices.Contains(nodeReasons, e.Reason) || (strings.HasPrefix(e.Reason, "Node") && !ofPodsToo) {
			return "Node"
		}
	}
	return "Pod"
}
