//go:build unix

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"

	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// A badRollout is a change of a Deployment with two replicas, after which the new pod is OOMKilled and the old ones serve.
type badRollout struct {
	name, change string
	// goesBack is set if only a rollback cures it. Otherwise the fix has to restore the amounts.
	goesBack bool
}

// cacheScript holds CACHE_MB of memory. It uses about 300m of CPU however slow the emulator is, because it computes by the clock.
const cacheScript = `sleep 5; dd if=/dev/zero bs=${CACHE_MB}M count=1 | sleep 86400 &
while sleep 1; do
  read now idle </proc/uptime; end=$((${now%.*}${now#*.} + 40))
  while read now idle </proc/uptime; [ ${now%.*}${now#*.} -lt $end ]; do :; done
done`

// TestBadRollouts follows the first fix on the screen, with default flags. The old pods have to keep serving, the template has to be the
// old one again, and the printed verify has to say Fixed.
func TestBadRollouts(t *testing.T) {
	lab := bootNUMALab(t, machine.TwoCPUs)
	lab.defaultFlags = true
	incidents := []badRollout{
		{name: "variable", change: "kubectl set env deploy/variable CACHE_MB=1500", goesBack: true},
		{name: "cuts", change: "kubectl set resources deploy/cuts --requests=cpu=100m,memory=24Mi --limits=cpu=100m,memory=24Mi"},
	}
	var results []string
	cured := 0
	for _, incident := range incidents {
		outcome := "not cured"
		if t.Run(incident.name, func(t *testing.T) { incident.stageAndCure(t, lab) }) {
			outcome = "cured"
			cured++
		}
		results = append(results, fmt.Sprintf("%-10s %s", incident.name, outcome))
	}
	t.Logf("The first fix cured %d of %d:\n%s", cured, len(results), strings.Join(results, "\n"))
}

func (b badRollout) deployment() *appsv1.Deployment {
	deployment := pinnedDeployment(b.name, "1")
	deployment.Spec.Replicas = new(int32(2))
	// This keeps both old pods, as a readiness probe would. A probe takes too much CPU time on an emulated node.
	deployment.Spec.MinReadySeconds = 90
	app := &deployment.Spec.Template.Spec.Containers[0]
	app.Command = []string{"sh", "-c", cacheScript}
	app.Env = []corev1.EnvVar{{Name: "CACHE_MB", Value: "50"}}
	app.Resources = corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("300m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1500m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
	}
	return deployment
}

func (b badRollout) stageAndCure(t *testing.T, lab *numaLab) {
	subject := "deploy/" + b.name
	deploy(t, b.deployment())
	defer lab.sh(t, "kubectl delete --cascade=foreground "+subject)
	defer saveBundleOnFailure(t, subject)
	lab.sh(t, "kubectl rollout status --timeout=10m "+subject)
	original := containersOf(t, b.name)
	oldPods := podsOfApp(t, b.name)
	lab.sh(t, b.change)
	awaitPod(t, b.name, keepsFailing)

	answer := lab.ask(t, "explain", subject)[0].Answer
	if leadsWithRollback := answer.Rollback != nil; leadsWithRollback != b.goesBack {
		t.Errorf("the screen leads with a rollback: %t, want %t", leadsWithRollback, b.goesBack)
	}
	first := cmp.Or(answer.Rollback, answer.Fix)
	if first == nil || answer.Action != noderesreport.ActionFix {
		t.Fatalf("there is no fix, and the action is %s", answer.Action)
	}
	lab.followToFixed(t, *first)
	if now := containersOf(t, b.name); !equality.Semantic.DeepEqual(now, original) {
		t.Errorf("the template has %+v, want %+v", now, original)
	}
	pods := podsOfApp(t, b.name)
	for _, old := range oldPods {
		if !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return pod.UID == old.UID && isServing(pod) }) {
			t.Errorf("the old pod %s no longer serves", old.Name)
		}
	}
}
