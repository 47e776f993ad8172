package fix

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// namespacePolicies are the LimitRanges and ResourceQuotas of a namespace.
type namespacePolicies struct {
	ranges []corev1.LimitRange
	quotas []corev1.ResourceQuota
	checks []report.CheckName
	unread *report.Check
}

// hardLimits returns the hard limits of a quota. It is nil if p is nil or the quota was not read.
func (p *namespacePolicies) hardLimits(quota string) corev1.ResourceList {
	if p == nil {
		return nil
	}
	for _, q := range p.quotas {
		if q.Name == quota {
			return facts.MergeResourceLists(q.Spec.Hard, q.Status.Hard)
		}
	}
	return nil
}

var policiesOf = facts.MemoizePerPod(func(pod *facts.Pod) namespacePolicies {
	namespace := pod.Object.Namespace
	ranges, errRanges := pod.Snap.LimitRanges()
	quotas, errQuotas := pod.Snap.ResourceQuotas()
	p := namespacePolicies{ranges: inNamespace(ranges, namespace), quotas: inNamespace(quotas, namespace)}
	if errRanges == nil && IsListComplete(pod, "limitranges", len(p.ranges)) {
		p.checks = append(p.checks, report.CheckLimitRanges)
	} else {
		p.unread = notChecked(LimitRangeUnreadable, "LimitRanges in %s were not read.", namespace)
		p.unread.Unrecorded = errors.Is(errRanges, snapshot.ErrNotCollected) || errors.Is(errRanges, fs.ErrNotExist)
	}
	if errQuotas == nil && IsListComplete(pod, "resourcequotas", len(p.quotas)) {
		p.checks = append(p.checks, report.CheckResourceQuotas)
	} else {
		p.unread = cmp.Or(p.unread, notChecked(ResourceQuotaUnreadable, "ResourceQuotas in %s were not read.", namespace))
	}
	return p
})

// IsListComplete reports whether all objects of a resource in the pod's namespace were read. items is how many the snapshot has there.
func IsListComplete(pod *facts.Pod, resource string, items int) bool {
	if recordedAsListed(pod, resource, items) {
		return true
	}
	// A live run lists only the namespaces of the selected pods, and records which were empty. Older bundles lack that record.
	return listedByNamespace(pod, resource) && reviewsShowNamespaceListed(pod)
}

// reviewsShowNamespaceListed reports whether the snapshot's RBAC reviews show that the pod's namespace was listed. Reviews are made in the
// listed namespaces, and for a node also in "default". A review in "default" therefore counts only if it is the only one.
func reviewsShowNamespaceListed(pod *facts.Pod) bool {
	reviews := facts.AccessOf(pod.Node)
	namespace := pod.Object.Namespace
	if namespace == metav1.NamespaceDefault && len(reviews) != 1 {
		return false
	}
	return slices.ContainsFunc(reviews, func(r authorizationv1.SelfSubjectRulesReview) bool { return r.Spec.Namespace == namespace })
}

func inNamespace[T any, P interface {
	*T
	metav1.Object
}](items []T, namespace string) []T {
	var out []T
	for i := range items {
		if P(&items[i]).GetNamespace() == namespace {
			out = append(out, items[i])
		}
	}
	return out
}

// recordedAsListed reports whether the snapshot records that a resource was listed in the pod's namespace.
// items is the number of objects that the snapshot has in that namespace.
func recordedAsListed(pod *facts.Pod, resource string, items int) bool {
	// RBAC can deny the list of all namespaces, and allow that of this one.
	if partial := pod.Snap.Partial("cluster/" + resource + ".json"); !listedByNamespace(pod, resource) && snapshot.Reason(partial) != snapshot.ReasonForbidden {
		return partial == nil
	}
	// A namespace that was listed but had no objects is recorded as a NotFound gap.
	gaps, _ := pod.Snap.Gaps()
	return items > 0 || slices.ContainsFunc(gaps, func(g snapshot.Gap) bool {
		return g.Reason == snapshot.ReasonNotFound && g.Path == "cluster/"+resource+"/"+pod.Object.Namespace
	})
}

// listedByNamespace reports whether the snapshot has a resource only for selected namespaces, and not for the whole cluster.
func listedByNamespace(pod *facts.Pod, resource string) bool {
	var gap *snapshot.GapError
	return errors.As(pod.Snap.Partial("cluster/"+resource+".json"), &gap) && gap.Reason == snapshot.ReasonRefused
}
