package workload

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CensusFile is the bundle path of the census. Such a bundle has only some of the counted pods.
const CensusFile = "cluster/census.json"

const (
	// MostJudged is how many example pods of each Look are kept and analyzed.
	MostJudged = 2
	// DefaultMaxNodes is the number of nodes that a scan reads by default.
	DefaultMaxNodes = 50
	// maxLooks bounds a census. Beyond it, the Looks with the most pods are kept.
	maxLooks = 2000
)

// Census counts the pods of a cluster. It groups the unhealthy ones by workload and symptoms, and keeps a few examples of each group.
// Healthy pods are only counted.
type Census struct {
	// Of is the selection that was counted, in words.
	Of    string  `json:"of"`
	Pods  int     `json:"pods"`
	Looks []*Look `json:"looks"`
	// Partial is true if the list of pods was incomplete.
	Partial bool `json:"partial,omitempty"`
	// Left counts the unhealthy pods whose Looks exceeded the limit.
	Left int `json:"left,omitempty"`
	// NodesBeyondDefault counts the nodes that were not read because of the default of --max-nodes. Older bundles lack it.
	NodesBeyondDefault *int `json:"nodesBeyondDefault,omitempty"`

	// Names tells a healthy workload or team from a typing error. Older bundles lack it.
	Names Names `json:"names,omitzero"`

	// Namespaces counts the pods of each namespace.
	Namespaces map[string]int `json:"namespaces,omitempty"`

	// At is the time of the data. A pod that is still terminating well past its deletionTimestamp is unhealthy too.
	At time.Time `json:"-"`

	byKey map[string]*Look
	// succeededJobs has the Jobs with a succeeded pod, whose earlier failures were retried.
	succeededJobs map[Subject]bool
	// serving has the workloads with a Ready pod.
	serving map[Subject]bool
}

// Look is a group of one workload's pods that have the same symptoms.
type Look struct {
	Of   Subject `json:"of"`
	Pods int     `json:"pods"`
	// Down counts the pods that are unavailable and have not been replaced.
	Down int `json:"down,omitempty"`
	// On counts the pods by node.
	On map[string]int `json:"on,omitempty"`
	// Since and Last are the earliest and latest times at which the pods' statuses show the problem.
	Since time.Time `json:"since,omitzero"`
	Last  time.Time `json:"last,omitzero"`
	// Judged names the example pods, the least healthy first.
	Judged []string `json:"judged"`
	// NoneReady is set if all pods of the workload were listed, and none of them is Ready.
	NoneReady bool `json:"noneReady,omitempty"`

	key      string
	examples []examplePod
}

type examplePod struct {
	health PodHealth
	pod    *corev1.Pod
}

// Subject is a workload, or a bare pod.
type Subject struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

