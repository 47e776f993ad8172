package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/moby/term"
	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// watchOptions say how often a cluster is read for a table.
type watchOptions struct {
	on       bool
	interval time.Duration
	count    int
	maxNodes int
}

const (
	defaultInterval = 10 * time.Second // as often as a kubelet reads its counters
	leastInterval   = time.Second
	mostInterval    = time.Minute // of node pods: a fifth of their life
	defaultMaxNodes = 50
)

func (o *watchOptions) addFlags(cmd *cobra.Command) {
	flags := cmd.PersistentFlags()
	flags.BoolVarP(&o.on, "watch", "w", false, "Refresh the table until you press Ctrl-C")
	flags.DurationVar(&o.interval, "interval", defaultInterval, "Time between samples of --watch; kubelets update every 10 to 15 seconds")
	flags.IntVar(&o.count, "count", 0, "Stop --watch after this many samples")
	flags.IntVar(&o.maxNodes, "max-nodes", defaultMaxNodes, "Most kubelets to read usage from")
	for _, name := range []string{"interval", "count", "max-nodes"} {
		mustRegisterCompletion(cmd, name, cobra.NoFileCompletions)
	}
}

func (o *watchOptions) validate(from string) error {
	switch {
	case o.on && from != "":
		return errors.New("--watch needs a live cluster and cannot be used with --from")
	case !o.on && (o.interval != defaultInterval || o.count != 0):
		return errors.New("--interval and --count require --watch")
	case o.interval < leastInterval:
		return fmt.Errorf("--interval=%s is less than %s", o.interval, leastInterval)
	case o.count < 0:
		return fmt.Errorf("--count=%d must not be negative", o.count)
	case o.maxNodes < 1:
		return fmt.Errorf("--max-nodes=%d must be at least 1", o.maxNodes)
	}
	return nil
}

// source is what is read again and again.
type source func(context.Context) (collect.TopReading, error)

// live shows a table of the cluster: once, or until it is told to end.
func (o *topOptions) live(ctx context.Context, q topQuery) error {
	if o.cluster.timeout <= 0 {
		return fmt.Errorf("--timeout=%s must be greater than 0", o.cluster.timeout)
	}
	var err error
	if q.want.Access, q.want.NodePods, err = o.cluster.access.complete(o.cluster.timeout); err != nil {
		return err
	}
	if q.want.Access == collect.AccessNode && o.watch.interval > mostInterval {
		return fmt.Errorf("--interval=%s is more than %s, the maximum for --access=node", o.watch.interval, mostInterval)
	}
	client, err := o.cluster.client()
	if err != nil {
		return err
	}
	ctx, stop := untilSignal(ctx)
	defer stop()
	defer outlivePipe()()
	line := newProgressLine(o.ErrOut)
	defer line.clear()
	q.want.NodePods.Warn = func(text string) { line.above("warning: " + render.Escape(text)) }
	q.want.NodePods.Executing = o.cluster.executing(line)
	q.want.Forwarding = o.cluster.access.forwarding(line.above)
	q.want.NodePods.Making, q.want.NodePods.Connection = o.cluster.making(line, nil), o.cluster.flagsToRepeat()
	q.want.NodePods.ResetsTimer = o.cluster.resetsTimer(line)
	q.want.MostNodes, q.want.Tool = o.watch.maxNodes, "kubectl-noderes "+versionInfo().Version
	// A large cluster has tens of thousands of rows, and what they are made from is
	// soon garbage.
	defer collectGarbageSooner()()
	q.want.FoldReplicas = true
	top := collect.NewTop(client, q.want)
	defer top.Close()
	if dry, server := o.cluster.access.dry(); dry {
		ctx, cancel := context.WithTimeout(ctx, o.cluster.timeout)
		defer cancel()
		plan, err := top.DryRun(ctx, server)
		if err != nil {
			return err
		}
		return dryRunOutput{plan, o.cluster.output}
	}
	if !q.want.OfCgroups && !q.isAccount() {
		q.of.Node, q.of.Labels = "", nil // no others are read
	}
	line.say("reading nodes")
	read := func(ctx context.Context) (collect.TopReading, error) {
		defer line.clear()
		ctx, cancel := context.WithTimeout(ctx, o.cluster.timeout)
		defer cancel()
		return top.Read(ctx, time.Now())
	}
	if o.watch.on {
		return o.watchSource(ctx, q, read, time.After)
	}
	reading, err := read(ctx)
	if err != nil {
		return err
	}
	notes, err := q.without(reading)
	for _, note := range notes {
		printMessage(o.ErrOut, "warning: "+note)
	}
	if err != nil && len(q.of.Names) == 0 && len(reading.Failed) > 0 {
		return err
	}
	return errors.Join(o.show(reading.Snapshot, q), err)
}

