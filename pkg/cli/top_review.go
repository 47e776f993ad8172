package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// reviewTimeout replaces the default of --timeout: Prometheus takes minutes for two weeks of a large cluster.
const reviewTimeout = 10 * time.Minute

// reviewFormats are those that top workloads has only with --since.
var reviewFormats = append([]string{formatMarkdown, formatHTML}, editFormats...)

// editFormats print nothing if no request changes.
var editFormats = []string{formatPatch, formatKustomize, formatValues, formatDiff}

// reviewOptions are those of top workloads --since, which reviews requests.
type reviewOptions struct {
	explainOptions
	history *historyOptions
	of      diagnose.ReviewOptions
}

// addReviewFlags adds the flags that top workloads needs for a review. Its --output replaces the one that all tables share.
func (o *topAccountOptions) addReviewFlags(cmd *cobra.Command) {
	tableFormats := o.formats
	o.addFormatFlags(cmd, "text, wide (more columns), csv, json, yaml; with --since also "+strings.Join(reviewFormats, ", "), slices.Concat(reviewFormats, tableFormats)...)
	o.formats = tableFormats
	cmd.Flags().BoolVar(&o.lowerLimits, "lower-limits", false, "With --since, lower a memory limit together with a request that equals it, to twice the peak plus 128Mi")
	o.addSaveFlag(cmd)
	o.values.addFlag(cmd)
	o.repo.addFlag(cmd)
}

// rejectReviewFlags returns an error for a flag or format that needs --since.
func (o *topAccountOptions) rejectReviewFlags(cmd *cobra.Command) error {
	if format := plainFormat(o.output); slices.Contains(reviewFormats, format) {
		return fmt.Errorf("-o %s is for the review of requests: add --since=14d", format)
	}
	for _, name := range []string{"lower-limits", "save-bundle", "values", "repo", "repo-file"} {
		if cmd.Flag(name).Changed {
			return fmt.Errorf("--%s is for the review of requests: add --since=14d", name)
		}
	}
	return nil
}

// review validates the options, and prints the review of the selected workloads.
func (o *topAccountOptions) review(cmd *cobra.Command, of top.Options) error {
	if o.watch.on {
		return errors.New("--watch cannot be used with --since")
	}
	o.formats = slices.Concat(reviewFormats, o.formats)
	if err := errors.Join(validateColumn(o.sortBy, diagnose.ReviewColumns()), o.karpenter.validate(), o.validate(of.Names)); err != nil {
		return err
	}
	if !cmd.Flag("timeout").Changed {
		o.cluster.timeout = reviewTimeout
	}
	r := &reviewOptions{
		sourceOptions: o.sourceOptions, outputOptions: o.outputOptions, IOStreams: o.IOStreams, karpenter: o.karpenter,
		history: &o.history,
		of: diagnose.ReviewOptions{Namespace: of.Namespace, Kind: of.Kind, Names: of.Names, Labels: o.labels, SortBy: o.sortBy, LowerLimits: o.lowerLimits, Since: o.history.since, Until: o.history.until,
			HistoryFlags: nonEmptyFlags("--since", o.history.sinceFlag, "--until", o.history.untilFlag)},
	}
	r.asked = slices.Concat([]string{"top", cmd.CalledAs()}, of.Names, nonEmptyFlags("-n", of.Namespace, "-l", o.selector))
	if of.Namespace == "" {
		r.asked = append(r.asked, "-A")
	}
	if o.lowerLimits {
		r.asked = append(r.asked, "--lower-limits")
	}
	if err := errors.Join(r.rejectHTMLOnTerminal(o.Out), r.repo.open(o.output)); err != nil {
		return err
	}
	return r.run(cmd.Context())
}

