package growth

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Work that one pod causes is not repeated for each NodePool, or for each event of the other pods.
func TestGrowthOfBusyClusters(t *testing.T) {
	arm := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelArchStable, Operator: corev1.NodeSelectorOpIn, Values: []string{"arm64"}}}}
	amd := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelArchStable, Operator: corev1.NodeSelectorOpIn, Values: []string{"amd64"}}}}
	prefers := busyCluster{affinity: &corev1.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{{Weight: 50, Preference: arm}}}}
	twoTerms := busyCluster{spreads: true, affinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{arm, amd}}}}
	scan := []string{"scan", "-A"}
	plan := []string{"plan"}
	for _, c := range []struct {
		name    string
		cluster busyCluster
		args    []string
	}{
		{"a preference that no type meets/scan", prefers, scan},
		{"a preference that no type meets/plan", prefers, plan},
		{"a first term that no type meets/plan", twoTerms, plan},
		{"a first term that no type meets/plan -f", twoTerms, []string{"plan", "-f", changedPool(t)}},
		{"a failed probe of every pod/scan", busyCluster{warned: true}, scan},
	} {
		t.Run(c.name, func(t *testing.T) {
			const nodes = 10
			few, many := sideBySide(t, command{c.args, c.cluster.write(t, nodes)}, command{c.args, c.cluster.write(t, 10*nodes)})
			ratio := float64(many) / float64(few)
			t.Logf("%d and %d nodes: %s and %s of CPU time, %.1f times as much", nodes, 10*nodes, few.Round(time.Millisecond), many.Round(time.Millisecond), ratio)
			if ratio > most {
				t.Errorf("ten times the nodes, pods and NodePools take %.1f times the CPU time, at most %d are wanted", ratio, most)
			}
		})
	}
}

// busyCluster is a Karpenter cluster of amd64 nodes, with 3 NodePools for each 10 nodes, and 30 pods on each node.
type busyCluster struct {
	affinity *corev1.NodeAffinity
	// spreads gives each pod an anti-affinity and a spread constraint, and warned a failed probe.
	spreads, warned bool
}

type fields = map[string]any

const (
	busyType       = "m6i.4xlarge"
	busyPods       = 30
	busyReplicas   = 10
	busyNamespaces = 10
)

var (
	busyNow     = time.Date(2026, 11, 10, 12, 0, 0, 0, time.UTC)
	busyCreated = metav1.NewTime(busyNow.Add(-48 * time.Hour))
)

func busyMeta(namespace, name string, labels map[string]string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, UID: types.UID("uid-" + name), Labels: labels, CreationTimestamp: busyCreated}
}

func trueConditions(names ...string) (conditions []metav1.Condition) {
	for _, name := range names {
		conditions = append(conditions, metav1.Condition{Type: name, Status: metav1.ConditionTrue, Reason: name, LastTransitionTime: busyCreated})
	}
	return conditions
}

func busyClaimSpec() fields {
	return fields{
		"nodeClassRef": fields{"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"},
		"requirements": []fields{
			{"key": corev1.LabelInstanceTypeStable, "operator": "In", "values": []string{"m6i.xlarge", "m6i.2xlarge", busyType}},
			{"key": "karpenter.sh/capacity-type", "operator": "In", "values": []string{"on-demand"}},
		},
	}
}

func busyPool(name, team string) fields {
	return fields{
		"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": busyMeta("", name, nil),
		"spec": fields{
			"template":   fields{"metadata": fields{"labels": fields{"team": team}}, "spec": busyClaimSpec()},
			"disruption": fields{"consolidationPolicy": "WhenEmptyOrUnderutilized", "consolidateAfter": "5m"},
		},
		"status": fields{"conditions": trueConditions("ValidationSucceeded", "NodeClassReady", "Ready")},
	}
}

// changedPool returns a manifest that drifts the first NodePool.
func changedPool(t *testing.T) string {
	t.Helper()
	return filepath.Join(writeBundle(t, fields{"pool.json": busyPool("pool-0", "renamed")}), "pool.json")
}

