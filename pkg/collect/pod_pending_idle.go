package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readUsageOfFullPool reads what shows whether lower requests would make room for a Pending pod: one sample of all pods, and the history
// of the largest workloads. The pods and their events must have been read.
func (c *collector) readUsageOfFullPool(ctx context.Context, want Request) {
	if !c.pending.lacksRoom || c.readsRemoval || c.objectsOnly || want.Census != nil {
		return
	}
	ctx = c.readingFor(ctx, unread.ForCheck)
	c.work.Go(func() {
		// metrics-server may be down. The sample only adds an alternative, so that is no gap.
		ctx, cancel := withKubeletTimeout(apiclient.WithoutObserver(ctx))
		defer cancel()
		_ = c.list(ctx, kubeletstats.PodMetrics, metricsAPI+"/pods", nil, own)
	})
	getsNode := c.store.anyContains("events", `"Nominated"`) || c.store.anyContains("events", `"TriggeredScaleUp"`)
	if want.History == nil || getsNode {
		return
	}
	c.work.Go(func() {
		largest := largestWorkloads(c.store)
		limited, cancel := context.WithTimeout(ctx, 2*implicitHistoryTimeout) // collectUsage takes half
		defer cancel()
		if !c.collectUsage(limited, &History{Server: want.History.Server, Match: want.History.Match}, want.Now, func(s workload.Subject) bool { return largest[s] != nil }) {
			return
		}
		for _, pod := range largest {
			c.readOwnerChain(ctx, pod)
			c.readNamespaceConstraints(ctx, pod.Namespace)
		}
	})
}

// largestWorkloads returns a pod of each of the few workloads that request the most CPU, or the most memory, on nodes.
func largestWorkloads(store *objectStore) map[workload.Subject]*metav1.ObjectMeta {
	const perResource = 8
	type demand struct {
		pod       *metav1.ObjectMeta
		requested map[corev1.ResourceName]float64
	}
	demands := map[workload.Subject]demand{}
	for _, stored := range store.all("pods") {
		var pod corev1.Pod
		if json.Unmarshal(stored.object, &pod) != nil || pod.Spec.NodeName == "" || isTerminalPhase(pod.Status.Phase) {
			continue
		}
		subject := usage.SubjectOf(&pod.ObjectMeta)
		if demands[subject].pod == nil {
			demands[subject] = demand{new(pod.ObjectMeta), map[corev1.ResourceName]float64{}}
		}
		for name, quantity := range podfit.Requests(&pod) {
			demands[subject].requested[name] += quantity.AsApproximateFloat64()
		}
	}
	largest := map[workload.Subject]*metav1.ObjectMeta{}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		sorted := slices.SortedFunc(maps.Keys(demands), func(left, right workload.Subject) int {
			return cmp.Or(cmp.Compare(demands[right].requested[name], demands[left].requested[name]), cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name))
		})
		for _, subject := range sorted[:min(len(sorted), perResource)] {
			largest[subject] = demands[subject].pod
		}
	}
	return largest
}
