package top

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// costs charges the rows of a table of owners for their requests, and for how those grew.
type costs struct {
	bill    *capacity.Bill
	options Options
	// rowOf returns the row of a workload's pod, or of a workload without pods if the labels are nil.
	rowOf   func(owner workload.Subject, labels map[string]string) workload.Subject
	charges map[workload.Subject]*capacity.Charge
	// The remaining fields are only filled for Options.Since. byStem and owners find the workload of a pod that is gone.
	workloads map[workload.Subject]*billedWorkload
	byStem    map[[2]string]workload.Subject
	owners    workload.Owners
	growths   map[workload.Subject]*growth
}

// billedWorkload is a workload that has pods. The rate of its charge also prices its growth.
type billedWorkload struct {
	charge capacity.Charge
	row    workload.Subject
}

type growth struct {
	amounts capacity.Billed
	hourly  float64
}

func newCosts(bill *capacity.Bill, o Options, rowOf func(workload.Subject, map[string]string) workload.Subject) *costs {
	return &costs{bill: bill, options: o, rowOf: rowOf, charges: map[workload.Subject]*capacity.Charge{},
		workloads: map[workload.Subject]*billedWorkload{}, byStem: map[[2]string]workload.Subject{}}
}

// add charges a pod to its row, and returns that row. A pod without a node costs nothing.
func (c *costs) add(pod capacity.Pod) (row workload.Subject) {
	owner := c.options.workloadOf(pod.Pod)
	row = c.rowOf(owner, pod.Labels)
	var charge capacity.Charge
	if pod.Spec.NodeName != "" {
		charge = c.bill.ChargeFor(pod)
	}
	entryFor(c.charges, row).Add(charge)
	if c.options.Since > 0 {
		billed := entryFor(c.workloads, owner)
		billed.charge.Add(charge)
		billed.row = row
		c.byStem[[2]string{pod.Namespace, workload.PodStem(pod.Name)}] = owner
		c.owners.AddPod(&pod.ObjectMeta)
	}
	return row
}

// addGrowth charges the changes of requests to their rows. It must follow the pods. A workload that is gone has no labels, so a selector
// leaves it out.
func (c *costs) addGrowth(changes []prometheus.RequestChange) {
	c.growths = map[workload.Subject]*growth{}
	for _, changed := range changes {
		owner := c.workloadOfStem(changed.Namespace, changed.Stem)
		billed := c.workloads[owner]
		isSelected := c.options.Labels == nil && (c.options.Namespace == "" || c.options.Namespace == changed.Namespace)
		if billed == nil && !isSelected {
			continue
		}
		if billed == nil {
			billed = &billedWorkload{row: c.rowOf(owner, nil)}
		}
		amounts := billedAmounts(changed)
		sum := entryFor(c.growths, billed.row)
		sum.amounts.Add(amounts)
		sum.hourly += c.bill.PriceLike(billed.charge, amounts)
	}
}

func billedAmounts(changed prometheus.RequestChange) (amounts capacity.Billed) {
	isGPU := func(name corev1.ResourceName) bool { return prometheus.ResourceLabel(string(name)) == changed.Resource }
	switch {
	case changed.Resource == string(corev1.ResourceCPU):
		amounts[capacity.BilledCPU] = changed.By * 1000
	case changed.Resource == string(corev1.ResourceMemory):
		amounts[capacity.BilledMemory] = changed.By
	case slices.ContainsFunc(autoscaler.GPUResources(), isGPU):
		amounts[capacity.BilledGPUs] = changed.By
	}
	return amounts
}

// workloadOfStem returns the workload of the pods with a stem. One that has no pods now is guessed from the name, and has no kind if
// the name fits several.
func (c *costs) workloadOfStem(namespace, stem string) workload.Subject {
	if owner, exists := c.byStem[[2]string{namespace, stem}]; exists {
		return owner
	}
	owner := workload.Subject{Kind: "Pod", Namespace: namespace, Name: stem}
	if controller, known := c.owners.Controller(namespace, stem); known {
		owner = c.owners.Workload(controller)
	} else if guesses := workload.PossibleOwners(namespace, stem); len(guesses) > 0 {
		last := guesses[len(guesses)-1]
		owner = workload.Subject{Kind: last.Kind.Kind, Namespace: namespace, Name: last.Name}
		if owner.Kind == workload.DaemonSet.Kind { // a Job's and a ReplicaSet's pods have the same form
			owner.Kind = ""
		}
	}
	if cronJob, scheduled := workload.CronJobOf(owner.Name); scheduled && owner.Kind == workload.Job.Kind {
		return workload.Subject{Kind: workload.CronJob.Kind, Namespace: namespace, Name: cronJob}
	}
	return owner
}

// of returns the cost and the growth of a row.
func (c *costs) of(row workload.Subject) (cost report.OwnerCost) {
	isPriced := c.bill.Total.Priced > 0
	charge := entryFor(c.charges, row)
	if isPriced {
		cost.UnpricedPods = charge.Unpriced
	}
	if isPriced && (charge.Priced > 0 || charge.Unpriced == 0) {
		cost.HourlyCost = new(scaledown.Rounded(charge.Hourly))
	}
	if c.growths == nil {
		return cost
	}
	grown := entryFor(c.growths, row)
	whole := func(index int) int64 { return int64(math.Round(max(-1<<62, min(grown.amounts[index], 1<<62)))) }
	cost.Growth = &report.Growth{CPU: whole(capacity.BilledCPU), Memory: whole(capacity.BilledMemory), GPUs: whole(capacity.BilledGPUs)}
	if cost.HourlyCost != nil {
		cost.Growth.HourlyCost = new(scaledown.Rounded(grown.hourly))
	}
	return cost
}

// ofNodes returns the price of all nodes with the part that no row has, or nil without prices.
func (c *costs) ofNodes() *report.NodesCost {
	total := c.bill.Total
	if total.Priced == 0 {
		return nil
	}
	unrequested := total.Hourly
	for _, charge := range c.charges {
		unrequested -= charge.Hourly
	}
	return &report.NodesCost{HourlyCost: scaledown.Rounded(total.Hourly), Unrequested: scaledown.Rounded(max(unrequested, 0)), UnpricedNodes: total.Unpriced}
}

// readGrowth adds the growth in the period of Options.Since to the costs, or records why it is unknown.
func (l *ledger) readGrowth(top *report.Top, c *costs) {
	requests, err := prometheus.ReadRequests(l.snap.File, c.options.Since, c.options.Until)
	if err != nil {
		const (
			costs = "the growth of requests is unknown"
			fix   = "a Prometheus with kube-state-metrics"
		)
		l.gaps.AddError(prometheus.RequestsIndexFile, err, costs, fix)
		l.gaps.AddFailure(prometheus.RequestsIndexFile, report.FailureNotFound, "no history of requests from kube-state-metrics", costs, fix)
		return
	}
	top.GrowthSince = metav1.NewTime(requests.From)
	c.addGrowth(requests.Changes)
}
