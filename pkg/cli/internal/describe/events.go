package describe

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// event is an Event whose first and last occurrences are known only as ages.
type event struct {
	corev1.Event
	firstAge, lastAge time.Duration
	hasAge            bool
}

const eventAge = `([0-9][0-9smhdy]*|<\w+>)(?: \(x([0-9]{1,9}) over (\S+)\))?`

// maskedName is a name of which someone may have replaced a part with words in brackets.
const maskedName = `(?:<[^<>]{1,60}>|\[[^\[\]]{1,60}\]|\{[^{}]{1,60}\}|\([^()]{1,60}\)|\S)+`

var (
	// describedRow is an event of kubectl describe, and listedRow one of kubectl get events or kubectl events.
	describedRow = lazyregexp.New(`^\s*(Normal|Warning)\s+(\S+)\s+` + eventAge + `(\s.*)?$`)
	listedRow    = lazyregexp.New(`^\s*(?:([a-z0-9-]+)\s+)??` + eventAge + `\s+(Normal|Warning)\s+(\S+)\s+([A-Za-z]+)/(` + maskedName + `)\s*(.*)$`)
	eventHeader  = lazyregexp.New(`^\s*(?:Type\s+Reason\s+Age\s|----\s+------\s+----\s+----\s|(?:NAMESPACE\s+)?LAST SEEN\s+TYPE\s)`)
	fieldPath    = lazyregexp.New(`^(spec\.\w+\{[^}]+\}): `)
	columnGap    = lazyregexp.New(`\t+| {2,}`)
	// eventSource separates the source from the message where the columns have collapsed.
	eventSource = lazyregexp.New(`^((?:kubelet|karpenter|cluster-autoscaler|[a-z-]+-(?:scheduler|controller|monitor))(?:, \S+)?) (.*)$`)
)

func isEventRow(text string) bool {
	hasType := strings.Contains(text, "Normal") || strings.Contains(text, "Warning")
	return hasType && (describedRow().MatchString(text) || listedRow().MatchString(text))
}

// parseEvents parses the Events section into o.events. It accepts the rows of kubectl describe and of kubectl get events.
// Any other line continues the previous event's message.
func (o *object) parseEvents() {
	const maxMessageBytes = 4 << 10
	for _, line := range o.top.get("Events").lines {
		last := len(o.events) - 1
		if m := describedRow().FindStringSubmatch(line); m != nil {
			// The groups are the type, the reason, three parts of the age, and the source with the message.
			e := o.newEvent(m[1], m[2], m[3:6])
			source, message := splitSource(strings.TrimSpace(m[6]))
			e.Source.Component, e.Source.Host, _ = strings.Cut(source, ", ")
			e.Message = message
			o.events = append(o.events, e)
		} else if m := listedRow().FindStringSubmatch(line); m != nil {
			// The groups are the namespace, three parts of the age, the type, the reason, the object's kind and name, and the message.
			e := o.newEvent(m[5], m[6], m[2:5])
			e.InvolvedObject = corev1.ObjectReference{Kind: strings.ToUpper(m[7][:1]) + m[7][1:], Namespace: m[1], Name: m[8]}
			e.Message = m[9]
			o.events = append(o.events, e)
		} else if last >= 0 && len(o.events[last].Message) < maxMessageBytes && !eventHeader().MatchString(line) {
			o.events[last].Message += "\n" + line
		}
	}
}

// newEvent builds an event from the columns of its row. age holds the submatches of eventAge: last seen, count and first seen.
func (o *object) newEvent(eventType, reason string, age []string) event {
	e := event{Type: eventType, Reason: reason, Count: max(1, o.parseInt32(age[1]))}
	e.lastAge, e.hasAge = parseAge(age[0])
	e.firstAge, _ = parseAge(age[2])
	e.firstAge = max(e.firstAge, e.lastAge)
	return e
}

// splitSource splits the end of an event row into its From and Message columns, even if the spacing between them was lost.
func splitSource(text string) (source, message string) {
	if m := eventSource().FindStringSubmatch(text); m != nil {
		return m[1], strings.TrimSpace(m[2])
	}
	if columns := columnGap().Split(text, 2); len(columns) == 2 {
		return columns[0], columns[1]
	}
	// A source is one word, or "component, host". Text with any other space is a message.
	if strings.Contains(strings.Replace(text, ", ", "", 1), " ") {
		return "", text
	}
	return text, ""
}

// sortByAge puts the oldest event first. An event without an age keeps its place.
func sortByAge(events []event) {
	sorted := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return !e.hasAge })
	slices.SortStableFunc(sorted, func(left, right event) int { return cmp.Compare(right.lastAge, left.lastAge) })
	for i := range events {
		if events[i].hasAge {
			events[i] = sorted[0]
			sorted = sorted[1:]
		}
	}
}

// eventsAt converts the parsed events to API events, with their ages turned into timestamps relative to now.
// If now is zero, the timestamps stay unset, and only the order says which event is the newest.
func (o *object) eventsAt(now time.Time) []corev1.Event {
	sortByAge(o.events)
	var out []corev1.Event
	for _, e := range o.events {
		if o.pod != nil && e.InvolvedObject.Name == "" {
			e.InvolvedObject.FieldPath, e.Message = eventFieldPath(o.pod, &e.Event)
		}
		if e.hasAge && !now.IsZero() {
			e.FirstTimestamp = metav1.NewTime(now.Add(-e.firstAge))
			e.LastTimestamp = metav1.NewTime(now.Add(-e.lastAge))
		}
		out = append(out, e.Event)
	}
	return out
}

var (
	containerReasons = []string{"Pulling", "Pulled", "Created", "Started", "Failed", "BackOff", "Killing", "Unhealthy", "ProbeWarning", "FailedPostStartHook", "FailedPreStopHook"}
	namedContainer   = lazyregexp.New(`[Cc]ontainer:? ([a-z0-9-]+)`)
)

// eventFieldPath returns the field path of the container that an event is about, or "", and the message without that path.
// Newer kubectl versions print the path. Otherwise the container is the one named in the message, or the pod's only container.
func eventFieldPath(pod *corev1.Pod, e *corev1.Event) (path, message string) {
	if m := fieldPath().FindStringSubmatch(e.Message); m != nil {
		return m[1], e.Message[len(m[0]):]
	}
	if !slices.Contains(containerReasons, e.Reason) {
		return "", e.Message
	}
	nameMatch := namedContainer().FindStringSubmatch(e.Message)
	useOnlyContainer := len(pod.Spec.InitContainers)+len(pod.Spec.Containers) == 1
	if useOnlyContainer && nameMatch != nil && fragment.Unseen(&pod.ObjectMeta, fragment.OtherContainers) {
		// The message may name a container that was cut off, so assume the visible one only if its own name is unknown.
		useOnlyContainer = len(pod.Spec.Containers) == 1 && fragment.IsUnknown(pod.Spec.Containers[0].Name)
	}
	for i, containers := range [][]corev1.Container{pod.Spec.Containers, pod.Spec.InitContainers} {
		for _, c := range containers {
			if useOnlyContainer || (nameMatch != nil && nameMatch[1] == c.Name) {
				return "spec." + []string{"containers", "initContainers"}[i] + "{" + c.Name + "}", e.Message
			}
		}
	}
	return "", e.Message
}