// without takes names that failed out of the question. The notes are what else
// the reading lacks.
func (q *topQuery) without(reading collect.TopReading) (notes []string, err error) {
	var errs []error
	var names []string
	for _, name := range q.of.Names {
		if failed := reading.Failed[name]; failed != nil {
			if !slices.ContainsFunc(errs, func(e error) bool { return e.Error() == failed.Error() }) {
				errs = append(errs, failed)
			}
			continue
		}
		names = append(names, name)
	}
	q.of.Names = names
	if gaps := reading.PodGaps(); gaps != "" {
		notes = append(notes, "using the kubelet instead of a debug pod: "+gaps)
	}
	if gaps := reading.KubeletGaps(); gaps != "" {
		notes, q.unread = append(notes, gaps), true
	}
	if gaps := reading.ExecGaps(); gaps != "" && q.want.Access == collect.AccessExec {
		notes = append(notes, "not all containers were read: "+gaps)
	}
	if !q.isAccount() { // such a table names its own gaps
		notes = append(notes, reading.APIGaps()...)
	}
	if !q.isAccount() && reading.UsesMetricsAPI() {
		notes = append(notes, "without a kubelet, CPU and memory (the working set) come from metrics.k8s.io, which does not report throttling")
	}
	if reading.NodesLeft > 0 {
		notes = append(notes, fmt.Sprintf("the kubelets of %d more nodes were not read (--max-nodes)", reading.NodesLeft))
	}
	return notes, errors.Join(errs...)
}

// watchSource shows one table after the other. A reading that fails is a line, not
// an end; only if all of a --count fail it is an error.
func (o *topOptions) watchSource(ctx context.Context, q topQuery, read source, after func(time.Duration) <-chan time.Time) error {
	display := newDisplay(o)
	defer display.end()
	var earlier top.Usage
	var last error
	shown := false
	for n := 1; ; n++ {
		begin := time.Now()
		reading, err := read(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			earlier = top.ReadUsage(reading.Snapshot, earlier)
			err = o.tick(display, q, reading, earlier, !shown)
			if errors.As(err, new(*writeError)) {
				return err
			}
			shown = shown || err == nil
		}
		if last = err; err != nil {
			if err := display.fail(fmt.Sprintf("%s: sample failed: %s", begin.UTC().Format(time.RFC3339), err)); err != nil {
				return err
			}
		}
		if n == o.watch.count {
			break
		}
		select {
		case <-ctx.Done():
			return nil
		case <-after(o.watch.interval - time.Since(begin)):
		}
	}
	if !shown {
		return last
	}
	return nil
}

// tick shows the table of one reading.
func (o *topOptions) tick(d *display, q topQuery, reading collect.TopReading, use top.Usage, first bool) error {
	asked := len(q.of.Names)
	notes, err := q.without(reading)
	if err != nil {
		if len(q.of.Names) == 0 && asked > 0 {
			return err
		}
		notes = append(notes, err.Error())
	}
	q.of.Usage = use
	q.isLaterSample = !first
	top, err := q.table(reading.Snapshot, q.of)
	if hint := o.unseenKills(top, q); hint != "" {
		notes = append(notes, hint)
	}
	rows := countRows(top)
	if err != nil && rows == 0 {
		return err
	}
	if err != nil {
		notes = append(notes, err.Error())
	}
	heading := top.ObservedAt.UTC().Format(time.RFC3339)
	if first && !q.isAccount() && !sampled(top) {
		heading += fmt.Sprintf("  first sample: rates need a second one, due in %s", o.watch.interval)
	}
	if rows == 0 {
		notes = append(notes, noResourcesMessage(q.of.Namespace))
	}
	var text bytes.Buffer
	err = o.document(&text, top, func(w io.Writer) error { return o.writeTable(w, top, q) })
	if err != nil {
		return &writeError{err}
	}
	return d.show(heading, notes, text.String())
}

