package pullrequest

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/pullrequest/diff"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/nodepoolfile"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// PoolForecast is what the forecast shows of a NodePool that the change edits or drifts.
type PoolForecast struct {
	Name string
	// LosesInstanceTypes is set if its requirements exclude every known instance type only with the change.
	LosesInstanceTypes bool
	// Unreplaced counts the drifted nodes for whose pods there is no other node.
	Unreplaced int
}

// addFinding reports a new finding about an object in the manifests. It drops the fixes, because their commands would edit the cluster and
// not the files.
func (a *assessment) addFinding(found report.Finding, subject report.Subject, title, headline string) {
	finding := report.NewFinding(found.Code, found.Confidence, subject, found.Summary, found.Because...)
	finding.Severity = found.Severity
	finding.Reason = found.Reason
	finding.Key = found.Key
	a.findings = append(a.findings, finding)
	severity := report.Warning
	if found.Severity == report.Info {
		severity = report.Info
	}
	a.addConsequence(report.PlanConsequence{Kind: report.ConsequenceFinding, Code: found.Code, Severity: severity, Title: cmp.Or(title, "New problem"), Headline: headline,
		Cause: found.Summary, Fix: check.Capitalize(cmp.Or(found.ShortFix, found.Code.Fix()))})
}

// addTitledFinding reports a new finding about subject, with the finding's own title and headline.
func (a *assessment) addTitledFinding(subject report.Subject, found report.Finding) {
	name := objectref.Object{Kind: subject.Kind, Namespace: subject.Namespace, Name: subject.Name}
	a.addFinding(found, subject, found.Title, name.String()+": "+cmp.Or(found.Headline, check.Headline(found.Summary)))
}

// checkRollouts runs the pod rules on the new pod of each changed workload, and reports the findings that the old pod does not have.
func (a *assessment) checkRollouts(rollouts []*Rollout) {
	container := func(finding report.Finding) []string { return []string{finding.Subject.Container} }
	for _, rollout := range rollouts {
		if rollout.After == nil || deepEqual(rollout.Before, rollout.After) {
			continue
		}
		found := a.Rules.Spec(rollout.After)
		if len(found) > 0 && rollout.Before != nil {
			found = addedFindings(a.Rules.Spec(rollout.Before), found, container)
		}
		for _, finding := range append(check.Output(a.Rules.Rollout(rollout)), found...) {
			a.addTitledFinding(rollout.Subject(finding.Subject.Container), finding)
		}
		a.checkUsageWasRead(rollout)
		a.checkRenamedContainers(rollout)
	}
}

// checkManifests reports what a scan finds only in the files after the change, unless the simulation has found it too. That covers the
// objects that configure a workload which is itself unchanged.
func (a *assessment) checkManifests(before, after []revision.Manifest) {
	found := a.Rules.Manifests(after)
	if len(found) == 0 {
		return
	}
	subject := func(finding report.Finding) []string { return []string{fmt.Sprint(finding.Subject)} }
	simulated := slices.Clone(a.findings)
	for _, finding := range addedFindings(a.Rules.Manifests(before), found, subject) {
		isReported := slices.ContainsFunc(simulated, func(other report.Finding) bool {
			sameNamespace := finding.Subject.Namespace == "" || finding.Subject.Namespace == other.Subject.Namespace
			return other.Code == finding.Code && other.Subject.Name == finding.Subject.Name && sameNamespace
		})
		if !isReported {
			a.addTitledFinding(finding.Subject, finding)
		}
	}
}

// checkUsageWasRead adds a gap for a lower memory limit that no rule could compare with usage.
func (a *assessment) checkUsageWasRead(rollout *Rollout) {
	if rollout.PeakUsage == nil {
		return
	}
	for _, container := range facts.ContainersOf(rollout.After) {
		if _, measured := rollout.PeakUsage(container.Name, corev1.ResourceMemory); measured || container.RunsToCompletion() {
			continue
		}
		if rollout.LowersLimit(container.Name, corev1.ResourceMemory) {
			a.addUnchecked(rollout.String(), fmt.Sprintf("container %s gets a lower limits.memory of %s, and its usage was not read (list pods.metrics.k8s.io, or --since)",
				container.Name, container.Resources.Limits.Memory()))
		}
	}
}

// checkRenamedContainers adds a gap for a new container whose memory limit is below the usage of a removed one. The files do not say
// whether both run the same program.
func (a *assessment) checkRenamedContainers(rollout *Rollout) {
	if rollout.PeakUsage == nil {
		return
	}
	for _, removed := range containersOnlyIn(rollout.Before, rollout.After) {
		used, measured := rollout.PeakUsage(removed.Name, corev1.ResourceMemory)
		for _, added := range containersOnlyIn(rollout.After, rollout.Before) {
			limit := added.Resources.Limits.Memory()
			if measured && !limit.IsZero() && limit.AsApproximateFloat64() < used {
				a.addUnchecked(rollout.String(), fmt.Sprintf("container %s may replace %s, which used more than the new limits.memory of %s", added.Name, removed.Name, limit))
			}
		}
	}
}

