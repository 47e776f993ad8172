package memsize

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
)

// Need is what is known of the memory that a container needs. The zero value means that demand is unknown.
type Need struct {
	// Limit is the limit that covers the demand, 0 if only a generous step can be tried.
	Limit uint64
	// Why is the reason for that value, or advice that goes with the step.
	Why string
	// If makes the fix an alternative, and says when to choose it: "If the app needs all 512Mi".
	If string
	// Replicas is the peak of healthy replicas in the history. Those whose cgroups were read are added.
	Replicas Replicas
}

// Replicas is a container's peak memory in replicas that were never OOM-killed.
type Replicas struct {
	Count int
	Peak  uint64
}

// Headroom returns a Need of 1.5 times the limit, and at least 16Mi more, for a container that is near its limit but was not killed.
func Headroom(limit uint64) Need {
	return Need{Limit: max(limit/2*3, limit+fix.WholeSteps), Why: "the new limit leaves headroom above the current usage."}
}

// Raise is the fix that raises the memory limit and request of a container, or of its pod, up to the node's allocatable. It is false if no
// limit is set.
func Raise(c *facts.Pod, k facts.Container, podLevel bool, need Need) (check.Remedy, bool) {
	shared := c.Object.Spec.Resources != nil && !c.Object.Spec.Resources.Limits.Memory().IsZero()
	_, whose := c.LimitField(k.Name, corev1.ResourceMemory)
	podLevel = shared && (podLevel || !facts.IsContainerLimit(whose))
	now, field := fix.EffectiveResources(c, k), "limits.memory"
	if podLevel {
		now, field = *c.Object.Spec.Resources, "the pod-level limits.memory"
	}
	limit := Bytes(now.Limits)
	if limit == 0 {
		return check.Remedy{}, false
	}
	guess, demandUnknown := need.Limit == 0, fmt.Sprintf("demand above %s is unknown.", now.Limits.Memory())
	want, measured := RoundUp(need.Limit), need.Limit > limit
	if want <= limit {
		want = NextLimitOnNode(c, limit)
	}
	if replicas := healthyReplicaPeak(c, k.Name, need.Replicas); guess && !podLevel && replicas.Count > 0 {
		peaked := fmt.Sprintf("%s peaked at %s.", facts.HealthyReplicasText(replicas.Count), check.Bytes(replicas.Peak))
		if replicas.Peak > limit {
			want, need.Why, measured = WithHeadroom(replicas.Peak), peaked, true
		} else { // this replica is not like them
			need.Why = strings.TrimSuffix(cmp.Or(need.Why, demandUnknown), ".") + "; " + peaked
		}
	}
	if node := Allocatable(c) &^ (fix.WholeSteps - 1); node > 0 && want > node {
		const larger = "Reduce memory usage or use a larger node. The limit already covers"
		_, of := fix.MostMemory(c)
		switch want = node; {
		case want <= limit:
			return check.Remedy{Summary: fmt.Sprintf("%s all allocatable memory of %s.", larger, of)}, true
		case !CanRaise(c, limit):
			summary := fmt.Sprintf("%s almost all allocatable memory of %s.", larger, of)
			if need.Why != "" {
				summary += " " + check.Capitalize(need.Why)
			}
			return check.Remedy{Summary: summary}, true
		}
		need.Why = cmp.Or(need.Why, "the new limit is all allocatable memory of "+of+", so the pod may need a larger node.")
	}
	amounts := Resources(now, want)
	if !podLevel {
		amounts = fix.CompleteResources(c, k.Name, resourcesForTemplate(c, k.Name, now, want, guess))
	}
	summary := fmt.Sprintf("Raise %s. %s", field, check.Capitalize(cmp.Or(need.Why, demandUnknown)))
	if need.If != "" { // the screen shows no changes for an alternative
		summary = fmt.Sprintf("%s, raise %s to %s.", need.If, field, amounts.Limits.Memory())
	}
	r := fix.Change(c, k.Name, summary, amounts.Requests, amounts.Limits)
	if podLevel {
		r = fix.ChangePod(c, summary, amounts.Requests, amounts.Limits)
	}
	r.Guessed, r.Alternative = !measured, need.If != ""
	if !podLevel {
		warnOfDefaultHeap(&r, profile.Of(c, k), limit, Bytes(amounts.Limits))
	}
	return r, true
}

// CanRaise reports whether the node has room for a limit that is noticeably higher.
func CanRaise(c *facts.Pod, limit uint64) bool {
	node := Allocatable(c) &^ (fix.WholeSteps - 1)
	return node == 0 || (node > limit && node-limit >= limit/5)
}

// resourcesForTemplate returns the memory request and limit to set in the workload's template for a limit of want. It respects changes of
// the template since the pod was created. now are the pod's values, and guess means that want was not measured.
func resourcesForTemplate(c *facts.Pod, container string, now corev1.ResourceRequirements, want uint64, guess bool) corev1.ResourceRequirements {
	next, ok := fix.DefaultedResources(c, container)
	if !ok {
		return Resources(now, want)
	}
	memory := func(bytes uint64) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceMemory: *Quantity(bytes)}
	}
	limit, chosen := Bytes(now.Limits), Bytes(next.Limits)
	revision, defaulted := c.Revision(c.Workload()), c.DefaultLimit(container, corev1.ResourceMemory)
	switch {
	case chosen >= want, guess && chosen >= limit/2*3: // a guess is no better than the higher limit that someone has already chosen
		return corev1.ResourceRequirements{Limits: memory(min(want, chosen))}
	case chosen == 0 && revision == facts.OutdatedRevision && !defaulted: // someone has removed the limit
		return corev1.ResourceRequirements{Limits: memory(want)}
	case chosen == 0, revision == facts.CurrentRevision && !defaulted: // any difference comes from a webhook or a resize
		return Resources(now, want)
	case Bytes(next.Requests) == chosen:
		return corev1.ResourceRequirements{Requests: memory(want), Limits: memory(want)}
	case Bytes(next.Requests) >= limit:
		return corev1.ResourceRequirements{Limits: memory(want)}
	}
	return corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceMemory: *now.Limits.Memory()}, Limits: memory(want)}
}

// healthyReplicaPeak returns the number and peak memory of healthy replicas, from stored and from the cgroups that were read. A replica
// that reached its limit is left out, because page cache fills any limit.
func healthyReplicaPeak(c *facts.Pod, container string, stored Replicas) Replicas {
	var read Replicas
	for _, s := range c.Siblings(container) {
		for _, g := range s.Groups.Containers {
			if g.Name != container {
				continue
			}
			peak, err := g.Group.MemoryPeak()
			events, errEvents := g.Group.MemoryEvents()
			if err != nil || errEvents != nil {
				continue
			}
			if reached, counted := events.Max(); counted && reached == 0 {
				read = Replicas{read.Count + 1, max(read.Peak, peak)}
			}
		}
	}
	return Replicas{max(read.Count, stored.Count), max(read.Peak, stored.Peak)} // both sources may have the same pods
}
