package scaledown

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Activity is the account of what an autoscaler does to a NodePool or node group, as far as objects and events record it. [StepsOfPools]
// has what the forecast adds.
type Activity struct {
	// Departures begin with the nodes that are gone, the oldest first.
	Departures []Departure

	// Removals are those that began within the time range of the events, the oldest first.
	Removals []turnover.Disruption
	// staying are the nodes that are not being removed.
	staying []*disruption.Node
}

// Departure is a node that left, is leaving, or is marked to leave.
type Departure struct {
	report.Departure
	Evidence report.Evidence
}

// activities caches the accounts. Edited copies of a cluster share it.
type activities struct {
	byPool  map[string]*Activity
	byClaim map[string]Departure
}

// ActivityOf returns the account of a NodePool or node group, which is empty for any other name. It needs no forecast.
func ActivityOf(c *Cluster, pool string) *Activity {
	accounts := activitiesOf(c).byPool
	if accounts[pool] == nil {
		accounts[pool] = groupActivity(c, pool)
	}
	return accounts[pool]
}

// DepartureOf returns a node's entry in the account of its pool. It has no stage if the node is not marked to leave.
func DepartureOf(c *Cluster, node *disruption.Node) Departure {
	if !node.Managed() {
		return Departure{}
	}
	return activitiesOf(c).byClaim[node.NodeClaim.Name]
}

func activitiesOf(c *Cluster) *activities {
	all := c.activities
	if all.byPool != nil {
		return all
	}
	for c.base != nil {
		c = c.base
	}
	defer c.NoteIn(c.Gaps)
	c.NoteIn(&gap.Log{}) // the account does not need the history that turnover reports as missing
	*all = activities{byPool: map[string]*Activity{}, byClaim: map[string]Departure{}}
	members := map[string][]*disruption.Node{}
	for name := range c.Karpenter.Pools {
		members[name] = nil
	}
	for _, node := range c.Nodes {
		if name, _ := node.NodePool(); node.Managed() {
			members[name] = append(members[name], node)
		}
	}
	launches := indexLaunches(c.Nodes)
	sharers := map[*disruption.Node]int{}
	for _, node := range c.Nodes {
		for _, replacement := range launches.replacing(node) {
			sharers[replacement]++
		}
	}
	for name, nodes := range members {
		reader := activityReader{cluster: c, launches: launches, sharers: sharers}
		all.byPool[name] = reader.read(cmp.Or(TurnoverOf(c, name), &turnover.Pool{}), nodes)
		for _, departure := range all.byPool[name].Departures {
			all.byClaim[departure.NodeClaim] = departure
		}
	}
	return all
}

type activityReader struct {
	cluster  *Cluster
	launches launchIndex
	// sharers counts the nodes that each replacement replaces.
	sharers map[*disruption.Node]int
}

func (r activityReader) read(past *turnover.Pool, members []*disruption.Node) *Activity {
	activity := &Activity{Removals: past.Recent}
	recorded := map[string]turnover.Disruption{}
	for _, removal := range past.Recent {
		recorded[removal.NodeClaim] = removal
		if removal.Gone {
			departure := newDeparture(report.StageLeft, removal)
			departure.Replacements = r.describe(r.launches.replacingGone(removal, past.LaunchReasons))
			activity.Departures = append(activity.Departures, departure)
		}
	}
	for _, node := range members {
		if node.MarkedForDeletion() {
			activity.Departures = append(activity.Departures, r.leaving(node, recorded[node.NodeClaim.Name]))
			continue
		}
		activity.staying = append(activity.staying, node)
		if mark, queued := r.queued(node); queued {
			activity.Departures = append(activity.Departures, r.ofNode(report.StageQueued, node, mark))
		}
	}
	return activity
}

func newDeparture(stage report.DepartureStage, removal turnover.Disruption) Departure {
	departure := report.Departure{Stage: stage, Node: removal.Node, NodeClaim: removal.NodeClaim, At: metav1.NewTime(removal.At), Reason: removal.Reason}
	if removal.Reason == turnover.Drifted {
		departure.Drift = check.Truncate(removal.Drift, 40)
	}
	return Departure{departure, removal.Evidence}
}

func (r activityReader) ofNode(stage report.DepartureStage, node *disruption.Node, removal turnover.Disruption) Departure {
	removal.Node = node.Name()
	removal.NodeClaim = node.NodeClaim.Name
	if drift := node.NodeClaim.Condition(karpenter.ConditionDrifted); drift != nil {
		removal.Drift = drift.Reason
	}
	departure := newDeparture(stage, removal)
	if price, priced := r.cluster.Karpenter.Price(node); priced {
		departure.HourlyCost = &price
	}
	return departure
}

func (r activityReader) leaving(node *disruption.Node, recorded turnover.Disruption) Departure {
	if recorded.Reason == "" || recorded.Reason == turnover.Deleted {
		recorded = disruptionOfClaim(node.NodeClaim)
	}
	departure := r.ofNode(report.StageLeaving, node, recorded)
	replacements := r.launches.replacing(node)
	departure.Replacements = r.describe(replacements)
	saving, known := r.cluster.Karpenter.Price(node)
	for _, replacement := range replacements {
		price, priced := r.cluster.Karpenter.Price(replacement)
		saving -= price / float64(r.sharers[replacement])
		known = known && priced
	}
	// Otherwise, a new node may still follow.
	consolidated := recorded.Reason == turnover.Empty || (recorded.Reason == turnover.Underutilized && node.Deleting())
	if known && (consolidated || len(replacements) > 0) {
		departure.HourlySaving = new(Rounded(saving))
	}
	return departure
}

