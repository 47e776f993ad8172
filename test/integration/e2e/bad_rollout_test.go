//go:build unix

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"

	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// A badRollout is a change of a Deployment, after which its new pod is OOMKilled.
type badRollout struct {
	name, change string
	// goesBack is set if only a rollback cures it. Otherwise the fix has to restore the amounts.
	goesBack bool
	// maxFixes is how many fixes the cure may take.
	maxFixes int
	// hasConfigMap moves the size of the cache into a ConfigMap with the scene's name.
	hasConfigMap bool
	// recreates leaves no old pod, with one replica and the strategy Recreate. Otherwise two old pods serve.
	recreates bool
}

// cacheScript holds CACHE_MB of memory. It uses about 300m of CPU however slow the emulator is, because it computes by the clock.
const cacheScript = `sleep 5; dd if=/dev/zero bs=${CACHE_MB}M count=1 | sleep 86400 &
while sleep 1; do
  read now idle </proc/uptime; end=$((${now%.*}${now#*.} + 40))
  while read now idle </proc/uptime; [ ${now%.*}${now#*.} -lt $end ]; do :; done
done`

// TestBadRollouts follows the fixes with default flags, until the printed verify says Fixed. The old pods have to keep serving, the
// template has to be the old one again, and the next pod has to live.
func TestBadRollouts(t *testing.T) {
	lab := bootNUMALab(t, machine.TwoCPUs)
	lab.defaultFlags = true
	incidents := []badRollout{
		{name: "variable", change: "kubectl set env deploy/variable CACHE_MB=1500", goesBack: true, maxFixes: 1},
		{name: "cuts", change: "kubectl set resources deploy/cuts --requests=cpu=100m,memory=24Mi --limits=cpu=100m,memory=24Mi", maxFixes: 1},
		{name: "configmap", hasConfigMap: true, goesBack: true, maxFixes: 2, change: setCache("configmap", "1500") +
			`; kubectl patch deploy/configmap -p '{"spec":{"template":{"metadata":{"annotations":{"checksum/config":"c0ffee02"}}}}}'`},
		{name: "recreate", change: "kubectl set env deploy/recreate CACHE_MB=1500", recreates: true, goesBack: true, maxFixes: 2},
	}
	var results []string
	curedBy := map[int]int{}
	for _, incident := range incidents {
		t.Run(incident.name, func(t *testing.T) {
			fixes := 0
			defer func() {
				outcome := "not cured"
				if !t.Failed() {
					outcome = fmt.Sprint("cured by fix ", fixes)
					curedBy[fixes]++
				}
				results = append(results, fmt.Sprintf("%-10s %s", incident.name, outcome))
			}()
			fixes = incident.stageAndCure(t, lab)
		})
	}
	t.Logf("The first fix cured %d of %d, and the second %d more:\n%s", curedBy[1], len(results), curedBy[2], strings.Join(results, "\n"))
}

// usualCache is the size in MB that fits into the limit.
const usualCache = "50"

// setCache returns the command that writes a ConfigMap with this size of the cache.
func setCache(name, size string) string {
	return "kubectl create configmap " + name + " --from-literal=CACHE_MB=" + size + " --dry-run=client -o yaml | kubectl apply -f -"
}

func (b badRollout) deployment() *appsv1.Deployment {
	deployment := pinnedDeployment(b.name, "1")
	deployment.Spec.Replicas = new(int32(2))
	// This keeps both old pods, as a readiness probe would. A probe takes too much CPU time on an emulated node.
	deployment.Spec.MinReadySeconds = 90
	app := &deployment.Spec.Template.Spec.Containers[0]
	app.Command = []string{"sh", "-c", cacheScript}
	app.Env = []corev1.EnvVar{{Name: "CACHE_MB", Value: usualCache}}
	app.Resources = corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("300m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1500m"), corev1.ResourceMemory: resource.MustParse("128Mi")},
	}
	if b.hasConfigMap {
		app.Env = nil
		app.EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{Name: b.name}}}
		deployment.Spec.Template.Annotations = map[string]string{"checksum/config": "c0ffee01"}
	}
	if b.recreates {
		deployment.Spec.Replicas = new(int32(1))
		deployment.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	}
	return deployment
}

