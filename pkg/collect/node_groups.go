package collect

import (
	"context"
	"encoding/json"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
)

// podControllers are the controller kinds that Cluster Autoscaler looks up, apart from DaemonSets.
var podControllers = []struct{ kind, resource, path string }{
	{"ReplicaSet", "replicasets", "/apis/apps/v1/replicasets"},
	{"StatefulSet", "statefulsets", "/apis/apps/v1/statefulsets"},
	{"Job", "jobs", "/apis/batch/v1/jobs"},
	{"ReplicationController", "replicationcontrollers", "/api/v1/replicationcontrollers"},
}

// readClusterAutoscalerInputs lists the controller kinds that pods refer to, and the DRA objects. Call it after listing the pods, or a new pod
// would seem to have lost its controller.
func (c *collector) readClusterAutoscalerInputs(ctx context.Context) {
	var part sync.WaitGroup
	defer part.Wait()
	for _, list := range podControllers {
		if !c.store.isComplete(list.resource) && c.store.anyContains("pods", `"kind":"`+list.kind+`"`) {
			part.Go(func() { _ = c.whole(ctx, list.resource, list.path, "") })
		}
	}
	if c.list(ctx, resourceSlices, draAPI+resourceSlices, nil, ofCluster) != nil {
		return
	}
	c.settle(resourceSlices, nil)
	if c.store.anyContains(resourceSlices, `"nodeName"`) {
		_ = c.whole(ctx, resourceClaims, draAPI+resourceClaims, "")
	}
}

// trimReplicaSet returns the key and redacted JSON of a listed ReplicaSet. It drops the pod spec before the costly redaction, because a
// cluster can have tens of thousands.
func trimReplicaSet(l apiclient.ListItem) (string, json.RawMessage, error) {
	var set appsv1.ReplicaSet
	if err := l.Decode(&set); err != nil {
		return "", nil, err
	}
	set.ManagedFields = nil
	set.Spec.Template.Spec = corev1.PodSpec{}
	return redactTyped(set, "replicasets")
}

// trimJob returns the key and redacted JSON of a listed Job. It drops the pod spec before the costly redaction.
func trimJob(l apiclient.ListItem) (string, json.RawMessage, error) {
	var job batchv1.Job
	if err := l.Decode(&job); err != nil {
		return "", nil, err
	}
	job.ManagedFields = nil
	job.Spec.Template.Spec = corev1.PodSpec{}
	return redactTyped(job, "jobs")
}

// redactTyped encodes a typed API object and redacts it as an item of a cluster-wide list. It returns the item's key and JSON.
func redactTyped(object any, resource string) (key string, raw json.RawMessage, err error) {
	raw, err = json.Marshal(object)
	if err == nil {
		raw, key, err = redact(raw, resource, ofCluster)
	}
	return key, raw, err
}
