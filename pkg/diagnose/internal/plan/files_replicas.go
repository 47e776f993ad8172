package plan

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// applyHPAs adds the HPAs of the manifests to the simulation. It returns the manifests' workloads plus the existing workloads that those
// HPAs target, and a warning for each HPA that cannot be simulated.
func (s *search) applyHPAs(files *Files) (all []Workload, warnings []string) {
	all = slices.Clone(files.Workloads)
	for i := range files.HPAs {
		hpa := &files.HPAs[i]
		s.hpas.Put(hpa)
		ref := workload.Ref{Kind: workload.Deployment, Namespace: hpa.Namespace, Name: hpa.Spec.ScaleTargetRef.Name}
		if hpa.Spec.ScaleTargetRef.Kind == workload.StatefulSet.Kind {
			ref.Kind = workload.StatefulSet
		}
		switch pods := s.podsOf[workloadName(ref)]; {
		case ref.Kind.Kind == hpa.Spec.ScaleTargetRef.Kind && slices.ContainsFunc(all, func(workload Workload) bool { return workloadName(workload.Ref) == workloadName(ref) }):
			continue
		case ref.Kind.Kind == hpa.Spec.ScaleTargetRef.Kind && len(pods) > 0:
			template := corev1.PodTemplateSpec{ObjectMeta: pods[0].ObjectMeta, Spec: pods[0].Spec}
			template.Spec.Volumes = nil // they are that replica's
			all = append(all, Workload{Ref: ref, Template: template})
		default:
			warnings = append(warnings, fmt.Sprintf("HPA %s/%s is not simulated: its target is no Deployment or StatefulSet with pods.", hpa.Namespace, hpa.Name))
		}
	}
	return all, warnings
}

// scaleByHPA sets the workload's replicas to the number at which its HPA settles, records that in applied, and returns a note about it.
// grows is true if the HPA adds replicas, or may.
func (s *search) scaleByHPA(target *Workload, applied *report.PlanApplied) (note string, grows bool) {
	name := workloadName(target.Ref)
	pods := slices.DeleteFunc(slices.Clone(s.podsOf[name]), func(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil })
	hpa := s.hpas.Of(facts.ObjectRefOf(target.Ref))
	pod := s.podWithInjectedContainers(target, pods)
	resized := len(pods) > 0 && !sameRequests(pods[0], pod)
	if hpa == nil {
		if s.hpasErr != nil && resized {
			return "HPAs were not read; one with a utilization target would change the replicas of " + name + ".", false
		}
		return "", false
	}
	from := int(ptr.Deref(target.Replicas, int32(max(len(pods), 1))))
	edited := false
	for i := range s.Files.HPAs {
		edited = edited || hpa.HorizontalPodAutoscaler == &s.Files.HPAs[i]
	}
	if unchanged := from == len(pods) && !resized && !edited; from < 0 || unchanged {
		return "", false
	}
	forecast := hpa.Settle(pod, from, averageLoad(pods, s.usage.sampledUsage))
	target.Replicas = new(int32(forecast.Replicas))
	replicas := report.PlanReplicas{Workload: name, HPA: hpa.Name, Now: len(pods)}
	if !forecast.Unknown {
		replicas.After = &forecast.Replicas
	}
	applied.Replicas = append(applied.Replicas, replicas)
	unpredictable := (forecast.Unknown && resized) || forecast.NoRequest != ""
	return describeHPAForecast(hpa, forecast, name, len(pods)), len(pods) > 0 && (forecast.Replicas > len(pods) || unpredictable)
}

// describeHPAForecast explains how an HPA would scale the named workload from its current number of replicas.
func describeHPAForecast(hpa *facts.HPA, f facts.Forecast, name string, current int) string {
	_, maxReplicaCount, bounded := hpa.Bounds()
	text := fmt.Sprintf("HPA %s would scale %s from %d to %s", hpa.Name, name, current, check.Plural(f.Replicas, "replica"))
	if f.Replicas == current {
		text = fmt.Sprintf("HPA %s would keep %s at %s", hpa.Name, name, check.Plural(current, "replica"))
	}
	switch {
	case f.Unknown && bounded:
		return fmt.Sprintf("The usage of %s is not known. %s simulated, but HPA %s may run up to %d.", name, check.Plural(f.Replicas, "replica")+check.Verb(f.Replicas, " is", " are"), hpa.Name, maxReplicaCount)
	case f.Unknown:
		return fmt.Sprintf("HPA %s may change the replicas of %s; its bounds were not read.", hpa.Name, name)
	case f.NoRequest != "":
		return fmt.Sprintf("%s. It cannot scale by %s while a container has no requests.%[2]s.", text, f.NoRequest)
	case f.Resource == "":
		return text + "."
	case f.Replicas == maxReplicaCount && f.Replicas > current:
		text += ", its maximum"
	}
	text += fmt.Sprintf(": usage is %d%% of the new requests.%s, and the target %d%%.", f.Utilization, f.Resource, f.Target)
	if f.Resource == corev1.ResourceMemory && f.Replicas > current {
		text += " More replicas are assumed not to lower the memory of each."
	}
	return text
}

// podWithInjectedContainers returns a new pod of the workload, with the containers that admission added to its current pods. An HPA counts
// them too.
func (s *search) podWithInjectedContainers(target *Workload, pods []*corev1.Pod) *corev1.Pod {
	pod := target.newPod(0, nil)
	stored := s.workloads[workloadName(target.Ref)]
	if stored == nil || len(pods) == 0 || len(stored.Template.Spec.Containers) == 0 {
		return pod
	}
	own := slices.Concat(longRunningContainers(pod), longRunningContainers(&corev1.Pod{Spec: stored.Template.Spec}))
	for _, c := range facts.ContainersOf(pods[0]) {
		switch {
		case slices.Contains(own, c.Name):
			continue
		case c.Sidecar:
			pod.Spec.InitContainers = append(pod.Spec.InitContainers, c.Container)
		case !c.Init:
			pod.Spec.Containers = append(pod.Spec.Containers, c.Container)
		}
	}
	return pod
}

func sameRequests(left, right *corev1.Pod) bool {
	requests := func(pod *corev1.Pod) map[string]corev1.ResourceList {
		out := map[string]corev1.ResourceList{}
		if pod.Spec.Resources != nil {
			out[""] = pod.Spec.Resources.Requests
		}
		for _, c := range facts.ContainersOf(pod) {
			if !c.Init || c.Sidecar {
				out[c.Name] = c.Resources.Requests
			}
		}
		return out
	}
	return equality.Semantic.DeepEqual(requests(left), requests(right))
}
