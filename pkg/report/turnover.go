package report

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Turnover is how often an autoscaler removed the nodes of a NodePool or a node group in a time range.
type Turnover struct {
	NodePool string `json:"nodePool"`
	// NodeGroup is set if NodePool names a node group of Cluster Autoscaler, whose only reason is ScaleDown.
	NodeGroup bool `json:"nodeGroup,omitempty"`
	// Source is "events" or "history": what From, Until, Nodes and Launched come from.
	Source string      `json:"source"`
	From   metav1.Time `json:"from"`
	Until  metav1.Time `json:"until"`
	// Nodes counts the disrupted nodes by reason: Underutilized, Empty, Drifted, Expired, Interrupted, Unhealthy, or Deleted if no
	// reason is recorded.
	Nodes    map[Reason]int `json:"nodes,omitempty"`
	Launched int            `json:"launched"`
	// Drift lists the reasons of the Drifted conditions that are known, such as AMIDrift.
	Drift []string `json:"drift,omitempty"`
	// Pods counts the evictions that events still show, and Workloads are their owners, the most affected first.
	Pods      int                `json:"pods"`
	Workloads []TurnoverWorkload `json:"workloads,omitempty"`
	// Surges are the workloads whose rollouts launched a node for their additional pods, which consolidation then removed.
	Surges []Subject `json:"surges,omitempty"`
	// Loops counts the disruptions that removed a replacement, or that were soon followed by a new node.
	Loops int `json:"loops,omitempty"`
	// High is set if nodes are replaced repeatedly. Then Reason is the main one, and PerDay, the replacements per node
	// and day, is at least Threshold.
	High      bool    `json:"high"`
	Reason    Reason  `json:"reason,omitempty"`
	PerDay    float64 `json:"perDay,omitempty"`
	Threshold float64 `json:"threshold,omitempty"`
}

// TurnoverWorkload counts the evicted pods of one workload.
type TurnoverWorkload struct {
	Subject
	Pods int `json:"pods"`
}
