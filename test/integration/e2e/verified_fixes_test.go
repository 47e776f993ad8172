//go:build unix

package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// With two CPUs reserved, the NUMA nodes have 6 and 8 to give.
const wholeCores = `{"cpuManagerPolicy": "static", "cpuManagerPolicyOptions": {"full-pcpus-only": "true"}, "reservedSystemCPUs": "0,1", "topologyManagerPolicy": %q}`

// TestPlacementFixes follows the first fix of each problem step by step, and then runs its Verify command. Each subtest can run alone.
func TestPlacementFixes(t *testing.T) {
	lab := bootNUMALab(t, machine.TwoSocketsOfEight)
	strict := fmt.Sprintf(wholeCores, "single-numa-node")

	lab.run(t, "none_to_static", "{}", func(t *testing.T) {
		deployReady(t, pinnedDeployment("upf", "2"))
		lab.followToFixed(t, lab.optionalFix(t, "deploy/upf", "shared-pool-policy-none"))
	})
	lab.run(t, "fractional_request", strict, func(t *testing.T) {
		deployReady(t, pinnedDeployment("half", "2500m"))
		lab.followToFixed(t, lab.optionalFix(t, "deploy/half", "shared-pool-fractional-cpu"))
	})
	lab.run(t, "SMTAlignmentError", strict, func(t *testing.T) {
		deploy(t, pinnedDeployment("smt", "3"))
		awaitPod(t, "smt", hasFailed)
		lab.followToFixed(t, lab.firstFix(t, "deploy/smt", noderesreport.SMTAlignmentRefused))

		reports := lab.ask(t, "placement", "deploy/smt")
		if len(reports) != 2 || reports[0].Answer.Code != noderesreport.ExclusiveCPUs || reports[1].Answer.Fix == nil {
			t.Fatal("want the running pod, and then the rejected ones with a fix")
		}
		lab.sh(t, reports[1].Answer.Fix.Command)
		if left := podsOfApp(t, "smt"); len(left) != 1 || left[0].Name != reports[0].Metadata.Name {
			t.Errorf("%d pods are left, want only the running one", len(left))
		}
	})
	lab.run(t, "pinned_OOM", strict, func(t *testing.T) {
		deployReady(t, pinnedDeployment("small", "2"))
		codec := pinnedDeployment("codec", "6")
		codec.Spec.Template.Spec.Containers[0].Command = []string{"sh", "-c", "dd if=/dev/zero bs=48M count=1 | sleep 86400"}
		deploy(t, codec)
		awaitPod(t, "codec", func(pod corev1.Pod) bool {
			return slices.ContainsFunc(pod.Status.ContainerStatuses, func(status corev1.ContainerStatus) bool { return status.RestartCount > 0 })
		})
		lab.followToFixed(t, lab.firstFix(t, "deploy/codec", noderesreport.ContainerMemoryLimitOOM))
		wantUnharmed(t, "small", "codec")
	})
	lab.run(t, "own_old_pod", strict, func(t *testing.T) {
		deployReady(t, pinnedDeployment("small", "2"), pinnedDeployment("encoder", "6"))
		lab.sh(t, "kubectl rollout restart deploy/encoder")
		awaitPod(t, "encoder", hasFailed)
		lab.followToFixed(t, lab.firstFix(t, "deploy/encoder", noderesreport.TopologyAffinityRefused))
		wantUnharmed(t, "small")
	})
	// A StatefulSet deletes each rejected pod at once, so a list can fall between two of them.
	lab.run(t, "StatefulSet_loop", strict, func(t *testing.T) {
		pinned := pinnedDeployment("shard", "3")
		set := &appsv1.StatefulSet{ObjectMeta: pinned.ObjectMeta, Spec: appsv1.StatefulSetSpec{Selector: pinned.Spec.Selector, Template: pinned.Spec.Template}}
		if _, err := live.client.AppsV1().StatefulSets(namespace).Create(t.Context(), set, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		await(t, "a rejection", func(ctx context.Context) bool {
			rejections := metav1.ListOptions{FieldSelector: "involvedObject.name=shard-0,reason=SMTAlignmentError"}
			events, err := live.client.CoreV1().Events(namespace).List(ctx, rejections)
			return err == nil && len(events.Items) > 1
		})
		lab.followToFixed(t, lab.firstFix(t, "sts/shard", noderesreport.SMTAlignmentRefused))
	})
	// No neighbor may move, so the policy changes. A restart without a drain would reject a neighbor.
	lab.run(t, "fragmentation", strict, func(t *testing.T) {
		small := pinnedDeployment("small", "4")
		small.Spec.Template.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
		deployReady(t, small, pinnedDeployment("ledger", "6"))
		lab.createBare(t, "batch", "4")
		awaitPod(t, "batch", hasFailed)
		lab.followToFixed(t, lab.firstFix(t, "pod/batch", noderesreport.TopologyAffinityRefused))
		wantUnharmed(t, "small", "ledger")
	})
	lab.run(t, "best-effort_split", fmt.Sprintf(wholeCores, "best-effort"), func(t *testing.T) {
		deployReady(t, pinnedDeployment("small", "2"), pinnedDeployment("cache", "2"), pinnedDeployment("ledger", "6"))
		lab.createBare(t, "infer", "4")
		awaitPod(t, "infer", isServing)
		// Either small or cache could make room.
		lab.sh(t, "kubectl create pdb small --selector=app=small --max-unavailable=0")
		defer lab.sh(t, "kubectl delete pdb small")
		protected := podsOfApp(t, "small")[0].UID
		lab.followToFixed(t, lab.firstFix(t, "pod/infer", noderesreport.NUMASplit))
		wantUnharmed(t, "small", "cache", "ledger")
		if podsOfApp(t, "small")[0].UID != protected {
			t.Error("the fix moved a pod that a PDB protects")
		}
	})
}

// sleepingTemplate has no network or token of its own, because those are slow to set up.
func sleepingTemplate(labelKey, name string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{
		Labels: map[string]string{labelKey: name},
		Spec: corev1.PodSpec{
			HostNetwork: true, DNSPolicy: corev1.DNSDefault, AutomountServiceAccountToken: new(false), TerminationGracePeriodSeconds: new(int64(1)),
			Containers: []corev1.Container{{Name: "app", Image: nodepod.DefaultImage, Command: []string{"sleep", "86400"}}},
		},
	}
}

func pinnedDeployment(name, cpus string) *appsv1.Deployment {
	template := sleepingTemplate("app", name)
	size := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpus), corev1.ResourceMemory: resource.MustParse("32Mi")}
	template.Spec.Containers[0].Resources = corev1.ResourceRequirements{Requests: size, Limits: size}
	return &appsv1.Deployment{
		Name: name,
		Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template, ProgressDeadlineSeconds: new(int32(3600))},
	}
}

