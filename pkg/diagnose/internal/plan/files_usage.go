package plan

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nearLimit is the share of a limit from which memory-near-limit would be reported after the change.
const nearLimit = 0.9

// belowUsageWarnings returns a warning for each limit or memory request that a manifest lowers below a replica's usage, and for a lowered
// memory limit that is close to the usage. If usage is unknown, a lowered memory limit is recorded in applied as unchecked.
func belowUsageWarnings(u *usage, manifest *Workload, stored *facts.Workload, pods []*corev1.Pod, applied *report.PlanApplied) (out []string) {
	if len(pods) == 0 || (manifest.Replicas != nil && *manifest.Replicas == 0) {
		return nil
	}
	usageOf := (&demand{peaks: u.peaks(pods[0])}).highestUsageFunc(u)
	next := manifest.newPod(0, nil)
	old := pods[0]
	if stored != nil && stored.Spec != nil { // a VerticalPodAutoscaler may have given the pods more than their template
		old = (&Workload{Template: corev1.PodTemplateSpec{Spec: *stored.Spec}}).newPod(0, nil)
	}
	for _, name := range longRunningContainers(next) {
		c := containerOrInitNamed(next, name)
		oldContainer := containerOrInitNamed(old, name)
		if oldContainer == nil {
			continue
		}
		highest := func(r corev1.ResourceName) (highest float64, measured bool) {
			for _, pod := range pods {
				used, known := usageOf(pod, name, r)
				highest = max(highest, used)
				measured = measured || known
			}
			return highest, measured
		}
		warn := func(r corev1.ResourceName, used float64, field string, amounts corev1.ResourceList, effect string) {
			rounded := roundUp(r, used, false)
			amount := amounts[r]
			out = append(out, fmt.Sprintf("Container %s of %s used %s, more than its new %s.%s of %s, so %s.", name, workloadName(manifest.Ref), &rounded, field, r, &amount, effect))
		}
		memory, measured := highest(corev1.ResourceMemory)
		limits := c.Resources.Limits
		requests := c.Resources.Requests
		switch lowered := lowersLimit(oldContainer, c, corev1.ResourceMemory); {
		case lowered && !measured:
			applied.Unchecked = append(applied.Unchecked, report.PlanUnchecked{Object: workloadName(manifest.Ref),
				Why: fmt.Sprintf("container %s gets a lower limits.memory of %s, and its usage was not read (list pods.metrics.k8s.io, or --since)", name, limits.Memory())})
		case lowered && limits.Memory().AsApproximateFloat64() < memory:
			warn(corev1.ResourceMemory, memory, "limits", limits, "it is likely to be OOMKilled")
		case lowered && nearLimit*limits.Memory().AsApproximateFloat64() <= memory:
			used := roundUp(corev1.ResourceMemory, memory, false)
			out = append(out, fmt.Sprintf("Container %s of %s used %s, %.0f%% of its new limits.memory of %s, so a small peak would get it OOMKilled.",
				name, workloadName(manifest.Ref), &used, 100*memory/limits.Memory().AsApproximateFloat64(), limits.Memory()))
		case requests.Memory().Cmp(*oldContainer.Resources.Requests.Memory()) < 0 && requests.Memory().AsApproximateFloat64() < memory:
			warn(corev1.ResourceMemory, memory, "requests", requests, "it is evicted early under memory pressure")
		}
		if cpu, _ := highest(corev1.ResourceCPU); lowersLimit(oldContainer, c, corev1.ResourceCPU) && limits.Cpu().AsApproximateFloat64() < cpu {
			warn(corev1.ResourceCPU, cpu, "limits", limits, "it will be CPU throttled")
		}
	}
	return out
}

// containerOrInitNamed returns the pod's container, sidecar or init container with the name, or nil.
func containerOrInitNamed(pod *corev1.Pod, name string) *corev1.Container {
	all := slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers)
	if i := slices.IndexFunc(all, func(c corev1.Container) bool { return c.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// lowersLimit reports whether next has a lower limit of the resource than was, or adds one. A limit of 0 counts as none.
func lowersLimit(was, next *corev1.Container, r corev1.ResourceName) bool {
	old := was.Resources.Limits[r]
	limit := next.Resources.Limits[r]
	return !limit.IsZero() && (old.IsZero() || limit.Cmp(old) < 0)
}
