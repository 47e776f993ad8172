package collect

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/debugpods"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// Access bounds how a cluster is read. Each includes those before it.
type Access string

const (
	// AccessAPI reads the API server, and kubelets through it.
	AccessAPI Access = "api"
	// AccessExec also reads, in the containers of the pods asked for, their own
	// cgroup.
	AccessExec Access = "exec"
	// AccessNode also makes a pod on each node, which reads the node's files.
	AccessNode Access = "node"
)

// NodePods is how node pods are made.
type NodePods struct {
	nodepod.Options
	// Via reads in pods that are there instead, so that none is made.
	Via nodepod.Via
	// Connection is for the commands in warnings.
	Connection change.Connection
	// Sample is the time between two samples, 0 for one sample. AsNeeded takes one if the question needs no rates,
	// or if no container of its subject runs.
	Sample   time.Duration
	AsNeeded bool
	// RunID gives a new name for each pod.
	RunID func() string
	// Mark is a number that nobody on a node can know: see [reader.Options].
	Mark uint32
	// Making is told of each node pod before it is made; nil if nobody asks.
	Making func(*corev1.Pod)
	// Executing is called before each command in a container of the user; nil if nobody asks.
	Executing func(pod types.NamespacedName, container string)
	// ResetsTimer is told of each Karpenter node before a pod is made there, which restarts its consolidateAfter; nil if nobody asks.
	ResetsTimer func(node string)
	// SparedTimer, if set, is told of each Karpenter node without a symptom instead, and no pod is made there.
	SparedTimer func(node string)
	// Phase tells what is done on a node now; nil if nobody asks.
	Phase func(node, what string)
	// SlowStart is told the state of a pod that has not started after 3 seconds, and "" when a wait ends; nil if nobody asks.
	SlowStart func(node, state string)
	// Warn tells of a pod that could not be deleted, and of one that others may have to
	// make room for.
	Warn func(string)
}

func (n NodePods) config() debugpods.Config {
	return debugpods.Config{Options: n.Options, Via: n.Via, Connection: n.Connection, Sample: n.Sample, RunID: n.RunID, Mark: n.Mark, Making: n.Making, Phase: n.Phase,
		SlowStart: n.SlowStart, Warn: n.Warn}
}
