package diagnosis

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var (
	// LaunchErrors say why a cloud gives Karpenter or Cluster Autoscaler no instance.
	LaunchErrors = signatures.Load("karpenter-launch")
	// ScaleUpErrors say why an autoscaler asks for none. Their headlines follow "insufficient cpu, and".
	ScaleUpErrors = signatures.Load("scale-up")
)

// InPool puts the name of a NodePool into a fix of [LaunchErrors] or [ScaleUpErrors].
func InPool(template, title string) string {
	return strings.NewReplacer("{pool}", title).Replace(template)
}

// LaunchFix returns the fix for a known launch error of a pool. claim is "" if the NodeClaim no longer exists.
func LaunchFix(m signatures.Match, pool string, class karpenter.NodeClassRef, claim string) check.Remedy {
	remedy := check.Remedy{Summary: InPool(m.Fix, "NodePool "+pool), Steps: change.Get(change.NodePool(pool))}
	if m.Step == "describeNodeClass" && class.Kind != "" && class.Name != "" {
		remedy.Steps = describeNodeClass(class)
	} else if claim != "" {
		remedy.Steps = change.Describe(change.NodeClaim(claim))
	}
	return remedy
}

// AwaitNodeFix returns the next step for a NodeClaim that has no usable node.
func AwaitNodeFix(claim string) check.Remedy {
	return check.Next(fmt.Sprintf("Check what NodeClaim %s waits for. Karpenter launched it for this pod.", claim), change.Describe(change.NodeClaim(claim)))
}

func (c *poolCause) addMessage(message string) {
	if message != "" {
		c.Figures = append(c.Figures, report.FigureMessage.Row(check.TruncateMiddle(message, maxPoolRow)))
	}
}

func (c *poolCause) citeClaim(field, value, means string) {
	c.Because = append(c.Because, report.Evidence{Source: "api:nodeclaims.karpenter.sh/" + c.obstacle.Claim.Name, Field: field, Value: check.Clip(value), Means: means})
}

// launchErrorPrefix matches the start of an InsufficientCapacityError event, whose NodeClaim is gone.
var launchErrorPrefix = lazyregexp.New(`NodeClaim \S+ (?:event|nominated for this pod failed to launch): `)

func (c *poolCause) launchFailed() {
	c.Reason = "LaunchFailed"
	c.ShortFix = "check the launch"
	c.Remedy = check.Next("Check Karpenter's log for why the launch failed.", change.Describe(change.NodePool(c.pool.Name)))
	pool := c.pool.Name
	class := c.pool.Spec.Template.Spec.NodeClassRef
	var claimName string
	if claim := c.obstacle.Claim; claim != nil {
		claimName = claim.Name
		pool = cmp.Or(claim.Labels[karpenter.NodePoolLabel], pool)
		class = claim.Spec.NodeClassRef
		c.Remedy = check.Next("Find out why NodeClaim "+claim.Name+" gets no instance.", change.Describe(change.NodeClaim(claim.Name)))
		if c.obstacle.Message == "" {
			c.citeClaim("status.providerID", "(absent)", "it has no instance")
		} else {
			c.citeClaim("status.conditions[Launched]", c.obstacle.Message, "why it has no instance")
		}
	}
	if m, isKnown := LaunchErrors.Match(c.obstacle.Message); isKnown {
		c.Key = string(m.Reason)
		c.ShortFix = m.ShortFix
		c.Remedy = LaunchFix(m, pool, class, claimName)
		c.addCause("%s", m.Headline)
	}
	c.addMessage(launchErrorPrefix().ReplaceAllString(c.obstacle.Message, ""))
	if c.obstacle.Kind == supply.OtherLaunchFailed {
		c.Reason = "OtherLaunchFailed"
		c.Key = pool
		c.Headline = "waits for a failed launch of NodePool " + pool
		c.Remedy.Summary += " Karpenter launches no node in any pool while NodeClaim " + claimName + " has no instance."
	}
}

func (c *poolCause) nodeNotJoined() {
	claim := c.obstacle.Claim
	c.Reason = "NodeNotJoined"
	c.ShortFix = "check the NodeClaim"
	c.Remedy = AwaitNodeFix(claim.Name)
	if claim.IsTrue(karpenter.ConditionRegistered) {
		c.Headline = "has a new node that is not initialized"
		c.citeClaim("status.conditions[Initialized]", c.obstacle.Message, "what Karpenter waits for")
		c.addAgent()
	} else {
		c.Headline = "launches instances that do not join"
		c.citeClaim("status.nodeName", "(absent)", "no node has joined")
		c.Remedy.Summary = "Check the node role's access entry or aws-auth, the route to the API server, and the kubelet log of the instance."
	}
	c.addMessage(c.obstacle.Message)
}

func (c *poolCause) addAgent() {
	if c.obstacle.Agent == nil {
		return
	}
	agent := AgentCause(c.obstacle.Agent)
	c.Figures = agent.Figures
	c.Because = append(c.Because, agent.Because...)
	c.Remedy = agent.Remedy
	c.ShortFix = agent.ShortFix
	c.Confidence = agent.Confidence
}

// requirementsInError matches the long list of all requirements that precedes the total request in Karpenter's error.
var requirementsInError = lazyregexp.New(`, requirements=.*?(, resources=|$)|daemonset overhead=\{[^}]{0,300}\}, `)

// rejected words the pool's own part of Karpenter's message.
func (c *poolCause) rejected() {
	c.Reason = "NodePoolRejected"
	c.Headline = "cannot launch a node for the pod"
	c.ShortFix = "see Karpenter's event"
	c.Remedy = check.Next("Compare Karpenter's message with "+c.title()+".", change.Get(change.NodePool(c.pool.Name)))
	m, isKnown := ScaleUpErrors.Match(c.obstacle.Message)
	if isKnown {
		c.Reason = m.Reason
		c.advise(m.ShortFix, "%s", InPool(m.Fix, c.title()))
	}
	hasFigures := m.Reason != "MinValuesUnmet" && (c.obstacle.Shortage != nil || len(c.obstacle.Narrowed) > 0)
	switch {
	case hasFigures && c.obstacle.Shortage != nil:
		c.shortage()
	case hasFigures:
		c.narrowed()
	case isKnown:
		c.addCause("%s%s", m.Headline, c.minValuesText(m.Reason))
	}
	c.addMessage(requirementsInError().ReplaceAllString(c.obstacle.Message, "$1"))
	if hasFigures {
		c.Figures[len(c.Figures)-1].Wide = true
	}
}

func (c *poolCause) minValuesText(reason report.Reason) (text string) {
	for _, r := range c.pool.Spec.Template.Spec.Requirements {
		if reason == "MinValuesUnmet" && r.MinValues != nil {
			text += fmt.Sprintf("; %s has minValues: %d", r.Key, *r.MinValues)
		}
	}
	return text
}
