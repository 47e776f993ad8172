package collect

import (
	"context"
	"encoding/json"
	"errors"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
)

// WithAllNodes returns a copy of a snapshot with all nodes and pods of the cluster, which show where else a pod fits. The objects that it
// already has stay as they are. If a list fails, it adds only that failure.
func WithAllNodes(ctx context.Context, client *Client, s *snapshot.Snapshot) (*snapshot.Snapshot, error) {
	return withLists(ctx, client, s, nodesAndPods)
}

// WithAllPDBs is like [WithAllNodes], but adds all PodDisruptionBudgets, which show whether another workload's pod may be moved.
func WithAllPDBs(ctx context.Context, client *Client, s *snapshot.Snapshot) (*snapshot.Snapshot, error) {
	return withLists(ctx, client, s, []struct{ resource, path string }{{pdbs, policyAPIPath(pdbs) + pdbs}})
}

// WithAllVolumes is like [WithAllNodes], but adds all PersistentVolumes and claims, which show the data on each node's disks.
func WithAllVolumes(ctx context.Context, client *Client, s *snapshot.Snapshot) (*snapshot.Snapshot, error) {
	return withLists(ctx, client, s, volumesAndClaims)
}

func withLists(ctx context.Context, client *Client, s *snapshot.Snapshot, lists []struct{ resource, path string }) (*snapshot.Snapshot, error) {
	ctx = apiclient.WithIdleTimeout(ctx, apiclient.IdleTimeoutDivisor, nil)
	c := newCollector(ctx, client, Request{})
	ctx = c.readingFor(ctx, unread.ForFix)
	errs := make([]error, len(lists))
	for i, list := range lists {
		c.work.Go(func() { errs[i] = c.list(ctx, list.resource, list.path, nil, ofCluster) })
	}
	c.work.Wait()
	if errors.Join(errs...) != nil {
		return c.withFailedReadsIn(ctx, s)
	}
	files := map[string][]byte{}
	for _, list := range lists {
		file := "cluster/" + list.resource + ".json"
		c.store.putAll(list.resource, itemsOfFile(s, file))
		files[file] = encodeList(c.store.lists[list.resource])
	}
	return s.WithCompleteFiles(files)
}

// itemsOfFile returns the objects of a list that an earlier collection wrote, if it has that list.
func itemsOfFile(s *snapshot.Snapshot, file string) map[string]item {
	var list struct{ Items []json.RawMessage }
	data, err := s.File(file)
	if err != nil || json.Unmarshal(data, &list) != nil {
		return nil
	}
	items := map[string]item{}
	for _, object := range list.Items {
		var named struct{ Metadata types.NamespacedName }
		if json.Unmarshal(object, &named) == nil {
			items[named.Metadata.String()] = item{object, own}
		}
	}
	return items
}
