package kubelet

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(podUnevenCores, report.UnevenCoreAverages)
	coreRule(unevenCoreAverages, report.UnevenCoreAverages)
}

// unevenCoreAverages reports a machine whose cores differ from the kubelet's CPUs per core, which is an average rounded down. Up to 1.37, a
// core with that many free threads counts as free, and all its threads are assigned, even those already in use (cpu_assignment.go). From
// 1.38, each core counts by its own size, and only earlier double assignments remain.
func unevenCoreAverages(n *nodeView) []check.Finding {
	topo, err := n.Topology()
	if err != nil || n.ConfigErr != nil || n.Config.CPUManagerPolicy != "static" || topo.NumCores == 0 {
		return nil
	}
	average := topo.CPUsPerCore()
	cpusByCoreSize := map[int]cpuset.Set{}
	largest := 0
	smallest := topo.NumCPUs
	for _, core := range topo.Cores {
		size := core.CPUs.Size()
		cpusByCoreSize[size] = cpusByCoreSize[size].Union(core.CPUs)
		largest = max(largest, size)
		smallest = min(smallest, size)
	}
	overlap, overlapText := n.doublyAssignedCPUs()
	leaked, leakedPodUIDs := n.leakedCPUs()
	usesAverage := !n.Rules.GroupsByOwnSize
	uniformCores := largest == smallest && largest == average
	unaffected := !usesAverage && overlap.IsEmpty() && leaked.IsEmpty()
	if uniformCores || unaffected {
		return nil
	}
	f := check.NewFinding(report.UnevenCoreAverages, report.Proven, n.Subject(), "")
	f.Arithmetic = fmt.Sprintf("⌊%d CPUs / %s⌋ = %d", topo.NumCPUs, check.Plural(topo.NumCores, "core"), average)
	for size := smallest; size <= largest; size++ {
		if set, ok := cpusByCoreSize[size]; ok {
			source, field, value, means := n.managers.CoreEvidence(topo, set, fmt.Sprintf("CPUs of cores with %s", check.Plural(size, "thread")))
			f.Because = append(f.Because, report.Evidence{Source: source, Field: field, Value: value, Means: means})
		}
	}
	effect := averageCoreSizeEffectText(largest, average)
	f.Summary = fmt.Sprintf("The node's cores have %d to %d threads, but the kubelet assumes the average of %d: %s.", smallest, largest, average, effect)
	if !usesAverage {
		f.Summary = fmt.Sprintf("The node's cores have %d to %d threads, and kubelets before 1.38 assumed the average of %d.", smallest, largest, average)
	}
	f.Headline = fmt.Sprintf("cores have %d to %d threads, but the kubelet assumes %d", smallest, largest, average)
	switch {
	case !overlap.IsEmpty():
		f.Reason = "CPUsAssignedTwice"
		f.Headline = fmt.Sprintf("%s %s %s assigned twice", check.Noun(overlap.Size(), "CPU"), overlap, check.Verb(overlap.Size(), "is", "are"))
		f.Summary += fmt.Sprintf(" This has already happened: %s.", overlapText)
		f.Because = append(f.Because, n.FileEvidence(facts.CPUStatePath, "entries", overlap.String(), overlapText))
	case !leaked.IsEmpty():
		f.Reason = "CPUsLeaked"
		f.Headline = fmt.Sprintf("%s %s %s unavailable to all pods", check.Noun(leaked.Size(), "CPU"), leaked, check.Verb(leaked.Size(), "is", "are"))
	default:
		addNextDoubleAssignment(n, &f)
	}
	if !leaked.IsEmpty() {
		f.Summary += fmt.Sprintf(" %s %s %s leaked: a pod with pod-level resources was rejected partway through allocation. Leaked CPUs belong to neither the shared pool nor a pod, and a restart does not release them.",
			check.Noun(leaked.Size(), "CPU"), leaked, check.Verb(leaked.Size(), "is", "are"))
		f.Because = append(f.Because, n.FileEvidence(facts.CPUStatePath, "podEntries", leaked.String(), "allocated to "+leakedPodUIDs+", which matches no pod on the node"))
	}
	f.Remedies = n.unevenCoreFixes(&f, cpusByCoreSize, largest, usesAverage, !leaked.IsEmpty())
	return []check.Finding{f}
}

// averageCoreSizeEffectText says how the kubelet treats the largest cores when it assumes that every core has the average size.
func averageCoreSizeEffectText(largest, average int) string {
	if average >= largest {
		return fmt.Sprintf("a core with %d threads never counts as entirely free", largest)
	}
	threadsAre := fmt.Sprintf("%d threads are", average)
	if average == 1 {
		threadsAre = "one thread is"
	}
	return fmt.Sprintf("a core with %d threads counts as free as soon as %s, and the kubelet then assigns all its threads, even reserved or allocated ones",
		largest, threadsAre)
}

