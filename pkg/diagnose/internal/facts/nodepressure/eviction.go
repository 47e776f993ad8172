package nodepressure

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// IsForDisk reports whether the eviction was for disk space or inodes.
func (t Eviction) IsForDisk() bool {
	return t.Resource == "ephemeral-storage" || t.Resource == "inodes"
}

// PodCausedPressure reports whether the evicted pod's usage accounts for the node's shortfall below the eviction threshold, and is at least
// 5% of that threshold. Otherwise something else caused the pressure, and evicting this pod does not relieve it.
func (t Eviction) PodCausedPressure() bool {
	threshold, err1 := resource.ParseQuantity(t.Threshold)
	available, err2 := resource.ParseQuantity(t.Available)
	if err1 != nil || err2 != nil {
		return false
	}
	var used int64
	for _, k := range t.Consumers {
		if q, err := resource.ParseQuantity(k.Usage); err == nil {
			used += min(q.Value(), 1<<60)
		}
	}
	return used > 0 && used >= threshold.Value()-available.Value() && used >= threshold.Value()/20
}

// LargestConsumer returns the container, or the pod, with the highest usage among those that the eviction message lists as above request.
func (t Eviction) LargestConsumer() (eviction.Consumer, bool) {
	var out eviction.Consumer
	var most resource.Quantity
	for _, k := range t.Consumers {
		if q, err := resource.ParseQuantity(k.Usage); err == nil && (out.Name == "" || q.Cmp(most) > 0) {
			out, most = k, q
		}
	}
	return out, out.Name != ""
}

// Headline returns a short clause with the reason for the eviction, such as "the node was low on memory".
func (t Eviction) Headline() string {
	switch t.Kind {
	case eviction.NodeLow:
		return "the node was low on " + ResourceDisplayName(t.Resource)
	case eviction.NodeCondition:
		return "rejected because the node had " + strings.Join(strings.Fields(t.Conditions), " and ")
	case eviction.EmptyDirLimit, eviction.PodStorageLimit, eviction.ContainerStorageLimit:
		return "the pod exceeded its local storage limit"
	}
	return "the kubelet's eviction message was not recognized"
}

// ResourceDisplayName returns the name of an eviction resource for messages, such as "disk space" for ephemeral-storage.
func ResourceDisplayName(name string) string {
	return cmp.Or(map[string]string{"ephemeral-storage": "disk space", "pids": "PIDs"}[name], name)
}

// FormatAmount formats a quantity from the kubelet's message as a size or a count.
func (t Eviction) FormatAmount(text string) string {
	if q, err := resource.ParseQuantity(text); err == nil && (t.Resource == "pids" || t.Resource == "inodes") {
		return fmt.Sprint(q.Value())
	}
	return sizeText(text)
}

// sizeText formats a quantity from the kubelet's message in binary units.
func sizeText(text string) string {
	q, err := resource.ParseQuantity(text)
	if err != nil || q.Value() < 1024 {
		return text
	}
	return check.Bytes(uint64(q.Value()))
}

// An Eviction is a pod's eviction as the kubelet reported it: in an event before the kill, or in the pod's status after it.
type Eviction struct {
	eviction.Message
	Text  string
	At    time.Time // zero: not known
	Event *corev1.Event
	// Done: the status says that the pod failed because of it.
	Done bool
}

// LastEviction returns the pod's last eviction by the kubelet, from its events and status. Other components also use the reason Evicted,
// so an event counts only if it has the kubelet's wording.
func LastEviction(c *facts.Pod) (Eviction, bool) {
	var result Eviction
	events := c.PodEvents(facts.ReasonEvicted)
	for i := range slices.Backward(events) {
		if m := eviction.ParseMessage(events[i].Message); m.Kind != eviction.Unknown {
			result = Eviction{Message: m, Text: events[i].Message, At: facts.LastSeen(events[i]), Event: &events[i]}
			break
		}
	}
	s := c.Object.Status
	if s.Phase == corev1.PodFailed && s.Reason == facts.ReasonEvicted {
		result.Done = true
		// Kubelets 1.8 to 1.10 name an exceeded limit only in the event.
		fromStatus := eviction.ParseMessage(s.Message)
		disk, diskPressure := ConditionEvidence(c.Node, "nodefs.available")
		conditionUnnamed := fromStatus.Kind == eviction.NodeCondition && !strings.Contains(s.Message, "[")
		if conditionUnnamed && diskPressure && !disk.At.After(c.Object.CreationTimestamp.Time) {
			fromStatus.Conditions = string(corev1.NodeDiskPressure) // kubelet 1.4 has the same words for its disk
		}
		if vague := fromStatus.Threshold == "" && len(fromStatus.Consumers) == 0 && fromStatus.Limit == ""; !vague || result.Limit == "" {
			result.Message, result.Text = fromStatus, s.Message
		}
	}
	condition := KubeletDisruptionCondition(c)
	// Kubelets from 1.22 on may lose the reason, and call a pod Succeeded whose containers ended with 0 at the SIGTERM.
	if c.Ended() && s.Reason == "" {
		if condition != nil && eviction.ParseMessage(condition.Message).Kind == eviction.Unknown {
			condition = nil // a shutdown of the node and a preemption set it too
		}
		if condition != nil && result.Event == nil {
			result.Message, result.Text = eviction.ParseMessage(condition.Message), condition.Message
		}
		exitedAfterEvent := !LastTerminationTime(c).Before(result.At.Add(-time.Second)) && LastTerminationTime(c).Sub(result.At) < 5*time.Minute
		result.Done = result.Kind != eviction.Unknown && (condition != nil || exitedAfterEvent)
	}
	if result.Done && result.At.IsZero() && condition != nil {
		result.At = condition.LastTransitionTime.Time
	}
	inferVolumeOrContainer(c, &result)
	return result, result.Done || result.Event != nil
}

