package admission

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodRules are the rules about a pod.
var PodRules []check.Rule[*facts.Pod]

// NodeRules are the rules about a node.
var NodeRules []check.Rule[*facts.Node]

// The functions with which a rule's file registers it.
var (
	podRule  = check.RegistryOf(podOf, &PodRules)
	nodeRule = check.RegistryOf(nodeOf, &NodeRules)
)

// Simulator answers questions about a pod or kubelet settings that do not exist yet. The driver supplies the
// rules of other packages that judge the simulated node.
type Simulator struct {
	// Start report why a kubelet does not start, Cores report CPUs that it assigns twice.
	Start, Cores []check.Rule[*facts.Node]
	// Placement judge the CPUs and memory of a pod.
	Placement []check.Rule[*facts.Pod]
}

// startFindings returns the findings about a kubelet that would not start.
func (sim Simulator) startFindings(n *nodeView) []check.Finding {
	return slices.Concat(check.Apply(sim.Start, n.Node), nodeWouldHang(n), cgroupV1AfterUpgrade(n))
}
