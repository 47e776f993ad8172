package drains

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// constraints are what may keep the replacement of a pod of the Deployment web off the other nodes.
var constraints = []struct{ name, cpu, spec string }{
	{"room", "2500m", ""},
	{"anti-affinity", "100m", `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
		{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},`},
	{"spread", "100m", `topologySpreadConstraints: [
		{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}],`},
	{"spread-honor", "100m", `topologySpreadConstraints: [
		{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: web}}}],`},
}

// scene is a namespace with nodes of its own. Its sizes leave no choice of the scheduler that would change the verdict.
type scene struct {
	name                     string
	constraint               int
	nodes, replicas, drained int
	// budget is the spec of the PodDisruptionBudget, if there is one.
	budget string
}

// fillers is the number of small pods that run beside web.
const fillers = 2

func generate(seed uint64, i int) scene {
	random := rand.New(rand.NewPCG(seed, uint64(i)))
	budgets := []string{"", "", "maxUnavailable: 1", "maxUnavailable: 1", "maxUnavailable: 25%", "minAvailable: 80%"}
	s := scene{name: fmt.Sprint("drain-", i), constraint: i % len(constraints), nodes: 4, drained: 1 + random.IntN(2), budget: budgets[random.IntN(len(budgets))]}
	s.replicas = s.nodes - s.drained
	if lacksNode := i/len(constraints)%2 == 1; lacksNode {
		s.replicas = s.nodes
	}
	return s
}

func (s scene) String() string {
	return fmt.Sprintf("%s (%s, %d replicas on %d nodes, %d drained, PDB %q)", s.name, constraints[s.constraint].name, s.replicas, s.nodes, s.drained, s.budget)
}

func (s scene) nodeManifests() []string {
	const room = `{cpu: "4", memory: 16Gi, pods: "110"}`
	manifests := []string{fmt.Sprintf("{apiVersion: v1, kind: Namespace, metadata: {name: %s}}", s.name)}
	for i := range s.nodes {
		manifests = append(manifests, fmt.Sprintf(
			"{apiVersion: v1, kind: Node, metadata: {name: %[1]s-%[2]d, labels: {site: %[1]s, kubernetes.io/hostname: %[1]s-%[2]d}}, status: {capacity: %[3]s, allocatable: %[3]s}}",
			s.name, i, room))
	}
	return manifests
}

func (s scene) workloadManifests() []string {
	constraint := constraints[s.constraint]
	manifests := []string{s.deployment("web", s.replicas, constraint.cpu, constraint.spec), s.deployment("filler", fillers, "100m", "")}
	if s.budget != "" {
		manifests = append(manifests, fmt.Sprintf(
			"{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {namespace: %s, name: web}, spec: {%s, selector: {matchLabels: {app: web}}}}", s.name, s.budget))
	}
	return manifests
}

func (s scene) deployment(name string, replicas int, cpu, spec string) string {
	manifest := fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: %[1]s, name: %[2]s}, spec: {replicas: %[3]d,
		selector: {matchLabels: {app: %[2]s}}, template: {metadata: {labels: {app: %[2]s}}, spec: {%[5]s nodeSelector: {site: %[1]s},
		containers: [{name: app, image: app.invalid/app, resources: {requests: {cpu: %[4]s, memory: 64Mi}}}]}}}}`, s.name, name, replicas, cpu, spec)
	return strings.Join(strings.Fields(manifest), " ")
}
