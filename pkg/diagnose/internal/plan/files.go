package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podresource "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Files holds the objects of the manifests given with -f. Each object replaces the cluster's object of the same name, or is new.
type Files struct {
	NodePools []karpenter.NodePool
	PDBs      []policyv1.PodDisruptionBudget
	Workloads []Workload
	HPAs      []autoscalingv2.HorizontalPodAutoscaler
	// NodeClasses drift the nodes that use them. Others concern nodes or resources, and pass only if they are as in the cluster.
	NodeClasses, Others []Object
	// Unchecked is what the caller could not read.
	Unchecked []report.PlanUnchecked

	change *Change
}

// Workload is a Deployment or a StatefulSet.
type Workload struct {
	workload.Ref
	Replicas *int32 // nil: as many as there are, or one
	Template corev1.PodTemplateSpec
}

// maxReplicas bounds the pods that one file adds.
const maxReplicas = 50_000

// simulateFiles applies the manifests of -f to the simulated cluster, records them in out as the plan's only step, and returns the
// resulting forecast.
func (s *search) simulateFiles(out *report.Plan) (*outcome, error) {
	cluster := s.start.world
	applied := &report.PlanApplied{Unchecked: slices.Concat(s.Files.Unchecked, uncheckedObjects(s.facts.Snap, s.Files.Others))}
	changes := []string{}
	recordApply := func(name string, exists bool) {
		if !exists {
			name += " (new)"
		}
		changes = append(changes, "apply "+name)
	}
	for _, pool := range s.Files.NodePools {
		recordApply("NodePool "+pool.Name, cluster.Cluster.Pools[pool.Name] != nil)
		if was := cluster.Cluster.Pools[pool.Name]; was != nil {
			pool.Status = was.Status
		}
		cluster.SetPool(&pool)
	}
	for _, o := range slices.Concat(s.Files.NodeClasses, s.Files.Others) {
		recordApply(o.String(), true)
	}
	s.usage = readUsage(s.facts, s.Options)
	s.hpas, s.hpasErr = facts.ReadHPAs(s.facts.Snap)
	workloads, harms := s.applyHPAs(s.Files)
	var cautions report.Cautions
	for i, workload := range workloads {
		if note, grows := s.scaleByHPA(&workload, applied); grows {
			harms = append(harms, note)
		} else {
			cautions = cautions.Warn(report.CautionSideEffect, note)
		}
		harms = append(belowUsageWarnings(&s.usage, &workload, s.workloads[workloadName(workload.Ref)], s.podsOf[workloadName(workload.Ref)], applied), harms...)
		exists, err := cluster.rollOut(workload)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", workloadName(workload.Ref), err)
		}
		if i < len(s.Files.Workloads) {
			recordApply(workloadName(workload.Ref), exists)
		}
	}
	for _, hpa := range s.Files.HPAs {
		changes = append(changes, "apply HPA "+hpa.Namespace+"/"+hpa.Name)
	}
	for _, pdb := range s.Files.PDBs {
		recordApply("PDB "+pdb.Namespace+"/"+pdb.Name, cluster.PDB(pdb.Namespace, pdb.Name) != nil)
		if err := cluster.PutPDB(pdb); err != nil {
			return nil, fmt.Errorf("PodDisruptionBudget %s/%s: %w", pdb.Namespace, pdb.Name, err)
		}
	}
	if c := s.Files.change; c != nil {
		*c = Change{files: s.Files, facts: s.facts, before: s.start.world, after: cluster}
	}
	old := s.start.world.Cluster.Pools
	cluster.markDrifted(old, compareNodeClasses(s.facts.Snap, &cluster, old, s.Files.NodeClasses, applied), applied)
	after := s.simulate(cluster)
	removed := after.removedNodes()
	for i, d := range applied.Drift {
		applied.Drift[i].Remaining = len(slices.DeleteFunc(slices.Clone(d.Nodes), func(name string) bool { return removed[name] != nil }))
	}
	for _, pod := range after.Pending {
		if !slices.Contains(s.start.Pending, pod) {
			applied.Pending = append(applied.Pending, pod.Namespace+"/"+pod.Name)
		}
	}
	slices.Sort(applied.Pending)
	risk := s.filesRisk(after)
	if text := s.spotWarning(after); text != "" {
		risk = report.Interruptions
		harms = append(harms, text)
	}
	harms = append(harms, s.fileWarnings(after)...)
	for _, text := range harms {
		cautions = cautions.Warn(report.CautionAvailability, text)
	}
	out.Steps = []report.PlanStep{withSimulatedResult(report.PlanStep{Changes: changes, Risk: risk, Warnings: cautions}, s.start, after)}
	out.Applied = applied
	switch saving := s.saving(s.start, after); {
	case saving <= -s.least || len(applied.Drift)+len(applied.MayDrift)+len(applied.Pending)+len(harms) > 0:
		out.Severity = report.Warning
	case saving >= s.least:
		out.Severity = report.Info
	}
	return after, nil
}

