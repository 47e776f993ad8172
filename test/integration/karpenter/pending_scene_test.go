//go:build unix

package karpenter

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Labels of the instance types in pendingCatalogue.
const (
	categoryLabel     = "karpenter.k8s.aws/instance-category"
	familyLabel       = "karpenter.k8s.aws/instance-family"
	cpuLabel          = "karpenter.k8s.aws/instance-cpu"
	capacityTypeLabel = "karpenter.sh/capacity-type"
	gpuResource       = "nvidia.com/gpu"
)

var pendingZones = []string{"eu-west-1a", "eu-west-1b", "eu-west-1c"}

// A poolRole is what a NodePool is for.
type poolRole string

const (
	generalPool poolRole = "general"
	gpuPool     poolRole = "gpu"
	spotPool    poolRole = "spot"
	armPool     poolRole = "arm"
	dataPool    poolRole = "data"
	searchPool  poolRole = "search"
)

var poolRoles = []poolRole{generalPool, gpuPool, spotPool, armPool, dataPool, searchPool}

// pendingPool is a NodePool with a node class of the same name.
type pendingPool struct {
	name   string
	role   poolRole
	labels map[string]string
	taints []corev1.Taint
	// allows has the values of each requirement, and minFamilies is the minValues of familyLabel.
	allows      map[string][]string
	minFamilies int
	limits      map[string]string
	replicas    int
	// hasNode gives the pool one node of 4 CPUs, which has no room for the Pending pod.
	hasNode bool
	// The node class is not Ready, or its launches fail.
	lacksSubnets, isSoldOut, isDenied bool
}

// pendingPod is what a workload asks of its nodes.
type pendingPod struct {
	requests, selector map[string]string
	// usesAffinity writes the selector as a node affinity.
	usesAffinity bool
	tolerations  []corev1.Toleration
	volumeZone   string
}

// pendingScene is a Deployment that the intended pool would serve, but for one fault.
type pendingScene struct {
	name     string
	fault    pendingFault
	pools    []*pendingPool
	intended *pendingPool
	pod      pendingPod
	replicas int
	// repair removes the fault from the scene. A fix without a patch describes that repair if it has one of the clues.
	repair func()
	clues  []string
}

// An obstacle is why a pool launches no node for a pod.
type obstacle string

const (
	taintObstacle     obstacle = "taint"
	limitObstacle     obstacle = "limits"
	notReadyObstacle  obstacle = "not Ready"
	staticObstacle    obstacle = "static"
	labelObstacle     obstacle = "label"
	zoneObstacle      obstacle = "zone"
	sizeObstacle      obstacle = "size"
	minValuesObstacle obstacle = "minValues"
	capacityObstacle  obstacle = "no capacity"
	deniedObstacle    obstacle = "launch denied"
)

type pendingFault struct {
	obstacle obstacle
	// roles are those that the intended pool can have. A pool of the role rival would be as good an answer, so the scene has none.
	roles []poolRole
	rival poolRole
	// cause brings the fault about in a scene that works, and sets the scene's repair.
	cause func(*pendingScene, *rand.Rand)
}

// pendingFaults has the obstacles with a typed fix twice.
var pendingFaults = []pendingFault{
	{obstacle: taintObstacle, roles: []poolRole{gpuPool}, cause: dropToleration},
	{obstacle: taintObstacle, roles: []poolRole{dataPool, spotPool, armPool}, cause: dropToleration},
	{obstacle: limitObstacle, roles: []poolRole{generalPool, gpuPool}, cause: fillIntendedPool},
	{obstacle: limitObstacle, roles: []poolRole{dataPool, spotPool, armPool}, cause: fillIntendedPool},
	{obstacle: notReadyObstacle, roles: poolRoles, cause: loseSubnets},
	{obstacle: staticObstacle, roles: []poolRole{dataPool, gpuPool}, cause: makeStatic},
	{obstacle: labelObstacle, roles: []poolRole{generalPool, dataPool}, rival: armPool, cause: selectARM},
	{obstacle: labelObstacle, roles: []poolRole{spotPool}, cause: misspellSelector},
	{obstacle: zoneObstacle, roles: []poolRole{generalPool, dataPool}, cause: addVolumeInOtherZone},
	{obstacle: sizeObstacle, roles: []poolRole{generalPool, dataPool, spotPool}, cause: requestLargerNode},
	{obstacle: minValuesObstacle, roles: []poolRole{spotPool, dataPool}, cause: requireMoreFamilies},
	{obstacle: capacityObstacle, roles: []poolRole{gpuPool, gpuPool, dataPool}, cause: sellOut},
	{obstacle: deniedObstacle, roles: []poolRole{generalPool, gpuPool, dataPool}, cause: denyLaunches},
}

func oneOf[T any](rng *rand.Rand, values ...T) T { return values[rng.IntN(len(values))] }

