package cli

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// parseNodeSubject returns the node or pool that the arguments name, or the zero value if they name something else.
func parseNodeSubject(args []string) (report.Subject, error) {
	if len(args) != 1 {
		return report.Subject{}, nil
	}
	resource, _, typed := strings.Cut(args[0], "/")
	kind := map[resourceType]string{kindNode: "Node", kindNodePool: "NodePool"}[resourceKind(resource)]
	if !typed || kind == "" {
		return report.Subject{}, nil
	}
	names, err := resourceNames(resourceKind(resource), args)
	if err != nil {
		return report.Subject{}, err
	}
	return report.Subject{Kind: kind, Name: names[0]}, nil
}

func (o *verifyOptions) watchesNodes() bool { return o.nodes.Of.Name != "" }

func (o *verifyOptions) validateNodeFlags() error {
	if o.watchesNodes() && o.history.since > 0 {
		return errors.New("--since applies only to a pod or a workload")
	}
	if o.watchesNodes() && o.watch.ChangedFrom != "" {
		return errors.New("--changed-from applies only to a pod or a workload")
	}
	return o.karpenter.validate()
}

// verifyNodes watches a pool or a node, or loads a recording, and returns the report with its snapshot.
func (o *verifyOptions) verifyNodes(ctx context.Context) (r report.Report, s *snapshot.Snapshot, err error) {
	defer collectGarbageSooner()()
	o.nodes.For = o.watch.For
	o.nodes.Shrink = o.karpenter.options()
	o.asked = []string{"verify", strings.ToLower(o.nodes.Of.Kind) + "/" + o.nodes.Of.Name}
	if dryRun, _ := o.cluster.access.dry(); o.from != "" || dryRun {
		s, _, err = o.read(ctx, collect.Request{})
	} else {
		s, err = o.watchNodes(ctx)
	}
	if err == nil {
		r, err = diagnose.WatchedNodes(s, o.nodes)
	}
	return r, s, err
}

// nodeWatcher polls a pool or a node. It reads only the API server, because a debug pod would restart the timer of its node.
type nodeWatcher struct {
	*poller
	observer *diagnose.NodeWatch
	latest   diagnose.WatchProgress
}

// watchNodes polls until verify has an answer, the time is up, or the user interrupts. It returns the last snapshot with the watch added.
func (o *verifyOptions) watchNodes(ctx context.Context) (*snapshot.Snapshot, error) {
	observer, err := diagnose.NewNodeWatch(o.nodes)
	if err != nil {
		return nil, err
	}
	w := &nodeWatcher{observer: observer}
	w.poller, err = o.newPoller(strings.ToLower(o.nodes.Of.Kind) + " " + o.nodes.Of.Name)
	if err != nil {
		return nil, err
	}
	ctx, stop := w.untilInterrupted(ctx)
	defer stop()
	err = w.pollUntilDone(ctx, w)
	w.line.clear()
	if err != nil || w.objects == nil {
		return nil, cmp.Or(err, errInterrupted)
	}
	return observer.AddTo(o.values.addToSnapshot(w.objects), ctx.Err() != nil)
}

func (w *nodeWatcher) progress() diagnose.WatchProgress { return w.latest }

// poll reads the cluster. The first reading waits for an autoscaler that a fix has restarted.
func (w *nodeWatcher) poll(ctx context.Context) (retry bool, err error) {
	const pause = 5 * time.Second
	for waited := time.Duration(0); ; waited += pause {
		err = w.observe(ctx)
		var restart interface{ AutoscalerMayRestart() }
		if w.objects != nil || !errors.As(err, &restart) || waited >= min(w.cluster.timeout, time.Minute) {
			return err != nil, err
		}
		if waited == 0 {
			w.printStatus("No pool was found. Waiting up to a minute, because Cluster Autoscaler may be restarting.")
		}
		select {
		case <-ctx.Done():
			return false, err
		case <-w.after(pause):
		}
	}
}

func (w *nodeWatcher) observe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, w.cluster.timeout)
	defer cancel()
	want := collect.Request{Removal: collect.WholeCluster, NodeUsage: true, Plan: true, Context: w.cluster.contextName(),
		Tool: collect.ToolName + " " + versionInfo().Version, Now: time.Now()}
	s, _, err := collect.Collect(ctx, w.client, want)
	if err != nil {
		return err
	}
	progress, err := w.observer.Observe(s)
	if err != nil {
		return err
	}
	w.latest = progress
	w.objects = s
	w.minInterval = min(4*time.Since(want.Now), mostInterval) // spares the API server of a large cluster
	return nil
}
