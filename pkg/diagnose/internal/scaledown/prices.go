package scaledown

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Sources of prices.
const (
	MetricsFile   = "cluster/karpenter-metrics.txt"
	MetricsSource = "karpenter:metrics"
	pricesFlag    = "flag:--prices"
	// OwnPriceLabel holds the price of the launched offering, where the provider
	// writes it (the KWOK provider does).
	OwnPriceLabel = "eks-node-viewer/instance-price"
)

// PricesHint tells the user how to supply missing prices.
const PricesHint = "--prices FILE (plan -o prices prints a template)"

// readPrices loads Karpenter's metrics and the user's prices and sizes into c, and sets the hourly price of each node that has one.
func (c *Cluster) readPrices() {
	data, err := c.Snap.File(MetricsFile)
	if err == nil {
		c.Metrics, err = price.ReadMetrics(string(data))
	}
	c.MetricsErr = err
	if sizes := maps.Clone(c.options.Sizes); len(sizes) > 0 {
		// A size from Karpenter's metrics takes precedence over the user's.
		maps.Copy(sizes, c.Metrics.Sizes)
		c.Metrics.Sizes = sizes
	}
	c.Karpenter.Types = c.Metrics.Types
	c.Karpenter.Prices = c.options.Prices
	c.Karpenter.PoolCosts = c.Metrics.PoolCosts
	for _, n := range c.Karpenter.Nodes {
		if value, source := priceSourcesOf(c).findPrice(n); source.Source != "" {
			n.OwnPrice = &value
		}
	}
}

// priceSources are what gives nodes a price and a size: Karpenter's metrics, and the user's prices and rates.
type priceSources struct {
	types, prices disruption.InstanceTypes
	rates         price.Rates
	sizes         map[string]disruption.InstanceSize
}

func priceSourcesOf(c *Cluster) priceSources {
	return priceSources{types: c.Karpenter.Types, prices: c.Karpenter.Prices, rates: c.options.Rates, sizes: c.Metrics.Sizes}
}

// findPrice returns a node's hourly price from the first source that has one: Karpenter's metrics, the user's prices, the node's label, or
// the user's rates. source is zero if none does.
func (s priceSources) findPrice(n *disruption.Node) (_ float64, source report.Evidence) {
	_, offering := offeringOf(n)
	return s.findPriceAs(n, offering)
}

// findCost returns what a node costs its owner in an hour. Unlike in a simulation, the user's prices come first, because only they can have
// a discount. A reserved node costs the on-demand price unless it has a real one.
func (s priceSources) findCost(n *disruption.Node) (hourly float64, isKnown bool) {
	// Karpenter's providers give a reservation a token price, so that it is used first.
	const minRealPrice = 1e-4
	name, own := offeringOf(n)
	isReserved := own.CapacityType == "reserved"
	offerings := []disruption.Offering{own}
	if isReserved {
		offerings = append(offerings, disruption.Offering{Zone: own.Zone, CapacityType: "on-demand"})
	}
	isReal := func(value float64) bool { return !isReserved || value >= minRealPrice }
	for _, list := range []disruption.InstanceTypes{s.prices, s.types} {
		for _, offering := range offerings {
			if value, isListed := list.Price(name, offering); isListed && isReal(value) {
				return value, true
			}
		}
	}
	unlisted := priceSources{rates: s.rates, sizes: s.sizes}
	for _, offering := range offerings {
		if value, source := unlisted.findPriceAs(n, offering); source.Source != "" && isReal(value) {
			return value, true
		}
	}
	return 0, false
}