// containersOnlyIn returns the long-running containers of a pod that another pod lacks.
func containersOnlyIn(pod, other *corev1.Pod) (only []facts.Container) {
	for _, container := range facts.ContainersOf(pod) {
		if !container.RunsToCompletion() && facts.ContainerIn(&other.Spec, container.Name) == nil {
			only = append(only, container)
		}
	}
	return only
}

// checkPools runs the NodePool rules on the added and changed NodePools, and reports the findings that the change introduces.
func (a *assessment) checkPools(outlook *plan.Outlook, edits []edit[karpenter.NodePool]) error {
	var oldPools, newPools []karpenter.NodePool
	for _, change := range edits {
		if change.next == nil {
			continue
		}
		a.checkPoolForecast(outlook, change.Name)
		old := a.poolBefore(change.Change)
		switch {
		case old == nil:
			newPools = append(newPools, *change.next)
		case !reflect.DeepEqual(old.Disruption(), change.next.Disruption()) || !deepEqual(old.Spec.Limits, change.next.Spec.Limits):
			oldPools = append(oldPools, withForecastResources(*old, outlook.Before))
			newPools = append(newPools, withForecastResources(*change.next, outlook.After))
		}
	}
	before, beforeErr := a.settingFindings(a.before, oldPools)
	after, afterErr := a.settingFindings(a.after, newPools)
	for _, pool := range newPools {
		a.noteExpiryInFreeze(&pool)
		for _, finding := range addedFindings(before[pool.Name], after[pool.Name], reasonsInKey) {
			a.addTitledFinding(finding.Subject, finding)
		}
	}
	return cmp.Or(beforeErr, afterErr)
}

// poolBefore returns the cluster's NodePool that a change edits, or nil. Its budgets get the same defaults as those after the change, so
// that an old mistake does not look new if the cluster's version is unknown.
func (a *assessment) poolBefore(change diff.Change) *karpenter.NodePool {
	stored := a.before.Cluster.Pools[change.Name]
	if stored == nil || change.PoolRules.ReasonsDefault == a.Cluster.Release.Rules.ReasonsDefault {
		return stored
	}
	pool, err := nodepoolfile.Defaulted(revision.Encode(change.Before), change.PoolRules)
	if err != nil {
		return stored
	}
	return &pool
}

// checkPoolForecast reports the problems that the forecast shows for a NodePool, such as drifted nodes that cannot be replaced. It does
// nothing if the forecast is incomplete.
func (a *assessment) checkPoolForecast(outlook *plan.Outlook, pool string) {
	if !outlook.After.Complete() {
		return
	}
	forecast := &PoolForecast{Name: pool, LosesInstanceTypes: outlook.After.LacksInstanceTypes(pool) && !outlook.Before.LacksInstanceTypes(pool)}
	for _, drift := range a.result.Drift {
		if drift.NodePool == pool && len(outlook.After.Doubts) == 0 {
			forecast.Unreplaced = outlook.After.Irreplaceable(drift.Nodes)
		}
	}
	forecast.Unreplaced = max(forecast.Unreplaced, a.countStrandedNodes(pool))
	for _, finding := range check.Output(a.Rules.Pool(forecast)) {
		a.addTitledFinding(finding.Subject, finding)
	}
}

// withForecastResources returns the NodePool with status.resources set to its usage at the end of the forecast, if that is complete.
func withForecastResources(pool karpenter.NodePool, forecast *scaledown.Settlement) karpenter.NodePool {
	if forecast.Complete() {
		pool.Status.Resources = forecast.Used(pool.Name)
	}
	return pool
}

// settingFindings puts the NodePools into a copy of the overlay, and returns the findings about their settings and budgets, by NodePool
// name.
func (a *assessment) settingFindings(overlay scaledown.Overlay, pools []karpenter.NodePool) (map[string][]report.Finding, error) {
	if len(pools) == 0 {
		return nil, nil
	}
	overlay.Cluster.Pools = maps.Clone(overlay.Cluster.Pools)
	for i := range pools {
		overlay.Cluster.Pools[pools[i].Name] = &pools[i]
	}
	return a.Rules.Settings(a.Cluster.With(overlay), pools)
}

// reasonsInKey returns the disruption reasons or resources that a finding's key lists. For a key that is a field path it returns one empty
// reason, because the budget index in the path may differ before and after a change.
func reasonsInKey(finding report.Finding) []string {
	if strings.HasPrefix(finding.Key, "spec.") {
		return []string{""}
	}
	return strings.Split(finding.Key, ",")
}

// addedFindings returns the findings in after that are new, or occur more often than in before. Findings are compared by code, reason and
// the keys that keysOf returns.
func addedFindings(before, after []report.Finding, keysOf func(report.Finding) []string) []report.Finding {
	type cause struct {
		code   report.Code
		reason report.Reason
		key    string
	}
	unmatched := map[cause]int{}
	for _, finding := range before {
		for _, key := range keysOf(finding) {
			unmatched[cause{finding.Code, finding.Reason, key}]++
		}
	}
	return slices.DeleteFunc(after, func(finding report.Finding) bool {
		// Each key uses up one occurrence in before. The finding is new if any key has none left.
		isOld := true
		for _, key := range keysOf(finding) {
			c := cause{finding.Code, finding.Reason, key}
			if unmatched[c] <= 0 {
				isOld = false
			}
			unmatched[c]--
		}
		return isOld
	})
}