// generatePending returns scene i of a sample. The faults take turns, in an order that depends on the seed.
func generatePending(seed uint64, i int) *pendingScene {
	order := rand.New(rand.NewPCG(seed, 0)).Perm(len(pendingFaults))
	rng := rand.New(rand.NewPCG(seed, uint64(i+1)))
	scene := &pendingScene{name: fmt.Sprint("app-", i), fault: pendingFaults[order[i%len(order)]], replicas: oneOf(rng, 1, 1, 2)}
	intended := oneOf(rng, scene.fault.roles...)
	others := slices.DeleteFunc(slices.Clone(poolRoles[1:]), func(role poolRole) bool { return role == intended || role == scene.fault.rival })
	rng.Shuffle(len(others), func(a, b int) { others[a], others[b] = others[b], others[a] })
	roles := slices.Concat(slices.Compact([]poolRole{intended, generalPool}), others)
	for _, role := range roles[:oneOf(rng, 2, 3, 3, 4, 4)] {
		// A team's pool without a taint would also take a pod that selects nothing.
		mayBeOpen := intended != generalPool && (role != intended || scene.fault.obstacle != taintObstacle)
		scene.pools = append(scene.pools, generatePool(rng, role, fmt.Sprintf("%s-%d", role, i), mayBeOpen))
	}
	scene.intended = scene.pools[0]
	if hasFullPool := rng.IntN(3) > 0; hasFullPool {
		oneOf(rng, scene.pools[1:]...).fill(rng)
	}
	scene.pod = scene.intended.generatePod(rng)
	scene.fault.cause(scene, rng)
	return scene
}

func generatePool(rng *rand.Rand, role poolRole, name string, mayBeOpen bool) *pendingPool {
	pool := &pendingPool{name: name, role: role, hasNode: role == generalPool || rng.IntN(2) == 0,
		allows: map[string][]string{corev1.LabelArchStable: {"amd64"}, capacityTypeLabel: {"on-demand"}}}
	if rng.IntN(2) == 0 {
		pool.allows[corev1.LabelTopologyZone] = pendingZones[:2]
	}
	taint := corev1.Taint{Key: oneOf(rng, "dedicated", "workload"), Value: string(role), Effect: corev1.TaintEffectNoSchedule}
	if role == gpuPool {
		pool.taints = []corev1.Taint{oneOf(rng, taint, corev1.Taint{Key: gpuResource, Effect: corev1.TaintEffectNoSchedule})}
		maps.Copy(pool.allows, oneOf(rng, map[string][]string{familyLabel: {"g5", "g6"}}, map[string][]string{corev1.LabelInstanceTypeStable: {"g6.xlarge", "g6.2xlarge"}}))
		return pool
	}
	pool.allows[cpuLabel] = []string{"4", "8", "16"}
	maps.Copy(pool.allows, oneOf(rng, map[string][]string{categoryLabel: {"c", "m", "r"}}, map[string][]string{familyLabel: familiesWithoutGPU}))
	switch role {
	case generalPool:
		return pool
	case spotPool:
		pool.allows[capacityTypeLabel] = []string{"spot"}
	case armPool:
		pool.allows[corev1.LabelArchStable] = []string{"arm64"}
	default:
		pool.labels = map[string]string{"team": string(role)}
		if mayBeOpen && rng.IntN(3) == 0 {
			return pool
		}
	}
	pool.taints = []corev1.Taint{taint}
	return pool
}

var familiesWithoutGPU = []string{"c7i", "m6i", "m7g", "m7i", "r7i"}

// fill gives the pool one node, and limits that allow no other.
func (p *pendingPool) fill(rng *rand.Rand) {
	p.hasNode = true
	p.limits = map[string]string{"cpu": "4"}
	if p.role == gpuPool && rng.IntN(2) == 0 {
		p.limits = map[string]string{gpuResource: "1"}
	}
}

// generatePod returns a pod that asks for this pool in one of the usual ways.
func (p *pendingPool) generatePod(rng *rand.Rand) pendingPod {
	pod := p.tolerantPod(oneOf(rng, "2", "2500m", "3"))
	pod.usesAffinity = rng.IntN(3) == 0
	switch p.role {
	case spotPool:
		pod.selector[capacityTypeLabel] = "spot"
	case armPool:
		pod.selector[corev1.LabelArchStable] = "arm64"
	case dataPool, searchPool:
		maps.Copy(pod.selector, oneOf(rng, p.labels, p.labels, map[string]string{poolLabel: p.name}))
	}
	if rng.IntN(2) == 0 {
		pod.tolerations = append(pod.tolerations, unrelatedToleration)
	}
	return pod
}

// unrelatedToleration matches no pool. A fix has to keep it.
var unrelatedToleration = corev1.Toleration{Key: "example.com/maintenance", Operator: corev1.TolerationOpExists}

