package collect

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func TestStatefulSetIsListedUntilItsPodHasANode(t *testing.T) {
	const pinned = `{"limits": {"cpu": "6"}}`
	unbound := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodPending}}
	unschedulable := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled}}}}
	bound := &corev1.Pod{Spec: corev1.PodSpec{NodeName: "n1"}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
	for name, c := range map[string]struct {
		resources string
		// moments has the pod at each list. The last one stays.
		moments   []*corev1.Pod
		wantLists int
	}{
		"absent, unbound, and then bound": {pinned, []*corev1.Pod{nil, unbound, bound}, 3},
		"a device":                        {`{"limits": {"example.com/gpu": "1"}}`, []*corev1.Pod{nil, bound}, 2},
		"bound at once":                   {pinned, []*corev1.Pod{bound}, 1},
		"unschedulable":                   {pinned, []*corev1.Pod{unschedulable}, 1},
		"never created":                   {pinned, []*corev1.Pod{nil}, 1 + maxRelists},
		"a fraction of a CPU":             {`{"limits": {"cpu": "1500m"}}`, []*corev1.Pod{nil}, 1},
		"a request below the limit":       {`{"limits": {"cpu": "2"}, "requests": {"cpu": "1"}}`, []*corev1.Pod{nil}, 1},
	} {
		set := fmt.Appendf(nil, `{"spec": {"template": {"spec": {"containers": [{"resources": %s}]}}}}`, c.resources)
		lists := 0
		_, err := listBoundPods(t.Context(), workload.StatefulSet, set, func() (found selected, err error) {
			if pod := c.moments[min(lists, len(c.moments)-1)]; pod != nil {
				found = selected{pods: []selectedPod{{pod: pod}}, total: 1}
			}
			lists++
			return found, nil
		})
		if err != nil || lists != c.wantLists {
			t.Errorf("%s: %d lists, want %d; %v", name, lists, c.wantLists, err)
		}
	}
}