// addNextDoubleAssignment adds to f the smallest CPU request that would get reserved or allocated CPUs, if there is one.
func addNextDoubleAssignment(n *nodeView, f *check.Finding) {
	next, ok := n.nextDoubleAssignment()
	if !ok {
		return
	}
	request := check.Plural(next.requested, "CPU")
	f.Headline = fmt.Sprintf("the next pod that requests %s gets %s", request, next.conflict)
	f.Summary += fmt.Sprintf(" The next pod that requests %s would get %s, including %s.", request, next.assigned, next.conflict)
	f.Because = append(f.Because, n.FileEvidence(facts.CPUStatePath, "replayed answer", next.assigned.String(), "the CPUs that a pod requesting "+request+" would get"))
}

// unevenCoreFixes returns the fixes for a node whose cores have different numbers of threads. usesAverage is set if the kubelet assumes the
// average core size, and hasLeak if CPUs have leaked. It may add evidence to f.
func (n *nodeView) unevenCoreFixes(f *check.Finding, cpusByCoreSize map[int]cpuset.Set, largest int, usesAverage, hasLeak bool) []check.Remedy {
	var out []check.Remedy
	if coreCPUs, split := n.reservedCores(); split && usesAverage {
		r := check.Remedy{Summary: "Reserve whole cores with reservedSystemCPUs.", Steps: n.reserveCPUs(coreCPUs)}
		r.Effect = "Pods can still get threads of cores that other pods partly hold, so request whole cores as well."
		out = append(out, r)
	}
	// A single-thread core among larger ones may have an offline sibling, or be of another type.
	if set, ok := cpusByCoreSize[1]; ok && largest > 1 && usesAverage {
		if topo, err := n.Topology(); err == nil && topo.Kernel.Offline.Known && !topo.Kernel.Offline.CPUs.IsEmpty() {
			f.Because = append(f.Because, n.FileEvidence("sys/devices/system/cpu/offline", "", topo.Kernel.Offline.CPUs.String(), "siblings may be among these"))
		}
		out = append(out, check.Remedy{
			Summary:  fmt.Sprintf("Bring offline siblings online. If the core types differ, run pods with exclusive CPUs on other nodes (single-thread cores: %s).", set),
			Cautions: report.Warn(report.CautionPrecondition, "An assignment that overlaps reserved CPUs makes the kubelet's next start fail."),
		}, check.Instead("Disable SMT on the node."))
	}
	if len(out) == 0 && usesAverage {
		out = append(out, check.Remedy{Summary: "Run pods with exclusive CPUs only on nodes with uniform cores.", Steps: change.Cordon(n.Name)})
	}
	if usesAverage {
		out = append(out, check.Remedy{Alternative: true, Summary: "Upgrade the kubelet to 1.38, which uses each core's actual size.", Steps: nodefix.UpgradeKubelet(n.Name),
			Effect: "Existing assignments remain: a CPU stays assigned twice until one of its pods is recreated."})
	}
	if hasLeak {
		out = append(out, nodefix.CheckpointFixes(n.managers, "/"+facts.CPUStatePath)...)
	}
	if len(out) == 0 { // the kubelet counts correctly, but an earlier double assignment remains
		out = append(out, check.Remedy{Summary: "Delete one of the pods that share the CPUs. Its replacement gets different CPUs.", Steps: nodefix.RemovePod(n.podsThatShareCPUs()...)})
	}
	return out
}

// podsThatShareCPUs returns the pods that have a CPU which is assigned twice.
func (n *nodeView) podsThatShareCPUs() []*corev1.Pod {
	state, _ := n.CPUState()
	overlap, _ := n.doublyAssignedCPUs()
	return n.podsWithCPUs(state, overlap)
}

// reservedCores returns the cores that contain reserved CPUs. split is set if the kubelet underestimates the size of such a core, so that
// it gives pods its free threads together with the reserved ones.
func (n *nodeView) reservedCores() (whole cpuset.Set, split bool) {
	reserved, known := n.managers.ReservedCPUs()
	topo, err := n.Topology()
	if !known || err != nil || topo.NumCores == 0 {
		return cpuset.Set{}, false
	}
	for _, core := range topo.Cores {
		if !core.CPUs.Intersection(reserved).IsEmpty() {
			whole = whole.Union(core.CPUs)
			split = split || (core.CPUs.Size() > topo.CPUsPerCore() && !core.CPUs.IsSubsetOf(reserved))
		}
	}
	return whole, split
}

// doubleAssignment is a CPU assignment that includes CPUs which another pod has or the node reserves.
type doubleAssignment struct {
	requested int
	assigned  cpuset.Set
	conflict  string // "CPU 0, which the node reserves"
}