// rollOut simulates a rollout of the workload's template and replica count, and reports whether the workload already had pods. A new pod
// stays on its predecessor's node if it still fits there. The other pods, and added replicas, become pending.
func (w *world) rollOut(target Workload) (exists bool, err error) {
	owned := func(pod *corev1.Pod) bool {
		ref, _ := workload.Of(&pod.ObjectMeta)
		sameWorkload := ref.Name == target.Name && ref.Namespace == target.Namespace && ref.Kind.Kind == target.Kind.Kind
		return sameWorkload && facts.IsActivePod(pod)
	}
	var old []*corev1.Pod
	for pod := range w.Pods {
		if owned(pod) {
			old = append(old, pod)
		}
	}
	// The highest ordinals go first.
	slices.SortFunc(old, func(left, right *corev1.Pod) int {
		return cmp.Or(len(left.Name)-len(right.Name), cmp.Compare(left.Name, right.Name))
	})
	replicas := max(len(old), 1)
	if target.Replicas != nil {
		replicas = int(*target.Replicas)
	}
	if replicas < 0 || replicas > maxReplicas {
		return false, fmt.Errorf("spec.replicas must be from 0 to %d", maxReplicas)
	}
	replacements := map[*corev1.Pod]*corev1.Pod{}
	w.Known.Pending = slices.DeleteFunc(slices.Clone(w.Known.Pending), owned)
	touched := slices.Clone(old[:min(len(old), 1)])
	for i := range replicas {
		var oldPod *corev1.Pod
		if i < len(old) {
			oldPod = old[i]
		}
		pod := target.newPod(i, oldPod)
		touched = append(touched[:min(len(touched), 1)], pod)
		if oldPod != nil && oldPod.Spec.NodeName != "" && fitsOldNode(pod, oldPod) {
			pod.Spec.NodeName = oldPod.Spec.NodeName
			replacements[oldPod] = pod
		} else {
			w.Known.Pending = append(w.Known.Pending, pod)
		}
	}
	w.MapPods(func(pod *corev1.Pod) *corev1.Pod {
		if owned(pod) {
			return replacements[pod]
		}
		return pod
	})
	for _, pod := range touched {
		for _, pdb := range w.Cluster.PDBs.Matching(pod) {
			if err := w.PutPDB(*pdb); err != nil {
				return false, err
			}
		}
	}
	return len(old) > 0, nil
}

// newPod builds the i-th replica from the template, as a running pod. It keeps the name, labels, volumes and priority of old, the pod that
// it replaces, which may be nil.
func (w *Workload) newPod(i int, old *corev1.Pod) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Name: fmt.Sprintf("%s-%d", w.Name, i), Labels: map[string]string{}, Annotations: w.Template.Annotations,
		OwnerReferences: []metav1.OwnerReference{{APIVersion: w.Kind.APIVersion(), Kind: w.Kind.Kind, Name: w.Name, Controller: new(true)}}},
		Spec: *w.Template.Spec.DeepCopy(), Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	pod.Spec.NodeName = ""
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			r := &containers[i].Resources
			requests := corev1.ResourceList{}
			maps.Copy(requests, r.Limits) // the API server's default
			maps.Copy(requests, r.Requests)
			r.Requests = requests
		}
	}
	if old != nil {
		pod.Name = old.Name
		pod.UID = old.UID
		pod.OwnerReferences = old.OwnerReferences
		pod.Spec.Volumes = old.Spec.Volumes
		pod.Spec.Priority = old.Spec.Priority
		pod.Spec.Overhead = old.Spec.Overhead
		maps.Copy(pod.Labels, old.Labels)
	}
	maps.Copy(pod.Labels, w.Template.Labels)
	return pod
}

// fitsOldNode reports whether pod can run on the node of the pod that it replaces: it requests no more, loses no toleration and adds no
// scheduling constraint.
func fitsOldNode(pod, old *corev1.Pod) bool {
	before := podresource.PodRequests(old, podresource.PodResourcesOptions{})
	for name, q := range podresource.PodRequests(pod, podresource.PodResourcesOptions{}) {
		if q.Cmp(before[name]) > 0 {
			return false
		}
	}
	// A toleration of the old pod with a time limit is one that admission added.
	lost := slices.ContainsFunc(old.Spec.Tolerations, func(t corev1.Toleration) bool {
		return t.TolerationSeconds == nil && !slices.ContainsFunc(pod.Spec.Tolerations, func(toleration corev1.Toleration) bool { return t.MatchToleration(&toleration) })
	})
	return !lost && len(pod.Spec.ResourceClaims) <= len(old.Spec.ResourceClaims) && !addsConstraint(&pod.Spec, &old.Spec)
}

// addsConstraint reports whether a spec has an affinity, node selector or topology spread that the old one lacks.
func addsConstraint(spec, old *corev1.PodSpec) bool {
	same := equality.Semantic.DeepEqual
	affinity := spec.Affinity != nil && !same(spec.Affinity, old.Affinity)
	selector := spec.NodeSelector != nil && !same(spec.NodeSelector, old.NodeSelector)
	spread := spec.TopologySpreadConstraints != nil && !same(spec.TopologySpreadConstraints, old.TopologySpreadConstraints)
	return affinity || selector || spread
}
