package diff

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// placement is where in the cluster a manifest belongs.
type placement struct {
	namespace string
	// assumed is set if neither the file nor -n has the namespace.
	assumed bool
	// unknown says why the cluster's object cannot be identified.
	unknown string
}

// namespaces finds the namespaces of manifests that have none, because Argo CD, Flux or a script supplies it.
type namespaces struct {
	request *revision.Request
	cluster *storedObjects
	// withoutNamespace has the manifests without a namespace, by directory.
	withoutNamespace map[string][]*revision.Manifest
	// byDirectory caches the results of directoryNamespace.
	byDirectory map[string]string
	// podsByLabel is built when a PodDisruptionBudget needs it.
	podsByLabel map[[2]string][]*corev1.Pod
	// assumed has the objects whose namespace was assumed and affects the verdict, by that namespace.
	assumed map[string][]string
}

func newNamespaces(request *revision.Request, cluster *storedObjects, pairs []revision.Pair) *namespaces {
	n := &namespaces{request: request, cluster: cluster, withoutNamespace: map[string][]*revision.Manifest{}, byDirectory: map[string]string{}, assumed: map[string][]string{}}
	for _, pair := range pairs {
		if manifest := pair.Latest(); manifest.Namespace == "" && !revision.IsClusterScoped(manifest.Kind) {
			n.withoutNamespace[directoryOf(manifest)] = append(n.withoutNamespace[directoryOf(manifest)], manifest)
		}
	}
	return n
}

func directoryOf(manifest *revision.Manifest) string {
	return cmp.Or(manifest.Overlay, filepath.Dir(manifest.File))
}

// resolve returns the namespace of a pair's object. If neither the file nor -n sets one, it uses that of the cluster's only object with
// this kind and name. A new object gets the namespace of its target, or else that of the other manifests in its directory.
func (n *namespaces) resolve(pair revision.Pair) placement {
	manifest := cmp.Or(pair.Base, pair.Head)
	isVariable := revision.IsUnknown(manifest.Namespace)
	switch {
	case revision.IsUnknown(manifest.Name):
		return placement{namespace: manifest.Namespace, unknown: "a variable or expression sets its name; pass the rendered files"}
	case revision.IsClusterScoped(manifest.Kind):
		return placement{}
	case manifest.Namespace != "" && !isVariable:
		return placement{namespace: manifest.Namespace}
	case n.request.Namespace != "" && !isVariable:
		return placement{namespace: n.request.Namespace}
	}
	candidates := n.candidateNamespaces(pair)
	switch {
	case len(candidates) == 1:
		return placement{namespace: candidates[0], assumed: true}
	case isVariable:
		return placement{unknown: "a variable or expression sets its namespace; pass the rendered files"}
	case len(candidates) > 1:
		return placement{unknown: "its file has no namespace, and it could be in " + check.JoinFirstFew(candidates) + "; pass -n"}
	}
	return placement{namespace: cmp.Or(n.request.DefaultNamespace, metav1.NamespaceDefault), assumed: true}
}

// candidateNamespaces returns the namespaces in which a pair's object could be. These are the ones that have an object of its kind and
// name. For a new object, it is the namespace of its target if that is unique, or else that of the other manifests in its directory.
func (n *namespaces) candidateNamespaces(pair revision.Pair) []string {
	manifest := cmp.Or(pair.Base, pair.Head)
	if existing := n.withSameName(manifest); len(existing) > 0 {
		return existing
	}
	ofTarget := n.targetNamespaces(manifest)
	if ofDirectory := n.directoryNamespace(pair.Latest()); len(ofTarget) != 1 && ofDirectory != "" {
		return []string{ofDirectory}
	}
	return ofTarget
}

// withSameName returns the namespaces that have an object of the manifest's kind and name. A workload must have the same selector too.
func (n *namespaces) withSameName(manifest *revision.Manifest) (found []string) {
	named := n.cluster.listOf(manifest.Ref()).byName[manifest.Name]
	if len(named) == 0 {
		return nil
	}
	selector := revision.MapAt(manifest.Fields(), "spec", "selector")
	mustMatch := hasTemplate(manifest.Kind) && selector != nil
	for _, namespace := range slices.Sorted(maps.Keys(named)) {
		stored := revision.MapAt(revision.Decode(named[namespace]), "spec", "selector")
		if !mustMatch || len(revision.Compare(stored, revision.FillUnknown(selector, stored))) == 0 {
			found = append(found, namespace)
		}
	}
	return found
}

