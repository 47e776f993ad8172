package usage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// This file finds the OOM kills that no runtime reported. A query only names the pods that can have one, and
// [prometheus.History.Terminations] decides on their series.

const (
	// exitStartError is the exit code of a container that the runtime could not start.
	exitStartError = 128
	// maxSuspects bounds the pods of one read, and so the length of a URL.
	maxSuspects = 50
)

// unexplainedRestartsExpression selects the containers that restarted, unless their exit codes exclude an OOM kill.
func (q Query) unexplainedRestartsExpression(labels prometheus.Labels, matchers string) string {
	inWindow := func(function, metric string) string {
		return fmt.Sprintf("%s(%s{%s}[%s])", function, metric, matchers, seconds(q.window.Until.Sub(q.window.From)))
	}
	var restarts []string
	for _, metric := range prometheus.MetricsOf(prometheus.Restarts) {
		restarts = append(restarts, inWindow("increase", metric.Name)+" > 0")
	}
	return fmt.Sprintf("count by (%[1]s) ((%s) unless on (%[1]s) (%[3]s < %d or %s > %d))",
		strings.Join([]string{labels.Namespace, labels.Pod, labels.Container}, ", "), strings.Join(restarts, " or "),
		inWindow("max_over_time", prometheus.LastExitCode), exitStartError, inWindow("min_over_time", prometheus.LastExitCode), prometheus.ExitSIGKILL)
}

// Suspects are pods of one namespace whose series may show an OOM kill that was not reported.
type Suspects struct {
	namespace string
	replicas  []replica
}

// Subject selects the pods.
func (s Suspects) Subject(match []string) prometheus.Subject {
	var pods []string
	for _, suspect := range s.replicas {
		pods = withValue(pods, suspect.pod)
	}
	return prometheus.Subject{Namespace: s.namespace, Pods: prometheus.Named(pods...), Match: match}
}

// Suspects returns the pods with an unexplained restart, of the containers that are not yet known to have been OOMKilled.
func (b *Builder) Suspects() (out []Suspects) {
	restarted := slices.SortedFunc(maps.Keys(b.hasRestarted), func(left, right replica) int {
		return cmp.Or(cmp.Compare(left.namespace, right.namespace), cmp.Compare(left.pod, right.pod), cmp.Compare(left.container, right.container))
	})
	for _, suspect := range restarted {
		if !slices.ContainsFunc(b.ownersOf(suspect), func(w *Workload) bool { return !w.Container(suspect.container).OOMKilled }) {
			continue
		}
		if len(out) == 0 || out[len(out)-1].namespace != suspect.namespace || len(out[len(out)-1].replicas) == maxSuspects {
			out = append(out, Suspects{namespace: suspect.namespace})
		}
		last := &out[len(out)-1]
		last.replicas = append(last.replicas, suspect)
	}
	return out
}

// AddKills merges the OOM kills in the history of some suspects. pods may be nil, and unread says why it is incomplete, if it is.
func (b *Builder) AddKills(suspects Suspects, pods *prometheus.History, unread error) {
	for _, suspect := range suspects.replicas {
		for _, w := range b.ownersOf(suspect) {
			if unread != nil {
				w.fail(unread.Error())
			}
			if pods != nil && wasOOMKilled(pods, types.NamespacedName{Namespace: suspect.namespace, Name: suspect.pod}, suspect.container) {
				w.Container(suspect.container).OOMKilled = true
			}
		}
	}
}

func (b *Builder) ownersOf(r replica) []*Workload {
	return b.owners[group{r.namespace, stemOf(r.pod), r.container}]
}

func wasOOMKilled(pods *prometheus.History, pod types.NamespacedName, container string) bool {
	return slices.ContainsFunc(pods.Terminations(pod, container, prometheus.SpecLimits{}), func(t prometheus.Termination) bool { return t.IsOOMKill })
}
