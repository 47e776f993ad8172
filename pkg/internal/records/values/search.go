package values

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Match is the result of a search. Without Entries, the tree has no such key.
type Match struct {
	// Entries has the one key if Sure is set, and otherwise those that remain possible, the likeliest first.
	Entries []Entry
	Sure    bool
	// Shared names the pod's other containers that take their resources from the same key.
	Shared []string
	// ChartWide is set for a default that other workloads of the release may use too.
	ChartWide bool
}

// Keys are the paths of the entries.
func (m Match) Keys() []string {
	var keys []string
	for _, e := range m.Entries {
		keys = append(keys, e.Path.String())
	}
	return keys
}

// candidate is an entry whose value could have produced the target's.
type candidate struct {
	Entry
	affinity
	// evidence is how strongly the value alone points to the entry.
	evidence float64
	// unnamed is set for a default, and for a key at the root if the target is a component with a name of its own.
	unnamed bool
}

// isOwnBlockOfComponent is true for a nested block with the target's amounts, whose component may be the target under another name.
func (c candidate) isOwnBlockOfComponent() bool {
	mayBeTarget := len(c.Path) > 1 && !c.otherImage
	return mayBeTarget && c.evidence == equalAmounts && !c.isEmpty()
}

func (c candidate) total() float64 { return c.evidence + c.score }

// rivals reports whether the best candidate may only be a namesake: it is in another workload, or is a part of c with another image.
// If nothing but its amounts supports the best, it may also be a YAML anchor that c repeats.
func (c candidate) rivals(best candidate) bool {
	if c.evidence < best.evidence {
		return false
	}
	if best.unnamed && c.isOwnBlockOfComponent() {
		return true
	}
	if best.inOther && c.inOwn {
		return true
	}
	contains := len(c.Path) > 1 && best.Path.hasPrefix(c.Path[:len(c.Path)-1])
	return contains && best.otherImage && !c.otherImage
}

// Evidence of a block's amounts.
const (
	equalAmounts = 4.0
	someAmounts  = 2.0 // the chart's defaults or the operator add the rest
	computed     = 0.0
)

// choose is the one decision of every search: the best candidate is sure if no other comes close, and its path does not name
// another component.
func choose(candidates []candidate) Match {
	if len(candidates) == 0 {
		return Match{}
	}
	slices.SortStableFunc(candidates, func(left, right candidate) int { return cmp.Compare(right.total(), left.total()) })
	const maxNamed = 3
	best := candidates[0]
	m := Match{Entries: []Entry{best.Entry}}
	for _, c := range candidates[1:] {
		isClose := best.total()-c.total() < margin
		// Equal amounts can be a coincidence, so keep a candidate whose path fits the names much better.
		fitsBetter := c.score-best.score >= namesComponent
		if remains := isClose || fitsBetter || c.rivals(best); remains && len(m.Entries) < maxNamed {
			m.Entries = append(m.Entries, c.Entry)
		}
	}
	// A single round limit at the root is too common to tie it to a component.
	isCoincidence := best.unnamed && best.evidence == someAmounts
	m.Sure = len(m.Entries) == 1 && best.plausible() && !isCoincidence
	return m
}

// visibleTo leaves out what the target's templates cannot read: a subchart sees only its own values and the globals.
func (o Outline) visibleTo(t Target) Outline {
	chart, _ := Chart(t.Labels)
	var own []Path
	for _, e := range o {
		if e.Kind == Subchart && e.Path[len(e.Path)-1] == chart {
			own = append(own, e.Path)
		}
	}
	if len(own) != 1 {
		return o
	}
	return slices.DeleteFunc(slices.Clone(o), func(e Entry) bool { return !e.Path.hasPrefix(own[0]) && e.Path[0] != globalKey })
}

// hasWorkloadNamedAsChart is the sign of a subchart in a user's own file, which lacks the globals that Helm adds.
func (o Outline) hasWorkloadNamedAsChart(t Target) bool {
	chart, _ := Chart(t.Labels)
	return slices.ContainsFunc(o, func(e Entry) bool {
		describesWorkload := e.Kind == Resources || e.Kind == Replicas
		return describesWorkload && len(e.Path) == 2 && e.Path[0] == chart
	})
}

