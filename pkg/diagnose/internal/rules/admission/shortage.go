package admission

import (
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Shortage is a resource of which a node has too little for a pod, as the kubelet counted it when it rejected the pod or a resize. CPU is
// in millicores, memory in bytes.
type Shortage struct {
	Resource                  string
	Requested, Used, Capacity uint64
}

// shortageMessage matches the kubelet's message about a shortage. In 1.34 and 1.35, the message for an Infeasible resize has no "used"
// figure. From 1.36, the fit check writes it.
var shortageMessage = lazyregexp.New(`Node didn't have enough (?:capacity|resource): ([A-Za-z0-9./_-]+), requested: ([0-9]{1,18}), (?:used: ([0-9]{1,18}), )?capacity: ([0-9]{1,18})`)

// ReadShortage parses a shortage from a kubelet message.
func ReadShortage(message string) (Shortage, bool) {
	m := shortageMessage().FindStringSubmatch(message)
	if m == nil {
		return Shortage{}, false
	}
	s := Shortage{Resource: m[1]}
	s.Requested, _ = strconv.ParseUint(m[2], 10, 64)
	s.Used, _ = strconv.ParseUint(m[3], 10, 64)
	s.Capacity, _ = strconv.ParseUint(m[4], 10, 64)
	return s, true
}

// ExceedsCapacity reports whether the request exceeds even an empty node.
func (s Shortage) ExceedsCapacity() bool {
	return s.Requested > s.Capacity && s.Resource != string(corev1.ResourcePods)
}

// formatAmount formats an amount of the resource, given in the kubelet's unit. All but CPU amounts include the resource's name.
func (s Shortage) formatAmount(n uint64) string {
	switch {
	case s.Resource == "cpu":
		return check.Cores(float64(n) / 1000)
	case s.Resource == "memory":
		return check.BytesWithExact(n) + " of memory"
	case s.Resource == "ephemeral-storage", strings.HasPrefix(s.Resource, corev1.ResourceHugePagesPrefix):
		return check.Bytes(n) + " of " + s.Resource
	}
	return fmt.Sprintf("%d %s", n, s.Resource)
}

// formatShort formats an amount like formatAmount, but returns only the rounded size for memory.
func (s Shortage) formatShort(n uint64) string {
	if s.Resource == "memory" {
		return check.Bytes(n)
	}
	return s.formatAmount(n)
}

// Headline describes the shortage in a few words.
func (s Shortage) Headline() string {
	switch {
	case s.Resource == string(corev1.ResourcePods):
		return fmt.Sprintf("the node had %d of %d pods", s.Used, s.Capacity)
	case s.ExceedsCapacity():
		return fmt.Sprintf("requests %s, but allocatable is %s", s.formatShort(s.Requested), s.formatShort(s.Capacity))
	}
	return fmt.Sprintf("requests %s, but %s", s.formatShort(s.Requested), onlyFreeText(s.formatShort(s.Capacity-min(s.Used, s.Capacity))))
}

// Why describes the shortage as a clause.
func (s Shortage) Why() string {
	switch {
	case s.Resource == string(corev1.ResourcePods):
		return fmt.Sprintf("the node allows %d pods and had %d", s.Capacity, s.Used)
	case s.ExceedsCapacity():
		return fmt.Sprintf("the pod would request %s, more than the node's allocatable %s", s.formatAmount(s.Requested), s.formatAmount(s.Capacity))
	}
	return fmt.Sprintf("the pod would request %s, and of the node's allocatable %s other pods request %s", s.formatAmount(s.Requested), s.formatAmount(s.Capacity), s.formatAmount(s.Used))
}

// Arithmetic returns the inequality that shows the shortage, such as "3 + 2 = 5 > 4".
func (s Shortage) Arithmetic() string {
	switch {
	case s.Resource == string(corev1.ResourcePods):
		return fmt.Sprintf("%d + %d > %d", s.Requested, s.Used, s.Capacity)
	case s.ExceedsCapacity():
		return fmt.Sprintf("%d > %d", s.Requested, s.Capacity)
	}
	return fmt.Sprintf("%d + %d = %d > %d", s.Requested, s.Used, s.Requested+s.Used, s.Capacity)
}
