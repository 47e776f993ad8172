package top

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

var topPoolColumns = []column[report.TopNodePool]{
	{"nodes", func(row *report.TopNodePool) sortValue {
		return sortValue{number: float64(row.Nodes), tieBreak: uint64(row.Resources["cpu"].Requested)}
	}},
	{"cpu-req", func(row *report.TopNodePool) sortValue { return sortRequested(&row.Account, "cpu") }},
	{"cpu", func(row *report.TopNodePool) sortValue {
		return sortFraction(row.Resources["cpu"].Usage, row.Resources["cpu"].Allocatable)
	}},
	{"mem-req", func(row *report.TopNodePool) sortValue { return sortRequested(&row.Account, "memory") }},
	{"memory", func(row *report.TopNodePool) sortValue {
		return sortFraction(row.Resources["memory"].Usage, row.Resources["memory"].Allocatable)
	}},
	{"cost", func(row *report.TopNodePool) sortValue { return sortKey(row.HourlyCost) }},
	{"name", nil},
}

// NodePoolColumns are the columns that NodePools can sort by, the default first.
func NodePoolColumns() []string { return columnNames(topPoolColumns) }

// noPool selects the nodes that are in no pool.
const noPool = "<none>"

// NodePools returns the account of the selected nodes, and a row for each of their pools. Labels select nodes. Errors are those of [Pods].
func NodePools(s *snapshot.Snapshot, o Options) (report.Top, error) {
	if _, err := s.Nodes(); snapshot.Reason(err) == snapshot.ReasonNotCollected {
		return report.Top{}, topic.Unsaved("the input has no nodes; top workloads needs only pods")
	} else if err != nil {
		return report.Top{}, fmt.Errorf("the input has no readable nodes (%s); top workloads needs only pods", snapshot.Reason(err))
	}
	l, err := readLedger(s, o)
	if err != nil {
		return report.Top{}, err
	}
	pools, errMissing := l.selectPools(o)
	byNode, byWorkload := l.sumPodsOn(pools)

	top := newTop(s)
	top.NodePools = []report.TopNodePool{}
	var accounts []report.Account
	for name, nodes := range pools {
		row := l.poolRow(name, nodes, byNode)
		top.NodePools = append(top.NodePools, row)
		accounts = append(accounts, row.Account)
	}
	top.SortBy, err = sortRows(top.NodePools, topPoolColumns, o.SortBy, func(left, right *report.TopNodePool) int { return cmp.Compare(left.Name, right.Name) })
	if err != nil {
		return report.Top{}, err
	}
	top.Account = new(capacity.Total(accounts))
	setLargestWorkloads(top.Account, byWorkload)
	if len(o.Names) == 0 && o.Labels == nil {
		l.addPodsOfNoPool(top.Account)
	}
	if top.Account.AtLeast {
		l.notePartialPods()
	}
	l.gaps.AddError("cluster/nodes.json", s.Partial("cluster/nodes.json"), "nodes may be missing", "list nodes")
	if slices.ContainsFunc(top.NodePools, func(row report.TopNodePool) bool { return row.UnpricedNodes > 0 }) {
		l.noteUnreadPrices()
	}
	top.Next = l.nextCommand(top, len(o.Names) > 0).String()
	top.Gaps = l.gaps.List()
	return top, errMissing
}

// selectPools returns the selected nodes by pool, and an error for the names that no pool has.
func (l *ledger) selectPools(o Options) (map[string][]*corev1.Node, error) {
	wanted := newWantedNames(o.Names)
	pools := map[string][]*corev1.Node{}
	known := l.overview.AutoscaledPools()
	for _, name := range known {
		if wanted.named(name) && wanted.take(name) { // a pool without nodes gets a row only by name
			pools[name] = nil
		}
	}
	for _, name := range l.snap.NodeNames() {
		node, _ := l.snap.NodeNamed(name)
		if !capacity.IsReported(node) {
			continue
		}
		pool := l.overview.PoolOf(node)
		known = append(known, cmp.Or(pool, noPool))
		isNamed := wanted.take(cmp.Or(pool, noPool)) || wanted.take(platform.PoolOf(node.Labels))
		if isNamed && (o.Labels == nil || o.Labels.Matches(labels.Set(node.Labels))) {
			pools[pool] = append(pools[pool], node)
		}
	}
	slices.Sort(known)
	return pools, wanted.missing("nodepools", "what was read", slices.Compact(known))
}

