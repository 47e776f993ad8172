package drain

import (
	"bytes"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// obstacle is the effects on one subject that have one cause, and so one fix.
type obstacle struct {
	effects []drains.Effect
	cause   drains.Pod
	// fixes start with the chosen one. Those that did not help have been dropped.
	fixes []scaledown.FixOption
}

func (o *obstacle) subject() workload.Subject { return o.effects[0].Cause.Workload }

func (o *obstacle) hasCause(cause drains.Pod) bool {
	isOfVolume := func(pod drains.Pod) bool {
		return pod.Reason == drains.VolumeLost || (pod.Room != nil && pod.Room.IsTied)
	}
	if awaitsFailingPod := o.cause.Reason == drains.RevisionFails && cause.Reason == drains.NotCreated; awaitsFailingPod {
		return true
	}
	return (isOfVolume(o.cause) && isOfVolume(cause)) || (o.cause.Reason == cause.Reason && slices.Equal(pdbNames(o.cause.PDBs), pdbNames(cause.PDBs)))
}

// repairs are the fixes for all obstacles of an upgrade.
type repairs struct {
	Upgrade
	// after is before if no fix can be simulated.
	before, after *forecast
	obstacles     []*obstacle
	obstaclesOf   map[workload.Subject][]*obstacle
	spares        []report.NodesToAdd
	risks
}

func (u Upgrade) newRepairs(before *forecast) *repairs {
	r := &repairs{Upgrade: u, before: before, after: before, obstaclesOf: map[workload.Subject][]*obstacle{}}
	effects := before.where(u.standsInTheWay)
	isCertainHarm := func(effect drains.Effect) bool { return !effect.Possible && effect.Outcome != report.UpgradeUnknown }
	for _, effect := range movedToFront(effects, isCertainHarm) {
		found := r.obstacleLike(effect)
		if found == nil {
			found = &obstacle{cause: effect.Cause.Root()}
			found.fixes = r.fixesOf(found.cause)
			r.obstacles = append(r.obstacles, found)
			r.obstaclesOf[effect.Cause.Workload] = append(r.obstaclesOf[effect.Cause.Workload], found)
		}
		found.effects = append(found.effects, effect)
	}
	return r
}

// obstacleLike returns the obstacle with an effect's subject and cause, or nil.
func (r *repairs) obstacleLike(effect drains.Effect) *obstacle {
	for _, known := range r.obstaclesOf[effect.Cause.Workload] {
		if known.hasCause(effect.Cause.Root()) {
			return known
		}
	}
	return nil
}

func (r *repairs) fixesOf(cause drains.Pod) []scaledown.FixOption {
	if cause.Reason == drains.MachineMayBeDeleted {
		return advise("choose a strategy", r.askForStrategy())
	}
	if cause.Reason != budgetNeverAllows && cause.Reason != nodeDoNotDisrupt {
		return upgradeFixesFor(r.Cluster, cause)
	}
	if fixes := r.before.fixer.Options(r.before.blocks[cause.Workload]); len(fixes) > 0 {
		return fixes
	}
	return advise("check its budgets", check.Next("Find out why the budgets allow no disruption.", change.Plugin("budgets", cause.Workload.Name)))
}

// upgradeFixesFor prefers relaxing the budget of several replicas to adding one, which needs room at every node's turn.
func upgradeFixesFor(c *scaledown.Cluster, cause drains.Pod) []scaledown.FixOption {
	hasReplicas := len(cause.PDBs) == 1 && cause.PDBs[0].Status.ExpectedPods > 1
	return movedToFront(fixesFor(c, cause), func(fix scaledown.FixOption) bool { return hasReplicas && editsKind(fix, "PodDisruptionBudget") })
}

// try simulates the fixes together. Where room is still missing, it adds nodes, and where an edit does not help, it takes the next one.
func (r *repairs) try() error {
	const maxRounds = 6
	hasChanged := r.addSpares() || len(r.edits()) > 0
	for round := 1; hasChanged; round++ {
		overlay, err := scaledown.OverlayOf(r.Cluster).With(r.edits())
		if err != nil { // the fixes are then reported as not checked
			r.after = r.before
			return nil
		}
		r.after, err = r.forecast(r.requestAfterFixes(&overlay), &overlay)
		if err != nil {
			return err
		}
		hasChanged = round < maxRounds && (r.addSpares() || r.takeNextEdits())
	}
	return nil
}

// edits returns those of the chosen fixes. Workloads under one budget have the same.
func (r *repairs) edits() (edits []change.Edit) {
	for _, o := range r.obstacles {
		for _, edit := range o.fixes[0].Steps.Edits() {
			isSame := func(other change.Edit) bool {
				return other.Object == edit.Object && bytes.Equal(other.Patch, edit.Patch)
			}
			if !slices.ContainsFunc(edits, isSame) {
				edits = append(edits, edit)
			}
		}
	}
	return edits
}

func (r *repairs) requestAfterFixes(overlay *scaledown.Overlay) drains.UpgradeRequest {
	request := r.request()
	request.Edited = overlay.ForDrain()
	for _, o := range r.obstacles {
		request.Edited.Recount = append(request.Edited.Recount, staleAfterFix(o.cause)...)
	}
	for _, spare := range r.spares {
		request.Spares = append(request.Spares, slices.Repeat([]string{spare.Like}, spare.Count)...)
	}
	return request
}

// remains reports whether the cause of an obstacle is still there after the fixes.
func (r *repairs) remains(o *obstacle) bool {
	return slices.ContainsFunc(r.after.effects[o.subject()], func(effect drains.Effect) bool {
		return r.standsInTheWay(effect) && o.hasCause(effect.Cause.Root())
	})
}

func (r *repairs) takeNextEdits() (hasChanged bool) {
	for _, o := range r.obstacles {
		isBlocked := slices.ContainsFunc(r.after.effects[o.subject()], func(effect drains.Effect) bool {
			return effect.Outcome == report.UpgradeBlocked && len(effect.Cause.PDBs) > 0
		})
		// More replicas are of no use if they cannot run, but a relaxed budget has done its part once it allows an eviction.
		isUseless := r.remains(o) || (isBlocked && slices.ContainsFunc(o.fixes[0].Steps.Edits(), scaledown.SetsReplicas))
		if isUseless && len(o.fixes) > 1 && hasEdits(o.fixes[1]) {
			o.fixes = o.fixes[1:]
			hasChanged = true
		}
	}
	return hasChanged
}

// needsSpare reports whether a node that the user adds would remove a cause. Under an autoscaler, its limit has to be raised instead.
func needsSpare(cause drains.Pod) bool {
	return cause.Room != nil && cause.Room.Like != nil && cause.Room.FullPool == "" && cause.Room.FullGroup == ""
}

// spareFor returns the index of the added nodes that a pod can use, or -1.
func (r *repairs) spareFor(cause drains.Pod, spares []report.NodesToAdd) int {
	view := facts.SchedulerView(r.Snap)
	return slices.IndexFunc(spares, func(spare report.NodesToAdd) bool {
		node := supply.NewHostLike(r.Snap, view.Host(spare.Like), "a spare node").Node
		return podfit.IsNodeEligible(cause.Pod, node) && (!needsZone(cause) || spare.Zone == nodesLike(cause.Room.Like).Zone)
	})
}

func needsZone(cause drains.Pod) bool {
	spec := &cause.Pod.Spec
	repelsBeyondNode := slices.ContainsFunc(podfit.AntiAffinityTerms(cause.Pod), func(term podfit.Term) bool { return term.TopologyKey != corev1.LabelHostname })
	return repelsBeyondNode || len(podfit.ClaimNames(cause.Pod))+len(spec.TopologySpreadConstraints) > 0
}

// addSpares adds one node for all the pods without room that can share it, and reports whether it has added any.
func (r *repairs) addSpares() bool {
	var causes []drains.Pod
	for _, effect := range r.after.where(r.standsInTheWay) {
		if cause := effect.Cause.Root(); needsSpare(cause) {
			causes = append(causes, cause)
		}
	}
	var added []report.NodesToAdd
	for _, cause := range movedToFront(causes, needsZone) {
		if r.spareFor(cause, added) >= 0 {
			continue
		}
		spare := nodesLike(cause.Room.Like)
		added = append(added, spare)
		if i := slices.IndexFunc(r.spares, func(known report.NodesToAdd) bool { return known.Like == spare.Like }); i >= 0 {
			r.spares[i].Count++
		} else {
			r.spares = append(r.spares, spare)
		}
	}
	return len(added) > 0
}

// finishes reports whether the fixes are known to leave nothing that blocks the upgrade.
func (r *repairs) finishes() bool {
	mayBlock := func(effect drains.Effect) bool {
		return effect.Outcome == report.UpgradeBlocked || (effect.Outcome == report.UpgradeUnknown && !r.accepts(effect))
	}
	return len(r.obstacles) > 0 && len(r.after.where(mayBlock)) == 0
}

// leftOver returns the harm after the fixes that no manual fix is listed for either.
func (r *repairs) leftOver() []drains.Effect {
	if r.after == r.before {
		return nil
	}
	return r.after.where(func(effect drains.Effect) bool {
		known := r.obstacleLike(effect)
		return r.standsInTheWay(effect) && effect.Outcome != report.UpgradeUnknown && (known == nil || known.isSimulated())
	})
}

func (o *obstacle) isSimulated() bool { return hasEdits(o.fixes[0]) || needsSpare(o.cause) }
