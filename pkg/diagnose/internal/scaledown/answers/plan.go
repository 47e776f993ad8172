package answers

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Plan returns the report of the plan command: the sizes that NodePools and node groups are expected to reach, and the changes that would
// free more nodes.
func (c *Cluster) Plan(options plan.Options) (report.Report, error) {
	pools := slices.Concat(c.NodePools(), c.NodeGroups())
	if len(pools) == 0 {
		if err := c.NodePoolsError(); err != nil {
			return report.Report{}, fmt.Errorf("%w; %s", noNodePoolsError(c.Snap, err), drainHint)
		}
		return report.Report{}, errors.New("the cluster has no Karpenter NodePool and no Cluster Autoscaler node group; " + drainHint)
	}
	asked := options.NodePools
	options.NodePools = nil
	for _, name := range asked {
		named := c.resolvePoolName(name)
		options.NodePools = append(options.NodePools, named...)
		if len(named) == 0 {
			return report.Report{}, &facts.NotFoundError{What: "nodepools.karpenter.sh", Name: name, In: "what was read", Known: pools}
		}
	}
	made, err := plan.Make(c.Cluster, options)
	if err != nil {
		return report.Report{}, err
	}
	if f, endless := c.autoscaler.EndlessCooldown(); endless {
		c.Gaps.AddText("the end of the cooldown", "not simulated", fmt.Sprintf("no node is removed yet, because %s. %s", f.Headline, strings.TrimSuffix(f.Remedies[0].Summary, ".")), "")
	}
	made.Forecast = c.completeSteps(made.Forecast)
	r := c.PlanReport(made, options.NodePools)
	plan.Summarize(c.Cluster, made, asked, options.NodePools, r.Gaps, c.poolActivity(options.NodePools))
	if made.Action == report.ActionOK || made.Action == report.ActionWait {
		plan.NameWarnings(made, c.poolWarnings(options.NodePools))
	}
	r.Metadata.Name = strings.Join(asked, ",")
	return r, nil
}

// poolActivity returns the findings on what is happening to the named NodePools, or to all if pools is nil.
func (c *Cluster) poolActivity(pools []string) (findings []check.Finding) {
	for _, name := range c.NodePools() {
		if pools == nil || slices.Contains(pools, name) {
			findings = append(findings, c.turnover.ExplainReplacements(name)(c.karpenter.Activity(name))...)
		}
	}
	return findings
}

// PlanReport returns the report of a plan. It adds the turnover of the named pools to the plan, where that turnover is disruptive. If pools
// is nil, it considers all pools.
func (c *Cluster) PlanReport(made *report.Plan, pools []string) report.Report {
	for _, name := range slices.Concat(c.NodePools(), c.NodeGroups()) {
		if (pools == nil || slices.Contains(pools, name)) && scaledown.HasDisruptiveTurnover(c.Cluster, name) {
			made.Turnover = append(made.Turnover, scaledown.TurnoverOf(c.Cluster, name).Turnover)
		}
	}
	var versions report.Versions
	if len(c.NodePools()) > 0 {
		versions = report.Versions{Karpenter: c.Version(), Replay: c.RulesName()}
	}
	return report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PlanReport,
		ObservedAt: metav1.NewTime(c.At),
		Versions:   versions,
		Findings:   []report.Finding{},
		Plan:       made,
		Gaps:       c.Gaps.List(),
		PriceFile:  scaledown.PriceFileIfNeeded(c.Cluster, made.Now),
	}
}

// resolvePoolName returns the names of the simulated NodePools or node groups that a name from the user refers to.
func (c *Cluster) resolvePoolName(name string) (names []string) {
	if slices.Contains(c.NodePools(), name) || slices.Contains(c.NodeGroups(), name) {
		return []string{name}
	}
	for _, g := range scaledown.GroupsNamed(c.Cluster, name) {
		if simulated := scaledown.GroupsOf(c.Cluster).Of(g); simulated != nil {
			names = append(names, simulated.Name)
		}
	}
	return names
}
