package past

import (
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Read returns a snapshot's history. It is nil if none was requested, or if it could not be read, which is recorded as a gap.
func Read(s *snapshot.Snapshot, gaps *gap.Log, since time.Duration, until time.Time) *prometheus.History {
	const (
		missingData = "history"
		fix         = "a Prometheus that can be read: --prometheus URL"
	)
	pods, _ := s.Pods()
	h, err := prometheus.ReadOf(s.File, since, until, workload.UIDs(pods))
	if h == nil {
		if reason := snapshot.Reason(err); reason != snapshot.ReasonNotCollected && reason != snapshot.ReasonRefused && !errors.Is(err, fs.ErrNotExist) {
			gaps.AddError(prometheus.Folder, err, missingData, fix)
		}
		return nil
	}
	if err != nil {
		gaps.AddError(prometheus.Folder+" (a part)", err, missingData, fix)
	}
	return h
}

// DeletedPods reconstructs deleted pods from the history: their containers and limits, and the owner of an existing pod of the same
// controller.
func DeletedPods(h *prometheus.History, existing []corev1.Pod) []corev1.Pod {
	known := map[types.NamespacedName]bool{}
	for i := range existing {
		known[types.NamespacedName{Namespace: existing[i].Namespace, Name: existing[i].Name}] = true
	}
	var out []corev1.Pod
	for _, name := range h.Pods() {
		if known[name] {
			continue
		}
		pod := corev1.Pod{Namespace: name.Namespace, Name: name.Name}
		for _, container := range h.Containers(name) {
			pod.Spec.Containers = append(pod.Spec.Containers, containerFromHistory(h, name, container))
		}
		if len(pod.Spec.Containers) == 0 {
			continue
		}
		if i := slices.IndexFunc(existing, func(p corev1.Pod) bool { return p.Namespace == name.Namespace && sameController(&p, name.Name) }); i >= 0 {
			pod.OwnerReferences = existing[i].OwnerReferences
			pod.GenerateName = existing[i].GenerateName
			pod.Labels = existing[i].Labels
			pod.Annotations = existing[i].Annotations
			moveInitContainers(&pod.Spec, &existing[i].Spec)
		} else {
			setScheduledJob(&pod, h.Last(name))
		}
		pod.Spec.NodeName = h.Node(name)
		pod.Status.Phase = corev1.PodFailed // so that rules expect no running container
		out = append(out, pod)
	}
	return out
}

// moveInitContainers makes init containers of those that are so in a sibling pod. The history does not tell them apart.
func moveInitContainers(spec, sibling *corev1.PodSpec) {
	for _, init := range sibling.InitContainers {
		if i := slices.IndexFunc(spec.Containers, func(c corev1.Container) bool { return c.Name == init.Name }); i >= 0 && len(spec.Containers) > 1 {
			spec.Containers[i].RestartPolicy = init.RestartPolicy
			spec.InitContainers = append(spec.InitContainers, spec.Containers[i])
			spec.Containers = slices.Delete(spec.Containers, i, i+1)
		}
	}
}

// setScheduledJob gives a deleted run of a CronJob its Job and its creation time, which its name shows. A fix then goes to the CronJob.
func setScheduledJob(pod *corev1.Pod, lastSeen time.Time) {
	const longestRun = 60 * 24 * time.Hour // with the time for which an ended pod is kept
	// The Job's name is followed by a random suffix, and in an Indexed Job by the index before that.
	job := pod.Name
	for range 2 {
		job = job[:max(strings.LastIndexByte(job, '-'), 0)]
		cronJob, isScheduled := workload.CronJobOf(job)
		if !isScheduled {
			continue
		}
		if minutes, err := strconv.ParseInt(job[len(cronJob)+1:], 10, 32); err == nil && lastSeen.Sub(time.Unix(60*minutes, 0)).Abs() < longestRun {
			pod.CreationTimestamp = metav1.Unix(60*minutes, 0)
			pod.GenerateName = job + "-"
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: workload.Job.APIVersion(), Kind: workload.Job.Kind, Name: job, Controller: new(true)}}
		}
		return
	}
}

// containerFromHistory returns the spec of a deleted pod's container, with its last CPU and memory limits. Implausibly large limits are
// skipped or capped, because they would overflow.
func containerFromHistory(h *prometheus.History, name types.NamespacedName, container string) corev1.Container {
	spec := corev1.Container{Name: container}
	for _, r := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		limit, ok := h.Limit(string(r), name, container, h.Until)
		if !ok || limit <= 0 || limit > 1<<60 {
			continue
		}
		if spec.Resources.Limits == nil {
			spec.Resources.Limits = corev1.ResourceList{}
		}
		if r == corev1.ResourceCPU {
			spec.Resources.Limits[r] = *resource.NewMilliQuantity(int64(min(limit, 1e12)*1000), resource.DecimalSI)
		} else {
			spec.Resources.Limits[r] = *resource.NewQuantity(int64(limit), resource.BinarySI)
		}
	}
	return spec
}

// SetControllerFromRecord gives a deleted pod the controller that its record names, so that a fix edits the workload.
func SetControllerFromRecord(pod *corev1.Pod, r removals.Record) {
	kind, known := workload.KindOf(r.Controller.Kind)
	if !known {
		return
	}
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: kind.APIVersion(), Kind: kind.Kind, Name: r.Controller.Name, Controller: new(true)}}
	pod.GenerateName = r.Controller.Name + "-"
	if hash, ok := strings.CutPrefix(r.Controller.Name, r.Workload.Name+"-"); ok && r.Workload.Kind == workload.Deployment.Kind {
		pod.Labels = map[string]string{"pod-template-hash": hash}
	}
}

// sameController reports whether the pod's controller could have generated that pod name.
func sameController(pod *corev1.Pod, name string) bool {
	base := strings.TrimSuffix(pod.GenerateName, "-")
	suffixParts := 1
	if deployment, ok := workload.DeploymentOf(base, pod.Labels); ok {
		base = deployment
		suffixParts = 2 // the template hash, which differs between revisions, and the pod's suffix
	}
	suffix, ok := strings.CutPrefix(name, base+"-")
	if base == "" || !ok {
		return false
	}
	// Generated suffixes have no vowels, so web-api-0 is not a pod of web.
	return strings.Count(suffix, "-") == suffixParts-1 && !strings.ContainsAny(suffix, "aeiouy")
}
