package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// printHistory prints the table of pod usage over the time range of --since.
func (o *TopPodsOptions) printHistory(ctx context.Context) error {
	var gaps []report.Gap
	totals, window, err := o.readHistoryTotals(ctx, func(why string) {
		gaps = append(gaps, report.Gap{Wanted: prometheus.Folder, Reason: snapshot.ReasonUnreadable + ": " + why, Costs: "restarts and kills may be undercounted"})
	})
	if err != nil {
		return err
	}
	q := topQuery{of: top.Options{Names: o.names, Namespace: o.namespace, Containers: o.containers, SortBy: o.sortBy}, allNamespaces: o.allNamespaces}
	table, errMissing := top.PastPods(totals, window, q.of)
	if errMissing != nil && len(table.Pods) == 0 {
		return errMissing
	}
	table.Gaps = gaps
	for _, gap := range gaps {
		printMessage(o.ErrOut, "warning: "+gap.Costs+" ("+gap.Reason+")")
	}
	if err := o.document(o.Out, table, func(w io.Writer) error {
		if len(table.Pods) == 0 && o.output != formatCSV {
			printMessage(o.ErrOut, noResourcesMessage(q.of.Namespace))
			return nil
		}
		return o.writeTable(w, table, q)
	}); err != nil {
		return err
	}
	return errMissing
}

// readHistoryTotals returns the pods' usage totals for the --since range, from the bundle or from Prometheus.
// It calls onIncomplete with the reason if only part of the history could be read.
func (o *TopPodsOptions) readHistoryTotals(ctx context.Context, onIncomplete func(why string)) (prometheus.Totals, prometheus.Window, error) {
	if o.from != "" {
		return o.historyTotalsInBundle(onIncomplete)
	}
	want, err := o.history.request()
	if err != nil {
		return nil, prometheus.Window{}, err
	}
	if want == nil {
		return nil, prometheus.Window{}, errors.New("--since needs a Prometheus, and $" + prometheusVariable + " is none")
	}
	want.Lost = onIncomplete
	client, err := o.cluster.client()
	if err != nil {
		return nil, prometheus.Window{}, err
	}
	ctx, stop := untilSignal(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, o.cluster.timeout)
	defer cancel()
	line := newProgressLine(o.ErrOut)
	defer line.clear()
	if !o.forPrograms() {
		want.Used = func(server string) { line.above(render.Escape("Reading history from " + server + ".")) }
	}
	line.say("reading history")
	totals, window, err := collect.HistoryTotals(ctx, client, *want, o.namespace, time.Now(), o.cluster.access.forwarding(line.above))
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("reading history timed out after %s: use --timeout=5m, a shorter --since or a single namespace", o.cluster.timeout)
	}
	return totals, window, err
}

// historyTotalsInBundle returns the pods' usage totals for the --since range from the input of --from. It calls onIncomplete with the
// reason if only part of the history could be read.
func (o *TopPodsOptions) historyTotalsInBundle(onIncomplete func(why string)) (prometheus.Totals, prometheus.Window, error) {
	s, err := o.open()
	if err != nil {
		return nil, prometheus.Window{}, err
	}
	pods, _ := s.Pods() // needed only to tell apart same-named pods of several clusters
	h, err := prometheus.ReadOf(s.File, o.history.since, o.history.until, workload.UIDs(pods))
	if h != nil && err != nil {
		onIncomplete(err.Error())
	} else if err != nil {
		return nil, prometheus.Window{}, fmt.Errorf("the bundle has no history; use collect --since to include it: %w", err)
	}
	totals := prometheus.Totals{}
	totals.Add(h)
	return totals, h.Window, nil
}
