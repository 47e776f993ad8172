package diagnose

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// noteNotFound makes a scan incomplete if no object has a name, the owner or the namespace that it was asked about. Otherwise a typing
// error would pass a gate.
func (s *scanner) noteNotFound() {
	if _, err := s.snap.Pods(); err != nil && s.out.Manifests == 0 && s.scope.Pods != nil {
		return // the scan already says that it read no pods
	}
	census, _ := storedCensus(s.snap)
	if s.lacksNamespace(census) {
		s.out.NotFound = []string{"namespace " + s.scope.Pods.Namespace}
	} else {
		for _, sought := range s.scope.Sought {
			if !s.mayExistUnstored(sought, census) && !s.hasObject(sought) {
				s.out.NotFound = append(s.out.NotFound, sought.String())
			}
		}
	}
	for _, name := range s.out.NotFound {
		s.invalid = append(s.invalid, report.FailedRead{Request: "find " + name, Reason: report.FailureNotFound, Error: "no object matches"})
	}
}

// lacksNamespace reports whether the input has nothing of the selected namespace. A scan of just that namespace has seen that it exists.
func (s *scanner) lacksNamespace(census *workload.Census) bool {
	if s.scope.Pods == nil || s.scope.Pods.Namespace == "" || s.out.Pods.Total+s.out.Manifests+len(s.out.Rows) > 0 {
		return false
	}
	namespace := s.scope.Pods.Namespace
	if census != nil && (census.Of == s.scope.Pods.String() || census.Namespaces[namespace] > 0) {
		return false
	}
	return !s.hasObject(workload.Sought{Owner: namespace})
}

// mayExistUnstored reports whether an object may be among those that the snapshot leaves out. A saved scan has few of the healthy pods.
func (s *scanner) mayExistUnstored(sought workload.Sought, census *workload.Census) bool {
	if census == nil {
		_, err := s.snap.Pods()
		return err != nil && s.scope.Pods == nil && sought.Kind != "Node"
	}
	if isNamespace := sought.Owner != "" && sought.OwnerLabel == ""; isNamespace && census.Namespaces != nil {
		return census.Namespaces[sought.Owner] > 0
	}
	for namespace := range census.Namespaces {
		isSelected := s.scope.Pods == nil || s.scope.Pods.HasNamespace(namespace)
		if isSelected && (namespace == sought.Owner || census.Names.Has(namespace, sought)) {
			return true
		}
	}
	return census.Names == nil || census.Names.Has("", sought)
}

// hasObject reports whether a row, or an object of the snapshot in the selected namespaces, has a name or owner.
func (s *scanner) hasObject(sought workload.Sought) bool {
	isSelected := func(namespace string) bool {
		return s.scope.Pods == nil || namespace == "" || s.scope.Pods.HasNamespace(namespace)
	}
	for _, kind := range append(workload.Kinds(), workload.CronJob) {
		for stored := range facts.WorkloadsOfKind(s.snap, kind) {
			template := stored.Template.ObjectMeta
			template.Namespace = stored.Namespace
			if isSelected(stored.Namespace) && (sought.Matches(kind.Kind, stored.Meta) || sought.Matches("", &template)) {
				return true
			}
		}
	}
	pods, _ := s.snap.Pods()
	nodes, _ := s.snap.Nodes()
	budgets, _ := s.snap.PodDisruptionBudgets()
	return scan.HasRowFor(&s.out, sought) ||
		slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return isSelected(pod.Namespace) && sought.MatchesPod(&pod.ObjectMeta) }) ||
		slices.ContainsFunc(nodes, func(node corev1.Node) bool { return sought.Matches("Node", &node.ObjectMeta) }) ||
		slices.ContainsFunc(budgets, func(budget policyv1.PodDisruptionBudget) bool {
			return isSelected(budget.Namespace) && sought.Matches(scan.PDBKind, &budget.ObjectMeta)
		})
}
