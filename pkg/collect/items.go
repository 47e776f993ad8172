package collect

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// An item is an object of a list. Of an object that several answers hold the
// one of the highest rank counts, of equal ones the first, but the last of an event.
type item struct {
	object json.RawMessage
	rank   rank
}

type rank int

const (
	ofCluster rank = iota // of a list of the whole cluster, and trimmed
	ofNode                // of the list of a node's pods, which may be older than the next, or of a whole list that is not trimmed
	own                   // its own answer, or that of a selection
)

// list reads all pages of a list, or nothing of it.
func (c *collector) list(ctx context.Context, resource, path string, query url.Values, as rank) error {
	return c.listObserved(ctx, resource, path, query, as, func([]byte) {})
}

// listObserved is like list, and also shows each item to observe before its redaction.
func (c *collector) listObserved(ctx context.Context, resource, path string, query url.Values, as rank, observe func([]byte)) error {
	items := map[string]item{}
	total := 0
	take, accept := func(l apiclient.ListItem) (string, json.RawMessage, error) {
		if resource == "pods" && isNodePod(l.Data) { // a neighbour loses the annotation that shows it
			return "", nil, nil
		}
		object, key, err := redact(l.Data, resource, as)
		return key, object, err
	}, apiclient.WholeObjects
	if beside[resource] != nil && as == ofCluster {
		take, accept = beside[resource], apiclient.Protobuf
	}
	err := c.client.api.Each(ctx, path, query, accept, func(l apiclient.ListItem) error {
		observe(l.Data)
		key, object, err := take(l)
		if err != nil {
			return fmt.Errorf("an item of %s: %w", resource, err)
		}
		if total += len(object); total > snapshot.MaxFileBytes {
			return snapshot.ErrFileTooLarge
		}
		if object != nil {
			items[key] = item{object, as}
		}
		return nil
	})
	if err == nil {
		c.store.putAll(resource, items)
	}
	return err
}

// kinds are those of the items, which a typed list leaves out.
var kinds = map[string]metav1.TypeMeta{
	"pods":                   {APIVersion: "v1", Kind: "Pod"},
	"nodes":                  {APIVersion: "v1", Kind: "Node"},
	"events":                 {APIVersion: "v1", Kind: "Event"},
	"persistentvolumes":      {APIVersion: "v1", Kind: "PersistentVolume"},
	"persistentvolumeclaims": {APIVersion: "v1", Kind: "PersistentVolumeClaim"},
	"poddisruptionbudgets":   {APIVersion: "policy/v1", Kind: "PodDisruptionBudget"},
	"configmaps":             {APIVersion: "v1", Kind: "ConfigMap"},
	vpas:                     {APIVersion: "autoscaling.k8s.io/v1", Kind: "VerticalPodAutoscaler"},
	trace.ScaledJobs:         {APIVersion: "keda.sh/v1alpha1", Kind: trace.ScaledJob},
	"limitranges":            {APIVersion: "v1", Kind: "LimitRange"},
	"resourcequotas":         {APIVersion: "v1", Kind: "ResourceQuota"},
	resourceClaims:           {APIVersion: "resource.k8s.io/v1", Kind: "ResourceClaim"},
	resourceSlices:           {APIVersion: "resource.k8s.io/v1", Kind: "ResourceSlice"},
	priorityClasses:          {APIVersion: "scheduling.k8s.io/v1", Kind: "PriorityClass"},
	deviceClasses:            {APIVersion: "resource.k8s.io/v1", Kind: "DeviceClass"},
	rulesReviews:             {APIVersion: "authorization.k8s.io/v1", Kind: "SelfSubjectRulesReview"},

	workload.ControllerRevisions: {APIVersion: "apps/v1", Kind: "ControllerRevision"},
	"horizontalpodautoscalers":   {APIVersion: "autoscaling/v2", Kind: "HorizontalPodAutoscaler"},
}

func init() {
	for _, k := range append(workload.Kinds(), workload.CronJob) {
		kinds[k.Resource] = metav1.TypeMeta{APIVersion: k.APIVersion(), Kind: k.Kind}
	}
}
