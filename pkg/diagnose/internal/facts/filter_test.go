package facts_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

func decoded[T any](t *testing.T, text string) *T {
	t.Helper()
	var out T
	if err := yaml.UnmarshalStrict([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return &out
}

const (
	hostPort     = `containers: [{name: app, ports: [{containerPort: 80, hostPort: 80}]}]`
	antiAffinity = `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},`
)

func TestFilterProfiles(t *testing.T) {
	requests := func(list string) string { return `containers: [{name: app, resources: {requests: {` + list + `}}}]` }
	for name, c := range map[string]struct {
		pod, node, other   string // specs
		scheduler, kubelet facts.Predicate
		replicas           int64 // for the scheduler
	}{
		"fits":                       {pod: requests("memory: 1Gi"), other: requests("memory: 1Gi"), replicas: 3},
		"too large":                  {pod: requests("memory: 4Gi"), other: requests("memory: 1Gi"), scheduler: facts.NodeResources, kubelet: facts.NodeResources},
		"unadvertised device":        {pod: requests("example.org/gpu: 1"), scheduler: facts.NodeResources},
		"selector":                   {pod: "nodeSelector: {pool: a}", scheduler: facts.NodeAffinity, kubelet: facts.NodeAffinity},
		"host port in use":           {pod: hostPort, other: hostPort, scheduler: facts.NodePorts, kubelet: facts.NodePorts},
		"host port is free":          {pod: hostPort, replicas: 1},
		"NoSchedule":                 {node: "taints: [{key: a, effect: NoSchedule}]", scheduler: facts.TaintToleration},
		"NoExecute":                  {node: "taints: [{key: a, effect: NoExecute}]", scheduler: facts.TaintToleration, kubelet: facts.TaintToleration},
		"cordon":                     {node: "unschedulable: true", scheduler: facts.TaintToleration},
		"tolerated cordon":           {pod: "tolerations: [{operator: Exists}]", node: "unschedulable: true", replicas: 9},
		"anti-affinity":              {pod: antiAffinity, scheduler: facts.InterPodAffinity},
		"anti-affinity of the other": {other: antiAffinity, scheduler: facts.InterPodAffinity},
		"bound to another node":      {pod: "nodeName: other", kubelet: facts.NodeName, replicas: 9},
		"Windows":                    {pod: "os: {name: windows}", kubelet: facts.PodOS, replicas: 9},
	} {
		t.Run(name, func(t *testing.T) {
			node := decoded[corev1.Node](t, `{metadata: {name: a, labels: {kubernetes.io/hostname: a}}, spec: {`+c.node+`}, status: {allocatable: {memory: 4Gi, pods: 10}}}`)
			pod := decoded[corev1.Pod](t, `{metadata: {labels: {app: web}}, spec: {`+c.pod+`}}`)
			others := []*corev1.Pod{decoded[corev1.Pod](t, `{metadata: {labels: {app: web}}, spec: {`+c.other+`}}`)}
			expect := func(profile string, fit facts.Fit, want facts.Predicate) {
				got := facts.Filter(pod, fit)
				if len(got) > 1 || (len(got) == 0) != (want == "") || slices.ContainsFunc(got, func(m facts.Misfit) bool { return m.Predicate != want }) {
					t.Errorf("%s: got %+v, want %q", profile, got, want)
				}
			}
			expect("scheduler", facts.SchedulerFit(node, others), c.scheduler)
			expect("kubelet", facts.KubeletFit(node, others, facts.SchedulerRequests), c.kubelet)
			if got, _ := facts.ReplicasThatFit(pod, facts.SchedulerFit(node, others)); got != c.replicas {
				t.Errorf("%d replicas, want %d", got, c.replicas)
			}
		})
	}
}