func (s priceSources) findPriceAs(n *disruption.Node, offering disruption.Offering) (_ float64, source report.Evidence) {
	const means = "hourly price of the node's offering"
	name := n.Labels()[corev1.LabelInstanceTypeStable]
	if value, ok := s.types.Price(name, offering); ok {
		return value, report.Evidence{Source: MetricsSource, Field: price.OfferingPrice, Means: means}
	}
	if value, ok := s.prices.Price(name, offering); ok {
		return value, report.Evidence{Source: pricesFlag, Field: "usd_per_hour", Means: means}
	}
	if value, err := strconv.ParseFloat(n.Labels()[OwnPriceLabel], 64); err == nil && value >= 0 && !math.IsInf(value, 0) {
		return value, report.Evidence{Source: "api:nodes/" + n.Name(), Field: "metadata.labels[" + OwnPriceLabel + "]", Means: "hourly price of the launched offering"}
	}
	if size := s.instanceSize(n); len(s.rates) > 0 && !hasGPUs(n) { // a GPU costs more than the rest of its node
		if value, ok := s.rates.Of(size, offering); ok {
			return Rounded(value), report.Evidence{Source: pricesFlag, Field: price.PerCPU + ", " + price.PerGiB, Means: "hourly price of " + sizeText(size)}
		}
	}
	return 0, report.Evidence{}
}

// PriceEvidence returns evidence with the node's hourly price and its source.
func PriceEvidence(n *Node) report.Evidence {
	value, source := priceSourcesOf(n.cluster).findPrice(n.State)
	source.Value = strconv.FormatFloat(value, 'f', -1, 64)
	return source
}

// PriceSourceText names the source of a node's price, which must be known. Nodes with the same kind of source get the same text.
func PriceSourceText(n *Node) string {
	evidence := PriceEvidence(n)
	return strings.TrimSuffix(evidence.Source, "/"+n.State.Name()) + " (" + evidence.Field + ")"
}

// PriceSources counts the cluster's nodes by the source of their price.
func PriceSources(c *Cluster) (sources []report.PriceSource) {
	for _, node := range c.Nodes {
		_, evidence := priceSourcesOf(c).findPrice(node)
		if evidence.Source == "" {
			continue
		}
		i := slices.IndexFunc(sources, func(source report.PriceSource) bool { return source.Field == evidence.Field })
		if i < 0 {
			i = len(sources)
			sources = append(sources, report.PriceSource{Source: strings.TrimSuffix(evidence.Source, "/"+node.Name()), Field: evidence.Field})
		}
		sources[i].Nodes++
	}
	return sources
}

// spotLabels are how providers mark a spot instance.
var spotLabels = map[string]string{"eks.amazonaws.com/capacityType": "SPOT", "node.kubernetes.io/lifecycle": "spot", "node-lifecycle": "spot",
	"cloud.google.com/gke-spot": "true", "cloud.google.com/gke-preemptible": "true", "kubernetes.azure.com/scalesetpriority": "spot"}

// offeringOf returns a node's instance type, zone and capacity type. A node that is not Karpenter's counts as on-demand, unless a label
// marks it as spot.
func offeringOf(n *disruption.Node) (instanceType string, o disruption.Offering) {
	labels := n.Labels()
	o = disruption.Offering{Zone: labels[corev1.LabelTopologyZone], CapacityType: labels[karpenter.CapacityTypeLabel]}
	if o.CapacityType == "" && !n.Managed() {
		o.CapacityType = "on-demand"
		for key, value := range spotLabels {
			if labels[key] == value {
				o.CapacityType = "spot"
			}
		}
	}
	return labels[corev1.LabelInstanceTypeStable], o
}

// instanceSize returns the CPUs and memory of the node's instance type, or the node's capacity if that type's size is not known.
func (s priceSources) instanceSize(n *disruption.Node) disruption.InstanceSize {
	if size := s.sizes[n.Labels()[corev1.LabelInstanceTypeStable]]; size.Cores > 0 && size.MemoryBytes > 0 {
		return size
	}
	var capacity corev1.ResourceList
	if n.Node != nil {
		capacity = n.Node.Status.Capacity
	} else {
		capacity = n.NodeClaim.Status.Capacity
	}
	return disruption.InstanceSize{Cores: capacity.Cpu().AsApproximateFloat64(), MemoryBytes: capacity.Memory().AsApproximateFloat64()}
}

