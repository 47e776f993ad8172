package snapshot

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
)

// PastedText is the [Manifest] Tool of a snapshot that was put together from the blocks of a text.
const PastedText = "pasted text"

// otherWorkloads is the kind under which the manifests of all other kinds with a pod template are kept, such as an Argo Rollout.
const otherWorkloads = "PodTemplate"

// OtherWorkloadsResource is the name of their list.
const OtherWorkloadsResource = "podtemplates"

// templateKinds are the lists whose objects have a pod template.
var templateKinds = []string{"Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job", "CronJob", otherWorkloads}

// isWorkloadManifest reports whether an item of any kind has a pod template but no UID, as in a manifest that was never applied.
func isWorkloadManifest(item objectstream.Item) bool {
	hasTemplate := bytes.Contains(item.JSON, []byte(`"template":{`)) && bytes.Contains(item.JSON, []byte(`"containers":[`))
	if item.Err != nil || !hasTemplate || objectstream.String(item.JSON, "metadata", "uid") != "" {
		return false
	}
	// A template deeper in the object, as in the values of a HelmRelease, is only a part of a pod.
	var fields struct {
		Template any
		Spec     struct{ Template, JobTemplate any }
	}
	return json.Unmarshal(item.JSON, &fields) != nil || fields.Template != nil || fields.Spec.Template != nil || fields.Spec.JobTemplate != nil
}

// sizesContainers reports whether the manifest of a custom resource has containers or a memory limit anywhere.
func sizesContainers(item objectstream.Item) bool {
	has := func(text string) bool { return bytes.Contains(item.JSON, []byte(text)) }
	isManifest := item.Kind != "CustomResourceDefinition" && objectstream.String(item.JSON, "metadata", "uid") == ""
	return isManifest && (has(`"containers":[{`) || (has(`"limits":{`) && has(`"memory":"`)))
}

// HasOnlySpec reports whether a pod has no UID, creation time or status, as in a manifest that was never applied.
func HasOnlySpec(pod *corev1.Pod) bool {
	status := &pod.Status
	statuses := len(status.Conditions) + len(status.ContainerStatuses) + len(status.InitContainerStatuses)
	created := pod.UID != "" || !pod.CreationTimestamp.IsZero() || status.StartTime != nil
	return !created && status.Phase == "" && statuses == 0
}

// IsManifest reports whether a pod comes from a manifest that was never applied: it has only a spec, no event refers to it, and the input
// is pasted text, was not collected from a cluster, or has the pod in a file of manifests.
func (s *Snapshot) IsManifest(pod *corev1.Pod) bool {
	if !HasOnlySpec(pod) || (!s.mayHoldManifests() && !s.hasPodVariant(pod.Namespace, pod.Name)) {
		return false
	}
	events, _ := s.Events()
	return !slices.ContainsFunc(events, func(e corev1.Event) bool { return e.InvolvedObject.Name == pod.Name && e.InvolvedObject.Kind == "Pod" })
}

// mayHoldManifests reports whether the input may contain manifests that were never applied: it is pasted text, or shows no sign of having
// been collected from a cluster.
func (s *Snapshot) mayHoldManifests() bool {
	if s.manifest.Tool == PastedText {
		return true
	}
	_, nodesErr := s.Nodes()
	named := slices.DeleteFunc(s.ReadNodes(), fragment.IsUnknown) // the files of a machine are no sign of a cluster
	return s.manifest.CapturedAt.IsZero() && Reason(nodesErr) == ReasonNotCollected && len(named) == 0
}

// Templates returns a pod built from the template of each workload, if the input consists of manifests, such as the output of helm
// template. Each pod is named after its workload, which is its controller. errs has an error for each workload that could not be decoded.
func (s *Snapshot) Templates() (templates []corev1.Pod, errs []error) {
	pods, _ := s.Pods()
	hasRunning := slices.ContainsFunc(pods, func(p corev1.Pod) bool { return !HasOnlySpec(&p) })
	if (hasRunning && s.manifest.Tool != PastedText) || !s.mayHoldManifests() {
		return nil, nil
	}
	for _, kind := range templateKinds {
		var list struct{ Items []json.RawMessage }
		if data, err := s.CustomList(savedKinds[kind].resource); err != nil || json.Unmarshal(data, &list) != nil {
			continue // Snapshot.Unreadable reports lists that exist but cannot be parsed
		}
		for _, item := range list.Items {
			switch pods, err := PodsOfWorkload(item); {
			case err != nil:
				err = intake.NameInvalidQuantity(item, err)
				errs = append(errs, fmt.Errorf("%s %s: %w", printable(cut(objectstream.String(item, "kind"), 63)), printable(cut(objectstream.String(item, "metadata", "name"), 253)), harmless(err)))
			default:
				templates = append(templates, pods...)
			}
		}
	}
	return templates, errs
}

// PodsOfWorkload builds a pod from each template of a workload. It returns none for a workload that has a controller.
func PodsOfWorkload(item []byte) (pods []corev1.Pod, err error) {
	type templated struct{ Template *corev1.PodTemplateSpec }
	var o struct {
		metav1.TypeMeta
		Metadata metav1.ObjectMeta
		templated
		Spec struct {
			templated
			JobTemplate struct{ Spec templated }
		}
	}
	if err := json.Unmarshal(item, &o); err != nil {
		return nil, err
	}
	if metav1.GetControllerOfNoCopy(&o.Metadata) != nil {
		return nil, nil
	}
	templates := []*corev1.PodTemplateSpec{cmp.Or(o.Spec.Template, o.Spec.JobTemplate.Spec.Template, o.Template)}
	if templates[0] == nil || len(templates[0].Spec.Containers) == 0 {
		templates = nestedTemplates(item)
	}
	if len(templates) == 0 {
		return nil, errors.New("no containers in spec.template")
	}
	name := cmp.Or(o.Metadata.Name, o.Metadata.GenerateName, fragment.Unknown)
	for _, template := range templates {
		pod := corev1.Pod{Spec: template.Spec,
			Name: name, Namespace: o.Metadata.Namespace, Labels: template.Labels, Annotations: template.Annotations,
			OwnerReferences: []metav1.OwnerReference{{APIVersion: o.APIVersion, Kind: o.Kind, Name: name, Controller: new(true)}}}
		setDefaultRequests(&pod)
		pods = append(pods, pod)
	}
	return pods, nil
}
