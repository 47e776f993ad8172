package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
	"sigs.k8s.io/karpenter/pkg/cloudprovider"
	"sigs.k8s.io/karpenter/pkg/scheduling"
	"sigs.k8s.io/karpenter/pkg/utils/resources"
)

// fleetMaker scatters workloads over nodes of any allowed type. Nodes that nobody fitted to their pods are rich in replacements.
type fleetMaker struct {
	random
	*fleet
	spare map[*corev1.Node]corev1.ResourceList
	apps  []string
	// held is the share of NodePools that block consolidation by their own settings, beyond the usual few. Protections grow with it.
	held float64
}

func (r random) fleet(m *market, nodes int, held float64) *fleet {
	fleetMaker := &fleetMaker{random: r, fleet: newFleet(m), held: held, spare: map[*corev1.Node]corev1.ResourceList{}}
	fleetMaker.add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "apps", Labels: map[string]string{corev1.LabelMetadataName: "apps"}}})
	fleetMaker.daemonSets()
	names := []string{"general", "batch", "edge"}[:of(r, 1, 1, 2, 2, 3)]
	for _, name := range names {
		fleetMaker.nodePool(name)
	}
	for range nodes {
		fleetMaker.node(of(r, all[*v1.NodePool](fleetMaker.store)...))
	}
	for _, pod := range all[*corev1.Pod](fleetMaker.store) {
		for node, spare := range fleetMaker.spare {
			if node.Name == pod.Spec.NodeName {
				resources.SubtractFrom(spare, resources.RequestsForPods(pod))
			}
		}
	}
	fleetMaker.controller()
	for i := range nodes * of(r, 2, 3, 4, 6) / 2 {
		fleetMaker.workload(fmt.Sprint("app", i))
	}
	for _, pool := range all[*v1.NodePool](fleetMaker.store) {
		if r.chance(0.15) {
			pool.Spec.Limits = v1.Limits{corev1.ResourceCPU: resource.MustParse(of(r, "8", "16", "32", "48"))}
		}
	}
	fleetMaker.countPDBs()
	return fleetMaker.fleet
}

func requesting(cpu, memory string) []corev1.Container {
	return []corev1.Container{{Name: "c", Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory)}}}}
}

func (f *fleetMaker) daemonSets() {
	for i, selector := range []map[string]string{nil, {corev1.LabelArchStable: "amd64"}, {awsCategory: "m"}, {corev1.LabelOSStable: "windows"}} {
		if i > 0 && f.chance(0.6) {
			continue
		}
		d := &appsv1.DaemonSet{ObjectMeta: f.named("system", fmt.Sprint("agent", i))}
		d.Spec.Template.Spec = corev1.PodSpec{NodeSelector: selector, Containers: requesting(of(f.random, "50m", "150m"), of(f.random, "100Mi", "300Mi")), Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}
		f.add(d)
	}
}

// controller is Karpenter's pod, which has ended so that it needs no node. Both sides read the settings from it.
func (f *fleetMaker) controller() {
	pod := &corev1.Pod{ObjectMeta: f.named("system", "karpenter"), Spec: corev1.PodSpec{NodeName: "elsewhere", Containers: requesting("0", "0")}, Status: corev1.PodStatus{Phase: corev1.PodSucceeded}}
	pod.Labels = map[string]string{"app.kubernetes.io/name": "karpenter"}
	pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "FEATURE_GATES", Value: fmt.Sprint("SpotToSpotConsolidation=", f.chance(0.6))},
		{Name: "PREFERENCE_POLICY", Value: of(f.random, "Respect", "Respect", "Respect", "Ignore")}, {Name: "MIN_VALUES_POLICY", Value: of(f.random, "Strict", "Strict", "BestEffort")}}
	pod.Spec.Containers[0].Name = "controller"
	pod.Spec.Containers[0].Image = "registry.example/karpenter/controller:" + version
	pod.OwnerReferences = f.controllerOf("Deployment", pod, 1)
	f.add(pod)
}

// revisionHash is the pod-template-hash of every Deployment.
const revisionHash = "5d4f8b7c9"

