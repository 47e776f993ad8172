package collect

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
)

// beside are the resources of which a report reads little of most objects. An
// object that is nil is left out.
var beside = map[string]func(apiclient.ListItem) (key string, object json.RawMessage, err error){
	"pods": func(l apiclient.ListItem) (string, json.RawMessage, error) {
		var pod corev1.Pod
		if err := l.Decode(&pod); err != nil || nodepod.Ours(&pod) { // told by annotations that are about to go
			return "", nil, err
		}
		raw, err := podBeside(&pod)
		return pod.Namespace + "/" + pod.Name, raw, err
	},
	"nodes": func(l apiclient.ListItem) (string, json.RawMessage, error) {
		var node corev1.Node
		if err := l.Decode(&node); err != nil {
			return "", nil, err
		}
		node.ManagedFields, node.Status.Images, node.Status.VolumesInUse, node.Status.VolumesAttached = nil, nil, nil, nil
		return redactTyped(node, "nodes")
	},
	"replicasets": trimReplicaSet,
	"jobs":        trimJob,
}

// podBeside keeps of a pod where it can run, what holds it there and what it requests: a subset of neighbour-pods in
// allowlist.txt. It works on the typed pod, which it changes, because a cluster may have 150,000 of them.
func podBeside(pod *corev1.Pod) (json.RawMessage, error) {
	if settingsBy(func(key string) string { return pod.Labels[key] }) != nil {
		raw, err := json.Marshal(pod)
		if err == nil {
			raw, _, err = redact(raw, "pods", ofCluster)
		}
		return raw, err
	}
	m := &pod.ObjectMeta
	return json.Marshal(&corev1.Pod{
		TypeMeta: kinds["pods"],
		ObjectMeta: metav1.ObjectMeta{
			Name: m.Name, Namespace: m.Namespace, UID: m.UID, Generation: m.Generation, CreationTimestamp: m.CreationTimestamp,
			DeletionTimestamp: m.DeletionTimestamp, DeletionGracePeriodSeconds: m.DeletionGracePeriodSeconds,
			Labels: m.Labels, Annotations: keptAnnotations(m.Annotations), OwnerReferences: m.OwnerReferences, Finalizers: m.Finalizers,
			ManagedFields: resizeEntries(m.ManagedFields),
		},
		Spec: trimSpec(&pod.Spec), Status: trimStatus(&pod.Status),
	})
}

// keptAnnotations removes the annotations that no rule reads, and masks the others.
func keptAnnotations(annotations map[string]string) map[string]string {
	maps.DeleteFunc(annotations, func(key, _ string) bool { return !allowlist.KeepsAnnotation(key) })
	for key, value := range annotations {
		annotations[key] = mask.Text(value)
	}
	return annotations
}

func trimSpec(s *corev1.PodSpec) corev1.PodSpec {
	for _, list := range [][]corev1.Container{s.InitContainers, s.Containers} {
		for i, c := range list {
			list[i] = corev1.Container{Name: c.Name, Image: c.Image, Ports: c.Ports, Resources: c.Resources, ResizePolicy: c.ResizePolicy,
				RestartPolicy: c.RestartPolicy, RestartPolicyRules: c.RestartPolicyRules, VolumeMounts: localMounts(s, c.VolumeMounts)}
		}
	}
	for i := range s.Volumes {
		trimVolume(&s.Volumes[i].VolumeSource)
	}
	return corev1.PodSpec{
		InitContainers: s.InitContainers, Containers: s.Containers, Volumes: s.Volumes,
		NodeName: s.NodeName, NodeSelector: s.NodeSelector, Affinity: s.Affinity, Tolerations: s.Tolerations,
		TopologySpreadConstraints: s.TopologySpreadConstraints, SchedulerName: s.SchedulerName, SchedulingGates: s.SchedulingGates,
		Priority: s.Priority, PriorityClassName: s.PriorityClassName, PreemptionPolicy: s.PreemptionPolicy, RuntimeClassName: s.RuntimeClassName,
		Overhead: s.Overhead, Resources: s.Resources, ResourceClaims: s.ResourceClaims, OS: s.OS, ReadinessGates: s.ReadinessGates,
		RestartPolicy: s.RestartPolicy, TerminationGracePeriodSeconds: s.TerminationGracePeriodSeconds, ActiveDeadlineSeconds: s.ActiveDeadlineSeconds,
		HostNetwork: s.HostNetwork, HostPID: s.HostPID, HostIPC: s.HostIPC, HostUsers: s.HostUsers, ShareProcessNamespace: s.ShareProcessNamespace,
	}
}