// SubjectOf returns a pod's workload, including custom controllers, or the pod itself if it has none.
func SubjectOf(pod *metav1.ObjectMeta) Subject {
	if name, ok := argoRolloutName(pod); ok {
		return Subject{rolloutKind, pod.Namespace, name}
	}
	if ref, ok := Of(pod); ok {
		return Subject{ref.Kind.Kind, pod.Namespace, ref.Name}
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind != "Node" {
		return Subject{owner.Kind, pod.Namespace, owner.Name}
	}
	return Subject{"Pod", pod.Namespace, pod.Name}
}

// Count counts a pod and, if it is unhealthy, adds it to the group of its workload's pods with the same symptoms. held is true if the
// census keeps the pod as an example, in which case the caller must not modify it.
func (c *Census) Count(pod *corev1.Pod) (held bool) {
	c.Pods++
	if c.Namespaces == nil {
		c.Namespaces = map[string]int{}
	}
	c.Namespaces[pod.Namespace]++
	health := HealthOf(pod)
	subject := SubjectOf(&pod.ObjectMeta)
	overdue := pod.DeletionTimestamp != nil && c.At.Sub(pod.DeletionTimestamp.Time) > terminationSlack
	if health.Well() && !overdue && StalledResize(pod) == "" {
		if pod.Status.Phase == corev1.PodSucceeded && subject.Kind == Job.Kind { // Close drops this Job's earlier failures
			if c.succeededJobs == nil {
				c.succeededJobs = map[Subject]bool{}
			}
			c.succeededJobs[subject] = true
		}
		return false
	}
	group := c.groupFor(subject, pod)
	group.countPod(pod, c.At, overdue)
	held = group.keepAsExample(pod, health)
	if len(c.Looks) > 2*maxLooks {
		c.Close() // drops the smallest groups, which bounds the memory
	}
	return held
}

// NoteReadiness records whether a pod serves its workload. Call it for every listed pod, including those that are not counted.
func (c *Census) NoteReadiness(pod *corev1.Pod) {
	if pod.Status.Phase != corev1.PodRunning || pod.DeletionTimestamp != nil || !ready(pod) {
		return
	}
	if c.serving == nil {
		c.serving = map[Subject]bool{}
	}
	c.serving[SubjectOf(&pod.ObjectMeta)] = true
}

// MarkNoneReady marks the groups of the workloads without a Ready pod. Call it only if the list had all pods of each workload.
func (c *Census) MarkNoneReady() {
	for _, look := range c.Looks {
		look.NoneReady = !c.serving[look.Of]
	}
}

// groupFor returns the group of a workload's pods that have the symptoms of pod. It creates the group if there is none.
func (c *Census) groupFor(subject Subject, pod *corev1.Pod) *Look {
	key := strings.Join([]string{subject.Kind, subject.Namespace, subject.Name, symptomKey(pod)}, "\x00")
	group := c.byKey[key]
	if group == nil {
		if c.byKey == nil {
			c.byKey = map[string]*Look{}
		}
		group = &Look{Of: subject, key: key, On: map[string]int{}}
		c.byKey[key] = group
		c.Looks = append(c.Looks, group)
	}
	return group
}

// countPod adds a pod to the group's counts, and extends the time range of the problem. For a pod whose termination is overdue, the problem
// lasts from its deletionTimestamp until now.
func (l *Look) countPod(pod *corev1.Pod, now time.Time, overdue bool) {
	l.Pods++
	if isUnavailable(pod, now) {
		l.Down++
	}
	if node := pod.Spec.NodeName; node != "" {
		l.On[node]++
	}
	since, last := problemTimes(pod)
	if overdue {
		since = pod.DeletionTimestamp.Time
		last = now
	}
	if !since.IsZero() && (l.Since.IsZero() || since.Before(l.Since)) {
		l.Since = since
	}
	if last.After(l.Last) {
		l.Last = last
	}
}

// keepAsExample stores a pod if it is among the MostJudged least healthy pods of the group, and reports whether it did.
func (l *Look) keepAsExample(pod *corev1.Pod, health PodHealth) bool {
	i, _ := slices.BinarySearchFunc(l.examples, health, func(example examplePod, h PodHealth) int { return example.health.Compare(h) })
	if i >= MostJudged {
		return false
	}
	l.examples = slices.Insert(l.examples, i, examplePod{health, pod})
	l.examples = l.examples[:min(len(l.examples), MostJudged)]
	return true
}

// Close finalizes the groups of unhealthy pods. It drops the groups of Jobs that later succeeded and the smallest groups beyond the limit,
// and sorts the rest, least healthy first.
func (c *Census) Close() {
	c.Looks = slices.DeleteFunc(c.Looks, func(l *Look) bool {
		retried := c.succeededJobs[l.Of] && l.examples[0].pod.Status.Phase != corev1.PodSucceeded
		if retried {
			delete(c.byKey, l.key)
		}
		return retried
	})
	leastHealthyFirst := func(left, right *Look) int {
		return cmp.Or(left.examples[0].health.Compare(right.examples[0].health), strings.Compare(left.key, right.key))
	}
	// Keep those with the most pods.
	slices.SortFunc(c.Looks, func(left, right *Look) int {
		return cmp.Or(cmp.Compare(right.Pods, left.Pods), leastHealthyFirst(left, right))
	})
	for _, look := range c.Looks[min(len(c.Looks), maxLooks):] {
		c.Left += look.Pods
		delete(c.byKey, look.key)
	}
	c.Looks = slices.Clip(c.Looks[:min(len(c.Looks), maxLooks)])
	slices.SortFunc(c.Looks, leastHealthyFirst)
	for _, look := range c.Looks {
		look.Judged = nil
		for _, example := range look.examples {
			look.Judged = append(look.Judged, example.pod.Name)
		}
	}
}

// Kept returns the example pods of all groups of unhealthy pods: first the least healthy pod of each group, then the next of each.
func (c *Census) Kept() []*corev1.Pod {
	var out []*corev1.Pod
	for i := range MostJudged {
		for _, look := range c.Looks {
			if i < len(look.examples) {
				out = append(out, look.examples[i].pod)
			}
		}
	}
	return out
}

// symptomKey returns a key that is equal for pods with the same problem. It is built from the pod's status, without times, counts and
// addresses.
func symptomKey(pod *corev1.Pod) string {
	parts := []string{string(pod.Status.Phase), pod.Status.Reason, StalledResize(pod)}
	for _, c := range pod.Status.Conditions {
		unmet := isProgressCondition(c) && c.Status != corev1.ConditionTrue
		if unmet || c.Type == corev1.DisruptionTarget {
			parts = append(parts, string(c.Type), c.Reason)
		}
	}
	if pod.DeletionTimestamp != nil {
		parts = append(parts, "deleted")
	}
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for _, s := range list {
			if state := containerSymptom(&s, pod); state != "" {
				parts = append(parts, s.Name, state)
			}
		}
	}
	return strings.Join(parts, "\x00")
}

