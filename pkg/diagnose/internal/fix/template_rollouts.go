package fix

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// CheckRollouts asks whether each rollout of a fix can finish, unless [CheckChange] has done that. It is for the edits of a template that
// size no pod, such as those of scale-down. A known obstacle adds a change of the strategy, or else takes the edit's command away.
func CheckRollouts(s *snapshot.Snapshot, r check.Remedy) check.Remedy {
	if s == nil || r.RolloutChecked {
		return r
	}
	r.RolloutChecked = true
	checked := map[change.Object]bool{}
	edits := r.Steps.Edits()
	for _, edit := range edits {
		if checked[edit.Object] || !edit.RollsOut() {
			continue
		}
		checked[edit.Object] = true
		r, _ = checkRolloutAfter(s, edit.Object, edits, r)
	}
	return r
}

// CheckRollout is [CheckRollouts] for a fix of one workload. It also returns the known obstacle, or nil.
func CheckRollout(s *snapshot.Snapshot, o change.Object, r check.Remedy) (check.Remedy, *rollout.Obstacle) {
	r.RolloutChecked = true
	edits := r.Steps.Edits()
	if !slices.ContainsFunc(edits, change.Edit.RollsOut) {
		return r, nil
	}
	return checkRolloutAfter(s, o, edits, r)
}

func checkRolloutAfter(s *snapshot.Snapshot, o change.Object, edits []change.Edit, r check.Remedy) (check.Remedy, *rollout.Obstacle) {
	pod := scheduledReplica(s, o)
	if pod == nil {
		return r, nil
	}
	obstacle := obstacleAfter(pod, o, edits)
	return withObstacleHandled(r, o, pod, obstacle), obstacle
}

// checkRollback is [CheckRollouts] for a rollback, whose command may not show its edits. While a pod of the earlier revision runs, the
// rollout has not got far, and the rollback keeps that pod.
func checkRollback(pod *facts.Pod, w *facts.Workload, edits []change.Edit, r check.Remedy) check.Remedy {
	r.RolloutChecked = true
	isEarlier := func(other *corev1.Pod) bool { return facts.RevisionHash(other) != facts.RevisionHash(pod.Object) }
	if pod.Node.Object == nil || slices.ContainsFunc(facts.ReplicasOf(pod), isEarlier) {
		return r
	}
	obstacle := obstacleAfter(pod, w.Object, edits)
	if obstacle != nil && obstacle.OfSurge {
		r = withOldPodsFirst(r, 0, r.Steps, w, obstacle)
	} else if obstacle != nil {
		if obstacle.StopsReplacement() {
			r.Steps = r.Steps.Manual()
		}
		r = withHangWarning(r, w.Title(), obstacle)
	}
	return r
}

// scheduledReplica returns a pod of the workload that occupies a node, or nil.
func scheduledReplica(s *snapshot.Snapshot, o change.Object) *facts.Pod {
	for _, pod := range s.Replicas(workload.Subject{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}) {
		if node, err := s.NodeNamed(pod.Spec.NodeName); err == nil && node != nil && facts.IsActivePod(pod) {
			return facts.NewPodWithoutCgroups(&facts.Node{Snap: s, Object: node}, pod)
		}
	}
	return nil
}

// obstacleAfter returns the known obstacle of the rollout that the edits of workload o start, or nil.
func obstacleAfter(pod *facts.Pod, o change.Object, edits []change.Edit) *rollout.Obstacle {
	needsPlacement := !supply.GrowthFor(pod).TakesAny(pod.Object)
	isManaged := rollout.MayBePinned(pod.Object) && rollout.ReadKubelets(pod.Snap).Manages(pod.Object)
	quotas, _ := pod.Snap.ResourceQuotas()
	quotas = inNamespace(quotas, o.Namespace)
	if !needsPlacement && !isManaged && len(quotas) == 0 {
		return nil
	}
	owner := facts.WorkloadOf(pod)
	next, applies := editedPod(pod.Object, o, edits)
	if owner == nil || !applies || !ReachesPods(owner, edits) {
		return nil
	}
	next.Status.QOSClass = alloc.QOSClass(next, pod.Rules)
	strategy := rollout.StrategyFor(pod)
	obstacles := []*rollout.Obstacle{strategy.QuotaObstacle(pod.Object, next, quotas)}
	question := rollout.Rollout{
		Strategy: strategy, Old: facts.ReplicasOf(pod), New: next, NewRevision: true,
		Pinned: podfit.IsDaemon(next), Growth: supply.GrowthFor(pod),
	}
	if needsPlacement || isManaged { // a quota alone needs no copy of the nodes
		question.Cluster = facts.TrialCluster(pod)
	}
	if needsPlacement {
		obstacles = append(obstacles, question.Check().Obstacle())
	}
	if isManaged {
		obstacles = append(obstacles, question.AskKubelets(rollout.ReadKubelets(pod.Snap)).Obstacle)
	}
	obstacle := rollout.FirstKnown(obstacles...)
	if obstacle == nil || !obstacle.OfSurge {
		return obstacle
	}
	return cmp.Or(rollout.FailingTemplate(pod), obstacle)
}

// editedPod returns a pod of workload o with the edits of its template. It returns false if one does not apply to a pod.
func editedPod(pod *corev1.Pod, o change.Object, edits []change.Edit) (*corev1.Pod, bool) {
	template := corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}
	for _, edit := range edits {
		if edit.Object != o || !edit.RollsOut() {
			continue
		}
		edited, err := edit.Template(template)
		if err != nil {
			return nil, false
		}
		template = edited
	}
	return &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}, true
}

// withObstacleHandled returns r with what an obstacle to the rollout of workload o requires. obstacle may be nil.
func withObstacleHandled(r check.Remedy, o change.Object, pod *facts.Pod, obstacle *rollout.Obstacle) check.Remedy {
	if obstacle == nil {
		return r
	}
	owner := facts.WorkloadOf(pod)
	startsRollout := func(step change.Step) bool {
		return slices.ContainsFunc(step.Edits, func(edit change.Edit) bool { return edit.Object == o && edit.RollsOut() })
	}
	r.Steps = slices.Clone(r.Steps)
	if obstacle.OfSurge {
		first := slices.IndexFunc(r.Steps, startsRollout)
		r = withOldPodsFirst(r, first, r.Steps[first:first+1], owner, obstacle)
		if rollout.StrategyOf(owner).Desired == 1 {
			r.Risk = report.Downtime
		}
		return r
	}
	for i := range r.Steps {
		if startsRollout(r.Steps[i]) && obstacle.StopsReplacement() {
			r.Steps[i].Pipeline = nil
		}
	}
	return withHangWarning(r, owner.Title(), obstacle)
}
