// Package turnover counts how often an autoscaler replaces the nodes of a NodePool or a node group, and decides whether that is high. Rules, and the
// search of plan, ask it before they offer a fix that adds evictions.
package turnover

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Reasons for the removal of a node.
const (
	Underutilized = trace.Underutilized
	Empty         = trace.Empty
	Drifted       = trace.Drifted
	Expired       = trace.Expired
	Interrupted   = trace.Interrupted
	Unhealthy     = trace.Unhealthy
	Deleted       = trace.Deleted
	ScaleDown     = trace.ScaleDown
)

// Forceful reports whether a node removal for this reason ignores disruption budgets and does not wait for a replacement node.
func Forceful(reason report.Reason) bool {
	return slices.Contains([]report.Reason{Expired, Interrupted, Unhealthy, Deleted}, reason)
}

// Sources of the counts.
const (
	FromEvents  = "events"
	FromHistory = "history"
)

const (
	day = 24 * time.Hour
	// dailyThreshold is in replacements per node and day. A daily scale-down or a rollout replaces each node only once.
	dailyThreshold = float64(day) / float64(disruption.ShortExpiry)
	// hourlyThreshold is a quarter of the pool in an hour. It is higher because events are a small sample.
	hourlyThreshold = 6.0
	// MinLoops is how often a node removal must be followed by a replacement before that counts as a pattern.
	MinLoops = 3
)

// Input is the part of a cluster that turnover is read from.
type Input struct {
	Snap  *snapshot.Snapshot
	At    time.Time
	Pools map[string]*karpenter.NodePool
	Nodes []*disruption.Node
	// Pods include those that have no node.
	Pods []corev1.Pod
	// History is nil without --since.
	History *prometheus.Karpenter
}

// Pool is the turnover of one NodePool.
type Pool struct {
	report.Turnover
	// Size is the largest number of nodes in the time range, as far as it is known, and Replaced what PerDay counts.
	Size, Replaced int
	// ByExpiry says that PerDay follows from expireAfter and not from the counts.
	ByExpiry bool
	// AllLaunchesKnown is set if every launch is counted. Otherwise only the launches of the remaining nodes are known.
	AllLaunchesKnown bool
	// Relaunched counts the loops in which a new node followed a removal, and Type is the instance type of all recent nodes, if they have one.
	Relaunched int
	Type       string
	// LongestGap is the longest time from a removal to the launch that followed it. ShortestLife is the least age at which a node of
	// the loops was removed.
	LongestGap, ShortestLife time.Duration
	// LastLoop is the latest removal of an unneeded node that a launch followed.
	LastLoop time.Time
	// Metric is what a node group's history is counted from. UncountedReason says why that history, although read, gives no counts.
	Metric, UncountedReason string
	// Interruptions are the reasons in Karpenter's metrics that count as Interrupted.
	Interruptions []string
	// Recent are the disruptions that events and NodeClaims show, the oldest first.
	Recent []Disruption
	// LaunchReasons has the reason of the disruption that each NodeClaim was launched for, if any.
	LaunchReasons map[string]report.Reason
	// OtherLabels are the reasons in Karpenter's metrics that are not known, and count as Deleted.
	OtherLabels []string
	// Replacements is what Karpenter's metrics show of the removals that count as turnover, and MainReason is their most frequent one.
	Replacements report.Episode
	MainReason   report.Reason
	// Stockouts counts the launches that failed for lack of capacity.
	Stockouts int
	// MeanNodesSaved is the mean number of nodes that consolidation saved between a removal and the next launch.
	MeanNodesSaved float64
	// Drained counts the pods that history shows as evicted in all NodePools.
	Drained int
	// LongRunningWorkloads are the Deployments and StatefulSets on nodes with a short expireAfter. NextToExpire is the first of those nodes
	// to expire.
	LongRunningWorkloads []report.Subject
	NextToExpire         *disruption.Node
	// Removals are the latest events of the main reason.
	Removals []report.Evidence
	// Evictions are sorted by time.
	Evictions []Eviction
	// Emptier is what emptied most of the nodes that were removed as unneeded, unless that was a pause of their load.
	Emptier *Emptier
	// displaced are the services that a forceful removal has left without a running pod.
	displaced []report.Subject
}

