package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// watcher polls a pod or a workload.
type watcher struct {
	*poller
	usage       collect.TopRequest
	sampler     *collect.Top
	observer    *diagnose.Watch
	sampleCount int
	// firstPollFailures are the failed reads of the first poll, which also reads earlier failures. lastSampleFailures are those of the last
	// sample.
	firstPollFailures, lastSampleFailures []snapshot.FailedRead
	// jobHintDue is set until the command that starts a Job has been shown.
	jobHintDue bool
}

// watchCluster polls the pod or workload until verify has an answer, the time limit passes, or the user interrupts.
// It returns the last snapshot, with the watch's observations, recorded runs and failed reads added.
func (o *verifyOptions) watchCluster(ctx context.Context) (*snapshot.Snapshot, error) {
	w, err := o.newWatcher()
	if err != nil {
		return nil, err
	}
	ctx, stop := w.untilInterrupted(ctx)
	defer stop()
	if subject := o.watch.Of; subject.Kind.IsCustom() {
		w.printStatus(hinted + "the rollout of " + subject.String() + " is not known, so its present pods count as new ones")
	}
	var last *snapshot.Snapshot
	w.sampler = collect.NewTop(w.client, w.usage)
	for {
		err = w.pollUntilDone(ctx, w)
		w.line.clear()
		if err == nil && ctx.Err() == nil {
			last, err = w.collectPodsToExplain(ctx)
		}
		// The observer has now also seen the full snapshot, which can extend the watch.
		if err != nil || ctx.Err() != nil || w.isOver(w.observer.Progress()) {
			break
		}
	}
	w.sampler.Close()
	switch {
	case ctx.Err() != nil && w.objects == nil:
		return nil, errInterrupted
	case ctx.Err() != nil:
		last = w.objects // after an interruption, the answer is based on the latest poll
	case err != nil:
		return nil, err
	}
	last, err = w.withRunsAndFailedReads(last)
	if err != nil {
		return nil, err
	}
	return w.observer.AddTo(last, ctx.Err() != nil)
}

