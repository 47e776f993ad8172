package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// The conditions under which a rollout may hang.
const (
	withDisk         = "disk"
	withAntiAffinity = "anti-affinity"
	withSmallNodes   = "small-nodes"
	withCordon       = "cordon"
	withQuota        = "quota"
	withNothing      = "nothing"
)

// rolloutScene is a workload named web on nodes of its own. Its pods request 256Mi, and are OOMKilled or throttled.
type rolloutScene struct {
	kind, strategy  string
	throttled       bool
	conditions      []string
	replicas, nodes int
	// spareMiB is what a small node has beyond its pods, and sparePods how many more pods a quota holds.
	spareMiB, sparePods int
}

func generateRollout(seed uint64, i int) rolloutScene {
	rng := rand.New(rand.NewPCG(seed, uint64(i)))
	conditions := []string{withDisk, withAntiAffinity, withSmallNodes, withCordon, withQuota, withNothing}
	scene := rolloutScene{
		kind: pick(rng, "Deployment", "Deployment", "Deployment", "Deployment", "StatefulSet"), throttled: i/len(conditions)%2 == 1,
		conditions: []string{conditions[i%len(conditions)], pick(rng, append(conditions, withNothing, withNothing)...)},
		replicas:   pick(rng, 1, 1, 2, 2, 3, 4), nodes: pick(rng, 1, 2, 2, 3), spareMiB: pick(rng, 100, 300, 800, 1100), sparePods: pick(rng, 0, 1, 4, 20),
	}
	if scene.kind == "Deployment" {
		scene.strategy = pick(rng, "", "", "", "type: Recreate", "rollingUpdate: {maxUnavailable: 0}", "rollingUpdate: {maxUnavailable: 1}")
	}
	if scene.has(withDisk) {
		scene.replicas = 1
	}
	if scene.has(withAntiAffinity) {
		scene.nodes = scene.replicas + pick(rng, 0, 0, 1)
	}
	return scene
}

func (s rolloutScene) has(condition string) bool { return slices.Contains(s.conditions, condition) }

func (s rolloutScene) subject() string { return strings.ToLower(s.kind) + "/web" }

func (s rolloutScene) manifests(namespace string) string {
	spec := fmt.Sprintf("replicas: %d,", s.replicas)
	if s.strategy != "" {
		spec += " strategy: {" + s.strategy + "},"
	}
	var podFields, storage string
	if s.has(withAntiAffinity) {
		podFields += `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
			{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}, `
	}
	if s.has(withDisk) {
		podFields += `volumes: [{name: disk, persistentVolumeClaim: {claimName: disk}}], `
		storage = `---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: NAMESPACE}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi},
  csi: {driver: disk.example.com, volumeHandle: NAMESPACE}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: disk}, spec: {accessModes: [ReadWriteOnce], volumeName: NAMESPACE,
  resources: {requests: {storage: 1Gi}}}}
`
	}
	workload := apps(s.kind, "", spec, `{requests: {cpu: 400m, memory: 256Mi}, limits: {cpu: 500m, memory: 256Mi}}`)
	workload = strings.Replace(workload, "nodeSelector:", podFields+"nodeSelector:", 1)
	return strings.ReplaceAll(storage+"---\n"+workload, "NAMESPACE", namespace)
}

