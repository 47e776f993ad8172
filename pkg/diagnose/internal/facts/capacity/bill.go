package capacity

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
)

// Billed has the amounts for which a pod pays: millicores, bytes of memory, and GPUs.
type Billed [3]float64

// The indexes of Billed.
const (
	BilledCPU = iota
	BilledMemory
	BilledGPUs
)

// weights are OpenCost's default hourly prices. Only their ratio matters.
var weights = Billed{BilledCPU: 0.031611 / 1000, BilledMemory: 0.004237 / (1 << 30), BilledGPUs: 0.95}

// BilledOf collects the billed amounts. amountOf returns millicores for CPU.
func BilledOf(amountOf func(corev1.ResourceName) int64) Billed {
	billed := Billed{BilledCPU: float64(amountOf(corev1.ResourceCPU)), BilledMemory: float64(amountOf(corev1.ResourceMemory))}
	for _, name := range autoscaler.GPUResources() {
		billed[BilledGPUs] += float64(amountOf(name))
	}
	return billed
}

// Add adds other amounts.
func (b *Billed) Add(other Billed) {
	for i := range b {
		b[i] += other[i]
	}
}

func (b Billed) weight() (sum float64) {
	for i, amount := range b {
		sum += amount * weights[i]
	}
	return sum
}

// Bill divides the price of each node among its allocatable CPU, memory and GPUs, and charges a pod for the share that it requests.
// Its zero value has no nodes.
type Bill struct {
	nodes map[string]*billedNode
	// Total is the charge for all of the priced nodes.
	Total Charge
}

type billedNode struct {
	Charge
	allocatable, requested Billed
}

// Charge is a part of a bill.
type Charge struct {
	// Hourly is in USD, and leaves out the Unpriced pods or nodes.
	Hourly           float64
	Priced, Unpriced int
	weight           float64
}

// Add adds another charge.
func (c *Charge) Add(other Charge) {
	c.Hourly += other.Hourly
	c.Priced += other.Priced
	c.Unpriced += other.Unpriced
	c.weight += other.weight
}

// AddNode adds a node, with its hourly price if that is known.
func (b *Bill) AddNode(node *corev1.Node, hourly float64, isPriced bool) {
	if !isPriced {
		b.Total.Unpriced++
		return
	}
	if b.nodes == nil {
		b.nodes = map[string]*billedNode{}
	}
	allocatable := BilledOf(func(name corev1.ResourceName) int64 { return amountIn(node.Status.Allocatable, name) })
	charge := Charge{Hourly: hourly, Priced: 1, weight: allocatable.weight()}
	b.nodes[node.Name] = &billedNode{Charge: charge, allocatable: allocatable}
	b.Total.Add(charge)
}

// AddRequests records what pods request. Add all pods of a node before one of them is charged.
func (b *Bill) AddRequests(pods []Pod) {
	for _, pod := range pods {
		if node := b.nodes[pod.Spec.NodeName]; node != nil {
			node.requested.Add(BilledOf(pod.demand.Request))
		}
	}
}

// ChargeFor returns what a pod costs. The pods of an overbooked node share what it has, so that they never cost more than the node.
func (b *Bill) ChargeFor(pod Pod) Charge {
	node := b.nodes[pod.Spec.NodeName]
	if node == nil {
		return Charge{Unpriced: 1}
	}
	share := BilledOf(pod.demand.Request)
	for i := range share {
		if node.requested[i] > node.allocatable[i] {
			share[i] *= node.allocatable[i] / node.requested[i]
		}
	}
	return Charge{Hourly: node.priceOf(share), Priced: 1, weight: share.weight()}
}

// PriceLike returns the hourly price of some amounts at the rate of a charge. If that has no rate, it takes the average of the nodes.
func (b *Bill) PriceLike(charge Charge, amounts Billed) float64 {
	if charge.weight == 0 {
		return b.Total.priceOf(amounts)
	}
	return charge.priceOf(amounts)
}

func (c *Charge) priceOf(amounts Billed) float64 {
	if c.weight == 0 {
		return 0
	}
	return c.Hourly * amounts.weight() / c.weight
}
