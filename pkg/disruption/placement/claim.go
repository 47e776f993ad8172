package placement

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
)

// claim is a new node in a scheduling simulation. Each pod narrows its labels and instance types
// (pkg/controllers/provisioning/scheduling/nodeclaim.go).
type claim struct {
	*template
	labels  requirement.Set // replaced and never modified, because each podLocation keeps an earlier set
	options []*instanceOption
	used    vector
	ports   []hostPort
	pods    []*resident
}

// placeOnNewNode puts the pod on the emptiest new node that fits it, or else on an additional node from the first NodePool that can launch
// one. It returns nil if none can.
func (t *trial) placeOnNewNode(r *resident, attempt *schedulingAttempt, rules []topologyRule) *claim {
	slices.SortStableFunc(t.claims, func(left, right *claim) int { return len(left.pods) - len(right.pods) })
	var notShared PoolRefusal
	for _, c := range t.claims {
		notShared = t.addToClaim(c, r, attempt, rules)
		if notShared.Kind == "" {
			return c
		}
	}
	for _, tmpl := range t.templates {
		if !t.mayLaunch(tmpl, attempt.selection) {
			continue
		}
		c, refusal := t.newClaim(tmpl, r, attempt, rules)
		if refusal.Kind != "" {
			continue
		}
		t.firstNodePool = cmp.Or(t.firstNodePool, tmpl.Name)
		if t.explain && len(t.claims) == 1 {
			t.split = splitBy(notShared, r, attempt, rules)
		}
		t.claims = append(t.claims, c)
		c.subtractFromLimits(t.remainingLimits[tmpl])
		return c
	}
	return nil
}

// mayLaunch reports whether the NodePool has an instance type that passes the tolerations and node affinity. The result is cached, because
// every replica would repeat the same refusal in every trial.
func (t *trial) mayLaunch(tmpl *template, sel *selection) bool {
	launchable, known := sel.launchable[tmpl]
	if known {
		return launchable
	}
	t.effort--
	labels, changed, conflict := tmpl.labels.Narrow(sel.withPreference, tmpl.class.IsWellKnownLabel)
	if conflict == "" && untolerated(tmpl.taints, sel.tolerations, true) == nil {
		empty := claim{template: tmpl, options: t.optionsOf(tmpl)}
		launchable = len(empty.optionsThatFit(nil, nil, labels, changed)) > 0
	}
	if sel.launchable == nil {
		sel.launchable = map[*template]bool{}
	}
	sel.launchable[tmpl] = launchable
	return launchable
}

// subtractFromLimits subtracts the claim's capacity from what remains of its NodePool's limits, in place. Any of the claim's instance
// types may be launched, so the largest counts.
func (c *claim) subtractFromLimits(remaining vector) {
	for i := range remaining {
		var largest int64
		for _, o := range c.options {
			largest = max(largest, o.capacity.at(i))
		}
		remaining[i] -= largest
	}
}

// newClaim returns a new node of the NodePool with the pod on it, or why the NodePool cannot launch one.
func (t *trial) newClaim(tmpl *template, r *resident, attempt *schedulingAttempt, rules []topologyRule) (*claim, PoolRefusal) {
	t.effort--
	if taint := untolerated(tmpl.taints, attempt.tolerations, true); taint != nil {
		return nil, PoolRefusal{Kind: ByTaint, Key: taint.Key}
	}
	if _, _, conflict := tmpl.labels.Narrow(attempt.withPreference, tmpl.class.IsWellKnownLabel); conflict != "" {
		return nil, PoolRefusal{Kind: ByNodeAffinity, Key: conflict}
	}
	c := &claim{template: tmpl, labels: maps.Clone(tmpl.labels), options: t.optionsOf(tmpl)}
	c.labels[corev1.LabelHostname] = requirement.In(fmt.Sprint("new node ", len(t.claims)))
	exceeded := t.applyPoolLimits(c, r)
	refusal := t.addToClaim(c, r, attempt, rules)
	if exceeded != "" && (refusal.Kind == ByInstanceTypes || refusal.Kind == ByMinValues) {
		// Retry with all instance types, to find out whether the NodePool's limits are the cause.
		c.options = t.optionsOf(tmpl)
		if t.addToClaim(c, r, attempt, rules).Kind == "" {
			refusal = PoolRefusal{Kind: ByLimits, Key: string(exceeded)}
		}
	}
	return c, refusal
}

// applyPoolLimits drops the claim's instance types that would exceed the NodePool's spec.limits. It returns a resource for which it dropped
// one, or "".
func (t *trial) applyPoolLimits(c *claim, r *resident) (exceeded corev1.ResourceName) {
	if len(c.Spec.Limits) == 0 || t.limitsLifted {
		return ""
	}
	remaining := t.remainingLimitsOf(c)
	c.options = filterOptions(c.options, func(o *instanceOption) bool {
		for i, amount := range remaining {
			if max(o.capacity.at(i), r.need.least.at(i)) > amount { // a type of unknown size has at least what the pod requests
				exceeded = t.names[i]
				return false
			}
		}
		return true
	})
	return exceeded
}

// remainingLimitsOf returns how much of each resource the claim's NodePool can still add under its spec.limits, once the leaving nodes are
// gone. A resource without a limit gets the largest amount. The result is stored for the rest of the trial.
func (t *trial) remainingLimitsOf(c *claim) vector {
	remaining := t.remainingLimits[c.template]
	if remaining != nil {
		return remaining
	}
	limits := t.vectorOf(c.Spec.Limits)
	used := slices.Clone(c.pool.used)
	if len(t.leaving) > 0 {
		used.subtract(c.pool.returning)
	}
	for _, h := range t.leaving {
		if h.pool == c.pool && !h.returning {
			used.subtract(h.capacity)
		}
	}
	for i, name := range t.names {
		q, limited := c.Spec.Limits[name]
		if _, _, ok := thousandths(q); limited && ok {
			remaining.add(i, limits.at(i)-used.at(i))
		} else {
			remaining.add(i, most)
		}
	}
	if t.remainingLimits == nil {
		t.remainingLimits = map[*template]vector{}
	}
	t.remainingLimits[c.template] = remaining
	return remaining
}

