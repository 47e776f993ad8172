package cpu

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuQuotaOnExclusiveCPUs, report.CPUQuotaOnExclusiveCPUs) }

const (
	noQuotaGate                  = "DisableCPUQuotaWithExclusiveCPUs"
	neverThrottled report.Reason = "NeverThrottled"
)

// cpuQuotaOnExclusiveCPUs reports containers that have exclusive CPUs and also a CFS quota. Since Kubernetes 1.33 the kubelet sets none
// (feature gate DisableCPUQuotaWithExclusiveCPUs, locked on in 1.37). So the quota comes from an older kubelet, from the gate being off, or
// from something else. Accounting at clock ticks then throttles a fully used CPU.
func cpuQuotaOnExclusiveCPUs(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, m := range cputime.Measurements(pod.Pod) {
		container := m.Container
		// Only cgroup v2 files prove the quota. Another source has to show that it throttles.
		hasCgroupFiles := len(container.Levels) > 0
		if !pod.OwnsCPUs(pod.UID, container.Name) {
			continue
		}
		if !hasCgroupFiles && (m.Window != cputime.Lifetime || !wasThrottled(m)) {
			continue
		}
		summary := fmt.Sprintf("Container %s has exclusive CPUs and still has a CFS quota (%d µs in each %d µs)", container.Name, m.Max.Quota, m.Max.Period)
		if m.Periods > 0 {
			summary += "; it was throttled in " + m.CountsText()
		}
		f := check.NewFinding(report.CPUQuotaOnExclusiveCPUs, report.Proven, pod.Subject(container.Name), summary+".", append(m.Evidence(), pod.OwnershipEvidence(container.Name)...)...)
		f.Headline = "has exclusive CPUs and still has a CFS quota"
		switch {
		case m.Throttled > 0:
			cpulimit.DescribeThrottling(pod.Pod, &f, m, "a quota on exclusive CPUs")
		case m.HasBandwidth: // an idle container counts no periods at all
			f.Severity = report.Info
			f.Role = report.RoleContext
			f.Reason = neverThrottled
			f.State = report.CPUNotThrottled.State()
		default:
			f.Severity = report.Info
			f.Role = report.RoleContext
		}
		if !hasCgroupFiles {
			f.Cap(m.MaxConfidence)
		}
		if state, err := pod.CPUState(); err != nil && hasCgroupFiles {
			f.Cap(report.Likely) // the CPU assignment comes from a corrupt checkpoint
			f.Because = append(f.Because, pod.FileEvidence(facts.CPUStatePath, "entries["+pod.UID+"]["+container.Name+"]", state.Entries[pod.UID][container.Name].String(), "the CPU Manager's checkpoint, which its own checksum contradicts"))
		}
		pod.addRemoveQuotaFix(&f)
		out = append(out, f)
	}
	return out
}

// addRemoveQuotaFix adds the fix that removes the quota from a container with exclusive CPUs.
func (p *Pod) addRemoveQuotaFix(f *check.Finding) {
	switch {
	case p.hasMinimumQuotaBug(f.Subject.Container):
		f.Headline = minimumQuotaBugHeadline
		f.Remedies = minimumQuotaBugFixes()
	case p.RulesKnown && p.Rules.Before(33):
		f.Because = append(f.Because, p.APIEvidence("status.nodeInfo.kubeletVersion", p.Versions().Kubelet, "kubelets before 1.33 set the quota of exclusive CPUs"))
		f.Remedies = []check.Remedy{{Summary: "Upgrade the kubelet to 1.33 or later, then recreate the pod.", Steps: nodefix.UpgradeKubelet(p.Node.Name),
			Effect: "Exclusive CPUs then get no quota, at container and pod level."}}
	case p.ConfigErr == nil && !p.Gate(noQuotaGate):
		f.Because = append(f.Because, p.ConfigEvidence("featureGates."+noQuotaGate, "false", "the kubelet sets a quota on exclusive CPUs"))
		f.Remedies = []check.Remedy{{Summary: "Enable the kubelet's feature gate " + noQuotaGate + ", then recreate the pod.",
			Steps: change.KubeletConfig(p.Node.Name, change.Field(true, "featureGates", noQuotaGate))}}
	default:
		recreate := fix.Restart(p.Pod, "Recreate the pod. The kubelet then sets no quota on exclusive CPUs.")
		recreate.Effect = "Since 1.33, exclusive CPUs get no quota unless the feature gate DisableCPUQuotaWithExclusiveCPUs is off, which is possible up to 1.36."
		f.Remedies = []check.Remedy{recreate}
	}
}
