package diagnose

import (
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// protectionOf returns the nodes that a pod's workload keeps, or nil.
func protectionOf(s *snapshot.Snapshot, pod *corev1.Pod, at time.Time) *report.ProtectedWorkload {
	if pod.Spec.NodeName == "" || fragment.IsUnknown(pod.Spec.NodeName) || fragment.IsUnknown(pod.Name) {
		return nil
	}
	// The reports of a snapshot share the overview, which is expensive in a large cluster.
	type key struct{ at time.Time }
	type sharedOverview struct {
		sync.Mutex
		*scaledown.Overview
	}
	shared := s.Derived(key{at}, func() *sharedOverview {
		return &sharedOverview{Overview: scaledown.NewOverview(s, at, scaledown.Options{})}
	})
	shared.Lock()
	defer shared.Unlock()

	owner := workload.SubjectOf(&pod.ObjectMeta)
	hasAllPods := owner.Kind == "Pod" ||
		capacity.HasAllPodsOf(s, podscope.Scope{Namespace: owner.Namespace, Kind: owner.Kind, Name: owner.Name}, podscope.Scope{Namespace: owner.Namespace})
	kept := shared.KeptBy(s.Replicas(owner), hasAllPods)
	if kept == nil || (!kept.Confirmed && !shared.MayBeAutoscaled(pod.Spec.NodeName)) {
		return nil
	}
	return &report.ProtectedWorkload{Subject: scan.SubjectOf(owner), KeptNodes: *kept}
}

// protectedWorkloads returns the workloads of the scanned pods that keep nodes, with the most nodes first.
func (s *scanner) protectedWorkloads(pods map[string]*corev1.Pod) (protected []report.ProtectedWorkload) {
	type key struct {
		subject workload.Subject
		owner   string
	}
	replicas := map[key][]*corev1.Pod{}
	var keys []key
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		pod := pods[name]
		of := key{workload.SubjectOf(&pod.ObjectMeta), s.ownerOf(pod.Labels, pod.Namespace)}
		if replicas[of] == nil {
			keys = append(keys, of)
		}
		replicas[of] = append(replicas[of], pod)
	}
	overview := scaledown.NewOverview(s.snap, s.options.At, s.options.Shrink)
	hasAllPods := len(pods) >= s.out.Pods.Total && !s.out.Pods.AtLeast
	for _, of := range keys {
		if kept := overview.KeptBy(replicas[of], hasAllPods); kept != nil {
			protected = append(protected, report.ProtectedWorkload{Subject: scan.SubjectOf(of.subject), Owner: of.owner, KeptNodes: *kept})
		}
	}
	slices.SortStableFunc(protected, func(left, right report.ProtectedWorkload) int { return right.Nodes - left.Nodes })
	return protected
}

// OverriddenPrices counts the nodes that do not get their price from the options, because the cluster states one.
func OverriddenPrices(s *snapshot.Snapshot, o RemovalOptions) int {
	return scaledown.NewOverview(s, moment(s, Options{}), o).OverriddenPrices()
}
