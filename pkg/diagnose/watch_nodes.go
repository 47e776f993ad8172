package diagnose

import (
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify/nodes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// NodeWatchOptions select the subject, the target and the duration of a [NodeWatch].
type NodeWatchOptions struct {
	// Of has the kind Node, or NodePool, which also stands for a node group.
	Of report.Subject
	// Target is as a fix prints it, such as "nodes=3", or "" for none.
	Target string
	// For is the longest time to watch; 0 is 30 minutes.
	For    time.Duration
	Shrink RemovalOptions
}

// NodeWatch follows a pool or a node after a scale-down fix, one snapshot at a time.
type NodeWatch struct {
	watch   *nodes.Watch
	options Options
}

// NewNodeWatch returns a NodeWatch that has observed nothing yet, or an error if the target is invalid.
func NewNodeWatch(o NodeWatchOptions) (*NodeWatch, error) {
	w, err := nodes.New(o.Of, o.Target, o.For)
	if err != nil {
		return nil, err
	}
	return &NodeWatch{watch: w, options: Options{Shrink: o.Shrink}}, nil
}

// Observe takes in a snapshot of the whole cluster, and returns how far the watch is. After an error, the watch is unchanged.
func (w *NodeWatch) Observe(s *snapshot.Snapshot) (WatchProgress, error) {
	if err := w.watch.Observe(ReadRemoval(s, w.options).explainer); err != nil {
		return WatchProgress{}, err
	}
	verdict := w.watch.Judge()
	p := WatchProgress{Done: w.watch.IsFinal(verdict), RolledOut: true, Bound: w.watch.For}
	p.Text, p.Phase, p.Elapsed = verdict.Progress()
	p.Plan = fmt.Sprintf("Watching %s for at most %s (--for).", w.watch.Subject, check.FormatDuration(p.Bound))
	return p, nil
}

// AddTo returns the last snapshot with the record of the watch, from which [WatchedNodes] builds the report.
func (w *NodeWatch) AddTo(s *snapshot.Snapshot, interrupted bool) (*snapshot.Snapshot, error) {
	w.watch.Interrupted = interrupted
	data, err := json.Marshal(w.watch.Record)
	if err != nil {
		return nil, err
	}
	return s.WithFile(workload.WatchFile, append(data, '\n'))
}

// WatchedNodes builds the verify report of a pool or a node. Without the record of a watch, it evaluates the snapshot alone.
func WatchedNodes(s *snapshot.Snapshot, o NodeWatchOptions) (report.Report, error) {
	removal := ReadRemoval(s, Options{Shrink: o.Shrink})
	w, err := nodes.New(o.Of, o.Target, o.For)
	if err == nil {
		err = w.Restore(s)
	}
	if err == nil {
		err = w.Observe(removal.explainer)
	}
	if err != nil {
		return report.Report{}, err
	}
	verdict := w.Judge()
	q, err := verdict.Question()
	if err != nil {
		return report.Report{}, err
	}
	findings, answer := withFinalizedFixes(removal, q).Answer()
	if answer == nil {
		return report.Report{}, fmt.Errorf("cannot verify %s: nothing shows what keeps its nodes", w.Subject)
	}
	r := report.Report{APIVersion: report.APIVersion, Kind: report.VerifyReport, Metadata: report.Metadata{Name: o.Of.Name}, ObservedAt: metav1.NewTime(removal.At),
		Answer: answer, Findings: check.Output(findings), Verification: verdict.Verification(), Gaps: removal.Gaps.List()}
	return withFailedReads(s, r), nil
}
