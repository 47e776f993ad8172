package evictions

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(evictedLocalStorage, report.EvictedLocalStorage) }

// evictedLocalStorage reports a pod that the kubelet evicted for exceeding its own local storage limit, regardless of the node's free
// space: the sizeLimit of an emptyDir volume, or limits.ephemeral-storage of one container or of all together (kubelet 1.34 to 1.38,
// localStorageEviction).
func evictedLocalStorage(pod *facts.Pod) []check.Finding {
	evicted, ok := nodepressure.LastEviction(pod)
	if !ok || !evicted.Completed {
		return nil
	}
	subject := pod.Subject("")
	limit := formatLimit(evicted.Limit)
	var explanation storageLimitExplanation
	switch evicted.Kind {
	case eviction.EmptyDirLimit:
		explanation = explainEmptyDirLimit(pod, evicted, limit)
	case eviction.PodStorageLimit:
		explanation = explainPodStorageLimit(pod, evicted, limit)
	case eviction.ContainerStorageLimit:
		subject = pod.Subject(evicted.Container)
		explanation = explainContainerStorageLimit(pod, evicted, limit)
	default:
		return nil
	}
	summary := "The kubelet evicted the pod"
	if !evicted.At.IsZero() {
		summary += " at " + check.UTC(evicted.At)
	}
	f := check.NewFinding(report.EvictedLocalStorage, report.Proven, subject, fmt.Sprintf("%s: %s (%s count). The pod exceeded its own limit; the node was not short of disk or memory.", summary, evicted.CauseText(), explanation.countedUsage))
	f.Reason = "EphemeralStorageLimit"
	if evicted.Kind == eviction.EmptyDirLimit {
		f.Reason = "EmptyDirSizeLimit"
		f.Key = evicted.Volume
	}
	f.Headline = explanation.headline
	f.Figures = evictionFigures(pod, evicted)
	f.Because = append(evictionEvidence(pod, evicted), explanation.because...)
	f.Arithmetic = explanation.arithmetic
	f.Remedies = explanation.remedies
	return []check.Finding{f}
}

// storageLimitExplanation has the parts of a finding that depend on which local storage limit the pod exceeded.
type storageLimitExplanation struct {
	headline     string
	countedUsage string // what counts toward the limit
	because      []report.Evidence
	arithmetic   string
	remedies     []check.Remedy
}

// explainEmptyDirLimit explains an eviction for exceeding the sizeLimit of an emptyDir volume.
func explainEmptyDirLimit(pod *facts.Pod, evicted nodepressure.Eviction, limit string) (out storageLimitExplanation) {
	out.headline = fmt.Sprintf("volume %s exceeded its sizeLimit of %s", evicted.Volume, limit)
	out.countedUsage = "all files in the volume"
	for i, v := range pod.Object.Spec.Volumes {
		if v.Name != evicted.Volume || v.EmptyDir == nil {
			continue
		}
		size := "none"
		if v.EmptyDir.SizeLimit != nil {
			size = v.EmptyDir.SizeLimit.String()
		}
		out.because = append(out.because, pod.PodField(fmt.Sprintf("spec.volumes[%d].emptyDir.sizeLimit", i), size, "volume "+v.Name+mediumText(v.EmptyDir.Medium)+writersText(pod, v.Name)))
	}
	out.remedies = check.Remedy{Summary: fmt.Sprintf("Raise the sizeLimit of volume %s.", evicted.Volume)}.WithInstead("Write the data to a PersistentVolumeClaim.")
	if evicted.Volume == "" {
		out.headline = "an emptyDir volume exceeded its sizeLimit"
		out.remedies[0].Summary = "Raise the sizeLimit of the busiest emptyDir volume."
	} else if fixes := storageLimitFixes(pod, evicted.Message); len(fixes) > 0 {
		out.remedies = fixes
	}
	out.remedies[0].Effect = "The kubelet measures usage at most every 10s and evicts the whole pod. sizeLimit does not block writes, except with medium: Memory, where it sets the tmpfs size."
	return out
}

