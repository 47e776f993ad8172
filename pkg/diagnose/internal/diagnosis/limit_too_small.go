package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/typos"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// enoughToStart is a memory limit in which any runtime can start a container.
const enoughToStart = "64Mi"

// LimitTooSmall reports whether the spec or the runtime's message shows that the memory limit is too small to start the container, and if
// so rewrites f with that cause and its fix. container is "" for the pod sandbox.
func LimitTooSmall(pod *facts.Pod, container, message string, f *check.Finding) bool {
	if !facts.KilledAtStart(message) && !cannotStart(pod, container) {
		return false
	}
	smallest, limit := smallestMemoryLimit(pod, container)
	if limit.IsZero() || limit.Value() >= facts.NeededToStart {
		return false // the limit is large enough, so the start failed for another reason
	}
	f.Cap(report.Likely)
	f.Reason = "MemoryLimitTooSmall"
	f.Key = ""
	f.ShortFix = "raise limits.memory"
	limitText := limit.String()
	if strings.HasSuffix(limitText, "m") && limit.Value() >= 1024 { // in thousandths of a byte, a tiny limit would look large
		limitText = check.Bytes(uint64(limit.Value()))
	}
	f.Headline = fmt.Sprintf("limits.memory: %s is too small for the runtime to start the container", limitText)
	f.Because = append(f.Because, pod.PodField(smallest.Field("spec")+".resources.limits.memory", limit.String(), "the runtime's init process and hooks run within this limit"))
	f.Remedies = []check.Remedy{startableLimitFix(pod, smallest)}
	return true
}

// cannotStart reports whether no process fits in the memory limit of a container, or in that of the whole pod if container is "".
func cannotStart(pod *facts.Pod, container string) bool {
	return !slices.ContainsFunc(pod.Containers(), func(other facts.Container) bool {
		limit := other.Resources.Limits.Memory()
		hasRoom := limit.IsZero() || limit.Value() >= typos.TinyLimit
		return hasRoom && (container == "" || other.Name == container)
	})
}

// startableLimitFix returns the fix that gives a container the memory limit that was meant, or else one in which it can start.
func startableLimitFix(pod *facts.Pod, container facts.Container) check.Remedy {
	for _, typo := range typos.Of(pod) {
		if typo.Ambiguous && typo.Container == container.Name && typo.List == typos.Limits && typo.Resource == corev1.ResourceMemory {
			return CorrectUnits(pod, []typos.Typo{typo})
		}
	}
	written := container.Resources.Limits.Memory()
	meant := correctionOf(pod, container.Name)
	limit, mistyped := meant.Own.Limits[corev1.ResourceMemory]
	if !mistyped || written.Value() >= typos.TinyLimit {
		return fix.Change(pod, container.Name, "Raise limits.memory to "+enoughToStart+" or more. The runtime starts the container within this limit.",
			nil, corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(enoughToStart)})
	}
	why := fmt.Sprintf("%s is only %s.", written, check.Plural(int(written.Value()), "byte"))
	if written.MilliValue()%1000 != 0 {
		why = "The suffix m means thousandths of a byte."
	}
	return correctAll(pod, fmt.Sprintf("Set the limit to %s. %s", &limit, why), meant)
}

// smallestMemoryLimit returns the named container and its memory limit. If container is "", it returns the container with the smallest
// limit. The limit is zero if none is set.
func smallestMemoryLimit(pod *facts.Pod, container string) (facts.Container, resource.Quantity) {
	var smallest facts.Container
	var limit resource.Quantity
	for _, containerFacts := range pod.Containers() {
		containerLimit := containerFacts.Resources.Limits.Memory()
		if selected := container == "" || containerFacts.Name == container; !selected || containerLimit.IsZero() {
			continue
		}
		if limit.IsZero() || containerLimit.Cmp(limit) < 0 {
			smallest = containerFacts
			limit = *containerLimit
		}
	}
	return smallest, limit
}
