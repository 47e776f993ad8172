package drains

import (
	"fmt"
	"strings"
)

// site is a namespace with a pool of its own: two nodes in zone one, and one in zone two.
type site struct {
	// name is also the strategy, which poolLabel makes the default.
	name, poolLabel string
	// harm is the right first answer.
	harm map[string]string
}

var sites = []site{
	{"in-place", "kops.k8s.io/instancegroup", map[string]string{"gateway": "blocked", "ledger": "blocked", "mesh": "blocked", "twice": "blocked", "scratch": "lost", "db": "down"}},
	{"surge", "eks.amazonaws.com/nodegroup", map[string]string{"gateway": "blocked", "ledger": "blocked", "mesh": "blocked", "twice": "blocked", "scratch": "lost"}},
}

func (s site) node(name, zone string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %[1]s, labels: {site: %[2]s, %[3]s: %[2]s, kubernetes.io/hostname: %[1]s,
		topology.kubernetes.io/zone: %[4]s}}, status: {capacity: %[5]s, allocatable: %[5]s}}`, name, s.name, s.poolLabel, zone, `{cpu: "4", memory: 16Gi, pods: "110"}`)
}

func (s site) deployment(name string, replicas int, spec string) string {
	return scene{name: s.name}.deployment(name, replicas, "400m", spec)
}

func (s site) object(apiVersion, kind, name, spec string) string {
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {namespace: %s, name: %s}, spec: {%s}}", apiVersion, kind, s.name, name, spec)
}

func (s site) budget(name, app, spec string) string {
	return s.object("policy/v1", "PodDisruptionBudget", name, spec+", selector: {matchLabels: {app: "+app+"}}")
}

func (s site) manifests() []string {
	return []string{
		"{apiVersion: v1, kind: Namespace, metadata: {name: " + s.name + "}}",
		s.node(s.name+"-1", "one"), s.node(s.name+"-2", "one"), s.node(s.name+"-3", "two"),
		s.deployment("web", 3, constraints[1].spec), s.budget("web", "web", "maxUnavailable: 1"),
		s.deployment("gateway", 1, ""), s.budget("gateway", "gateway", "minAvailable: 1"),
		s.deployment("ledger", 2, ""), s.budget("ledger", "ledger", "minAvailable: 2"),
		s.deployment("twice", 2, ""), s.budget("twice", "twice", "maxUnavailable: 1"),
		s.deployment("mesh", 1, ""), s.budget("mesh", "mesh", "minAvailable: 1"),
		s.object("autoscaling/v2", "HorizontalPodAutoscaler", "mesh", "minReplicas: 1, maxReplicas: 4, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: mesh}"),
		s.object("v1", "PersistentVolume", s.name, `accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: disk.example.com, volumeHandle: `+s.name+`},
			nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [two]}]}]}}`),
		s.object("v1", "PersistentVolumeClaim", "data", "accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: "+s.name),
		strings.Replace(s.deployment("db", 1, "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],"), "Deployment", "StatefulSet", 1),
	}
}

func (s site) barePod() string {
	return s.object("v1", "Pod", "scratch", "nodeSelector: {site: "+s.name+"}, containers: [{name: app, image: app.invalid/app}]")
}
