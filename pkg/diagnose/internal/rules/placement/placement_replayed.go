package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/history"
	"github.com/noderes/kubectl-noderes/pkg/alloc/memorymanager"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(podReplayed, report.PlacementReplayed, report.PlacementNeedsGonePods, report.PlacementDiffers)
}

// podReplayed compares what the kubelet recorded for the pod with what its
// rules give at the pod's place in the order of admission. The state of that
// moment is not recorded, so that only the present pods are sure.
func podReplayed(c *podView) []check.Finding {
	if !staysOnNode(c.Object) {
		return nil
	}
	e, s, ok := c.pastStep()
	if !ok {
		return nil
	}
	f := c.replayFinding(e.Explanation, s)
	f.Because = append(f.Because, c.recordEvidence(s)...)
	f.Because = append(f.Because, c.orderEvidence(e.Explanation))
	return []check.Finding{f}
}

func (c *podView) replayFinding(e history.Explanation, s history.Step) check.Finding {
	subject := c.Subject("")
	switch s.Verdict {
	case history.Follows:
		return check.NewFinding(report.PlacementReplayed, c.replayConfidence(s), subject, fmt.Sprintf(
			"The replay matches the pod's recorded placement, %s, %s.", recordText(s), afterText(c.holdersBefore(e, s))))
	case history.FollowsListed:
		return check.NewFinding(report.PlacementReplayed, c.replayConfidence(s), subject, fmt.Sprintf(
			"The replay matches the pod's recorded placement, %s, if terminated pods that are still listed or checkpointed are included.", recordText(s)))
	case history.NeedsHeld:
		return c.neededFinding(e, s)
	}
	return c.differsFinding(s)
}

func afterText(holders int) string {
	if holders == 0 {
		return "on a node with no earlier allocations"
	}
	return fmt.Sprintf("after the %s admitted earlier that still %s", check.Plural(holders, "pod"), check.Verb(holders, "has an allocation", "have allocations"))
}

// neededFinding says with what the record follows, if pods since gone held it.
// Other holdings can explain it as well: what was tried is not all there is.
func (c *podView) neededFinding(e history.Explanation, s history.Step) check.Finding {
	f := check.NewFinding(report.PlacementNeedsGonePods, report.Likely, c.Subject(""), fmt.Sprintf(
		"The recorded placement, %s, does not follow from the existing pods, which would give %s. The replay matches if other pods held %s at admission. The settings may also have changed since.",
		recordText(s), replayText(s), heldText(s)))
	switch {
	case s.Only:
		f.Arithmetic = "no other set of whole cores of this size or smaller explains the placement"
	case s.Fewest:
		f.Arithmetic = "no smaller set of whole cores explains the placement; other sets of this size also do"
	}
	if len(s.HeldMemory) > 0 {
		f.Arithmetic = "the smallest amounts with which the replay matches the checkpoint"
	}
	if f.Arithmetic != "" {
		f.Arithmetic += fmt.Sprintf(" (%d runs for the node)", e.Runs)
	}
	if !c.RulesExact || len(c.managers.ResourcesWithUnlocatedDevices(c.Object)) > 0 {
		f.Cap(report.Possible)
	}
	if names, because := c.host.goneByEvents(s.Pod.Admitted); len(names) > 0 {
		f.Summary += fmt.Sprintf(" Events name %s, which %s on the node earlier and %s now deleted.", check.Join(names), check.Verb(len(names), "was", "were"), check.Verb(len(names), "is", "are"))
		f.Because = append(f.Because, because...)
	}
	return f
}

