package drains

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// replica follows a pod through its replacements.
type replica struct {
	Pod
	demand
	group   *group
	budgets []*budget
	// now is the pod that exists, or that its controller is about to create.
	now *corev1.Pod
	// host is the index of its node, or -1.
	host int
	// place is its position in the scheduler's queue.
	place float64
	// rejection says why a kubelet did not admit now. awaitedDisk is a claim that is attached to another node.
	rejection, awaitedDisk string
	// unknown keeps what is not known about it, even if its outcome is worse.
	unknown *Pod
	// isHealthy is set while PodDisruptionBudgets count it, and isServing while it is Ready.
	isHealthy, isServing bool
	// recovers is set if now becomes Ready once it has a node.
	recovers bool
	// isCreated is set once the API server has admitted now, and isWaiting until it runs.
	isCreated, isWaiting bool
	// isAffected and hasFailed are set while it is in the trial's list of that name.
	isAffected, hasFailed bool
	// isBystander marks a pod that had no node before the drain, and so has no outcome. getsNoNewNode is set if the autoscalers have had
	// time to add one for it.
	isBystander, getsNoNewNode bool
	// hasLostVolume is set if no node can run it any more.
	hasLostVolume bool
	// isReleased is set if its operator takes it off the node, whatever its budget allows.
	isReleased bool
	// mustMigrate marks a VM that leaves its node only once its new pod runs.
	mustMigrate bool
}

// group is the state of the pods with one [serviceOf].
type group struct {
	// served counts its Ready pods in the snapshot, and ready those of now. hadOutage is set if none was left.
	served, ready int
	hadOutage     bool
	// onHost counts its pods by the index of their node. placement is a digest of those in the snapshot.
	onHost    map[int]int
	placement int64
}

func (g *group) countOn(index, delta int) {
	g.onHost[index] += delta
	if g.onHost[index] == 0 {
		delete(g.onHost, index)
	}
}

func (t *trial) groupOf(owner workload.Subject) *group {
	if known := t.groups[owner]; known != nil {
		return known
	}
	g := &group{served: t.serving[owner], ready: t.serving[owner], onHost: map[int]int{}}
	for _, pod := range t.replicasOf[owner] {
		if index, found := t.cluster.Index(pod.Spec.NodeName); found {
			g.onHost[index]++
			g.placement += int64(index * index * index)
		}
	}
	t.groups[owner] = g
	return g
}

// follow returns the replica of a pod of the snapshot, or of one that is on a node.
func (t *trial) follow(pod *corev1.Pod) *replica {
	if r := t.followed[pod]; r != nil {
		return r
	}
	r := &replica{demand: t.shared.demandOf(pod), now: pod, host: -1, isServing: facts.IsServing(pod), isCreated: true}
	r.Pod = Pod{Pod: pod, Workload: workload.SubjectOf(&pod.ObjectMeta), Outcome: report.DrainMoves}
	r.group = t.groupOf(serviceOf(pod, r.Workload))
	r.isHealthy = r.isServing || t.isStarting(pod)
	if index, found := t.cluster.Index(pod.Spec.NodeName); found && facts.IsActivePod(pod) {
		r.host = index
	}
	t.followed[pod] = r
	r.join(t.budgetsOf(pod))
	return r
}

// affect gives a replica an outcome in this drain.
func (t *trial) affect(r *replica) {
	if !r.isAffected {
		r.isAffected = true
		t.affected = append(t.affected, r)
	}
}

func (p *Pod) end(outcome report.DrainOutcome, reason report.Reason, why string) {
	p.Outcome = outcome
	p.Reason = reason
	p.Why = why
}

// worsen sets an outcome unless the pod has a worse one.
func (p *Pod) worsen(outcome report.DrainOutcome, reason report.Reason, why string) {
	if outcome.Rank() < p.Outcome.Rank() {
		p.end(outcome, reason, why)
	}
}

// note says how a replica moves, unless something worse happens to it.
func (r *replica) note(reason report.Reason, why string) {
	if r.Outcome == report.DrainMoves {
		r.end(report.DrainMoves, reason, why)
	}
}

// doubt notes that the data do not decide what becomes of a replica.
func (r *replica) doubt(reason report.Reason, why string) {
	r.worsen(report.DrainUnknown, reason, why)
	r.unknown = cmp.Or(r.unknown, new(r.with(report.DrainUnknown, reason, why)))
}

// lack is doubt for what was not read. list may be empty.
func (r *replica) lack(list, why string) {
	if r.unknown == nil {
		r.Missing = list
	}
	r.doubt(NotRead, why)
}

// with returns the pod with another outcome.
func (p Pod) with(outcome report.DrainOutcome, reason report.Reason, why string) Pod {
	p.end(outcome, reason, why)
	return p
}

func (t *trial) setUnready(r *replica) {
	if r.isHealthy {
		r.countHealthy(-1)
	}
	if r.isServing {
		r.group.ready--
		if r.group.ready <= 0 && !t.isGuarded(r) {
			r.group.hadOutage = true
		}
	}
	r.isHealthy = false
	r.isServing = false
}

func (r *replica) setReady() {
	r.isHealthy = true
	r.isServing = true
	r.countHealthy(1)
	r.group.ready++
}

// serves reports whether users depend on a Ready pod of the replica's own workload.
func (r *replica) serves() bool {
	hasHealthyPeer := slices.ContainsFunc(r.budgets, func(b *budget) bool { return b.Status.CurrentHealthy > 0 })
	isCovered := hasHealthyPeer && operators.IsOneOfSeveral(r.now)
	return r.group.served > 0 && !runsOnce(r.now) && !supply.BelongsToNode(r.now) && !isCovered
}