// Disruption is the removal of a NodeClaim, or of a node of a node group.
type Disruption struct {
	NodeClaim string
	// Gone is set if the NodeClaim no longer exists. Node is then its node, if events name it.
	Gone     bool
	Node     string
	Drift    string
	At       time.Time
	Reason   report.Reason
	Evidence report.Evidence
}

// Window returns the length of the time range over which turnover was counted.
func (p *Pool) Window() time.Duration { return p.Until.Sub(p.From.Time) }

// ActiveTime returns the part of the window since the first removal, because a loop may be younger than the oldest events.
func (p *Pool) ActiveTime() time.Duration {
	if p.Source != FromEvents || len(p.Recent) == 0 {
		return p.Window()
	}
	return max(p.Until.Sub(p.Recent[0].At), time.Minute)
}

// Read returns the turnover of each NodePool.
func Read(in Input) map[string]*Pool {
	out := map[string]*Pool{}
	lifecycles := map[string][]*nodeLifecycle{}
	var removed []*nodeLifecycle
	for _, l := range readLifecycles(in) {
		lifecycles[l.pool] = append(lifecycles[l.pool], l)
		if !l.removed.IsZero() {
			removed = append(removed, l)
		}
	}
	slices.SortStableFunc(removed, func(left, right *nodeLifecycle) int { return left.removed.Compare(right.removed) })
	for name := range in.Pools {
		out[name] = &Pool{NodePool: name}
	}
	log := removals.Read(in.Snap, in.At)
	addEvictions(in, log, out, removed)
	for name, pool := range in.Pools {
		p := out[name]
		p.findExpiringWorkloads(pool, lifecycles[name])
		p.countEvents(lifecycles[name], in.At)
		p.nameRemovedNodes(log)
		p.findEmptier(log, lifecycles[name])
		p.findSurges(log, lifecycles[name])
		if in.History != nil {
			p.countHistory(in.History)
		}
		p.checkExpiryRate(pool, in.At)
	}
	return out
}

func (p *Pool) nameRemovedNodes(log *removals.Log) {
	nodes := log.NodesOfClaims(p.NodePool)
	for i := range p.Recent {
		p.Recent[i].Node = nodes[p.Recent[i].NodeClaim]
	}
}

// countsAsTurnover reports whether removals for a reason count toward high turnover. A short expireAfter is deliberate on nodes that run
// only Jobs.
func (p *Pool) countsAsTurnover(reason report.Reason) bool {
	return reason != Empty && (reason != Expired || len(p.LongRunningWorkloads) > 0)
}

// markHighIfAtLeast marks turnover as high for the reason if there were at least minPerDay replacements per node and day.
func (p *Pool) markHighIfAtLeast(reason report.Reason, replaced int, minPerDay float64) {
	perDay := float64(replaced) / float64(max(p.Size, 1)) * float64(day) / float64(p.Window())
	if perDay >= minPerDay {
		p.High = true
		p.Reason = reason
		p.Replaced = replaced
		p.PerDay = roundToTenth(perDay)
		p.Threshold = minPerDay
	}
}

func roundToTenth(v float64) float64 { return math.Round(v*10) / 10 }

func (p *Pool) setRange(source string, from, until time.Time) {
	p.Source = source
	p.From = metav1.NewTime(from)
	p.Until = metav1.NewTime(until)
}

// ReasonsByFrequency returns the keys of counts, the most frequent first.
func ReasonsByFrequency(counts map[report.Reason]int) []report.Reason {
	return slices.SortedFunc(maps.Keys(counts), func(left, right report.Reason) int {
		return cmp.Or(counts[right]-counts[left], cmp.Compare(left, right))
	})
}

// isLongRunningKind reports whether kind is Deployment, StatefulSet or ReplicaSet.
func isLongRunningKind(kind string) bool {
	return slices.Contains([]string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.ReplicaSet.Kind}, kind)
}

