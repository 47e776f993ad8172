package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// execute executes a command: it launches the replacements, moves the pods and removes the hosts. A nil replacement is skipped.
func (s *settler) execute(chosen choice, leaving []*host, t *trial, replacements ...*Replacement) {
	command := Command{Step: chosen.step, Record: s.newRecord(chosen)}
	launched := map[*claim]*host{}
	for _, r := range replacements {
		if r != nil {
			launched[r.claim] = s.launch(r)
			command.Launched = append(command.Launched, *r)
		}
	}
	if t != nil {
		s.movePods(t, launched)
		s.dropScheduled()
	}
	for _, h := range leaving {
		s.removeBy(&command, h)
	}
	s.commands = append(s.commands, command)
	s.poolBudgetCache = nil
}

// movePods puts the pods where the trial put them. An evicted pod without a controller is not recreated.
func (s *settler) movePods(t *trial, launched map[*claim]*host) {
	for _, p := range t.placed {
		to := cmp.Or(p.at.host, launched[p.at.claim])
		switch {
		case to == nil:
			continue
		case p.on != nil && len(p.pod.OwnerReferences) == 0:
			p.on = nil
		default:
			s.occupy(to, p.resident)
			if p.waiting || p.on == nil || len(p.on.blockers) > 0 {
				to.blockersKnown = false // the pod may block the disruption of its new node
			}
			p.on = to
			to.residents = append(to.residents, p.resident)
			to.candidate = nil
		}
	}
}

// dropScheduled removes the pods that now have a node from the lists of waiting and pending pods.
func (s *settler) dropScheduled() {
	s.waiting = slices.DeleteFunc(s.waiting, func(r *resident) bool {
		r.waiting = r.on == nil
		if !r.waiting {
			s.pending = slices.DeleteFunc(slices.Clone(s.pending), func(pod *corev1.Pod) bool { return pod == r.pod })
		}
		return !r.waiting
	})
}

// remove removes a node from the simulation, unassigns its pods, and subtracts its capacity from its NodePool's usage.
func (s *settler) remove(h *host) {
	for _, r := range h.residents {
		if r.on == h {
			r.on = nil
		}
	}
	h.gone = true
	if h.pool != nil {
		h.pool.used.subtract(h.capacity)
	}
	s.updateFreeResources(h)
}

// launch adds a Ready node for the replacement to the simulation, with capacity reserved for its DaemonSets.
func (s *settler) launch(r *Replacement) *host {
	name := fmt.Sprintf("%s-new-%d", r.NodePool, len(s.hosts)-len(s.cluster.Nodes)+1)
	labels := r.nodeLabels(name)
	meta := metav1.ObjectMeta{Name: name, Labels: labels, CreationTimestamp: metav1.NewTime(s.known.Now)}
	n := &disruption.Node{Node: &corev1.Node{ObjectMeta: meta}, NodeClaim: &karpenter.NodeClaim{ObjectMeta: meta, Spec: r.claim.Spec.Template.Spec}, OwnPrice: &r.Price}
	n.Node.Spec.Taints = r.claim.taints
	n.Node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	n.Node.Status.Capacity = corev1.ResourceList{corev1.ResourceCPU: *resource.NewMilliQuantity(r.option.capacity.at(s.cpu), resource.DecimalSI)}
	t := &target{node: n, initialized: true, allocatable: slices.Clone(r.option.allocatable), usedMost: r.option.overhead, portsMost: r.option.ports}
	// Where the real amount of a resource is unknown, leave no room beyond what the DaemonSets use.
	for _, i := range r.option.unknownResources {
		t.allocatable[i] = r.option.overhead.at(i)
	}
	t.readLabels()
	return s.addLaunched(t, r.option.capacity)
}

// nodeLabels returns the labels of the node that is launched for the replacement. Where the claim allows several values, it uses the first.
func (r *Replacement) nodeLabels(name string) map[string]string {
	labels := map[string]string{}
	for key, allowed := range r.claim.labels {
		if values := allowed.Only(); len(values) > 0 {
			labels[key] = values[0]
		}
	}
	maps.Copy(labels, r.option.labels)
	labels[corev1.LabelHostname] = name
	labels[corev1.LabelTopologyZone] = r.Zone
	labels[karpenter.CapacityTypeLabel] = r.CapacityType
	return labels
}

// addLaunched adds a newly launched node to the simulation, to its NodePool's usage and to the topology indexes.
func (s *settler) addLaunched(t *target, capacity vector) *host {
	h := s.addHost(t)
	h.launched = true
	h.capacity = capacity
	if h.pool != nil {
		h.pool.used.addAll(h.capacity)
	}
	for key, byValue := range s.topology.domains {
		if value, has := t.labels.Labels[key]; has {
			byValue[value] = append(byValue[value], h)
		}
	}
	return h
}
