package collect

import (
	"bytes"
	"cmp"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// redactOtherWorkloads keeps only the name and the pod templates of each custom workload, because no allowlist knows its other fields.
// Each template becomes an item of its own, in the form of a Deployment.
func redactOtherWorkloads(data []byte) []byte {
	return mapListItems(data, func(item json.RawMessage) json.RawMessage {
		var header metav1.PartialObjectMetadata
		if json.Unmarshal(item, &header) != nil {
			return nil
		}
		pods, err := snapshot.PodsOfWorkload(item)
		if err != nil {
			pods = []corev1.Pod{{}} // stays unreadable, like the input
		}
		var items [][]byte
		for i := range pods {
			items = append(items, redactTemplate(&header, &pods[i]))
		}
		if len(items) == 0 {
			return nil
		}
		return bytes.Join(items, []byte(","))
	})
}

// redactTemplate returns a workload with the kind and name of header, and with what a Deployment's template may keep of a pod.
func redactTemplate(header *metav1.PartialObjectMetadata, pod *corev1.Pod) []byte {
	template := corev1.PodTemplateSpec{Labels: pod.Labels, Annotations: pod.Annotations, Spec: pod.Spec}
	// Nothing here can fail, because the values are typed and Deployments are on the allowlist.
	data, _ := json.Marshal(map[string]any{"metadata": metav1.ObjectMeta{Name: cmp.Or(pod.Name, header.Name), Namespace: header.Namespace}, "spec": map[string]any{"template": template}})
	object, _ := decodeObject(data)
	recordArgumentPositions(object, isUnredacted)
	_, _, _ = redactObject(object, "deployments", own)
	object["apiVersion"] = header.APIVersion
	object["kind"] = header.Kind
	data, _ = json.Marshal(object)
	return intake.Mask(data)
}
