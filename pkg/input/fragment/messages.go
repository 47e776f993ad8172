package fragment

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// This file turns a message that was quoted without its row back into an event.

// figuresLine starts a further line of an eviction message that someone has broken at its sentences.
const (
	figuresLine    = `[ \t]*(?:Threshold|[Aa]vailable:|(?:Container|Pod) \S+ was using )`
	furtherFigures = `(?:\n` + figuresLine + `.*){0,64}`
)

var startsWithFigures = lazyregexp.New(`\A` + figuresLine)

// ContinuesMessage reports whether a text can be the rest of a message that [HasLines] found.
func ContinuesMessage(text []byte) bool { return startsWithFigures().Match(text) }

type message struct {
	pattern lazyregexp.Regexp
	reason  string
	hints   []string
}

// findIn returns the first such message in a text as an event.
func (m message) findIn(text string) (corev1.Event, bool) {
	at := m.pattern().FindStringSubmatchIndex(text)
	if at == nil {
		return corev1.Event{}, false
	}
	words := strings.Join(strings.Fields(text[at[0]:at[1]]), " ")
	return corev1.Event{Reason: string(m.pattern().ExpandString(nil, m.reason, text, at)), Message: strings.TrimRight(words, "*`\"' ")}, true
}

// messages are those of the kubelet about a pod that imply their reason. People quote them alone.
var messages = []message{
	{lazyregexp.New(`The node was low on resource: (?:[a-z-]+\.|memory|ephemeral-storage|inodes|pids).*` + furtherFigures +
		`|The node (?:had condition|was low on resource): \[[A-Za-z ]+\].*|(?:Pod ephemeral local storage usage|Usage of EmptyDir volume "[^"]+") exceeds the .*` +
		`|Container \S+ exceeded its local ephemeral storage limit .*`), "Evicted", []string{"low on resource", "had condition", "exceeds the", "exceeded its"}},
	{lazyregexp.New(`Failed to create pod sandbox: .*`), "FailedCreatePodSandBox", []string{"pod sandbox"}},
	{lazyregexp.New(`Back-off restarting failed container.*`), "BackOff", []string{"Back-off restarting"}},
	{lazyregexp.New(`SMT Alignment Error: .*`), "SMTAlignmentError", []string{"SMT"}},
	{lazyregexp.New(`Resources cannot be allocated with Topology locality`), "TopologyAffinityError", []string{"Topology"}},
	{lazyregexp.New(`Allocate failed due to .*|requested number of devices unavailable for .*|not enough cpus available to satisfy request.*`),
		"UnexpectedAdmissionError", []string{"Allocate failed", "devices unavailable", "not enough cpus"}},
	{lazyregexp.New(`Predicate NodeAffinity failed.*`), "NodeAffinity", []string{"NodeAffinity"}},
	{lazyregexp.New(`Node didn't have enough resource: (\S+), requested: .*`), "OutOf$1", []string{"enough resource"}},
}

const (
	failedScheduling = "FailedScheduling"
	noScaleUp        = "NotTriggerScaleUp"
	// karpenterPrefix starts Karpenter's events about a pod. Its log has the same text without it.
	karpenterPrefix = "Failed to schedule pod, "
)

// pendingMessages are what the autoscalers and the scheduler say about one Pending pod. The last one becomes its status.
var pendingMessages = []message{
	{lazyregexp.New(`pod didn't trigger scale-up.*`), noScaleUp, []string{"trigger scale-up"}},
	{lazyregexp.New(karpenterPrefix + `.*|incompatible with (?:nodepool|provisioner) (?:".*|\\"(?:[^"\\\n]|\\.)*)`), failedScheduling, []string{karpenterPrefix, "incompatible with "}},
	{lazyregexp.New(`\b0/[0-9]+ nodes are available: .*`), failedScheduling, []string{"nodes are available"}},
}

// nodeMessages are about a node.
var nodeMessages = []message{
	{lazyregexp.New(`Node \S+ status is now: (NodeHas(?:DiskPressure|InsufficientMemory|InsufficientPID))`), "$1", []string{"status is now"}},
	{lazyregexp.New(`Attempting to reclaim (?:memory|ephemeral-storage|inodes|pids)`), "EvictionThresholdMet", []string{"to reclaim"}},
	{lazyregexp.New(`System OOM encountered.*`), "SystemOOM", []string{"System OOM"}},
}

// addMessages adds the events of the known messages in a text, with their pods and their node. It reports whether it added a pod.
func (s *Set) addMessages(text string) bool {
	var pods [][]corev1.Event
	for _, event := range s.newEvents(messages, text) {
		pods = append(pods, []corev1.Event{event})
	}
	if pending := s.newEvents(pendingMessages, text); len(pending) > 0 {
		pods = append(pods, pending)
	}
	if events := s.newEvents(nodeMessages, text); len(events) > 0 && len(s.Nodes)+len(s.Pods)+len(pods) == 0 {
		s.AddEvents(events)
	}
	for _, events := range pods {
		s.AddEvents(events)
	}
	return len(pods) > 0
}

// newEvents returns an event for each of the messages that a text has, unless its row was read already.
func (s *Set) newEvents(known []message, text string) (events []corev1.Event) {
	for _, m := range known {
		event, found := m.findIn(text)
		if found && !slices.ContainsFunc(s.Events, func(other corev1.Event) bool { return other.Reason == event.Reason }) {
			events = append(events, asReported(event))
		}
	}
	return events
}

// asReported gives an event the type, source and wording with which its component reports it.
func asReported(event corev1.Event) corev1.Event {
	event.Type = corev1.EventTypeWarning
	event.Count = 1
	switch {
	case event.Reason == noScaleUp:
		event.Source.Component = "cluster-autoscaler"
	case event.Reason == failedScheduling && strings.HasPrefix(event.Message, "0/"):
		event.Source.Component = corev1.DefaultSchedulerName
	case event.Reason == failedScheduling:
		event.Source.Component = "karpenter"
		event.Message = karpenterPrefix + strings.ReplaceAll(strings.TrimPrefix(event.Message, karpenterPrefix), `\"`, `"`)
	default:
		event.Source.Component = "kubelet"
	}
	return event
}
