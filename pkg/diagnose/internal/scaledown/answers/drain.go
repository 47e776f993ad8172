package answers

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

const drainHint = "plan --drain NODE and plan --upgrade need no autoscaler"

// DrainQuestion returns the pipeline steps that turn a simulated drain or upgrade into an answer.
func (c *Cluster) DrainQuestion(simulated drain.Simulated) check.Question {
	unread := c.noteDrainGaps(simulated.Nodes)
	return check.Question{
		Run: func() []check.Finding { return c.redirectManagedFixes(simulated.Findings) },
		Describe: func(findings []check.Finding, lead int, d *check.Draft) {
			d.Proof = simulated.Proof + c.drainRemarks(simulated.Accepted)
			if len(unread) > 0 {
				d.Unread = screen.FirstNames(unread) + ", which were not read"
			}
			simulated.Describe(d)
			for i := range findings {
				findings[i].Repeats = i != lead // the table has them
			}
		},
	}
}

func (c *Cluster) drainRemarks(accepted []string) (remarks string) {
	if len(c.NodePools())+len(c.NodeGroups()) == 0 {
		remarks = "; no autoscaler found"
	}
	if len(accepted) > 0 {
		remarks += "; accepted: " + screen.FirstNames(accepted)
	}
	return remarks
}

// noteDrainGaps records the lists whose absence no pod's outcome shows, and returns their kinds.
func (c *Cluster) noteDrainGaps(nodes []string) (unread []string) {
	note := func(kind string, err error, costs string) {
		if err == nil {
			return
		}
		resource := strings.ToLower(kind)
		c.Gaps.AddError("cluster/"+resource+".json", err, costs, fmt.Sprintf("collect %s (list) of all namespaces", resource))
		unread = append(unread, kind)
	}
	_, err := c.Snap.ResourceQuotas()
	note("ResourceQuotas", err, "a quota may refuse a replacement")
	_, err = c.Snap.LimitRanges()
	note("LimitRanges", err, "a LimitRange may refuse a replacement")
	_, err = c.Snap.StatefulSets()
	note("StatefulSets", err, "a replacement may come from a changed template, or wait for another pod")
	if err := drains.Of(c.Snap).UnreadPriorityClasses(nodes); err != nil {
		c.Gaps.AddError(policy.PriorityClassesFile, err, "whether the PriorityClass of each replacement still exists is not known", "list priorityclasses")
		unread = append(unread, "PriorityClasses")
	}
	return unread
}
