//go:build linux

package main

import (
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"strings"
)

const (
	podsPerNode = 30
	replicas    = 10
	longAgo     = `"2026-07-01T00:00:00Z"`
)

// pools have a third of the nodes each. Only the first is left to consolidate.
var pools = []struct{ name, disruption string }{
	{"open", `"consolidationPolicy":"WhenEmptyOrUnderutilized","budgets":[{"nodes":"10%"}]`},
	{"closed", `"consolidationPolicy":"WhenEmptyOrUnderutilized","budgets":[{"nodes":"0"}]`},
	{"when-empty", `"consolidationPolicy":"WhenEmpty","budgets":[{"nodes":"10%"}]`},
}

// cluster is the items of each list of a bundle, as JSON.
type cluster map[string][]string

// history is the key of the workloads that have a week of usage.
const history = "history/usage"

func (c cluster) add(list, format string, args ...any) {
	c[list] = append(c[list], fmt.Sprintf(format, args...))
}

// generate makes nodes that are a little over half full. A third of the Deployments spread over zones, one in five has a
// PodDisruptionBudget, one in forty blocks its nodes, and one in twenty uses little of its requests.
func generate(nodes int) cluster {
	c := cluster{"daemonsets": nil, "statefulsets": nil, "poddisruptionbudgets": nil}
	r := rand.New(rand.NewSource(1))
	slots := make([][]int, len(pools)) // a node for each pod of the pool
	for i := range nodes {
		c.node(i)
		for range podsPerNode {
			slots[i%len(pools)] = append(slots[i%len(pools)], i)
		}
	}
	app := 0
	for p, pool := range pools {
		c.add("nodepools.karpenter.sh", `{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":%q},"spec":{"disruption":{"consolidateAfter":"1m",%s},"template":{"spec":{"expireAfter":"Never"}}}}`, pool.name, pool.disruption)
		on := slots[p]
		r.Shuffle(len(on), func(i, j int) { on[i], on[j] = on[j], on[i] })
		for ; len(on) > 0; on, app = on[replicas:], app+1 {
			c.deployment(app, pool.name, 100+50*r.Intn(20), on[:replicas])
		}
	}
	return c
}

func (c cluster) node(i int) {
	labels := fmt.Sprintf(`"labels":{"karpenter.sh/nodepool":%q,"karpenter.sh/registered":"true","karpenter.sh/initialized":"true","karpenter.sh/capacity-type":"on-demand",
		"topology.kubernetes.io/zone":"zone-%d","node.kubernetes.io/instance-type":"f0-32","kubernetes.io/hostname":"node-%04d"}`, pools[i%len(pools)].name, i/len(pools)%3, i)
	c.add("nodes", `{"apiVersion":"v1","kind":"Node","metadata":{"name":"node-%04d",%s},"spec":{"providerID":"id%[1]d"},
		"status":{"capacity":%[3]s,"allocatable":%[3]s,"conditions":[{"type":"Ready","status":"True"}]}}`, i, labels, `{"cpu":"32","memory":"128Gi","pods":"110"}`)
	c.add("nodeclaims.karpenter.sh", `{"apiVersion":"karpenter.sh/v1","kind":"NodeClaim","metadata":{"name":"claim-%04d",%s},
		"status":{"providerID":"id%[1]d","conditions":[{"type":"Initialized","status":"True","lastTransitionTime":%[3]s}]}}`, i, labels, longAgo)
}

func (c cluster) deployment(app int, pool string, milliCPU int, nodes []int) {
	name := fmt.Sprintf(`"namespace":"team-%d","name":"app-%d`, app/50, app)
	selector := fmt.Sprintf(`{"matchLabels":{"app":"app-%d"}}`, app)
	annotations := ""
	spec := fmt.Sprintf(`"nodeSelector":{"karpenter.sh/nodepool":%q},"containers":[{"name":"app","image":"registry.example/app:1","resources":{"requests":{"cpu":"%dm","memory":"%[2]dMi"}}}]`, pool, milliCPU)
	if app%3 == 0 {
		spec += `,"topologySpreadConstraints":[{"maxSkew":2,"topologyKey":"topology.kubernetes.io/zone","whenUnsatisfiable":"DoNotSchedule","labelSelector":` + selector + `}]`
	}
	if app%80 == 1 {
		annotations = `"karpenter.sh/do-not-disrupt":"true"`
	}
	if unavailable := min(app%80, 1); app%5 == 0 {
		c.add("poddisruptionbudgets", `{"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{%s"},"spec":{"maxUnavailable":%d,"selector":%s},
			"status":{"expectedPods":%d,"currentHealthy":%[4]d,"desiredHealthy":%d,"disruptionsAllowed":%[2]d}}`, name, unavailable, selector, replicas, replicas-unavailable)
	}
	c.add("deployments", `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{%s"},"spec":{"replicas":%d,"selector":%s,"template":{"metadata":{"labels":{"app":"app-%d"},"annotations":{%s}},"spec":{%s}}}}`,
		name, replicas, selector, app, annotations, spec)
	used := milliCPU * 6 / 10
	if app%20 == 2 {
		used /= 6
		c.add(history, `{"kind":"Deployment",%s","containers":[{"name":"app","milliCPUP99":%d,"milliCPU":[%[2]d],"memoryMiB":[%d]}]}`, name, used, milliCPU)
	}
	for i, node := range nodes {
		c.add("pods", `{"apiVersion":"v1","kind":"Pod","metadata":{%s-5d4f8b7c9-%d","uid":"%d-%[2]d","creationTimestamp":%[4]s,"labels":{"app":"app-%[3]d","pod-template-hash":"5d4f8b7c9"},"annotations":{%[5]s},
			"ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"app-%[3]d-5d4f8b7c9","controller":true}]},
			"spec":{"nodeName":"node-%04[6]d",%[7]s},"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`, name, i, app, longAgo, annotations, node, spec)
		c.add("pods.metrics.k8s.io", `{"metadata":{%s-5d4f8b7c9-%d"},"containers":[{"name":"app","usage":{"cpu":"%dm","memory":"%[3]dMi"}}]}`, name, i, used)
	}
}

// prices are those of 400 instance types in three zones.
func prices() string {
	const series = "karpenter_cloudprovider_instance_type_"
	var b strings.Builder
	for family := range 100 {
		for cores := 4; cores <= 32; cores *= 2 {
			name := fmt.Sprintf("f%d-%d", family, cores)
			fmt.Fprintf(&b, "%scpu_cores{instance_type=%q} %d\n%[1]smemory_bytes{instance_type=%[2]q} %[4]d\n", series, name, cores, cores<<32)
			for zone := range 3 {
				fmt.Fprintf(&b, "%soffering_price_estimate{instance_type=%q,zone=\"zone-%d\",capacity_type=\"on-demand\"} %.4f\n", series, name, zone, float64(cores)*(0.04+float64(family)/1e4))
			}
		}
	}
	return b.String()
}

func listOf(items []string) string {
	return `{"apiVersion":"v1","kind":"List","items":[` + strings.Join(items, ",") + `]}`
}

func (c cluster) write(dir string) error {
	files := map[string]string{"bundle.json": `{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`, "cluster/karpenter-metrics.txt": prices()}
	for list, items := range c {
		files["cluster/"+list+".json"] = listOf(items)
	}
	files["cluster/"+history+".json"] = `{"from":"2026-07-07T09:00:00Z","until":"2026-07-14T09:00:00Z","stepSeconds":604800,"workloads":[` + strings.Join(c[history], ",") + `]}`
	if err := os.MkdirAll(filepath.Join(dir, "cluster", "history"), 0o700); err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}
