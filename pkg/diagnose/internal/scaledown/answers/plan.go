package answers

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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
			return report.Report{}, noNodePoolsError(c.Snap, err)
		}
		return report.Report{}, errors.New("the cluster has no Karpenter NodePool and no Cluster Autoscaler node group")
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
	for _, name := range pools {
		if (len(asked) == 0 || slices.Contains(options.NodePools, name)) && scaledown.HasDisruptiveTurnover(c.Cluster, name) {
			made.Turnover = append(made.Turnover, scaledown.TurnoverOf(c.Cluster, name).Turnover)
		}
	}
	if f, endless := c.autoscaler.EndlessCooldown(); endless && options.Files == nil {
		c.Gaps.AddText("the end of the cooldown", "not simulated", fmt.Sprintf("no node is removed yet, because %s. %s", f.Headline, strings.TrimSuffix(f.Remedies[0].Summary, ".")), "")
	}
	if options.Files == nil {
		plan.Summarize(c.Cluster, made, asked, c.Gaps.List())
	}
	var versions report.Versions
	if len(c.NodePools()) > 0 {
		versions = report.Versions{Karpenter: c.Version(), Replay: c.RulesName()}
	}
	return report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PlanReport,
		Metadata:   report.Metadata{Name: strings.Join(asked, ",")},
		ObservedAt: metav1.NewTime(c.At),
		Versions:   versions,
		Findings:   []report.Finding{},
		Plan:       made,
		Gaps:       c.Gaps.List(),
		PriceFile:  scaledown.PriceFileIfNeeded(c.Cluster, made.Now),
	}, nil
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