// startScene runs the workload in a new namespace, and then brings about its conditions and its problem.
func (h *hungry) startScene(t *testing.T, scene rolloutScene, namespace string) terminal {
	t.Helper()
	memory := 16 << 10
	if scene.has(withSmallNodes) {
		memory = (scene.replicas+scene.nodes-1)/scene.nodes*256 + scene.spareMiB
	}
	for i := range scene.nodes {
		node := h.addNode(t, fmt.Sprint(namespace, "-", i), namespace, fmt.Sprint(memory, "Mi")).Name
		h.patchNode(t, node, `{"metadata":{"labels":{"kubernetes.io/hostname":"`+node+`"},
			"annotations":{"volumes.kubernetes.io/controller-managed-attach-detach":"true"}}}`)
	}
	h.ensureNamespace(t.Context(), t, namespace)
	admin := h.terminalOf(t, "admin", "system:masters")
	admin.env = append(admin.env, "NAMESPACE="+namespace)
	admin.write(t, "manifest.yaml", scene.manifests(namespace))
	admin.must(t, "kubectl create --validate=false -f manifest.yaml")
	if !scene.throttled {
		h.flapping.Store(namespace, true)
	}
	isStarting := func(pod corev1.Pod) bool {
		return !isReady(&pod) || (!scene.throttled && pod.Status.ContainerStatuses[0].RestartCount == 0)
	}
	pods := h.until(t, namespace, "the pods run", func(pods []corev1.Pod) bool {
		return len(pods) == scene.replicas && !slices.ContainsFunc(pods, isStarting)
	})
	if scene.has(withCordon) {
		h.patchNode(t, pods[0].Spec.NodeName, `{"spec":{"unschedulable":true}}`)
	}
	if scene.has(withQuota) {
		held := scene.replicas + scene.sparePods
		admin.must(t, fmt.Sprintf("kubectl create quota team --hard=limits.memory=%dMi,limits.cpu=%s", held*256, resource.NewMilliQuantity(int64(held)*500, resource.DecimalSI)))
		admin.must(t, "kubectl wait --timeout=60s --for=jsonpath={.status.used} resourcequota/team")
	}
	if scene.throttled {
		h.useWholeCPULimit(t, pods)
	}
	return admin
}

func (h *hungry) patchNode(t *testing.T, name, patch string) {
	t.Helper()
	_, err := h.admin.CoreV1().Nodes().Patch(t.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	noError(t, err)
}

// useWholeCPULimit reports that the pods have run for an hour, and are at their CPU limit.
func (h *hungry) useWholeCPULimit(t *testing.T, pods []corev1.Pod) {
	t.Helper()
	for _, pod := range pods {
		pod.Status.ContainerStatuses[0].State.Running.StartedAt = metav1.NewTime(time.Now().Add(-time.Hour))
		_, err := h.admin.CoreV1().Pods(pod.Namespace).UpdateStatus(t.Context(), &pod, metav1.UpdateOptions{})
		noError(t, err)
		metrics := fmt.Appendf(nil, `{"apiVersion":"metrics.k8s.io/v1beta1","kind":"PodMetrics","metadata":{"name":%q,"labels":{"app":"web"}},
"timestamp":%q,"window":"15s","containers":[{"name":"app","usage":{"cpu":"499m","memory":"50Mi"}}]}`, pod.Name, time.Now().UTC().Format(time.RFC3339))
		eventually(t, func(ctx context.Context) error {
			return h.admin.CoreV1().RESTClient().Patch(types.ApplyPatchType).AbsPath(podMetricsPath(pod.Namespace), pod.Name).
				Param("fieldManager", "load").Body(metrics).Do(ctx).Error()
		})
	}
}

// awaitsDisk reports whether the attach controller has yet to give a pod's node the volume named disk. It also plays the CSI attacher.
func (h *hungry) awaitsDisk(ctx context.Context, pod *corev1.Pod) bool {
	if pod.Status.Phase != corev1.PodPending || !slices.ContainsFunc(pod.Spec.Volumes, func(volume corev1.Volume) bool { return volume.Name == withDisk }) {
		return false
	}
	attachments := h.admin.StorageV1().VolumeAttachments()
	list, err := attachments.List(ctx, metav1.ListOptions{})
	if err != nil {
		return true
	}
	i := slices.IndexFunc(list.Items, func(attachment storagev1.VolumeAttachment) bool { return attachment.Spec.NodeName == pod.Spec.NodeName })
	if i < 0 {
		return true
	}
	list.Items[i].Status.Attached = true
	_, err = attachments.UpdateStatus(ctx, &list.Items[i], metav1.UpdateOptions{})
	return err != nil
}
