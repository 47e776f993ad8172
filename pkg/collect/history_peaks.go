package collect

import (
	"encoding/json"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// peakSubjects returns a Prometheus selector for all pods of each namespace that runs a Deployment or StatefulSet.
// It adds a few pod UIDs per namespace to uids, which is enough to tell this cluster's series from those of other clusters.
func peakSubjects(store *objectStore, match []string, uids map[types.UID]bool) (out []prometheus.Subject) {
	const maxUIDs = 3
	pods := maps.Collect(store.all("pods"))
	found := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		var pod metav1.PartialObjectMetadata
		if json.Unmarshal(pods[name].object, &pod) != nil || found[pod.Namespace] == maxUIDs {
			continue
		}
		if ref, _ := workload.Of(&pod.ObjectMeta); ref.Kind.Kind == workload.Deployment.Kind || ref.Kind.Kind == workload.StatefulSet.Kind {
			found[pod.Namespace]++
			uids[pod.UID] = true
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(found)) {
		out = append(out, prometheus.Subject{Namespace: namespace, Pods: ".+", Match: match})
	}
	return out
}
