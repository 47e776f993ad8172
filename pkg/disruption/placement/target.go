package placement

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// target is a node that stays, as a place for pods.
type target struct {
	node  *disruption.Node
	place int // in Planner.targets
	// labels hold each label of the node by its old and its new name, as Karpenter takes them for one. Their node also has the
	// name, for field selectors.
	labels *corev1.Node
	// ambiguous: an old and a new name of a label differ.
	ambiguous   bool
	initialized bool
	// protected: under consolidateAfter, which keeps pods of consolidation off.
	protected bool
	// rebooting: restarted in place. Karpenter counts on its room and looks away from the taints that keep pods off until then.
	rebooting bool
	// returning: in a reboot, under a version that plans no disruption onto such a node, and expects it back without its terminating pods.
	returning bool

	// allocatable is rounded up; endless is what cannot be computed with.
	allocatable vector
	endless     map[int]bool
	// used is what the pods that stay request at least; usedMost what all that have not ended request at most, and what DaemonSets
	// request whose pods are not there yet. odd: that is not known.
	used, usedMost vector
	odd            bool

	ports, portsMost []hostPort
}

// isReturning reports whether the node is in a reboot, under a version that leaves it out of the simulation of a disruption.
func (p *Planner) isReturning(n *disruption.Node) bool {
	return (n.Rebooting() || n.Reinitializing()) && p.cluster.Rules.Has(support.RebootUntilInitialized)
}

func (p *Planner) newTarget(n *disruption.Node) *target {
	t := &target{node: n, initialized: n.Initialized() && n.Node != nil, protected: p.isProtected(n), rebooting: p.cluster.Rules.Reboots && n.Rebooting()}
	t.returning = p.isReturning(n)
	t.readLabels()
	if n.Node == nil {
		return t
	}
	t.readAllocatable(p)
	for _, pod := range n.Pods {
		departs := t.returning && pod.DeletionTimestamp != nil && !disruption.IsDaemonSetPod(pod)
		if isTerminal(pod) || p.isExpendable(pod) || departs {
			continue
		}
		facts := p.factsOf(pod)
		need, ports := facts.need, facts.ports
		t.odd = t.odd || need.odd
		t.usedMost.addAll(need.most)
		t.portsMost = append(t.portsMost, ports...)
		if pod.DeletionTimestamp == nil {
			t.used.addAll(need.least)
			t.ports = append(t.ports, ports...)
		}
	}
	return t
}

// readAllocatable: what every node has is not known where it is absent, other resources the node has none of.
func (t *target) readAllocatable(p *Planner) {
	t.endless = map[int]bool{}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourcePods, corev1.ResourceEphemeralStorage} {
		if _, ok := t.node.Node.Status.Allocatable[name]; !ok {
			t.endless[p.resource(name)] = true
		}
	}
	for _, name := range byResource(t.node.Node.Status.Allocatable) {
		i := p.resource(name)
		up, _, ok := thousandths(t.node.Node.Status.Allocatable[name])
		if !ok {
			t.odd, t.endless[i] = true, true
			continue
		}
		t.allocatable.add(i, up)
	}
}

var renamedLabels = slices.Sorted(maps.Keys(requirement.Renamed))

func (t *target) readLabels() {
	labels := maps.Clone(t.node.Labels())
	if labels == nil {
		labels = map[string]string{}
	}
	// The zone has several other names, so the stable names are completed first.
	for _, old := range renamedLabels {
		oldValue, hasOld := labels[old]
		if !hasOld {
			continue
		}
		stable := requirement.Renamed[old]
		oldValue = requirement.NormalizeValue(old, oldValue)
		if value, has := labels[stable]; has {
			t.ambiguous = t.ambiguous || oldValue != value
		} else {
			labels[stable] = oldValue
		}
	}
	for old, stable := range requirement.Renamed {
		_, hasOld := labels[old]
		if value, has := labels[stable]; has && !hasOld {
			labels[old] = value
		}
	}
	name := t.node.Name()
	if t.node.Node != nil {
		name = t.node.Node.Name
	}
	if _, ok := labels[corev1.LabelHostname]; !ok {
		labels[corev1.LabelHostname] = name
	}
	t.labels = &corev1.Node{}
	t.labels.Name, t.labels.Labels = name, labels
}

