package cli

import (
	"context"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// maxRelistedPods is the size of the largest scan that lists all pods again for a fix. A scan otherwise only counts them, to save memory.
const maxRelistedPods = 5000

// checkFixes returns the snapshot with what the first fix of each report needs for its check: the other nodes, and dry runs.
func (o *clusterOptions) checkFixes(ctx context.Context, client *collect.Client, s *snapshot.Snapshot) *snapshot.Snapshot {
	if o.check.reports == nil {
		return s
	}
	reports := o.check.reports(s)
	if slices.ContainsFunc(reports, needsAllNodes) {
		s = o.withAllNodes(ctx, client, s)
		reports = o.check.reports(s)
	}
	return o.dryRunFixes(ctx, client, s, reports)
}

func needsAllNodes(r report.Report) bool {
	if r.Scan == nil {
		return fixNeedsAllNodes(r.Answer)
	}
	return r.Scan.Pods.Total <= maxRelistedPods && slices.ContainsFunc(r.Scan.Rows, func(row report.ScanRow) bool { return fixNeedsAllNodes(row.Answer) })
}

func fixNeedsAllNodes(answer *report.Answer) bool {
	return answer != nil && answer.Fix != nil && answer.Fix.Check != nil && answer.Fix.Check.NeedsAllNodes
}

func (o *clusterOptions) withAllNodes(ctx context.Context, client *collect.Client, s *snapshot.Snapshot) *snapshot.Snapshot {
	ctx, stop := untilSignal(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	line := newProgressLine(o.errOut())
	defer line.clear()
	line.say("checking whether the fix fits another node")
	complete, err := collect.WithAllNodes(ctx, client, s)
	if err != nil { // the lists exceed the size of a snapshot, and the fix says that other nodes were not read
		return s
	}
	return complete
}
