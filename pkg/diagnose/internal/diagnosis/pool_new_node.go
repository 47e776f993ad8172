package diagnosis

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// ignored words a requirement that Karpenter rejects before it looks at any NodePool.
func (c *poolCause) ignored() {
	required := c.obstacle.Required
	c.Reason = "IgnoredByKarpenter"
	c.Key = required.Requirement.Key
	c.addCause("the pod requires %s, and Karpenter ignores such a pod", required)
	c.citePod("spec.nodeSelector or spec.affinity.nodeAffinity", required.String(), "Karpenter allows no requirement on this key")
	c.ShortFix = "remove that requirement"
	c.Remedy = check.Remedy{Summary: "Remove the requirement on " + c.Key + " from the pod template."}
	if c.Key == corev1.LabelHostname {
		c.Remedy.Summary += " To keep pods off a node, taint or cordon it."
	}
}

// crowdedOut words instances that would hold the pod without the DaemonSets.
func (c *poolCause) crowdedOut() {
	name := c.obstacle.Resources[0]
	daemons := c.obstacle.Daemons
	own := podfit.Requests(c.pod)[name]
	overhead := daemons.Requests()[name]
	c.Reason = "NoInstanceType"
	c.Key = c.obstacle.ResourceNames()
	c.addCause("the pod requests %s: %s, and %s another %s; the pool has %s", name, &own, daemons, &overhead, c.obstacle.Offered)
	c.citePod("spec.containers[*].resources.requests."+string(name), own.String(), "a new node also gets "+daemons.String())
	c.citeOffered()
	c.advise("allow larger instances", "Allow a larger instance type in %s of %s, or lower requests.%s of the pod or of %s.", supply.RequirementsField, c.title(), name, daemons[:1])
}
