package scaledown

import (
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ReasonTimerRestarts marks a consolidateAfter that never lets Karpenter act, because pods keep restarting it.
const ReasonTimerRestarts = report.Reason(CheckTimerRestarts)

// PodChurn is a series of pod events on a node that is expected to go on.
type PodChurn struct {
	// Workload names what starts most of the pods, and Key is its [WorkloadKey].
	Workload, Key string
	// Quiet is the longest interval between the events, the first of which was at Since.
	Quiet time.Duration
	Since time.Time
	// example is a pod of the workload. It is nil if all were deleted.
	example *corev1.Pod
}

// Text describes the churn as a cause.
func (p *PodChurn) Text() string {
	return fmt.Sprintf("%s restarts the timer: a pod starts or ends at least every %s", p.Workload, check.FormatDuration(p.Quiet))
}

// longestTimer returns the longest consolidateAfter that leaves room for Karpenter's pass.
func (p *PodChurn) longestTimer() time.Duration { return max(p.Quiet-passing.DisruptionPass, 0) }

// ChurnOn returns the pod churn that keeps restarting a node's consolidateAfter, or nil. It is nil too once an edit has made the timer
// short enough.
func (o *Overlay) ChurnOn(node *disruption.Node) *PodChurn {
	churn := o.origin.podChurn()[node.Name()]
	if churn == nil {
		return nil
	}
	if timer := timerOf(&o.Cluster, node, o.origin.At); timer.Ends.Sub(timer.Start) <= churn.longestTimer() {
		return nil
	}
	return churn
}

// longestTimers returns the simulator's form of the pod churn.
func (c *Cluster) longestTimers() map[string]time.Duration {
	timers := map[string]time.Duration{}
	for name, churn := range c.podChurn() {
		timers[name] = churn.longestTimer()
	}
	return timers
}

// podChurn returns, by node, the churn that is too fast for the NodePool's consolidateAfter, or for the one that would replace Never.
func (c *Cluster) podChurn() map[string]*PodChurn {
	if c.base != nil {
		return c.base.podChurn()
	}
	if c.churn != nil {
		return c.churn
	}
	c.churn = map[string]*PodChurn{}
	scheduled := sync.OnceValue(c.scheduledCronRuns)
	for _, node := range c.Nodes {
		name, _ := node.NodePool()
		pool := c.Karpenter.Pools[name]
		if pool == nil || !node.Managed() || node.MarkedForDeletion() {
			continue
		}
		timer := usualTimer
		if after := pool.Disruption().ConsolidateAfter; after.Set {
			timer = after.Duration
		}
		recorded := node.NodeClaim.Status.LastPodEventTime.Time
		if timer <= 0 || !passing.Within(timer+passing.DisruptionPass, recorded, c.At) {
			continue
		}
		if churn := findChurn(timerRestarts(node, scheduled()[node.Name()], c.At), timer, c.At); churn != nil {
			c.churn[node.Name()] = churn
		}
	}
	return c.churn
}

// timerRestart is a pod event with the workload behind it. Pod is nil if the pod was deleted.
type timerRestart struct {
	PodEvent
	workload string
	// cronRun is the name of the Job, if a CronJob created it.
	cronRun string
}

// cronRunOf returns a restart by a Job, and whether its name shows that a CronJob created it.
func cronRunOf(namespace, job string, event PodEvent) (timerRestart, bool) {
	name, scheduled := workload.CronJobOf(job)
	return timerRestart{event, "CronJob " + namespace + "/" + name, job}, scheduled
}

// scheduledCronRuns returns, by node, the arrivals of CronJobs' pods that events record. Those outlive the pods.
func (c *Cluster) scheduledCronRuns() map[string][]timerRestart {
	runs := map[string][]timerRestart{}
	for _, event := range c.Snap.EventsFor("Scheduled") {
		owners := workload.PossibleOwners(event.InvolvedObject.Namespace, event.InvolvedObject.Name)
		if len(owners) != 1 || facts.LastSeen(*event).After(c.At) {
			continue
		}
		run, scheduled := cronRunOf(owners[0].Namespace, owners[0].Name, PodEvent{At: facts.LastSeen(*event), arrival: true})
		if sign, matches := trace.Of(event); scheduled && matches {
			runs[sign.Node] = append(runs[sign.Node], run)
		}
	}
	return runs
}

// timerRestarts returns the known restarts of a node's timer, the oldest first. A deleted run is taken to have lasted as long as the latest.
func timerRestarts(node *disruption.Node, scheduled []timerRestart, now time.Time) (restarts []timerRestart) {
	existing := map[string]bool{}
	runTimes := map[string]time.Duration{}
	for _, event := range PodEventsOf(node, now) {
		controller := ControllerOf(event.Pod)
		restart, isCronRun := cronRunOf(event.Pod.Namespace, controller.Name, event)
		if !isCronRun || controller.Kind != workload.Job.Kind {
			restart = timerRestart{PodEvent: event, workload: WorkloadKey(event.Pod)}
		}
		if !event.arrival {
			runTimes[restart.workload] = event.At.Sub(BoundAt(event.Pod))
		}
		existing[restart.cronRun] = true
		restarts = append(restarts, restart)
	}
	recorded := node.NodeClaim.Status.LastPodEventTime.Time
	byTime := func(left, right timerRestart) int { return left.At.Compare(right.At) }
	slices.SortStableFunc(scheduled, byTime)
	for _, run := range slices.Backward(scheduled) {
		if _, known := runTimes[run.workload]; !known {
			runTimes[run.workload] = max(recorded.Sub(run.At), 0)
		}
		if existing[run.cronRun] {
			continue
		}
		restarts = append(restarts, run)
		if end := run.At.Add(runTimes[run.workload]); end.Before(recorded) {
			restarts = append(restarts, timerRestart{At: end})
		}
	}
	restarts = append(restarts, timerRestart{At: recorded})
	slices.SortStableFunc(restarts, byTime)
	return restarts
}

// findChurn returns the churn in the latest series of restarts that gave Karpenter no time to act, or nil. An earlier pause does not
// count, because the pods that filled it may have been deleted.
func findChurn(restarts []timerRestart, timer time.Duration, now time.Time) *PodChurn {
	first := len(restarts) - 1
	for first > 0 && restarts[first].At.Sub(restarts[first-1].At) < timer+passing.DisruptionPass {
		first--
	}
	series := restarts[first:]
	arrivals := recurringArrivals(series, timer)
	if len(arrivals) == 0 {
		return nil
	}
	latest := arrivals[len(arrivals)-1]
	churn := &PodChurn{Workload: latest.workload, Key: latest.workload, Since: arrivals[0].At, example: latest.Pod}
	if latest.cronRun == "" {
		churn.Workload = WorkloadName(latest.Pod)
	}
	churn.Quiet = longestInterval(slices.DeleteFunc(series, func(restart timerRestart) bool { return restart.At.Before(churn.Since) }))
	if stopped := now.Sub(latest.At) > 2*longestInterval(arrivals); stopped {
		return nil
	}
	return churn
}

func longestInterval(restarts []timerRestart) (longest time.Duration) {
	for i := 1; i < len(restarts); i++ {
		longest = max(longest, restarts[i].At.Sub(restarts[i-1].At))
	}
	return longest.Round(time.Second)
}

// recurringArrivals returns the arrivals of pods that make a series likely to go on: two runs of a CronJob, three of other pods that run to
// completion, or three of any pods if they outlast a rollout and two timers.
func recurringArrivals(series []timerRestart, timer time.Duration) []timerRestart {
	const several = 3
	var busiest, finite, others []timerRestart
	runs := map[string][]timerRestart{}
	for _, restart := range series {
		switch own := runs[restart.workload]; {
		case !restart.arrival:
			continue
		case restart.cronRun == "" && RunsToCompletion(restart.Pod):
			finite = appendUnlessTogether(finite, restart)
		case restart.cronRun == "":
			others = appendUnlessTogether(others, restart)
		case len(own) == 0 || own[len(own)-1].cronRun != restart.cronRun:
			runs[restart.workload] = append(own, restart)
			if len(own)+1 >= len(busiest) {
				busiest = runs[restart.workload]
			}
		}
	}
	switch {
	case len(busiest) > 1:
		return busiest
	case len(finite) >= several:
		return finite
	case len(others) < several || longestInterval(series) >= timer: // consolidation itself adds pods whenever the timer has elapsed
		return nil
	case others[len(others)-1].At.Sub(others[0].At) > max(passing.Rollout, 2*timer):
		return others
	}
	return nil
}

// appendUnlessTogether appends an arrival, unless Karpenter would record it as one event with the last.
func appendUnlessTogether(arrivals []timerRestart, next timerRestart) []timerRestart {
	if len(arrivals) > 0 {
		if last := arrivals[len(arrivals)-1].At; last.Equal(next.At) || disruption.Unrecorded(last, next.At) {
			return arrivals
		}
	}
	return append(arrivals, next)
}
