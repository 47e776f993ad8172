package usage

import (
	"math"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// fromPods derives the usage of the targets from the history of single pods. incomplete is why some of that is missing, or nil.
func fromPods(pods *prometheus.History, incomplete error, targets []Target) *History {
	window := pods.Window
	window.From = window.Until.Add(-window.Until.Sub(window.From).Truncate(window.Step))
	b := NewBuilder(pods.Server, window, targets)
	byStem := map[types.NamespacedName][]types.NamespacedName{}
	for _, pod := range pods.Pods() {
		stem := types.NamespacedName{Namespace: pod.Namespace, Name: stemOf(pod.Name)}
		byStem[stem] = append(byStem[stem], pod)
	}
	for _, target := range targets {
		var replicas []types.NamespacedName
		for _, stem := range target.stems {
			replicas = append(replicas, byStem[types.NamespacedName{Namespace: target.Namespace, Name: stem}]...)
		}
		w := b.workloads[target.Subject]
		for i := range w.Containers {
			b.addReplicas(&w.Containers[i], pods, replicas)
		}
	}
	if incomplete != nil {
		b.Fail(Query{targets: targets}, incomplete.Error())
	}
	return b.History()
}

// addReplicas fills the history of a container from that of its replicas.
func (b *Builder) addReplicas(c *Container, pods *prometheus.History, replicas []types.NamespacedName) {
	for _, point := range pods.CPUPoints(replicas, c.Name) {
		b.addPoints(c, cpuPeak, []prometheus.Point{{Millis: point.Millis, Value: math.Round(1000 * point.Value)}})
	}
	c.MilliCPUP99 = c.MilliCPU.percentile()
	for _, point := range pods.MemoryPoints(replicas, c.Name) {
		b.addPoints(c, memoryPeak, []prometheus.Point{{Millis: point.Millis, Value: math.Ceil(point.Value / (1 << 20))}})
	}
	var shares []prometheus.Share
	for _, pod := range replicas {
		shares = append(shares, pods.Throttled(pod, c.Name)...)
		c.OOMKilled = c.OOMKilled || wasOOMKilled(pods, pod, c.Name)
		if _, _, isEpisode := pods.Episode(pod, c.Name); isEpisode {
			c.ThrottlingEpisode = new(true)
		}
	}
	for _, share := range pods.Join(shares, min(maxSteps, b.history.stepCount())) {
		if share.Whole > 0 {
			b.addPoints(c, throttling, []prometheus.Point{{Value: math.Round(1000 * share.Ratio())}})
		}
	}
}
