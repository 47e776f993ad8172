//go:build unix

package karpenter

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// pendingPatience allows for a loaded machine. Each step takes a few seconds on an idle one.
const pendingPatience = 2 * time.Minute

var (
	persistentVolumes = schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumes"}
	volumeClaims      = schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumeclaims"}
)

// A mapping is a part of a manifest.
type mapping = map[string]any

func isIn(key string, values ...string) mapping {
	return mapping{"key": key, "operator": "In", "values": values}
}

// pendingCatalogue returns instance types with the names and sizes of EC2's, in the JSON of kwok's provider.
func pendingCatalogue(t *testing.T) []byte {
	t.Helper()
	return catalogueOf(t, map[string]int{"xlarge": 4, "2xlarge": 8, "4xlarge": 16, "8xlarge": 32})
}

// catalogueOf returns [pendingCatalogue] with other sizes.
func catalogueOf(t *testing.T, cpusBySize map[string]int) []byte {
	t.Helper()
	sizes := slices.SortedFunc(maps.Keys(cpusBySize), func(a, b string) int { return cpusBySize[a] - cpusBySize[b] })
	gibPerCPU := map[string]int{"c7i": 2, "m6i": 4, "m7g": 4, "m7i": 4, "r7i": 8, "g5": 4, "g6": 4}
	var all []mapping
	for _, family := range slices.Sorted(maps.Keys(gibPerCPU)) {
		for _, size := range sizes {
			cpus := cpusBySize[size]
			resources := mapping{"cpu": cpus, "memory": fmt.Sprint(cpus*gibPerCPU[family], "Gi"), "ephemeral-storage": "100Gi"}
			price := float64(cpus) * (0.03 + 0.005*float64(gibPerCPU[family]))
			if !slices.Contains(familiesWithoutGPU, family) {
				resources[gpuResource] = 1
				price *= 4
			}
			architecture := "amd64"
			if strings.HasSuffix(family, "g") {
				architecture = "arm64"
			}
			all = append(all, mapping{"name": family + "." + size, "architecture": architecture, "operatingSystems": []string{"linux"},
				"resources": resources, "offerings": offeringsAt(price)})
		}
	}
	data, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func offeringsAt(onDemandPrice float64) (offerings []mapping) {
	for _, zone := range pendingZones {
		for capacityType, price := range map[string]float64{"on-demand": onDemandPrice, "spot": onDemandPrice / 2} {
			offerings = append(offerings, mapping{"Price": price, "Compatible": true,
				"Requirements": []mapping{isIn(capacityTypeLabel, capacityType), isIn(corev1.LabelTopologyZone, zone)}})
		}
	}
	return offerings
}

// declare applies an object, so that a later call removes the fields that it omits.
func (c *cluster) declare(ctx context.Context, t *testing.T, of schema.GroupVersionResource, kind string, metadata, spec mapping) {
	t.Helper()
	manifest := &unstructured.Unstructured{Object: mapping{"apiVersion": of.GroupVersion().String(), "kind": kind, "metadata": metadata, "spec": spec}}
	_, err := c.dynamic.Resource(of).Namespace(manifest.GetNamespace()).Apply(ctx, manifest.GetName(), manifest, metav1.ApplyOptions{FieldManager: "kubectl", Force: true})
	if err != nil {
		t.Fatalf("%s %s: %v", kind, manifest.GetName(), err)
	}
}

func (c *cluster) declarePool(ctx context.Context, t *testing.T, pool *pendingPool) {
	t.Helper()
	var requirements []mapping
	for _, key := range slices.Sorted(maps.Keys(pool.allows)) {
		requirement := isIn(key, pool.allows[key]...)
		if key == familyLabel && pool.minFamilies > 0 {
			requirement["minValues"] = pool.minFamilies
		}
		requirements = append(requirements, requirement)
	}
	node := mapping{"nodeClassRef": mapping{"group": classes.Group, "kind": kinds[classes], "name": pool.name}, "requirements": requirements}
	template := mapping{"spec": node}
	// The budget keeps a drifted node for the test to find.
	spec := mapping{"template": template, "disruption": mapping{"consolidateAfter": "1h", "budgets": []mapping{{"nodes": "0"}}}}
	if pool.taints != nil {
		node["taints"] = pool.taints
	}
	if pool.labels != nil {
		template["metadata"] = mapping{"labels": pool.labels}
	}
	if pool.limits != nil {
		spec["limits"] = pool.limits
	}
	if pool.replicas > 0 {
		spec["replicas"] = pool.replicas
	}
	c.declare(ctx, t, nodePools, kinds[nodePools], mapping{"name": pool.name}, spec)
}

// declareClass plays the cloud provider, and waits until the pool has the readiness of its node class.
func (c *cluster) declareClass(ctx context.Context, t *testing.T, pool *pendingPool) {
	t.Helper()
	annotations := mapping{}
	if pool.isSoldOut {
		annotations["test.noderes.dev/sold-out"] = pool.allows[corev1.LabelInstanceTypeStable][0]
	}
	if pool.isDenied {
		annotations["test.noderes.dev/denied"] = "User is not authorized to perform this operation"
	}
	c.declare(ctx, t, classes, kinds[classes], mapping{"name": pool.name, "annotations": annotations}, mapping{})
	condition := `"status":"True","reason":"Ready","message":""`
	if pool.lacksSubnets {
		condition = `"status":"False","reason":"SubnetsNotFound","message":"SubnetSelector did not match any Subnets"`
	}
	status := fmt.Appendf(nil, `{"status":{"conditions":[{"type":"Ready",%s,"lastTransitionTime":%q}]}}`, condition, time.Now().UTC().Format(time.RFC3339))
	if _, err := c.dynamic.Resource(classes).Patch(ctx, pool.name, types.MergePatchType, status, metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
	c.until(ctx, t, "the readiness of "+pool.name, pendingPatience, func() bool {
		present, err := c.dynamic.Resource(nodePools).Get(ctx, pool.name, metav1.GetOptions{})
		return err == nil && is(*present, "Ready") != pool.lacksSubnets
	})
}

func (c *cluster) declareWorkload(ctx context.Context, t *testing.T, name string, replicas int, pod pendingPod) {
	t.Helper()
	resources := mapping{"requests": pod.requests}
	if count, ok := pod.requests[gpuResource]; ok {
		resources["limits"] = mapping{gpuResource: count}
	}
	spec := mapping{"containers": []mapping{{"name": "app", "image": "app.invalid/app:1", "resources": resources}}, "tolerations": pod.tolerations}
	if pod.usesAffinity && len(pod.selector) > 0 {
		var expressions []mapping
		for _, key := range slices.Sorted(maps.Keys(pod.selector)) {
			expressions = append(expressions, isIn(key, pod.selector[key]))
		}
		spec["affinity"] = mapping{"nodeAffinity": mapping{"requiredDuringSchedulingIgnoredDuringExecution": nodeSelectorOf(expressions...)}}
	} else {
		spec["nodeSelector"] = pod.selector
	}
	if pod.volumeZone != "" {
		c.declareVolume(ctx, t, name, pod.volumeZone)
		spec["volumes"] = []mapping{{"name": "data", "persistentVolumeClaim": mapping{"claimName": name}}}
	}
	labels := mapping{"app": name}
	c.declare(ctx, t, deployments, kinds[deployments], mapping{"name": name, "namespace": namespace},
		mapping{"replicas": replicas, "selector": mapping{"matchLabels": labels}, "template": mapping{"metadata": mapping{"labels": labels}, "spec": spec}})
}

func nodeSelectorOf(expressions ...mapping) mapping {
	return mapping{"nodeSelectorTerms": []mapping{{"matchExpressions": expressions}}}
}

// declareVolume creates a PVC, and waits until it is bound to a volume in the zone.
func (c *cluster) declareVolume(ctx context.Context, t *testing.T, name, zone string) {
	t.Helper()
	modes := []string{"ReadWriteOnce"}
	size := mapping{"storage": "1Gi"}
	c.declare(ctx, t, persistentVolumes, "PersistentVolume", mapping{"name": name}, mapping{"accessModes": modes, "capacity": size,
		"csi": mapping{"driver": "disk.example.com", "volumeHandle": name}, "nodeAffinity": mapping{"required": nodeSelectorOf(isIn(corev1.LabelTopologyZone, zone))}})
	c.declare(ctx, t, volumeClaims, "PersistentVolumeClaim", mapping{"name": name, "namespace": namespace},
		mapping{"accessModes": modes, "volumeName": name, "resources": mapping{"requests": size}})
	c.until(ctx, t, "the PVC is bound", pendingPatience, func() bool {
		claim, err := c.dynamic.Resource(volumeClaims).Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
		return err == nil && stringAt(*claim, "status", "phase") == "Bound"
	})
}

func stringAt(of unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedString(of.Object, path...)
	return value
}

// stagePending brings the scene about, and returns once Karpenter has failed to serve its pods.
func (c *cluster) stagePending(ctx context.Context, t *testing.T, scene *pendingScene) {
	t.Helper()
	for _, pool := range scene.pools {
		c.declarePool(ctx, t, pool)
		c.declareClass(ctx, t, &pendingPool{name: pool.name}) // the pool's node is older than the faults of its class
	}
	withNode := slices.DeleteFunc(slices.Clone(scene.pools), func(pool *pendingPool) bool { return !pool.hasNode })
	for _, pool := range withNode {
		resident := pool.tolerantPod("3")
		resident.selector[poolLabel] = pool.name
		c.declareWorkload(ctx, t, pool.name, 1, resident)
	}
	c.until(ctx, t, "the nodes of the pools", pendingPatience, func() bool {
		places := c.places(ctx, t)
		claims := c.claims(ctx, t)
		return !slices.ContainsFunc(withNode, func(pool *pendingPool) bool { return !is(claims[places[pool.name]], "Initialized") })
	})
	// Karpenter counts a pool's resources every five seconds, which a pod that has waited for minutes would not notice.
	c.until(ctx, t, "the pools count their nodes", pendingPatience, func() bool {
		isUncounted := map[string]bool{}
		for _, pool := range c.list(ctx, t, nodePools) {
			isUncounted[pool.GetName()] = cmp.Or(stringAt(pool, "status", "resources", "cpu"), "0") == "0"
		}
		return !slices.ContainsFunc(withNode, func(pool *pendingPool) bool { return isUncounted[pool.name] })
	})
	c.declareClass(ctx, t, scene.intended)
	c.declareWorkload(ctx, t, scene.name, scene.replicas, scene.pod)
	c.until(ctx, t, "Karpenter fails to serve the pods", pendingPatience, func() bool { return c.hasFailedToServe(ctx, t, scene) })
	for _, pod := range c.podsOf(ctx, t, scene.name) {
		c.ageWait(ctx, t, pod.GetName())
	}
}

func (c *cluster) podsOf(ctx context.Context, t *testing.T, app string) []unstructured.Unstructured {
	t.Helper()
	return slices.DeleteFunc(c.list(ctx, t, pods), func(pod unstructured.Unstructured) bool {
		return pod.GetLabels()["app"] != app || pod.GetDeletionTimestamp() != nil
	})
}

// hasFailedToServe reports whether each pod has Karpenter's event, and each launch has ended.
func (c *cluster) hasFailedToServe(ctx context.Context, t *testing.T, scene *pendingScene) bool {
	t.Helper()
	reasons := []string{"FailedScheduling", "InsufficientCapacityError"}
	if scene.intended.isDenied {
		reasons = []string{"Nominated"}
	}
	reported := map[string]bool{}
	for _, event := range c.list(ctx, t, events) {
		if stringAt(event, "source", "component") == "karpenter" && slices.Contains(reasons, stringAt(event, "reason")) {
			reported[stringAt(event, "involvedObject", "name")] = true
		}
	}
	waiting := c.podsOf(ctx, t, scene.name)
	isUnreported := func(pod unstructured.Unstructured) bool { return !reported[pod.GetName()] }
	isLaunching := func(claim unstructured.Unstructured) bool {
		return !is(claim, "Initialized") && !strings.Contains(fmt.Sprint(claim.Object["status"]), "Unauthorized")
	}
	return len(waiting) == scene.replicas && !slices.ContainsFunc(waiting, isUnreported) && !slices.ContainsFunc(c.list(ctx, t, nodeClaims), isLaunching)
}

// ageWait dates a pod's wait five minutes back. In its first two minutes, the plugin advises to wait. The scheduler keeps that time.
func (c *cluster) ageWait(ctx context.Context, t *testing.T, pod string) {
	t.Helper()
	since := time.Now().Add(-5 * time.Minute).UTC().Format(time.RFC3339)
	patch := fmt.Appendf(nil, `{"status":{"conditions":[{"type":"PodScheduled","lastTransitionTime":%q}]}}`, since)
	if _, err := c.dynamic.Resource(pods).Namespace(namespace).Patch(ctx, pod, types.StrategicMergePatchType, patch, metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
}

// endBackOff touches the pods and NodeClaims that wait. Karpenter then tries again at once, and not at the end of its back-off.
func (c *cluster) endBackOff(ctx context.Context, t *testing.T, scene *pendingScene) {
	t.Helper()
	touch := []byte(`{"metadata":{"annotations":{"test.noderes.dev/retry":"true"}}}`)
	// An object may be gone by now, which is as good.
	for _, pod := range c.podsOf(ctx, t, scene.name) {
		_, _ = c.dynamic.Resource(pods).Namespace(namespace).Patch(ctx, pod.GetName(), types.MergePatchType, touch, metav1.PatchOptions{})
	}
	for _, claim := range c.list(ctx, t, nodeClaims) {
		if !is(claim, "Launched") {
			_, _ = c.dynamic.Resource(nodeClaims).Patch(ctx, claim.GetName(), types.MergePatchType, touch, metav1.PatchOptions{})
		}
	}
}

// clearPending removes a scene. It skips the finalizers, because the drains would take as long as the scene.
func (c *cluster) clearPending(ctx context.Context, t *testing.T) {
	t.Helper()
	c.until(ctx, t, "an empty cluster", pendingPatience, func() bool {
		isEmpty := true
		for _, of := range []schema.GroupVersionResource{deployments, nodePools, nodeClaims, nodes, classes, pods, volumeClaims, persistentVolumes} {
			for _, item := range c.list(ctx, t, of) {
				if item.GetName() == controllerNode || item.GetNamespace() == metav1.NamespaceSystem {
					continue
				}
				isEmpty = false
				client := c.dynamic.Resource(of).Namespace(item.GetNamespace())
				// A failed request is repeated in the next round.
				_ = client.Delete(ctx, item.GetName(), metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))})
				_, _ = client.Patch(ctx, item.GetName(), types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{})
			}
		}
		return isEmpty
	})
	if err := c.dynamic.Resource(events).Namespace(namespace).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{}); err != nil {
		t.Fatal(err)
	}
}