// nextDoubleAssignment finds the smallest CPU request for which the CPU Manager would now assign CPUs that are reserved or belong to
// another pod.
func (n *nodeView) nextDoubleAssignment() (doubleAssignment, bool) {
	input, err := n.managers.ReplayInput()
	if err != nil || n.Rules.GroupsByOwnSize {
		return doubleAssignment{}, false
	}
	const maxCPUs = 64
	for cpuCount := 1; cpuCount <= maxCPUs && input.Budget.TrySpend(input.Config); cpuCount++ {
		model, err := input.Start()
		if err != nil {
			return doubleAssignment{}, false
		}
		free := model.CPU.State.Default.Difference(model.CPU.Reserved)
		if cpuCount > free.Size() {
			break
		}
		if _, err := model.Admit(trialPod(cpuCount), nil); err != nil {
			break
		}
		assignedCPUs, exclusive := model.CPU.Get(trialPodName, trialPodName)
		if taken := assignedCPUs.Difference(free); exclusive && !taken.IsEmpty() {
			owner := "which other pods hold"
			if taken.IsSubsetOf(model.CPU.Reserved) {
				owner = "which the node reserves"
			}
			return doubleAssignment{requested: cpuCount, assigned: assignedCPUs,
				conflict: fmt.Sprintf("%s %s, %s", check.Noun(taken.Size(), "CPU"), taken, owner)}, true
		}
	}
	return doubleAssignment{}, false
}

const trialPodName = "probe"

// trialPod returns a Guaranteed pod with that many CPUs and little memory.
func trialPod(cpus int) node.Pod {
	list := corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(int64(cpus), resource.DecimalSI), corev1.ResourceMemory: resource.MustParse("1Mi")}
	p := &corev1.Pod{}
	p.UID = trialPodName
	p.Name = trialPodName
	p.Spec.Containers = []corev1.Container{{Name: trialPodName, Resources: corev1.ResourceRequirements{Requests: list, Limits: list}}}
	return node.Pod{Pod: p}
}

// leakedCPUs returns the CPUs that the checkpoint assigns to pods that are no longer on the node, and to none of their containers. Kubelets
// up to 1.37 leak them when they reject a container of a pod with pod-level resources.
func (n *nodeView) leakedCPUs() (leaked cpuset.Set, podUIDs string) {
	state, ok := n.CPUCheckpoint()
	if !ok || n.PodsErr != nil {
		return cpuset.Set{}, ""
	}
	var uids []string
	for _, uid := range slices.Sorted(maps.Keys(state.PodEntries)) {
		if len(state.Entries[uid]) > 0 || slices.ContainsFunc(n.Pods, func(p corev1.Pod) bool { return cgroup.PodUID(&p) == uid && facts.IsActivePod(&p) }) {
			continue
		}
		if set := state.PodEntries[uid].Difference(state.Default); !set.IsEmpty() {
			leaked = leaked.Union(set)
			uids = append(uids, check.Clip(uid))
		}
	}
	return leaked, check.Join(uids)
}

// doublyAssignedCPUs returns the exclusive CPUs that are also reserved, in the shared pool, or assigned to another pod, and a clause that
// describes them.
func (n *nodeView) doublyAssignedCPUs() (cpuset.Set, string) {
	state, ok := n.CPUCheckpoint()
	if !ok {
		return cpuset.Set{}, ""
	}
	reserved, _ := n.managers.ReservedCPUs()
	var all, twice cpuset.Set
	for _, containers := range state.Entries {
		var pod cpuset.Set
		for _, set := range containers {
			pod = pod.Union(set)
		}
		twice = twice.Union(pod.Intersection(all)).Union(pod.Intersection(reserved)).Union(pod.Intersection(state.Default))
		all = all.Union(pod)
	}
	return twice, fmt.Sprintf("%s %s assigned to a container and also to another container, the shared pool or the reservation", check.Noun(twice.Size(), "CPU")+" "+twice.String(), check.Verb(twice.Size(), "is", "are"))
}

// podUnevenCores returns the node's [unevenCoreAverages] finding, reworded for the first container of the pod whose CPUs are also reserved
// or assigned elsewhere. It returns nil if there is no such container.
func podUnevenCores(pod *podView) []check.Finding {
	if !facts.IsActivePod(pod.Object) {
		return nil
	}
	doublyAssigned, _ := pod.host.doublyAssignedCPUs()
	reserved, _ := pod.managers.ReservedCPUs()
	for _, container := range pod.Containers() {
		set, ok := pod.AssignedCPUs(pod.UID, container.Name)
		conflicting := set.Intersection(doublyAssigned)
		if !ok || conflicting.IsEmpty() {
			continue
		}
		out := unevenCoreAverages(pod.host)
		for i := range out {
			conflict := "also assigned elsewhere"
			if conflicting.IsSubsetOf(reserved) {
				conflict = "reserved"
			}
			out[i].Subject = pod.Subject(container.Name)
			out[i].Headline = fmt.Sprintf("%s %s %s %s: the kubelet miscounts cores of different sizes", check.Noun(conflicting.Size(), "CPU"), conflicting, check.Verb(conflicting.Size(), "is", "are"), conflict)
		}
		return out
	}
	return nil
}
