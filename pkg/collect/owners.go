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

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readOwnerChain reads, in the background, a pod's controllers, their owners and the namespace's VPAs.
// Their templates and update strategies decide whether a fix reaches the pod.
func (c *collector) readOwnerChain(ctx context.Context, pod *metav1.ObjectMeta) {
	c.readController(ctx, pod)
	c.readVPAs(ctx, pod)
	// The pod's name and labels lead to its Deployment even if the ReplicaSet cannot be read.
	if ref, owned := workload.Of(pod); owned {
		c.readOwner(ctx, ref)
	}
}

const vpas = "verticalpodautoscalers"

// readVPAs lists, in the background, the VerticalPodAutoscalers in a pod's namespace, if the pod has a controller.
func (c *collector) readVPAs(ctx context.Context, pod *metav1.ObjectMeta) {
	name, _ := workload.VPAUpdates(pod)
	if metav1.GetControllerOfNoCopy(pod) != nil {
		c.listVPAs(ctx, pod.Namespace, name, name != "" || pod.Annotations["vpaInPlaceUpdated"] != "")
	}
}

// listVPAs lists a namespace's VerticalPodAutoscalers in the background. If that fails, it fetches the named VPA, which needs only get.
// Without VPA installed, RBAC denies most users, so a denial makes a report incomplete only if a VPA has updated the pod (podWasUpdated).
func (c *collector) listVPAs(ctx context.Context, namespace, name string, podWasUpdated bool) {
	path := "/apis/autoscaling.k8s.io/v1/namespaces/" + url.PathEscape(namespace) + "/" + vpas
	if apiclient.ValidatePathSegments(namespace) != nil || !c.firstTime(fmt.Sprint(path, name, podWasUpdated)) {
		return
	}
	ctx = c.readingFor(ctx, unread.ForFix)
	c.work.Go(func() {
		if c.storeSharedVPAs(ctx, namespace) {
			return
		}
		err := c.list(ctx, vpas, path, nil, own)
		if err != nil && name != "" && apiclient.ValidatePathSegments(name) == nil {
			apiclient.Account(err) // the next request takes its place
			var data []byte
			data, err = c.client.api.Get(ctx, path+"/"+url.PathEscape(name), nil)
			if err == nil {
				err = c.store.putRequested(vpas, types.NamespacedName{Namespace: namespace, Name: name}, data)
			}
		}
		if err != nil && podWasUpdated && !apiclient.HasStatus(err, http.StatusNotFound) {
			c.recordGap("cluster/"+vpas+".json", err, "list "+vpas+".autoscaling.k8s.io in namespace "+namespace)
		}
	})
}

// storeSharedVPAs stores the VerticalPodAutoscalers of a namespace from a scan's shared list, and reports whether that list has the answer.
func (c *collector) storeSharedVPAs(ctx context.Context, namespace string) bool {
	kind := workload.Kind{Group: "autoscaling.k8s.io", Resource: vpas}
	list := c.sharedListOf(ctx, kind, types.NamespacedName{Namespace: namespace})
	if list.err != nil {
		return apiclient.HasStatus(list.err, http.StatusNotFound) || c.isDeniedAndNotServed(ctx, kind.Group, list.err)
	}
	c.store.markRead(vpas)
	for _, data := range list.byNamespace[namespace] {
		if c.store.redactAndPut(vpas, data) != nil {
			return false
		}
	}
	return true
}

// readController reads, in the background, an object's built-in controller and the custom resources that manage the object.
func (c *collector) readController(ctx context.Context, object *metav1.ObjectMeta) {
	c.readManagers(ctx, object)
	controller := metav1.GetControllerOfNoCopy(object)
	if controller == nil {
		return
	}
	group, _, _ := strings.Cut(controller.APIVersion, "/")
	for _, kind := range append(workload.Kinds(), workload.CronJob) {
		if kind.Kind == controller.Kind && kind.Group == group {
			c.readOwner(ctx, workload.Ref{Kind: kind, Namespace: object.Namespace, Name: controller.Name})
		}
	}
}

// readOwner reads a workload in the background, and then its own controller and the other workloads of its Helm release.
// A deleted workload is not recorded as a failure.
func (c *collector) readOwner(ctx context.Context, ref workload.Ref) {
	if !c.firstTime("owner " + workloadPath(ref)) {
		return
	}
	c.work.Go(func() {
		data := c.owner(ctx, ref)
		var object metav1.PartialObjectMetadata
		if json.Unmarshal(data, &object) == nil {
			c.readController(ctx, &object.ObjectMeta)
			c.readReleaseWorkloads(ctx, &object.ObjectMeta)
			c.readPendingRestartRevisions(ctx, ref, data)
		}
	})
}

func workloadPath(ref workload.Ref) string {
	return resourcePath(ref.Kind, ref.Namespace) + "/" + url.PathEscape(ref.Name)
}

// owner returns the JSON of a workload, or nil if it cannot be read. Concurrent callers share one request.
func (c *collector) owner(ctx context.Context, ref workload.Ref) []byte {
	if apiclient.ValidatePathSegments(ref.Namespace, ref.Name) != nil {
		return nil
	}
	read, _ := c.asked.LoadOrStore("get "+workloadPath(ref), onceValue(func() []byte { return c.storedOrFetchedOwner(ctx, ref) }))
	return read.(func() []byte)()
}

// storedOrFetchedOwner returns the JSON of a workload from the store, or else fetches and stores it. Any failure other than a 404 is
// recorded as a gap.
func (c *collector) storedOrFetchedOwner(ctx context.Context, ref workload.Ref) []byte {
	name := types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}
	if stored := c.store.fullObject(ref.Kind.Resource, name); stored != nil {
		return stored
	}
	data, err := c.getWorkload(ctx, ref)
	if err == nil {
		err = c.store.putRequested(ref.Kind.Resource, name, data)
	}
	if err == nil {
		return data
	}
	if !apiclient.HasStatus(err, http.StatusNotFound) {
		c.recordGap("cluster/"+ref.Kind.Resource+".json", err, "get "+ref.Kind.QualifiedResource()+" in namespace "+ref.Namespace)
	}
	return nil
}

// onceValue is like sync.OnceValue, except that concurrent callers wait on a channel, which tests with a simulated clock require.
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

// listWholeOnce lists all objects of a resource, unless the run has done so. Concurrent callers wait for that list.
func (c *collector) listWholeOnce(ctx context.Context, resource, path string) {
	_ = c.wholeOnce(ctx, resource, path)
}

// wholeOnce is listWholeOnce for a caller that cannot go on without the list.
func (c *collector) wholeOnce(ctx context.Context, resource, path string) error {
	list, _ := c.asked.LoadOrStore("whole "+path, onceValue(func() error { return c.whole(ctx, resource, path, "") }))
	return list.(func() error)() // a failure leaves a gap
}

// firstTime reports whether this is the run's first call with this key, so that each read happens once.
func (c *collector) firstTime(key string) bool {
	_, asked := c.asked.LoadOrStore(key, true)
	return !asked
}
