package diagnose

import (
	"bytes"
	"cmp"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/pullrequest"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/autoscaler"
	karpenterrules "github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/proposed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file gives package pullrequest the rules that plan -f runs without and with a change.

// BudgetSource says how a NodePool of [RemovalOptions] was read from a file.
type BudgetSource = scaledown.PoolSource

// planFiles returns a report on what applying the files of plan -f would change.
func planFiles(s *snapshot.Snapshot, p PlanOptions, o Options) (report.Report, error) {
	state := o.scaleDownState(s, &gap.Log{})
	result, err := pullrequest.Check(pullrequest.Question{
		Cluster: state.Cluster, Request: p.Files, Options: p, KarpenterVersion: o.Shrink.KarpenterVersion,
		Rules: pullrequest.Rules{
			Spec:      func(pod *corev1.Pod) []report.Finding { return specFindings(s, pod, o) },
			Manifests: func(files []revision.Manifest) []report.Finding { return manifestFindings(files, o) },
			Rollout:   func(rollout *pullrequest.Rollout) []check.Finding { return check.Apply(proposed.RolloutRules, rollout) },
			Pool:      func(pool *pullrequest.PoolForecast) []check.Finding { return check.Apply(proposed.PoolRules, pool) },
			Blockers:  blockerFinder,
			Settings: func(cluster *scaledown.Cluster, pools []karpenter.NodePool) (map[string][]report.Finding, error) {
				return poolFindings(s, cluster, pools, o)
			},
		},
	})
	if err != nil {
		return report.Report{}, err
	}
	r := state.explainer.PlanReport(result.Plan, nil)
	r.Findings = append(r.Findings, result.Findings...)
	if result.ReadsCluster {
		r = withFailedReads(s, r)
	}
	pullrequest.Conclude(&r)
	return r, nil
}

// specFindings returns the problems of a pod by the rules that need only its spec.
func specFindings(s *snapshot.Snapshot, pod *corev1.Pod, o Options) []report.Finding {
	unscheduled := &corev1.Pod{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}
	unscheduled.Spec.NodeName = ""
	found := check.Apply(specRules, facts.NewPod(facts.NewNode(s, "", o.At), unscheduled))
	found, _ = questionOf(s, found).Answer()
	problems := slices.DeleteFunc(check.Output(found), isInfo)
	for i, problem := range problems {
		problems[i].ShortFix = cmp.Or(newValuesText(problem), problem.ShortFix)
	}
	return problems
}

// manifestFindings returns the mistakes that get a row in a scan of the files.
func manifestFindings(files []revision.Manifest, o Options) (mistakes []report.Finding) {
	builder := snapshot.NewBuilder()
	for i := range files {
		file := &files[i]
		if file.Role() == revision.Ignored && file.Kind != "ConfigMap" {
			continue
		}
		builder.InFolder(cmp.Or(file.Overlay, filepath.Dir(file.File)))
		// The comparison reports an object that is invalid, or has a variable.
		_, _ = builder.AddObjects(bytes.NewReader(file.JSON), cmp.Or(file.Overlay, file.File), "")
	}
	builder.Gap(snapshot.Gap{Path: "cluster", Reason: snapshot.ReasonNotCollected}) // only then does a snapshot have templates
	s, err := builder.Build(snapshot.Manifest{})
	if err != nil {
		return nil
	}
	everything := scan.Context{At: o.At, OwnerOf: func(report.Subject) string { return "" }, Allows: func(string) bool { return true }}
	pods, _ := manifestPods(s)
	for _, pod := range pods {
		r := judgeManifest(pod.snap, pod.Pod, o, false)
		for _, row := range scan.Rank([]scan.Judged{{Report: r, Of: manifestSubject(pod.Pod)}}, everything, &report.Scan{}) {
			if row.Code == report.HPALacksRequest { // the forecast of the replicas has it, and knows the cluster's LimitRanges
				continue
			}
			row.ShortFix = cmp.Or(newValuesText(row), row.ShortFix)
			mistakes = append(mistakes, row)
		}
	}
	return mistakes
}

// newValuesText returns the first fix of a finding as the values to write in the manifest, or "" if it has none.
func newValuesText(f report.Finding) string {
	if len(f.Remedies) == 0 || len(f.Remedies[0].Changes) == 0 {
		return ""
	}
	var values []string
	for _, changed := range f.Remedies[0].Changes {
		values = append(values, changed.Field+" to "+changed.New)
	}
	return "set " + check.Join(values)
}

// blockerFinder returns a function that lists the lasting scale-down blockers that the pods of a named node cause, for either autoscaler.
func blockerFinder(cluster *scaledown.Cluster) func(node string) []report.Finding {
	karpenterCluster := karpenterrules.Of(cluster)
	autoscalerCluster := autoscaler.Cluster{Cluster: cluster}
	return func(name string) []report.Finding {
		node := cluster.NodeNamed(name)
		found := karpenterCluster.Find(node)
		if groupNode := autoscalerCluster.NodeOf(node); groupNode != nil {
			found = append(found, groupNode.Find()...)
		}
		return check.Output(slices.DeleteFunc(found, func(f check.Finding) bool {
			return !f.Code.Has(report.BlocksEviction|report.CoversAllPods) || f.Passing
		}))
	}
}

// poolFindings returns the problems in each NodePool's budgets, disruption settings and limits, by pool name. Budgets are checked as they
// are written, so that the result does not depend on the hour.
func poolFindings(s *snapshot.Snapshot, cluster *scaledown.Cluster, pools []karpenter.NodePool, o Options) (map[string][]report.Finding, error) {
	o.Shrink.NodePools = pools
	o.Shrink.Budgets.ExpectsDrift = true
	o.Removal = ReadRemoval(s, o)
	findings := map[string][]report.Finding{}
	settings := karpenterrules.Of(cluster)
	for _, pool := range pools {
		r, err := Budgets(s, pool.Name, o)
		if err != nil {
			return nil, err
		}
		budgetFindings := slices.DeleteFunc(r.Findings, func(f report.Finding) bool {
			transient := f.Code.Has(report.PoolWide) && !f.Code.Has(report.Budgeted)
			return isInfo(f) || transient
		})
		settingFindings := slices.DeleteFunc(settings.Settings(pool.Name), func(f check.Finding) bool { return !f.Code.Has(report.Blocker | report.Forecast) })
		findings[pool.Name] = append(budgetFindings, check.Output(settingFindings)...)
	}
	return findings, nil
}

func isInfo(f report.Finding) bool { return f.Severity == report.Info }
