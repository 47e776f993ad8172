package collect

import (
	"context"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// WithRevisions returns a copy of a snapshot with the revisions and the other replicas of the workloads of some of its pods. [Collect] reads
// those only for a pod whose status shows a failed run, and not for throttling or a probe. If nothing is added and nothing fails,
// it returns the snapshot itself.
func WithRevisions(ctx context.Context, client *Client, s *snapshot.Snapshot, pods []types.NamespacedName) (*snapshot.Snapshot, error) {
	ctx = apiclient.WithIdleTimeout(ctx, apiclient.IdleTimeoutDivisor, nil)
	c := newCollector(ctx, client, Request{})
	ctx = c.readingFor(ctx, unread.ForFix)
	resources := []string{"pods", workload.ControllerRevisions, workload.CronJob.Resource}
	for _, kind := range workload.Kinds() {
		resources = append(resources, kind.Resource)
	}
	before := map[string][]byte{}
	for _, resource := range resources {
		c.store.putAll(resource, itemsOfFile(s, "cluster/"+resource+".json"))
		before[resource] = encodeList(c.store.lists[resource])
	}
	record, _ := s.File(podscope.File) // without it, no workload's pods are known to be listed
	for _, name := range pods {
		var pod corev1.Pod
		if json.Unmarshal(c.store.object("pods", name), &pod) != nil || hasFailingContainer(&pod.Status) {
			continue
		}
		if w, isChanged := changedWorkloadOf(&pod.ObjectMeta, c.storedWorkload); isChanged {
			c.noteEarlierLists(w.Ref, podscope.Decode(record))
			c.startRevisionReads(ctx, w, true)
		}
	}
	c.work.Wait()
	files := map[string][]byte{}
	for _, resource := range resources {
		if after := encodeList(c.store.lists[resource]); !slices.Equal(after, before[resource]) {
			files["cluster/"+resource+".json"] = after
		}
	}
	s, err := c.withFailedReadsIn(ctx, s)
	if err != nil {
		return nil, err
	}
	return withPartialFiles(s, files)
}

// noteEarlierLists marks the lists of a workload that the collection has already sent.
func (c *collector) noteEarlierLists(ref workload.Ref, listed podscope.Record) {
	_, listedWithPods := ref.Kind.Through()
	if listed.Has(podscope.OfWorkload(ref)) {
		c.asked.Store(replicasKey(ref), true)
		if listedWithPods {
			c.asked.Store(revisionsKey(ref), true)
		}
	}
	for _, data := range c.store.inNamespace(workload.ControllerRevisions, ref.Namespace) {
		var revision metav1.PartialObjectMetadata
		_ = json.Unmarshal(data, &revision) // it then has no controller
		if owner := metav1.GetControllerOfNoCopy(&revision); owner != nil && owner.Kind == ref.Kind.Kind && owner.Name == ref.Name {
			c.asked.Store(revisionsKey(ref), true)
		}
	}
}

// withPartialFiles returns a copy of a snapshot in which the files replace any earlier ones, and keep their gaps.
func withPartialFiles(s *snapshot.Snapshot, files map[string][]byte) (*snapshot.Snapshot, error) {
	if len(files) == 0 {
		return s, nil
	}
	var kept []snapshot.FailedRead
	gaps, _ := s.Gaps()
	failed := s.FailedReads()
	for _, gap := range gaps {
		if i := slices.IndexFunc(failed, func(read snapshot.FailedRead) bool { return read.Gap == gap }); files[gap.Path] != nil && i >= 0 {
			kept = append(kept, failed[i])
		} else if files[gap.Path] != nil {
			kept = append(kept, snapshot.FailedRead{Gap: gap})
		}
	}
	for file := range files {
		if _, err := s.File(file); err != nil {
			kept = append(kept, snapshot.FailedRead{Gap: partialListGap(file)})
		}
	}
	replaced, err := s.WithCompleteFiles(files)
	if err != nil {
		return nil, err
	}
	return replaced.WithFailedReads(kept)
}
