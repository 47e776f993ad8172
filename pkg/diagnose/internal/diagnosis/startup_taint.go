package diagnosis

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// AgentCause words why the agent of a startup taint does not work on a node. The agent must be failing.
func AgentCause(agent *supply.Agent) (cause PoolCause) {
	set := agent.DaemonSet
	name := set.Namespace + "/" + set.Name
	source := "api:daemonsets/" + name
	state := ""
	switch {
	case agent.Pod != nil:
		state = "has a pod on the node that is not Ready"
		cause.Remedy = check.Next("Find out why pod "+set.Namespace+"/"+agent.Pod.Name+" is not Ready. An agent removes the taint once it works.", change.ExplainPod(set.Namespace, agent.Pod.Name))
		cause.Remedy.Short = "check the taint's agent"
	case agent.Unselected:
		state = "does not select the node"
		cause.Because = []report.Evidence{{Source: source, Field: "spec.template.spec", Value: "(no match)", Means: "its nodeSelector or node affinity excludes the node"}}
		cause.Remedy = check.Remedy{Action: report.ActionFix, Short: "run the taint's agent", Steps: change.Get(set.Object),
			Summary: fmt.Sprintf("Let DaemonSet %s select the pool's nodes. If they do not need it, remove %s from the NodePool's startupTaints.", name, agent.Taint.Key)}
	default:
		var taints []string
		for _, taint := range agent.Untolerated {
			taints = append(taints, taint.ToString())
		}
		state = "does not tolerate " + check.Join(taints)
		cause.Because = []report.Evidence{{Source: source, Field: "spec.template.spec.tolerations", Value: "(no match)", Means: "it " + state + ", and has no pod on the node"}}
		cause.Remedy = fix.TolerateInDaemonSet(set, agent.Untolerated, check.Remedy{Short: "run the taint's agent",
			Summary: fmt.Sprintf("Let DaemonSet %s tolerate %s, so that it runs on the node.", name, check.Join(taints))})
	}
	cause.ShortFix = cause.Remedy.Short
	cause.Confidence = report.Likely // nothing records who removes a taint
	cause.Figures = []report.Figure{report.FigureCause.Row(check.Truncate("the startup taint's agent, DaemonSet "+name+", "+state, maxPoolRow))}
	return cause
}

// RedundantLaunchCause words launches that only a taint which new nodes had for a while explains. There must be some.
func RedundantLaunchCause(pool string, launches []supply.RedundantLaunch) (cause PoolCause) {
	const maxQuoted = 3
	cause.Reason = "RedundantLaunches"
	cause.Headline = check.Plural(len(launches), "node") + " launched for pods that already had a new node"
	cause.ShortFix = "find the startup taint"
	cause.Confidence = report.Possible
	cause.Figures = []report.Figure{report.FigureCause.Row("New nodes may have a startup taint that the NodePool does not declare. Karpenter then launches more nodes until an agent removes it.")}
	for _, launch := range launches[max(len(launches)-maxQuoted, 0):] {
		cause.Because = append(cause.Because, facts.EventEvidence(*launch.Nomination, "a further NodeClaim for pod "+launch.Nomination.InvolvedObject.Name+", which stayed empty"))
	}
	cause.Remedy = check.Next("List the taints while a node starts, and add the one that disappears to the NodePool's startupTaints. Network and storage agents, such as Cilium, use one.",
		change.Inspect("", "get", "nodes", "-l", karpenter.NodePoolLabel+"="+pool, "-o", "custom-columns=NAME:.metadata.name,TAINTS:.spec.taints"))
	cause.Remedy.Short = cause.ShortFix
	return cause
}
