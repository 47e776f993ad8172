package placement

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

func TestDestinationsLostIn116(t *testing.T) {
	for name, edit := range map[string]func(*world){
		"a sidecar takes the host port": func(w *world) {
			for i := range w.pods {
				w.pods[i].Spec.InitContainers = []corev1.Container{{RestartPolicy: new(corev1.ContainerRestartPolicyAlways), Ports: []corev1.ContainerPort{{HostPort: 80}}}}
			}
		},
		"the node is drained for a reboot": rebootSecondNode,
	} {
		for version, moves := range map[string]int{"1.15.0": 1, "1.16.0": 0} {
			w := newWorld()
			w.minor = version
			edit(w)
			if answer := w.answer(t); len(answer.Moves) != moves {
				t.Errorf("%s on %s: got %s, want %d moves", name, version, spell(answer), moves)
			}
		}
	}
}

func TestRebootingNodeIsOutsideTheLimitsIn116(t *testing.T) {
	for version, nowhere := range map[string]int{"1.15.0": 1, "1.16.0": 0} {
		w := newWorld()
		w.minor = version
		w.pool.Spec.Limits = corev1.ResourceList{nodes: resource.MustParse("1")}
		request(&w.pods[1], corev1.ResourceCPU, "4")
		rebootSecondNode(w)
		if answer := w.answer(t); len(answer.Nowhere()) != nowhere {
			t.Errorf("%s: %d pods fit nowhere, want %d", version, len(answer.Nowhere()), nowhere)
		}
	}
}

func rebootSecondNode(w *world) {
	w.claims[1].Status.Conditions = append(w.claims[1].Status.Conditions, metav1.Condition{Type: karpenter.ConditionRebooting, Status: metav1.ConditionTrue})
}

func TestFinishedPodsAddToTheDisruptionCost(t *testing.T) {
	world := newPriced()
	world.minor = "1.16.0"
	world.pool.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "1"}}
	request(&world.pods[1], corev1.ResourceCPU, "1")
	finished := newPod("job", "n1")
	finished.Status.Phase = corev1.PodSucceeded
	world.pods = append(world.pods, finished)
	if first := world.planner(t).Settle().Commands[0].Removed[0].Name(); first != "n2" {
		t.Errorf("%s goes first, want n2", first)
	}
}

// n1 has the fewest pods. Whether it goes alone depends on which of the tied nodes comes next, because n2 cannot go.
func TestTieBehindTheFirstNodeIsMarked(t *testing.T) {
	world := newPriced()
	world.minor = "1.16.0"
	world.known.Record = true
	third := world.nodes[1].DeepCopy()
	third.Name = "n3"
	third.Spec.ProviderID = "p:///n3"
	claim := world.claims[1]
	claim.Name = "cn3"
	claim.Status.ProviderID = third.Spec.ProviderID
	world.nodes = append(world.nodes, *third)
	world.claims = append(world.claims, claim)
	world.pods = []corev1.Pod{newPod("a", "n1"), newPod("b", "n2"), newPod("c", "n2"), newPod("d", "n3"), newPod("e", "n3")}
	world.nodes[1].Labels["disk"] = "ssd"
	world.pods[1].Spec.NodeSelector = map[string]string{"disk": "ssd"}
	first := world.planner(t).Settle().Commands[0]
	if tied := first.Record.Tied; first.Step != SingleNode || len(tied) != 1 || tied[0].Name() != "n3" {
		t.Errorf("got %s with %d tied nodes, want n1 alone and tied with n3", first.Step, len(tied))
	}
}
