package collect

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// FuzzPodOutline: no input panics, and both partial decoders agree with the generated one on whatever an API server can send.
func FuzzPodOutline(f *testing.F) {
	seed, err := (&corev1.Pod{
		Name: "web-0", Namespace: "shop", UID: "u", Labels: map[string]string{"app": "web"}, ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubelet"}},
		Spec:   corev1.PodSpec{NodeName: "node-1", Containers: []corev1.Container{{Name: "app"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "app", RestartCount: 2}}},
	}).Marshal()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _, _ = decodePartialPod(apiclient.ListItem{Data: data, Protobuf: true})
		_, _ = newPodShapes(TopRequest{OfOwners: true}).read(apiclient.ListItem{Data: data, Protobuf: true})

		var pod corev1.Pod
		if pod.Unmarshal(data) != nil || nodepod.Ours(&pod) {
			return
		}
		sent, err := pod.Marshal()
		var want corev1.Pod
		if err != nil || want.Unmarshal(sent) != nil {
			return
		}
		want.ManagedFields = nil
		want.Spec = corev1.PodSpec{NodeName: want.Spec.NodeName}
		if got, _, err := decodePartialPod(apiclient.ListItem{Data: sent, Protobuf: true}); err != nil || !equality.Semantic.DeepEqual(got, &want) {
			t.Errorf("outline %v, %v; want %v", got, err, &want)
		}
		head, err := newPodShapes(TopRequest{OfOwners: true}).read(apiclient.ListItem{Data: sent, Protobuf: true})
		if err != nil || head.Name != want.Name || head.shape.namespace != want.Namespace || head.UID != want.UID ||
			head.Node != want.Spec.NodeName || head.shape.finished != isTerminalPhase(want.Status.Phase) {
			t.Errorf("head %+v, %v; want that of %v", head, err, &want)
		}
	})
}