// targetNamespaces returns the namespaces that have the workload of an HPA, or the pods of a PodDisruptionBudget.
func (n *namespaces) targetNamespaces(manifest *revision.Manifest) []string {
	var object struct {
		Spec struct {
			ScaleTargetRef struct{ Kind, Name string }
			Selector       metav1.LabelSelector
		}
	}
	if json.Unmarshal(manifest.JSON, &object) != nil {
		return nil
	}
	switch manifest.Kind {
	case "HorizontalPodAutoscaler":
		target := objectref.Object{APIVersion: "apps/v1", Kind: object.Spec.ScaleTargetRef.Kind}
		return slices.Sorted(maps.Keys(n.cluster.listOf(target).byName[object.Spec.ScaleTargetRef.Name]))
	case "PodDisruptionBudget":
		return n.selectedPodNamespaces(&object.Spec.Selector)
	}
	return nil
}

// selectedPodNamespaces returns the sorted namespaces of the pods that match a selector. It returns nil if the selector is invalid or has
// no matchLabels.
func (n *namespaces) selectedPodNamespaces(labelSelector *metav1.LabelSelector) []string {
	selector, err := metav1.LabelSelectorAsSelector(labelSelector)
	if err != nil || len(labelSelector.MatchLabels) == 0 {
		return nil
	}

	found := map[string]bool{}
	// A matching pod has all the labels, so any one of them narrows the search.
	anyKey := slices.Max(slices.Collect(maps.Keys(labelSelector.MatchLabels)))
	for _, pod := range n.podsWithLabel(anyKey, labelSelector.MatchLabels[anyKey]) {
		if selector.Matches(labels.Set(pod.Labels)) {
			found[pod.Namespace] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// podsWithLabel returns the cluster's pods that have a label. It builds an index on its first call.
func (n *namespaces) podsWithLabel(labelKey, labelValue string) []*corev1.Pod {
	if n.podsByLabel == nil {
		n.podsByLabel = map[[2]string][]*corev1.Pod{}
		pods, _ := n.cluster.snap.Pods()
		for i := range pods {
			for key, value := range pods[i].Labels {
				n.podsByLabel[[2]string{key, value}] = append(n.podsByLabel[[2]string{key, value}], &pods[i])
			}
		}
	}
	return n.podsByLabel[[2]string{labelKey, labelValue}]
}

// directoryNamespace returns the namespace in which the cluster has the objects of a manifest's directory. It returns "" unless there is
// exactly one.
func (n *namespaces) directoryNamespace(manifest *revision.Manifest) string {
	directory := directoryOf(manifest)
	if namespace, known := n.byDirectory[directory]; known {
		return namespace
	}
	found := map[string]bool{}
	for _, neighbour := range n.withoutNamespace[directory] {
		if candidates := n.withSameName(neighbour); len(candidates) == 1 {
			found[candidates[0]] = true
		}
	}
	n.byDirectory[directory] = ""
	if len(found) == 1 {
		n.byDirectory[directory] = slices.Collect(maps.Keys(found))[0]
	}
	return n.byDirectory[directory]
}

// recordAssumption records the object for a note in the report if its namespace was assumed.
func (n *namespaces) recordAssumption(object objectref.Object, place placement) {
	if place.assumed {
		n.assumed[place.namespace] = append(n.assumed[place.namespace], object.Kind+" "+object.Name)
	}
}

// notes returns a note for each assumed namespace, with the objects that it was assumed for.
func (n *namespaces) notes() (notes []string) {
	for _, namespace := range slices.Sorted(maps.Keys(n.assumed)) {
		notes = append(notes, fmt.Sprintf("Namespace %s is assumed for %s; -n sets another.", namespace, check.JoinFirstFew(n.assumed[namespace])))
	}
	return notes
}
