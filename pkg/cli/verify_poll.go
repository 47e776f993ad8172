package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// polled is a subject of verify.
type polled interface {
	// poll reads the subject once. retry is true if a later poll may not have the error.
	poll(ctx context.Context) (retry bool, err error)
	progress() diagnose.WatchProgress
}

// poller paces the polls of verify, and shows their progress.
type poller struct {
	*verifyOptions
	subjectName string
	client      *collect.Client
	line        *progressLine
	began       time.Time
	// objects is the latest reading of the subject, nil before the first.
	objects *snapshot.Snapshot
	// minInterval overrides a shorter interval.
	minInterval time.Duration
	// reported is the progress that was last written as a line, nil before the first.
	reported  *diagnose.WatchProgress
	extension string
	// onProgress is called after the progress was shown. It may be nil.
	onProgress func(progress diagnose.WatchProgress, newPhase bool)
}

func (o *verifyOptions) newPoller(subjectName string) (*poller, error) {
	client, err := o.cluster.client()
	return &poller{verifyOptions: o, subjectName: subjectName, client: client, line: newProgressLine(o.ErrOut), began: time.Now()}, err
}

// untilInterrupted returns a context that ends at a signal, or when the reader of the progress is gone.
func (p *poller) untilInterrupted(ctx context.Context) (context.Context, func()) {
	ctx, stopSignals := untilSignal(ctx)
	restorePipe := outlivePipe()
	ctx, cancel := context.WithCancel(ctx)
	if !p.line.isTerminal {
		p.line.w = cancelingWriter{p.line.w, cancel}
	}
	return ctx, func() {
		cancel()
		restorePipe()
		stopSignals()
	}
}

// cancelingWriter cancels the watch when a write fails, as when piped to head, so that the debug pods are deleted.
type cancelingWriter struct {
	io.Writer
	cancel context.CancelFunc
}

func (w cancelingWriter) Write(data []byte) (int, error) {
	n, err := w.Writer.Write(data)
	if err != nil {
		w.cancel()
	}
	return n, err
}

// isOver reports whether the watch is done or has passed its time limit. It uses the local clock, whereas progress uses the API server's.
func (p *poller) isOver(progress diagnose.WatchProgress) bool {
	return progress.Done || time.Since(p.began) >= progress.Bound+p.interval
}

// printStatus prints a status message, unless the output format is machine-readable and standard error is not a terminal.
func (p *poller) printStatus(text string) {
	if p.line.isTerminal || !p.forPrograms() {
		p.line.above(render.Escape(text))
	}
}

func (p *poller) warn(text string) { p.line.above("warning: " + render.Escape(text)) }

// pollUntilDone samples until the watch is done or ctx ends. Failed reads are retried for up to --timeout.
func (p *poller) pollUntilDone(ctx context.Context, subject polled) error {
	var failingSince time.Time
	for {
		begin := time.Now()
		retry, err := subject.poll(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && (!retry || p.objects == nil): // the first read is not retried
			return err
		case err != nil && failingSince.IsZero():
			failingSince = begin
			p.warn("a sample failed, trying again: " + err.Error())
		case err != nil && time.Since(failingSince) >= p.cluster.timeout:
			return fmt.Errorf("the watch of %s ended without an answer (%s): %w", p.subjectName, subject.progress().Text, err)
		case err == nil:
			failingSince = time.Time{}
		}
		progress := subject.progress()
		if dryRun, _ := p.cluster.access.dry(); p.isOver(progress) || dryRun {
			return nil
		}
		p.showProgress(progress)
		select {
		case <-ctx.Done():
			return nil
		case <-p.after(min(max(p.nextInterval(progress), p.minInterval), progress.Bound-progress.Elapsed) - time.Since(begin)):
		}
	}
}

// showProgress updates the progress line on a terminal. Without a terminal, it prints a line when the phase changes, and once a minute.
func (p *poller) showProgress(progress diagnose.WatchProgress) {
	const maxSilence = 55 * time.Second // leaves time for a reading
	first := p.reported == nil
	if first {
		p.printStatus(progress.Plan)
	}
	if progress.Extension != "" && progress.Extension != p.extension {
		p.extension = progress.Extension
		p.printStatus(progress.Extension)
	}
	p.line.say(progress.Text)
	progress.Elapsed = max(progress.Elapsed, time.Since(p.began)) // progress.Elapsed does not advance while reads fail
	changed := first || progress.Phase != p.reported.Phase
	// Print now if the silence would be too long by the next sample.
	if changed || progress.Elapsed+p.nextInterval(progress)-p.reported.Elapsed >= maxSilence {
		p.reported = &progress
		if !p.line.isTerminal {
			p.printStatus(p.subjectName + ": " + progress.Text)
		}
	}
	if p.onProgress != nil {
		p.onProgress(progress, changed)
	}
}

// nextInterval returns the time until the next sample. It is shorter than --interval where needed to catch the start and end of a
// rollout, or to take enough samples in a short watch.
func (p *poller) nextInterval(progress diagnose.WatchProgress) time.Duration {
	const (
		minSamples    = 12
		duringRollout = 2 * time.Second
	)
	switch {
	case progress.Hurried:
		return leastInterval
	case !progress.RolledOut:
		return min(p.interval, duringRollout)
	case p.watch.For > 0:
		return min(p.interval, max(p.watch.For/minSamples, leastInterval))
	}
	return p.interval
}