// controllerOf adds the workload that has the pod as its template and its name, and returns the owner of its pods.
func (f *fleetMaker) controllerOf(kind string, pod *corev1.Pod, replicas int32) []metav1.OwnerReference {
	meta := f.named(pod.Namespace, pod.Name)
	selector := &metav1.LabelSelector{MatchLabels: maps.Clone(pod.Labels)}
	template := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: maps.Clone(pod.Labels), Annotations: maps.Clone(pod.Annotations)}, Spec: *pod.Spec.DeepCopy()}
	template.Spec.NodeName = ""
	switch kind {
	case "Deployment":
		f.add(&appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: selector, Template: template}})
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = revisionHash
		return controlledBy("apps/v1", "ReplicaSet", pod.Name+"-"+revisionHash)
	case "StatefulSet":
		f.add(&appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Replicas: &replicas, Selector: selector, Template: template}})
		return controlledBy("apps/v1", kind, pod.Name)
	case "Job":
		f.add(&batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{Parallelism: &replicas, Template: template}})
		return controlledBy("batch/v1", kind, pod.Name)
	}
	return nil
}

func (f *fleetMaker) nodePool(name string) {
	r := f.random
	pool := &v1.NodePool{ObjectMeta: f.named("", name), Status: v1.NodePoolStatus{Conditions: f.holding(v1.ConditionTypeValidationSucceeded, v1.ConditionTypeNodeClassReady, "Ready")}}
	spec := &pool.Spec.Template.Spec
	spec.NodeClassRef = &v1.NodeClassReference{Group: "karpenter.test.sh", Kind: "TestNodeClass", Name: "default"}
	require := func(share float64, key string, operator corev1.NodeSelectorOperator, values ...string) {
		if r.chance(share) {
			spec.Requirements = append(spec.Requirements, v1.NodeSelectorRequirementWithMinValues{Key: key, Operator: operator, Values: values})
		}
	}
	require(1, v1.CapacityTypeLabelKey, corev1.NodeSelectorOpIn, of(r, []string{"on-demand"}, []string{"on-demand"}, []string{"on-demand", "spot"}, []string{"spot"})...)
	require(0.6, corev1.LabelArchStable, corev1.NodeSelectorOpIn, "amd64")
	require(0.3, awsCategory, of(r, corev1.NodeSelectorOpIn, corev1.NodeSelectorOpNotIn), of(r, "c", "m", "r"))
	require(0.2, awsGeneration, corev1.NodeSelectorOpGt, "5")
	require(0.3, awsCPU, corev1.NodeSelectorOpGt, "2")
	require(0.4, awsCPU, corev1.NodeSelectorOpLt, of(r, "5", "9"))
	require(0.15, corev1.LabelTopologyZone, corev1.NodeSelectorOpIn, fleetZones[:2]...)
	if r.chance(0.15) {
		spec.Requirements = append(spec.Requirements, v1.NodeSelectorRequirementWithMinValues{Key: of(r, awsFamily, corev1.LabelInstanceTypeStable), Operator: corev1.NodeSelectorOpExists, MinValues: new(of(r, 2, 3))})
	}
	if name != "general" {
		pool.Spec.Template.Labels = map[string]string{"team": name}
		if r.chance(0.4) {
			spec.Taints = []corev1.Taint{{Key: "team", Effect: of(r, corev1.TaintEffectNoSchedule, corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule)}}
		}
	}
	if r.chance(0.4) {
		pool.Spec.Weight = new(of[int32](r, 10, 20))
	}
	pool.Spec.Disruption = v1.Disruption{ConsolidateAfter: v1.MustParseNillableDuration("10m"), ConsolidationPolicy: v1.ConsolidationPolicyWhenEmptyOrUnderutilized, Budgets: []v1.Budget{{Nodes: of(r, "10%", "10%", "50%", "3")}}}
	odds := 16
	if r.chance(f.held) {
		odds = 4
	}
	switch r.Intn(odds) {
	case 0:
		pool.Spec.Disruption.ConsolidationPolicy = v1.ConsolidationPolicyWhenEmpty
	case 1, 2:
		pool.Spec.Disruption.ConsolidationPolicy = "Balanced"
	case 3:
		pool.Spec.Disruption.Budgets = append(pool.Spec.Disruption.Budgets, v1.Budget{Nodes: "0", Reasons: []v1.DisruptionReason{of(r, v1.DisruptionReasonUnderutilized, v1.DisruptionReasonEmpty)}})
	}
	f.add(pool)
}

