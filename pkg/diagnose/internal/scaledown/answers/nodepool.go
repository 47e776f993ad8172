package answers

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

// PoolNames returns the sorted names of all NodePools, followed by those of Cluster Autoscaler's node groups. If there are none, the
// error gives the reason when one is known.
func (c *Cluster) PoolNames() ([]string, error) {
	names := slices.Concat(c.NodePools(), c.PoolsKnownByEvents(), c.NodeGroups())
	if len(names) > 0 {
		return names, nil
	}
	if note := c.AutoscalerNote(); note != "" {
		return nil, errors.New("no Karpenter NodePools were found; " + note)
	}
	if err := c.NodePoolsError(); err != nil {
		return nil, noNodePoolsError(c.Snap, err)
	}
	return nil, nil
}

// PoolsKnownByEvents returns the NodePools of which the input has only events about their budgets.
func (c *Cluster) PoolsKnownByEvents() []string { return c.karpenter.PoolsKnownByEvents() }

// PoolQuestion asks about one NodePool or node group.
type PoolQuestion struct {
	check.Question
	cluster  *Cluster
	kind     report.Kind
	name     string
	versions report.Versions
	pool     scaledown.PoolFindings
}

// AskPool runs the rules on the named NodePool, or else on the node group of that name, and returns a PoolQuestion that builds the report.
// kind is report.NodePoolReport or report.BudgetReport.
func (c *Cluster) AskPool(kind report.Kind, name string) (*PoolQuestion, error) {
	diagnosePool := c.DiagnoseNodePool
	diagnoseGroup := c.DiagnoseNodeGroup
	if kind == report.BudgetReport {
		diagnosePool = c.DiagnoseBudgets
		diagnoseGroup = c.DiagnoseGroupLimits
	}
	q := &PoolQuestion{cluster: c, kind: kind, name: name, versions: report.Versions{Karpenter: c.Version(), Replay: c.RulesName()}}
	if reported, found := c.karpenter.BudgetFromEvents(name); found {
		q.Run = func() []check.Finding { return []check.Finding{reported} }
		q.CheckFixes = func([]check.Finding) {} // its advice only reads
		return q, nil
	}
	var ok bool
	q.pool, ok = diagnosePool(name)
	if !ok {
		q.versions = report.Versions{Replay: autoscaler.Rules}
		q.pool, ok = diagnoseGroup(name)
		if !ok {
			return nil, c.poolNotFoundError(name)
		}
	}
	if kind == report.NodePoolReport && c.Stated(name) && scaledown.HasOnlyPools(c.Cluster) {
		kind = report.BudgetReport
		q.pool = c.asBudgetsOfFile(name, q.pool)
	}
	q.Question = c.poolQuestion(kind, name, q.pool)
	return q, nil
}

// poolNotFoundError returns the error for a name that matches no NodePool or node group, with the known names or why there are none.
func (c *Cluster) poolNotFoundError(name string) error {
	groups := c.NodeGroups()
	if err := c.NodePoolsError(); err != nil && len(groups) == 0 {
		if note := c.AutoscalerNote(); note != "" {
			return fmt.Errorf("%w; %s", noNodePoolsError(c.Snap, err), note)
		}
		return noNodePoolsError(c.Snap, err)
	}
	what := "nodepools.karpenter.sh"
	if len(groups) > 0 {
		what = "NodePool or node group"
	}
	return &facts.NotFoundError{What: what, Name: name, In: "the collected data", Known: append(c.NodePools(), groups...)}
}

// Report builds the pool's report from the findings and the answer.
func (q *PoolQuestion) Report(findings []check.Finding, answer *report.Answer) report.Report {
	c := q.cluster
	pool := q.pool
	var prices string
	if pool.Summary != nil {
		prices = scaledown.PriceFileIfNeeded(c.Cluster, pool.Summary.Now)
	}
	return report.Report{
		APIVersion: report.APIVersion,
		Kind:       q.kind,
		Metadata:   report.Metadata{Name: q.name, UID: pool.UID},
		ObservedAt: metav1.NewTime(c.At),
		Versions:   q.versions,
		Answer:     answer,
		Findings:   check.Output(findings),
		Budgets:    pool.Budgets,
		Timeline:   pool.Timeline,
		Calendar:   pool.Calendar,
		Zone:       timeZoneOf(c.Zone, pool),
		Capacity:   pool.Capacity,
		Pool:       pool.Summary,
		Gaps:       c.Gaps.List(),
		PriceFile:  prices,
	}
}

// noNodePoolsError turns the error from reading NodePools into one that tells the user why there are none.
func noNodePoolsError(s *snapshot.Snapshot, err error) error {
	if gap := s.Partial("cluster/nodepools.karpenter.sh.json"); gap != nil && errors.Is(err, fs.ErrNotExist) {
		const absent = "there are no NodePools: the API server serves no nodepools.karpenter.sh in version v1, so Karpenter is not installed, or older than 1.0"
		switch _, err := s.File(scaledown.StatusFile); {
		case errors.Is(err, fs.ErrNotExist):
			return errors.New(absent + "; Cluster Autoscaler's status ConfigMap was not found either")
		case err != nil && snapshot.Reason(err) == snapshot.ReasonForbidden:
			return fmt.Errorf("%s; node groups: %w", absent, err)
		}
		return errors.New(absent)
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, snapshot.ErrNotCollected) {
		return topic.Unsaved("the input has no NodePools, and no ConfigMap cluster-autoscaler-status with Cluster Autoscaler's node groups")
	}
	return fmt.Errorf("NodePools: %w", err)
}