// addToClaim puts the pod on the claim, or returns why not and leaves the claim unchanged.
func (t *trial) addToClaim(c *claim, r *resident, attempt *schedulingAttempt, rules []topologyRule) (refusal PoolRefusal) {
	t.effort--
	if taint := untolerated(c.taints, attempt.tolerations, true); taint != nil {
		return PoolRefusal{Kind: ByTaint, Key: taint.Key}
	}
	if conflict(r.ports, c.ports, true) != nil {
		return PoolRefusal{Kind: ByHostPort}
	}
	base, changed, excluded := c.labels.Narrow(attempt.withPreference, c.class.IsWellKnownLabel)
	if excluded != "" {
		return PoolRefusal{Kind: ByNodeAffinity, Key: excluded}
	}
	// The pod's volumes may allow several sets of node labels, and the first that works is used. Without any, try once with no requirement.
	volumes := r.storage.anyOf
	if volumes == nil {
		volumes = []requirement.Set{nil}
	}
	used := slices.Clone(c.used)
	used.addAll(r.need.most)
	for _, volume := range volumes {
		labels, changedByVolume, excluded := base.Narrow(volume, c.class.IsWellKnownLabel)
		if excluded != "" {
			refusal = PoolRefusal{Kind: ByVolume, Key: excluded}
			continue
		}
		var changedByTopology []string
		labels, changedByTopology, refusal = c.narrowByTopology(labels, rules)
		if refusal.Kind != "" {
			continue
		}
		keys := slices.Concat(changed, changedByVolume, changedByTopology)
		t.effort -= len(c.options) * (1 + len(keys)) / typesPerEffort
		options := c.optionsThatFit(used, r.ports, labels, keys)
		if len(options) == 0 {
			refusal = PoolRefusal{Kind: ByInstanceTypes}
			continue
		}
		if key := labelBelowMinValues(options, labels, c.minValues); key != "" && !t.known.BestEffortMinValues {
			refusal = PoolRefusal{Kind: ByMinValues, Key: key}
			continue
		}
		c.labels = labels
		c.options = options
		c.used = used
		c.ports = append(c.ports, r.ports...)
		c.pods = append(c.pods, r)
		return PoolRefusal{}
	}
	return refusal
}

// optionsThatFit returns the claim's instance types that have room for the requests in used, have the host ports free, and satisfy labels.
// The types already satisfy the claim's earlier labels, so only changedKeys are checked.
func (c *claim) optionsThatFit(used vector, ports []hostPort, labels requirement.Set, changedKeys []string) []*instanceOption {
	offerings := offeringFilterOf(labels)
	return filterOptions(c.options, func(o *instanceOption) bool {
		tooSmall := o.spare.lacks(used) >= 0
		if tooSmall || conflict(ports, o.ports, true) != nil {
			return false
		}
		return len(changedKeys) == 0 || (o.meets(labels, changedKeys) && o.hasOffering(offerings))
	})
}

// narrowByTopology restricts a new node's labels to the topology domains that the pod's spread and affinity rules allow, or returns the
// rule that rejects it. As in Karpenter, each rule chooses among the same domains, so two may exclude each other.
func (tmpl *template) narrowByTopology(labels requirement.Set, rules []topologyRule) (narrowed requirement.Set, changed []string, refusal PoolRefusal) {
	narrowed = labels
	for i := range rules {
		rule := &rules[i]
		domains := rule.chooseDomains(labels.Get(rule.key))
		next, keys, excluded := narrowed.Narrow(requirement.Set{requirement.NormalizeLabel(rule.key): requirement.In(domains...)}, tmpl.class.IsWellKnownLabel)
		if len(domains) == 0 || excluded != "" {
			return nil, nil, PoolRefusal{Kind: rule.kind, Key: rule.key}
		}
		narrowed = next
		changed = append(changed, keys...)
	}
	return narrowed, changed, PoolRefusal{}
}

// labelBelowMinValues returns the alphabetically first label for which the options have fewer distinct values than minValues requires, or
// "".
func labelBelowMinValues(options []*instanceOption, labels requirement.Set, minValues map[string]int) (first string) {
	for key, minimum := range minValues {
		if countValues(options, labels, key, minimum) < minimum && (first == "" || key < first) {
			first = key
		}
	}
	return first
}

// countValues counts the distinct allowed values of a label among the instance types, and stops at enough. It returns enough if a type's
// value is not known.
func countValues(options []*instanceOption, labels requirement.Set, key string, enough int) int {
	seen := map[string]bool{}
	allowed := labels.Get(key)
	for _, o := range options {
		if !o.knowsLabel(key) {
			return enough
		}
		for value := range o.labelValues(key) {
			if allowed.Allows(value) {
				seen[value] = true
			}
		}
		if len(seen) >= enough {
			return enough
		}
	}
	return len(seen)
}

// filterOptions returns the options for which keep is true. It returns the same slice if none is dropped.
func filterOptions(options []*instanceOption, keep func(*instanceOption) bool) []*instanceOption {
	for i, o := range options {
		if keep(o) {
			continue
		}
		out := append(make([]*instanceOption, 0, len(options)-1), options[:i]...)
		for _, o := range options[i+1:] {
			if keep(o) {
				out = append(out, o)
			}
		}
		return out
	}
	return options
}
