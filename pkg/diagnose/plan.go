package diagnose

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// PlanOptions say what to plan.
type PlanOptions = plan.Options

// PlanFiles are objects that are not applied yet.
type PlanFiles = plan.Files

// PlanWorkload is a Deployment or a StatefulSet of [PlanFiles].
type PlanWorkload = plan.Workload

// PriceFile is a file for [RemovalOptions.Prices] with the instance types of the cluster's nodes, and the prices that are known.
func PriceFile(s *snapshot.Snapshot, o Options) (string, error) {
	c := o.removal(s, &gap.Log{})
	if len(c.Nodes) == 0 {
		return "", errors.Join(errors.New("no nodes were read; prices are for clusters with Karpenter or Cluster Autoscaler"), c.NodesErr)
	}
	return scaledown.PriceFile(c.Cluster), nil
}

// Plan simulates where NodePools and Cluster Autoscaler's node groups settle, and which changes free nodes. Errors as of [NodePool].
func Plan(s *snapshot.Snapshot, p PlanOptions, o Options) (report.Report, error) {
	if p.Files != nil {
		return planFiles(s, p, o)
	}
	return planReport(s, p, o)
}

func planReport(s *snapshot.Snapshot, p PlanOptions, o Options) (report.Report, error) {
	gaps := &gap.Log{}
	o.Shrink.Since, o.Shrink.Until = cmp.Or(o.Shrink.Since, p.Since), cmp.Or(o.Shrink.Until, p.Until)
	c := o.removal(s, gaps)
	pools := slices.Concat(c.NodePools(), c.NodeGroups())
	switch err := c.NodePoolsError(); {
	case len(pools) > 0:
	case err != nil:
		return report.Report{}, unread(s, err)
	default:
		return report.Report{}, errors.New("the cluster has no Karpenter NodePool and no Cluster Autoscaler node group")
	}
	asked := p.NodePools
	p.NodePools = nil
	for _, name := range asked {
		named := c.planned(name)
		if p.NodePools = append(p.NodePools, named...); len(named) == 0 {
			return report.Report{}, &facts.NotFoundError{What: "nodepools.karpenter.sh", Name: name, In: "what was read", Known: pools}
		}
	}
	made, err := plan.Make(c.Cluster, c.rulesOf, p)
	if err != nil {
		return report.Report{}, err
	}
	for _, name := range pools {
		if (len(asked) == 0 || slices.Contains(p.NodePools, name)) && scaledown.Churns(c.Cluster, name) {
			made.Turnover = append(made.Turnover, scaledown.TurnoverOf(c.Cluster, name).Turnover)
		}
	}
	var versions report.Versions
	if len(c.NodePools()) > 0 {
		versions = report.Versions{Karpenter: c.Version(), Replay: c.RulesName()}
	}
	return withFailedReads(s, report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PlanReport,
		Metadata:   report.Metadata{Name: strings.Join(asked, ",")},
		ObservedAt: metav1.NewTime(moment(s, o)),
		Versions:   versions,
		Findings:   []report.Finding{},
		Plan:       made,
		Gaps:       gaps.List(),
		PriceFile:  scaledown.PriceFileFor(c.Cluster, made.Now),
	}), nil
}

// planned are the NodePools or node groups of a plan that a name stands for.
func (r *Removal) planned(name string) (names []string) {
	if slices.Contains(r.NodePools(), name) || slices.Contains(r.NodeGroups(), name) {
		return []string{name}
	}
	for _, g := range scaledown.GroupsNamed(r.Cluster, name) {
		if simulated := scaledown.GroupsOf(r.Cluster).Of(g); simulated != nil {
			names = append(names, simulated.Name)
		}
	}
	return names
}