func (f *fleetMaker) node(pool *v1.NodePool) {
	allowed := scheduling.NewNodeSelectorRequirementsWithMinValues(pool.Spec.Template.Spec.Requirements...)
	t := of(f.random, slices.DeleteFunc(slices.Clone(f.types), func(t *cloudprovider.InstanceType) bool { return t.Requirements.Intersects(allowed) != nil })...)
	node, claim := f.launch(pool, t, of(f.random, t.Offerings.Compatible(allowed)...))
	f.spare[node] = node.Status.Allocatable.DeepCopy()
	switch f.Intn(30) {
	case 0:
		node.Annotations = map[string]string{v1.DoNotDisruptAnnotationKey: "true"}
	case 3, 4:
		drifted := f.holding(v1.ConditionTypeDrifted)[0]
		drifted.LastTransitionTime = metav1.NewTime(f.now.Add(-time.Duration(f.Intn(3600)) * time.Second))
		claim.Status.Conditions = append(claim.Status.Conditions, drifted)
	case 1, 2:
		claim.Status.LastPodEventTime = metav1.NewTime(f.now.Add(-time.Minute))
		claim.Status.Conditions = claim.Status.Conditions[:3]
	}
}

func (f *fleetMaker) workload(app string) {
	r := f.random
	pod := &corev1.Pod{Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}}
	pod.Spec.Containers = requesting(of(r, "100m", "200m", "400m", "750m", "1", "1300m", "2500m"), of(r, "200Mi", "600Mi", "1Gi", "2Gi", "5Gi"))
	if pool := of(r, all[*v1.NodePool](f.store)...); pool.Spec.Template.Labels != nil && r.chance(0.7) {
		pod.Spec.Tolerations = []corev1.Toleration{{Key: "team", Operator: corev1.TolerationOpExists}}
		if r.chance(0.6) {
			pod.Spec.NodeSelector = pool.Spec.Template.Labels
		}
	}
	f.apps = append(f.apps, app)
	for range of(r, 0, 0, 0, 1, 1, 2) {
		f.constrain(&pod.Spec, app)
	}
	kind := of(r, "Deployment", "Deployment", "Deployment", "Deployment", "StatefulSet", "Job", "")
	replicas := of[int32](r, 1, 2, 2, 3, 5)
	if kind == "" {
		replicas = 1
	}
	if strict := r.chance(0.025 + f.held/4); strict || r.chance(0.125) {
		unavailable := intstr.FromInt32(1)
		if strict {
			unavailable.IntVal = 0
		}
		f.add(&policyv1.PodDisruptionBudget{ObjectMeta: f.named("apps", app), Spec: policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &unavailable, Selector: selecting(app)}})
	}
	pod.ObjectMeta = f.named("apps", app)
	pod.Labels = map[string]string{"app": app}
	if (kind == "Job" && r.chance(0.1)) || r.chance(f.held/6) {
		pod.Annotations = map[string]string{v1.DoNotDisruptAnnotationKey: "true"}
	}
	pod.OwnerReferences = f.controllerOf(kind, pod, replicas)
	for i := range replicas {
		replica := pod.DeepCopy()
		replica.Name = fmt.Sprint(app, "-", i)
		replica.UID = types.UID(replica.Name)
		replica.Labels["revision"] = of(r, "1", "1", "2")
		if kind == "Job" {
			replica.Status.Phase = of(r, corev1.PodRunning, corev1.PodRunning, corev1.PodSucceeded)
		}
		if node := f.bind(replica); node != nil && kind == "StatefulSet" {
			f.volume(replica, node.Labels[corev1.LabelTopologyZone])
		}
	}
}

// bind puts the pod on any node that admits it and has room. Spreads and affinities may be violated, as they are after a scale-in.
func (f *fleetMaker) bind(pod *corev1.Pod) *corev1.Node {
	nodes := all[*corev1.Node](f.store)
	requests := resources.RequestsForPods(pod)
	for _, i := range f.Perm(len(nodes)) {
		if node := nodes[i]; admits(node, pod) && resources.Fits(requests, f.spare[node]) {
			resources.SubtractFrom(f.spare[node], requests)
			pod.Spec.NodeName = node.Name
			f.add(pod)
			return node
		}
	}
	return nil
}

func (f *fleetMaker) volume(pod *corev1.Pod, zone string) {
	volume := &corev1.PersistentVolume{ObjectMeta: f.named("", "disk-"+pod.Name)}
	volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{labelled(corev1.LabelTopologyZone, corev1.NodeSelectorOpIn, zone)}}}
	volume.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: "csi.example.com"}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: f.named(pod.Namespace, pod.Name), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: volume.Name}}
	pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}}}}
	f.add(volume, claim)
}