// tolerantPod tolerates the pool's taints and requests its device, but selects nothing.
func (p *pendingPool) tolerantPod(cpu string) pendingPod {
	pod := pendingPod{requests: map[string]string{"cpu": cpu, "memory": "1Gi"}, selector: map[string]string{}}
	if p.role == gpuPool {
		pod.requests[gpuResource] = "1"
	}
	for _, taint := range p.taints {
		pod.tolerations = append(pod.tolerations, corev1.Toleration{Key: taint.Key, Value: taint.Value, Effect: taint.Effect})
	}
	return pod
}

// allowOnlyOneType returns the pool's only instance type from now on, which has 4 CPUs.
func (p *pendingPool) allowOnlyOneType() string {
	instanceType := "m7i.xlarge"
	if p.role == gpuPool {
		instanceType = "g6.xlarge"
	}
	for _, label := range []string{categoryLabel, familyLabel, cpuLabel} {
		delete(p.allows, label)
	}
	p.allows[corev1.LabelInstanceTypeStable] = []string{instanceType}
	return instanceType
}

func dropToleration(s *pendingScene, _ *rand.Rand) {
	all := s.pod.tolerations
	s.pod.tolerations = all[1:]
	s.repair = func() { s.pod.tolerations = all }
	s.clues = []string{"olerat"}
}

func fillIntendedPool(s *pendingScene, rng *rand.Rand) {
	s.intended.fill(rng)
	s.repair = func() { s.intended.limits = nil }
	s.clues = []string{"limits"}
}

func loseSubnets(s *pendingScene, _ *rand.Rand) {
	s.intended.lacksSubnets = true
	s.repair = func() { s.intended.lacksSubnets = false }
	s.clues = []string{"node class", "nodeclass"}
}

func makeStatic(s *pendingScene, _ *rand.Rand) {
	s.intended.allowOnlyOneType()
	s.intended.hasNode = true
	s.intended.replicas = 1
	s.repair = func() { s.intended.replicas += s.replicas }
	s.clues = []string{"replicas"}
}

func selectARM(s *pendingScene, _ *rand.Rand) {
	s.pod.selector[corev1.LabelArchStable] = "arm64"
	s.repair = func() { s.intended.allows[corev1.LabelArchStable] = []string{"amd64", "arm64"} }
	s.clues = []string{"arm64"}
}

func misspellSelector(s *pendingScene, _ *rand.Rand) {
	right := s.pod.selector
	s.pod.selector = map[string]string{"capacity-type": "spot"}
	s.repair = func() { s.pod.selector = right }
	s.clues = []string{capacityTypeLabel}
}

func addVolumeInOtherZone(s *pendingScene, _ *rand.Rand) {
	s.replicas = 1
	s.pod.volumeZone = pendingZones[2]
	s.intended.allows[corev1.LabelTopologyZone] = pendingZones[:2]
	s.repair = func() { s.intended.allows[corev1.LabelTopologyZone] = pendingZones }
	s.clues = []string{s.pod.volumeZone}
}

func requestLargerNode(s *pendingScene, rng *rand.Rand) {
	maps.Copy(s.pod.requests, oneOf(rng, map[string]string{"cpu": "24"}, map[string]string{"memory": "200Gi"}))
	s.repair = func() { s.intended.allows[cpuLabel] = []string{"4", "8", "16", "32"} }
	s.clues = []string{"larger", cpuLabel}
}

// requireMoreFamilies requests memory that only the family r7i has in the allowed sizes.
func requireMoreFamilies(s *pendingScene, rng *rand.Rand) {
	s.pod.requests["memory"] = "90Gi"
	s.intended.allows[familyLabel] = familiesWithoutGPU
	s.intended.minFamilies = oneOf(rng, 2, 3)
	s.repair = func() { s.intended.minFamilies = 0 }
	s.clues = []string{"minValues"}
}

func sellOut(s *pendingScene, _ *rand.Rand) {
	soldOut := s.intended.allowOnlyOneType()
	s.intended.isSoldOut = true
	s.repair = func() {
		s.intended.allows[corev1.LabelInstanceTypeStable] = []string{soldOut, strings.Replace(soldOut, "xlarge", "2xlarge", 1)}
	}
	s.clues = []string{"instance type", "more types"}
}

func denyLaunches(s *pendingScene, _ *rand.Rand) {
	s.replicas = 1 // a second pod would get no event if it came after the first launch, which stops Karpenter
	s.intended.isDenied = true
	s.repair = func() { s.intended.isDenied = false }
	s.clues = []string{"permission", "IAM", "policy"}
}

func (s *pendingScene) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s of %s stops %d of %+v", s.fault.obstacle, s.intended.name, s.replicas, s.pod)
	for _, pool := range s.pools {
		fmt.Fprintf(&text, "\n%+v", *pool)
	}
	return text.String()
}
