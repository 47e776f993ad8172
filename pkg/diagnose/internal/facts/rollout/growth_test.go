package rollout_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// Two replicas repel each other by a topology key, and run in zones a and b.
func TestNewNodeForTheSurgePod(t *testing.T) {
	const zone = corev1.LabelTopologyZone
	const hostname = corev1.LabelHostname
	inZones := func(zones string) string {
		return `{template: {spec: {requirements: [{key: ` + zone + `, operator: In, values: [` + zones + `]}]}}}`
	}
	const full = `{limits: {cpu: 8}}`
	const small = `{template: {spec: {requirements: [{key: karpenter.k8s.aws/instance-memory, operator: Lt, values: ["2"]}]}}}`
	unhealthy := autoscaler.Health{Status: autoscaler.Unhealthy}
	for name, test := range map[string]struct {
		key                 string
		pools               map[string]string
		groups              []autoscaler.Group
		known, needsNewZone bool
		unknownCapacity     string
	}{
		"no autoscaler":            {key: hostname, known: true},
		"a pool with room":         {key: hostname, pools: map[string]string{"own": inZones("a, b")}},
		"a pool at its limit":      {key: hostname, pools: map[string]string{"own": full}, known: true},
		"a static pool":            {key: hostname, pools: map[string]string{"own": `{replicas: 2}`}, known: true},
		"a second pool":            {key: hostname, pools: map[string]string{"own": full, "other": `{}`}},
		"a tainted second pool":    {key: hostname, pools: map[string]string{"own": full, "gpu": `{template: {spec: {taints: [{key: gpu, effect: NoSchedule}]}}}`}, known: true},
		"a group without nodes":    {key: hostname, groups: []autoscaler.Group{{Name: "gpu", Max: 3}}, unknownCapacity: "gpu"},
		"a group beside a pool":    {key: hostname, groups: []autoscaler.Group{{Name: "gpu", Max: 3}}, pools: map[string]string{"own": `{}`}},
		"an unhealthy group":       {key: hostname, groups: []autoscaler.Group{{Max: 3, Health: unhealthy}}, known: true},
		"a pool that is not Ready": {key: hostname, pools: map[string]string{"own": full, "broken": `{}`}, known: true},
		"a pool that is deleted":   {key: hostname, pools: map[string]string{"own": full, "deleted": `{}`}, known: true},
		"a pool of small nodes":    {key: hostname, pools: map[string]string{"own": full, "other": small}, known: true},
		"a group at its maximum":   {key: hostname, groups: []autoscaler.Group{{Target: 2, Max: 2}}, known: true},
		"every zone is taken":      {key: zone, pools: map[string]string{"own": inZones("a, b")}, known: true},
		"a third zone":             {key: zone, pools: map[string]string{"own": inZones("a, b, c")}},
		"zones are not listed":     {key: zone, pools: map[string]string{"own": `{}`}, needsNewZone: true},
	} {
		t.Run(name, func(t *testing.T) {
			question := repellingReplicas(test.key)
			question.Growth = supply.Growth{Host: question.Cluster.Hosts[0], Groups: test.groups, Pools: map[string]*karpenter.NodePool{}}
			for poolName, spec := range test.pools {
				pool := &karpenter.NodePool{Status: karpenter.NodePoolStatus{Resources: bundletest.Amounts("cpu", "8")}}
				if err := yaml.Unmarshal([]byte(spec), &pool.Spec); err != nil {
					t.Fatal(err)
				}
				switch poolName {
				case "broken":
					pool.Status.Conditions = []metav1.Condition{{Type: "Ready", Status: metav1.ConditionFalse}}
				case "deleted":
					pool.DeletionTimestamp = &metav1.Time{}
				}
				question.Growth.Pools[poolName] = pool
			}
			got := question.Check().Obstacle()
			if got == nil || !got.OfSurge || got.Known != test.known || got.NeedsNewZone != test.needsNewZone {
				t.Fatalf("got %#v", got)
			}
			if names := strings.Join(got.UnknownCapacity, ","); names != test.unknownCapacity {
				t.Errorf("the unknown capacity is %q", names)
			}
		})
	}
}

func repellingReplicas(key string) rollout.Rollout {
	question := rollout.Rollout{Strategy: rollout.Strategy{Desired: 2, Current: 2, Surges: true}}
	var hosts []podfit.Host
	for _, name := range []string{"a", "b"} {
		node := &corev1.Node{Status: corev1.NodeStatus{Allocatable: bundletest.Amounts("cpu", "4", "memory", "8Gi")}}
		node.Name = "node-" + name
		node.Labels = map[string]string{corev1.LabelTopologyZone: name, corev1.LabelHostname: node.Name, karpenter.NodePoolLabel: "own"}
		pod := bundletest.GuaranteedPod(name, 0, "1")
		pod.Spec.NodeName = node.Name
		terms := []corev1.PodAffinityTerm{{TopologyKey: key, LabelSelector: &metav1.LabelSelector{}}}
		pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}}
		hosts = append(hosts, podfit.SchedulerHost(node, []*corev1.Pod{&pod}))
		question.Old = append(question.Old, &pod)
	}
	question.New = question.Old[0]
	question.Cluster = podfit.NewCluster(hosts, podfit.Storage{})
	return question
}
