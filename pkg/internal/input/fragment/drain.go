package fragment

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// DrainError is the reason of the event that stands for an error of kubectl drain about a pod.
const DrainError = "DrainError"

var (
	// drainError has the pod, its namespace in newer versions, and the message.
	drainError  = lazyregexp.New(`error when (?:evicting|waiting for) pods?[/ ]\\?"([a-z0-9][a-z0-9.-]*)\\?"(?: (?:-n|in namespace) \\?"([a-z0-9][a-z0-9-]*)\\?")?[^:\n]*: ([^\n,\]"]+)`)
	drainedNode = lazyregexp.New(`node/([a-z0-9][a-z0-9.-]*) (?:already )?cordoned|unable to drain node "([a-z0-9][a-z0-9.-]*)"`)
)

// addDrainErrors adds each pod of which kubectl drain complains, with its first error, and reports whether there is one.
func (s *Set) addDrainErrors(text string) bool {
	node := onlyDrainedNode(text)
	isAdded := map[string]bool{}
	for line := range strings.Lines(text) {
		for _, match := range drainError().FindAllStringSubmatch(line, maxParts) {
			name := match[2] + "/" + match[1]
			if isAdded[name] {
				continue
			}
			if len(isAdded) == maxParts {
				s.Drop("the errors of kubectl drain after those of the first %d pods", maxParts)
				return true
			}
			isAdded[name] = true
			pod := podOfEvents(metav1.ObjectMeta{Namespace: match[2], Name: match[1]}, nil)
			pod.Spec.NodeName = node
			pod.Status.Phase = corev1.PodRunning
			s.AddPod(pod, []corev1.Event{{Type: corev1.EventTypeWarning, Reason: DrainError, Message: strings.TrimSpace(match[3])}})
		}
	}
	return len(isAdded) > 0
}

// onlyDrainedNode returns [Unknown] unless a text names exactly one node.
func onlyDrainedNode(text string) (node string) {
	for _, match := range drainedNode().FindAllStringSubmatch(text, maxParts) {
		name := match[1] + match[2]
		if node != "" && node != name {
			return Unknown
		}
		node = name
	}
	return cmp.Or(node, Unknown)
}