// findExpiringWorkloads sets p.LongRunningWorkloads to the long-running workloads on nodes with a short expireAfter, and p.NextToExpire to
// the first of those nodes to expire. Workloads that a forceful removal left without a pod count too, if the pool's expireAfter is short.
func (p *Pool) findExpiringWorkloads(pool *karpenter.NodePool, lifecycles []*nodeLifecycle) {
	var next time.Time
	seen := map[report.Subject]bool{}
	if disruption.ExpiresSoon(pool.Spec.Template.Spec) {
		for _, service := range p.displaced {
			seen[service] = true
		}
	}
	for _, l := range lifecycles {
		if l.node == nil || !disruption.ExpiresSoon(l.node.NodeClaim.Spec) {
			continue
		}
		for _, pod := range l.node.Pods {
			ref, _ := workload.Of(&pod.ObjectMeta)
			if !isLongRunningKind(ref.Kind.Kind) || !disruption.IsReschedulable(pod) {
				continue
			}
			seen[report.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}] = true
			if at, _ := disruption.ExpiresAt(l.node.NodeClaim); l.removed.IsZero() && (p.NextToExpire == nil || at.Before(next)) {
				p.NextToExpire = l.node
				next = at
			}
		}
	}
	p.LongRunningWorkloads = slices.SortedFunc(maps.Keys(seen), compareSubjects)
}

func compareSubjects(left, right report.Subject) int {
	return cmp.Or(cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name), cmp.Compare(left.Kind, right.Kind))
}

// checkExpiryRate marks turnover as high if a short expireAfter keeps evicting long-running workloads. It needs no events, which are gone
// long before the next node expires. The pool must be old enough for a replacement to have expired too.
func (p *Pool) checkExpiryRate(pool *karpenter.NodePool, at time.Time) {
	spec := pool.Spec.Template.Spec
	expiredTwice := !pool.CreationTimestamp.IsZero() && at.Sub(pool.CreationTimestamp.Time) >= 2*spec.ExpireAfter.Duration
	if !disruption.ExpiresSoon(spec) || len(p.LongRunningWorkloads) == 0 || !expiredTwice {
		return
	}
	// If turnover is already high for another reason, expiration replaces that reason only if its rate is higher.
	otherCause := p.High && p.Reason != Expired && p.Reason != Deleted
	if perDay := roundToTenth(float64(day) / float64(spec.ExpireAfter.Duration)); !otherCause || perDay > p.PerDay {
		p.High = true
		p.ByExpiry = true
		p.Reason = Expired
		p.PerDay = perDay
		p.Threshold = dailyThreshold
	}
}

// addEvictions assigns each of Karpenter's pod evictions to its NodePool in pools, and counts them by workload.
func addEvictions(in Input, log *removals.Log, pools map[string]*Pool, removed []*nodeLifecycle) {
	evictions := evictionsIn(log)
	if len(evictions) == 0 {
		return
	}
	poolsByWorkload, hasPodOnNode := locateWorkloads(in.Nodes, log)
	counts := map[*Pool]map[report.Subject]int{}
	for _, e := range evictions {
		subject := e.workload
		p := pools[inferEvictionPool(e, poolsByWorkload[subject], removed)]
		if p == nil || subject.Kind == workload.DaemonSet.Kind {
			continue
		}
		if counts[p] == nil {
			counts[p] = map[report.Subject]int{}
		}
		if e.Reason == Deleted && isLongRunningKind(subject.Kind) && !hasPodOnNode[subject] {
			p.displaced = append(p.displaced, subject)
		}
		counts[p][subject]++
		p.Pods++
		p.Evictions = append(p.Evictions, e)
	}
	for p, byWorkload := range counts {
		for subject, pods := range byWorkload {
			p.Workloads = append(p.Workloads, report.TurnoverWorkload{Subject: subject, Pods: pods})
		}
		slices.SortFunc(p.Workloads, func(left, right report.TurnoverWorkload) int {
			return cmp.Or(right.Pods-left.Pods, compareSubjects(left.Subject, right.Subject))
		})
	}
}

// locateWorkloads returns the NodePools in which each workload has pods, and whether it has a reschedulable pod on any node.
func locateWorkloads(nodes []*disruption.Node, log *removals.Log) (pools map[report.Subject][]string, hasPodOnNode map[report.Subject]bool) {
	pools = map[report.Subject][]string{}
	hasPodOnNode = map[report.Subject]bool{}
	for _, n := range nodes {
		pool, _ := n.NodePool()
		for _, pod := range n.Pods {
			subject := log.WorkloadOf(pod)
			hasPodOnNode[subject] = hasPodOnNode[subject] || disruption.IsReschedulable(pod)
			if pool != "" && !slices.Contains(pools[subject], pool) {
				pools[subject] = append(pools[subject], pool)
			}
		}
	}
	return pools, hasPodOnNode
}