// Resources finds the block that a container's requests and limits come from.
func (o Outline) Resources(t Target) Match {
	visible := o.visibleTo(t)
	m := visible.bestBlock(t)
	if !m.Sure {
		return m
	}
	block := m.Entries[0]
	own := t.container()
	// A parent chart can have the name of its subchart, so a block of the parent that fits better stays possible.
	if overall := o.bestBlock(t); overall.Sure && !visible.Has(overall.Entries[0].Path) {
		return Match{Entries: []Entry{block, overall.Entries[0]}}
	}
	if len(block.Path) == 1 && o.hasWorkloadNamedAsChart(t) { // the key may be the parent's
		return Match{Entries: m.Entries}
	}
	m.ChartWide = block.isFallback()
	for _, container := range t.Containers {
		other := t
		other.Container = container.Name
		if container.Name == own.Name {
			continue
		}
		if theirs := visible.bestBlock(other); !theirs.Sure || !slices.Equal(theirs.Entries[0].Path, block.Path) {
			continue
		}
		switch {
		case hasAmounts(own.Resources) && equal(own.Resources, container.Resources), len(own.Edited) > 0 && block.Equals(container.Resources):
			m.Shared = append(m.Shared, container.Name)
		case !block.isEmpty() && equal(block.Block(), own.Resources): // the other container is the doubtful one
			continue
		case !outranks(t, other, block):
			m.Sure = false
		}
	}
	return m
}

// outranks decides between two containers of a pod that both claim a block whose amounts do not show whose it is.
func outranks(t, other Target, block Entry) bool {
	mine := identify(t)
	theirs := identify(other)
	if lead := mine.affinity(block).score - theirs.affinity(block).score; lead >= margin || lead <= -margin {
		return lead > 0
	}
	isMain := func(id identity) bool { return !id.own && !id.container().Init }
	return isMain(mine) && !isMain(theirs)
}

func (o Outline) bestBlock(t Target) Match {
	id := identify(t)
	has := t.container().Resources
	inherits := slices.ContainsFunc(o, func(e Entry) bool { return e.isFallback() && !e.isEmpty() && equal(e.Block(), has) })
	isComponent := !t.InOwner && id.isComponent()
	var likely, unexplained []candidate
	for _, e := range o {
		if e.Kind != Resources {
			continue
		}
		c := candidate{Entry: e, affinity: id.affinity(e)}
		c.unnamed = e.isFallback() || (isComponent && c.score <= 0)
		evidence, explains := e.asEdited(t.container()).explains(has)
		if t.InOwner && evidence == equalAmounts {
			c.foreign = false
		}
		switch {
		case explains && e.isFallback():
			c.evidence = evidence - margin // prefer a component's own key, whose change affects fewer workloads
		case explains && (evidence == equalAmounts || c.plausible()):
			c.evidence = evidence
		case inherits && e.isEmpty() && c.score >= namesComponent:
			c.evidence = equalAmounts
		case c.score >= namesComponent || (c.score >= 0 && !c.foreign):
			unexplained = append(unexplained, c)
			continue
		default:
			continue
		}
		likely = append(likely, c)
	}
	if len(likely) > 0 {
		return choose(likely)
	}
	// The names fit but the amounts do not: the template has a default, kubectl changed the workload, or these are another release's values.
	m := choose(unexplained)
	if m.Sure {
		best := unexplained[0]
		namesSidecar := id.own && best.score >= namesContainer
		namesOnlyContainer := len(t.Containers) == 1 && best.score >= namesComponent
		m.Sure = best.isEmpty() && (namesSidecar || namesOnlyContainer)
	}
	return m
}

// explains reports whether a block can have produced a container's resources.
func (e Entry) explains(has corev1.ResourceRequirements) (evidence float64, ok bool) {
	switch {
	case e.isEmpty():
		return computed, e.Preset == hasAmounts(has)
	case equal(e.Block(), has):
		return equalAmounts, true
	}
	return someAmounts, within(e.Requests, has.Requests) && within(e.Limits, has.Limits)
}

