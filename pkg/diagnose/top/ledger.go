package top

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const podsFile = "cluster/pods.json"

// ledger reads the pods of a snapshot with their requests and usage. The tables of pools, workloads and namespaces group them.
type ledger struct {
	// all has every pod. snap has only one of each group of replicas, and serves all other reads.
	all, snap *snapshot.Snapshot
	overview  *scaledown.Overview
	// bound counts the selected pods that have a node, and unscheduled are those that wait for one. addPods sets both.
	bound       int
	unscheduled []capacity.Pod
	bill        capacity.Bill
	gaps        gap.Log
}

func readLedger(s *snapshot.Snapshot, o Options) (*ledger, error) {
	stored := s.WithoutReplicas()
	if _, err := stored.Pods(); err != nil {
		return nil, facts.NoPodsError{Err: err}
	}
	return &ledger{all: s, snap: stored, overview: overviewOf(stored, o)}, nil
}

func overviewOf(s *snapshot.Snapshot, o Options) *scaledown.Overview {
	now, _ := s.Now()
	return scaledown.NewOverview(s, now, o.Shrink)
}

// readPrices adds the nodes to the bill. It must precede addPods.
func (l *ledger) readPrices() {
	for _, name := range l.snap.NodeNames() {
		if node, _ := l.snap.NodeNamed(name); capacity.IsReported(node) {
			hourly, isPriced := l.overview.CostOf(node)
			l.bill.AddNode(node, hourly, isPriced)
		}
	}
}

// addPods passes each selected pod that has a node to add, which must not keep it. A large cluster's pods are never in memory
// all at once.
func (l *ledger) addPods(selects func(*corev1.Pod) bool, add func(capacity.Pod)) {
	sample := capacity.SampleOf(l.snap)
	hasUsage := len(sample.Usage) > 0
	for part := range l.all.SplitByNode() {
		objects, _ := part.Pods() // readLedger has reported the error
		pods := capacity.Weigh(capacity.Pointers(objects), sample.Usage)
		hasUsage = measureOnNodes(part, pods) || hasUsage
		l.bill.AddRequests(pods)
		for _, pod := range pods {
			switch {
			case !selects(pod.Pod):
				continue
			case pod.Spec.NodeName != "":
				l.bound++
				add(pod)
			case pod.DeletionTimestamp == nil && !l.snap.IsManifest(pod.Pod):
				l.unscheduled = append(l.unscheduled, pod)
			}
		}
	}
	if !hasUsage {
		const costs = "usage is unknown"
		l.gaps.AddError(facts.PodMetricsFile, sample.Err, costs, "list "+kubeletstats.PodMetrics)
		l.gaps.AddText(facts.PodMetricsFile, "no sample from the Metrics API or a kubelet", costs, "install metrics-server")
	}
}

// notePartialPods records that pods or their requests may be missing.
func (l *ledger) notePartialPods() {
	const costs = "pods may be missing, so requests are lower bounds"
	l.gaps.AddError(podsFile, l.snap.Partial(podsFile), costs, "list pods of all namespaces")
	l.gaps.AddText(podsFile, "the input lacks some pods or containers", costs, "")
}

// noteUnreadPrices records a gap if the read of Karpenter's metrics was tried and failed.
func (l *ledger) noteUnreadPrices() {
	for _, read := range l.snap.FailedReads() {
		if read.Path == scaledown.MetricsFile {
			l.gaps.AddError(read.Path, &snapshot.GapError{Gap: read.Gap}, "Karpenter's prices are unknown", read.Request)
		}
	}
}

// entryFor returns the entry of a key, and adds an empty one if there is none.
func entryFor[K comparable, V any](entries map[K]*V, key K) *V {
	entry := entries[key]
	if entry == nil {
		entry = new(V)
		entries[key] = entry
	}
	return entry
}

// sortFraction orders by a part of a whole. Either may be unknown.
func sortFraction(part *int64, whole int64) sortValue {
	if part == nil || whole <= 0 {
		return sortValue{order: isUnknown}
	}
	return sortValue{number: float64(*part) / float64(whole)}
}

// sortRequested orders by the requested share of a resource. account may be nil.
func sortRequested(account *report.Account, name string) sortValue {
	if account == nil {
		return sortValue{order: isUnknown}
	}
	own := account.Resources[name]
	return sortFraction(&own.Requested, own.Allocatable)
}