func hasGPUs(n *disruption.Node) bool {
	if n.Node == nil {
		return false
	}
	kind, count := autoscaler.GPUs(n.Node)
	return kind != "" || count > 0
}

func sizeText(size disruption.InstanceSize) string {
	return fmt.Sprintf("%s CPUs and %.1f GiB", strconv.FormatFloat(size.Cores, 'f', -1, 64), size.MemoryBytes/(1<<30))
}

// PriceFile returns a CSV template for --prices, with a line for each instance type and capacity type of the worker nodes. Known prices
// are filled in, with a line per zone if they differ between zones.
func PriceFile(c *Cluster) string {
	nodes, capacityTypes := groupWorkersByPriceLine(c.Nodes)
	var out strings.Builder
	out.WriteString("# Fill in usd_per_hour, then pass this file in --prices. A line without a price is skipped.\n")
	if len(c.Karpenter.Pools) > 0 && c.Karpenter.Types == nil {
		out.WriteString("# Only listed types are tried as replacements. Add others with their cpu_cores and memory_gib.\n")
	}
	out.WriteString("instance_type,zone,capacity_type,usd_per_hour,cpu_cores,memory_gib\n")
	for _, l := range slices.SortedFunc(maps.Keys(nodes), comparePriceLines) {
		prices := pricesByZone(&c.Karpenter, nodes[l])
		for _, zone := range slices.Sorted(maps.Keys(prices)) {
			fmt.Fprintf(&out, "%s,%s,%s,%s,, # %s\n", l.instanceType, zone, l.capacityType, prices[zone], sizeText(priceSourcesOf(c).instanceSize(nodes[l][0])))
		}
	}
	out.WriteString("# Or price the remaining nodes by their size, unless they have GPUs:\n")
	for _, capacity := range slices.Sorted(maps.Keys(capacityTypes)) {
		fmt.Fprintf(&out, "%s,*,%s,,,\n%s,*,%[2]s,,,\n", price.PerCPU, capacity, price.PerGiB)
	}
	return out.String()
}

// priceLine identifies the nodes that share a line of the price file.
type priceLine struct{ instanceType, capacityType string }

func comparePriceLines(left, right priceLine) int {
	return cmp.Or(cmp.Compare(left.instanceType, right.instanceType), cmp.Compare(left.capacityType, right.capacityType))
}

// groupWorkersByPriceLine groups the worker nodes by instance type and capacity type, and omits those without a valid value for either.
// capacityTypes also covers the nodes that lack only the instance type.
func groupWorkersByPriceLine(nodes []*disruption.Node) (byLine map[priceLine][]*disruption.Node, capacityTypes map[string]bool) {
	byLine = map[priceLine][]*disruption.Node{}
	capacityTypes = map[string]bool{}
	for _, n := range nodes {
		name, offering := offeringOf(n)
		controlPlane := n.Node != nil && IsControlPlane(n.Node)
		if controlPlane || !slices.Contains([]string{"on-demand", "spot", "reserved"}, offering.CapacityType) {
			continue
		}
		capacityTypes[offering.CapacityType] = true
		if isLabelValue(name) {
			line := priceLine{name, offering.CapacityType}
			byLine[line] = append(byLine[line], n)
		}
	}
	return byLine, capacityTypes
}

// pricesByZone returns the nodes' hourly price in each zone as text, or "" where it is unknown. If all zones have the same price, the only
// key is "*".
func pricesByZone(cluster *disruption.Cluster, nodes []*disruption.Node) map[string]string {
	prices := map[string]string{}
	for _, n := range nodes {
		zone := n.Labels()[corev1.LabelTopologyZone]
		text := ""
		if value, known := cluster.Price(n); known {
			text = strconv.FormatFloat(value, 'f', -1, 64)
		}
		if !isLabelValue(zone) {
			zone = "*"
		}
		prices[zone] = cmp.Or(prices[zone], text)
	}
	if all := sortedUnique(slices.Collect(maps.Values(prices))); len(all) == 1 {
		return map[string]string{"*": all[0]}
	}
	return prices
}

