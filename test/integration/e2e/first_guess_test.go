//go:build unix

package e2e

import (
	"bytes"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// TestFirstGuesses stages pods that exceed a storage limit, or have two failing containers. The first fix has to cure each, and the alternative
// of verify has to lower each guess that is above the goal.
func TestFirstGuesses(t *testing.T) {
	lab := bootNUMALab(t, machine.TwoCPUs)
	lab.defaultFlags = true
	for document := range bytes.SplitSeq(testdata(t, "first-guesses.yaml"), []byte("\n---\n")) {
		deployment := deploymentOf(t, document)
		// The scenes run in turn. Two of them can fill the emulated CPUs, and then the debug pod does not start within the default timeout.
		t.Run(deployment.Name, func(t *testing.T) {
			subject := "deploy/" + deployment.Name
			deploy(t, deployment)
			defer lab.sh(t, "kubectl delete "+subject)
			defer saveBundleOnFailure(t, subject)
			awaitPod(t, deployment.Name, keepsFailing)
			first := lab.ask(t, "explain", subject)[0].Answer.Fix
			if first == nil {
				t.Fatal("there is no fix")
			}
			verified := lab.followToFixed(t, *first)
			guessed := containersOf(t, deployment.Name)
			if next := loweringOf(verified); len(next.Edits) > 0 {
				lab.sh(t, next.Command+"\nkubectl rollout status "+subject)
				time.Sleep(time.Minute)
				if slices.ContainsFunc(podsOfApp(t, deployment.Name), keepsFailing) {
					t.Error("the lower amounts are too low")
				}
			}
			wantLoweredGuesses(t, deployment, guessed, verified.Verification.Containers)
		})
	}
}

// loweringOf returns the alternative that lowers the sizes to what a watch measured, or the zero value.
func loweringOf(verified noderesreport.Report) noderesreport.Remedy {
	for _, f := range verified.Findings {
		for _, remedy := range f.Remedies {
			if remedy.Harm == noderesreport.HarmLowersOnShortData {
				return remedy
			}
		}
	}
	return noderesreport.Remedy{}
}

func deploymentOf(t *testing.T, manifest []byte) *appsv1.Deployment {
	t.Helper()
	var pod corev1.Pod
	if err := yaml.UnmarshalStrict(manifest, &pod); err != nil {
		t.Fatal(err)
	}
	for i := range pod.Spec.Containers {
		pod.Spec.Containers[i].Image = nodepod.DefaultImage
	}
	deployment := pinnedDeployment(pod.Name, "1")
	deployment.Spec.Template.Spec.Containers = pod.Spec.Containers
	deployment.Spec.Template.Spec.Volumes = pod.Spec.Volumes
	return deployment
}

func keepsFailing(pod corev1.Pod) bool {
	return hasFailed(pod) || slices.ContainsFunc(pod.Status.ContainerStatuses, func(status corev1.ContainerStatus) bool { return status.RestartCount > 1 })
}

func containersOf(t *testing.T, deployment string) []corev1.Container {
	t.Helper()
	now, err := live.client.AppsV1().Deployments(namespace).Get(t.Context(), deployment, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return now.Spec.Template.Spec.Containers
}

// wantLoweredGuesses prints each changed request as a multiple of the measured need. One above the goal has to be lower than the first guess,
// or the smallest that the plugin advises. The bound is higher than the goal, because the advice leaves room for the page cache.
func wantLoweredGuesses(t *testing.T, original *appsv1.Deployment, guessed []corev1.Container, measured []noderesreport.WatchedContainer) {
	t.Helper()
	const (
		goal  = 1.5
		bound = 3
	)
	smallest := map[corev1.ResourceName]float64{corev1.ResourceMemory: 32 << 20, corev1.ResourceCPU: 0.1}
	for i, container := range containersOf(t, original.Name) {
		need := map[corev1.ResourceName]float64{
			corev1.ResourceMemory: float64(ptr.Deref(measured[i].PeakBytes, 0)), corev1.ResourceCPU: ptr.Deref(measured[i].PeakCPU, 0),
		}
		for name, request := range container.Resources.Requests {
			if request.Equal(original.Spec.Template.Spec.Containers[i].Resources.Requests[name]) {
				continue
			}
			amount := request.AsApproximateFloat64()
			guess := guessed[i].Resources.Requests[name]
			t.Logf("%s requests %s of %s, which is %.2f times its need (goal %.1f); the guess was %s", container.Name, &request, name, amount/need[name], goal, &guess)
			if amount > max(goal*need[name], smallest[name]) && request.Cmp(guess) >= 0 {
				t.Error("the guess was not lowered")
			}
			if amount > max(bound*need[name], smallest[name]) {
				t.Errorf("want at most %d times the need", bound)
			}
		}
	}
}
