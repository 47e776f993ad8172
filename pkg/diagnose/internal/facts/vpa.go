package facts

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// vpaUpdates reads the note that the VerticalPodAutoscaler's webhook leaves on a pod, such as "Pod resources updated by web:
// container 0: memory request, memory limit; container 1: cpu request". It gives the VPA and what it set in one container.
func vpaUpdates(pod *corev1.Pod, k Container) (name string, set []string) {
	note, ok := strings.CutPrefix(pod.Annotations["vpaUpdates"], "Pod resources updated by ")
	if !ok || k.Init {
		return "", nil
	}
	name, note, _ = strings.Cut(note, ": ")
	for part := range strings.SplitSeq(note, "; ") {
		if fields, ok := strings.CutPrefix(part, fmt.Sprintf("container %d: ", k.Index)); ok {
			return name, strings.Split(fields, ", ")
		}
	}
	return "", nil
}

// autoscaled plans a change of values that a VerticalPodAutoscaler overwrites in every new pod. The VPA decides the request, and
// scales the limit with it. It is not read, and a patch would replace all of its containerPolicies, so there is no command.
func (in intent) autoscaled() (plan, bool) {
	pod, want := in.pod.Object, in.want.Own
	k, _ := in.pod.containerNamed(in.want.Container)
	name, set := vpaUpdates(pod, k)
	if name == "" {
		return plan{}, false
	}
	bounds, applies := map[string]corev1.ResourceList{}, in.want
	var said []string
	for _, r := range slices.Sorted(maps.Keys(merged(want.Requests, want.Limits))) {
		now, limit := k.Resources.Requests[r], k.Resources.Limits[r]
		request, requested := want.Requests[r]
		switch wanted, limited := want.Limits[r]; {
		case limited && slices.Contains(set, string(r)+" limit") && !limit.IsZero() && !now.IsZero():
			request = roundedUp(r, now.AsApproximateFloat64()*wanted.AsApproximateFloat64()/limit.AsApproximateFloat64())
		case !requested || !slices.Contains(set, string(r)+" request"):
			continue
		}
		bound := "minAllowed"
		if request.Cmp(now) < 0 {
			bound = "maxAllowed"
		}
		bounds[bound] = merged(bounds[bound], corev1.ResourceList{r: request})
		applies.Own.Requests = merged(applies.Own.Requests, corev1.ResourceList{r: request})
		said = append(said, fmt.Sprintf("%s.%s: %s", bound, r, &request))
	}
	if len(said) == 0 {
		return plan{}, false
	}
	policy := map[string]any{"containerName": k.Name}
	for bound, list := range bounds {
		policy[bound] = list
	}
	vpa := change.Object{APIVersion: "autoscaling.k8s.io/v1", Kind: "VerticalPodAutoscaler", Namespace: pod.Namespace, Name: name}
	return plan{
		summary: fmt.Sprintf("Set %s for container %s in the containerPolicies of VerticalPodAutoscaler %s, which overrides the template, then recreate the pod. %s",
			check.Join(said), k.Name, check.Cut(name, 80), in.summary),
		cautions: report.Warn(report.CautionOverwrite, "The patch replaces the whole list of containerPolicies: merge it with the entries that are there."),
		steps:    change.MergePatch(vpa, change.Field([]any{policy}, "spec", "resourcePolicy", "containerPolicies")).Manual(),
		delivery: fromPodSpec, applies: applies,
	}, true
}

// unit is the step in which a proposed amount is rounded, in the unit of [check.CountedAmount].
func unit(name corev1.ResourceName) int64 {
	if name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage {
		return 1 << 20
	}
	return 1
}

// quantity is the inverse of [check.CountedAmount].
func quantity(name corev1.ResourceName, amount int64) resource.Quantity {
	if name == corev1.ResourceCPU {
		return *resource.NewMilliQuantity(amount, resource.DecimalSI)
	}
	return *resource.NewQuantity(amount, resource.BinarySI)
}

// roundedUp turns cores or bytes into whole millicores or MiB.
func roundedUp(name corev1.ResourceName, value float64) resource.Quantity {
	if name == corev1.ResourceCPU {
		value *= 1000
	}
	const noise = 1e-9 // of the floating-point product
	steps := math.Ceil(min(value, 1<<60)/float64(unit(name)) - noise)
	return quantity(name, int64(steps)*unit(name))
}
