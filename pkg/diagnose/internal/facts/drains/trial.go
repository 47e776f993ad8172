package drains

import (
	"maps"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// trial is a drain in one order.
type trial struct {
	*Cluster
	*scheduler
	request Request
	order   order
	// at is zero if the time of the snapshot is not known. No state then counts as passing.
	at      time.Time
	drained map[string]bool

	// replicas are in the order in which they were met. followed has them by the pod that they are now.
	replicas []*replica
	followed map[*corev1.Pod]*replica
	// waiting have no pod on a node.
	waiting []*replica

	budgets map[*policyv1.PodDisruptionBudget]*budget
	// unavailable counts the pods that each workload has lost for now. outages are those that had none left.
	unavailable map[workload.Subject]int
	outages     map[workload.Subject]bool
	quotasNow   map[string][]corev1.ResourceQuota
	jobFailures map[*batchv1.Job]int32
	// isTight is set if another order could end otherwise.
	isTight bool
}

// replica follows a pod through its replacements.
type replica struct {
	Pod
	// now is the pod that exists, or that its controller is about to create.
	now *corev1.Pod
	// isHealthy is set while PodDisruptionBudgets count it, and isServing while it is Ready.
	isHealthy, isServing bool
	// recovers is set if now becomes Ready once it has a node.
	recovers bool
	// isCreated is set once the API server has admitted now. hasFailed is set once now has found no node.
	isCreated, hasFailed bool
	// rejection says why a kubelet did not admit now.
	rejection string
	// isBystander marks a pod that had no node before the drain, and so has no outcome.
	isBystander bool
}

func (r *replica) end(outcome report.DrainOutcome, reason report.Reason, why string) {
	r.Outcome = outcome
	r.Reason = reason
	r.Why = why
}

// worsen sets an outcome unless the replica has a worse one.
func (r *replica) worsen(outcome report.DrainOutcome, reason report.Reason, why string) {
	if outcome.Rank() < r.Outcome.Rank() {
		r.end(outcome, reason, why)
	}
}

func (c *Cluster) newTrial(request Request, order order) *trial {
	t := &trial{
		Cluster: c, scheduler: c.scheduling().start(c.snap), request: request, order: order, drained: map[string]bool{},
		followed: map[*corev1.Pod]*replica{}, budgets: map[*policyv1.PodDisruptionBudget]*budget{},
		unavailable: map[workload.Subject]int{}, outages: map[workload.Subject]bool{}, quotasNow: maps.Clone(c.quotas),
		jobFailures: map[*batchv1.Job]int32{},
	}
	now, isRecorded := c.snap.Now()
	if hasOwnTime := !request.At.IsZero() && !request.At.Equal(now); hasOwnTime {
		t.at = request.At
	} else if isRecorded {
		t.at = now
	}
	return t
}

// run cordons all nodes, and then drains one after the other. kubectl would stay at a node that hangs, but the pods of the later nodes
// get an outcome too.
func (t *trial) run() Result {
	var all []*corev1.Pod
	for _, name := range t.request.Nodes {
		t.drained[name] = true
		t.cordon(name, t.request.Karpenter != nil)
		all = append(all, t.podsByNode[name]...)
	}
	t.podsToMove = len(all)
	t.addEditedReplicas()
	for _, name := range t.request.Nodes {
		t.drainNode(name)
	}
	t.settle(func(*replica) bool { return true })

	result := Result{Plan: drain.PlanOf(all, t.lookup), NewNodes: t.newNodes, NeedsCluster: t.cluster.Partial || t.pdbsErr != nil}
	result.PodsUnread = slices.ContainsFunc(t.request.Nodes, func(name string) bool { return !facts.HasAllPodsOfReadNode(t.snap, name) })
	for _, r := range t.waiting {
		t.explainWaiting(r)
		if edited := t.request.Edited; edited != nil && r.Room != nil && slices.Contains(edited.Added, r.Pod.Pod) {
			result.Stranded = append(result.Stranded, r.Pod)
		}
	}
	for _, r := range t.replicas {
		if !r.isBystander {
			result.Pods = append(result.Pods, t.conclude(r))
		}
	}
	return result
}

func (t *trial) drainNode(name string) {
	asked := t.podsToEvict(name)
	for {
		asked = slices.DeleteFunc(asked, t.tryEviction)
		if len(asked) == 0 {
			break
		}
		// What has failed before is tried again only if an eviction waits for it.
		isAwaited := func(r *replica) bool { return !r.hasFailed || t.sharesBudget(r, asked) }
		if !t.settle(isAwaited) {
			break
		}
	}
	for _, r := range asked {
		t.explainRefusal(r)
	}
	if t.order.waitsBetweenNodes {
		t.settle(func(r *replica) bool { return !r.hasFailed })
	}
}

// podsToEvict returns the replicas whose eviction the drain asks for. They include those that have moved here from an earlier node.
func (t *trial) podsToEvict(name string) (asked []*replica) {
	if karpenter := t.request.Karpenter; karpenter != nil {
		return t.podsOfKarpenter(karpenter)
	}
	pods := t.podsByNode[name]
	if host := t.cluster.Host(name); host != nil {
		pods = host.Pods
	}
	plan := drain.PlanOf(pods, t.lookup)
	for _, pod := range slices.Concat(plan.KeptDaemonSet, plan.KeptStatic) {
		t.follow(pod).Outcome = report.DrainStays
	}
	for _, pod := range plan.Evicted {
		if facts.IsActivePod(pod) {
			asked = append(asked, t.follow(pod))
		}
	}
	return asked
}

// podsOfKarpenter leaves out the pods that do-not-disrupt protects, which it marks as blocked.
func (t *trial) podsOfKarpenter(karpenter *disruption.Drain) (asked []*replica) {
	for _, waiting := range karpenter.Waiting {
		r := t.follow(waiting.Pod)
		r.Until = karpenter.Ends
		i := slices.IndexFunc(waiting.Holds, func(hold disruption.Blocker) bool { return hold.Check == disruption.CheckPodDoNotDisrupt })
		if i < 0 {
			asked = append(asked, r)
			continue
		}
		r.end(report.DrainBlocked, DoNotDisrupt, "it has karpenter.sh/do-not-disrupt")
		if ends := waiting.Holds[i].Until; !ends.IsZero() && (r.Until.IsZero() || ends.Before(r.Until)) {
			r.Until = ends
		}
	}
	return asked
}

// follow returns the replica of a pod that is on a node.
func (t *trial) follow(pod *corev1.Pod) *replica {
	if r := t.followed[pod]; r != nil {
		return r
	}
	r := &replica{now: pod, isServing: isServing(pod), isCreated: true}
	r.Pod = Pod{Pod: pod, Workload: workload.SubjectOf(&pod.ObjectMeta), Outcome: report.DrainMoves}
	r.isHealthy = r.isServing || t.isStarting(pod)
	t.followed[pod] = r
	t.replicas = append(t.replicas, r)
	return r
}

// tryEviction asks the eviction API, and reports whether that has decided the replica's eviction.
func (t *trial) tryEviction(r *replica) bool {
	if t.refusingPDBs(r.now) != nil {
		return false
	}
	if reason, why := t.whyNeverGone(r.now); reason != "" {
		t.setUnready(r)
		r.end(report.DrainBlocked, reason, why)
		return true
	}
	t.terminate(r)
	return true
}

// terminate takes a replica off its node, and lets its controller react.
func (t *trial) terminate(r *replica) {
	old := r.now
	t.setUnready(r)
	t.remove(old)
	t.release(old)
	if next := t.successorOf(r); next != nil {
		r.now = next
		r.isCreated = false
		r.hasFailed = false
		t.waiting = append(t.waiting, r)
	}
}

// settle creates and schedules the waiting replicas that are worth a try, until nothing changes. It reports whether any got a node.
func (t *trial) settle(isWorthTrying func(*replica) bool) (anyPlaced bool) {
	for {
		placed := false
		queue := t.order.sorted(t.waiting)
		t.waiting = nil // preemption adds to it
		for _, r := range queue {
			if isWorthTrying(r) && t.create(r) && t.schedule(r) {
				t.setReady(r)
				placed = true
				continue
			}
			r.hasFailed = true
			t.waiting = append(t.waiting, r)
		}
		if !placed {
			return anyPlaced
		}
		anyPlaced = true
	}
}

func (t *trial) setUnready(r *replica) {
	if r.isHealthy {
		t.countHealthy(r.now, -1)
	}
	if r.isServing {
		t.unavailable[r.Workload]++
		if t.unavailable[r.Workload] >= t.serving[r.Workload] && !t.isGuarded(r.now) {
			t.outages[r.Workload] = true
		}
	}
	r.isHealthy = false
	r.isServing = false
}

func (t *trial) setReady(r *replica) {
	if !r.recovers {
		return
	}
	r.now.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	r.isHealthy = true
	r.isServing = true
	t.countHealthy(r.now, 1)
	t.unavailable[r.Workload]--
}

// conclude adds what holds for the whole drain to the outcome of a replica.
func (t *trial) conclude(r *replica) Pod {
	pod := r.Pod.Pod
	if r.Outcome != report.DrainBlocked {
		r.Until = time.Time{}
	}
	if r.Outcome == report.DrainStays || pod.DeletionTimestamp != nil {
		return r.Pod
	}
	if t.pdbsErr != nil && r.PreemptedBy == nil {
		r.worsen(report.DrainUnknown, NotRead, "the PodDisruptionBudgets were not read")
	}
	r.NoReadyPod = t.outages[r.Workload] && !t.cluster.Partial && !runsOnce(pod) && !podfit.IsDaemon(pod) && !r.IsHarmed()
	if r.NoReadyPod {
		why := "no replica is Ready meanwhile"
		if t.serving[r.Workload] == 1 {
			why = "its only replica is down meanwhile"
		}
		r.worsen(report.DrainInterrupted, NoReadyPod, why)
	}
	if len(drain.EmptyDirs(pod)) > 0 {
		r.worsen(report.DrainInterrupted, EmptyDirLost, "its emptyDir is lost")
	}
	return r.Pod
}
