package placement

import (
	"fmt"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() {
	podRule(podCPUSetDrift, report.CPUSetDrift, report.ClaimedCPUsShared)
	nodeRule(nodeCPUSetDrift, report.CPUSetDrift, report.ClaimedCPUsShared)
}

// podCPUSetDrift compares each container's cpuset with its ResourceClaim or, if it has none, with the CPU Manager's checkpoint. If another
// allocator runs on the node, a difference from the checkpoint is reported as a conflict between the two.
func podCPUSetDrift(pod *podView) []check.Finding {
	if !staysOnNode(pod.Object) {
		return nil
	}
	var out []check.Finding
	claimed := map[string]bool{}
	for _, container := range pod.Containers() {
		if claim, ok := kubelet.CPUClaimOf(pod.Pod, container); ok {
			out = append(out, pod.claimDrift(container, claim)...)
			claimed[container.Name] = true
		}
	}
	for _, f := range pod.checkpointDrift() {
		if other := kubelet.OtherAllocatorOn(pod.Node); other.Runs {
			f.Figures = []report.Figure{{Name: "cpuset", Label: screen.CPU, Prefix: "cpuset ", Text: f.Headline}}
			f.Because = append(f.Because, other.Because)
			f.Cap(report.Likely) // it is not proven that this allocator changed the cpuset
			pod.describeAllocatorConflict(&f, other.Allocator)
		}
		if !claimed[f.Subject.Container] {
			out = append(out, f)
		}
	}
	return out
}

// checkpointDrift compares the cpuset of each running container with the CPU Manager's checkpoint: its exclusive CPUs, or the shared pool.
// The kubelet rewrites a cpuset only when its own assignment changes, not when something else writes the file.
func (p *podView) checkpointDrift() []check.Finding {
	if kubelet.CheckpointUnread(p.Node) {
		return p.cpusetSizeDrift()
	}
	state, ok := p.CPUCheckpoint()
	if !ok || state.PolicyName != "static" {
		return nil
	}
	var out []check.Finding
	for _, container := range p.Containers() {
		if f, ok := containerCheckpointDrift(p, container, state.Default); ok {
			out = append(out, f)
		}
	}
	return out
}

// containerCheckpointDrift reports a running container whose cpuset differs from its exclusive CPUs or, if it has none, from sharedCPUs.
// The finding is only Possible if the container started so recently that the CPU Manager may not have written its cpuset yet.
func containerCheckpointDrift(p *podView, container facts.Container, sharedCPUs cpuset.Set) (check.Finding, bool) {
	if !container.Running() {
		return check.Finding{}, false
	}
	live, file, ok := p.LiveCPUs(container.Name)
	if !ok {
		return check.Finding{}, false
	}
	have, err := cpuset.Parse(live)
	if err != nil {
		return check.Finding{}, false
	}
	want, owns := p.AssignedCPUs(p.UID, container.Name)
	what := "its exclusive CPUs"
	if !owns {
		want = sharedCPUs
		what = "the shared pool"
	}
	if have == want || p.movedByCRIO(container, have, want, sharedCPUs) {
		return check.Finding{}, false
	}
	if !owns && p.host.sharedPoolIsChanging(have, want) {
		return check.Finding{}, false
	}
	// An offline CPU is missing from the effective set without drift.
	if strings.HasSuffix(file, ".effective") {
		if online, ok := p.OnlineCPUs(); ok && have == want.Intersection(online) {
			return check.Finding{}, false
		}
	}
	confidence := report.Proven
	summary := fmt.Sprintf("Container %s runs on CPUs %s, but the checkpoint assigns %s (%s)", container.Name, cpusetOrNone(live), cpusetOrNone(want.String()), what)
	started := container.Status.State.Running.StartedAt.Time
	readAt := p.ReadAt(file).Time
	if readAt.IsZero() {
		readAt = p.Snap.Manifest().CapturedAt // when collection ended
	}
	if age := readAt.Sub(started); age < p.host.reconcilePeriod() {
		confidence = report.Possible
		summary += fmt.Sprintf("; it started %s before collection, within one reconcile period of %s", age.Round(time.Second), p.host.reconcilePeriod())
	}
	f := check.NewFinding(report.CPUSetDrift, confidence, p.Subject(container.Name), summary+".",
		p.FileEvidence(file, "", live, "the cgroup"))
	if owns {
		f.Because = append(f.Because, p.OwnershipEvidence(container.Name)...)
	} else {
		f.Because = append(f.Because, p.FileEvidence(facts.CPUStatePath, "defaultCpuSet", sharedCPUs.String(), "the shared pool"))
	}
	f.Reason = "DiffersFromCheckpoint"
	f.Headline = fmt.Sprintf("runs on CPUs %s, but the kubelet assigned %s", cpusetOrNone(live), cpusetOrNone(want.String()))
	if want.IsEmpty() { // a new pod would get no CPUs either
		f.Remedies = []check.Remedy{{Summary: "Free an exclusive CPU. The shared pool is empty, so the kubelet has no CPUs to assign.", Short: "remove one pinned pod"}}
		return f, true
	}
	restart := fix.Restart(p.Pod, "Find what else writes the cpuset (an NRI plugin, a tuning agent, a manual edit), then recreate the pod.")
	restart.Effect = "The kubelet compares against the cpuset it last wrote, not the cgroup, so it will not correct this."
	f.Remedies = []check.Remedy{restart}
	return f, true
}

func cpusetOrNone(set string) string {
	if set == "" {
		return "none"
	}
	return set
}

// reconcilePeriod returns how often the CPU Manager writes changed cpusets. The kubelet's default is 10 seconds.
func (n *nodeView) reconcilePeriod() time.Duration {
	if n.Config.CPUManagerReconcilePeriod > 0 {
		return n.Config.CPUManagerReconcilePeriod
	}
	return 10 * time.Second
}

// nodeCPUSetDrift is [podCPUSetDrift] for every pod of the node.
func nodeCPUSetDrift(n *nodeView) []check.Finding {
	if static, _ := n.StaticCPU(); !kubelet.OtherAllocatorOn(n.Node).Runs && (!static || n.TreeErr != nil) {
		return nil
	}
	var out []check.Finding
	for i := range n.Pods {
		out = append(out, podCPUSetDrift(n.pod(&n.Pods[i]))...)
	}
	return out
}

// cpusetSizeDrift reports running containers whose cpuset size differs from the number of exclusive CPUs that they request under the static
// policy. It works without the CPU Manager's checkpoint.
func (p *podView) cpusetSizeDrift() []check.Finding {
	if p.ConfigErr != nil || p.Config.CPUManagerPolicy != "static" || !p.recordIsLater() {
		return nil
	}
	var out []check.Finding
	for _, container := range p.Containers() {
		wants, _ := alloc.GuaranteedCPUs(p.Object, container.Name, p.Rules)
		if wants == 0 || !container.Running() || p.HasSharedCPUs(container.Name) {
			continue
		}
		live, file, ok := p.LiveCPUs(container.Name)
		have, err := cpuset.Parse(live)
		if !ok || err != nil || int64(have.Size()) == wants {
			continue
		}
		f := check.NewFinding(report.CPUSetDrift, report.Possible, p.Subject(container.Name),
			fmt.Sprintf("Container %s qualifies for %s, but its cpuset is %s. The checkpoint was not read.", container.Name, check.Plural(wants, "exclusive CPU"), live),
			p.FileEvidence(file, "", live, "the cgroup"), p.ConfigEvidence("cpuManagerPolicy", "static", "assigns exclusive CPUs"))
		f.Reason = "DiffersFromRequest"
		f.Headline = fmt.Sprintf("runs on %s, but requests %s", check.Plural(have.Size(), "CPU"), check.Plural(wants, "exclusive CPU"))
		f.Remedies = []check.Remedy{{Summary: "Compare the cpuset with cpu_manager_state on the node. If they differ, another program changed it; otherwise recreate the pod."}}
		out = append(out, f)
	}
	return out
}
