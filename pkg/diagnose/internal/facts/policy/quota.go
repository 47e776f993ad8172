package policy

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Replacement describes a rollout at its peak quota usage.
type Replacement struct {
	// Old and New have Status.QOSClass set.
	Old, New *corev1.Pod
	// Removed old pods are gone by then, and Created new ones exist.
	Removed, Created int
	// Surge is set if an old pod keeps running until its replacement is ready.
	Surge bool
	// SurgesAgain is set if every later rollout also surges, at which point the old pod already has the new size.
	SurgesAgain bool
	// InPlace is set if the pod is resized, so that only an increase counts against the quota.
	InPlace bool
}

// CheckQuotas returns the first violation of the ResourceQuotas that replacing or resizing pods would cause, or nil.
func CheckQuotas(r Replacement, quotas []corev1.ResourceQuota) *Violation {
	if len(quotas) == 0 {
		return nil
	}
	before := quotaUsage(r.Old)
	after := quotaUsage(r.New)
	for i := range quotas {
		q := &quotas[i]
		if !inQuotaScope(r.New, q) {
			continue
		}
		hard := q.Status.Hard
		if len(hard) == 0 {
			hard = q.Spec.Hard
		}
		for _, key := range sortedNames(hard) {
			name := corev1.ResourceName(strings.TrimPrefix(strings.TrimPrefix(string(key), "requests."), "limits."))
			if c := containerMissingQuotaValue(r.New, key, name); c != "" {
				return &Violation{Reason: QuotaNeedsValue, Resource: name, RejectedBy: "ResourceQuota " + q.Name, Detail: fmt.Sprintf("requires %s in container %s", key, c)}
			}
			perPod := after[key]
			if perPod.IsZero() || (r.InPlace && perPod.Cmp(before[key]) <= 0) {
				continue
			}
			hardLimit := hard[key]
			needed := r.peakQuotaUsage(q, key, before[key], perPod)
			if needed.Cmp(hardLimit) > 0 {
				detail := fmt.Sprintf("allows %s of %s, and the namespace would use %s", &hardLimit, key, &needed)
				if r.SurgesAgain {
					detail += " with the surge pod of a rollout"
				} else if r.Surge {
					detail += " while the old pod still runs"
				}
				return &Violation{Reason: QuotaExceeded, Resource: name, RejectedBy: "ResourceQuota " + q.Name, Detail: detail,
					Bound: &Bound{Kind: QuotaKind, Meta: &q.ObjectMeta, Key: key, Current: hardLimit, Needed: needed}}
			}
		}
	}
	return nil
}

// peakQuotaUsage returns the namespace's highest usage of one key of a quota during the replacement. perOldPod and perNewPod are the
// amounts that one pod counts against that key.
func (r Replacement) peakQuotaUsage(q *corev1.ResourceQuota, key corev1.ResourceName, perOldPod, perNewPod resource.Quantity) resource.Quantity {
	usage := q.Status.Used[key].DeepCopy()
	if inQuotaScope(r.Old, q) {
		usage.Sub(multiply(perOldPod, r.Removed))
	}
	if usage.Sign() < 0 {
		usage = resource.Quantity{}
	}
	// In a later rollout, the old pod that runs beside its replacement already has the new size.
	if r.SurgesAgain && perNewPod.Cmp(perOldPod) > 0 && inQuotaScope(r.Old, q) {
		usage.Add(perNewPod)
		usage.Sub(perOldPod)
	}
	usage.Add(multiply(perNewPod, r.Created))
	return usage
}

// Settled returns copies of the quotas with the usage that they have once the pods are replaced.
func (r Replacement) Settled(quotas []corev1.ResourceQuota) []corev1.ResourceQuota {
	before := quotaUsage(r.Old)
	after := quotaUsage(r.New)
	quotas = slices.Clone(quotas)
	for i := range quotas {
		q := &quotas[i]
		q.Status.Used = q.Status.Used.DeepCopy()
		for key, used := range q.Status.Used {
			if inQuotaScope(r.New, q) {
				used.Add(multiply(after[key], r.Created))
			}
			if inQuotaScope(r.Old, q) {
				used.Sub(multiply(before[key], r.Removed))
			}
			q.Status.Used[key] = used
		}
	}
	return quotas
}

