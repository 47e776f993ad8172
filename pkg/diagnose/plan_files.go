package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/autoscaler"
	karpenterrules "github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file adds to the simulation of plan -f the findings that appear only after the change.

// PlanObject is an object of [PlanFiles] that is compared with the cluster's, but not simulated.
type PlanObject = plan.Object

// BudgetSource says how a NodePool of [RemovalOptions] was read from a file.
type BudgetSource = scaledown.PoolSource

// planFiles simulates applying the manifests of plan -f, and adds the findings that appear only after the change.
func planFiles(s *snapshot.Snapshot, p PlanOptions, o Options) (report.Report, error) {
	var change *plan.Change
	p.Files, change = plan.TrackChange(p.Files)
	r, err := planReport(s, p, o)
	if err != nil || r.Plan.Applied == nil {
		return r, err
	}
	addedForPools, err := addedPoolFindings(s, change, p.Files.NodePools, o)
	if err != nil {
		return r, err
	}
	r.Findings = append(r.Findings, slices.Concat(addedTemplateFindings(s, change, o), addedBlockers(change), addedForPools)...)
	var warnings report.Cautions
	for _, f := range r.Findings {
		kind := report.CautionSideEffect
		r.Plan.Severity = cmp.Or(r.Plan.Severity, report.Info)
		if f.Severity != report.Info {
			kind = report.CautionAvailability
			r.Plan.Severity = report.Warning
		}
		warnings = warnings.Warn(kind, fmt.Sprintf("%s (%s)", f.Summary, f.Code))
	}
	step := &r.Plan.Steps[0]
	step.Warnings = warnings.And(step.Warnings)
	step.Cautions = step.Warnings.Texts()
	for _, u := range r.Plan.Applied.Unchecked {
		r.Incomplete = append(r.Incomplete, report.FailedRead{Request: "check " + u.Object, Reason: report.FailureInsufficient, Error: u.Why})
	}
	return r, nil
}

// addedTemplateFindings returns the problems that a change introduces in pod templates, by the rules that need only a pod's spec.
func addedTemplateFindings(s *snapshot.Snapshot, change *plan.Change, o Options) (out []report.Finding) {
	find := func(pod *corev1.Pod) []report.Finding {
		if pod == nil {
			return nil
		}
		return slices.DeleteFunc(manifestReport(s, pod, o).Findings, isInfo)
	}
	for _, t := range change.Templates() {
		for _, f := range addedFindings(find(t.Before), find(t.After), func(f report.Finding) []string { return []string{f.Subject.Container} }) {
			t.Of.Container = f.Subject.Container
			out = append(out, retargetFinding(f, t.Of, fmt.Sprintf("%s: %s", objectName(t.Of), f.Summary)))
		}
	}
	return out
}

// addedBlockers returns the scale-down blockers that a change introduces. Whether pods fit elsewhere is left to the simulation.
func addedBlockers(change *plan.Change) (out []report.Finding) {
	for probe := range change.Probes {
		before := blockerFinder(probe.Before)
		after := blockerFinder(probe.After)
		for _, node := range slices.Sorted(maps.Keys(probe.Workloads)) {
			subject := probe.Workloads[node]
			for _, f := range addedFindings(before(node), after(node), func(f report.Finding) []string { return []string{f.Key} }) {
				out = append(out, retargetFinding(f, subject, fmt.Sprintf("The nodes of %s would be blocked from scale-down: %s.", objectName(subject), f.Headline)))
			}
		}
	}
	return out
}

// blockerFinder returns a function that lists the lasting scale-down blockers that the pods of a named node cause, for either autoscaler.
func blockerFinder(c *scaledown.Cluster) func(node string) []report.Finding {
	ofKarpenter := karpenterrules.Of(c)
	ofAutoscaler := autoscaler.Cluster{Cluster: c}
	return func(node string) []report.Finding {
		n := c.NodeNamed(node)
		found := ofKarpenter.Find(n)
		if inGroup := ofAutoscaler.NodeOf(n); inGroup != nil {
			found = append(found, inGroup.Find()...)
		}
		return check.Output(slices.DeleteFunc(found, func(f check.Finding) bool {
			return !f.Code.Has(report.BlocksEviction|report.CoversAllPods) || f.Passing
		}))
	}
}

