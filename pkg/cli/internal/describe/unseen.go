package describe

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
)

// kubectl prints no line for a field that is unset. So a missing line means that only if the lines before and after it are both there.

const cutKey = "..."

// shows reports whether a section shows a key, or shows that the key is unset. order is that of the section's keys.
func (s section) shows(key string, order []string) bool {
	if s.has(key) {
		return true
	}
	position := slices.Index(order, key)
	for i := 1; i < len(s); i++ {
		before, after := slices.Index(order, s[i-1].key), slices.Index(order, s[i].key)
		if before >= 0 && before < position && position < after {
			return true
		}
	}
	return false
}

// showsAmounts reports whether a container's limits or requests are known. A list may have been cut off before memory, its last line.
func (s section) showsAmounts(key string, goesOn bool) bool {
	i := slices.IndexFunc(s, func(b block) bool { return b.key == key })
	if i < 0 {
		return s.shows(key, containerKeys)
	}
	if i+1 < len(s) {
		goesOn = s[i+1].key != cutKey
	}
	return goesOn || s.below(key).has("memory")
}

// markContainer records what a container's block does not show. goesOn says that the text continues after the block.
func (o *object) markContainer(name string, c section, goesOn bool) {
	mark := func(field fragment.Field, seen bool) {
		if !seen {
			fragment.MarkUnseen(&o.pod.ObjectMeta, field)
		}
	}
	mark(fragment.Limits(name), c.showsAmounts("Limits", goesOn))
	showsEnvironment := c.has("Mounts") || (goesOn && c.has("Environment"))
	endsWhole := goesOn && !c.has(cutKey)
	mark(fragment.Requests(name), c.showsAmounts("Requests", goesOn) || (c.has("Limits") && endsWhole))
	mark(fragment.Restarts(name), c.has("Restart Count") || !(c.has("State") || c.has("Last State")))
	mark(fragment.Settings(name), !c.has(cutKey) && showsEnvironment)
}

// markPod records what the text does not show of a pod itself.
func (o *object) markPod() {
	top, meta := o.top, &o.pod.ObjectMeta
	if !top.has("Controlled By") && !(top.has("Name") && top.shows("Controlled By", podKeys)) {
		fragment.MarkUnseen(meta, fragment.Owner)
	}
	if !top.has("Tolerations") {
		fragment.MarkUnseen(meta, fragment.Scheduling)
	}
	i := slices.IndexFunc(top, func(b block) bool { return b.key == "Containers" })
	bounded := i > 0 && i+1 < len(top) && top[i-1].key != cutKey
	if !bounded || slices.ContainsFunc(top[i].lines, func(text string) bool { return strings.HasSuffix(text, cutMark) }) {
		fragment.MarkUnseen(meta, fragment.OtherContainers)
	}
	unscheduled := slices.ContainsFunc(o.pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse
	})
	switch {
	case top.has("Node"):
	case unscheduled:
		o.pod.Status.Phase = corev1.PodPending
	default:
		o.pod.Spec.NodeName = fragment.Unknown
	}
}
