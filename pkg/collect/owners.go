package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readOwnerChain reads a pod's owner chain, whose templates and update strategies decide whether a fix reaches the pod.
func (c *collector) readOwnerChain(ctx context.Context, pod *metav1.ObjectMeta) {
	c.readController(ctx, pod)
	c.readVPAs(ctx, pod)
	// The pod's name and labels lead to its Deployment even if the ReplicaSet cannot be read.
	if ref, owned := workload.Of(pod); owned {
		c.readOwner(ctx, ref)
	}
}

const vpas = "verticalpodautoscalers"

// readVPAs lists, in the background, the VerticalPodAutoscalers of a pod's namespace. In a cluster without VPA, RBAC denies that to
// most users, so a denial is a gap only if a VPA has updated the pod. If the list fails, that VPA is fetched by name, which needs
// only get.
func (c *collector) readVPAs(ctx context.Context, pod *metav1.ObjectMeta) {
	name, _ := workload.VPAUpdates(pod)
	if metav1.GetControllerOfNoCopy(pod) != nil {
		c.listVPAs(ctx, pod.Namespace, name, name != "" || pod.Annotations["vpaInPlaceUpdated"] != "")
	}
}

func (c *collector) listVPAs(ctx context.Context, namespace, name string, updated bool) {
	path := "/apis/autoscaling.k8s.io/v1/namespaces/" + url.PathEscape(namespace) + "/" + vpas
	if validatePathSegments(namespace) != nil || !c.firstTime(fmt.Sprint(path, name, updated)) {
		return
	}
	c.work.Go(func() {
		err := c.list(ctx, vpas, path, nil, own)
		if err != nil && name != "" && validatePathSegments(name) == nil {
			var data []byte
			if data, err = c.client.get(ctx, path+"/"+url.PathEscape(name), nil); err == nil {
				err = c.keepAsked(vpas, types.NamespacedName{Namespace: namespace, Name: name}, data)
			}
		}
		if err != nil && (updated || !refuses(err)) && !hasStatus(err, http.StatusNotFound) {
			c.recordGap("cluster/"+vpas+".json", err, "list "+vpas+".autoscaling.k8s.io in namespace "+namespace)
		}
	})
}

// readController reads the controller of an object, and the custom resources that it is generated from.
func (c *collector) readController(ctx context.Context, object *metav1.ObjectMeta) {
	c.readManagers(ctx, object, 0)
	by := metav1.GetControllerOfNoCopy(object)
	if by == nil {
		return
	}
	group, _, _ := strings.Cut(by.APIVersion, "/")
	for _, kind := range append(workload.Kinds(), workload.CronJob) {
		if kind.Kind == by.Kind && kind.Group == group {
			c.readOwner(ctx, workload.Ref{Kind: kind, Namespace: object.Namespace, Name: by.Name})
		}
	}
}

// readOwner reads one workload in the background, then its controller. A deleted workload is not recorded as a gap.
func (c *collector) readOwner(ctx context.Context, ref workload.Ref) {
	path := resourcePath(ref.Kind, ref.Namespace) + "/" + url.PathEscape(ref.Name)
	if validatePathSegments(ref.Namespace, ref.Name) != nil || !c.firstTime(path) {
		return
	}
	c.work.Go(func() {
		name := types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}
		data := c.storedObject(ref.Kind.Resource, name)
		if data == nil {
			var err error
			if data, err = c.client.get(ctx, path, nil); err == nil {
				err = c.keepAsked(ref.Kind.Resource, name, data)
			}
			if err != nil {
				if !hasStatus(err, http.StatusNotFound) {
					c.recordGap("cluster/"+ref.Kind.Resource+".json", err, "get "+ref.Kind.QualifiedResource()+" in namespace "+ref.Namespace)
				}
				return
			}
		}
		var object metav1.PartialObjectMetadata
		if json.Unmarshal(data, &object) == nil {
			c.readController(ctx, &object.ObjectMeta)
			c.readReleaseWorkloads(ctx, &object.ObjectMeta)
		}
	})
}

// storedObject returns the JSON of an object that was already read in full, or nil.
func (c *collector) storedObject(resource string, name types.NamespacedName) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if it := c.lists[resource][name.String()]; it.rank == own {
		return it.object
	}
	return nil
}

// onceValue returns a function that calls read once, and gives every caller its result. Unlike with sync.OnceValue, they wait on a channel,
// which tests with a simulated clock need.
func onceValue[T any](read func() T) func() T {
	var started atomic.Bool
	var result T
	done := make(chan struct{})
	return func() T {
		if !started.Swap(true) {
			result = read()
			close(done)
		}
		<-done
		return result
	}
}

// firstTime reports whether this is the run's first call with this key, so that each read happens once.
func (c *collector) firstTime(what string) bool {
	_, asked := c.asked.LoadOrStore(what, true)
	return !asked
}