// sumPodsOn adds up the pods on the nodes of the pools.
func (l *ledger) sumPodsOn(pools map[string][]*corev1.Node) (byNode map[string]*capacity.Sum, byWorkload map[workload.Subject]*capacity.Sum) {
	byNode = map[string]*capacity.Sum{}
	byWorkload = map[workload.Subject]*capacity.Sum{}
	for _, nodes := range pools {
		for _, node := range nodes {
			byNode[node.Name] = &capacity.Sum{}
		}
	}
	l.addPods(func(*corev1.Pod) bool { return true }, func(pod capacity.Pod) {
		if sum := byNode[pod.Spec.NodeName]; sum != nil {
			sum.Add(pod)
			entryFor(byWorkload, workload.SubjectOf(&pod.ObjectMeta)).Add(pod)
		}
	})
	return byNode, byWorkload
}

func (l *ledger) poolRow(name string, nodes []*corev1.Node, byNode map[string]*capacity.Sum) report.TopNodePool {
	row := report.TopNodePool{Name: name}
	var accounts []report.Account
	for _, node := range nodes {
		accounts = append(accounts, capacity.OfNode(node, byNode[node.Name], facts.HasAllPodsOfReadNode(l.snap, node.Name)))
		if hourly, known := l.overview.CostOf(node); known {
			row.HourlyCost = new(scaledown.Rounded(ptr.Deref(row.HourlyCost, 0) + hourly))
		} else {
			row.UnpricedNodes++
		}
	}
	row.Account = capacity.Total(accounts)
	return row
}

// setLargestWorkloads names the workloads that request the most of each resource, and that leave the most of it idle.
func setLargestWorkloads(account *report.Account, byWorkload map[workload.Subject]*capacity.Sum) {
	for _, owner := range slices.SortedFunc(maps.Keys(byWorkload), compareOwners) {
		larger := func(largest *report.WorkloadAmount, amount int64) *report.WorkloadAmount {
			if amount == 0 || (largest != nil && largest.Amount >= amount) {
				return largest
			}
			return &report.WorkloadAmount{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name, Amount: amount}
		}
		for name, totals := range byWorkload[owner].Resources() {
			if own, counted := account.Resources[name]; counted {
				own.MostRequested = larger(own.MostRequested, totals.Requested)
				own.MostIdle = larger(own.MostIdle, totals.Idle)
				account.Resources[name] = own
			}
		}
	}
}

// addPodsOfNoPool adds the unscheduled pods to the account of all nodes, and records a gap for the pods on unknown nodes.
func (l *ledger) addPodsOfNoPool(account *report.Account) {
	var unscheduled capacity.Sum
	for _, pod := range l.unscheduled {
		unscheduled.Add(pod)
	}
	account.UnscheduledPods = unscheduled.Pods
	for name, totals := range unscheduled.Resources() {
		own, counted := account.Resources[name]
		if !counted && !account.AtLeast {
			own = report.ResourceAccount{Free: new(int64), Stranded: new(int64), Room: &report.Room{}}
		}
		own.Unscheduled = totals.Requested
		account.Resources[name] = own
	}
	if elsewhere := l.bound - account.Pods; elsewhere > 0 {
		l.gaps.AddText("cluster/nodes.json", "no Node with a capacity was read for them", "the account leaves out "+check.Plural(elsewhere, "pod"), "list nodes")
	}
}

// nextCommand returns the command for the next question: why a pod still has no node, which nodes can go, or whose the requests are.
func (l *ledger) nextCommand(top report.Top, isNarrowed bool) change.Steps {
	if top.Account.UnscheduledPods > 0 {
		oldest := slices.MinFunc(l.unscheduled, func(left, right capacity.Pod) int {
			return cmp.Or(left.CreationTimestamp.Compare(right.CreationTimestamp.Time), cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name))
		})
		if !l.overview.IsNewlyPending(oldest.CreationTimestamp.Time) {
			return change.ExplainPod(oldest.Namespace, oldest.Name)
		}
	}
	autoscaled := slices.DeleteFunc(l.overview.AutoscaledPools(), func(name string) bool {
		return !slices.ContainsFunc(top.NodePools, func(row report.TopNodePool) bool { return row.Name == name })
	})
	switch {
	case len(autoscaled) == 0 || top.Account.AtLeast:
		return change.Plugin("top", "workloads").Flags("-A")
	case isNarrowed:
		return change.Plugin(append([]string{"plan"}, autoscaled...)...)
	}
	return change.Plugin("plan")
}
