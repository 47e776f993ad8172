package scheduler

import (
	"fmt"
	"math/rand/v2"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// generator writes objects as YAML. It draws from few values, so that constraints often meet.
type generator struct{ *rand.Rand }

func (g generator) oneOf(values ...string) string { return values[g.IntN(len(values))] }

// sometimes returns one of the fields, followed by a comma, in the given percentage of calls.
func (g generator) sometimes(percent int, fields ...string) string {
	if g.IntN(100) >= percent {
		return ""
	}
	return g.oneOf(fields...) + ", "
}

const (
	zone     = corev1.LabelTopologyZone
	hostname = corev1.LabelHostname
)

func (g generator) node(name string, index int) string {
	labels := fmt.Sprintf("%s: host-%d, rack: '%d', ", hostname, index, g.IntN(3)) +
		g.sometimes(90, zone+": a", zone+": a", zone+": b", zone+": c") + g.sometimes(60, "disk: ssd", "disk: hdd")
	spec := g.sometimes(8, "unschedulable: true") +
		g.sometimes(25, "taints: [{key: dedicated, value: "+g.oneOf("batch", "web")+", effect: "+g.oneOf("NoSchedule", "NoExecute", "PreferNoSchedule")+"}]")
	room := fmt.Sprintf("{cpu: %s, memory: %s, pods: %s, ephemeral-storage: 10Gi, %s}",
		g.oneOf("2", "4", "8"), g.oneOf("4Gi", "8Gi"), g.oneOf("2", "4", "110", "110"), g.sometimes(40, "example.org/gpu: 1"))
	return fmt.Sprintf("{metadata: {name: %s, labels: {%s}}, spec: {%s}, status: {capacity: %s, allocatable: %[4]s}}", name, labels, spec, room)
}

func (g generator) container(name, more string) string {
	requests := g.sometimes(70, "cpu: 100m", "cpu: 500m", "cpu: 1", "cpu: 2") + g.sometimes(60, "memory: 256Mi", "memory: 1Gi", "memory: 3Gi") +
		g.sometimes(10, "ephemeral-storage: 6Gi")
	port := "{containerPort: 80, hostPort: 80, " + g.sometimes(20, "protocol: UDP") + g.sometimes(30, "hostIP: 127.0.0.1", "hostIP: 127.0.0.2") + "}"
	return fmt.Sprintf("{name: %s, image: app.invalid/app, resources: {requests: {%s}, limits: {%s}}, %s}",
		name, requests, g.sometimes(6, "example.org/gpu: 1"), more+g.sometimes(25, "ports: ["+port+"]"))
}

func (g generator) selection(key string) string {
	selector := g.oneOf("{matchLabels: {app: web}}", "{matchLabels: {app: web}}", "{matchLabels: {app: db}}", "{matchExpressions: [{key: app, operator: Exists}]}", "{}")
	return "topologyKey: " + key + ", labelSelector: " + selector + ", "
}

func (g generator) terms() string {
	term := func() string {
		namespaces := g.sometimes(25, "namespaces: [other]", "namespaces: [shop, other]", "namespaceSelector: {}",
			"namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}")
		if namespaces == "" {
			namespaces = g.sometimes(3, "namespaceSelector: {matchLabels: {team: shop}}")
		}
		return "{" + g.selection(g.oneOf(hostname, zone)) + namespaces + g.sometimes(20, "matchLabelKeys: [revision]", "mismatchLabelKeys: [revision]") + "}"
	}
	return "{requiredDuringSchedulingIgnoredDuringExecution: [" + g.sometimes(20, term()) + term() + "]}"
}

func (g generator) spread(key string) string {
	return "{" + g.selection(key) + "maxSkew: " + g.oneOf("1", "1", "1", "2") + ", " + g.sometimes(20, "matchLabelKeys: [revision]") +
		g.sometimes(25, "nodeTaintsPolicy: Honor") + g.sometimes(25, "nodeAffinityPolicy: Ignore") +
		"whenUnsatisfiable: " + g.oneOf("DoNotSchedule", "DoNotSchedule", "DoNotSchedule, minDomains: 3", "ScheduleAnyway") + "}"
}

func (g generator) nodeTerms() string {
	term := func() string {
		return "{matchExpressions: [{key: " + g.oneOf(zone+", operator: In, values: [a, c]", "disk, operator: NotIn, values: [hdd]",
			"disk, operator: DoesNotExist", "rack, operator: Gt, values: ['0']") + "}]}"
	}
	return "{requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [" + g.sometimes(30, term()) + term() + "]}}"
}

func (g generator) pod(namespace, name, spec string) string {
	initContainer := g.container("init", g.sometimes(50, "restartPolicy: Always"))
	return fmt.Sprintf("{metadata: {namespace: %s, name: %s, labels: {app: %s, revision: %s}}, spec: {containers: [%s], %s}}",
		namespace, name, g.oneOf("web", "web", "db"), g.oneOf("old", "new"), g.container("app", ""), spec+g.sometimes(15, "initContainers: ["+initContainer+"]"))
}

func claiming(name string) string {
	return "volumes: [{name: data, persistentVolumeClaim: {claimName: " + name + "}}]"
}

func (g generator) runningPod(name, node string) string {
	spec := "nodeName: " + node + ", " + g.sometimes(8, "affinity: {podAntiAffinity: "+g.terms()+"}") + g.sometimes(15, claiming("exclusive"))
	return g.pod(g.oneOf("shop", "shop", "shop", "other"), name, spec)
}

func (g generator) newPod(name string) string {
	affinity := g.sometimes(15, "nodeAffinity: "+g.nodeTerms()) + g.sometimes(20, "podAffinity: "+g.terms()) + g.sometimes(20, "podAntiAffinity: "+g.terms())
	return g.pod("shop", name, strings.Join([]string{
		"affinity: {" + affinity + "}, ",
		"topologySpreadConstraints: [" + g.sometimes(30, g.spread(zone)) + g.sometimes(20, g.spread(hostname)) + "], ",
		g.sometimes(10, "nodeSelector: {disk: ssd}", "nodeSelector: {"+zone+": a}"),
		g.sometimes(30, "tolerations: [{operator: Exists}]", "tolerations: [{key: dedicated, value: web}]", "tolerations: [{key: dedicated, operator: Exists, effect: NoSchedule}]"),
		g.sometimes(30, claiming(volumes[g.IntN(len(volumes))].name)),
	}, ""))
}

func reachableFrom(key, values string) string {
	return "nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: " + key + ", operator: In, values: [" + values + "]}]}]}},"
}

// volumes are each bound to the claim of the same name in namespace shop.
var volumes = []struct{ name, mode, labels, affinity string }{
	{name: "zonal", mode: "ReadWriteOnce", affinity: reachableFrom(zone, "a")},
	{name: "regional", mode: "ReadWriteOnce", affinity: reachableFrom(zone, "b, c")},
	{name: "local", mode: "ReadWriteOnce", affinity: reachableFrom(hostname, "host-1")},
	{name: "labelled", mode: "ReadWriteOnce", labels: corev1.LabelFailureDomainBetaZone + ": b__c"},
	{name: "shared", mode: "ReadWriteMany"},
	{name: "exclusive", mode: "ReadWriteOncePod"},
}
