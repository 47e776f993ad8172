package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// reasonCheck tests the reasons that the plugin gives for nodes that the real code keeps.
type reasonCheck struct {
	plugin                 string
	out                    io.Writer
	lifted, fixes, tainted tally
}

// explained is what is read of a NodeReport.
type explained struct {
	Answer struct {
		Code, Reason, Action string
		Fix                  struct {
			Summary string
			Edits   []edit
			Check   struct{ From string }
		}
	}
	Consolidation struct{ NeededBy, Constraint string }
}

func (e *explained) reason() string {
	return fmt.Sprintf("%s %s %v", e.Answer.Code, e.Answer.Reason, e.Consolidation)
}

func (c *reasonCheck) explain(f *fleet, node string) (*explained, error) {
	text, err := f.run(c.plugin, nil, "explain", "node", node)
	if err != nil {
		return nil, err
	}
	answer := &explained{}
	return answer, json.Unmarshal(text, answer)
}

// check settles a fleet, and tests the answer for one of its nodes, which pick chooses.
func (c *reasonCheck) check(id string, unsettled *fleet, pick int) error {
	f, err := unsettled.settled()
	nodes := all[*corev1.Node](f.store)
	if err != nil || len(nodes) == 0 {
		return err
	}
	node := nodes[pick%len(nodes)]
	said, err := c.explain(f, node.Name)
	if err != nil {
		return err
	}
	count := func(promise *tally, kept bool, otherwise string) {
		if !promise.add(kept) {
			fmt.Fprintf(c.out, "%s: %s (%s): %s\n", id, node.Name, said.reason(), otherwise)
		}
	}
	beside, err := c.explain(f.withTaintedCopy(node), node.Name)
	if err != nil {
		return err
	}
	count(&c.tainted, beside.reason() == said.reason(), "beside a tainted node: "+beside.reason())

	lifted := f.clone()
	if lifted.lift(said, node) {
		after, err := c.explain(lifted, node.Name)
		if err != nil {
			return err
		}
		count(&c.lifted, after.reason() != said.reason(), "the reason remains after it is lifted")
	}
	if waits := said.Answer.Fix.Check.From != ""; said.Answer.Action != "Fix" || waits || said.Answer.Code == "bare-pod-lost" {
		return nil
	}
	fixed := lifted // a fix without edits is the advice to lift the reason
	if len(said.Answer.Fix.Edits) > 0 {
		fixed = f.clone()
	}
	for _, e := range said.Answer.Fix.Edits {
		if err := fixed.apply(e); err != nil {
			return err
		}
	}
	goes, err := fixed.removes(node.Name)
	count(&c.fixes, goes, "it stays after: "+said.Answer.Fix.Summary)
	return err
}

// withTaintedCopy returns the fleet with an empty node like the given one, which no pod tolerates and Karpenter does not manage.
func (f *fleet) withTaintedCopy(like *corev1.Node) *fleet {
	node := like.DeepCopy()
	node.Name = "system"
	node.UID = "system"
	node.Labels[corev1.LabelHostname] = node.Name
	delete(node.Labels, v1.NodePoolLabelKey)
	node.Spec = corev1.NodeSpec{ProviderID: "test:///system", Taints: []corev1.Taint{{Key: "CriticalAddonsOnly", Effect: corev1.TaintEffectNoSchedule}}}
	copied := f.clone()
	copied.add(node)
	return copied
}

// removes reports whether the real code removes a node, as its only candidate or while the fleet settles.
func (f *fleet) removes(name string) (bool, error) {
	f.countPDBs()
	d, err := f.clone().start(f.pods())
	if err != nil {
		return false, err
	}
	for _, m := range d.methods() {
		if command, _, err := d.command(m, name); command != nil || err != nil {
			return command != nil, err
		}
	}
	settled, err := f.settled()
	return !slices.ContainsFunc(all[*corev1.Node](settled.store), func(node *corev1.Node) bool { return node.Name == name }), err
}

// lift removes what an answer names as the reason, without the plugin's code. It reports false for a reason that it cannot remove.
func (f *fleet) lift(said *explained, node *corev1.Node) bool {
	pools := all[*v1.NodePool](f.store)
	pool := pools[slices.IndexFunc(pools, func(p *v1.NodePool) bool { return p.Name == node.Labels[v1.NodePoolLabelKey] })]
	_, needy, _ := strings.Cut(said.Consolidation.NeededBy, "/")
	app, _, _ := strings.Cut(needy, "-")
	editPods := func(pods []*corev1.Pod, edit func(*corev1.Pod)) {
		for _, pod := range pods {
			edit(pod)
		}
	}
	replicas := f.selectedBy(selecting(app))
	switch said.Answer.Code {
	case "budget-zero-always":
		pool.Spec.Disruption.Budgets = pool.Spec.Disruption.Budgets[:1]
	case "policy-when-empty", "balanced-score-below":
		pool.Spec.Disruption.ConsolidationPolicy = v1.ConsolidationPolicyWhenEmptyOrUnderutilized
	case "pdb-blocks":
		drop(f.store, func(*policyv1.PodDisruptionBudget) bool { return true })
	case "node-do-not-disrupt":
		for _, other := range all[*corev1.Node](f.store) {
			other.Annotations = nil
		}
	case "pod-do-not-disrupt":
		editPods(all[*corev1.Pod](f.store), func(pod *corev1.Pod) { pod.Annotations = nil })
	case "topology-spread-floor":
		editPods(replicas, func(pod *corev1.Pod) { pod.Spec.TopologySpreadConstraints = nil })
	case "volume-zone":
		editPods(replicas, func(pod *corev1.Pod) { pod.Spec.Volumes = nil })
	case "anti-affinity-floor":
		editPods(all[*corev1.Pod](f.store), func(pod *corev1.Pod) { liftAntiAffinity(pod, app) })
	case "no-cheaper-replacement", "needs-several-replacements", "pods-fit-nowhere", "spot-to-spot-barred":
		editPods(replicas, func(pod *corev1.Pod) { liftConstraint(pod, said.Consolidation.Constraint) })
		return said.Consolidation.Constraint != ""
	default:
		return false
	}
	return true
}

// liftAntiAffinity removes an anti-affinity that an app has, or that selects it.
func liftAntiAffinity(pod *corev1.Pod, app string) {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAntiAffinity == nil {
		return
	}
	selectsApp := func(term corev1.PodAffinityTerm) bool { return term.LabelSelector.MatchLabels["app"] == app }
	if pod.Labels["app"] == app || slices.ContainsFunc(pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution, selectsApp) {
		pod.Spec.Affinity.PodAntiAffinity = nil
	}
}

// liftConstraint removes the part of a pod's spec that the plugin names as its constraint.
func liftConstraint(pod *corev1.Pod, constraint string) {
	switch spec := &pod.Spec; {
	case strings.Contains(constraint, "requests"):
		spec.Containers[0].Resources.Requests = nil
	case strings.Contains(constraint, "hostPort"):
		spec.Containers[0].Ports = nil
	case strings.Contains(constraint, "taint"):
		spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	case strings.Contains(constraint, "spread"):
		spec.TopologySpreadConstraints = nil
	case strings.Contains(constraint, "volume"):
		spec.Volumes = nil
	case strings.Contains(constraint, "affinity"):
		spec.Affinity = nil
		spec.NodeSelector = nil
	}
}
