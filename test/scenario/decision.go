package scenario

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/trace"
)

// Decision is what a report shows of an admission, by container. Under pod scope, the name is empty.
type Decision map[string]*Choice

// Choice has the hints of a container, and the NUMA nodes that it got if its pod was admitted.
type Choice struct {
	// Preferred has an entry for each hint, by its resource and NUMA nodes.
	Preferred map[string]bool
	Chosen    *Hint
}

// Add records a hint.
func (d Decision) Add(container, resource string, h Hint) {
	if d[container] == nil {
		d[container] = &Choice{Preferred: map[string]bool{}}
	}
	key := fmt.Sprint(resource, h.NUMA)
	d[container].Preferred[key] = d[container].Preferred[key] || h.Preferred
}

// decisionOf reads the choices that a report has, unchanged, in decision.choices.
func decisionOf(choices []trace.Choice, admitted bool) Decision {
	decision := Decision{}
	for _, choice := range choices {
		var chosen *Hint
		for _, set := range choice.Sets {
			for i, offer := range set.Offers {
				if offer == trace.PreferredHint || offer == trace.OtherHint {
					decision.Add(choice.Container, choice.Needs[i].Resource, Hint{NUMA: set.NUMANodes, Preferred: offer == trace.PreferredHint})
				}
			}
			if set.Outcome == trace.Chosen || set.Outcome == trace.BestEffort {
				chosen = &Hint{NUMA: set.NUMANodes, Preferred: set.Outcome == trace.Chosen}
			}
		}
		if hinted := decision[choice.Container]; hinted != nil && admitted {
			hinted.Chosen = chosen
		}
	}
	return decision
}

// checkPicks returns an error unless the steps that a report shows add up to the CPUs that each container got.
func checkPicks(picks []trace.Pick, result *StepResult) error {
	got := map[string]string{"": result.PodCPUs}
	for _, container := range result.Containers {
		got[container.Name] = container.CPUs
	}
	taken := map[string]cpuset.Set{}
	for _, pick := range picks {
		cpus, err := cpuset.Parse(pick.CPUs)
		if err != nil {
			return err
		}
		taken[pick.Container] = taken[pick.Container].Union(cpus)
	}
	for container, cpus := range taken {
		if cpus.String() != got[container] {
			return fmt.Errorf("the steps of container %q take CPUs %s, but it got %s", container, cpus, got[container])
		}
	}
	return nil
}