// isFallback is true for global.resources and defaultResources.
func (e Entry) isFallback() bool {
	if e.Kind != Resources || len(e.Path) > 2 {
		return false
	}
	first := wordsOf(e.Path[0])
	isDefault := len(first) > 0 && slices.Contains([]string{"global", "default", "common"}, first[0])
	return isDefault && len(first) <= 2 && !slices.ContainsFunc(wordsOf(e.Path.String()), isSpecific)
}

func isSpecific(word string) bool { return !slices.Contains(structural, word) }

// Block returns the requests and limits of an entry.
func (e Entry) Block() corev1.ResourceRequirements {
	return corev1.ResourceRequirements{Requests: corev1.ResourceList(e.Requests), Limits: corev1.ResourceList(e.Limits)}
}

// Equals reports whether the entry has exactly these requests and limits.
func (e Entry) Equals(r corev1.ResourceRequirements) bool { return equal(e.Block(), r) }

func hasAmounts(r corev1.ResourceRequirements) bool { return len(r.Requests)+len(r.Limits) > 0 }

// equal compares as the API server stores a pod, where a missing request is the limit.
func equal(left, right corev1.ResourceRequirements) bool {
	same := func(first, second corev1.ResourceList) bool {
		return maps.EqualFunc(first, second, resource.Quantity.Equal)
	}
	return same(left.Limits, right.Limits) && same(overlaid(left.Limits, left.Requests), overlaid(right.Limits, right.Requests))
}

func overlaid(base, over corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	maps.Copy(out, base)
	maps.Copy(out, over)
	return out
}

func within(part Amounts, all corev1.ResourceList) bool {
	for name, q := range part {
		if other, set := all[name]; !set || !q.Equal(other) {
			return false
		}
	}
	return true
}

// Setting finds the value that holds a program's setting with its present value.
func (o Outline) Setting(t Target, name, value string) Match {
	return o.find(t, func(e Entry) bool {
		_, holds := e.Holds(name, value)
		return holds
	})
}

// Field finds a count with its present value, or, with an empty value, the pod annotations.
func (o Outline) Field(t Target, kind Kind, value string) Match {
	m := o.find(t, func(e Entry) bool { return e.Kind == kind && e.Text == value })
	// Such values are too common to show that a key at the root also serves a component with a name of its own.
	if m.Sure && identify(t).affinity(m.Entries[0]).score <= 0 {
		m.Sure = !identify(t).isComponent()
	}
	return m
}

func (o Outline) find(t Target, hasValue func(Entry) bool) Match {
	o = o.visibleTo(t)
	id := identify(t)
	var candidates []candidate
	for _, e := range o {
		if hasValue(e) {
			candidates = append(candidates, candidate{Entry: e, affinity: id.affinity(e)})
		}
	}
	// Two components rarely give a setting the same value, so a single one needs no support from the names, unless it is another
	// container's.
	if len(candidates) == 1 && candidates[0].Kind == Settings && !o.belongsToOther(candidates[0].Entry, t) {
		candidates[0].foreign = false
	}
	return choose(candidates)
}

// belongsToOther reports whether the nearest resources block above an entry is not the target's.
func (o Outline) belongsToOther(e Entry, t Target) bool {
	var nearest Path
	for _, block := range o {
		if block.Kind == Resources && len(block.Path) > len(nearest) && e.Path.hasPrefix(block.Path[:len(block.Path)-1]) {
			nearest = block.Path
		}
	}
	if len(nearest) <= 1 {
		return false
	}
	component := nearest[:len(nearest)-1]
	return !slices.ContainsFunc(o.bestBlock(t).Entries, func(own Entry) bool { return own.Path.hasPrefix(component) })
}

// Has reports whether the outline has a key.
func (o Outline) Has(p Path) bool {
	return slices.ContainsFunc(o, func(e Entry) bool { return slices.Equal(e.Path, p) })
}
