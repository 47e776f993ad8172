package describe

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
)

// kubectl prints no line for a field that is unset. So a missing line means that only if the lines before and after it are both there.

const cutKey = "..."

// isKnown reports whether key is present, or is provably unset because two adjacent lines surround the place where kubectl would
// print it. order lists the keys in kubectl's order.
func (s section) isKnown(key string, order []string) bool {
	if s.has(key) {
		return true
	}
	position := slices.Index(order, key)
	for i := 1; i < len(s); i++ {
		before := slices.Index(order, s[i-1].key)
		after := slices.Index(order, s[i].key)
		if before >= 0 && before < position && position < after {
			return true
		}
	}
	return false
}

// areResourcesKnown reports whether a container's Limits or Requests, as selected by key, are shown in full or are provably unset.
// A list is complete if it reaches memory, its last line, or if uncut text follows. textContinues says that text follows the container.
func (s section) areResourcesKnown(key string, textContinues bool) bool {
	i := slices.IndexFunc(s, func(b block) bool { return b.key == key })
	if i < 0 {
		return s.isKnown(key, containerKeys)
	}
	if i+1 < len(s) {
		textContinues = s[i+1].key != cutKey
	}
	return textContinues || s.subsection(key).has("memory")
}

// markUnseenContainerFields marks the container fields that the pasted text may have cut off, so that they are not mistaken for unset.
// textContinues says that more text follows the container's block.
func (o *object) markUnseenContainerFields(name string, fields section, textContinues bool) {
	mark := func(field fragment.Field, seen bool) {
		if !seen {
			fragment.MarkUnseen(&o.pod.ObjectMeta, field)
		}
	}
	hasCut := fields.has(cutKey)
	mark(fragment.Limits(name), fields.areResourcesKnown("Limits", textContinues))

	// Requests follow Limits, so they are unset if the block has Limits and nothing is missing from it.
	requestsWouldShow := fields.has("Limits") && textContinues && !hasCut
	mark(fragment.Requests(name), fields.areResourcesKnown("Requests", textContinues) || requestsWouldShow)

	// Only a container with a state has a restart count that could be missing.
	hasState := fields.has("State") || fields.has("Last State")
	mark(fragment.Restarts(name), fields.has("Restart Count") || !hasState)

	// The settings end with Environment, which is complete if Mounts or other text follows it.
	showsEnvironment := fields.has("Mounts") || (textContinues && fields.has("Environment"))
	mark(fragment.Settings(name), !hasCut && showsEnvironment)
}

// markUnseenPodFields marks the pod fields that the pasted text may have cut off, so that they are not mistaken for unset: the owner,
// scheduling settings, further containers and the node.
func (o *object) markUnseenPodFields() {
	top := o.top
	meta := &o.pod.ObjectMeta
	// kubectl prints IP for every pod, just before the owner. Without that line, the text was shortened there.
	hasNoOwner := top.has("Name") && top.has("IP") && top.isKnown("Controlled By", podKeys)
	if !top.has("Controlled By") && !hasNoOwner {
		fragment.MarkUnseen(meta, fragment.Owner)
	}
	if !top.has("Tolerations") {
		fragment.MarkUnseen(meta, fragment.Scheduling)
	}
	i := slices.IndexFunc(top, func(b block) bool { return b.key == "Containers" })
	// The list of containers is complete if uncut text precedes it, text follows it, and nothing was cut from it.
	containersComplete := i > 0 && i+1 < len(top) && top[i-1].key != cutKey
	if !containersComplete || slices.ContainsFunc(top[i].lines, func(text string) bool { return strings.HasSuffix(text, cutMark) }) {
		fragment.MarkUnseen(meta, fragment.OtherContainers)
	}
	unscheduled := slices.ContainsFunc(o.pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse
	})
	switch {
	case top.has("Node"):
		return
	case unscheduled:
		o.pod.Status.Phase = corev1.PodPending
	default:
		o.pod.Spec.NodeName = fragment.Unknown
	}
}
