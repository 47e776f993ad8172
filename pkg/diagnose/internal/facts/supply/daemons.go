package supply

import (
	"cmp"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// daemonSet is what a DaemonSet puts on a new node.
type daemonSet struct {
	pod *corev1.Pod
	// hasTemplate is set if pod has the template's selector. Otherwise it is the newest pod, which shows nothing about other nodes.
	hasTemplate bool
	// podsByNode has its active pods, also those that wait for room on their node.
	podsByNode map[string]*corev1.Pod
}

type daemonSets []*daemonSet

// podsFor returns the pods of a new node. A DaemonSet whose template was not read counts if it has a pod for the present node like.
func (d daemonSets) podsFor(node *corev1.Node, like string) (pods []*corev1.Pod) {
	for _, set := range d {
		runsThere := set.podsByNode[like] != nil
		if set.hasTemplate {
			runsThere = podfit.IsNodeEligible(set.pod, node)
		}
		if runsThere {
			pods = append(pods, set.pod)
		}
	}
	return pods
}

// DaemonsWaitingFor returns the DaemonSet pods that find no room on a node.
func DaemonsWaitingFor(s *snapshot.Snapshot, node string) (waiting []*corev1.Pod) {
	for _, set := range daemonSetsOf(s) {
		if pod := set.podsByNode[node]; pod != nil && pod.Spec.NodeName == "" {
			waiting = append(waiting, pod)
		}
	}
	return waiting
}

type daemonSetsKey struct{}

func daemonSetsOf(s *snapshot.Snapshot) daemonSets {
	return s.Derived(daemonSetsKey{}, func() daemonSets { return readDaemonSets(s) })
}

func readDaemonSets(s *snapshot.Snapshot) (sets daemonSets) {
	byName := daemonSetsOfPods(s)
	objects, _ := s.DaemonSets() // without them, their pods stand in
	ranges, _ := s.LimitRanges()
	for i := range objects {
		object := &objects[i]
		name := types.NamespacedName{Namespace: object.Namespace, Name: object.Name}
		if object.DeletionTimestamp != nil {
			delete(byName, name)
		} else if len(object.Spec.Template.Spec.Containers) > 0 {
			set := cmp.Or(byName[name], &daemonSet{})
			set.pod = nextPodOf(object, set.pod)
			set.hasTemplate = true
			isElsewhere := func(limits corev1.LimitRange) bool { return limits.Namespace != name.Namespace }
			policy.ApplyDefaults(set.pod, slices.DeleteFunc(slices.Clone(ranges), isElsewhere))
			byName[name] = set
		}
	}
	byNamespaceAndName := func(left, right types.NamespacedName) int { return cmp.Compare(left.String(), right.String()) }
	for _, name := range slices.SortedFunc(maps.Keys(byName), byNamespaceAndName) {
		sets = append(sets, byName[name])
	}
	return sets
}

func daemonSetsOfPods(s *snapshot.Snapshot) map[types.NamespacedName]*daemonSet {
	byName := map[types.NamespacedName]*daemonSet{}
	pods, _ := s.Pods()
	for i := range pods {
		pod := &pods[i]
		name := daemonSetOf(pod)
		if name.Name == "" || !facts.IsActivePod(pod) {
			continue
		}
		if byName[name] == nil {
			byName[name] = &daemonSet{pod: pod, podsByNode: map[string]*corev1.Pod{}}
		}
		set := byName[name]
		set.podsByNode[nodeOfDaemon(pod)] = pod
		if set.pod.CreationTimestamp.Before(&pod.CreationTimestamp) {
			set.pod = pod
		}
	}
	return byName
}

// daemonSetOf returns the zero value for a pod of any other controller.
func daemonSetOf(pod *corev1.Pod) types.NamespacedName {
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == workload.DaemonSet.Kind {
		return types.NamespacedName{Namespace: pod.Namespace, Name: owner.Name}
	}
	return types.NamespacedName{}
}

// nodeOfDaemon returns the node of a DaemonSet's pod. Until the pod is bound, only its affinity names that.
func nodeOfDaemon(pod *corev1.Pod) string {
	for _, term := range nodeSelectorTerms(pod) {
		if len(term.MatchFields) > 0 && len(term.MatchFields[0].Values) > 0 {
			return cmp.Or(pod.Spec.NodeName, term.MatchFields[0].Values[0])
		}
	}
	return pod.Spec.NodeName
}

// nextPodOf returns the pod that a DaemonSet creates now. Its newest pod, which may be nil, shows what admission adds to the template.
func nextPodOf(set *appsv1.DaemonSet, newest *corev1.Pod) *corev1.Pod {
	template := &set.Spec.Template
	pod := &corev1.Pod{ObjectMeta: *template.ObjectMeta.DeepCopy(), Spec: *template.Spec.DeepCopy()}
	pod.Namespace = set.Namespace
	pod.Name = set.Name + " on a new node"
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind(workload.DaemonSet.Kind))}
	if newest == nil {
		return pod
	}
	admitted := newest.DeepCopy()
	generation := set.Annotations[appsv1.DeprecatedTemplateGeneration]
	if isCurrent := generation != "" && newest.Labels["pod-template-generation"] == generation; !isCurrent {
		ApplyResources(admitted, template)
	}
	pod.Spec.InitContainers = admitted.Spec.InitContainers
	pod.Spec.Containers = admitted.Spec.Containers
	pod.Spec.Overhead = admitted.Spec.Overhead
	return pod
}

// ApplyResources gives a pod the containers of a template. Injected ones stay.
func ApplyResources(pod *corev1.Pod, template *corev1.PodTemplateSpec) {
	vpa, _ := workload.VPAUpdates(&pod.ObjectMeta)
	merge := func(running, written []corev1.Container) []corev1.Container {
		var merged []corev1.Container
		for _, container := range written {
			if present := facts.ContainerIn(&pod.Spec, container.Name); present != nil && vpa != "" {
				container.Resources = present.Resources
			}
			merged = append(merged, *container.DeepCopy())
		}
		for _, container := range running {
			if facts.ContainerIn(&template.Spec, container.Name) == nil {
				merged = append(merged, *container.DeepCopy())
			}
		}
		return merged
	}
	pod.Spec.InitContainers = merge(pod.Spec.InitContainers, template.Spec.InitContainers)
	pod.Spec.Containers = merge(pod.Spec.Containers, template.Spec.Containers)
	pod.Spec.Resources = template.Spec.Resources.DeepCopy()
	policy.ApplyDefaults(pod, nil)
}
