package diagnose

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ownerOf returns the value of the label that --owner-label names, or else the namespace.
func (s *scanner) ownerOf(labels map[string]string, namespace string) string {
	return cmp.Or(labels[s.scope.OwnerLabel], namespace)
}

// ownerOfObject is ownerOf for the object that a row asks to change.
func (s *scanner) ownerOfObject(object report.Subject) string {
	if s.scope.OwnerLabel == "" {
		return object.Namespace
	}
	return cmp.Or(s.ownerLabelOf(object), object.Namespace)
}

// ownerLabelOf returns the owner label of an object, or "". A workload has that of its pods, as in the rows about those.
func (s *scanner) ownerLabelOf(object report.Subject) string {
	switch object.Kind {
	case "Node":
		if node, err := s.snap.NodeNamed(object.Name); err == nil && node != nil {
			return node.Labels[s.scope.OwnerLabel]
		}
		return ""
	case "NodePool":
		if removal := s.options.Removal; removal != nil && removal.Cluster.Karpenter.Pools[object.Name] != nil {
			pool := removal.Cluster.Karpenter.Pools[object.Name]
			return cmp.Or(pool.Labels[s.scope.OwnerLabel], pool.Spec.Template.Metadata.Labels[s.scope.OwnerLabel])
		}
		return ""
	case scan.PDBKind:
		return s.ownerLabelOfPDB(object)
	}
	return s.ownerLabels().byWorkload[object]
}

// ownerLabelOfPDB returns the owner label of a PodDisruptionBudget, or else of the pods that it selects. If those differ, the first value in
// the alphabet is taken, which does not depend on the names of pods.
func (s *scanner) ownerLabelOfPDB(object report.Subject) (owner string) {
	pdb := facts.FindNamed(s.snap.PodDisruptionBudgets, object.Namespace, object.Name)
	if pdb == nil {
		return ""
	}
	selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
	if own := pdb.Labels[s.scope.OwnerLabel]; own != "" || err != nil {
		return own
	}
	for _, pod := range s.ownerLabels().podsByNamespace[object.Namespace] {
		if value := pod.Labels[s.scope.OwnerLabel]; selector.Matches(labels.Set(pod.Labels)) {
			owner = min(cmp.Or(owner, value), value)
		}
	}
	return owner
}

// ownerLabels indexes the pods that have the owner label.
type ownerLabels struct {
	podsByNamespace map[string][]*corev1.Pod
	byWorkload      map[report.Subject]string
}

func (s *scanner) ownerLabels() *ownerLabels {
	if s.owners != nil {
		return s.owners
	}
	s.owners = &ownerLabels{podsByNamespace: map[string][]*corev1.Pod{}, byWorkload: map[report.Subject]string{}}
	pods, _ := s.snap.Pods()
	for i := range pods {
		pod := &pods[i]
		if value := pod.Labels[s.scope.OwnerLabel]; value != "" {
			s.owners.podsByNamespace[pod.Namespace] = append(s.owners.podsByNamespace[pod.Namespace], pod)
			subject := scan.Lasting(scan.SubjectOf(workload.SubjectOf(&pod.ObjectMeta)))
			s.owners.byWorkload[subject] = cmp.Or(s.owners.byWorkload[subject], value)
		}
	}
	return s.owners
}
