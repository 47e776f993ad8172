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
	f.Remedies = []check.Remedy{fix.Change(pod, smallest.Name, "Raise limits.memory to "+enoughToStart+" or more. The runtime starts the container within this limit.", nil, corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(enoughToStart)})}
	if intended, ok := intendedMebibytes(limit); ok {
		f.Remedies = []check.Remedy{fix.Change(pod, smallest.Name, fmt.Sprintf("Set the limit to %s. The suffix m means thousandths of a byte.", &intended), nil, corev1.ResourceList{corev1.ResourceMemory: intended})}
	}
	return true
}

// intendedMebibytes returns the quantity that was probably meant by a memory limit with the suffix m, such as 512Mi for "512m". It returns
// false if the limit has another suffix, or if that many MiB would be too small to start a container or implausibly large.
func intendedMebibytes(limit resource.Quantity) (resource.Quantity, bool) {
	const (
		minPlausibleMi = facts.NeededToStart >> 20
		maxPlausibleMi = 1 << 17
	)
	number := limit.MilliValue() // 512 for "512m"
	if number < minPlausibleMi || number > maxPlausibleMi || !strings.HasSuffix(limit.String(), "m") {
		return resource.Quantity{}, false
	}
	return *resource.NewQuantity(number<<20, resource.BinarySI), true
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
