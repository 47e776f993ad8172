package diagnose

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file says which period a scan covers, and what its history leaves open.

// findPeriod sets the period of the scan. If one was asked for and the input has no history, the scan is incomplete.
func (s *scanner) findPeriod() {
	h := s.options.History
	var from, until time.Time
	switch {
	case h.scanned != nil:
		from = h.scanned.From
		until = h.scanned.Until
	case s.scope.Since == 0:
		return
	case h.data != nil && !h.data.Unasked:
		from = h.data.From
		until = h.data.Until
	default:
		s.noteMissingHistory(h.scanErr)
		return
	}
	period := &report.ScanPeriod{From: metav1.NewTime(from), Until: metav1.NewTime(until), IsOver: s.options.At.Sub(until) > prometheus.Recently}
	period.Flags = []string{"--since=" + sinceValue(cmp.Or(s.scope.Since, until.Sub(from)))}
	if period.IsOver {
		period.Flags = append(period.Flags, "--until="+until.UTC().Format(time.RFC3339))
	}
	s.out.Period = period
}

// sinceValue returns a length as it is typed after --since.
func sinceValue(length time.Duration) string {
	const day = 24 * time.Hour
	if length%day == 0 {
		return fmt.Sprintf("%dd", length/day)
	}
	return check.FormatDuration(length)
}

func (s *scanner) noteMissingHistory(err error) {
	if slices.ContainsFunc(s.snap.FailedReads(), func(read snapshot.FailedRead) bool { return read.Path == prometheus.Folder }) {
		return // the report has that failure
	}
	why := "the input has none; save it with scan --since and --save-bundle"
	if !absent(err) && !errors.Is(err, fs.ErrNotExist) {
		why = err.Error()
	}
	s.invalid = append(s.invalid, report.FailedRead{Request: "read history", Reason: report.FailureNotCollected, Error: why})
}

// notePeriodGaps names what the history cannot rule out. unconfirmed are the selected workloads of which it has no recent sample.
func (s *scanner) notePeriodGaps(unconfirmed []workload.Subject) {
	skip := func(what, advice string) {
		s.out.Skipped = append(s.out.Skipped, report.ScanGap{What: what, Advice: advice})
	}
	h := s.options.History
	if len(unconfirmed) > 0 {
		var names []string
		for _, subject := range unconfirmed {
			names = append(names, subject.Namespace+"/"+subject.Name)
		}
		skip("the past of "+screen.FirstNames(names), "The history has no recent memory usage of their pods.")
	}
	if h.scanned != nil && h.scanned.LacksState {
		skip("past evictions, and the reasons of restarts", "Prometheus has no series of kube-state-metrics.")
	}
	if s.scope.Nodes && !s.hasTurnoverHistory() {
		skip("node turnover before the last hour", "The history has no metrics of Karpenter or Cluster Autoscaler.")
	}
	for _, unread := range h.gaps.List() { // such as a partial response
		s.invalid = append(s.invalid, report.FailedRead{Request: "read history", Reason: report.FailureNotCollected, Error: unread.Reason})
	}
}

// hasTurnoverHistory reports whether an autoscaler's metrics were read, or the scan has pods and no autoscaler to ask about.
func (s *scanner) hasTurnoverHistory() bool {
	isStored := func(path string) bool {
		_, err := s.snap.File(path)
		return err == nil
	}
	hasPools := len(s.options.Removal.NodePools())+len(s.options.Removal.NodeGroups()) > 0
	return isStored(prometheus.KarpenterIndexFile) || isStored(prometheus.AutoscalerIndexFile) || (!hasPools && s.scope.Pods != nil)
}
