package cpu

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(cpuFilesDifferFromSpec, report.CPUFilesDifferFromSpec)
	nodeRule(nodeCPUFilesDiffer, report.CPUFilesDifferFromSpec)
}

// cpuFilesDifferFromSpec compares cpu.max and cpu.weight of a pod's cgroups
// with every value that spec, allocated and actuated resources could have
// produced, exact or rounded, by either weight formula.
func cpuFilesDifferFromSpec(c *Pod) []check.Finding {
	out := diagnosis.FilesDiffer(c.Pod, report.CPUFilesDifferFromSpec, "cpu.max", "cpu.weight")
	for i := range out {
		if f := &out[i]; strings.Contains(f.Because[0].Source, "/cpu.max") && c.leastForNone(f.Subject.Container) {
			f.Headline, f.Remedies = leastForNoneHeadline, otherRuntime()
		}
	}
	return slices.Concat(out, c.limitsNotEnforced(), c.usesBeyondLimit())
}

const leastForNoneHeadline = "the runtime limits it to 10m, although it should have no CFS quota"

// otherRuntime fixes that. A new pod or another limit would not.
func otherRuntime() []check.Remedy {
	return check.Remedy{
		Summary: "Upgrade crun and CRI-O on the node. This runtime would set the same quota on a new pod.",
		Effect:  "Up to kubelet 1.36, the feature gate DisableCPUQuotaWithExclusiveCPUs=false makes the kubelet set the limit as the quota.",
	}.WithInstead("Run the pod with runc.")
}

// leastForNone reports whether a container of CRI-O that is to have no quota has the least there is. The kubelet asks for none
// with -1, which some versions of crun hand to systemd as an amount.
func (c *Pod) leastForNone(container string) bool {
	const least = 1000 // µs
	g, ok := c.QuotaGroup(container)
	if !ok || !strings.Contains(g.Path, "/crio-") {
		return false
	}
	if now, err := g.CPUMax(); err != nil || now.Max || now.Quota != least {
		return false
	}
	return slices.ContainsFunc(c.ContainerWants(container), func(want cgroup.FileValues) bool {
		return want.File == "cpu.max" && slices.ContainsFunc(want.Accept, func(v cgroup.Value) bool { return strings.HasPrefix(v.Text, "max ") })
	})
}

// usesBeyondLimit reports containers whose quota was not read, and which use far more than their limit by the kubelet's figures.
func (c *Pod) usesBeyondLimit() []check.Finding {
	if c.GroupsErr == nil || cputime.QuotaDisabled(c.Pod) || len(cputime.V1Totals(c.Pod)) > 0 {
		return nil
	}
	var out []check.Finding
	for _, k := range c.Containers() {
		used, e, known := inuse.CPUUsageOf(c.Pod, k)
		limit := k.Resources.Limits.Cpu()
		const least = 0.05 // CPUs: the least quota and its rounding are above tiny limits
		limitInForce := !limit.IsZero() && !resized(k)
		if !known || !limitInForce || used < max(cputime.BeyondQuota*limit.AsApproximateFloat64(), least) {
			continue
		}
		headline := fmt.Sprintf("uses %s, so limits.cpu: %s is not enforced", check.Cores(used), limit)
		f := check.NewFinding(report.CPUFilesDifferFromSpec, report.Likely, c.Subject(k.Name), fmt.Sprintf("Container %s: %s.", k.Name, headline),
			e, c.PodField(k.Field("spec")+".resources.limits.cpu", limit.String(), ""))
		f.Headline, f.Harm = headline, used-limit.AsApproximateFloat64()
		f.Remedies = []check.Remedy{{Summary: "Read the pod's cpu.max from its node. A kubelet with cpuCFSQuota: false sets no quota, and gVisor and Kata limit only the pod as a whole.",
			Steps: change.ExplainPod(c.Object.Namespace, c.Object.Name).Flags("--access=node")}}
		out = append(out, f)
	}
	return out
}

// resized reports whether a container that runs has another CPU limit than its spec, as while a resize is on its way.
func resized(k facts.Container) bool {
	return k.Status != nil && k.Status.Resources != nil && k.Status.Resources.Limits.Cpu().Cmp(*k.Resources.Limits.Cpu()) != 0
}

// limitsNotEnforced reports containers on cgroup v1 whose quota is not their CPU limit, beyond what rounding explains.
func (c *Pod) limitsNotEnforced() []check.Finding {
	var out []check.Finding
	for _, m := range cputime.V1Totals(c.Pod) {
		limit := m.Container.Resources.Limits.Cpu()
		if limit.IsZero() || resized(m.Container.Container) || m.Max.Period == 0 {
			continue
		}
		own, _ := alloc.GuaranteedCPUs(c.Object, m.Container.Name, c.Rules)
		f := check.NewFinding(report.CPUFilesDifferFromSpec, report.Likely, c.Subject(m.Container.Name), "", m.Evidence()[0], c.PodField(m.Container.Field("spec")+".resources.limits.cpu", limit.String(), ""))
		const rounding = 1000 // µs
		switch quota, period := float64(m.Max.Quota), float64(m.Max.Period); {
		case m.Max.Max && own == 0 && !cputime.QuotaDisabled(c.Pod):
			f.Headline = fmt.Sprintf("limits.cpu: %s is not enforced: the cgroup has no CFS quota", limit)
			f.Remedies = []check.Remedy{{Summary: "Check whether the kubelet runs with cpuCFSQuota: false. Some distributions set it automatically and log that.", Steps: nodefix.ReadKubeletLog(c.Pod.Node)}}
		case !m.Max.Max && math.Abs(quota-limit.AsApproximateFloat64()*period) > max(rounding, period/100):
			f.Headline = fmt.Sprintf("the CFS quota is %s, but limits.cpu is %s", check.Cores(quota/period), limit)
			f.Arithmetic = fmt.Sprintf("%d µs / %d µs = %s", m.Max.Quota, m.Max.Period, check.Cores(quota/period))
			f.Remedies = []check.Remedy{{Summary: "Find what else writes cpu.cfs_quota_us: systemd, a node agent or a manual change."}}
			if m.Max.Period != cgroup.DefaultPeriodUsec {
				f.Remedies[0].Summary = "Enable the kubelet feature gate CustomCPUCFSQuotaPeriod. Without it, the quota does not follow the period."
				f.Remedies = f.Remedies[0].WithInstead("Set cpuCFSQuotaPeriod back to 100ms.")
			}
		default:
			continue
		}
		f.Summary = fmt.Sprintf("Container %s: %s.", m.Container.Name, f.Headline)
		out = append(out, f)
	}
	return out
}

// nodeCPUFilesDiffer compares the files of kubepods with what capacity less reservation makes the kubelet write.
func nodeCPUFilesDiffer(n *Node) []check.Finding {
	return diagnosis.KubepodsDiffer(n.Node, report.CPUFilesDifferFromSpec, "cpu.max", "cpu.weight")
}