// MayViolate reports whether a quota that admits the old pods could reject the new ones: they use more, or drop a request or limit.
func (r Replacement) MayViolate() bool {
	before := quotaUsage(r.Old)
	after := quotaUsage(r.New)
	for key, amount := range after {
		if total := multiply(amount, r.Created); total.Cmp(multiply(before[key], r.Removed)) > 0 {
			return true
		}
	}
	return r.Created > 0 && (len(after) < len(before) || len(allContainers(r.New)) > len(allContainers(r.Old)))
}

// QuotaDenial has the amounts from an "exceeded quota" error, each in the form "limits.memory=1Gi,pods=1".
type QuotaDenial struct{ Requested, Used, Limited string }

// WithRequestsOf returns a copy of the quota denial whose requested amounts are those of another pod.
func (d QuotaDenial) WithRequestsOf(pod *corev1.Pod) QuotaDenial {
	var requested []string
	charged := quotaUsage(pod)
	for _, key := range sortedNames(parseResourceList(d.Limited)) {
		each := charged[key]
		requested = append(requested, string(key)+"="+each.String())
	}
	d.Requested = strings.Join(requested, ",")
	return d
}

// Fits reports whether a ResourceQuota has room to replace the pods, judging by the amounts in its "exceeded quota" error. raised are hard
// limits that the proposed fix sets first, or nil.
func (d QuotaDenial) Fits(r Replacement, raised corev1.ResourceList) bool {
	requested := parseResourceList(d.Requested)
	used := parseResourceList(d.Used)
	limited := parseResourceList(d.Limited)
	before := quotaUsage(r.Old)
	for key, perPod := range requested {
		inUse, known := used[key]
		hardLimit, bounded := limited[key]
		if !known || !bounded {
			return false
		}
		if hard, set := raised[key]; set {
			hardLimit = hard
		}
		// With a surge or a resize, the first pod must fit before any old pod is removed.
		withFirstPod := inUse.DeepCopy()
		withFirstPod.Add(perPod)
		if (r.Surge || r.InPlace) && withFirstPod.Cmp(hardLimit) > 0 {
			return false
		}
		withAllPods := inUse.DeepCopy()
		// If the quota's usage is below that of the old pods, it does not include them. For a resize, the error has only the increase.
		if freed := multiply(before[key], r.Removed); freed.Cmp(inUse) <= 0 && !r.InPlace {
			withAllPods.Sub(freed)
		}
		withAllPods.Add(multiply(perPod, r.Created))
		if withAllPods.Cmp(hardLimit) > 0 {
			return false
		}
	}
	return len(requested) > 0
}

// quotaAmountPattern matches KEY=QUANTITY. It excludes exponents, which can make quantity parsing extremely slow.
var quotaAmountPattern = lazyregexp.New(`^([^=\s]{1,320})=([0-9]{1,19}(?:\.[0-9]{1,9})?(?:[numk]|[KMGTPE]i?)?)$`)

// parseResourceList parses text such as "limits.memory=1Gi,pods=1". It returns nil if any item is malformed.
func parseResourceList(text string) corev1.ResourceList {
	list := corev1.ResourceList{}
	for part := range strings.SplitSeq(text, ",") {
		m := quotaAmountPattern().FindStringSubmatch(part)
		if m == nil {
			return nil
		}
		q, err := resource.ParseQuantity(m[2])
		if err != nil {
			return nil
		}
		list[corev1.ResourceName(m[1])] = q
	}
	return list
}

// quotaUsage returns the amounts that one running pod counts against a ResourceQuota, by the keys of spec.hard.
func quotaUsage(pod *corev1.Pod) corev1.ResourceList {
	one := *resource.NewQuantity(1, resource.DecimalSI)
	out := corev1.ResourceList{corev1.ResourcePods: one, "count/pods": one}
	for name, q := range resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{}) {
		out["requests."+name] = q
		// A quota can name a built-in resource without the prefix "requests.", but not an extended resource.
		if !strings.Contains(string(name), "/") {
			out[name] = q
		}
	}
	for name, q := range cgroup.SumOfLimits(pod, resourcehelper.PodResourcesOptions{}) {
		if name == corev1.ResourceCPU || name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage {
			out["limits."+name] = q
		}
	}
	return out
}