// isLabelValue reports whether text is a valid, non-empty label value. That keeps separators, quotes and formulas out of the price file.
func isLabelValue(text string) bool {
	return text != "" && len(content.IsLabelValue(text)) == 0
}

// PriceFileIfNeeded returns the [PriceFile] if size includes a node without a price, and "" otherwise.
func PriceFileIfNeeded(c *Cluster, size report.PlanSize) string {
	if size.Nodes == 0 || size.HourlyCost != nil {
		return ""
	}
	return PriceFile(c)
}

// MissingPricesFix returns the advice to fill in a price file and pass it in --prices.
func MissingPricesFix() check.Remedy {
	return check.Remedy{Summary: "Print a price file for this cluster, fill it in, and pass it in --prices.", Steps: change.Plugin("plan", "-o", "prices")}
}

// ToPlanSize converts a size from the simulator to its rounded form in a report. It sets HourlyCost if every node has a price, and
// PricedCost if only some do.
func ToPlanSize(s placement.Size) report.PlanSize {
	out := report.PlanSize{Nodes: s.Nodes, CPUs: Rounded(s.Cores)}
	switch cost := Rounded(s.Cost); {
	case s.Unpriced == 0:
		out.HourlyCost = &cost
	case cost > 0:
		out.PricedCost = &cost
		out.Unpriced = s.Unpriced
	}
	return out
}

// Saving returns the nodes, CPUs and hourly cost saved between two cluster sizes. The cost is complete only if the same nodes lack a price
// in both, and some node has a price.
func Saving(before, after placement.Size) report.PlanSize {
	saves := placement.Size{Nodes: before.Nodes - after.Nodes, Cores: before.Cores - after.Cores, Cost: before.Cost - after.Cost}
	unpricedChanged := before.Unpriced != after.Unpriced || Rounded(before.UnpricedCores-after.UnpricedCores) != 0
	if noPrices := before.Unpriced > 0 && before.Cost == 0; unpricedChanged || noPrices {
		// Use the absolute difference, but at least 1, because 0 would mark the cost as complete.
		saves.Unpriced = max(before.Unpriced-after.Unpriced, after.Unpriced-before.Unpriced, 1)
	}
	return ToPlanSize(saves)
}

// SizeScorer returns a function that scores a cluster size for comparison. The score is in dollars, with unpriced nodes at the average price
// per CPU in now, or in CPUs if no price is known. No report shows it.
func SizeScorer(now placement.Size) func(placement.Size) float64 {
	priced := now.Cores - now.UnpricedCores
	if now.Unpriced > 0 && (now.Cost == 0 || priced <= 0) {
		return func(s placement.Size) float64 { return s.Cores }
	}
	perCore := now.Cost / max(priced, 1e-3) // the floor prevents a division by zero
	return func(s placement.Size) float64 { return s.Cost + s.UnpricedCores*perCore }
}

// CostText formats the monthly cost of s, with the number of unpriced nodes if there are any. It returns "" if no node has a price.
func CostText(s report.PlanSize) string {
	switch {
	case s.Nodes == 0:
		return ""
	case s.HourlyCost != nil:
		return check.FormatMonthlyCost(*s.HourlyCost)
	case s.PricedCost != nil:
		return check.FormatMonthlyCost(*s.PricedCost) + " plus " + check.Plural(s.Unpriced, "unpriced node")
	}
	return ""
}

// Rounded rounds to six decimals, which removes the floating-point noise of summed prices.
func Rounded(v float64) float64 { return math.Round(v*1e6)/1e6 + 0 }