// localMounts keeps where and how a container mounts the volumes that do not outlive its pod or node. That tells data from scratch files.
func localMounts(spec *corev1.PodSpec, mounts []corev1.VolumeMount) (kept []corev1.VolumeMount) {
	for _, mount := range mounts {
		isLocal := func(volume corev1.Volume) bool {
			return volume.Name == mount.Name && (volume.EmptyDir != nil || volume.HostPath != nil || volume.Ephemeral != nil)
		}
		if slices.ContainsFunc(spec.Volumes, isLocal) {
			kept = append(kept, corev1.VolumeMount{Name: mount.Name, MountPath: mount.MountPath, ReadOnly: mount.ReadOnly})
		}
	}
	return kept
}

// trimVolume keeps the sources that tie a pod to a node, and only the type of the others.
func trimVolume(v *corev1.VolumeSource) {
	kept := corev1.VolumeSource{EmptyDir: v.EmptyDir, HostPath: v.HostPath, PersistentVolumeClaim: v.PersistentVolumeClaim}
	from, to := reflect.ValueOf(v).Elem(), reflect.ValueOf(&kept).Elem()
	for i := range from.NumField() {
		if field := to.Field(i); field.Kind() == reflect.Pointer && field.IsNil() && !from.Field(i).IsNil() {
			field.Set(reflect.New(field.Type().Elem()))
		}
	}
	if v.CSI != nil {
		kept.CSI.Driver = v.CSI.Driver
	}
	*v = kept
}

func trimStatus(s *corev1.PodStatus) corev1.PodStatus {
	for i := range s.Conditions {
		c := &s.Conditions[i]
		c.Message = keepStandardMessage(c.Message, c.Reason, string(c.Type))
	}
	for _, list := range [][]corev1.ContainerStatus{s.InitContainerStatuses, s.ContainerStatuses} {
		for i, c := range list {
			for _, state := range []corev1.ContainerState{c.State, c.LastTerminationState} {
				if state.Waiting != nil {
					state.Waiting.Message = keepStandardMessage(state.Waiting.Message, state.Waiting.Reason, "")
				}
				if state.Terminated != nil {
					state.Terminated.Message = ""
				}
			}
			// By their IDs the kubelet's counters are told apart.
			list[i] = corev1.ContainerStatus{Name: c.Name, ContainerID: c.ContainerID, Ready: c.Ready, Started: c.Started, RestartCount: c.RestartCount,
				State: c.State, LastTerminationState: c.LastTerminationState,
				Resources: c.Resources, AllocatedResources: c.AllocatedResources, AllocatedResourcesStatus: c.AllocatedResourcesStatus}
		}
	}
	return corev1.PodStatus{
		Phase: s.Phase, Reason: s.Reason, Message: keepStandardMessage(s.Message, s.Reason, ""), Conditions: s.Conditions, QOSClass: s.QOSClass,
		StartTime: s.StartTime, NominatedNodeName: s.NominatedNodeName, ObservedGeneration: s.ObservedGeneration, Resize: s.Resize,
		Resources: s.Resources, AllocatedResources: s.AllocatedResources, ExtraNodeAllocatableResources: s.ExtraNodeAllocatableResources,
		ResourceClaimStatuses: s.ResourceClaimStatuses, ExtendedResourceClaimStatus: s.ExtendedResourceClaimStatus,
		InitContainerStatuses: s.InitContainerStatuses, ContainerStatuses: s.ContainerStatuses,
	}
}

// trim leaves out the pod spec of a workload that is one of many, unless it holds settings.
func trim(o map[string]any, resource string) {
	if resource != "deployments" && resource != "replicasets" && resource != "replicationcontrollers" && resource != "jobs" {
		return
	}
	spec, _ := o["spec"].(map[string]any)
	template, _ := spec["template"].(map[string]any)
	templateMeta, _ := template["metadata"].(map[string]any)
	if settingsOf(templateMeta) == nil {
		delete(template, "spec")
	}
}
