package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestGateNeedsTheStatisticsOfAKubelet(t *testing.T) {
	const (
		pod = `{"metadata":{"name":"web-0","namespace":"shop","uid":"u1"},"spec":{"nodeName":"n1","containers":[{"name":"app","image":"app","resources":{"limits":{"cpu":"1"}}}]},
			"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}],"containerStatuses":[{"name":"app","ready":true,"state":{"running":{}}}]}}`
		pods    = `{"kind":"PodList","items":[` + pod + `]}`
		metrics = "/api/v1/nodes/n1/proxy/metrics/cadvisor"
		summary = "/api/v1/nodes/n1/proxy/stats/summary"
	)
	for name, test := range map[string]struct {
		path, answer, node string
		want               int
	}{
		"no metrics":      {metrics, "\n", `"labels":{}`, ExitError},
		"404 for metrics": {metrics, notFound + "page not found", `"labels":{}`, ExitError},
		"404 for summary": {summary, notFound + "page not found", `"labels":{}`, ExitError},
		"Fargate":         {metrics, "\n", `"labels":{"eks.amazonaws.com/compute-type":"fargate"}`, ExitError},
		"Windows":         {metrics, "\n", `"labels":{"kubernetes.io/os":"windows"}`, ExitReport},
		"Virtual Kubelet": {metrics, notFound + "page not found", `"labels":{"type":"virtual-kubelet"}`, ExitReport},
		"kwok":            {summary, notFound + "page not found", `"annotations":{"kwok.x-k8s.io/node":"fake"}`, ExitReport},
	} {
		t.Run(name, func(t *testing.T) {
			config := liveCluster(t, map[string]string{
				"/api/v1/pods": pods, "/api/v1/namespaces/shop/pods": pods, "/api/v1/namespaces/shop/pods/web-0": pod,
				"/api/v1/nodes/n1": fmt.Sprintf(`{"metadata":{"name":"n1",%s}}`, test.node), test.path: test.answer,
			})
			bundle := t.TempDir() + "/saved.tar.gz"
			for _, command := range []string{"scan", "explain pod web-0"} {
				gate := command + " -n shop --fail-on=warning --ignore-forbidden -o jsonpath={.incomplete[*].nodes[*]}"
				for _, source := range []string{" --access=api --save-bundle=" + bundle + " --kubeconfig=" + config, " --from=" + bundle} {
					if nodes, _ := run(t, test.want, strings.Fields(gate+source)...); strings.Contains(nodes, "n1") != (test.want == ExitError) {
						t.Errorf("%s%s: got the incomplete nodes %q", command, source, nodes)
					}
				}
			}
		})
	}
}
