package diagnosis

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// enoughToStart is a memory limit in which any runtime can start a container.
const enoughToStart = "64Mi"

// LimitTooSmall reports whether the runtime's message shows that the memory limit is too small to start the container, and if so rewrites f
// with that cause and its fix. container is "" for the pod sandbox.
func LimitTooSmall(pod *facts.Pod, container, message string, f *check.Finding) bool {
	if !facts.KilledAtStart(message) {
		return false
	}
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
	if limit.IsZero() || limit.Value() >= facts.NeededToStart {
		return false // the runtime's message names any other cause
	}
	f.Cap(report.Likely)
	f.Reason = "MemoryLimitTooSmall"
	f.Key = ""
	f.ShortFix = "raise limits.memory"
	limitText := limit.String()
	if strings.HasSuffix(limitText, "m") && limit.Value() >= 1024 { // thousandths of a byte look like a large limit
		limitText = check.Bytes(uint64(limit.Value()))
	}
	f.Headline = fmt.Sprintf("limits.memory: %s is too small for the runtime to start the container", limitText)
	f.Because = append(f.Because, pod.PodField(smallest.Field("spec")+".resources.limits.memory", limit.String(), "the runtime's init process and hooks run within this limit"))
	f.Remedies = []check.Remedy{fix.Change(pod, smallest.Name, "Raise limits.memory to "+enoughToStart+" or more. The runtime starts the container within this limit.", nil, corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(enoughToStart)})}
	// A limit such as "512m" was probably meant as 512Mi.
	const maxPlausibleMi = 1 << 17
	if milli := limit.MilliValue(); milli >= facts.NeededToStart>>20 && milli <= maxPlausibleMi && strings.HasSuffix(limit.String(), "m") {
		intended := *resource.NewQuantity(milli<<20, resource.BinarySI)
		f.Remedies = []check.Remedy{fix.Change(pod, smallest.Name, fmt.Sprintf("Set the limit to %s. The suffix m means thousandths of a byte.", &intended), nil, corev1.ResourceList{corev1.ResourceMemory: intended})}
	}
	return true
}
