package scaledown

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Guard derives the harm of a fix from its edits, so that no rule has to remember it.
type Guard struct {
	// Accepts reports whether the user has decided that a workload may be lost. It may be nil.
	Accepts func(workload.Subject) bool
	// DeletesMachine reports whether a node's disks are deleted after its drain, as in an upgrade. It may be nil.
	DeletesMachine func(*corev1.Node) bool

	snap  *snapshot.Snapshot
	state *guardState
}

type guardState struct {
	// lock is needed because the questions about all pods of a snapshot share one cluster.
	lock sync.Mutex
	// before is the cluster without the fix.
	before func() *Overlay
	// exposed caches by the edits, because many findings have the same fix.
	exposed map[string]PodsAtRisk
}

// Guard returns the guard of the fixes that apply to o. o must not change afterwards.
func (o *Overlay) Guard() Guard {
	return newGuard(o.origin.Snap, func() *Overlay { return o })
}

type guardKey struct{}

// GuardOf returns the guard for a question that has not read the autoscalers. It reads them only if a fix concerns them.
func GuardOf(s *snapshot.Snapshot) Guard {
	return s.Derived(guardKey{}, func() Guard {
		return newGuard(s, sync.OnceValue(func() *Overlay {
			now, _ := s.Now()
			return BaseOverlay(Read(s, now, &gap.Log{}, Options{}))
		}))
	})
}

// CanLosePods reports whether removing some node of the cluster would lose a pod or its data.
func CanLosePods(s *snapshot.Snapshot) bool { return len(lossesByNode(s)) > 0 }

func newGuard(s *snapshot.Snapshot, before func() *Overlay) Guard {
	return Guard{snap: s, state: &guardState{before: before, exposed: map[string]PodsAtRisk{}}}
}

// AtRisk returns the running pods, and the local volumes, that a fix can lose. subject is what its finding is about, and freed are the nodes
// that a forecast removes only with the fix. Both may be empty.
func (g Guard) AtRisk(subject report.Subject, r check.Remedy, freed []string) PodsAtRisk {
	edits := r.Steps.Edits()
	risks := slices.Concat(AtRiskOf(Replaced, fix.Replaced(g.snap, subject, r)), AtRiskOf(Deleted, fix.Deleted(g.snap, edits)))
	if makesRoom(freed, r.Risk) || slices.ContainsFunc(edits, concernsEvictions) {
		risks = append(risks, g.exposedBy(edits, freed, r.Risk)...)
	}
	return slices.DeleteFunc(risks, func(risk PodAtRisk) bool { return g.Accepts != nil && g.Accepts(risk.Workload) })
}

// makesRoom reports whether a fix can make a node unneeded. Lower requests can, even if a blocker keeps that node for now.
func makesRoom(freed []string, risk report.Risk) bool {
	return len(freed) > 0 || risk == report.LowerRequests
}

// concernsEvictions reports whether an edit can change what an autoscaler or a drain may evict.
func concernsEvictions(e change.Edit) bool {
	if slices.Contains([]string{"NodePool", "PodDisruptionBudget", hpaKind}, e.Kind) || SetsReplicas(e) || fix.AppendedArgument(e) != "" {
		return true
	}
	return e.Type != change.TypeCreate && slices.ContainsFunc([]string{"annotations", "labels"}, e.Reaches)
}

// exposedBy compares the cluster without and with the edits. Only a fix for scale-down, which has a risk, is worth a simulation of single nodes.
func (g Guard) exposedBy(edits []change.Edit, freed []string, risk report.Risk) PodsAtRisk {
	if len(lossesByNode(g.snap)) == 0 {
		return nil
	}
	var key strings.Builder
	for _, edit := range edits {
		fmt.Fprintln(&key, edit.Object, edit.Type, string(edit.Patch))
	}
	fmt.Fprintln(&key, freed, risk, g.DeletesMachine != nil)

	g.state.lock.Lock()
	defer g.state.lock.Unlock()
	risks, isKnown := g.state.exposed[key.String()]
	if !isKnown {
		comparison := compareEdits(g.state.before(), edits, freed, risk)
		comparison.DeletesMachine = g.DeletesMachine
		risks = comparison.Exposed()
		g.state.exposed[key.String()] = risks
	}
	return risks
}

