package evictions

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// predecessorEvicted reports the eviction of an earlier pod with the same name, as in a StatefulSet. Only its events are left, so this
// finding takes the place of the Failed pod that another workload keeps.
func predecessorEvicted(pod *facts.Pod) []check.Finding {
	events := evictionEventsByPodName(pod)
	if len(events) == 0 {
		return nil
	}
	last := events[len(events)-1]
	evicted := nodepressure.Eviction{Message: eviction.ParseMessage(last.Message), At: facts.LastSeen(last)}
	f := check.NewFinding(report.EvictedNodePressure, report.Likely, pod.Subject(""), fmt.Sprintf("The previous pod with this name was evicted at %s: %s.", check.UTC(evicted.At), evicted.CauseText()),
		facts.EventEvidence(last, "event for a pod with the same name and a different UID"))
	f.Severity = report.Info
	f.State = "made anew"
	f.Headline = "the previous pod was evicted: " + evicted.Headline()
	f.Figures = evictionFigures(pod, evicted)
	count := evictionCount(pod)
	if count > 1 {
		f.Harm = float64(count)
		f.Headline = check.Headline(fmt.Sprintf("evicted %d times: %s", count, evicted.Headline()))
	}
	isRecent := pod.At.Sub(evicted.At) <= time.Hour // as long as the API server keeps the event
	if count > 1 || (isRecent && !requestsMoreNow(pod, evicted)) {
		f.Severity = report.Warning
		node := pod.Node
		if host := last.Source.Host; host != "" && host != node.Name {
			node = facts.NewNode(pod.Snap, host, pod.At)
		}
		f.Remedies = evictionFixes(node, evicted)
	}
	if requestFixes, ok := requestAboveUsageFixes(pod, evicted); ok {
		f.Remedies = requestFixes
	} else if filledDisk(pod, evicted) {
		f.Remedies = ownFilesFixes(pod, evicted)
	}
	nameCulprit(pod, evicted, &f)
	return []check.Finding{f}
}

// requestsMoreNow reports whether a pod has a higher request than one for which its predecessor was evicted.
func requestsMoreNow(pod *facts.Pod, evicted nodepressure.Eviction) bool {
	name := corev1.ResourceName(evicted.Resource)
	return slices.ContainsFunc(evicted.Consumers, func(consumer eviction.Consumer) bool {
		now := eviction.Request(pod.Object, name, true)
		if !consumer.Pod {
			container, _ := pod.ContainerNamed(consumer.Name)
			now = container.Resources.Requests.Name(name, resource.BinarySI).Value()
		}
		before, err := resource.ParseQuantity(consumer.Request)
		return err == nil && now > before.Value()
	})
}
