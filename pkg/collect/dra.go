package collect

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// The resources of Dynamic Resource Allocation.
const (
	draAPI         = "/apis/resource.k8s.io/v1/"
	resourceClaims = "resourceclaims"
	resourceSlices = "resourceslices"
	deviceClasses  = "deviceclasses"
)

// draPod is the part of a pod that shows whether it uses DRA.
type draPod struct {
	Metadata struct{ Namespace string }
	Spec     struct {
		NodeName       string
		ResourceClaims []corev1.PodResourceClaim
		Volumes        []struct{ HostPath *corev1.HostPathVolumeSource }
	}
	Status struct {
		Phase                       corev1.PodPhase
		ResourceClaimStatuses       []corev1.PodResourceClaimStatus
		ExtendedResourceClaimStatus *corev1.PodExtendedResourceClaimStatus
	}
}

// claimNames returns the names of the ResourceClaims that the pod's spec and status refer to.
func (p draPod) claimNames() (names []string) {
	for _, claim := range p.Spec.ResourceClaims {
		if claim.ResourceClaimName != nil {
			names = append(names, *claim.ResourceClaimName)
		}
	}
	for _, claim := range p.Status.ResourceClaimStatuses {
		if claim.ResourceClaimName != nil {
			names = append(names, *claim.ResourceClaimName)
		}
	}
	if claim := p.Status.ExtendedResourceClaimStatus; claim != nil {
		names = append(names, claim.ResourceClaimName)
	}
	return names
}

// mayBeDriver reports whether the pod registers with the kubelet and writes CDI specs, as DRA drivers do.
func (p draPod) mayBeDriver() bool {
	var registers, cdi bool
	for _, v := range p.Spec.Volumes {
		if v.HostPath != nil {
			base := path.Base(v.HostPath.Path)
			registers = registers || base == "plugins_registry"
			cdi = cdi || base == "cdi"
		}
	}
	return registers && cdi
}

// readDRAObjects reads, in the background, the ResourceClaims of the pods on the given nodes, the ResourceSlices of those nodes, and the
// DeviceClasses. It makes no request unless one of the pods has a claim or looks like a DRA driver.
func (c *collector) readDRAObjects(ctx context.Context, nodes map[string]nodeObject) {
	claims, nodesUsingDRA := findDRAUsers(c.store, nodes)
	for name := range claims {
		c.work.Go(func() { c.readResourceClaim(ctx, name) })
	}
	for node := range nodesUsingDRA {
		c.work.Go(func() {
			query := url.Values{"fieldSelector": {fields.OneTermEqualSelector("spec.nodeName", node).String()}}
			c.recordDRAGap(resourceSlices, c.list(ctx, resourceSlices, draAPI+resourceSlices, query, own), "list resourceslices")
		})
	}
	if len(nodesUsingDRA) > 0 {
		c.work.Go(func() {
			err := c.list(ctx, deviceClasses, draAPI+deviceClasses, nil, own)
			c.settle(deviceClasses, err)
		})
	}
}

// findDRAUsers returns the ResourceClaims of the active pods on the given nodes, and those of the nodes that run a pod with a claim or a
// likely DRA driver.
func findDRAUsers(store *objectStore, nodes map[string]nodeObject) (claims map[types.NamespacedName]bool, nodesUsingDRA map[string]bool) {
	claims = map[types.NamespacedName]bool{}
	nodesUsingDRA = map[string]bool{}
	for _, it := range store.all("pods") {
		var pod draPod
		if !mentionsDRA(it.object) || json.Unmarshal(it.object, &pod) != nil || isTerminalPhase(pod.Status.Phase) {
			continue
		}
		if _, read := nodes[pod.Spec.NodeName]; !read {
			continue
		}
		names := pod.claimNames()
		for _, name := range names {
			claims[types.NamespacedName{Namespace: pod.Metadata.Namespace, Name: name}] = true
		}
		if len(names) > 0 || pod.mayBeDriver() {
			nodesUsingDRA[pod.Spec.NodeName] = true
		}
	}
	return claims, nodesUsingDRA
}

// mentionsDRA reports whether a pod's JSON mentions a ResourceClaim or a CDI path. This cheap check avoids decoding every pod in the
// cluster.
func mentionsDRA(pod []byte) bool {
	return bytes.Contains(pod, []byte("esourceClaim")) || bytes.Contains(pod, []byte("/cdi"))
}

// readResourceClaim fetches and stores a ResourceClaim, or records why it could not be read.
func (c *collector) readResourceClaim(ctx context.Context, name types.NamespacedName) {
	if apiclient.ValidatePathSegments(name.Namespace, name.Name) != nil {
		return
	}
	data, err := c.client.api.Get(ctx, draAPI+"namespaces/"+url.PathEscape(name.Namespace)+"/"+resourceClaims+"/"+url.PathEscape(name.Name), nil)
	if err == nil {
		err = c.store.putRequested(resourceClaims, name, data)
	}
	// A 404 names the object if the object is missing, but not if the API itself is not served.
	if apiclient.HasStatus(err, http.StatusNotFound) && strings.Contains(err.Error(), `"`+name.Name+`"`) {
		c.builder.Gap(snapshot.Gap{Path: path.Join("cluster", resourceClaims, name.Namespace, name.Name), Reason: snapshot.ReasonNotFound, Detail: "no such ResourceClaim"})
		return
	}
	c.recordDRAGap(resourceClaims, err, "get resourceclaims in namespace "+name.Namespace)
}

// recordDRAGap records why a DRA resource could not be read, unless err is nil. A 404 means that the API is not served.
func (c *collector) recordDRAGap(resource string, err error, permission string) {
	switch file := "cluster/" + resource + ".json"; {
	case err == nil:
		return
	case apiclient.HasStatus(err, http.StatusNotFound):
		c.builder.Gap(snapshot.Gap{Path: file, Reason: snapshot.ReasonRefused, Detail: "the API server does not serve resource.k8s.io/v1"})
	default:
		c.recordGap(file, err, permission)
	}
}

// topologyAttributes locate a device. Drivers qualify them with their own domain.
var topologyAttributes = []string{"numaNode", "numaNodeID", "numa", "cpuID"}

// redactAttributes keeps only the integer topology attributes of a device in a ResourceSlice.
func redactAttributes(value any) any {
	attributes, _ := value.(map[string]any)
	maps.DeleteFunc(attributes, func(key string, value any) bool {
		typed, _ := value.(map[string]any)
		maps.DeleteFunc(typed, func(kind string, value any) bool { return (kind != "int" && kind != "ints") || !isNumeric(value) })
		return len(typed) == 0 || !slices.Contains(topologyAttributes, path.Base(key))
	})
	if len(attributes) == 0 {
		return nil
	}
	return attributes
}

// isNumeric reports whether a JSON value is a number or a list of numbers.
func isNumeric(value any) bool {
	if list, ok := value.([]any); ok {
		return !slices.ContainsFunc(list, func(item any) bool { return !isNumeric(item) })
	}
	_, ok := value.(json.Number)
	return ok
}