// stageAndCure returns the number of fixes that the cure took.
func (b badRollout) stageAndCure(t *testing.T, lab *numaLab) int {
	subject := "deploy/" + b.name
	if b.hasConfigMap {
		lab.sh(t, setCache(b.name, usualCache))
	}
	deploy(t, b.deployment())
	defer lab.sh(t, "kubectl delete --cascade=foreground "+subject)
	defer saveBundleOnFailure(t, subject)
	lab.sh(t, "kubectl rollout status --timeout=10m "+subject)
	original := containersOf(t, b.name)
	oldPods := podsOfApp(t, b.name)
	lab.sh(t, b.change)
	awaitPod(t, b.name, keepsFailing)

	fixes := b.cure(t, lab, subject)
	if now := containersOf(t, b.name); !equality.Semantic.DeepEqual(now, original) {
		t.Errorf("the template has %+v, want %+v", now, original)
	}
	pods := podsOfApp(t, b.name)
	stillServes := func(old corev1.Pod) bool {
		return slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return pod.UID == old.UID && isServing(pod) })
	}
	for _, old := range oldPods {
		if !b.recreates && !stillServes(old) {
			t.Errorf("the old pod %s no longer serves", old.Name)
		}
	}
	if b.hasConfigMap {
		b.wantNextPodToLive(t, lab, pods)
	}
	return fixes
}

// cure follows the fix of explain, and then that of verify, until verify says Fixed. It returns the number of fixes.
func (b badRollout) cure(t *testing.T, lab *numaLab, subject string) int {
	t.Helper()
	answer := lab.ask(t, "explain", subject)[0].Answer
	var verify string
	for fixes := 1; fixes <= b.maxFixes; fixes++ {
		if answer.Fix == nil || (fixes == 1 && answer.Action != noderesreport.ActionFix) {
			t.Fatalf("there is no fix, and the action is %s", answer.Action)
		}
		wentBack := b.follow(t, lab, *answer.Fix)
		if fixes == 1 && !b.recreates && wentBack != b.goesBack {
			t.Errorf("the first fix goes back: %t, want %t", wentBack, b.goesBack)
		}
		verify = cmp.Or(strings.TrimPrefix(answer.Fix.Verify, "kubectl noderes "), verify)
		if verify == "" {
			t.Fatal("the fix has no Verify")
		}
		answer = lab.ask(t, strings.Fields(verify)...)[0].Answer
		if answer.Reason == "NoPodStarted" { // verify asks for a new replica, which only proves the fix and does not count as another
			lab.sh(t, "kubectl scale --replicas=3 "+subject)
			answer = lab.ask(t, strings.Fields(verify)...)[0].Answer
		}
		if !b.recreates && !slices.ContainsFunc(podsOfApp(t, b.name), isServing) {
			t.Errorf("no pod serves after fix %d", fixes)
		}
		if answer.State == noderesreport.StateFixed {
			return fixes
		}
	}
	t.Fatalf("verify says %s after %d fixes", answer.Heading(), b.maxFixes)
	return 0
}

// follow performs a fix, and reports whether it went back. The only step by hand is to restore the ConfigMap that the fix names.
func (b badRollout) follow(t *testing.T, lab *numaLab, fix noderesreport.Fix) (wentBack bool) {
	t.Helper()
	steps := fix.Steps
	if len(steps) == 0 {
		steps = []noderesreport.Step{{Command: fix.Command}}
	}
	for _, step := range steps {
		restores := b.hasConfigMap && strings.Contains(step.Manual, "ConfigMap "+b.name)
		if restores {
			lab.sh(t, setCache(b.name, usualCache))
		}
		if step.Command != "" {
			lab.sh(t, step.Command)
		} else if !restores {
			t.Fatalf("the step %q is not understood", step.Manual)
		}
		wentBack = wentBack || restores || strings.Contains(step.Command, "rollout undo")
	}
	return wentBack
}

// wantNextPodToLive deletes a pod, as a drain would. Its replacement has to outlive the filling of its cache.
func (b badRollout) wantNextPodToLive(t *testing.T, lab *numaLab, pods []corev1.Pod) {
	t.Helper()
	lab.sh(t, "kubectl delete pod "+pods[0].Name)
	isNew := func(pod corev1.Pod) bool {
		return !slices.ContainsFunc(pods, func(old corev1.Pod) bool { return old.UID == pod.UID })
	}
	wasKilled := func(pod corev1.Pod) bool {
		return isNew(pod) && len(pod.Status.ContainerStatuses) > 0 && pod.Status.ContainerStatuses[0].RestartCount > 0
	}
	awaitPod(t, b.name, func(pod corev1.Pod) bool {
		return wasKilled(pod) || (isNew(pod) && isServing(pod) && time.Since(pod.CreationTimestamp.Time) > 90*time.Second)
	})
	if slices.ContainsFunc(podsOfApp(t, b.name), wasKilled) {
		t.Error("verify said Fixed, and the next pod is killed")
	}
}
