package lifecycle

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestYoungPodThatCanNeverFit(t *testing.T) {
	const message = "0/1 nodes are available: 1 Insufficient cpu, 1 Insufficient nvidia.com/gpu."
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	for name, test := range map[string]struct {
		cpus, gpus, pool string
		newNode          bool
		somePods         bool
		atOnce           bool
		firstFigure      string
	}{
		"larger than the node":            {cpus: "100", atOnce: true, firstFigure: "cpu"},
		"as a scan of one namespace sees": {cpus: "100", somePods: true, atOnce: true, firstFigure: "cpu"},
		"larger than a new node":          {cpus: "100", newNode: true, atOnce: true, firstFigure: "cpu"},
		"what no node offers comes first": {cpus: "100", gpus: "5", atOnce: true, firstFigure: "gpu"},
		"a new node may report devices":   {cpus: "1", gpus: "5", newNode: true, firstFigure: "gpu"},
		"an autoscaler may react":         {cpus: "100", pool: "general", firstFigure: "cpu"},
		"another pod may leave":           {cpus: "6", firstFigure: "cpu"},
	} {
		t.Run(name, func(t *testing.T) {
			waiting := bundletest.GuaranteedPod("a", 5, test.cpus)
			waiting.Spec.NodeName = ""
			waiting.Spec.Containers[0].Resources.Requests["nvidia.com/gpu"] = resource.MustParse(cmp.Or(test.gpus, "0"))
			waiting.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
				Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: message, LastTransitionTime: metav1.NewTime(now.Add(-time.Second)),
			}}}
			other := bundletest.GuaranteedPod("b", 1, "2")
			other.Namespace = "kube-system"
			bundle := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil, waiting, other)(t)
			bundle.Object().Labels = map[string]string{"karpenter.sh/nodepool": test.pool}
			if test.somePods {
				bundle.Files["gaps.json"] = `[{"path": "cluster/pods.json", "reason": "Refused"}]`
			}
			if test.newNode {
				bundle.Object().CreationTimestamp = metav1.NewTime(now.Add(-time.Minute))
			}
			pod := facts.NewPod(facts.NewNode(bundle.Open(), "", now), bundle.Pod())
			wait := WaitsOf(pod)[0]
			if got := wait.IsUnusual(pod); got != test.atOnce {
				t.Errorf("reported at once: got %t, want %t", got, test.atOnce)
			}
			finding := wait.Finding(pod, report.EvidenceMissing)
			if advice := finding.Remedies[0].Summary; test.pool != "" && !strings.Contains(advice, "autoscaler") {
				t.Errorf("the wait does not name the autoscaler: %s", advice)
			}
			figures := finding.Figures
			i := slices.IndexFunc(figures, func(figure report.Figure) bool { return figure.Name == "cpu" || figure.Name == "gpu" })
			if i < 0 || string(figures[i].Name) != test.firstFigure {
				t.Errorf("got the figures %+v, want %s first", figures, test.firstFigure)
			}
		})
	}
}
