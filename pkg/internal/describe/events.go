package describe

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// event has ages in place of times.
type event struct {
	corev1.Event
	first, last time.Duration
	aged        bool
}

var (
	eventRow  = regexp.MustCompile(`^\s+(Normal|Warning)\s+(\S+)\s+(\S+)(?: \(x([0-9]{1,9}) over (\S+)\))?(.*)$`)
	fieldPath = regexp.MustCompile(`^(spec\.\w+\{[^}]+\}): `)
	columnGap = regexp.MustCompile(`\t+| {2,}`)
)

func (o *object) readEvents() {
	const maxMessageBytes = 4 << 10
	for _, line := range o.top.get("Events").lines {
		m := eventRow.FindStringSubmatch(line)
		if m == nil {
			if last := len(o.events) - 1; last >= 0 && len(o.events[last].Message) < maxMessageBytes {
				o.events[last].Message += "\n" + line
			}
			continue
		}
		e := event{Event: corev1.Event{Type: m[1], Reason: m[2], Count: max(1, o.number(m[4]))}}
		e.last, e.aged = parseAge(m[3])
		e.first, _ = parseAge(m[5])
		e.first = max(e.first, e.last)
		columns := append(columnGap.Split(strings.TrimSpace(m[6]), 2), "")
		if columns[1] == "" && strings.Contains(strings.Replace(columns[0], ", ", "", 1), " ") { // a message without a source
			columns[0], columns[1] = "", columns[0]
		}
		e.Source.Component, e.Source.Host, _ = strings.Cut(columns[0], ", ")
		e.Message = columns[1]
		o.events = append(o.events, e)
	}
}

// eventsAt returns the events, with times unless now is zero.
func (o *object) eventsAt(now time.Time) []corev1.Event {
	var out []corev1.Event
	namespace, name := o.top.value("Namespace"), o.top.value("Name")
	for i, e := range o.events {
		e.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Event"}
		e.Namespace = namespace
		e.InvolvedObject = corev1.ObjectReference{Kind: "Node", Namespace: namespace, Name: name}
		e.Name = fmt.Sprintf("%s.%d", e.InvolvedObject.Name, i+1)
		if o.pod != nil {
			e.InvolvedObject.Kind = "Pod"
			e.InvolvedObject.FieldPath, e.Message = containerOf(o.pod, &e.Event)
		}
		if e.aged && !now.IsZero() {
			e.FirstTimestamp, e.LastTimestamp = metav1.NewTime(now.Add(-e.first)), metav1.NewTime(now.Add(-e.last))
		}
		out = append(out, e.Event)
	}
	return out
}

var (
	containerReasons = []string{"Pulling", "Pulled", "Created", "Started", "Failed", "BackOff", "Killing", "Unhealthy", "ProbeWarning", "FailedPostStartHook", "FailedPreStopHook"}
	namedContainer   = regexp.MustCompile(`[Cc]ontainer:? ([a-z0-9-]+)`)
)

// containerOf finds the container of an event: newer kubectl prints it, else the message may name it, or the pod has only one.
func containerOf(pod *corev1.Pod, e *corev1.Event) (path, message string) {
	if m := fieldPath.FindStringSubmatch(e.Message); m != nil {
		return m[1], e.Message[len(m[0]):]
	}
	if !slices.Contains(containerReasons, e.Reason) {
		return "", e.Message
	}
	named := namedContainer.FindStringSubmatch(e.Message)
	only := len(pod.Spec.InitContainers)+len(pod.Spec.Containers) == 1
	for i, containers := range [][]corev1.Container{pod.Spec.Containers, pod.Spec.InitContainers} {
		for _, c := range containers {
			if only || (named != nil && named[1] == c.Name) {
				return "spec." + []string{"containers", "initContainers"}[i] + "{" + c.Name + "}", e.Message
			}
		}
	}
	return "", e.Message
}
