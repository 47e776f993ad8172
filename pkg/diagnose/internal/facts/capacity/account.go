package capacity

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
)

// OfNode returns the account of a node with its pods. Without all pods, the remainder is unknown.
func OfNode(node *corev1.Node, pods *Sum, hasAllPods bool) report.Account {
	account := report.Account{Nodes: 1, PodCounts: pods.PodCounts, Resources: map[string]report.ResourceAccount{}}
	account.AtLeast = account.AtLeast || !hasAllPods
	names := slices.AppendSeq(slices.Concat(resourceNames(node.Status.Capacity), resourceNames(node.Status.Allocatable)), maps.Keys(pods.totals))
	slices.Sort(names)
	open := opennessOf(node, pods)
	for _, name := range slices.Compact(names) {
		if _, reported := node.Status.Allocatable[name]; !reported && name == corev1.ResourcePods {
			continue
		}
		own := report.ResourceAccount{Allocatable: amountIn(node.Status.Allocatable, name), PodTotals: pods.Of(name)}
		own.Capacity = max(own.Allocatable, amountIn(node.Status.Capacity, name))
		own.Reserved = own.Capacity - own.Allocatable
		own.Overbooked = max(0, own.Requested-own.Allocatable)
		if !account.AtLeast {
			setRemainder(&own, whyStranded(node, pods, name))
			own.Room = roomOf(own, open)
		}
		account.Resources[string(name)] = own
	}
	return account
}

func setRemainder(account *report.ResourceAccount, reason report.StrandedReason) {
	remainder := max(0, account.Allocatable-account.Requested)
	if reason != "" && remainder > 0 {
		account.StrandedNodes = map[report.StrandedReason]int{reason: 1}
	} else {
		account.MostFree = remainder
	}
	account.Free = new(account.MostFree)
	account.Stranded = new(remainder - account.MostFree)
}

// whyStranded returns why new pods can hardly use what is left of a resource on a node, or "".
func whyStranded(node *corev1.Node, pods *Sum, name corev1.ResourceName) report.StrandedReason {
	isFull := func(other corev1.ResourceName, share float64) bool {
		allocatable := amountIn(node.Status.Allocatable, other)
		return other != name && allocatable > 0 && float64(pods.Of(other).Requested)/float64(allocatable) >= share
	}
	isNotReady := func(condition corev1.NodeCondition) bool {
		return condition.Type == corev1.NodeReady && condition.Status != corev1.ConditionTrue
	}
	switch {
	case slices.ContainsFunc(node.Status.Conditions, isNotReady):
		return report.StrandedNotReady
	case node.Spec.Unschedulable:
		return report.StrandedCordoned
	case isFull(corev1.ResourcePods, 1):
		return report.StrandedByPods
	case isFull(corev1.ResourceCPU, report.FullShare):
		return report.StrandedByCPU
	case isFull(corev1.ResourceMemory, report.FullShare):
		return report.StrandedByMemory
	}
	return ""
}

// Total adds up accounts. If one of them lacks pods, the remainder of the total is unknown.
func Total(accounts []report.Account) report.Account {
	total := report.Account{Resources: map[string]report.ResourceAccount{},
		AtLeast: slices.ContainsFunc(accounts, func(account report.Account) bool { return account.AtLeast })}
	for _, account := range accounts {
		total.Nodes += account.Nodes
		total.Pods += account.Pods
		total.MeasuredPods += account.MeasuredPods
		for name, part := range account.Resources {
			sum := total.Resources[name]
			add(&sum.Capacity, part.Capacity)
			add(&sum.Reserved, part.Reserved)
			add(&sum.Allocatable, part.Allocatable)
			add(&sum.Overbooked, part.Overbooked)
			addTotals(&sum.PodTotals, part.PodTotals)
			if !total.AtLeast {
				addRemainder(&sum, part)
			}
			total.Resources[name] = sum
		}
	}
	return total
}

func addRemainder(sum *report.ResourceAccount, part report.ResourceAccount) {
	if sum.Free == nil {
		sum.Free = new(int64)
		sum.Stranded = new(int64)
		sum.Room = &report.Room{}
		sum.StrandedNodes = map[report.StrandedReason]int{}
	}
	add(sum.Free, *part.Free)
	add(sum.Stranded, *part.Stranded)
	addRoom(sum.Room, *part.Room)
	sum.MostFree = max(sum.MostFree, part.MostFree)
	for reason, nodes := range part.StrandedNodes {
		sum.StrandedNodes[reason] += nodes
	}
}

// IsReported reports whether a Node has the CPU or memory that an account starts from.
func IsReported(node *corev1.Node) bool {
	return node != nil && (amountIn(node.Status.Allocatable, corev1.ResourceCPU) > 0 || amountIn(node.Status.Allocatable, corev1.ResourceMemory) > 0)
}

// Use returns the allocatable, requested and measured CPU and memory of a node, which may be nil. The measurement is from the Metrics API.
func Use(s *snapshot.Snapshot, node *corev1.Node, pods []*corev1.Pod) (cpu, memory report.NodeUse) {
	if node == nil {
		return cpu, memory
	}
	usage, _ := facts.NodeMetricsOf(s, node.Name)
	sum := SumOf(pods)
	useOf := func(name corev1.ResourceName) report.NodeUse {
		use := report.NodeUse{Allocatable: amountIn(node.Status.Allocatable, name), Requested: sum.Of(name).Requested}
		if _, measured := usage[name]; measured {
			use.Used = new(amountIn(usage, name))
		}
		return use
	}
	return useOf(corev1.ResourceCPU), useOf(corev1.ResourceMemory)
}

// HasAllPodsOf reports whether a snapshot has every pod of the cluster, or of one of the scopes.
func HasAllPodsOf(s *snapshot.Snapshot, scopes ...podscope.Scope) bool {
	record, _ := s.File(podscope.File)
	return s.Partial("cluster/pods.json") == nil || slices.ContainsFunc(scopes, podscope.Decode(record).Has)
}
