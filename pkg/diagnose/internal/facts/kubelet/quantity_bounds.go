package kubelet

import (
	"fmt"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	helper "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// countable says whether the kubelet's int64 holds an amount: of cpu in
// thousandths, of all else in whole units. A binary amount beyond 2^63-1 is
// read as just that, which therefore does not count as held.
func countable(name corev1.ResourceName, q resource.Quantity) bool {
	most := resource.NewQuantity(math.MaxInt64, resource.DecimalSI)
	if name == corev1.ResourceCPU {
		most = resource.NewMilliQuantity(math.MaxInt64, resource.DecimalSI)
	}
	return q.Sign() >= 0 && !immense(q) && q.Cmp(*most) < 0
}

// immense: so many zeros that to compare the amount would take long.
func immense(q resource.Quantity) bool { return q.Sign() != 0 && q.AsDec().Scale() < -64 }

// countedIn is the unit of countable.
func countedIn(name corev1.ResourceName) string {
	if name == corev1.ResourceCPU {
		return "2^63-1 millicores"
	}
	return "2^63-1"
}

func tooMuch(field string, name corev1.ResourceName, q resource.Quantity) error {
	amount := q.String()
	if !immense(q) && q.CmpInt64(math.MaxInt64) == 0 {
		amount = "2^63-1 or more" // the text may have named more
	}
	return fmt.Errorf("%s[%s] %s is more than the kubelet can count (it must be below %s)", field, check.Clip(string(name)), amount, countedIn(name))
}

// RoundUp raises a pod's amounts to whole thousandths, as the API server does
// before it checks them (SetDefaults_ResourceList).
func RoundUp(pod *corev1.Pod) {
	lists := []corev1.ResourceList{pod.Spec.Overhead}
	for _, of := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range of {
			lists = append(lists, of[i].Resources.Requests, of[i].Resources.Limits)
		}
	}
	if r := pod.Spec.Resources; r != nil {
		lists = append(lists, r.Requests, r.Limits)
	}
	for _, list := range lists {
		for name, q := range list {
			q.RoundUp(resource.Milli)
			list[name] = q
		}
	}
}

// ValidAmounts refuses amounts below zero, as the API server does, and parts of
// what comes whole.
func ValidAmounts(field string, list corev1.ResourceList) error {
	for _, name := range SortedNames(list) {
		q := list[name]
		switch {
		case immense(q):
			return tooMuch(field, name, q)
		case q.Sign() < 0:
			return fmt.Errorf("%s[%s] %s is negative", field, check.Clip(string(name)), q.String())
		case facts.IsExtendedResource(name) && q.MilliValue()%1000 != 0:
			return fmt.Errorf("%s[%s] %s is not a whole number", field, check.Clip(string(name)), q.String())
		}
	}
	return nil
}

// CountableRequests refuses requests that the kubelet's sums could not hold,
// by themselves or together: it would count them wrapped around.
func CountableRequests(pod *corev1.Pod) error {
	sums := corev1.ResourceList{}
	add := func(field string, list corev1.ResourceList, but corev1.ResourceList) error {
		for _, name := range SortedNames(list) {
			q := list[name]
			if _, has := but[name]; has {
				continue
			}
			if !countable(name, q) {
				return tooMuch(field, name, q)
			}
			sum := sums[name].DeepCopy()
			sum.Add(q)
			if sums[name] = sum; !countable(name, sum) {
				return fmt.Errorf("the requests for %s add up to %s, more than the kubelet can count (below %s)", check.Clip(string(name)), sum.String(), countedIn(name))
			}
		}
		return nil
	}
	resources := func(field string, r corev1.ResourceRequirements) error {
		if err := add(field+"resources.requests", r.Requests, nil); err != nil {
			return err
		}
		return add(field+"resources.limits", r.Limits, r.Requests) // a request that is missing is the limit
	}
	for _, list := range []struct {
		field string
		of    []corev1.Container
	}{{"spec.initContainers", pod.Spec.InitContainers}, {"spec.containers", pod.Spec.Containers}} {
		for i := range list.of {
			if err := resources(fmt.Sprintf("%s[%s].", list.field, check.Clip(list.of[i].Name)), list.of[i].Resources); err != nil {
				return err
			}
		}
	}
	if err := add("spec.overhead", pod.Spec.Overhead, nil); err != nil {
		return err
	}
	clear(sums) // the pod-level amounts stand for the containers'
	return resources("spec.", PodResources(pod))
}

// Uncountable names an amount among the pods' requests that the kubelet's sums
// do not hold; "" if there is none. The API server takes none below zero.
func (r Requests) Uncountable(pods ...*corev1.Pod) string {
	sums := corev1.ResourceList{}
	for _, p := range pods {
		of := r.of(p)
		if of.uncountable != "" {
			return of.uncountable
		}
		for name, q := range of.counted {
			sum := sums[name].DeepCopy()
			sum.Add(q)
			sums[name] = sum
		}
	}
	for _, name := range SortedNames(sums) {
		if q := sums[name]; !countable(name, q) {
			return fmt.Sprintf("the node's active pods request %s of %s", q.String(), check.Clip(string(name)))
		}
	}
	return ""
}

// Requests sums each pod's requests once, for a series of fit checks. The pods must not change meanwhile.
type Requests struct {
	node *Node
	pods map[*corev1.Pod]podRequests
}

type podRequests struct {
	counted     corev1.ResourceList
	uncountable string
}

// Requests starts such a series.
func (n *Node) Requests() Requests { return Requests{n, map[*corev1.Pod]podRequests{}} }

// Counted is [Node.CountedRequests]. The list is shared.
func (r Requests) Counted(p *corev1.Pod) corev1.ResourceList { return r.of(p).counted }

func (r Requests) of(p *corev1.Pod) podRequests {
	of, known := r.pods[p]
	if known {
		return of
	}
	of.counted = r.node.CountedRequests(p)
	for _, list := range []corev1.ResourceList{helper.PodRequests(p, helper.PodResourcesOptions{SkipPodLevelResources: true}), of.counted} {
		for _, name := range SortedNames(list) {
			if q := list[name]; of.uncountable == "" && !countable(name, q) {
				of.uncountable = fmt.Sprintf("pod %s/%s requests %s of %s", p.Namespace, p.Name, q.String(), check.Clip(string(name)))
			}
		}
	}
	r.pods[p] = of
	return of
}

// CountedRequests are what the fit check counts of a pod: of a resized one the
// largest of desired, allocated and actual.
func (n *Node) CountedRequests(pod *corev1.Pod) corev1.ResourceList {
	return helper.PodRequests(pod, helper.PodResourcesOptions{
		UseStatusResources: n.Rules.InPlacePodVerticalScaling,
		InPlacePodLevelResourcesVerticalScalingEnabled: n.Gate("InPlacePodLevelResourcesVerticalScaling"),
		SkipPodLevelResources:                          !n.Rules.PodLevelResources,
		UseExtraNodeAllocatableResources:               true,
	})
}

func PodResources(pod *corev1.Pod) corev1.ResourceRequirements {
	if pod.Spec.Resources == nil {
		return corev1.ResourceRequirements{}
	}
	return *pod.Spec.Resources
}

func SortedNames(list corev1.ResourceList) []corev1.ResourceName {
	out := make([]corev1.ResourceName, 0, len(list))
	for name := range list {
		out = append(out, name)
	}
	slices.Sort(out)
	return out
}
