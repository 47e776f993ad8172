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

// cpuFilesDifferFromSpec reports a pod's cgroups whose cpu.max or cpu.weight matches none of the values that its desired, allocated or
// actuated resources could produce, with any rounding or weight formula. It also reports CPU limits that are not enforced.
func cpuFilesDifferFromSpec(pod *Pod) []check.Finding {
	out := diagnosis.FilesDiffer(pod.Pod, report.CPUFilesDifferFromSpec, "cpu.max", "cpu.weight")
	for i := range out {
		if f := &out[i]; strings.Contains(f.Because[0].Source, "/cpu.max") && pod.hasMinimumQuotaBug(f.Subject.Container) {
			f.Headline = minimumQuotaBugHeadline
			f.Remedies = minimumQuotaBugFixes()
		}
	}
	return slices.Concat(out, pod.limitsNotEnforced(), pod.usageAboveLimitFindings())
}

const minimumQuotaBugHeadline = "the runtime limits it to 10m, although it should have no CFS quota"

// minimumQuotaBugFixes returns the fixes for the crun bug that gives a container the minimum CFS quota instead of none. A new pod or
// another limit would not help.
func minimumQuotaBugFixes() []check.Remedy {
	return check.Remedy{
		Summary: "Upgrade crun and the container runtime on the node. This runtime would set the same quota on a new pod.",
		Effect:  "Up to kubelet 1.36, the feature gate DisableCPUQuotaWithExclusiveCPUs=false makes the kubelet set the limit as the quota.",
	}.WithInstead("Run the pod with runc.")
}

// hasMinimumQuotaBug reports whether a container that should have no quota has the minimum quota. The kubelet requests no quota with
// -1, which some versions of crun pass to systemd as an amount.
func (p *Pod) hasMinimumQuotaBug(container string) bool {
	const minQuota = 1000 // µs
	g, ok := p.QuotaGroup(container)
	if !ok {
		return false
	}
	if cpuMax, err := g.CPUMax(); err != nil || cpuMax.Max || cpuMax.Quota != minQuota {
		return false
	}
	return slices.ContainsFunc(p.ContainerWants(container), func(want cgroup.FileValues) bool {
		return want.File == "cpu.max" && slices.ContainsFunc(want.Accept, func(v cgroup.Value) bool { return strings.HasPrefix(v.Text, "max ") })
	})
}

// usageAboveLimitFindings reports containers whose quota was not read, and which use far more than their limit according to the kubelet's
// stats.
func (p *Pod) usageAboveLimitFindings() []check.Finding {
	if p.GroupsErr == nil || cputime.QuotaDisabled(p.Pod) || len(cputime.V1Totals(p.Pod)) > 0 {
		return nil
	}
	var out []check.Finding
	for _, container := range p.Containers() {
		used, e, known := inuse.CPUUsageOf(p.Pod, container)
		limit := container.Resources.Limits.Cpu()
		const minUsage = 0.05 // in CPUs; the minimum quota and its rounding let usage exceed a tiny limit
		limitInForce := !limit.IsZero() && !isCPUResizePending(container)
		if !known || !limitInForce || used < max(cputime.ImpossibleQuotaShare*limit.AsApproximateFloat64(), minUsage) {
			continue
		}
		headline := fmt.Sprintf("uses %s, so limits.cpu: %s is not enforced", check.Cores(used), limit)
		f := check.NewFinding(report.CPUFilesDifferFromSpec, report.Likely, p.Subject(container.Name), fmt.Sprintf("Container %s: %s.", container.Name, headline),
			e, p.PodField(container.Field("spec")+".resources.limits.cpu", limit.String(), ""))
		f.Headline = headline
		f.Harm = used - limit.AsApproximateFloat64()
		f.Remedies = []check.Remedy{{Summary: "Read the pod's cpu.max from its node. A kubelet with cpuCFSQuota: false sets no quota, and gVisor and Kata limit only the pod as a whole.",
			Steps: change.ExplainPod(p.Object.Namespace, p.Object.Name).Flags("--access=node")}}
		out = append(out, f)
	}
	return out
}

// isCPUResizePending reports whether a running container's CPU limit differs from its spec, as during a resize.
func isCPUResizePending(container facts.Container) bool {
	return container.Status != nil && container.Status.Resources != nil && container.Status.Resources.Limits.Cpu().Cmp(*container.Resources.Limits.Cpu()) != 0
}

// limitsNotEnforced reports containers on cgroup v1 whose quota is not their CPU limit, beyond what rounding explains.
func (p *Pod) limitsNotEnforced() []check.Finding {
	var out []check.Finding
	for _, total := range cputime.V1Totals(p.Pod) {
		limit := total.Container.Resources.Limits.Cpu()
		if limit.IsZero() || isCPUResizePending(total.Container.Container) || total.Max.Period == 0 {
			continue
		}
		exclusiveCPUs, _ := alloc.GuaranteedCPUs(p.Object, total.Container.Name, p.Rules)
		f := check.NewFinding(report.CPUFilesDifferFromSpec, report.Likely, p.Subject(total.Container.Name), "", total.Evidence()[0], p.PodField(total.Container.Field("spec")+".resources.limits.cpu", limit.String(), ""))
		const rounding = 1000 // µs
		quota := float64(total.Max.Quota)
		period := float64(total.Max.Period)
		tolerance := max(rounding, period/100)
		unlimited := total.Max.Max
		switch {
		case unlimited && exclusiveCPUs == 0 && !cputime.QuotaDisabled(p.Pod):
			f.Headline = fmt.Sprintf("limits.cpu: %s is not enforced: the cgroup has no CFS quota", limit)
			f.Remedies = []check.Remedy{{Summary: "Check whether the kubelet runs with cpuCFSQuota: false. Some distributions set it automatically and log that.", Steps: nodefix.ReadKubeletLog(p.Pod.Node)}}
		case !unlimited && math.Abs(quota-limit.AsApproximateFloat64()*period) > tolerance:
			f.Headline = fmt.Sprintf("the CFS quota is %s, but limits.cpu is %s", check.Cores(quota/period), limit)
			f.Arithmetic = fmt.Sprintf("%d µs / %d µs = %s", total.Max.Quota, total.Max.Period, check.Cores(quota/period))
			f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Find what else writes cpu.cfs_quota_us: systemd, a node agent or a manual change."}}
			if total.Max.Period != cgroup.DefaultPeriodUsec {
				f.Remedies = []check.Remedy{{
					Summary: "Enable the kubelet feature gate CustomCPUCFSQuotaPeriod. Without it, the quota does not follow the period.",
					Steps:   nodefix.SetKubelet(p.Pod.Node.Name, "featureGates.CustomCPUCFSQuotaPeriod"),
				}, check.Instead("Set cpuCFSQuotaPeriod back to 100ms.").With(nodefix.SetKubelet(p.Pod.Node.Name, "cpuCFSQuotaPeriod"))}
			}
		default:
			continue
		}
		f.Summary = fmt.Sprintf("Container %s: %s.", total.Container.Name, f.Headline)
		out = append(out, f)
	}
	return out
}

// nodeCPUFilesDiffer compares the CPU files of kubepods with the values that follow from the node's capacity minus its reservations.
func nodeCPUFilesDiffer(n *Node) []check.Finding {
	return diagnosis.KubepodsDiffer(n.Node, report.CPUFilesDifferFromSpec, "cpu.max", "cpu.weight")
}