// run reads the cluster or the bundle, and prints the review. Without any history, it also returns an error.
func (o *reviewOptions) run(ctx context.Context) (err error) {
	defer o.withUnsaved(&err)
	s, err := o.readWorkloads(ctx)
	if err != nil {
		return err
	}
	r, errMissing := o.repo.ask(s, func(s *snapshot.Snapshot) (report.Report, error) {
		return diagnose.Review(s, o.of, diagnose.Options{At: o.at, Shrink: o.karpenter.options()})
	})
	isEmpty := len(r.Review.Rows) == 0
	if errMissing != nil && isEmpty {
		return errMissing
	}
	if err := o.addDiff(s, &r, o.asked); err != nil {
		return err
	}
	o.addressCommands(&r, o.output)
	if err := o.document(o.Out, r, func(w io.Writer) error { return o.print(w, s, r) }); err != nil {
		return err
	}
	if len(r.Review.Fixes) == 0 && !r.Review.From.IsZero() && slices.Contains(editFormats, o.output) {
		printMessage(o.warnTo(), "note: no edit is offered; -o wide has the reason for each request")
	}
	if isEmpty || !r.Review.From.IsZero() {
		return errMissing
	}
	return errors.Join(errMissing, o.noHistoryError(r))
}

// readWorkloads returns the bundle, or else reads the workloads and their history.
func (o *reviewOptions) readWorkloads(ctx context.Context) (*snapshot.Snapshot, error) {
	want := collect.Request{Removal: collect.WholeCluster, Plan: true, Review: &collect.Review{Namespace: o.of.Namespace, Names: o.of.Names}}
	if o.from == "" {
		var err error
		want.History, err = o.history.request()
		if err != nil {
			return nil, err
		}
		if want.History == nil {
			return nil, errors.New("--since needs a Prometheus, and $" + prometheusVariable + " is none")
		}
	}
	s, failed, err := o.read(ctx, want)
	if err = errors.Join(err, failed[collect.ReviewedPods]); err != nil {
		return nil, err
	}
	if _, err := s.Pods(); err != nil {
		return nil, fmt.Errorf("the input has no pods: %w", err)
	}
	return s, nil
}

func (o *reviewOptions) noHistoryError(r report.Report) error {
	i := slices.IndexFunc(r.Gaps, func(gap report.Gap) bool { return gap.Wanted == usage.File })
	isUnsaved := i < 0 || r.Gaps[i].Failure == report.FailureNotCollected || r.Gaps[i].Failure == report.FailureNotFound
	switch {
	case isUnsaved && o.from != "":
		return errors.New("the input has no history: save one with top workloads --since=14d --save-bundle FILE")
	case i < 0:
		return errors.New("no history could be read")
	}
	return errors.New("no history could be read: " + r.Gaps[i].Reason)
}

func (o *reviewOptions) print(w io.Writer, s *snapshot.Snapshot, r report.Report) error {
	reports := []report.Report{r}
	if o.forPrograms() || o.noHeaders { // these forms have no place for what is missing
		for _, row := range r.Review.Screen.Notes {
			if row.Label.IsAside() {
				printMessage(o.ErrOut, hinted+row.Text)
			}
		}
		for _, line := range render.Incomplete(r.Incomplete, false) {
			printMessage(o.ErrOut, line)
		}
	}
	switch {
	case o.output == formatCSV:
		return render.ReviewCSV(w, r.Review, !o.noHeaders)
	case len(r.Review.Rows) == 0:
		printMessage(o.ErrOut, noResourcesMessage(o.of.Namespace))
		return nil
	case o.output == formatMarkdown:
		return render.ReviewMarkdown(w, r)
	case o.isHTML():
		o.data = s
		o.live = o.from == ""
		o.scanned = &workload.Selection{Namespace: o.of.Namespace}
		o.asked = slices.Concat(o.asked, o.of.HistoryFlags)
		return o.writeHTML(w, reports, nil)
	case slices.Contains(reviewFormats, o.output):
		return o.reports(w, reports)
	}
	return render.Review(w, r, render.TopOptions{Headers: !o.noHeaders, Wide: o.output == formatWide, SortedBy: o.of.SortBy}, o.tableStyle(w))
}
