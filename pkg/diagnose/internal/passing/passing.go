// Package passing has the usual time of every state that ends by itself. Until a state outlasts that time it is only information:
// its finding keeps its code, ranks behind every lasting cause, and does not stop a simulation.
package passing

import (
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The table. A time is the default of the controller that ends the state, or says what it is derived from.
const (
	// Launch: a NodeClaim has no instance. The cloud's API answers in seconds, and Karpenter pauses all disruption meanwhile.
	Launch = time.Minute
	// Join: an instance has no Node. Karpenter's launch timeout; at its registration timeout, NewNode, it deletes the evidence.
	Join = 5 * time.Minute
	// NodeStart: a new Node is not Ready or not initialized. The default toleration of the not-ready taint.
	NodeStart = 5 * time.Minute
	// NewNode: a pod waits for a node that is launching. Karpenter's registration timeout, and --max-node-provision-time.
	NewNode = 15 * time.Minute
	// Nomination: a pod stays Pending although Karpenter has nominated a node for it. Nine nomination windows of 20 s.
	Nomination = 3 * time.Minute

	// Scheduling: a pod has no node. Terminating pods free resources within their grace period, and an autoscaler reports by then.
	Scheduling = 2 * time.Minute
	// PodSetup: volumes or the sandbox are not ready. The kubelet's mount attempt times out after 2m3s and is retried.
	PodSetup = 3 * time.Minute
	// ContainerCreation: the kubelet retries a pull after 10, 20 and 40 s, and a missing ConfigMap at each sync.
	ContainerCreation = time.Minute
	// Probes: a new container has not passed its probes. Twice the default of 3 failures, 10 s apart.
	Probes = time.Minute
	// PodStart: a pod is running and not Ready yet. The kubelet's longest restart back-off.
	PodStart = 5 * time.Minute
	// PodCleanup: a pod remains after its grace period while the kubelet cleans up. What Karpenter waits for one.
	PodCleanup = time.Minute
	// PodStop: such a pod holds up a drain. Five times PodCleanup.
	PodStop = 5 * time.Minute

	// Rollout: pods are being replaced, which includes image pulls and init containers. A Deployment's progressDeadlineSeconds.
	Rollout = 10 * time.Minute
	// NewJob: a Job's pod blocks disruption. A Job has no default deadline, so it gets that of a rollout.
	NewJob = Rollout

	// Timer: the longest consolidateAfter that is only a pause after a rollout. Karpenter's own example has it.
	Timer = time.Minute
	// DisruptionPass: Karpenter looks for a command every 10 s, and validates it 15 s later.
	DisruptionPass = 25 * time.Second

	// Drain: a node is cordoned or chosen for disruption. Cluster Autoscaler's --max-graceful-termination-sec.
	Drain = 10 * time.Minute
	// Reboot: a node is drained and restarted. Karpenter replaces it if it is not back after 20 minutes.
	Reboot = Drain + 20*time.Minute
)

// Within reports whether a state that began at since has lasted less than its usual duration. It returns false if since is unknown, or is
// further in the future than clock skew explains.
func Within(usual time.Duration, since, now time.Time) bool {
	age := now.Sub(since)
	return !since.IsZero() && age > -time.Minute && age < usual
}

// Mark marks a finding as describing a transient state, and lowers its severity to Info.
func Mark(f *check.Finding) {
	f.Severity = report.Info
	f.Passing = true
}

// Wait marks a finding as transient, and replaces its fixes, which assume a lasting state, with advice to wait.
func Wait(f *check.Finding, note string) {
	Mark(f)
	f.ShortFix = "wait"
	f.Remedies = []check.Remedy{check.Wait(note)}
}