// containerSymptom describes a container's state and last termination, for grouping pods. It returns "" for a ready container that has
// never terminated. A container in back-off alternates between terminated and waiting, and gets the same result in both states.
func containerSymptom(s *corev1.ContainerStatus, pod *corev1.Pod) string {
	state := ""
	switch {
	case s.State.Waiting != nil:
		if s.State.Waiting.Reason != "CrashLoopBackOff" {
			state = s.State.Waiting.Reason + " " + normalizedMessage(s.State.Waiting.Message, pod)
		}
	case s.State.Terminated != nil:
		state = terminationKey(s.State.Terminated)
	case !s.Ready:
		state = "unready"
	}
	if last := s.LastTerminationState.Terminated; last != nil {
		return strings.TrimSuffix(state, terminationKey(last)) + " after " + terminationKey(last)
	}
	return state
}

// isProgressCondition reports whether a condition is PodScheduled or Ready, which are True in a healthy pod.
func isProgressCondition(c corev1.PodCondition) bool {
	return c.Type == corev1.PodScheduled || c.Type == corev1.PodReady
}

// failedPodRelevance is how long a failed bare pod counts as unavailable.
const failedPodRelevance = 24 * time.Hour

// terminationSlack is how long a pod may outlast its grace period: the kubelet needs time to stop it.
const terminationSlack = 2 * time.Minute

// normalizedMessage strips from a message what differs between pods with the same problem: numbers, hashes and the pod's name.
func normalizedMessage(message string, pod *corev1.Pod) string {
	const maxBytes = 200
	message = strings.ReplaceAll(message[:min(len(message), 4*maxBytes)], pod.Name, "")
	var words []string
	for word := range strings.FieldsSeq(message) {
		if !strings.ContainsAny(word, "0123456789") {
			words = append(words, word)
		}
	}
	message = strings.Join(words, " ")
	return message[:min(len(message), maxBytes)]
}

// terminationKey joins a termination's reason and exit code.
func terminationKey(t *corev1.ContainerStateTerminated) string {
	return t.Reason + strconv.Itoa(int(t.ExitCode))
}

// isUnavailable reports whether a pod should be serving at the given time and is not. A failed pod counts only if it failed recently and
// has no controller to replace it.
func isUnavailable(pod *corev1.Pod, at time.Time) bool {
	switch pod.Status.Phase {
	case corev1.PodSucceeded:
		return false
	case corev1.PodFailed:
		_, last := problemTimes(pod)
		return metav1.GetControllerOfNoCopy(pod) == nil && at.Sub(last) < failedPodRelevance
	}
	return pod.DeletionTimestamp == nil && !ready(pod)
}

// problemTimes returns the first and last time at which a pod's status shows a problem.
func problemTimes(pod *corev1.Pod) (since, last time.Time) {
	observe := func(at time.Time) {
		if at.IsZero() {
			return
		}
		if since.IsZero() || at.Before(since) {
			since = at
		}
		if at.After(last) {
			last = at
		}
	}
	for _, c := range pod.Status.Conditions {
		failed := isProgressCondition(c) && c.Status == corev1.ConditionFalse
		if failed || c.Type == corev1.DisruptionTarget || stallsResize(c) {
			observe(c.LastTransitionTime.Time)
		}
	}
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for _, s := range list {
			for _, t := range []*corev1.ContainerStateTerminated{s.State.Terminated, s.LastTerminationState.Terminated} {
				if t != nil && t.ExitCode != 0 {
					observe(t.FinishedAt.Time)
				}
			}
		}
	}
	if since.IsZero() && pod.Status.Phase != corev1.PodRunning { // a running pod may have been healthy for a long time
		observe(cmp.Or(pod.Status.StartTime, &pod.CreationTimestamp).Time)
	}
	return since, last
}