func (c busyCluster) write(t *testing.T, nodeCount int) string {
	t.Helper()
	var pools, claims []fields
	var nodes []corev1.Node
	for i := range nodeCount * 3 / 10 {
		pools = append(pools, busyPool(fmt.Sprint("pool-", i), fmt.Sprint("pool-", i)))
	}
	for i := range nodeCount {
		node, claim := busyNode(i, fmt.Sprint("pool-", i%len(pools)))
		nodes = append(nodes, node)
		claims = append(claims, claim)
	}
	var pods []corev1.Pod
	events := []corev1.Event{}
	for i := range nodeCount * busyPods {
		pod := c.pod(fmt.Sprint("app-", i/busyReplicas), i, nodes[i%nodeCount].Name)
		if i == 0 && !c.spreads { // so that scan has a blocker to report
			pod.Annotations = map[string]string{"karpenter.sh/do-not-disrupt": "true"}
		}
		pods = append(pods, pod)
		if c.warned {
			events = append(events, corev1.Event{
				ObjectMeta: busyMeta(pod.Namespace, pod.Name+".probe", nil), InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
				Type: corev1.EventTypeWarning, Reason: "Unhealthy", Message: "Readiness probe failed: HTTP probe failed with statuscode: 503", Count: 8,
				FirstTimestamp: metav1.NewTime(busyNow.Add(-30 * time.Minute)), LastTimestamp: metav1.NewTime(busyNow.Add(-time.Minute)),
			})
		}
	}
	return writeBundle(t, fields{
		"bundle.json":                          fields{"formatVersion": 1, "capturedAt": busyNow},
		"cluster/nodepools.karpenter.sh.json":  fields{"items": pools},
		"cluster/nodeclaims.karpenter.sh.json": fields{"items": claims},
		"cluster/nodes.json":                   corev1.NodeList{Items: nodes},
		"cluster/pods.json":                    corev1.PodList{Items: pods},
		"cluster/events.json":                  corev1.EventList{Items: events},
		"cluster/daemonsets.json":              appsv1.DaemonSetList{Items: []appsv1.DaemonSet{}},
		"cluster/poddisruptionbudgets.json":    fields{"items": []fields{}},
		metricsFile:                            busyPrices(),
	})
}

// busyPrices returns Karpenter's metrics of the instance types. Without prices, no replacement is simulated.
func busyPrices() string {
	const metric = "karpenter_cloudprovider_instance_type_"
	var text strings.Builder
	for i, name := range []string{"m6i.xlarge", "m6i.2xlarge", busyType} {
		cpus := 4 << i
		fmt.Fprintf(&text, "%scpu_cores{instance_type=%q} %d\n", metric, name, cpus)
		fmt.Fprintf(&text, "%smemory_bytes{instance_type=%q} %d\n", metric, name, int64(cpus)<<32)
		for _, zone := range "abc" {
			fmt.Fprintf(&text, "%soffering_price_estimate{capacity_type=\"on-demand\",instance_type=%q,zone=\"us-west-2%c\"} %g\n", metric, name, zone, 0.05*float64(cpus))
		}
	}
	return text.String()
}

func busyNode(i int, pool string) (node corev1.Node, claim fields) {
	name := fmt.Sprint("node-", i)
	providerID := fmt.Sprint("aws:///i-", i)
	labels := map[string]string{
		corev1.LabelHostname: name, corev1.LabelOSStable: "linux", corev1.LabelArchStable: "amd64", corev1.LabelInstanceTypeStable: busyType,
		corev1.LabelTopologyZone: fmt.Sprintf("us-west-2%c", 'a'+i%3), "team": pool,
		"karpenter.sh/nodepool": pool, "karpenter.sh/capacity-type": "on-demand", "karpenter.sh/registered": "true", "karpenter.sh/initialized": "true",
	}
	size := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("16"), corev1.ResourceMemory: resource.MustParse("60Gi"), corev1.ResourcePods: resource.MustParse("110")}
	node = corev1.Node{ObjectMeta: busyMeta("", name, labels), Spec: corev1.NodeSpec{ProviderID: providerID}, Status: corev1.NodeStatus{
		Capacity: size, Allocatable: size, NodeInfo: corev1.NodeSystemInfo{KubeletVersion: "v1.34.1"},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastTransitionTime: busyCreated}},
	}}
	return node, fields{
		"apiVersion": "karpenter.sh/v1", "kind": "NodeClaim", "metadata": busyMeta("", "claim-"+name, labels), "spec": busyClaimSpec(),
		"status": fields{"providerID": providerID, "nodeName": name, "capacity": size, "allocatable": size, "lastPodEventTime": busyCreated,
			"conditions": trueConditions("Launched", "Registered", "Initialized", "Ready", "Consolidatable")},
	}
}

func (c busyCluster) pod(app string, i int, node string) corev1.Pod {
	labels := map[string]string{"app": app}
	requests := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("300m"), corev1.ResourceMemory: resource.MustParse("512Mi")}
	pod := corev1.Pod{
		ObjectMeta: busyMeta(fmt.Sprint("team-", i/busyReplicas%busyNamespaces), fmt.Sprint(app, "-", i), labels),
		Spec: corev1.PodSpec{NodeName: node, Affinity: &corev1.Affinity{NodeAffinity: c.affinity},
			Containers: []corev1.Container{{Name: "app", Image: "example.com/app:1", Resources: corev1.ResourceRequirements{Requests: requests}}}},
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: busyCreated}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: "app", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: busyCreated}}}},
		},
	}
	pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: app, UID: types.UID(app), Controller: new(true)}}
	if c.spreads {
		replicas := &metav1.LabelSelector{MatchLabels: labels}
		pod.Spec.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: []corev1.WeightedPodAffinityTerm{
			{Weight: 10, PodAffinityTerm: corev1.PodAffinityTerm{LabelSelector: replicas, TopologyKey: corev1.LabelHostname}},
		}}
		pod.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: replicas}}
	}
	return pod
}
