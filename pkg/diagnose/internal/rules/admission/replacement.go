package admission

import (
	"errors"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Verdict is a kubelet's answer to a pod.
type Verdict struct {
	Admitted bool
	// Reason and Message are what the kubelet writes into the status of a pod that it rejects.
	Reason, Message string
}

// AdmitsInPlaceOf replays the admission of a pod by the node's resource managers and the kubelet's fit check,
// after the old pod has terminated. old may be nil. The error says what the replay lacks.
func AdmitsInPlaceOf(n *facts.Node, pod, old *corev1.Pod) (Verdict, error) {
	q, err := newWhatIf(nodeOf(n), Template{Pod: pod}, nil)
	if err != nil {
		return Verdict{}, err
	}
	w, err := q.world(q.now)
	if err != nil {
		return Verdict{}, err
	}
	var gone []types.UID
	if old != nil {
		uid := cgroup.PodUID(old)
		w.ReplayInput, gone = w.Without(uid), []types.UID{types.UID(uid)}
	}
	t, err := q.run(q.now, w, q.pod, gone...)
	if err != nil {
		return Verdict{}, err
	}
	if t.admitted() && !t.fitKnown {
		return Verdict{}, errors.New("the node's allocatable or the requests of its pods are not known")
	}
	if t.admitted() && !w.none && q.now.dependsOnUnlocatedDevices(w.ReplayInput, q.pod, gone...) {
		return Verdict{}, errors.New("the NUMA nodes of the pod's devices are not known")
	}
	v := Verdict{Admitted: t.admitted()}
	v.Reason, v.Message = t.answerText()
	return v, nil
}