// heldText names what others can have held: CPUs and memory, or devices, or both
// together.
func heldText(s history.Step) string {
	var parts, devices []string
	if !s.Held.IsEmpty() {
		parts = append(parts, fmt.Sprintf("%s %s", check.Noun(s.Held.Size(), "CPU"), s.Held))
	}
	for _, b := range s.HeldMemory {
		parts = append(parts, fmt.Sprintf("%s of %s on NUMA node %s", leastBytes(b.Size), b.Type, facts.FormatIDList(b.Nodes.IDs())))
	}
	const most = 8
	for i, d := range s.HeldDevices {
		if i == most {
			devices = append(devices, fmt.Sprintf("%d more", len(s.HeldDevices)-most))
			break
		}
		devices = append(devices, fmt.Sprintf("%s %s", check.Clip(d.Resource), check.Clip(d.ID)))
	}
	switch list := check.Noun(len(s.HeldDevices), "device") + " " + check.Join(devices); {
	case len(devices) == 0:
		return check.Join(parts)
	case len(parts) == 0:
		return list
	case s.DevicesBeside:
		return check.Join(parts) + " and " + list
	default:
		return check.Join(parts) + ", or " + list + ","
	}
}

// leastBytes writes a least amount: one byte over a round one is more than that.
func leastBytes(b uint64) string {
	const mi = 1 << 20
	switch b % mi {
	case 0:
		return check.Bytes(b)
	case 1:
		return "more than " + check.Bytes(b-1)
	}
	return fmt.Sprintf("%d bytes", b)
}

// differsFinding says that no state of the node was found that gives the
// record.
func (c *podView) differsFinding(s history.Step) check.Finding {
	f := check.NewFinding(report.PlacementDiffers, report.Proven, c.Subject(""), "")
	f.Headline = "the replay predicts a different placement"
	unknown := c.managers.ResourcesWithUnlocatedDevices(c.Object)
	switch s.Verdict {
	case history.Never:
		f.Reason, f.Headline = "ImpossibleAssignment", "the kubelet's current policy cannot produce this placement"
		if len(s.Recorded) == 0 && len(s.RecordedMemory) == 0 {
			f.Reason, f.Headline = "ExclusiveCPUsMissing", "qualifies for exclusive CPUs, but has none"
		}
		f.Summary = fmt.Sprintf("The kubelet's current policy cannot produce the recorded placement, %s: %s.", recordText(s), s.Why)
		if !c.RulesExact || !c.recordIsLater() {
			f.Cap(report.Possible)
		}
	default:
		f.Summary = fmt.Sprintf("No replayed node state produces the recorded placement, %s. With the current pods the result is %s.", recordText(s), replayText(s))
		f.Reason = "NoMatchingState"
		f.Cap(report.Likely)
		if !s.Exhausted || !c.RulesExact || len(unknown) > 0 {
			f.Cap(report.Possible)
		}
	}
	if len(unknown) > 0 && s.Verdict != history.Never {
		f.Summary += fmt.Sprintf(" The topology hints for %s are unknown.", check.Join(unknown))
		c.managers.RecordDeviceGaps(unknown)
	}
	again := fix.Restart(c.Pod, "Recreate the pod, so that the kubelet places it with the current settings.")
	again.Effect = "Checkpointed assignments do not change when the policy, an option, the reservation or the version changes, or when CPUs go offline."
	if why := c.whyLost(); why != "" && s.Verdict == history.Never && len(s.Recorded) == 0 {
		again.Summary = fmt.Sprintf("Recreate the pod: %s.", why)
		f.Remedies = []check.Remedy{again, {Summary: "Upgrade the kubelet, or the problem recurs.", Steps: nodefix.UpgradeKubelet(c.Node.Name)}}
		return f
	}
	f.Remedies = []check.Remedy{again}
	return f
}

// whyLost names the fault of a kubelet that took a container's CPUs back, "" where there are no
// signs of one.
func (c *podView) whyLost() string {
	for _, k := range c.Containers() {
		if k.Status != nil && k.Status.RestartCount > 0 && !k.Init {
			if why := c.Fault(facts.LosesCPUs); why != "" {
				return why
			}
		}
	}
	if slices.ContainsFunc(c.Containers(), func(k facts.Container) bool { return k.Init && !k.Sidecar }) {
		return c.Fault(facts.LosesInitCPUs)
	}
	return ""
}

// recordIsLater says whether the pod's containers run since well before the
// reading, so that the checkpoint has had time to show them.
func (c *podView) recordIsLater() bool {
	read := c.Snap.Manifest().CapturedAt
	for _, k := range c.Containers() {
		if k.Init && !k.Sidecar {
			continue
		}
		if !k.Running() || read.Sub(k.Status.State.Running.StartedAt.Time) < c.host.reconcilePeriod() {
			return false
		}
	}
	return true
}

