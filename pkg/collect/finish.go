package collect

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

// buildSnapshot writes the collected objects and returns the finished snapshot. Its capture time is the API server's time if that is known,
// and otherwise now.
func (c *collector) buildSnapshot(ctx context.Context, manifest snapshot.Manifest, now time.Time) (*snapshot.Snapshot, error) {
	c.recordFailedRequests(ctx)
	if err := c.writeCollected(); err != nil {
		return nil, err
	}
	manifest.CapturedAt = c.client.api.ServerTime()
	if manifest.CapturedAt.IsZero() {
		manifest.CapturedAt = now.UTC()
	}
	return c.builder.Build(manifest)
}

// writeCollected writes the collected lists to the snapshot, without debug pods, and marks all other data as not requested.
func (c *collector) writeCollected() error {
	if err := c.store.writeTo(c.builder); err != nil {
		return err
	}
	if len(c.listedPods) > 0 {
		slices.SortStableFunc(c.listedPods, func(left, right podscope.Scope) int {
			return slices.Compare([]string{left.Fields, left.Namespace, left.Kind, left.Name}, []string{right.Fields, right.Namespace, right.Kind, right.Name})
		})
		if err := c.builder.Add(podscope.File, c.listedPods.Encode()); err != nil {
			return err
		}
	}
	if c.readers != nil {
		if err := c.builder.Add(values.ReadersFile, c.readers); err != nil {
			return err
		}
	}
	if len(c.managers) > 0 {
		if err := c.builder.Add(values.ManagersFile, values.Encode(c.managers)); err != nil {
			return err
		}
	}
	c.builder.Gap(snapshot.Gap{Path: "cluster", Reason: snapshot.ReasonRefused, Detail: "not requested"})
	c.builder.Gap(snapshot.Gap{Path: "nodes", Reason: snapshot.ReasonRefused, Detail: "not requested"})
	return nil
}

// withFailedReadsIn returns a snapshot that also has the failed reads of this collection, which added to it.
func (c *collector) withFailedReadsIn(ctx context.Context, s *snapshot.Snapshot) (*snapshot.Snapshot, error) {
	c.recordFailedRequests(ctx)
	reads, err := c.builder.Build(s.Manifest())
	if err != nil {
		return nil, err
	}
	if len(reads.FailedReads()) == 0 {
		return s, nil
	}
	return s.WithFailedReads(reads.FailedReads())
}

// encodeList joins items, which are compact JSON, into a List in the order of their keys.
func encodeList(items map[string]item) []byte {
	const (
		head = `{"apiVersion":"v1","items":[`
		end  = `],"kind":"List"}` + "\n"
	)
	size := len(head) + len(end)
	for _, it := range items {
		size += len(it.object) + len(",")
	}
	data := append(make([]byte, 0, size), head...)
	for i, key := range slices.Sorted(maps.Keys(items)) {
		if i > 0 {
			data = append(data, ',')
		}
		data = append(data, items[key].object...)
	}
	return append(data, end...)
}
