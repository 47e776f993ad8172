package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
)

// relaxationPlan lists the attempts to schedule a pod, from all of its constraints down to the required ones. Karpenter treats a preference
// as a requirement, and drops one only when not even a new node satisfies the pod (pkg/controllers/provisioning/scheduling/preferences.go).
type relaxationPlan struct {
	attempts []*schedulingAttempt
	class    *class
	doubts   []DoubtReason
}

type relaxationKey struct {
	rules     string
	scheduler bool
}

// schedulingAttempt is the constraints of a pod in one attempt to schedule it.
type schedulingAttempt struct {
	*selection
	groups []*group
}

// selection is the tolerations and node affinity of one scheduling attempt, which do not depend on other pods.
type selection struct {
	tolerations    []corev1.Toleration
	required       requirement.Set
	withPreference requirement.Set // with the heaviest preference
	results        []nodeMatch     // by the index of a host
	launchable     map[*template]bool
}

type nodeMatch uint8

const (
	notChecked nodeMatch = iota
	selected
	tainted
	mislabelled
)

// matchNode returns whether the node passes the tolerations and node affinity, or which of them it fails. The result is cached.
func (sel *selection) matchNode(h *host) nodeMatch {
	for len(sel.results) <= h.index {
		sel.results = append(sel.results, notChecked)
	}
	if sel.results[h.index] == notChecked {
		switch {
		case untolerated(h.taints, sel.tolerations, true) != nil:
			sel.results[h.index] = tainted
		case len(sel.withPreference.Unsatisfied(h.labels.Labels)) > 0:
			sel.results[h.index] = mislabelled
		default:
			sel.results[h.index] = selected
		}
	}
	return sel.results[h.index]
}

// relaxationPlanOf returns the pod's scheduling attempts, for kube-scheduler if scheduler is true and else for Karpenter. Pods with equal
// constraints share one cached result.
func (s *simulator) relaxationPlanOf(r *resident, scheduler bool) *relaxationPlan {
	cached := &r.relaxationPlans[0]
	if scheduler {
		cached = &r.relaxationPlans[1]
	}
	if *cached == nil {
		if r.rules == "" {
			r.rules = constraintsKey(r.pod)
		}
		key := relaxationKey{r.rules, scheduler}
		if s.relaxationPlans[key] == nil {
			s.relaxationPlans[key] = s.newRelaxationPlan(r.pod, scheduler)
		}
		*cached = s.relaxationPlans[key]
	}
	return *cached
}

// constraintsKey returns a cache key made of the pod's namespace and scheduling constraints: all fields that newRelaxationPlan reads.
func constraintsKey(pod *corev1.Pod) string {
	spec := corev1.PodSpec{NodeSelector: pod.Spec.NodeSelector, Affinity: pod.Spec.Affinity, Tolerations: pod.Spec.Tolerations,
		TopologySpreadConstraints: pod.Spec.TopologySpreadConstraints, ResourceClaims: pod.Spec.ResourceClaims}
	text, err := spec.Marshal()
	if err != nil {
		return fmt.Sprintf("%p", pod)
	}
	text = append(text, pod.Namespace...)
	for _, c := range pod.Spec.TopologySpreadConstraints {
		for _, key := range c.MatchLabelKeys {
			value, has := pod.Labels[key]
			text = fmt.Appendf(text, "\n%q%t", value, has)
		}
	}
	return string(text)
}

// constraints are the scheduling constraints of a pod that have not been relaxed yet.
type constraints struct {
	terms                      []requirement.Set
	nodePreferences            []corev1.PreferredSchedulingTerm
	required                   []*group // pod affinity and anti-affinity
	affinities, antiAffinities []*group // preferred, the heaviest first
	spreads                    []corev1.TopologySpreadConstraint
	tolerations                []corev1.Toleration
	toleratesPreferred         bool
}

// maxAttempts bounds the preferences and node selector terms of one pod.
const maxAttempts = 64

// newRelaxationPlan builds the pod's scheduling attempts, each with one more constraint relaxed, and records what cannot be simulated.
func (s *simulator) newRelaxationPlan(pod *corev1.Pod, scheduler bool) *relaxationPlan {
	relaxationPlan := &relaxationPlan{class: s.classOf(pod)}
	c := s.constraintsOf(pod, scheduler)
	if scheduler { // for kube-scheduler, a PreferNoSchedule taint only lowers the score
		c.toleratePreferNoSchedule()
	}
	for {
		schedulingAttempt := &schedulingAttempt{selection: s.selectionOf(c), groups: slices.Concat(c.required, c.affinities, c.antiAffinities)}
		for _, spread := range c.spreads {
			schedulingAttempt.groups = append(schedulingAttempt.groups, s.spreadGroup(pod, spread, c, scheduler))
		}
		relaxationPlan.attempts = append(relaxationPlan.attempts, schedulingAttempt)
		// An unknown NodePool might satisfy every preference, so none is dropped.
		keepsPreferences := !scheduler && s.known.PoolsUnknown
		if len(relaxationPlan.attempts) > maxAttempts || keepsPreferences || !s.relax(c) {
			break
		}
	}
	s.addUnsimulatedDoubts(relaxationPlan, pod)
	return relaxationPlan
}

