package plan

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// sizedResources are the resources whose requests are compared with usage.
var sizedResources = [...]corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}

// amounts are CPU in cores and memory in bytes, in the order of sized.
type amounts [len(sizedResources)]float64

// amountsOf returns the CPU in cores and the memory in bytes of a resource list.
func amountsOf(list corev1.ResourceList) (a amounts) {
	for i, r := range sizedResources {
		q := list[r]
		a[i] = max(q.AsApproximateFloat64(), 0)
	}
	return a
}

func (a *amounts) add(amounts amounts) {
	for i := range a {
		a[i] += amounts[i]
	}
}

func (a amounts) toPlanAmount() report.PlanAmount {
	return report.PlanAmount{CPUs: math.Round(min(a[0], 1e12)*1000) / 1000, MemoryBytes: uint64(min(a[1], 1<<62))}
}

// demand is what the pods of a workload request and use on some nodes.
type demand struct {
	object change.Object
	peaks  map[peakKey]float64
	// nodes has the node of each pod. requested and used are sums over the measured pods.
	nodes           []*disruption.Node
	measured        int
	requested, used amounts
	// idleNodes is how many average nodes the unused requests fill, for the resource with the index mostIdle.
	idleNodes float64
	mostIdle  int
}

// highestUsageFunc returns a function that gives a container's highest known usage: the historical peak of its workload, or its own sample
// if that is higher.
func (d *demand) highestUsageFunc(u *usage) func(*corev1.Pod, string, corev1.ResourceName) (float64, bool) {
	return func(pod *corev1.Pod, container string, r corev1.ResourceName) (float64, bool) {
		used, measured := u.sample.Of(pod, container, r)
		peak, known := d.peaks[peakKey{container, r}]
		return max(used, peak), measured || known
	}
}

// demands compare requests with usage on some nodes.
type demands struct {
	all []*demand // the most idle first
	// requested is of all pods, and unmeasured counts those without usage.
	requested  amounts
	unmeasured int
}

// demands sums the requests and usage of each workload on the nodes, and sorts the workloads by their unused requests, largest first.
func (u *usage) demands(nodes []*disruption.Node) (out demands) {
	byObject := map[change.Object]*demand{}
	var allocatable amounts
	for _, n := range nodes {
		allocatable.add(amountsOf(n.Node.Status.Allocatable))
		for _, pod := range n.Pods {
			if !facts.IsActivePod(pod) {
				continue
			}
			object := change.Pod(pod.Namespace, pod.Name)
			if ref, owned := workload.Of(&pod.ObjectMeta); owned {
				object = facts.ObjectRefOf(ref)
			}
			d := byObject[object]
			if d == nil {
				d = &demand{object: object, peaks: u.peaks(pod)}
				byObject[object] = d
			}
			requested := amountsOf(podfit.Requests(pod))
			out.requested.add(requested)
			d.nodes = append(d.nodes, n)
			if !d.addMeasuredPod(u, pod, requested) {
				out.unmeasured++
			}
		}
	}
	for _, d := range byObject {
		d.setIdleNodes(len(nodes), allocatable)
	}
	out.all = slices.SortedFunc(maps.Values(byObject), func(left, right *demand) int {
		return cmp.Or(cmp.Compare(right.idleNodes, left.idleNodes), cmp.Compare(left.object.Namespace, right.object.Namespace), cmp.Compare(left.object.Name, right.object.Name), cmp.Compare(left.object.Kind, right.object.Kind))
	})
	return out
}

// setIdleNodes sets how many average nodes the workload's unused requests fill, for the resource where that number is largest. allocatable
// is the total of nodeCount nodes.
func (d *demand) setIdleNodes(nodeCount int, allocatable amounts) {
	for i := range sizedResources {
		if idle := (d.requested[i] - d.used[i]) * float64(nodeCount) / allocatable[i]; allocatable[i] > 0 && idle > d.idleNodes {
			d.idleNodes = idle
			d.mostIdle = i
		}
	}
}

// addMeasuredPod adds a pod's requests and usage to d if the usage of all its containers is known, and reports whether it did.
func (d *demand) addMeasuredPod(u *usage, pod *corev1.Pod, requested amounts) (measured bool) {
	var used amounts
	usageOf := d.highestUsageFunc(u)
	containers := longRunningContainers(pod)
	for i, r := range sizedResources {
		used[i], measured = sumUsage(containers, func(name string) (float64, bool) { return usageOf(pod, name, r) })
		if !measured {
			return false
		}
	}
	d.measured++
	d.requested.add(requested)
	d.used.add(used)
	return true
}

// A plan lists up to maxListed workloads whose idle requests fill minListedShare of a node.
const (
	maxListed      = 10
	minListedShare = 0.05
)

