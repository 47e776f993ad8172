package cli

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// maxRelistedPods is the size of the largest scan that lists all pods again for a fix. A scan otherwise only counts them, to save memory.
const maxRelistedPods = 5000

// laterRead lists objects that only the check of some fixes needs.
type laterRead struct {
	progress string
	isNeeded func(*report.Check) bool
	add      func(context.Context, *collect.Client, *snapshot.Snapshot) (*snapshot.Snapshot, error)
}

var laterReads = []laterRead{
	{"checking whether the fix fits another node", func(c *report.Check) bool { return c.NeedsAllNodes }, collect.WithAllNodes},
	{"checking PodDisruptionBudgets", func(c *report.Check) bool { return c.NeedsAllPDBs }, collect.WithAllPDBs},
	{"looking for local volumes", func(c *report.Check) bool { return c.NeedsAllVolumes }, collect.WithAllVolumes},
}

// checkFixes returns the snapshot with what the first fix of each report needs for its check: further lists, and dry runs.
func (o *clusterOptions) checkFixes(ctx context.Context, client *collect.Client, s *snapshot.Snapshot) *snapshot.Snapshot {
	if o.check.reports == nil {
		return s
	}
	reports := o.check.reports(s)
	if complete := o.withRevisionsOfSlowPods(ctx, client, s, reports); complete != s {
		s = complete
		reports = o.check.reports(s)
	}
	// Each read can put another fix first, which may need another read.
	pending := slices.Clone(laterReads)
	for {
		i := slices.IndexFunc(pending, func(read laterRead) bool { return slices.ContainsFunc(reports, read.isNeededBy) })
		if i < 0 {
			return o.dryRunFixes(ctx, client, s, reports)
		}
		s = o.withLaterRead(ctx, client, s, pending[i])
		pending = slices.Delete(pending, i, i+1)
		reports = o.check.reports(s)
	}
}

// withRevisionsOfSlowPods adds what shows the rollout before throttling or a failing probe. Only the answer tells such a pod from
// a healthy one.
func (o *clusterOptions) withRevisionsOfSlowPods(ctx context.Context, client *collect.Client, s *snapshot.Snapshot, reports []report.Report) *snapshot.Snapshot {
	var pods []types.NamespacedName
	for _, r := range reports {
		if r.Kind != report.PodReport || r.Answer == nil || r.Answer.Role != report.RoleCause {
			continue
		}
		if code := r.Answer.Code; code.Has(report.Throttling) || code == report.ProbeFailing || code == report.RestartedByProbe {
			pods = append(pods, types.NamespacedName{Namespace: r.Metadata.Namespace, Name: r.Metadata.Name})
		}
	}
	if len(pods) == 0 {
		return s
	}
	add := func(ctx context.Context, client *collect.Client, s *snapshot.Snapshot) (*snapshot.Snapshot, error) {
		return collect.WithRevisions(ctx, client, s, pods)
	}
	return o.withLaterRead(ctx, client, s, laterRead{progress: "reading earlier revisions", add: add})
}

func (read laterRead) isNeededBy(r report.Report) bool {
	if r.Scan != nil {
		needs := func(row report.ScanRow) bool { return read.isNeededFor(row.Answer, nil) }
		return r.Scan.Pods.Total <= maxRelistedPods && slices.ContainsFunc(r.Scan.Rows, needs)
	}
	return read.isNeededFor(r.Answer, r.Findings)
}

// isNeededFor reports whether the read can change an answer's fix. It can also let a remedy lead whose new pods were not shown to have room.
func (read laterRead) isNeededFor(answer *report.Answer, findings []report.Finding) bool {
	if answer == nil || answer.Fix == nil {
		return false
	}
	needs := func(check *report.Check) bool { return check != nil && read.isNeeded(check) }
	mayLead := func(remedy report.Remedy) bool {
		pinsPod := answer.Code.Has(report.Unpinned) // verify leads with the command that placement offers as an alternative
		return (remedy.Harm == report.HarmReplacesWorkingPods || pinsPod) && needs(remedy.Check)
	}
	if fix := answer.Fix; needs(fix.Check) || (fix.Withheld != nil && mayLead(*fix.Withheld)) {
		return true
	}
	return slices.ContainsFunc(findings, func(finding report.Finding) bool {
		return finding.Code == answer.Code && slices.ContainsFunc(finding.Remedies, mayLead)
	})
}

func (o *clusterOptions) withLaterRead(ctx context.Context, client *collect.Client, s *snapshot.Snapshot, read laterRead) *snapshot.Snapshot {
	ctx, stop := untilSignal(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	line := newProgressLine(o.errOut())
	defer line.clear()
	line.say(read.progress)
	complete, err := read.add(ctx, client, s)
	if err != nil { // the lists exceed the size of a snapshot, and the fix says that they were not read
		return s
	}
	return complete
}