// addUnsimulatedDoubts records in the plan which of the pod's constraints the simulation does not cover, in sorted order.
func (s *simulator) addUnsimulatedDoubts(relaxationPlan *relaxationPlan, pod *corev1.Pod) {
	for why, applies := range map[DoubtReason]bool{
		DoubtDevices:       len(pod.Spec.ResourceClaims) > 0,
		DoubtDefaultSpread: s.known.DefaultSpread && len(pod.Spec.TopologySpreadConstraints) == 0,
		DoubtOdd:           relaxationPlan.class.unread || len(relaxationPlan.attempts) > maxAttempts,
		DoubtNamespaces:    slices.ContainsFunc(relaxationPlan.attempts[0].groups, func(g *group) bool { return g.pods.approximate }),
	} {
		if applies {
			relaxationPlan.doubts = append(relaxationPlan.doubts, why)
		}
	}
	slices.Sort(relaxationPlan.doubts)
}

// constraintsOf collects the pod's scheduling constraints. It omits preferences for kube-scheduler, and if Karpenter ignores them.
func (s *simulator) constraintsOf(pod *corev1.Pod, scheduler bool) *constraints {
	honorPreferences := !scheduler && !s.known.IgnorePreferences
	c := &constraints{terms: nodeTerms(pod), tolerations: pod.Spec.Tolerations}
	for _, spread := range pod.Spec.TopologySpreadConstraints {
		if honorPreferences || spread.WhenUnsatisfiable != corev1.ScheduleAnyway {
			c.spreads = append(c.spreads, spread)
		}
	}
	a := pod.Spec.Affinity
	if a == nil {
		return c
	}
	if a.NodeAffinity != nil && honorPreferences {
		c.nodePreferences = slices.Clone(a.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution)
		slices.SortStableFunc(c.nodePreferences, func(left, right corev1.PreferredSchedulingTerm) int { return cmp.Compare(right.Weight, left.Weight) })
	}
	// addTerms adds the required terms to c, and returns the preferred ones, the heaviest first.
	addTerms := func(kind ConstraintKind, required []corev1.PodAffinityTerm, preferred []corev1.WeightedPodAffinityTerm) (out []*group) {
		for _, term := range required {
			c.required = append(c.required, s.affinityGroup(pod, kind, term))
		}
		if !honorPreferences {
			return nil
		}
		for _, term := range slices.SortedStableFunc(slices.Values(preferred), func(left, right corev1.WeightedPodAffinityTerm) int { return cmp.Compare(right.Weight, left.Weight) }) {
			g := s.affinityGroup(pod, kind, term.PodAffinityTerm)
			g.preferred = true
			out = append(out, g)
		}
		return out
	}
	if a := a.PodAffinity; a != nil {
		c.affinities = addTerms(ByPodAffinity, a.RequiredDuringSchedulingIgnoredDuringExecution, a.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if a := a.PodAntiAffinity; a != nil {
		c.antiAffinities = addTerms(ByPodAntiAffinity, a.RequiredDuringSchedulingIgnoredDuringExecution, a.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	return c
}

// relax drops the next constraint from c in Karpenter's order, and reports whether there was one to drop.
func (s *simulator) relax(c *constraints) bool {
	soft := slices.IndexFunc(c.spreads, func(spread corev1.TopologySpreadConstraint) bool {
		return spread.WhenUnsatisfiable == corev1.ScheduleAnyway
	})
	switch {
	case len(c.terms) > 1:
		c.terms = c.terms[1:]
	case len(c.affinities) > 0:
		c.affinities = c.affinities[1:]
	case len(c.antiAffinities) > 0:
		c.antiAffinities = c.antiAffinities[1:]
	case len(c.nodePreferences) > 0:
		c.nodePreferences = c.nodePreferences[1:]
	case soft >= 0:
		last := len(c.spreads) - 1
		c.spreads[soft] = c.spreads[last]
		c.spreads = c.spreads[:last]
	case !c.toleratesPreferred && slices.ContainsFunc(s.templates, (*template).hasPreferNoScheduleTaint):
		c.toleratePreferNoSchedule()
	default:
		return false
	}
	return true
}

func (c *constraints) toleratePreferNoSchedule() {
	c.tolerations = append(slices.Clip(c.tolerations), corev1.Toleration{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectPreferNoSchedule})
	c.toleratesPreferred = true
}

// selectionOf returns the tolerations and node affinity of c. Equal constraints get the same object, so that they share its cached results.
func (s *simulator) selectionOf(c *constraints) *selection {
	sel := &selection{tolerations: c.tolerations, required: c.terms[0], withPreference: c.terms[0]}
	if len(c.nodePreferences) > 0 {
		sel.withPreference = maps.Clone(sel.required).AddAll(c.nodePreferences[0].Preference.MatchExpressions)
	}
	key := fmt.Appendf(nil, "%#v %#v", sel.required, sel.withPreference)
	for _, t := range c.tolerations {
		key = fmt.Appendf(key, "%q%q%q%q", t.Key, t.Operator, t.Value, t.Effect)
	}
	if same := s.selections[string(key)]; same != nil {
		return same
	}
	s.selections[string(key)] = sel
	return sel
}
