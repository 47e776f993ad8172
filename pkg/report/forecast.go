package report

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ForecastStep is one removal that an autoscaler makes by itself in the simulation.
type ForecastStep struct {
	// Order counts the steps of the whole cluster, from 1.
	Order int `json:"order"`
	// Method is Emptiness, Drift, MultiNode or SingleNode for Karpenter, and ScaleDown for Cluster Autoscaler. It is Provisioning for
	// the nodes that are being deleted already.
	Method string `json:"method"`
	// From is the earliest time, unless that is now. FromText is that time on the reader's clock.
	From     metav1.Time `json:"from,omitzero"`
	FromText string      `json:"-"`
	// AfterMove is set if the step waits for a consolidateAfter that an earlier step restarts. Its time is then unknown, and later than From.
	AfterMove bool              `json:"afterMove,omitempty"`
	Nodes     []ForecastRemoval `json:"nodes"`
	// Launches are the replacements.
	Launches []ForecastNode `json:"launches,omitempty"`
	// HourlySaving is in dollars, and absent if a price is not known. It can be negative for Drift.
	HourlySaving *float64 `json:"hourlySaving,omitempty"`
	// Score is that of the policy Balanced, which requires 0.5.
	Score float64 `json:"score,omitempty"`
	// TiedWith are up to 8 nodes that the autoscaler may take first.
	TiedWith []ForecastNode `json:"tiedWith,omitempty"`
	// Doubt is what the real autoscaler shows against the step.
	Doubt string `json:"doubt,omitempty"`
}

// ForecastNode is a node in a forecast. One that the simulation launches has no name.
type ForecastNode struct {
	Name         string `json:"name,omitempty"`
	Pool         string `json:"pool,omitempty"`
	InstanceType string `json:"instanceType,omitempty"`
	// HourlyCost is in dollars. Only the nodes that a step removes or launches have it.
	HourlyCost float64 `json:"hourlyCost,omitempty"`
}

// ForecastRemoval is a node that a step removes.
type ForecastRemoval struct {
	ForecastNode
	// Consolidation tries the node with the highest SavingsRatio first, which is its hourly price divided by its DisruptionCost. Older
	// versions of Karpenter have no ratio, and start with the lowest cost.
	DisruptionCost float64 `json:"disruptionCost,omitempty"`
	SavingsRatio   float64 `json:"savingsRatio,omitempty"`
	// Moves are those of the autoscaler's simulation. kube-scheduler may choose other nodes.
	Moves []ForecastMove `json:"moves,omitempty"`
}

// ForecastMove lists the pods, as namespace/name, that move to one node. To is absent for pods that no controller recreates.
type ForecastMove struct {
	To   *ForecastNode `json:"to,omitempty"`
	Pods []string      `json:"pods"`
}

// PriceSource counts the nodes whose price has one source.
type PriceSource struct {
	Source string `json:"source"`
	Field  string `json:"field"`
	Nodes  int    `json:"nodes"`
}

// Departure is a node that Karpenter has removed, is removing, or has marked for removal.
type Departure struct {
	Stage DepartureStage `json:"stage"`
	// Node is absent if the node is gone, and no event links it to its NodeClaim.
	Node      string `json:"node,omitempty"`
	NodeClaim string `json:"nodeClaim"`
	// At is when the stage began.
	At metav1.Time `json:"at,omitzero"`
	// Reason is absent if nothing records one. Drift is the reason of the condition Drifted.
	Reason Reason `json:"reason,omitempty"`
	Drift  string `json:"drift,omitempty"`
	// Replacements are the existing nodes that were launched for it. Nodes that leave together share them.
	Replacements []ForecastNode `json:"replacements,omitempty"`
	// HourlyCost is in dollars, and absent for a node that is gone. HourlySaving subtracts the node's share of the replacements.
	HourlyCost   *float64 `json:"hourlyCost,omitempty"`
	HourlySaving *float64 `json:"hourlySaving,omitempty"`
}

// DepartureStage is how far the removal of a node has come.
type DepartureStage string

// Stages of a departure.
const (
	StageLeft    DepartureStage = "Left"
	StageLeaving DepartureStage = "Leaving"
	StageQueued  DepartureStage = "Queued" // drifted, or announced for consolidation
)
