package fix_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
)

// raiseMemory takes a limit of 256Mi to 1Gi.
func raiseMemory(pod *facts.Pod) check.Remedy {
	r, _ := memsize.RaiseLimit(pod, pod.Containers()[0], false, memsize.Need{})
	return r
}

func TestRaiseKeepsANewDefault(t *testing.T) {
	withDefault := func(memory string) scene {
		return scene{metadata: ofStatefulSet + `annotations: {kubernetes.io/limit-ranger: "LimitRanger plugin set: memory request for container app; memory limit for container app"},`,
			ask: raiseMemory, command: true, lists: map[string]string{"statefulsets": web("", "", "{}", "updateRevision: old"),
				"limitranges": caps(`{type: Container, default: {memory: ` + memory + `}, defaultRequest: {memory: 128Mi}}`)}}
	}
	same := withDefault("256Mi")
	raised := withDefault("4Gi")
	same.edits = []string{inTemplate("StatefulSet", both("256Mi", "1Gi")), deleteWeb0}
	raised.edits = []string{deleteWeb0}
	raised.says = "4Gi"
	runScenes(t, map[string]scene{"same": same, "raised": raised})
}

func TestRaiseStartsFromTheTemplate(t *testing.T) {
	after := func(template, says string, edits ...string) scene {
		return scene{metadata: ofStatefulSet, ask: raiseMemory, lists: map[string]string{"statefulsets": web("", "", template, "updateRevision: new")},
			edits: append(edits, deleteWeb0), command: true, says: says}
	}
	fargate := after(burstable, "", inTemplate("StatefulSet", both("1Gi", "1Gi")))
	fargate.nodeLabels = "eks.amazonaws.com/compute-type: fargate"
	runScenes(t, map[string]scene{
		"sized by requests":   fargate,
		"limit removed":       after(`{requests: {memory: 128Mi}}`, "web already has no memory limit"),
		"request raised":      after(`{requests: {memory: 280Mi}, limits: {memory: 300Mi}}`, "", inTemplate("StatefulSet", limit("1Gi"))),
		"request now follows": after(`{limits: {memory: 300Mi}}`, "", inTemplate("StatefulSet", both("1Gi", "1Gi"))),
	})
}

func TestAlternativeStaysAtTheTemplatesLimit(t *testing.T) {
	java := func(size string) string {
		return `{limits: {memory: ` + size + `Gi}}, command: [java], args: [-Xmx` + size + `g]`
	}
	alternative := func(pod *facts.Pod) check.Remedy {
		p := profile.ForContainerName(pod, "app")
		heap, _ := p.ConfiguredHeap(memsize.Gi)
		return memsize.Choice{Edit: memsize.SetHeap(p, heap, 1200*memsize.Mi), Need: &memsize.Need{Limit: 3 * memsize.Gi}}.Fixes(p)[1]
	}
	s := scene{metadata: ofStatefulSet, resources: java("1"), ask: alternative, lists: map[string]string{"statefulsets": web("", "", java("2"), "updateRevision: new")}}
	if got := s.remedies(t)[0].Summary; !strings.HasPrefix(got, memsize.StayAtText(2*memsize.Gi)) {
		t.Errorf("%q does not name the limit of 2Gi", got)
	}
}

func TestRaiseIgnoresAnInfeasibleResize(t *testing.T) {
	infeasible := func(pod *facts.Pod) check.Remedy {
		pod.Object.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: corev1.PodReasonInfeasible}}
		return raiseMemory(pod)
	}
	runScenes(t, map[string]scene{"from the limit in force": {metadata: ofDeployment, resources: `{requests: {memory: 4Gi}, limits: {memory: 4Gi}}`, ask: infeasible,
		status: `containerStatuses: [{name: app, resources: ` + burstable + `}],`, lists: map[string]string{"deployments": web("", "", burstable, "")},
		edits: []string{inTemplate("Deployment", both("256Mi", "1Gi"))}, command: true}})
}
