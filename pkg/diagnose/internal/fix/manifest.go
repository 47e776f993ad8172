package fix

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// planManifest plans the change of a manifest. It has no command, because the object may be in no cluster.
func (in intent) planManifest() plan {
	const place = "the manifest"
	in = in.withRequestsPreserved(in.templateSpec())
	p := plan{summary: in.summaryWithPlaceAndValues(place), unchecked: notChecked(report.NotSimulated, "The input has no cluster to check the change against.")}
	if object, ok := patchableManifest(in.pod); ok && !in.want.Empty() {
		p.summary = in.summary
		p.steps = change.SetResources(object, in.want).Manual().In(place)
	}
	return p
}

// patchableManifest returns the object of a manifest's pod. It returns false for an excerpt, and for a custom resource, in which a patch
// would replace the whole list of containers.
func patchableManifest(pod *facts.Pod) (change.Object, bool) {
	if pod.IsFragment() {
		return change.Object{}, false
	}
	if owner := facts.WorkloadOf(pod); owner != nil {
		return owner.Object, owner.Spec != nil
	}
	return change.Pod(pod.Object.Namespace, pod.Object.Name), len(pod.Object.OwnerReferences) == 0
}
