package facts

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// OriginOf returns what manages the pod's workload.
func (p *Pod) OriginOf(owner *Workload) Origin {
	return sourcesOf(p.Node).OriginOf(owner.Meta, p.Object)
}

// Route returns the chain of origins whose GitOps tools must sync before a change reaches the object. It starts with o, and ends with the
// origin whose tool reads the change from Git.
func (o Origin) Route() []Origin {
	if o.Parent == nil || o.ValuesInGit() {
		return []Origin{o}
	}
	return append([]Origin{o}, o.Parent.Route()...)
}

// Sync returns the state of the deployer. It is the zero value if that was not read.
func (o Origin) Sync() values.Sync {
	if !o.DeployerWasRead() {
		return values.Sync{}
	}
	return o.Deployer.Sync
}

// SyncFor returns the state of the deployer as it affects a fix of a workload. owner is nil for any other object.
func (o Origin) SyncFor(owner *Workload) values.Sync {
	if owner == nil {
		return o.Sync()
	}
	return o.Sync().For(owner.Kind, owner.Namespace, owner.Name)
}

// Troubled returns the first origin in the sync chain whose state stops a fix of owner, or else the first that reports any abnormal state.
// It returns false if there is none.
func (o Origin) Troubled(owner *Workload) (Origin, bool) {
	route := o.Route()
	i := slices.IndexFunc(route, func(step Origin) bool { return step.SyncFor(owner).State.Stops() })
	if i < 0 {
		i = slices.IndexFunc(route, func(step Origin) bool { return step.Sync().State != "" })
	}
	return route[max(i, 0)], i >= 0
}

// SyncTimeout returns how long a commit can take to reach the object. Each tool in the sync chain may need its whole interval. The margin
// covers the source's own interval, which is not read.
func (o Origin) SyncTimeout() time.Duration {
	const margin = 10 * time.Minute
	timeout := margin
	for _, step := range o.Route() {
		timeout += step.Sync().Interval
	}
	return timeout.Round(time.Minute)
}

// Unapplied is what a deployer has for a container, and the workload does not.
type Unapplied struct {
	// Key is where the deployer has the container's resources.
	Key values.Path
	// Limits are those that differ from the workload's template.
	Limits   corev1.ResourceList
	OtherTag bool
}

// UnappliedTo returns the limits and image tag that the deployer's patches or inline values set for a container, but that the workload does
// not have yet. The result is empty if the deployer reports that it has applied everything, because a difference then has another cause.
func (o Origin) UnappliedTo(owner *Workload, container string) Unapplied {
	if owner.Spec == nil || o.Generator != nil || o.Sync().State == "" { // an empty State reports nothing abnormal
		return Unapplied{}
	}
	running := ContainerIn(owner.Spec, container)
	if running == nil {
		return Unapplied{}
	}
	var found Unapplied
	target := owner.valuesTarget(container)
	if len(o.Charts) == 1 {
		if block, ok := o.Charts[0].Outline.Unapplied(target); ok {
			found = Unapplied{Key: o.Charts[0].Field, Limits: block.Block().Limits, OtherTag: block.OverridesTag(running.Image)}
		}
	}
	if patch := o.SizingPatch(target); patch != nil && !patch.BySelector { // a patch overrides the chart's values
		found.Key = patch.Path
		found.Limits = patch.LimitsOf(target)
	}
	differing := corev1.ResourceList{}
	for name, limit := range found.Limits {
		if !limit.Equal(running.Resources.Limits[name]) {
			differing[name] = limit
		}
	}
	found.Limits = differing
	return found
}

// RevertedChanges returns what the workload's last change would have set, if that change was rolled back. A rollback gives an older
// revision the highest number. It is therefore detected by a previous revision that was created later than the current one.
func (w *Workload) RevertedChanges(s *snapshot.Snapshot) []Difference {
	revisions := w.Revisions(s)
	if len(revisions) < 2 || !revisions[1].Created.After(revisions[0].Created) {
		return nil
	}
	return PodSpecDifferences(revisions[0].Spec, revisions[1].Spec)
}