// containerMissingQuotaValue returns the name of a container that lacks the CPU or memory request or limit that a quota on key requires,
// or "". name is the resource of key.
func containerMissingQuotaValue(pod *corev1.Pod, key, name corev1.ResourceName) string {
	if (name != corev1.ResourceCPU && name != corev1.ResourceMemory) || resourcehelper.IsPodLevelResourcesSet(pod) {
		return ""
	}
	for _, c := range allContainers(pod) {
		list := c.Resources.Requests
		if key == "limits."+name {
			list = c.Resources.Limits
		}
		if _, ok := list[name]; !ok {
			return c.Name
		}
	}
	return ""
}

// inQuotaScope reports whether a pod matches all of a ResourceQuota's scopes and its scopeSelector.
func inQuotaScope(pod *corev1.Pod, q *corev1.ResourceQuota) bool {
	var terms []corev1.ScopedResourceSelectorRequirement
	for _, scope := range q.Spec.Scopes {
		terms = append(terms, corev1.ScopedResourceSelectorRequirement{ScopeName: scope, Operator: corev1.ScopeSelectorOpExists})
	}
	if q.Spec.ScopeSelector != nil {
		terms = append(terms, q.Spec.ScopeSelector.MatchExpressions...)
	}
	return !slices.ContainsFunc(terms, func(requirement corev1.ScopedResourceSelectorRequirement) bool {
		return !matchesScope(pod, requirement)
	})
}

func matchesScope(pod *corev1.Pod, requirement corev1.ScopedResourceSelectorRequirement) bool {
	switch requirement.ScopeName {
	case corev1.ResourceQuotaScopeTerminating:
		return pod.Spec.ActiveDeadlineSeconds != nil
	case corev1.ResourceQuotaScopeNotTerminating:
		return pod.Spec.ActiveDeadlineSeconds == nil
	case corev1.ResourceQuotaScopeBestEffort:
		return pod.Status.QOSClass == corev1.PodQOSBestEffort
	case corev1.ResourceQuotaScopeNotBestEffort:
		return pod.Status.QOSClass != corev1.PodQOSBestEffort
	case corev1.ResourceQuotaScopeCrossNamespacePodAffinity:
		return hasCrossNamespaceAffinity(pod.Spec.Affinity)
	case corev1.ResourceQuotaScopePriorityClass:
		class := pod.Spec.PriorityClassName
		switch requirement.Operator {
		case corev1.ScopeSelectorOpIn:
			return slices.Contains(requirement.Values, class)
		case corev1.ScopeSelectorOpNotIn:
			return !slices.Contains(requirement.Values, class)
		case corev1.ScopeSelectorOpExists:
			return class != ""
		case corev1.ScopeSelectorOpDoesNotExist:
			return class == ""
		}
	}
	return false
}

func hasCrossNamespaceAffinity(a *corev1.Affinity) bool {
	if a == nil {
		return false
	}
	var terms []corev1.PodAffinityTerm
	var weighted []corev1.WeightedPodAffinityTerm
	if p := a.PodAffinity; p != nil {
		terms = slices.Concat(terms, p.RequiredDuringSchedulingIgnoredDuringExecution)
		weighted = slices.Concat(weighted, p.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if p := a.PodAntiAffinity; p != nil {
		terms = slices.Concat(terms, p.RequiredDuringSchedulingIgnoredDuringExecution)
		weighted = slices.Concat(weighted, p.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	for _, w := range weighted {
		terms = append(terms, w.PodAffinityTerm)
	}
	return slices.ContainsFunc(terms, func(t corev1.PodAffinityTerm) bool { return len(t.Namespaces) > 0 || t.NamespaceSelector != nil })
}
