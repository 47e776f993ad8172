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
	From     metav1.Time       `json:"from,omitzero"`
	FromText string            `json:"-"`
	Nodes    []ForecastRemoval `json:"nodes"`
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
