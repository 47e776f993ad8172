package placement

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// guaranteedQoSFixes makes requests and limits equal. The fix has a command if the containers at fault have limits, because their requests
// can safely be raised to them. It also has one for init containers without limits.
func (p *podView) guaranteedQoSFixes(offenders []alloc.Offender) []check.Remedy {
	containers := slices.DeleteFunc(slices.Clone(p.Containers()), func(container facts.Container) bool {
		return !slices.ContainsFunc(offenders, func(o alloc.Offender) bool { return o.Container == container.Name })
	})
	var unlimited []string
	for _, o := range offenders {
		if (o.Limit == nil || o.Limit.IsZero()) && !slices.Contains(unlimited, o.Container) {
			unlimited = append(unlimited, o.Container)
		}
	}
	fixes := []check.Remedy{{Summary: "Set CPU and memory requests equal to limits in every container, including init containers."}}
	splitsCore := p.partialCoreIndex(p.Containers())
	switch forInit, sizesInit := p.initResourcesFix(offenders); {
	case sizesInit:
		fixes[0] = forInit
	case splitsCore >= 0:
		fixes[0].Summary += fmt.Sprintf(" Also give %s %s, or full-pcpus-only rejects the pod.", p.Containers()[splitsCore].Name, diagnosis.WholeCPUsText(p.managers.CPUStep()))
	case len(containers) == 1 && len(unlimited) > 0:
		fixes[0].Summary = fmt.Sprintf("Set CPU and memory limits on %s, with equal requests. The amounts it needs are unknown.", unlimited[0])
	case len(containers) > 0 && len(unlimited) == 0 && p.canEditTogether(containers):
		fixes = p.requestLimitsFixes(containers, offenders)
	}
	for i := range fixes {
		fixes[i].Effect = "The pod becomes Guaranteed. Containers with integer CPU requests get exclusive CPUs; the others stay in the shared pool."
	}
	return fixes
}

// canEditTogether reports whether it is known where the resources of each container are set. The fix of a single one says where that is.
func (p *podView) canEditTogether(containers []facts.Container) bool {
	return len(containers) == 1 || !slices.ContainsFunc(containers, func(container facts.Container) bool {
		return !fix.IsInPodSource(p.Pod, container.Name) && !fix.IsSizedByAnnotations(p.Pod, container.Name)
	})
}

// requestLimitsFixes returns one fix that raises the requests of containers to their limits. A proxy's default limit is whole CPUs, which
// it would then hold exclusively. So for injected containers, a second fix lowers the CPU limit to the request.
func (p *podView) requestLimitsFixes(containers []facts.Container, offenders []alloc.Offender) []check.Remedy {
	var injected, others, names []string
	for _, container := range containers {
		names = append(names, container.Name)
		if fix.IsSizedByAnnotations(p.Pod, container.Name) {
			injected = append(injected, container.Name)
		} else {
			others = append(others, container.Name)
		}
	}
	// An injector's annotations are planned from the first container, and an init container precedes its proxy.
	slices.Reverse(injected)
	equalize := func(summary string, keepsCPURequest bool) check.Remedy {
		var parts []check.Remedy
		for _, name := range slices.Concat(injected, others) {
			amounts := corev1.ResourceList{}
			for _, o := range offenders {
				if o.Container != name {
					continue
				}
				amounts[o.Resource] = *o.Limit
				if keepsCPURequest && o.Resource == corev1.ResourceCPU && o.Request != nil && slices.Contains(injected, name) {
					amounts[o.Resource] = *o.Request
				}
			}
			parts = append(parts, fix.Recreate(p.Pod, name, summary, amounts, amounts))
		}
		return fix.RecreateTogether(parts, summary)
	}
	raise := equalize(fmt.Sprintf("Raise the requests of %s to %s limits.", check.Join(names), check.Verb(len(names), "its", "their")), false)
	takesExclusiveCPUs := slices.ContainsFunc(offenders, func(o alloc.Offender) bool {
		hasRequest := o.Request != nil && !o.Request.IsZero()
		return slices.Contains(injected, o.Container) && o.Resource == corev1.ResourceCPU && alloc.IsWhole(*o.Limit) && hasRequest
	})
	if !takesExclusiveCPUs {
		return []check.Remedy{raise}
	}
	lower := equalize(fmt.Sprintf("Make the requests and limits of %s equal, at its present CPU request.", injected[0]), true)
	lower.Warn(report.CautionSideEffect, fmt.Sprintf("Container %s is then throttled above that CPU request.", injected[0]))
	if p.outcomeForReplicas(raise) > kubelet.Rejected {
		lower.Alternative = true
		return []check.Remedy{raise, lower}
	}
	raise.Alternative = true
	return []check.Remedy{lower, raise}
}