// explainPodStorageLimit explains an eviction for exceeding the sum of the containers' ephemeral-storage limits.
func explainPodStorageLimit(pod *facts.Pod, evicted nodepressure.Eviction, limit string) (out storageLimitExplanation) {
	out.countedUsage = "writable layers, logs and emptyDir volumes of all containers"
	out.headline = "the pod exceeded its total ephemeral-storage limit of " + limit
	var terms []string
	for _, container := range pod.Containers() {
		if q, ok := container.Resources.Limits[corev1.ResourceEphemeralStorage]; ok {
			terms = append(terms, q.String())
			out.because = append(out.because, pod.PodField(container.Field("spec")+".resources.limits.ephemeral-storage", q.String(), ""))
		}
	}
	if len(terms) > 0 {
		out.arithmetic = strings.Join(terms, ", ") + " → " + limit + " (only the largest init container counts)"
	}
	if limited := containersWithStorageLimit(pod); pod.OnlyContainerName() == "" && len(limited) == 1 {
		out.headline = fmt.Sprintf("the pod exceeded %s of ephemeral-storage, the limit set only on %s", limit, limited[0])
	}
	out.remedies = storageFixesOrAdvice(pod, evicted.Message, "Raise limits.ephemeral-storage of the container that writes the most. The kubelet does not report which container that is.")
	out.remedies[0].Effect = "The sum of the containers' limits applies to the whole pod, including emptyDir volumes."
	return out
}

// explainContainerStorageLimit explains an eviction for exceeding the ephemeral-storage limit of one container.
func explainContainerStorageLimit(pod *facts.Pod, evicted nodepressure.Eviction, limit string) (out storageLimitExplanation) {
	out.countedUsage = "the writable layer and logs"
	out.headline = "exceeded limits.ephemeral-storage of " + limit
	if evicted.Container == "" {
		out.headline = "a container exceeded limits.ephemeral-storage of " + limit
	}
	for _, container := range pod.Containers() {
		if container.Name == evicted.Container {
			out.because = append(out.because, pod.PodField(container.Field("spec")+".resources.limits.ephemeral-storage", check.QuantityOrNone(container.Resources.Limits, corev1.ResourceEphemeralStorage), ""))
		}
	}
	out.remedies = storageFixesOrAdvice(pod, evicted.Message, "Raise limits.ephemeral-storage of container "+evicted.Container+".")
	out.remedies[0].Effect = "Volumes count toward the pod's total limit, but not toward a single container's limit."
	return out
}

// containersWithStorageLimit returns the names of the containers with an ephemeral-storage limit. It omits init containers other than
// sidecars, because they have exited and their limits are not added to the pod's.
func containersWithStorageLimit(pod *facts.Pod) (names []string) {
	for _, container := range pod.Containers() {
		if _, limited := container.Resources.Limits[corev1.ResourceEphemeralStorage]; limited && (!container.Init || container.Sidecar) {
			names = append(names, container.Name)
		}
	}
	return names
}

// formatLimit formats a limit from the kubelet's message as a manifest would. The kubelet adds up the containers' limits, and prints 1Gi as
// 1073741824.
func formatLimit(text string) string {
	q, err := resource.ParseQuantity(text)
	if err != nil {
		return text
	}
	if binary := resource.NewQuantity(q.Value(), resource.BinarySI).String(); len(binary) < len(text) {
		return binary
	}
	return text
}

func mediumText(m corev1.StorageMedium) string {
	if m == corev1.StorageMediumDefault {
		return ", on the node's disk"
	}
	return ", medium " + string(m)
}

// writersText names the containers that can write to a volume.
func writersText(pod *facts.Pod, volume string) string {
	var names []string
	for _, container := range pod.Containers() {
		for _, m := range container.VolumeMounts {
			if m.Name == volume && !m.ReadOnly {
				names = append(names, container.Name)
				break
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ", written by " + check.Join(names)
}
