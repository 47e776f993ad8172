package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var errInterrupted = errors.New("interrupted")

// checkComplete handles the failed reads of the reports. With --fail-on it returns them as an error, because a check that did not run has
// not passed. Otherwise it prints them as warnings if the output format omits them.
func (o *outputOptions) checkComplete(reports []report.Report, hasFinding bool) error {
	var reads []report.FailedRead
	for _, r := range reports {
		reads = append(reads, r.Incomplete...)
	}
	o.warnOfDeniedReads(reports)
	return o.checkFailedReads(reads, hasFinding, o.showsFailedReads())
}

// checkFailedReads returns the failed reads as an error if --fail-on needs a complete report, and else prints them as warnings.
// hasFinding means that a finding already fails the command. shown means that the output already lists the reads.
func (o *outputOptions) checkFailedReads(reads []report.FailedRead, hasFinding, shown bool) error {
	accepted := o.ignoreForbidden && allForbidden(reads)
	if needsAllReads := o.failOn != "" && !hasFinding && !accepted; needsAllReads {
		if onScreen := shown && slices.Contains([]string{formatText, formatWide}, o.output); onScreen && len(reads) > 0 {
			return failOnError(reads) // it does not repeat the reads
		}
		return incompleteError(reads) // nil without a failed read
	}
	if o.warnTo != nil && !shown {
		for _, line := range render.Incomplete(reads, false) {
			printMessage(o.warnTo(), "warning: "+line)
		}
	}
	return nil
}

// warnOfDeniedReads prints the denied reads that leave the reports complete, if the output format omits them.
func (o *outputOptions) warnOfDeniedReads(reports []report.Report) {
	if o.warnTo == nil || !o.forPrograms() || o.output == formatJSON || o.output == formatYAML {
		return
	}
	var reads []report.FailedRead
	for _, r := range reports {
		reads = append(reads, r.Denied...)
	}
	for _, line := range render.Denied(reads, false) {
		printMessage(o.warnTo(), "warning: "+line)
	}
}

// withIgnoredReads returns a copy of the reports in which the failed reads that --ignore-forbidden accepts are marked as ignored.
func (o *outputOptions) withIgnoredReads(reports []report.Report) []report.Report {
	reports = slices.Clone(reports)
	for i := range reports {
		reads := slices.Clone(reports[i].Incomplete)
		for j := range reads {
			reads[j].Ignored = o.ignoreForbidden && reads[j].LacksPermission()
		}
		reports[i].Incomplete = reads
	}
	return reports
}

// failOnError returns the short --fail-on error for an incomplete report whose output already lists the failed reads.
func failOnError(reads []report.FailedRead) error {
	if allForbidden(reads) {
		return errors.New("--fail-on needs a complete report; add --ignore-forbidden to accept missing permissions")
	}
	return errors.New("--fail-on needs a complete report")
}

// allForbidden reports whether every read failed for lack of permission.
func allForbidden(reads []report.FailedRead) bool {
	return !slices.ContainsFunc(reads, func(read report.FailedRead) bool { return !read.LacksPermission() })
}

// incompleteError returns an error that lists the failed reads, or nil if there are none.
func incompleteError(reads []report.FailedRead) error {
	var errs []error
	for _, line := range render.Incomplete(reads, false) {
		errs = append(errs, errors.New(line))
	}
	return errors.Join(errs...)
}

// showsFailedReads reports whether the output format includes a report's failed reads.
func (o *outputOptions) showsFailedReads() bool {
	return !o.forPrograms() || slices.Contains([]string{formatJSON, formatYAML, formatJUnit, formatMetrics}, o.output)
}

// showSlowRequests names the slow reads on the progress line, until the returned function is called.
func showSlowRequests(ctx context.Context, client *collect.Client, line *progressLine) (stop func()) {
	const (
		slow     = time.Second
		interval = 250 * time.Millisecond
	)
	if !line.isTerminal {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(interval):
				line.await(strings.Join(client.Awaited(slow), ", "))
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
