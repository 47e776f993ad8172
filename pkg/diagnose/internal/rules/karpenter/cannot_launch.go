package karpenter

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { poolRule(cannotLaunch, report.NodePoolCannotLaunch) }

// launchReasons has the obstacles that stop a pool for any pod.
var launchReasons = map[supply.PoolObstacleKind]report.Reason{
	supply.PoolDeleting:      "NodePoolDeleting",
	supply.PoolNotReady:      scaledown.ReasonPoolNotReady,
	supply.LaunchFailed:      "LaunchFailed",
	supply.NodeNotJoined:     "NodeNotJoined",
	supply.OtherLaunchFailed: "OtherLaunchFailed",
}

// cannotLaunch reports a NodePool that gives no pod a node. That is a warning only while a pod waits for it.
func cannotLaunch(p *Pool) []check.Finding {
	obstacle, found := p.launchObstacle()
	if !found {
		return nil
	}
	cause := p.causeOf(obstacle)
	summary := "NodePool " + p.Object.Name + " " + obstacle.String() + "."
	f := check.NewFinding(report.NodePoolCannotLaunch, report.Proven, p.Subject(), summary, p.obstacleEvidence(obstacle))
	f.Reason = launchReasons[obstacle.Kind]
	f.Headline = "the NodePool " + obstacle.String()
	if cause != "" {
		f.Summary = check.Sentences(summary, check.Capitalize(strings.TrimSuffix(cause, "."))+".")
		f.Figures = []report.Figure{report.FigureCause.Row(cause)}
	}
	if obstacle.Inferred {
		f.Cap(report.Likely)
	}
	waiting := p.waitingPods()
	if len(waiting) == 0 {
		f.Severity = report.Info
	}
	f.Figures = append(f.Figures, p.waitingRows(waiting, false)...)
	f.Remedies = []check.Remedy{p.nextStepFor(obstacle)}
	f.ShortFix = shortFixFor(obstacle)
	return []check.Finding{f}
}

// NotReady returns the finding that the named NodePool is not Ready, if that is so.
func (c *Cluster) NotReady(name string) []check.Finding {
	pool := c.Karpenter.Pools[name]
	if pool == nil || len(supply.OwnObstacles(pool)) == 0 {
		return nil
	}
	return slices.DeleteFunc(cannotLaunch(c.poolOf(pool)), func(f check.Finding) bool { return f.Reason != scaledown.ReasonPoolNotReady })
}

func (p *Pool) obstacleEvidence(obstacle supply.PoolObstacle) report.Evidence {
	const means = "why no node is added"
	switch condition := obstacle.Condition; {
	case obstacle.Claim != nil:
		return claimEvidence(obstacle.Claim, "status.conditions", check.Clip(cmp.Or(obstacle.Message, "(not initialized)")), means)
	case obstacle.Event != nil:
		return facts.EventEvidence(*obstacle.Event, means)
	case condition != nil:
		return p.Field("status.conditions["+condition.Type+"]", check.Clip(string(condition.Status)+" "+condition.Reason+": "+condition.Message), means)
	}
	return p.Field("metadata.deletionTimestamp", "(set)", means)
}

// launchObstacle returns the first obstacle that stops the pool for any pod.
func (p *Pool) launchObstacle() (_ supply.PoolObstacle, found bool) {
	obstacles := slices.Concat(supply.OwnObstacles(p.Object), supply.LaunchObstacles(p.Snap, p.Object, p.Cluster.At))
	for _, pod := range p.waitingPods() { // only events remain of a NodeClaim that found no capacity
		obstacles = append(obstacles, p.fitOf(pod).Obstacles...)
	}
	for _, obstacle := range obstacles {
		if launchReasons[obstacle.Kind] != "" {
			return obstacle, true
		}
	}
	return supply.PoolObstacle{}, false
}

// causeOf returns the message behind an obstacle, or "".
func (p *Pool) causeOf(obstacle supply.PoolObstacle) string {
	condition := obstacle.Condition
	if obstacle.Kind != supply.PoolNotReady || condition == nil {
		return check.Clip(obstacle.Message)
	}
	message := check.Clip(cmp.Or(condition.Message, condition.Reason))
	if condition.Type == supply.NodeClassReady {
		return "node class " + p.Object.Spec.Template.Spec.NodeClassRef.Name + ": " + message
	}
	return message
}

func shortFixFor(obstacle supply.PoolObstacle) string {
	switch {
	case obstacle.Kind == supply.PoolDeleting:
		return "use another NodePool"
	case obstacle.Kind != supply.PoolNotReady:
		return "check the launch"
	case obstacle.Condition != nil && obstacle.Condition.Type == supply.NodeClassReady:
		return "repair the node class"
	}
	return ""
}

func (p *Pool) nextStepFor(obstacle supply.PoolObstacle) check.Remedy {
	class := p.Object.Spec.Template.Spec.NodeClassRef
	describePool := change.Describe(change.NodePool(p.Object.Name))
	isOfClass := obstacle.Condition != nil && obstacle.Condition.Type == supply.NodeClassReady && class.Kind != "" && class.Name != ""
	switch waiting := p.waitingPods(); {
	case isOfClass && obstacle.Condition.Reason == "NodeClassNotFound":
		return check.Next("Create the node class, or correct nodeClassRef. Karpenter ignores the pool until then.", change.Inspect("", "get", strings.ToLower(class.Kind)))
	case isOfClass:
		return check.Next("Repair the node class. Karpenter ignores the pool until then.", change.InspectNamed("", "describe", []string{strings.ToLower(class.Kind), class.Name}))
	case obstacle.Kind == supply.PoolNotReady:
		return check.Next("Read the NodePool's conditions. Karpenter ignores the pool until it is Ready.", describePool)
	case len(waiting) > 0:
		return check.Next("Explain a pod that waits, to get its fix.", change.ExplainPod(waiting[0].Namespace, waiting[0].Name))
	case obstacle.Claim != nil:
		return check.Next("Read the NodeClaim's conditions and events.", change.Describe(change.NodeClaim(obstacle.Claim.Name)))
	}
	return check.Next("Karpenter deletes its nodes too. Check that their pods have another NodePool.", describePool)
}
