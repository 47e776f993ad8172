package placement

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/internal/requirement"
)

// Exclusion is a requirement of a NodePool without which one of its nodes would be replaced by a cheaper one.
type Exclusion struct {
	// Index is that in spec.template.spec.requirements, and Value the replacement's value of its label.
	Index int
	Value string

	Replacement *Replacement
	Saving      float64
}

// Excluding looks for a requirement on the size of instances that keeps the node from being replaced; nil where there is none.
// A list of instance types is only widened within its families, since another family may have another architecture.
func (p *Planner) Excluding(n *disruption.Node) *Exclusion {
	s := p.simulator()
	h := s.hostOf[n]
	at := slices.IndexFunc(s.templates, func(of *template) bool { return h != nil && of.pool == h.pool })
	if at < 0 {
		return nil
	}
	own := s.templates[at]
	defer func() { s.templates[at] = own }()
	for i, r := range own.Spec.Template.Spec.Requirements {
		s.templates[at] = s.withoutSizeRequirement(own, i)
		if s.templates[at] == nil {
			continue
		}
		v, _ := s.computeConsolidation([]*host{h}, false)
		if v.Decision != Replace || v.Replacement.NodePool != own.Name {
			continue
		}
		if value, has := v.Replacement.option.labels[requirement.NormalizeLabel(r.Key)]; has && !requirement.Of(r.NodeSelectorRequirement).Allows(value) {
			return &Exclusion{i, value, v.Replacement, v.Saving}
		}
	}
	return nil
}

// withoutSizeRequirement returns the NodePool's template without the requirement at index, or nil unless that restricts the instance size.
// A list of instance types is widened to their families.
func (s *simulator) withoutSizeRequirement(of *template, index int) *template {
	if wider, known := of.wider[index]; known {
		return wider
	}
	requirements := of.Spec.Template.Spec.Requirements
	r := requirements[index]
	key := requirement.NormalizeLabel(r.Key)
	allowed := requirement.Set{}
	_, name, _ := strings.Cut(key, "/")
	switch {
	case key == corev1.LabelInstanceTypeStable && r.Operator == corev1.NodeSelectorOpIn:
		var relatives []string
		for _, it := range s.catalog {
			if slices.ContainsFunc(r.Values, func(listed string) bool { return familyOf(listed) == familyOf(it.name) }) {
				relatives = append(relatives, it.name)
			}
		}
		allowed.Add(key, requirement.In(relatives...))
	case !isTypeLabel(key) || !slices.Contains([]string{"instance-cpu", "instance-memory", "instance-size", "sku-cpu", "sku-memory"}, name):
		return nil
	}
	for i, other := range requirements {
		if i != index && requirement.NormalizeLabel(other.Key) == key {
			allowed.Add(key, requirement.Of(other.NodeSelectorRequirement))
		}
	}
	wider := &template{pool: of.pool, taints: of.taints, labels: maps.Clone(of.labels), minValues: of.minValues, domains: map[string][]string{}}
	delete(wider.labels, key)
	maps.Copy(wider.labels, allowed)
	if of.wider == nil {
		of.wider = map[int]*template{}
	}
	of.wider[index] = wider
	return wider
}

// AfterTimers simulates the node's deletion once the consolidateAfter of every other node has elapsed. It returns the nodes with a
// running timer that would then take its pods, or else what would still keep it from being deleted.
func (p *Planner) AfterTimers(n *disruption.Node) (destinations []*disruption.Node, lasting *Need) {
	s := p.simulator()
	h := s.hostOf[n]
	if h == nil {
		return nil, nil
	}
	t := s.runTrial(trialRequest{leaving: []*host{h}, pods: s.candidateStateOf(h).pods, explain: true})
	if !t.fitsOnExistingNodes() || len(t.doubts) > 0 {
		return nil, t.need
	}
	for _, m := range t.moves() {
		if s.hostOf[m.To].protected && !slices.Contains(destinations, m.To) {
			destinations = append(destinations, m.To)
		}
	}
	slices.SortStableFunc(destinations, byName)
	return destinations, nil
}