func selecting(app string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
}

func labelled(key string, operator corev1.NodeSelectorOperator, values ...string) corev1.NodeSelectorTerm {
	return corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: operator, Values: values}}}
}

// constrain adds one scheduling constraint.
func (f *fleetMaker) constrain(spec *corev1.PodSpec, app string) {
	r := f.random
	if spec.Affinity == nil {
		spec.Affinity = &corev1.Affinity{}
	}
	term := corev1.PodAffinityTerm{LabelSelector: selecting(of(r, app, app, app, of(r, f.apps...))), TopologyKey: of(r, corev1.LabelHostname, corev1.LabelHostname, corev1.LabelTopologyZone)}
	if r.chance(0.1) {
		term.NamespaceSelector = &metav1.LabelSelector{}
	}
	nodes := func() corev1.NodeSelectorTerm {
		return of(r, labelled(corev1.LabelTopologyZone, of(r, corev1.NodeSelectorOpIn, corev1.NodeSelectorOpNotIn), of(r, fleetZones...)), labelled(v1.CapacityTypeLabelKey, corev1.NodeSelectorOpIn, of(r, "spot", "on-demand")),
			labelled(corev1.LabelArchStable, corev1.NodeSelectorOpIn, "amd64"), labelled(awsCPU, corev1.NodeSelectorOpGt, "2"), labelled("team", corev1.NodeSelectorOpDoesNotExist))
	}
	switch r.Intn(12) {
	case 0:
		spec.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}
	case 1, 2:
		spec.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 10, PodAffinityTerm: term}}}
	case 3:
		spec.Affinity.PodAffinity = of(r, &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}},
			&corev1.PodAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{{Weight: 10, PodAffinityTerm: term}}})
	case 4, 5:
		spec.Affinity.NodeAffinity = &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{nodes(), nodes()}[:of(r, 1, 2)]}}
	case 6:
		spec.Affinity.NodeAffinity = &corev1.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{{Weight: 1, Preference: nodes()}, {Weight: 5, Preference: nodes()}}[:of(r, 1, 2)]}
	case 7:
		spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: of[int32](r, 443, 8443), Protocol: corev1.ProtocolTCP}}
	default:
		spec.TopologySpreadConstraints = append(spec.TopologySpreadConstraints, f.spread(app))
	}
}

func (f *fleetMaker) spread(app string) corev1.TopologySpreadConstraint {
	r := f.random
	c := corev1.TopologySpreadConstraint{MaxSkew: of[int32](r, 1, 1, 2), LabelSelector: selecting(app), WhenUnsatisfiable: of(r, corev1.DoNotSchedule, corev1.ScheduleAnyway),
		TopologyKey: of(r, corev1.LabelTopologyZone, corev1.LabelTopologyZone, corev1.LabelTopologyZone, corev1.LabelHostname, corev1.LabelHostname, v1.CapacityTypeLabelKey)}
	switch r.Intn(10) {
	case 0:
		c.MatchLabelKeys = []string{"revision"}
	case 1:
		c.NodeTaintsPolicy = new(corev1.NodeInclusionPolicyHonor)
	case 2:
		c.NodeAffinityPolicy = new(corev1.NodeInclusionPolicyIgnore)
	case 3:
		c.MinDomains = new(of[int32](r, 2, 4))
		c.WhenUnsatisfiable = corev1.DoNotSchedule
	}
	return c
}

// atLimits sets each NodePool's CPU limit to what it has, and adds a large pod that therefore stays pending.
func (r random) atLimits(f *fleet) {
	for _, pool := range all[*v1.NodePool](f.store) {
		var sum resource.Quantity
		for _, n := range all[*corev1.Node](f.store) {
			if n.Labels[v1.NodePoolLabelKey] == pool.Name {
				sum.Add(*n.Status.Capacity.Cpu())
			}
		}
		pool.Spec.Limits = v1.Limits{corev1.ResourceCPU: sum}
	}
	pod := &corev1.Pod{ObjectMeta: f.named("apps", "large"), Spec: corev1.PodSpec{Containers: requesting(of(r, "3500m", "7500m"), "1Gi")}}
	pod.OwnerReferences = controlledBy("apps/v1", "ReplicaSet", "large")
	pod.Status = corev1.PodStatus{Phase: corev1.PodPending,
		Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable}}}
	f.add(pod)
}
