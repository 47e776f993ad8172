package rollout_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// numaScene is Deployment ns/web on node n1, which has the policy single-numa-node. NUMA node 0 has CPUs 1-7 to give, and node 1 has 8-15.
type numaScene struct {
	pods   []corev1.Pod
	pinned map[string]map[string]string
	used   [2]int
	// cpus is the request of the template, whose revision is "new".
	cpus, replicas int
	strategy       appsv1.DeploymentStrategy
	// seconds have passed since the first reading.
	seconds int
}

func (s *numaScene) free(numa int) int { return 7 + numa - s.used[numa] }

// add creates a Ready pod. It has no controller if revision is "".
func (s *numaScene) add(revision string, cpus int) *corev1.Pod {
	pod := bundletest.GuaranteedPod(fmt.Sprintf("web-%s-%d", revision, len(s.pods)), 100+len(s.pods), strconv.Itoa(cpus))
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	if revision != "" {
		pod.Labels = map[string]string{"app": "web", appsv1.DefaultDeploymentUniqueLabelKey: revision}
		pod.OwnerReferences = controlledBy("ReplicaSet", "web-"+revision)
	}
	s.pods = append(s.pods, pod)
	return &s.pods[len(s.pods)-1]
}

func (s *numaScene) run(revision string, cpus, numa int) *corev1.Pod {
	pod := s.add(revision, cpus)
	s.used[numa] += cpus
	first := 8*(numa+1) - s.used[numa]
	if s.pinned == nil {
		s.pinned = map[string]map[string]string{}
	}
	s.pinned[pod.Name] = map[string]string{"app": fmt.Sprintf("%d-%d", first, first+cpus-1)}
	return pod
}

func (s *numaScene) reject(count int) (lastName string) {
	for range count {
		pod := s.add("new", s.cpus)
		pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "TopologyAffinityError", Message: "Pod was rejected: Resources cannot be allocated with Topology locality"}
		lastName = pod.Name
	}
	return lastName
}

func controlledBy(kind, name string) []metav1.OwnerReference {
	return []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: name, UID: types.UID(name), Controller: new(true)}}
}

func (s *numaScene) bundle(t *testing.T) *bundletest.Bundle {
	t.Helper()
	shared := fmt.Sprintf("0-%d", s.free(0))
	if s.free(1) > 0 {
		shared += fmt.Sprintf(",8-%d", 7+s.free(1))
	}
	b := bundletest.OnMachine(bundletest.AdjacentThreads(16, 1, 8, 8), map[string]any{"topologyManagerPolicy": "single-numa-node"}, shared, s.pinned, s.pods...)(t)
	b.Files["bundle.json"] = fmt.Sprintf(`{"formatVersion":1,"capturedAt":"2026-11-30T10:%02d:%02dZ"}`, s.seconds/60, s.seconds%60)
	template := corev1.PodTemplateSpec{Spec: bundletest.GuaranteedPod("", 0, strconv.Itoa(s.cpus)).Spec}
	template.Spec.NodeName = ""
	deployment := appsv1.Deployment{
		Namespace: "ns", Name: "web", UID: "web", Generation: 1,
		Spec:   appsv1.DeploymentSpec{Replicas: new(int32(max(s.replicas, 1))), Template: template, Strategy: s.strategy},
		Status: s.status(),
	}
	var sets []appsv1.ReplicaSet
	for i, name := range []string{"web-old", "web-new"} {
		meta := metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name), OwnerReferences: controlledBy("Deployment", "web")}
		meta.Annotations = map[string]string{"deployment.kubernetes.io/revision": strconv.Itoa(i + 1)}
		sets = append(sets, appsv1.ReplicaSet{ObjectMeta: meta, Spec: appsv1.ReplicaSetSpec{Template: template}})
	}
	for name, items := range map[string]any{"deployments": []any{deployment}, "replicasets": sets, "limitranges": []any{}, "resourcequotas": []any{}} {
		data, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
		if err != nil {
			t.Fatal(err)
		}
		b.Files["cluster/"+name+".json"] = string(data)
	}
	return b
}

// status counts a missing replica as updated, as the controller does until it sees the rejection.
func (s *numaScene) status() appsv1.DeploymentStatus {
	wanted := int32(max(s.replicas, 1))
	status := appsv1.DeploymentStatus{ObservedGeneration: 1, Replicas: wanted, UpdatedReplicas: wanted}
	for _, pod := range s.pods {
		if pod.Labels == nil || !facts.PodReady(&pod) || pod.DeletionTimestamp != nil {
			continue
		}
		status.AvailableReplicas++
		if pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] == "old" {
			status.Replicas++
		}
	}
	return status
}

// randomScene has a neighbor on each NUMA node, and one replica on node 1.
func randomScene(random *rand.Rand, revision string) (scene *numaScene, held int) {
	scene = &numaScene{cpus: 2 + random.IntN(6)}
	held = 2 + random.IntN(4)
	scene.run(revision, held, 1)
	scene.run("", 1+random.IntN(6), 0)
	scene.run("", 1+random.IntN(3), 1)
	return scene, held
}
