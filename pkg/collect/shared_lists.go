package collect

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// In an incident, a scan needs the owners, revisions, replicas and VPAs of many workloads. It then lists each kind once, and answers those
// reads from the list. A read that a list cannot answer is sent as usual, and only that request leaves a gap. So a user who may not list
// a kind across namespaces gets the same report.

const (
	// fewWorkloads is the number of failing workloads up to which a scan reads each one by itself.
	fewWorkloads = 8
	// objectsPerWorkload is the number of listed objects that cost about as much as the requests for one workload.
	objectsPerWorkload = 100
)

var (
	podKind = workload.Kind{Resource: "pods"}

	errNoSharedList = errors.New("no shared list has the objects")
)

// sharedScope says which objects the shared lists keep.
type sharedScope struct {
	// namespace is that of all the workloads, or "" if they are in several.
	namespace  string
	namespaces map[string]bool
	// names has the workloads, and the controllers of their pods.
	names map[types.NamespacedName]bool
	// maxObjects is the length at which a list is abandoned. A scan with a selector does not know the size of the cluster.
	maxObjects int
}

// sharedScopeOf returns the scope for some failing pods, one of each workload. It returns nil if requests for each workload are cheaper
// than lists of all scanned pods and their owners.
func sharedScopeOf(failing []*corev1.Pod, scannedPods int) *sharedScope {
	scope := &sharedScope{namespaces: map[string]bool{}, names: map[types.NamespacedName]bool{}}
	workloads := 0
	for _, pod := range failing {
		if controller := metav1.GetControllerOfNoCopy(pod); controller != nil {
			workloads++
			scope.namespace = pod.Namespace
			scope.namespaces[pod.Namespace] = true
			scope.names[ownerNameOf(&pod.ObjectMeta)] = true
			scope.names[types.NamespacedName{Namespace: pod.Namespace, Name: controller.Name}] = true
		}
	}
	scope.maxObjects = workloads * objectsPerWorkload
	if workloads <= fewWorkloads || scannedPods > scope.maxObjects {
		return nil
	}
	if len(scope.namespaces) > 1 {
		scope.namespace = ""
	}
	return scope
}

// ownerNameOf returns the name of the workload that a pod or a revision belongs to.
func ownerNameOf(object *metav1.ObjectMeta) types.NamespacedName {
	return types.NamespacedName{Namespace: object.Namespace, Name: workload.SubjectOf(object).Name}
}

// keeps reports whether the list of a kind keeps the object with this name, and the objects that a workload with this name owns. Of the
// less numerous kinds it keeps whole namespaces, because a pod does not name its CronJob or its VPA.
func (s *sharedScope) keeps(kind workload.Kind, name types.NamespacedName) bool {
	switch kind.Resource {
	case podKind.Resource, workload.ReplicaSet.Resource, workload.ControllerRevisions, workload.Deployment.Resource:
		return s.names[name]
	}
	return s.namespaces[name.Namespace]
}

// sharedList has the unredacted objects of one kind that its scope keeps.
type sharedList struct {
	byName      map[types.NamespacedName][]byte
	byOwner     map[types.NamespacedName][]labeledObject
	byNamespace map[string][][]byte
	err         error
}

type labeledObject struct {
	labels labels.Set
	data   []byte
}

// sharedListOf returns the list of a kind, which its first caller requests. Unless that list keeps the name, the result has an error.
func (c *collector) sharedListOf(ctx context.Context, kind workload.Kind, name types.NamespacedName) sharedList {
	var scope *sharedScope
	if c.counting != nil {
		scope = c.counting.shared.Load()
	}
	if scope == nil || !scope.keeps(kind, name) {
		return sharedList{err: errNoSharedList}
	}
	list, _ := c.asked.LoadOrStore("shared "+kind.Resource, onceValue(func() sharedList { return scope.fetch(ctx, c.client, kind) }))
	return list.(func() sharedList)()
}

// fetch lists a kind. It leaves half of the time to the requests that replace a failed list.
func (s *sharedScope) fetch(ctx context.Context, client *Client, kind workload.Kind) sharedList {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	path := apiPath(kind.APIVersion()) + "/" + kind.Resource
	if s.namespace != "" {
		path = resourcePath(kind, s.namespace)
	}
	list := sharedList{byName: map[types.NamespacedName][]byte{}, byOwner: map[types.NamespacedName][]labeledObject{}, byNamespace: map[string][][]byte{}}
	listed := 0
	err := client.api.Each(apiclient.WithoutObserver(ctx), path, nil, apiclient.WholeObjects, func(item apiclient.ListItem) error {
		listed++
		if listed > s.maxObjects {
			return errNoSharedList
		}
		var object metav1.PartialObjectMetadata
		if err := item.Decode(&object); err != nil {
			return err
		}
		name := types.NamespacedName{Namespace: object.Namespace, Name: object.Name}
		if owner := ownerNameOf(&object.ObjectMeta); s.keeps(kind, name) || s.keeps(kind, owner) {
			data := slices.Clone(item.Data)
			list.byName[name] = data
			list.byOwner[owner] = append(list.byOwner[owner], labeledObject{object.Labels, data})
			list.byNamespace[name.Namespace] = append(list.byNamespace[name.Namespace], data)
		}
		return nil
	})
	if err != nil {
		return sharedList{err: err}
	}
	return list
}

// getWorkload returns the JSON of a workload, from its shared list if that has it.
func (c *collector) getWorkload(ctx context.Context, ref workload.Ref) ([]byte, error) {
	name := types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}
	if data := c.sharedListOf(ctx, ref.Kind, name).byName[name]; data != nil {
		return data, nil
	}
	return c.client.api.Get(ctx, workloadPath(ref), nil)
}

// eachSelected visits the objects of a kind that match a workload's selector. It may leave out those of other workloads.
func (c *collector) eachSelected(ctx context.Context, kind workload.Kind, w revisedWorkload, visit func(apiclient.ListItem) error) error {
	name := types.NamespacedName{Namespace: w.Namespace, Name: w.Name}
	list := c.sharedListOf(ctx, kind, name)
	if list.err != nil {
		query := url.Values{}
		if w.selector != nil {
			query.Set("labelSelector", w.selector.String())
		}
		return c.client.api.Each(ctx, resourcePath(kind, w.Namespace), query, apiclient.WholeObjects, visit)
	}
	for _, object := range list.byOwner[name] {
		if w.selector != nil && !w.selector.Matches(object.labels) {
			continue
		}
		if err := visit(apiclient.ListItem{Data: object.data}); err != nil {
			return err
		}
	}
	return nil
}
