package facts

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Ready returns the node's Ready condition and whether it is True. known is false without the Node object or the condition.
func (n *Node) Ready() (cond corev1.NodeCondition, ready, known bool) {
	if n.Object == nil {
		return cond, false, false
	}
	for _, c := range n.Object.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c, c.Status == corev1.ConditionTrue, true
		}
	}
	return cond, false, false
}

// ReadyEvidence quotes the node's Ready condition. It returns nil if there is none, or if the kubelet settings are hypothetical.
func (n *Node) ReadyEvidence() []report.Evidence {
	cond, ready, known := n.Ready()
	if !known || len(n.Supposed) > 0 {
		return nil
	}
	meaning := "the kubelet does not report the node's status"
	if ready {
		meaning = "the kubelet is running: it started before this change"
	}
	e := n.APIEvidence("status.conditions[Ready]", strings.TrimSuffix(fmt.Sprintf("%s, %s", cond.Status, cond.Reason), ", "), meaning)
	e.At = cond.LastTransitionTime
	return []report.Evidence{e}
}

// InService reports whether the node is Ready, is not being deleted, and has its real configuration rather than a hypothetical one.
func (n *Node) InService() bool {
	if _, ready, known := n.Ready(); !known || !ready {
		return false
	}
	return len(n.Supposed) == 0 && n.Object.DeletionTimestamp == nil
}

// NotReady reports whether the node has a Ready condition that is not True.
func (n *Node) NotReady() bool {
	_, ready, known := n.Ready()
	return known && !ready
}