func (c *podView) replayConfidence(history.Step) report.Confidence {
	if c.RulesExact {
		return report.Proven
	}
	return report.Likely
}

// holdersBefore counts the pods before it that hold something.
func (c *podView) holdersBefore(e history.Explanation, s history.Step) int {
	count := 0
	for _, other := range e.Steps {
		if other.Pod.UID == s.Pod.UID {
			break
		}
		if other.Verdict != history.Nothing {
			count++
		}
	}
	return count
}

// recordEvidence quotes the checkpoints' entries and the live cpusets: replay,
// checkpoint and cgroup side by side.
func (c *podView) recordEvidence(s history.Step) []report.Evidence {
	var out []report.Evidence
	wants := map[string]int{}
	for _, r := range c.RequestsOf(kubelet.KubeletPod(c.Object).Pod).Containers {
		wants[r.Name] = r.CPUs
	}
	for _, k := range c.Containers() {
		own := c.OwnershipEvidence(k.Name)
		if _, replayed := s.Replayed[k.Name]; len(own) == 0 && (wants[k.Name] > 0 || replayed) {
			own = []report.Evidence{c.FileEvidence(facts.CPUStatePath, "entries["+c.UID+"]["+k.Name+"]", "absent", fmt.Sprintf("the container requests %s for exclusive use", check.Plural(wants[k.Name], "CPU")))}
		}
		out = append(out, own...)
		if blocks := s.ReplayedMemory[k.Name]; len(blocks) > 0 && len(s.RecordedMemory[k.Name]) == 0 {
			out = append(out, c.FileEvidence(facts.MemoryStatePath, "entries["+c.UID+"]["+k.Name+"]", "absent", "the replay allocates memory to the container"))
		}
		for _, b := range s.RecordedMemory[k.Name] {
			out = append(out, c.FileEvidence(facts.MemoryStatePath, "entries["+c.UID+"]["+k.Name+"] "+string(b.Type), fmt.Sprint(b.Size), "bytes on NUMA node "+facts.FormatIDList(b.Nodes.IDs())))
		}
		if set, held := s.Recorded[k.Name]; held {
			if live, file, ok := c.LiveCPUs(k.Name); ok {
				means := "the cgroup's cpuset matches"
				if live != set.String() {
					means = "the cgroup's cpuset differs"
				}
				out = append(out, c.FileEvidence(file, "", live, means))
			}
		}
	}
	return out
}

func (c *podView) orderEvidence(e history.Explanation) report.Evidence {
	if e.Order == history.ByAdmission {
		return c.PodField("status.startTime", check.UTC(startTime(c.Object)), "the pods were replayed in this order")
	}
	return c.PodField("metadata.creationTimestamp", check.UTC(c.Object.CreationTimestamp.Time), "the pods were replayed in this order")
}

func recordText(s history.Step) string { return holdings(s.Recorded, s.RecordedMemory) }

func replayText(s history.Step) string {
	if s.Refusal != "" {
		return "rejected (" + check.Clip(s.Refusal) + ")"
	}
	return holdings(s.Replayed, s.ReplayedMemory)
}

// holdings says what each container holds.
func holdings(cpus map[string]cpuset.Set, memory map[string][]memorymanager.Block) string {
	names := slices.Collect(maps.Keys(cpus))
	for name := range memory {
		if _, both := cpus[name]; !both {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	var parts []string
	for _, name := range names {
		var own []string
		if set, ok := cpus[name]; ok {
			own = append(own, check.Noun(set.Size(), "CPU")+" "+set.String())
		}
		nodes := map[string]bool{}
		for _, b := range memory[name] {
			if on := fmt.Sprintf("memory on NUMA %s %s", check.Noun(b.Nodes.Count(), "node"), facts.FormatIDList(b.Nodes.IDs())); !nodes[on] {
				nodes[on] = true
				own = append(own, on)
			}
		}
		if len(own) > 0 {
			parts = append(parts, strings.Join(own, " and ")+" for "+name)
		}
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return check.Join(parts)
}