// summarizeRequests returns the plan's table of requests: the total requests and usage, and a row for each of the workloads with the most
// unused requests.
func (s *search) summarizeRequests(steps []planStep) *report.PlanRequests {
	out := &report.PlanRequests{Requested: s.demands.requested.toPlanAmount()}
	var requested, used amounts
	measured := 0
	for _, d := range s.demands.all {
		requested.add(d.requested)
		used.add(d.used)
		measured += d.measured
		out.Peaks = out.Peaks || len(d.peaks) > 0
		if d.idleNodes >= minListedShare && len(out.Workloads) < maxListed {
			out.Workloads = append(out.Workloads, s.workloadRow(d, steps))
		}
	}
	if measured == 0 {
		return out
	}
	out.Source = s.usage.source
	out.Unmeasured = s.demands.unmeasured
	out.Requested = requested.toPlanAmount()
	out.Used = new(used.toPlanAmount())
	if out.Peaks {
		out.Source = s.usage.describeHistory()
	}
	advice, _ := unsizedAdvice(out, s.cluster.Snap)
	out.Unsized = advice.Summary
	return out
}

// workloadRow returns a workload's row in the plan: its requests, its usage, and the step that lowers the requests or why none does.
func (s *search) workloadRow(workloadDemand *demand, steps []planStep) report.PlanWorkload {
	out := report.PlanWorkload{Kind: workloadDemand.object.Kind, Namespace: workloadDemand.object.Namespace, Name: workloadDemand.object.Name, Pods: workloadDemand.measured, Requested: workloadDemand.requested.toPlanAmount(), Used: workloadDemand.used.toPlanAmount()}
	if hpa := s.hpas.Of(workloadDemand.object); hpa != nil {
		out.HPA = hpa.Name
	}
	sizing := s.sizings[workloadDemand.object]
	// Steps are numbered from 1, so 0 means that no step lowers the requests.
	out.Step = 1 + slices.IndexFunc(steps, func(st planStep) bool { return sizing.fix != nil && slices.Contains(st.fixes, sizing.fix) })
	keptBecause := sizing.keptBecause[workloadDemand.mostIdle]
	if keptBecause == "" && out.Step == 0 {
		keptBecause = staysNoSaving
	}
	out.Reason = keptBecause
	out.Summary = cmp.Or(stayTexts[keptBecause], sizes.Describe(keptBecause))
	out.Fixed = keptBecause == sizes.UnsupportedKind
	out.LooksIdle = workloadDemand.looksIdle()
	return out
}

// IdleFigures returns a line for the report that names up to two workloads with the most unused requests in a pool. It leaves out those
// whose unused requests amount to less than half a node, and returns nil if none remains.
func IdleFigures(c *scaledown.Cluster, pool *report.PoolSummary) []report.Figure {
	const maxNamed = 2
	u := readUsage(c, Options{})
	if len(u.sample) == 0 && u.sizer.History == nil {
		return nil
	}
	var nodes []*disruption.Node
	for _, verdict := range pool.Nodes {
		if n := c.NodeNamed(verdict.Name); n != nil && n.State.Node != nil {
			nodes = append(nodes, n.State)
		}
	}
	var parts []string
	for i, d := range u.demands(nodes).all {
		// A further workload is named only if it is mostly idle too.
		if i == maxNamed || d.idleNodes < 0.5 || (i > 0 && !d.looksIdle()) {
			break
		}
		parts = append(parts, d.describe(c))
	}
	if len(parts) == 0 {
		return nil
	}
	return []report.Figure{{Name: "idle", Label: screen.Usage, Text: strings.Join(parts, "; ")}}
}

// describe compares a workload's requests with its usage, for the resource of which it leaves most unused.
func (d *demand) describe(c *scaledown.Cluster) string {
	basis := "in one sample"
	if len(d.peaks) > 0 {
		basis = "at its peak"
	}
	amount := func(a amounts) string {
		if sizedResources[d.mostIdle] == corev1.ResourceMemory {
			return check.Bytes(a.toPlanAmount().MemoryBytes) + " of memory"
		}
		return check.TrimZeros(strconv.FormatFloat(a[0], 'f', 1, 64)) + " CPUs"
	}
	text := fmt.Sprintf("%s requests %s and uses %s %s", d.object, amount(d.requested), amount(d.used), basis)
	if hpas, _ := facts.ReadHPAs(c.Snap); hpas.Of(d.object) != nil {
		text += "; HPA " + hpas.Of(d.object).Name + " scales it"
	}
	return text
}

// IdleCPU returns the pods' total CPU usage in one sample, and whether they are idle: they use at most 5m per pod or 2% of their requests.
// If a pod was not measured, it returns "" and false.
func IdleCPU(c *scaledown.Cluster, pods []*corev1.Pod) (used string, idle bool) {
	const (
		idleCores = 0.005
		idleShare = 0.02
	)
	sample := scaledown.UsageOf(c)
	requested := float64(capacity.SumOf(pods).Of(corev1.ResourceCPU).Requested) / 1000
	var sum float64
	for _, pod := range pods {
		own, measured := sumUsage(longRunningContainers(pod), func(name string) (float64, bool) { return sample.Of(pod, name, corev1.ResourceCPU) })
		if !measured {
			return "", false
		}
		sum += own
	}
	const tolerance = 1e-6 // keeps a floating-point error from adding a millicore
	return resource.NewMilliQuantity(int64(math.Ceil(min(sum, 1e9)*1000-tolerance)), resource.DecimalSI).String(), sum <= max(idleCores*float64(len(pods)), idleShare*requested)
}
