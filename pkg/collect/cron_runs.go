package collect

import (
	"context"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readCronRuns stores when the latest pods of each CronJob were bound to each of Karpenter's nodes. They restart consolidateAfter, and are
// often deleted at once.
func (c *collector) readCronRuns(ctx context.Context) {
	const runsPerNode = 3
	type place struct{ node, namespace, cronJob string }
	managed := map[string]bool{}
	for _, claim := range storedNodeClaims(c.store) {
		managed[claim.Status.NodeName] = true
	}
	events, _ := listRemovalEvents(ctx, c.events, "", "involvedObject.kind=Pod")
	events = slices.DeleteFunc(events, func(t traceEvent) bool { return t.Event.Reason != "Scheduled" || !managed[t.Node] })
	stored := map[place][]string{}
	c.storeMatchingEvents(latestFirst(events), func(t traceEvent) bool {
		owners := workload.PossibleOwners(t.podKey().Namespace, t.PodName())
		if len(owners) != 1 {
			return false
		}
		job := owners[0]
		name, scheduled := workload.CronJobOf(job.Name)
		key := place{t.Node, job.Namespace, name}
		if !scheduled || len(stored[key]) == runsPerNode || slices.Contains(stored[key], job.Name) {
			return false
		}
		stored[key] = append(stored[key], job.Name)
		return true
	})
}