// sampled says whether there is a rate of two samples.
func sampled(top report.Top) bool {
	if top.Tree != nil {
		return top.Tree.SampleSeconds != nil
	}
	return slices.ContainsFunc(top.Pods, func(r report.TopPod) bool { return r.SampleSeconds != nil }) ||
		slices.ContainsFunc(top.Nodes, func(r report.TopNode) bool { return r.SampleSeconds != nil })
}

// writeError is one of showing, not of reading.
type writeError struct{ error }

func (e *writeError) Unwrap() error { return e.error }

// display shows tables: on a terminal each in place of the one before, else one
// after the other.
type display struct {
	*topOptions
	text bool
	// height is that of the terminal in lines, which its user may change; 0 without
	// one.
	height func() int
	shown  int
	last   []string // of a terminal: the table that stands there
	noted  []string // else: what was said of the last table, and is not said again
}

func newDisplay(o *topOptions) *display {
	return &display{topOptions: o, text: o.output == formatText || o.output == formatWide, height: func() int { return terminalHeight(o.Out) }}
}

func (d *display) onTerminal() bool { return d.text && d.height() > 0 }

func (d *display) show(heading string, notes []string, table string) error {
	if d.onTerminal() {
		lines := []string{heading}
		for _, note := range notes {
			lines = append(lines, render.Escape(note))
		}
		d.last = strings.Split(strings.TrimSuffix(table, "\n"), "\n")
		return d.draw(lines)
	}
	for _, note := range notes {
		if slices.Contains(d.noted, note) {
			continue
		}
		if !strings.HasPrefix(note, hinted) {
			note = "warning: " + note
		}
		if _, err := fmt.Fprintln(d.ErrOut, render.Escape(note)); err != nil {
			return &writeError{err}
		}
	}
	d.noted = notes
	switch {
	case d.text && !d.noHeaders:
		table = heading + "\n" + table
		if d.shown > 0 {
			table = "\n" + table
		}
	case strings.HasPrefix(d.output, formatYAML) && d.shown > 0:
		table = "---\n" + table
	}
	d.shown++
	if _, err := io.WriteString(d.Out, table); err != nil {
		return &writeError{err}
	}
	return nil
}

// fail tells of a reading that failed. On a terminal the last table stays.
func (d *display) fail(text string) error {
	text = render.Escape(text)
	if d.onTerminal() {
		return d.draw([]string{text})
	}
	if _, err := fmt.Fprintln(d.ErrOut, text); err != nil {
		return &writeError{err}
	}
	return nil
}

const (
	home     = "\x1b[H"
	lineUp   = "\x1b[A"
	clearEnd = "\x1b[K" // of the line
	clearAll = "\x1b[J" // below
	wrapOff  = "\x1b[?7l"
	wrapOn   = "\x1b[?7h"
)

// draw writes lines over what stands there, as many as there is room for.
func (d *display) draw(heading []string) error {
	lines := append(slices.Clone(heading), d.last...)
	if room := d.height() - 1; len(lines) > room && room > 0 {
		left := len(lines) - room + 1
		lines = append(lines[:room-1], fmt.Sprintf("%d more lines", left))
	}
	var b strings.Builder
	if d.shown++; d.shown == 1 {
		b.WriteString(wrapOff)
	}
	b.WriteString(home)
	for _, line := range lines {
		b.WriteString(line + clearEnd + "\r\n")
	}
	b.WriteString(clearAll)
	if _, err := io.WriteString(d.Out, b.String()); err != nil {
		return &writeError{err}
	}
	return nil
}

// end leaves the terminal as it was.
func (d *display) end() {
	if d.onTerminal() && d.shown > 0 {
		_, _ = io.WriteString(d.Out, wrapOn)
	}
}

// terminalHeight is in lines, 0 where w is no terminal.
func terminalHeight(w io.Writer) int {
	fd, isTerminal := term.GetFdInfo(w)
	if !isTerminal {
		return 0
	}
	size, err := term.GetWinsize(fd)
	if err != nil {
		return 0
	}
	return int(size.Height)
}
