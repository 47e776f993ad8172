package scaledown

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ForecastSteps converts the commands of a [RecordedForecast] that remove nodes to their form in a report, without their numbers.
func ForecastSteps(c *Cluster, commands []placement.Command) (steps []report.ForecastStep) {
	names := forecastNames{cluster: c, groupOf: map[string]string{}}
	for _, group := range InputsWithGroups(BaseOverlay(c)).Groups {
		for _, node := range group.Nodes {
			names.groupOf[node] = group.Name
		}
	}
	clock := stepClock{cluster: c, begins: forecastTimes(withReplacementsStarted(BaseOverlay(c)), c.At)[0], restarted: map[string]bool{}}
	for _, command := range commands {
		if len(command.Removed) > 0 {
			step := names.step(command)
			step.From = metav1.NewTime(clock.start(command))
			step.AfterMove = clock.waitsForMove(command)
			steps = append(steps, step)
			clock.recordMoves(command)
		}
	}
	return steps
}

// forecastNames names the nodes of a simulation.
type forecastNames struct {
	cluster *Cluster
	groupOf map[string]string
}

func (f forecastNames) node(node *disruption.Node) report.ForecastNode {
	pool, _ := node.NodePool()
	out := report.ForecastNode{Pool: cmp.Or(pool, f.groupOf[node.Name()]), InstanceType: node.Labels()[corev1.LabelInstanceTypeStable]}
	if f.cluster.NodeNamed(node.Name()) != nil {
		out.Name = node.Name()
	}
	return out
}

func (f forecastNames) step(command placement.Command) report.ForecastStep {
	record := command.Record
	step := report.ForecastStep{Method: string(command.Step), Score: Rounded(record.Score)}
	for _, rival := range record.Tied {
		step.TiedWith = append(step.TiedWith, f.node(rival))
	}
	saving := 0.0
	allPriced := true
	for i, node := range command.Removed {
		departure := record.Departures[i]
		price, priced := f.cluster.Karpenter.Price(node)
		saving += price
		allPriced = allPriced && priced
		removal := report.ForecastRemoval{ForecastNode: f.node(node), DisruptionCost: Rounded(departure.DisruptionCost), Moves: f.moves(departure.Moves)}
		removal.HourlyCost = Rounded(price)
		if f.cluster.Karpenter.Rules.OrderBySavingsRatio && departure.DisruptionCost > 0 {
			removal.SavingsRatio = Rounded(price / departure.DisruptionCost)
		}
		step.Nodes = append(step.Nodes, removal)
	}
	for _, launched := range command.Launched {
		saving -= launched.Price
		step.Launches = append(step.Launches, report.ForecastNode{Pool: launched.NodePool, InstanceType: launched.InstanceType, HourlyCost: Rounded(launched.Price)})
	}
	for _, node := range command.Removed {
		for _, launched := range DepartureOf(f.cluster, node).Replacements {
			if !slices.Contains(step.Launches, launched) {
				saving -= launched.HourlyCost
				allPriced = allPriced && launched.HourlyCost > 0
				step.Launches = append(step.Launches, launched)
			}
		}
	}
	if allPriced {
		step.HourlySaving = new(Rounded(saving))
	}
	return step
}

// moves groups the pods by their destination. New nodes come first, so that a short list shows the replacement.
func (f forecastNames) moves(all []placement.Move) (grouped []report.ForecastMove) {
	indexes := map[*disruption.Node]int{}
	for _, move := range all {
		i, known := indexes[move.To]
		if !known {
			i = len(grouped)
			indexes[move.To] = i
			grouped = append(grouped, report.ForecastMove{})
			if move.To != nil {
				grouped[i].To = new(f.node(move.To))
			}
		}
		grouped[i].Pods = append(grouped[i].Pods, PodName(move.Pod))
	}
	name := func(move report.ForecastMove) string { return cmp.Or(move.To, &report.ForecastNode{}).Name }
	slices.SortStableFunc(grouped, func(left, right report.ForecastMove) int { return cmp.Compare(name(left), name(right)) })
	return grouped
}

// StepsOfPools returns the steps that remove nodes of some pools. A step that also removes other nodes is reduced to the nodes, the
// launches and the saving of those pools.
func StepsOfPools(steps []report.ForecastStep, pools []string) (own []report.ForecastStep) {
	isForeign := func(node report.ForecastNode) bool { return !slices.Contains(pools, node.Pool) }
	for _, step := range steps {
		nodes := slices.DeleteFunc(slices.Clone(step.Nodes), func(node report.ForecastRemoval) bool { return isForeign(node.ForecastNode) })
		if len(nodes) == 0 {
			continue
		}
		if len(nodes) < len(step.Nodes) {
			step.Nodes = nodes
			step.Launches = slices.DeleteFunc(slices.Clone(step.Launches), isForeign)
			step.HourlySaving = savingOfPart(step)
		}
		own = append(own, step)
	}
	return own
}

func savingOfPart(step report.ForecastStep) *float64 {
	if step.HourlySaving == nil {
		return nil
	}
	saving := 0.0
	for _, node := range step.Nodes {
		saving += node.HourlyCost
	}
	for _, node := range step.Launches {
		saving -= node.HourlyCost
	}
	return new(Rounded(saving))
}

// RemovalsText says what steps do to the nodes that exist now, as in "removes 3 of 7 nodes". total is the number of those nodes.
func RemovalsText(steps []report.ForecastStep, total int) string {
	removed, launched := countChanges(steps)
	for _, step := range steps {
		for _, replacement := range step.Launches {
			if replacement.Name != "" { // it exists already, but counts as new
				total = max(total-1, removed)
			}
		}
	}
	share := fmt.Sprintf("%d of %s", removed, check.Plural(total, "node"))
	if launched > 0 {
		return fmt.Sprintf("replaces %s with %s", share, check.Plural(launched, "new node"))
	}
	return "removes " + share
}

// Replaces reports whether new nodes remain after the steps.
func Replaces(steps []report.ForecastStep) bool {
	_, launched := countChanges(steps)
	return launched > 0
}

// countChanges counts the existing nodes that the steps remove, and the new nodes that remain.
func countChanges(steps []report.ForecastStep) (removed, launched int) {
	for _, step := range steps {
		launched += len(step.Launches)
		for _, node := range step.Nodes {
			if node.Name == "" {
				launched--
			} else {
				removed++
			}
		}
	}
	return removed, launched
}

// StartText returns the clause that says when a step can start, or "" if it can now.
func StartText(step report.ForecastStep) string {
	if step.AfterMove {
		return "after earlier moves"
	}
	if step.FromText == "" {
		return ""
	}
	return "from " + step.FromText
}

// DoubtText returns a sentence about the first of the steps that is in doubt, or "".
func DoubtText(steps []report.ForecastStep) string {
	for i, step := range steps {
		if step.Doubt != "" {
			return fmt.Sprintf("Removal %d is in doubt: %s.", i+1, step.Doubt)
		}
	}
	return ""
}

// TitleLikelyToStay is the title of a node that could be removed alone, but that the forecast keeps.
const TitleLikelyToStay = "Removable, but likely to stay"