// compareEdits returns the comparison of a cluster with a copy that has the edits.
func compareEdits(before *Overlay, edits []change.Edit, freed []string, risk report.Risk) Comparison {
	c := Comparison{Before: before, Freed: freed, driftedPools: map[string]bool{}}
	edits = slices.DeleteFunc(slices.Clone(edits), func(e change.Edit) bool {
		isInPlace := e.Type == change.TypeDelete || e.Type == change.TypeCreate || e.Subresource == "resize"
		return isInPlace && e.Kind != "PodDisruptionBudget"
	})
	for _, edit := range edits {
		changesAutoscaler := edit.Kind == "NodePool" || before.origin.isAutoscaler(edit.Object)
		changesPlacement := makesRoom(freed, risk) && edit.RollsOut() && edit.Type != change.TypeMerge
		c.Reschedules = c.Reschedules || (risk != "" && changesAutoscaler) || changesPlacement
		if edit.Kind == "NodePool" && edit.Reaches("template") && !edit.Reaches("requirements") {
			c.driftedPools[edit.Name] = true
		}
	}
	if nodes, isNarrow := nodesOfEdits(before, edits); isNarrow && !makesRoom(freed, risk) {
		c.Before = new(*before)
		c.Before.Cluster.Nodes = nodes
		c.Before.podsByNamespace = nil
	}
	after, err := c.Before.With(edits)
	if err != nil { // an edit of an object that was not read must not hide what the others do
		after = *c.Before
		for i := range edits {
			if next, err := after.With(edits[i : i+1]); err == nil {
				after = next
			}
		}
	}
	c.After = &after
	return c
}

// nodesOfEdits returns the nodes of the pods that some edits concern. It returns false if they can concern any node.
func nodesOfEdits(o *Overlay, edits []change.Edit) (nodes []*disruption.Node, isNarrow bool) {
	var pods []*corev1.Pod
	for _, edit := range edits {
		switch {
		case edit.Kind == "Pod":
			pods = append(pods, facts.FindNamed(o.origin.Snap.Pods, edit.Namespace, edit.Name))
		case edit.Kind == "PodDisruptionBudget" && o.PDB(edit.Namespace, edit.Name) != nil:
			pods = append(pods, o.Selected(o.PDB(edit.Namespace, edit.Name))...)
		case edit.APIVersion == "apps/v1" && !o.origin.isAutoscaler(edit.Object):
			pods = append(pods, o.origin.Snap.Replicas(workload.Subject{Kind: edit.Kind, Namespace: edit.Namespace, Name: edit.Name})...)
		default:
			return nil, false
		}
	}
	names := map[string]bool{}
	for _, pod := range pods {
		if pod != nil {
			names[pod.Spec.NodeName] = true
		}
	}
	for _, node := range o.Cluster.Nodes {
		if names[node.Name()] {
			nodes = append(nodes, node)
		}
	}
	return nodes, true
}

type lossesKey struct{}

// lossesByNode has the nodes with which something is lost.
func lossesByNode(s *snapshot.Snapshot) map[string][]drains.Loss {
	return s.Derived(lossesKey{}, func() map[string][]drains.Loss {
		byNode := map[string][]drains.Loss{}
		seen := map[string]bool{"": true}
		add := func(node string) {
			if seen[node] {
				return
			}
			seen[node] = true
			if losses := drains.Of(s).LossesOn(node); len(losses) > 0 {
				byNode[node] = losses
			}
		}
		nodes, _ := s.Nodes()
		for i := range nodes {
			add(nodes[i].Name)
		}
		pods, _ := s.Pods()
		for i := range pods {
			add(pods[i].Spec.NodeName)
		}
		return byNode
	})
}

// Retry simulates a fix after its protection. It returns the nodes that the steps then free, and false if the fix no longer helps.
type Retry func(protected change.Steps) (freed []string, helps bool)

// Secure returns a fix in a form that loses nothing, or else with its harm. That form first protects the pods that the fix would expose to
// an autoscaler. retry is nil if the fix has no forecast.
func (g Guard) Secure(subject report.Subject, r check.Remedy, freed []string, retry Retry) check.Remedy {
	const maxRounds = 3
	r.Guarded = true
	risks := g.AtRisk(subject, r, freed)
	var protected PodsAtRisk
	// With each protection, the autoscaler turns to other nodes.
	for left, round := risks, 0; round < maxRounds && r.AnyHarm() == "" && left.canBeProtected(subject); round++ {
		protected = append(protected, left.Harmful()...)
		safe := protected.protect(r)
		helps := true
		if retry != nil {
			freed, helps = retry(safe.Steps)
		}
		if !helps {
			break
		}
		left = g.AtRisk(subject, safe, freed)
		if len(left.Harmful()) == 0 {
			return left.addTo(safe)
		}
	}
	return risks.addTo(r)
}

// SecureAll is [Guard.Secure] for the fixes of a finding that have not been through it, without a forecast. If the first fix replaces a pod
// with data, a resize in place that was only an alternative takes its place.
func (g Guard) SecureAll(subject report.Subject, remedies []check.Remedy) []check.Remedy {
	remedies = slices.Clone(remedies) // findings can share them
	for i, r := range remedies {
		if !r.Guarded && !check.Failed(r) {
			remedies[i] = g.Secure(subject, r, nil, nil)
		}
	}
	resizes := func(r check.Remedy) bool { return r.AnyHarm() == "" && fix.Resizes(r) }
	if i := slices.IndexFunc(remedies, resizes); i > 0 && remedies[0].AnyHarm() == report.HarmDeletesData {
		remedies[i].Alternative = false
	}
	return remedies
}