func deploy(t *testing.T, deployment *appsv1.Deployment) {
	t.Helper()
	if _, err := live.client.AppsV1().Deployments(namespace).Create(t.Context(), deployment, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
}

// deployReady starts one after the other, because the order decides their NUMA nodes.
func deployReady(t *testing.T, deployments ...*appsv1.Deployment) {
	t.Helper()
	for _, deployment := range deployments {
		deploy(t, deployment)
		awaitPod(t, deployment.Name, isServing)
	}
}

func podsOfApp(t *testing.T, app string) []corev1.Pod {
	t.Helper()
	list, err := live.client.CoreV1().Pods(namespace).List(t.Context(), metav1.ListOptions{LabelSelector: "app=" + app})
	if err != nil {
		t.Fatal(err)
	}
	return list.Items
}

func awaitPod(t *testing.T, app string, wanted func(corev1.Pod) bool) {
	t.Helper()
	await(t, "a pod of "+app, func(context.Context) bool { return slices.ContainsFunc(podsOfApp(t, app), wanted) })
}

func await(t *testing.T, what string, happened func(context.Context) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	if err := until(ctx, func(ctx context.Context) (bool, error) { return happened(ctx), nil }); err != nil {
		t.Fatalf("waiting for %s: %v", what, err)
	}
}

func hasFailed(pod corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed && pod.DeletionTimestamp == nil
}

func isServing(pod corev1.Pod) bool {
	statuses := pod.Status.ContainerStatuses
	return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil && len(statuses) > 0 && statuses[0].Ready
}

// wantUnharmed checks that the Deployments run, and that the kubelet has rejected none of their pods.
func wantUnharmed(t *testing.T, apps ...string) {
	t.Helper()
	for _, app := range apps {
		awaitPod(t, app, isServing)
		if slices.ContainsFunc(podsOfApp(t, app), hasFailed) {
			t.Errorf("a pod of %s has failed", app)
		}
	}
}
