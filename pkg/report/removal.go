package report

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Removal is the record of a pod or node that was removed, or of a Job that ended.
type Removal struct {
	Subject Subject `json:"subject"`
	// At is when the removal began. From history, it is the last sample.
	At metav1.Time `json:"at,omitzero"`
	// Node is where a pod ran, and NodeClaim is that node's. Both are empty if no trace names them.
	Node      string `json:"node,omitempty"`
	NodeClaim string `json:"nodeClaim,omitempty"`
	// Workload is the owner of a pod.
	Workload Subject `json:"workload,omitzero"`
	// Actor is the component that removed it, such as Karpenter. It is empty if no trace shows one.
	Actor string `json:"actor,omitempty"`
	// Cause is why, such as Drifted or Rollout. Detail is what the cause names: a preempting pod, a strategy, a taint or a revision.
	Cause  Reason `json:"cause"`
	Detail string `json:"detail,omitempty"`
	// EmptiedBy is the cause that took the pods off a node before an autoscaler removed it as unneeded.
	EmptiedBy Reason `json:"emptiedBy,omitempty"`
	// Summary says the actor and the cause in words.
	Summary string `json:"summary"`
	// Confidence is that of the actor and the cause.
	Confidence Confidence `json:"confidence"`
	Because    []Evidence `json:"because,omitempty"`
}