// isProtected: since 1.14 consolidation puts no pods on a node on which consolidateAfter has not passed
// (pkg/controllers/provisioning/scheduling/scheduler.go:addToExistingNode).
func (p *Planner) isProtected(n *disruption.Node) bool {
	return p.cluster.Rules.DestinationsProtected && p.timerRemaining(n) > 0
}

// timerRemaining is the time until the node's consolidateAfter elapses, or 0 if it is not running.
func (p *Planner) timerRemaining(n *disruption.Node) time.Duration {
	name, _ := n.NodePool()
	pool := p.cluster.Pools[name]
	if pool == nil || n.NodeClaim == nil {
		return 0
	}
	timer, _ := p.timerOf(pool, n)
	return timer.Remaining(p.known.Now)
}

// timerOf returns the node's consolidateAfter timer, and whether it keeps restarting. Such a timer has always just begun.
func (p *Planner) timerOf(pool *karpenter.NodePool, n *disruption.Node) (timer disruption.Timer, restarts bool) {
	now := p.known.Now
	timer = disruption.TimerOf(pool, n.NodeClaim, now)
	if len(p.known.LongestTimers) == 0 || timer.Start.IsZero() {
		return timer, false
	}
	longest, busy := p.known.LongestTimers[n.Name()]
	after := timer.Ends.Sub(timer.Start)
	if busy && after > longest {
		return disruption.Timer{State: disruption.TimerRunning, Start: now, Ends: now.Add(after)}, true
	}
	if busy {
		timer.State = disruption.TimerElapsed
	}
	return timer, false
}

func isTerminal(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// untolerated is the first taint that keeps a pod off, nil where none does. Those that are only preferred count if strict. Karpenter
// always applies the operators Gt and Lt (pkg/scheduling/taints.go).
func untolerated(taints []corev1.Taint, tolerations []corev1.Toleration, strict bool) *corev1.Taint {
	for i := range taints {
		if taints[i].Effect == corev1.TaintEffectPreferNoSchedule && !strict {
			continue
		}
		if !slices.ContainsFunc(tolerations, func(t corev1.Toleration) bool { return t.ToleratesTaint(klog.Logger{}, &taints[i], true) }) {
			return &taints[i]
		}
	}
	return nil
}

// hostPort is a port of the node that a pod takes.
type hostPort struct {
	ip       string
	port     int32
	protocol corev1.Protocol
}

func (p *Planner) hostPorts(pod *corev1.Pod) []hostPort {
	containers := slices.Clip(pod.Spec.Containers)
	for _, c := range pod.Spec.InitContainers {
		isSidecar := c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
		if isSidecar && len(c.Ports) > 0 && p.cluster.Rules.Has(support.SidecarHostPorts) {
			containers = append(containers, c)
		}
	}
	var out []hostPort
	for _, c := range containers {
		for _, port := range c.Ports {
			if port.HostPort == 0 {
				continue
			}
			h := hostPort{port.HostIP, port.HostPort, port.Protocol}
			if h.protocol == "" {
				h.protocol = corev1.ProtocolTCP
			}
			out = append(out, h)
		}
	}
	return out
}

// conflict is the first port that two sets have in common, nil where there is none. Addresses conflict where they are equal or
// either is every address of IPv4; if strict, of IPv6 too.
func conflict(a, b []hostPort, strict bool) *hostPort {
	for i, x := range a {
		for _, y := range b {
			if x.port == y.port && x.protocol == y.protocol && (strict && (x.ip == "::" || y.ip == "::") || x.ip == y.ip || everyAddress(x.ip) || everyAddress(y.ip)) {
				return &a[i]
			}
		}
	}
	return nil
}

func everyAddress(ip string) bool { return ip == "" || ip == "0.0.0.0" }
