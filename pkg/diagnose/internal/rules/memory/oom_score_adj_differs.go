package memory

import (
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/procs"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(oomScoreAdjDiffers, report.OOMScoreAdjDiffers) }

// oomScoreAdjDiffers compares the oom_score_adj of a container's processes with
// what the kubelet had it started with (kubelet qos.GetContainerOOMScoreAdjust).
// A process may raise its own; lowering takes CAP_SYS_RESOURCE, and children
// inherit. A resize does not change the value of what runs, so that a pod whose
// spec was changed since proves nothing.
func oomScoreAdjDiffers(c *facts.Pod) []check.Finding {
	if c.Node.Object == nil || c.MayBeResized() || shareUnknown(c) {
		return nil
	}
	var out []check.Finding
	for _, k := range c.Containers() {
		if !k.Running() {
			continue
		}
		want, arithmetic, err := c.OOMScoreAdj(k.Name)
		if err != nil {
			continue
		}
		own := procs.WithOOMScores(c, k)
		var other []cgroup.Process
		startedRight := slices.ContainsFunc(own, func(p cgroup.Process) bool { return p.OOMScoreAdj == want })
		for _, p := range own {
			// An exec session or probe can inherit the value of containerd's shim, which is that of the sandbox.
			execSession := startedRight && p.OOMScoreAdj == cgroup.OOMScoreAdjSandbox
			if p.OOMScoreAdj != want && !execSession && scoreFits(c.Node, p) != facts.No {
				other = append(other, p)
			}
		}
		if len(other) > 0 {
			out = append(out, scoreDiffers(c, k, want, arithmetic, own, other))
		}
	}
	return out
}

// scoreFits says whether the kernel's own oom_score of a process bears out the
// oom_score_adj that was read: a second reading of the same thing.
func scoreFits(n *facts.Node, p cgroup.Process) facts.Answer {
	text, ok := oomScore(n, p.PID)
	score, err := strconv.Atoi(text)
	mem, memErr := cgroup.ReadMeminfo(n.FS)
	if !ok || err != nil || memErr != nil {
		return facts.Unknown
	}
	want := 0 // of a process that is never killed
	if task := p.OOMTask(mem.PageBytes()); task.Killable() {
		want = int(cgroup.OOMScore(task.Badness(mem.TotalPages()), mem.TotalPages()))
	}
	const slack = 20 // memory moves between the readings
	if score > want+slack || score < want-slack {
		return facts.No
	}
	return facts.Yes
}

func scoreDiffers(c *facts.Pod, k facts.Container, want int, arithmetic string, own, other []cgroup.Process) check.Finding {
	const most = 5
	lower := slices.IndexFunc(other, func(p cgroup.Process) bool { return p.OOMScoreAdj < want })
	shown := other[max(lower, 0)]
	effect := "the kernel kills it before other processes with the same usage"
	if lower >= 0 {
		effect = "the kernel kills other processes instead"
	}
	f := check.NewFinding(report.OOMScoreAdjDiffers, report.Proven, c.Subject(k.Name), fmt.Sprintf(
		"%d of %s in container %s differ from the kubelet's oom_score_adj of %d. Process %d (%s) has %d, so when memory runs out %s.",
		len(other), check.Plural(len(own), "process"), k.Name, want, shown.PID, quoteName(shown.Name), shown.OOMScoreAdj, effect))
	f.Headline = fmt.Sprintf("process %d has oom_score_adj %d; the kubelet sets %d", shown.PID, shown.OOMScoreAdj, want)
	for _, p := range other {
		if scoreFits(c.Node, p) == facts.Unknown {
			f.Cap(report.Likely)
		}
	}
	for i, p := range other {
		if i == most {
			break
		}
		f.Because = append(f.Because, c.FileEvidence(p.Dir()+"/oom_score_adj", "", fmt.Sprint(p.OOMScoreAdj), "process "+quoteName(p.Name)))
		if i == 0 {
			f.Because = append(f.Because, c.FileEvidence(p.Dir()+"/cgroup", "0::", p.Cgroup, "the process runs in this container"))
		}
	}
	capacity := c.Node.Object.Status.Capacity.Memory()
	f.Because = append(f.Because,
		c.PodField(k.Field("spec")+".resources.requests.memory", check.QuantityOrNone(k.Resources.Requests, corev1.ResourceMemory), ""),
		c.APIEvidence("status.capacity.memory", capacity.String(), ""))
	f.Arithmetic = arithmetic
	f.Remedies = []check.Remedy{{
		Action:  report.ActionNext,
		Summary: "Find what changes oom_score_adj: the program (lowering needs CAP_SYS_RESOURCE), an init script, an NRI plugin, or containerd's restrict_oom_score_adj.",
		Effect:  "With the kubelet's value, containers below their request are killed after containers above theirs.",
	}}
	return f
}

// shareUnknown says whether the kubelet's value has a part that is not computed
// here: pod-level requests with their gate off, or memory of DRA claims.
func shareUnknown(c *facts.Pod) bool {
	return c.Object.Spec.Resources != nil && !c.Gate("PodLevelResources") || c.ClaimsCount()
}