// queued returns the mark of a node that has drifted, or whose consolidation Karpenter has announced and is now validating.
func (r activityReader) queued(node *disruption.Node) (mark turnover.Disruption, queued bool) {
	if claim := node.NodeClaim; claim.IsTrue(karpenter.ConditionDrifted) {
		return markOf(claim, karpenter.ConditionDrifted, turnover.Drifted, "the node is due for replacement"), true
	}
	event, _ := r.cluster.NodeOf(node).LastEvent(func(event corev1.Event) bool {
		return slices.Contains([]string{"ConsolidationCandidate", "ConsolidationRejected", "Unconsolidatable", "DisruptionBlocked"}, event.Reason)
	})
	if event.Reason != "ConsolidationCandidate" || !r.cluster.IsPassing(passing.DisruptionPass, facts.LastSeen(event)) {
		return mark, false
	}
	return turnover.Disruption{Reason: turnover.Underutilized, At: facts.LastSeen(event),
		Evidence: r.cluster.EventEvidence(event, "Karpenter acts on it unless its validation fails")}, true
}

func (r activityReader) describe(nodes []*disruption.Node) (described []report.ForecastNode) {
	for _, node := range nodes {
		pool, _ := node.NodePool()
		price, _ := r.cluster.Karpenter.Price(node)
		described = append(described, report.ForecastNode{Name: node.Name(), Pool: pool, InstanceType: node.Labels()[corev1.LabelInstanceTypeStable], HourlyCost: Rounded(price)})
	}
	return described
}

// disruptionOfClaim returns what the NodeClaim of a node that is being removed says about the reason.
func disruptionOfClaim(claim *karpenter.NodeClaim) turnover.Disruption {
	if claim.IsTrue(karpenter.ConditionDisruptionReason) {
		reason := check.Truncate(claim.Condition(karpenter.ConditionDisruptionReason).Reason, 40)
		return markOf(claim, karpenter.ConditionDisruptionReason, report.Reason(reason), "Karpenter selected the node for disruption")
	}
	deletion := turnover.Disruption{Evidence: report.Evidence{Source: claimSource + claim.Name, Field: "metadata.name", Value: claim.Name, Means: "its node is marked for deletion"}}
	if claim.DeletionTimestamp != nil {
		deletion.At = claim.DeletionTimestamp.Time
		if expiry, expires := disruption.ExpiresAt(claim); expires && !expiry.After(deletion.At) {
			deletion.Reason = turnover.Expired
		}
	}
	return deletion
}

const claimSource = "api:nodeclaims.karpenter.sh/"

func markOf(claim *karpenter.NodeClaim, conditionType string, reason report.Reason, means string) turnover.Disruption {
	condition := claim.Condition(conditionType)
	return turnover.Disruption{Reason: reason, At: condition.LastTransitionTime.Time,
		Evidence: report.Evidence{Source: claimSource + claim.Name, Field: "status.conditions[" + conditionType + "]", Value: check.Truncate(condition.Reason, 40), Means: means}}
}

// IsAnnounced reports whether Karpenter is validating the node's consolidation.
func (d Departure) IsAnnounced() bool {
	return d.Stage == report.StageQueued && d.Reason != turnover.Drifted
}

// ReasonText returns the reason, and for drift what has drifted, as in "Drifted (AMIDrift)".
func (d Departure) ReasonText() string {
	if d.Drift == "" {
		return string(d.Reason)
	}
	return string(d.Reason) + " (" + d.Drift + ")"
}

// CauseText returns the reason with its meaning.
func (d Departure) CauseText() string {
	switch {
	case d.Drift != "":
		return d.ReasonText() + ": " + DriftCause(d.Drift)
	case d.Reason == turnover.Drifted:
		return "Drifted: the NodePool, its node class or the image changed"
	case d.Reason == turnover.Underutilized:
		return "Underutilized: consolidation found a cheaper place for the pods"
	case d.Reason == turnover.ScaleDown:
		return "Cluster Autoscaler found " + d.Node + " unneeded"
	case turnover.Forceful(d.Reason) && d.Reason != turnover.Unhealthy:
		return string(d.Reason) + ", which disruption budgets do not limit"
	}
	return string(d.Reason)
}

// InStage returns the departures in one stage.
func InStage(departures []Departure, stage report.DepartureStage) []Departure {
	return slices.DeleteFunc(slices.Clone(departures), func(d Departure) bool { return d.Stage != stage })
}

// QuietSince returns the time since which no node has left. Events cover an hour. Beyond that, a replacement would show as a newer node.
func (a *Activity) QuietSince(now time.Time) (since time.Time) {
	const eventTTL = time.Hour
	if len(InStage(a.Departures, report.StageLeaving)) > 0 {
		return now
	}
	if len(a.Removals) > 0 {
		return a.Removals[len(a.Removals)-1].At
	}
	for _, node := range a.staying {
		if node.Node != nil && node.Node.CreationTimestamp.After(since) {
			since = node.Node.CreationTimestamp.Time
		}
	}
	if since.IsZero() || now.Sub(since) < eventTTL {
		return now.Add(-eventTTL)
	}
	return since
}
