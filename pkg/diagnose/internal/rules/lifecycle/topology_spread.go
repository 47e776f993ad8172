package lifecycle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// topologyDomain is a topology domain, such as a zone or a node.
type topologyDomain struct {
	pods  int
	nodes []*corev1.Node
	// eligible is set if the pod is eligible for one of its nodes.
	eligible bool
}

// countPodsByDomain counts the pods that a topology spread constraint selects in each domain, as the scheduler does. By default, nodes that
// the pod does not select are left out, and tainted nodes are included.
func countPodsByDomain(pod *facts.Pod, s *corev1.TopologySpreadConstraint, nodes []corev1.Node, others []scheduledPod) map[string]*topologyDomain {
	selector, err := metav1.LabelSelectorAsSelector(s.LabelSelector)
	if err != nil {
		return nil
	}
	selector = withMatchLabelKeys(selector, s.MatchLabelKeys, pod.Object.Labels)
	honors := func(policy *corev1.NodeInclusionPolicy, defaultPolicy corev1.NodeInclusionPolicy) bool {
		if policy != nil {
			return *policy == corev1.NodeInclusionPolicyHonor
		}
		return defaultPolicy == corev1.NodeInclusionPolicyHonor
	}
	out := map[string]*topologyDomain{}
	for i := range nodes {
		n := &nodes[i]
		value, ok := n.Labels[s.TopologyKey]
		_, untolerated := facts.UntoleratedTaint(pod.Object, n)
		excludedByAffinity := honors(s.NodeAffinityPolicy, corev1.NodeInclusionPolicyHonor) && !facts.MatchesNodeAffinity(pod.Object, n)
		excludedByTaint := honors(s.NodeTaintsPolicy, corev1.NodeInclusionPolicyIgnore) && untolerated
		if !ok || excludedByAffinity || excludedByTaint {
			continue
		}
		d := out[value]
		if d == nil {
			d = &topologyDomain{}
			out[value] = d
		}
		d.nodes = append(d.nodes, n)
		d.eligible = d.eligible || facts.IsNodeEligible(pod.Object, n)
		for _, scheduled := range others {
			counted := scheduled.pod.Namespace == pod.Object.Namespace && scheduled.pod.DeletionTimestamp == nil
			if scheduled.node == n && counted && selector.Matches(labels.Set(scheduled.pod.Labels)) {
				d.pods++
			}
		}
	}
	return out
}

// withMatchLabelKeys adds to a selector the pod's own values for the matchLabelKeys. From Kubernetes 1.34 on the selector has them already.
func withMatchLabelKeys(selector labels.Selector, keys []string, podLabels map[string]string) labels.Selector {
	for _, key := range keys {
		if value, ok := podLabels[key]; ok {
			if r, err := labels.NewRequirement(key, "=", []string{value}); err == nil {
				selector = selector.Add(*r)
			}
		}
	}
	return selector
}

// unevenSpread explains the first DoNotSchedule topology spread constraint that excludes a domain, with the pod counts and the domains that
// remain.
func unevenSpread(pod *facts.Pod) (explanation, bool) {
	nodes, ok := clusterNodes(pod)
	if !ok || pod.Snap.Partial("cluster/pods.json") != nil {
		return explanation{}, false
	}
	others := scheduledPods(pod, nodes)
	for i := range pod.Object.Spec.TopologySpreadConstraints {
		s := &pod.Object.Spec.TopologySpreadConstraints[i]
		domains := countPodsByDomain(pod, s, nodes, others)
		if s.WhenUnsatisfiable != corev1.DoNotSchedule || len(domains) == 0 {
			continue
		}
		if e, ok := explainSkew(pod, s, domains); ok {
			return e, true
		}
	}
	return explanation{}, false
}

// explainSkew explains a constraint if placing the pod in one of the domains would exceed maxSkew. domains must not be empty.
func explainSkew(pod *facts.Pod, s *corev1.TopologySpreadConstraint, domains map[string]*topologyDomain) (explanation, bool) {
	emptiestFirst := slices.SortedFunc(maps.Keys(domains), func(a, b string) int {
		return cmp.Or(cmp.Compare(domains[a].pods, domains[b].pods), cmp.Compare(a, b))
	})
	minPods := domains[emptiestFirst[0]].pods
	if s.MinDomains != nil && len(domains) < int(*s.MinDomains) { // the scheduler treats the missing domains as empty
		minPods = 0
	}
	self := 0 // the pod counts toward its domain if the selector matches it
	if selector, err := metav1.LabelSelectorAsSelector(s.LabelSelector); err == nil && selector.Matches(labels.Set(pod.Object.Labels)) {
		self = 1
	}
	var counts, allowed []string
	hasEligibleNode := false
	for _, name := range emptiestFirst {
		d := domains[name]
		counts = append(counts, fmt.Sprintf("%s %d", name, d.pods))
		if d.pods+self-minPods <= int(s.MaxSkew) {
			allowed = append(allowed, name)
			hasEligibleNode = hasEligibleNode || d.eligible
		}
	}
	if len(allowed) == len(domains) {
		return explanation{}, false
	}
	return explainSpread(pod, s, counts, allowed, hasEligibleNode), true
}

// explainSpread returns the explanation for a violated topology spread constraint. counts has the pod count of each domain as text, and
// allowed the domains within maxSkew. hasEligibleNode is set if the pod can run on a node in one of those.
func explainSpread(pod *facts.Pod, s *corev1.TopologySpreadConstraint, counts, allowed []string, hasEligibleNode bool) explanation {
	const maxDomains = 4
	if len(counts) > maxDomains {
		counts = append(counts[:maxDomains:maxDomains], "…")
	}
	where := joinDistinct(allowed, 2)
	e := explanation{
		figures: []report.Figure{{Name: "spread", Text: check.Truncate(fmt.Sprintf("%s; maxSkew %d", strings.Join(counts, ", "), s.MaxSkew), maxReasonLength/2)}},
		because: []report.Evidence{pod.PodField("spec.topologySpreadConstraints["+s.TopologyKey+"]", fmt.Sprintf("maxSkew %d", s.MaxSkew), "pods by "+s.TopologyKey+": "+strings.Join(counts, ", "))},
	}
	switch {
	case len(allowed) == 0:
		e.remedy = check.Remedy{Summary: fmt.Sprintf("Its spread wants more places (minDomains): add a node with another %s, or set whenUnsatisfiable to ScheduleAnyway.", s.TopologyKey)}
	case !hasEligibleNode:
		// Tainted nodes count as empty domains, although the pod cannot run there.
		e.headline = fmt.Sprintf("topology spread requires %s, whose taints it does not tolerate", where)
		e.remedy = check.Remedy{Summary: "Set nodeTaintsPolicy: Honor in its topology spread constraint, so that nodes whose taints it does not tolerate no longer count (Kubernetes 1.26 on)."}
	default:
		e.headline = fmt.Sprintf("topology spread requires %s, where no node fits it", where)
		advice := fmt.Sprintf("Free capacity on %s or add a node there", where)
		if len(facts.AntiAffinity(pod.Object)) > 0 {
			advice = fmt.Sprintf("Add a node to %s, because its anti-affinity may exclude the existing ones", where)
		}
		e.remedy = check.Remedy{Summary: advice + "."}
		e.alternatives = check.Alternatives("Raise maxSkew, or set whenUnsatisfiable to ScheduleAnyway.")
	}
	return e
}