// LastTerminationTime is when the pod's last container terminated, zero if unknown.
func LastTerminationTime(c *facts.Pod) (at time.Time) {
	for _, k := range c.Containers() {
		if k.Status != nil && k.Status.State.Terminated != nil && k.Status.State.Terminated.FinishedAt.After(at) {
			at = k.Status.State.Terminated.FinishedAt.Time
		}
	}
	return at
}

// inferVolumeOrContainer sets the volume or container whose storage limit was exceeded, from the pod spec, if the kubelet's message does
// not name it.
func inferVolumeOrContainer(c *facts.Pod, evicted *Eviction) {
	matchesLimit := func(q *resource.Quantity) bool {
		limit, err := resource.ParseQuantity(evicted.Limit)
		if q == nil || q.IsZero() {
			return false
		}
		return evicted.Limit == "" || (err == nil && q.Cmp(limit) == 0)
	}
	var found []string
	switch {
	case evicted.Kind == eviction.EmptyDirLimit && evicted.Volume == "":
		var limit string
		for _, v := range c.Object.Spec.Volumes {
			if v.EmptyDir != nil && matchesLimit(v.EmptyDir.SizeLimit) {
				found, limit = append(found, v.Name), v.EmptyDir.SizeLimit.String()
			}
		}
		if len(found) == 1 {
			evicted.Volume, evicted.Limit = found[0], limit
		}
	case evicted.Kind == eviction.ContainerStorageLimit && evicted.Container == "":
		for _, k := range c.Containers() {
			if q, ok := k.Resources.Limits[corev1.ResourceEphemeralStorage]; ok && matchesLimit(&q) {
				found = append(found, k.Name)
			}
		}
		if len(found) == 1 {
			evicted.Container = found[0]
		}
	}
}

// KubeletDisruptionCondition returns the DisruptionTarget condition that the kubelet sets on a pod that it terminates, or nil.
func KubeletDisruptionCondition(c *facts.Pod) *corev1.PodCondition {
	for i := range c.Object.Status.Conditions {
		condition := &c.Object.Status.Conditions[i]
		if condition.Type == corev1.DisruptionTarget && condition.Status == corev1.ConditionTrue && condition.Reason == corev1.PodReasonTerminationByKubelet {
			return condition
		}
	}
	return nil
}

// CauseText describes the cause of the eviction with its amounts: the resource that the node ran low on, or the limit that was exceeded.
func (t Eviction) CauseText() string {
	switch t.Kind {
	case eviction.NodeLow:
		text := "the node was low on " + t.Resource
		if t.Threshold != "" {
			text += fmt.Sprintf(" (available %s, below the threshold of %s)", t.Available, t.Threshold)
		}
		return text
	case eviction.NodeCondition:
		return "the node had the condition " + strings.Join(strings.Fields(t.Conditions), " and ")
	case eviction.EmptyDirLimit:
		if t.Volume == "" {
			return "an emptyDir volume exceeded its sizeLimit"
		}
		return fmt.Sprintf("emptyDir volume %q exceeded its sizeLimit of %s", t.Volume, t.Limit)
	case eviction.PodStorageLimit:
		return fmt.Sprintf("the pod's local storage exceeded its containers' total limits.ephemeral-storage of %s", t.Limit)
	case eviction.ContainerStorageLimit:
		if t.Container == "" {
			return "a container exceeded its limits.ephemeral-storage of " + t.Limit
		}
		return fmt.Sprintf("container %s exceeded its limits.ephemeral-storage of %s", t.Container, t.Limit)
	}
	return "the eviction message was not recognized"
}

// ConsumersText lists the containers that used more than they request.
func (t Eviction) ConsumersText() string {
	var parts []string
	for _, k := range t.Consumers {
		who := "container " + k.Name
		if k.Pod {
			who = "the pod"
		}
		parts = append(parts, fmt.Sprintf("%s used %s and requested %s", who, k.Usage, k.Request))
	}
	return check.Join(parts)
}

// LackedPodStats reports whether the kubelet had no statistics for the pod. Only then does its event lack the starved_resource annotation.
func (t Eviction) LackedPodStats() bool {
	if t.Event == nil || t.Kind != eviction.NodeLow {
		return false
	}
	return t.Threshold != "" && len(t.Consumers) == 0 && t.Event.Annotations[eviction.StarvedResource] == ""
}
