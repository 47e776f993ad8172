package karpenter

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// WaitingRows returns the rows about the Pending pods that wait for the named NodePool, whatever their obstacle, and one of those pods that
// has a known obstacle, or nil. It leaves out the pods that lead names already, and those whose template has been replaced.
func (c *Cluster) WaitingRows(name string, lead check.Finding) (rows []report.Figure, held *corev1.Pod) {
	p := c.poolOf(c.Karpenter.Pools[name])
	named := map[*corev1.Pod]bool{}
	for _, pod := range p.podsNamedBy(lead) {
		named[pod] = true
	}
	noNode := &facts.Node{Snap: p.Snap, At: p.Cluster.At}
	waiting := slices.DeleteFunc(slices.Clone(p.waitingPods()), func(pod *corev1.Pod) bool {
		return named[pod] || rollout.SuccessionOf(facts.NewPodWithoutCgroups(noNode, pod)) != nil
	})
	if i := slices.IndexFunc(waiting, func(pod *corev1.Pod) bool { return !p.fitOf(pod).OK() }); i >= 0 {
		held = waiting[i]
	}
	return p.waitingRows(waiting, true), held
}

func (p *Pool) podsNamedBy(f check.Finding) []*corev1.Pod {
	switch {
	case f.Code == report.NodePoolLimitReached && f.Reason == scaledown.ReasonPodsPending:
		return p.limitHold().Pods
	case f.Code == report.StaticNodePool:
		return p.eligiblePods()
	}
	return nil
}

// eligiblePods returns the waiting pods that the pool's labels and taints allow.
func (p *Pool) eligiblePods() []*corev1.Pod {
	return slices.DeleteFunc(slices.Clone(p.waitingPods()), func(pod *corev1.Pod) bool {
		fit := p.fitOf(pod)
		return !fit.IsEligible() || !fit.Suits()
	})
}

func (p *Pool) fitOf(pod *corev1.Pod) supply.Fit {
	fit, _ := supply.WaitOf(p.Snap, pod, p.Cluster.At).FitOf(p.Object.Name)
	return fit
}

// waitingPods returns the Pending pods that are meant for the pool.
func (p *Pool) waitingPods() []*corev1.Pod {
	type key struct {
		pool string
		at   time.Time
	}
	name := p.Object.Name
	at := p.Cluster.At
	return p.Snap.Derived(key{name, at}, func() []*corev1.Pod {
		return slices.DeleteFunc(supply.PodsWaitingFor(p.Snap, name, at), func(pod *corev1.Pod) bool {
			wait := supply.WaitOf(p.Snap, pod, at)
			fit, _ := wait.FitOf(name)
			closest := wait.Fits[0]
			if closest.Pool.Name == name {
				return !fit.Suits() && len(p.NodeGroups()) > 0 // it may be meant for a node group
			}
			return !fit.Suits() || (closest.OK() && !fit.OK())
		})
	})
}

// waitingRows returns a row that names the workloads of some waiting pods. withObstacles adds what stops the pool for them: in that row if
// they share it, and else in a row of -o wide for each workload.
func (p *Pool) waitingRows(waiting []*corev1.Pod, withObstacles bool) []report.Figure {
	if len(waiting) == 0 {
		return nil
	}
	text := check.Plural(len(waiting), "Pending pod") + " of " + workloads(waiting) + check.Verb(len(waiting), " waits", " wait") + " for the NodePool"
	rows := []report.Figure{{Name: "pending", Label: screen.Pods, Text: text}}
	obstacles := map[string]bool{}
	named := map[string]bool{}
	for _, pod := range waiting {
		obstacle := p.obstacleClause(pod)
		obstacles[obstacle] = true
		if name := scaledown.WorkloadName(pod); !named[name] {
			named[name] = true
			rows = append(rows, report.Figure{Name: "waiting", Label: screen.Pods, Text: name + " waits for the NodePool" + obstacle, Wide: true})
		}
	}
	if len(obstacles) == 1 && withObstacles {
		rows[0].Text += p.obstacleClause(waiting[0])
	}
	if len(named) == 1 && len(obstacles) == 1 {
		return rows[:1]
	}
	return rows
}

// obstacleClause says what stops the pool for a pod, as a clause that follows "the NodePool". It is empty if nothing is known.
func (p *Pool) obstacleClause(pod *corev1.Pod) string {
	fit := p.fitOf(pod)
	if fit.OK() {
		return ""
	}
	return ", which " + check.Clip(diagnosis.PoolCauseOf(fit, pod).Headline)
}