// withRunsAndFailedReads returns the snapshot with the runs that the watch has recorded and the reads that failed during it.
func (w *watcher) withRunsAndFailedReads(s *snapshot.Snapshot) (_ *snapshot.Snapshot, err error) {
	if recorded := w.usage.Runs.Runs(); len(recorded) > 0 {
		s, err = s.WithFile(runs.File, runs.Record{Runs: recorded}.JSON())
		if err != nil {
			return nil, err
		}
	}
	if gaps := slices.Concat(w.firstPollFailures, w.lastSampleFailures); len(gaps) > 0 {
		s, err = s.WithFailedReads(gaps)
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (o *verifyOptions) newWatcher() (*watcher, error) {
	access, debugPods, err := o.cluster.access.complete(o.cluster.timeout)
	if err != nil {
		return nil, err
	}
	o.watch.Of.Namespace, err = o.cluster.namespace(o.namespace)
	if err != nil {
		return nil, err
	}
	w := &watcher{observer: diagnose.NewWatch(o.watch)}
	w.poller, err = o.newPoller(o.watch.Of.String())
	if err != nil {
		return nil, err
	}
	w.onProgress = w.showHints
	var once sync.Once
	debugPods.Sample = 0
	debugPods.Warn = w.warn
	debugPods.Executing = o.cluster.executing(w.line)
	debugPods.Making = func(pod *corev1.Pod) {
		once.Do(func() {
			w.printStatus(fmt.Sprintf("Keeping a debug pod on each node of the sampled pods until the watch ends, in namespace %s. Each lives at most %.0f minutes, and is then replaced. Use --access=api to avoid this.",
				pod.Namespace, nodepod.MaxLife.Minutes()))
		})
	}
	w.usage = collect.TopRequest{Namespace: o.watch.Of.Namespace, MostNodes: diagnose.WatchedPods, Access: access, NodePods: debugPods,
		Runs: &runs.Recorder{}, Inspect: !o.cluster.access.noInspect}
	return w, nil
}

func (w *watcher) progress() diagnose.WatchProgress { return w.observer.Progress() }

// showHints shows the command that starts a Job, once per phase. It waits for the recorder, because a short Job that starts earlier is not
// measured.
func (w *watcher) showHints(p diagnose.WatchProgress, newPhase bool) {
	w.jobHintDue = (w.jobHintDue || newPhase) && len(p.RunNow) > 0
	if w.jobHintDue && !w.sampler.RecorderIsStarting() {
		w.jobHintDue = false
		w.printStatus(hinted + "to start a Job now, run: " + w.cluster.formatCommand(p.RunNow))
	}
}

// poll reads and samples the pod or workload once.
func (w *watcher) poll(ctx context.Context) (retry bool, err error) {
	s, err := w.readObjects(ctx)
	switch {
	case collect.IsGone(err) && w.objects != nil:
		return false, w.deletedError()
	case err != nil, ctx.Err() != nil:
		return true, err
	}
	return false, w.observe(ctx, s)
}

// deletedError returns the error for a subject that was deleted during the watch. For a pod, it suggests verifying its workload.
func (w *watcher) deletedError() error {
	err := fmt.Errorf("%s was deleted during the watch", w.watch.Of)
	if pods, _ := w.objects.Pods(); w.watch.Of.IsPod() && len(pods) == 1 {
		if owner, owned := workload.Of(&pods[0].ObjectMeta); owned {
			return fmt.Errorf("%w: to follow its replacement, verify %s", err, owner.Argument())
		}
	}
	return err
}

// readObjects reads the watched pod or workload and its pods from the API. The first call also reads their events and history.
func (w *watcher) readObjects(ctx context.Context) (s *snapshot.Snapshot, err error) {
	ctx, cancel := context.WithTimeout(ctx, w.cluster.timeout)
	defer cancel()
	want := collect.Request{Watched: &w.watch.Of, ObjectsOnly: true, Tool: collect.ToolName + " " + versionInfo().Version, Now: time.Now()}
	want.EarlierFailures = w.objects == nil
	if want.EarlierFailures {
		want.History, err = w.history.request()
		if err != nil {
			return nil, err
		}
	}
	if want.History != nil {
		want.History.Used = func(server string) { w.printStatus("Reading history from " + server + ".") }
		want.History.Lost = w.warn
		want.Forwarding = w.cluster.access.forwarding(w.printStatus)
	}
	s, _, err = collect.Collect(ctx, w.client, want)
	return s, err
}

// observe adds a snapshot of the API objects to the watch, and samples the usage of the pods that the watch selects.
func (w *watcher) observe(ctx context.Context, s *snapshot.Snapshot) error {
	if err := w.observer.Observe(s); err != nil {
		return err
	}
	if w.objects == nil {
		w.firstPollFailures = prefixWatchGaps(s.FailedReads())
	}
	w.objects = s
	toRecord := w.observer.Record(s, w.usage.Runs)
	p := w.observer.Progress()
	if dryRun, _ := w.cluster.access.dry(); !dryRun && !p.Done {
		w.sampler.Record(toRecord) // if recording fails, the samples below are the fallback
	}
	doneWithoutSamples := p.Done && w.sampleCount == 0
	if dryRun, _ := w.cluster.access.dry(); dryRun || len(p.Sample) == 0 || doneWithoutSamples {
		return nil
	}
	w.sampleUsage(ctx, p)
	return nil
}

// sampleUsage reads the usage of the pods that p selects, and adds it to the watch. It keeps the failed reads of this sample, unless the
// watch was interrupted.
func (w *watcher) sampleUsage(ctx context.Context, p diagnose.WatchProgress) {
	ctx, cancel := context.WithTimeout(ctx, w.cluster.timeout)
	defer cancel()
	w.sampler.Follow(p.Sample)
	switch reading, err := w.sampler.Read(ctx, time.Now()); {
	case err == nil:
		w.sampleCount++
		w.lastSampleFailures = prefixWatchGaps(reading.Snapshot.FailedReads())
		w.observer.SetDebugPodSerials(w.sampler.DebugPodSerials())
		w.observer.Sample(reading.Snapshot)
	case !errors.Is(ctx.Err(), context.Canceled):
		w.lastSampleFailures = []snapshot.FailedRead{collect.FailedRead(diagnose.WatchGaps+"sample", "sample the pods", err)}
	}
}

// prefixWatchGaps prepends diagnose.WatchGaps to the path of each failed read, in place. This separates failures during the watch
// from the final read of the same files.
func prefixWatchGaps(gaps []snapshot.FailedRead) []snapshot.FailedRead {
	for i := range gaps {
		gaps[i].Path = diagnose.WatchGaps + gaps[i].Path
	}
	return gaps
}

// lastReadingPath is the path of the gap for a last reading that failed as a whole.
const lastReadingPath = "cluster/last-reading"

// collectPodsToExplain collects a full snapshot, as the explain command does, of the pods that verify's answer depends on. It reads
// through the running debug pods. If it fails, the latest poll takes its place, with the failure as a gap.
func (w *watcher) collectPodsToExplain(ctx context.Context) (*snapshot.Snapshot, error) {
	want := collect.Request{Watched: &w.watch.Of, Bundle: w.saved != "" || w.embedsBundle()}
	for _, name := range w.observer.Progress().Explain {
		want.Pods = append(want.Pods, types.NamespacedName{Namespace: w.watch.Of.Namespace, Name: name})
	}
	s, _, _, err := w.cluster.read(ctx, w.sampler.ShareDebugPods(want))
	if err == nil && slices.ContainsFunc(s.FailedReads(), isWorthRetrying) {
		if again, _, _, retryErr := w.cluster.read(ctx, w.sampler.ShareDebugPods(want)); retryErr == nil && len(again.FailedReads()) < len(s.FailedReads()) {
			s = again
		}
	}
	if collect.IsGone(err) {
		return nil, w.deletedError()
	}
	if dryRun, _ := w.cluster.access.dry(); dryRun {
		return nil, err
	}
	if err != nil {
		return w.objects.WithFailedReads([]snapshot.FailedRead{collect.FailedRead(lastReadingPath, "read the logs and the node", err)})
	}
	w.observer.Inspect(s)
	return s, nil
}

// isWorthRetrying reports whether a read got an error that may pass. One such error should not cost the result of a whole watch. A read
// without any response was already sent twice, and a node was also read by the samples.
func isWorthRetrying(read snapshot.FailedRead) bool {
	return read.Reason == snapshot.ReasonUnreadable && read.Node == ""
}
