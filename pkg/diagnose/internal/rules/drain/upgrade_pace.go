package drain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// This file has the pace, the window and the deadline of Karpenter's NodePools. The simulation itself takes one node at a time.

func (u Upgrade) pacesOf(fixer *scaledown.Fixer, byKarpenter map[string]bool) map[string]scaledown.Pace {
	paces := map[string]scaledown.Pace{}
	for _, node := range u.Nodes {
		name := PoolOf(node)
		pool := fixer.Cluster.Pools[name]
		if _, known := paces[name]; !known && pool != nil && byKarpenter[node.Name] {
			paces[name] = scaledown.DriftPaceOf(pool, fixer.PoolSizes[name], &fixer.Cluster, fixer.Known.Now)
		}
	}
	return paces
}

// drainsAtOnce reports whether the budgets let Karpenter drain all nodes of some pods together, before or after the fixes. Each NodePool
// has budgets of its own.
func (r *repairs) drainsAtOnce(pods []*corev1.Pod) bool {
	nodesByPool := map[string][]string{}
	for _, pod := range pods {
		host := facts.SchedulerView(r.Snap).Host(pod.Spec.NodeName)
		if host == nil {
			return false
		}
		pool := host.Node.Labels[karpenter.NodePoolLabel]
		nodesByPool[pool] = appendNew(nodesByPool[pool], host.Node.Name)
		if len(nodesByPool[pool]) > max(r.before.paces[pool].MostAtOnce, r.after.paces[pool].MostAtOnce) {
			return false
		}
	}
	return true
}

// deadlines returns the longest terminationGracePeriod among the NodeClaims of each NodePool.
func (r *repairs) deadlines() map[string]time.Duration {
	longest := map[string]time.Duration{}
	for _, node := range r.before.fixer.Cluster.Nodes {
		if claim := node.NodeClaim; claim != nil && claim.Spec.TerminationGracePeriod != nil {
			pool, _ := node.NodePool()
			longest[pool] = max(longest[pool], claim.Spec.TerminationGracePeriod.Duration)
		}
	}
	return longest
}

func (r *repairs) nodePools() (pools []report.UpgradeNodePool) {
	deadlines := r.deadlines()
	for _, name := range slices.Sorted(maps.Keys(r.before.paces)) {
		pace := r.before.paces[name]
		pools = append(pools, report.UpgradeNodePool{
			Name: name, AtOnce: pace.AtOnce, MostAtOnce: pace.MostAtOnce, Starts: metav1.NewTime(pace.Starts), Ends: metav1.NewTime(pace.Ends),
			TerminationGracePeriodSeconds: int64(deadlines[name].Seconds()),
		})
	}
	return pools
}

// stallingNode returns one of the NotReady nodes that use up the budgets of a NodePool, or "".
func (f *forecast) stallingNode() string {
	for _, name := range slices.Sorted(maps.Keys(f.paces)) {
		if pace := f.paces[name]; pace.IsStalled() {
			return pace.NotReady[0]
		}
	}
	return ""
}

// paceFigures has a row for the NodePools of each pace. Those that wait for a node or a window come first, and then the fastest.
func (r *repairs) paceFigures() (figures []report.Figure) {
	paces := r.before.paces
	names := slices.SortedFunc(maps.Keys(paces), func(left, right string) int {
		if isStalled := paces[left].IsStalled(); isStalled != paces[right].IsStalled() {
			if isStalled {
				return -1
			}
			return 1
		}
		return cmp.Or(paces[right].Starts.Compare(paces[left].Starts), paces[right].MostAtOnce-paces[left].MostAtOnce, cmp.Compare(left, right))
	})
	deadlines := r.deadlines()
	var texts []string
	pools := map[string][]string{}
	for _, name := range names {
		if paces[name].AtOnce == 0 { // the table has it
			continue
		}
		text := scaledown.PaceText(r.Cluster, paces[name])
		if deadlines[name] > 0 {
			text += "; each waits up to " + check.FormatDuration(deadlines[name]) + " for its pods (terminationGracePeriod)"
		}
		texts = appendNew(texts, text)
		pools[text] = append(pools[text], name)
	}
	for _, text := range texts {
		figures = append(figures, report.Figure{Kind: report.FigureNote, Name: "budget", Label: screen.Budget, Text: "nodes of " + screen.FirstNames(pools[text]) + ": " + text})
	}
	return figures
}