// addedPoolFindings returns the problems that a change introduces in the disruption settings and budgets of NodePools.
func addedPoolFindings(s *snapshot.Snapshot, change *plan.Change, pools []karpenter.NodePool, o Options) (out []report.Finding, err error) {
	before, after := change.Clusters()
	var oldPools, newPools []karpenter.NodePool
	for _, pool := range pools {
		old := before.Karpenter.Pools[pool.Name]
		if old != nil && reflect.DeepEqual(old.Disruption(), pool.Disruption()) {
			continue
		}
		newPools = append(newPools, pool)
		if old != nil {
			oldPools = append(oldPools, *old)
		}
	}
	findingsBefore, errBefore := poolFindings(s, before, oldPools, o)
	findingsAfter, errAfter := poolFindings(s, after, newPools, o)
	for _, pool := range newPools {
		for _, f := range addedFindings(findingsBefore[pool.Name], findingsAfter[pool.Name], reasonsInKey) {
			out = append(out, retargetFinding(f, f.Subject, f.Summary))
		}
	}
	return out, cmp.Or(errBefore, errAfter)
}

// poolFindings returns the problems in each NodePool's budgets and disruption settings, by pool name. Budgets are checked as they are
// written, so that the result does not depend on the hour.
func poolFindings(s *snapshot.Snapshot, c *scaledown.Cluster, pools []karpenter.NodePool, o Options) (map[string][]report.Finding, error) {
	if len(pools) == 0 {
		return nil, nil
	}
	o.Shrink.NodePools = pools
	o.Shrink.Budgets.ExpectsDrift = true
	o.Removal = ReadRemoval(s, o)
	out := map[string][]report.Finding{}
	settings := karpenterrules.Of(c)
	for _, pool := range pools {
		r, err := Budgets(s, pool.Name, o)
		if err != nil {
			return nil, err
		}
		budgetFindings := slices.DeleteFunc(r.Findings, func(f report.Finding) bool {
			transient := f.Code.Has(report.PoolWide) && !f.Code.Has(report.Budgeted)
			return isInfo(f) || transient
		})
		settingFindings := slices.DeleteFunc(settings.Settings(pool.Name), func(f check.Finding) bool { return !f.Code.Has(report.Blocker) })
		out[pool.Name] = append(budgetFindings, check.Output(settingFindings)...)
	}
	return out, nil
}

// reasonsInKey returns the Karpenter disruption reasons that a finding's key lists. For a key that is a field path it returns one empty
// reason, because the budget index in the path may differ before and after a change.
func reasonsInKey(f report.Finding) []string {
	if strings.HasPrefix(f.Key, "spec.") {
		return []string{""}
	}
	return strings.Split(f.Key, ",")
}

func isInfo(f report.Finding) bool { return f.Severity == report.Info }

// addedFindings returns the findings in after that are new, or occur more often than in before.
// Findings are compared by code, reason and the keys that keysOf returns.
func addedFindings(before, after []report.Finding, keysOf func(report.Finding) []string) (out []report.Finding) {
	type cause struct {
		code   report.Code
		reason report.Reason
		what   string
	}
	known := map[cause]int{}
	for _, f := range before {
		for _, what := range keysOf(f) {
			known[cause{f.Code, f.Reason, what}]++
		}
	}
	for _, f := range after {
		isNew := false
		for _, what := range keysOf(f) {
			known[cause{f.Code, f.Reason, what}]--
			isNew = isNew || known[cause{f.Code, f.Reason, what}] < 0
		}
		if isNew {
			out = append(out, f)
		}
	}
	return out
}

// retargetFinding returns a copy of a finding with a new subject and summary, for an object in the files of plan -f.
// It drops the fixes, whose commands would edit the cluster and not the files.
func retargetFinding(f report.Finding, about report.Subject, summary string) report.Finding {
	out := report.NewFinding(f.Code, f.Confidence, about, summary, f.Because...)
	out.Severity = f.Severity
	out.Reason = f.Reason
	out.Key = f.Key
	return out
}

func objectName(s report.Subject) string { return s.Kind + " " + s.Namespace + "/" + s.Name }
