package cpu

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuQuotaOnExclusiveCPUs, report.CPUQuotaOnExclusiveCPUs) }

const (
	noQuotaGate                  = "DisableCPUQuotaWithExclusiveCPUs"
	neverThrottled report.Reason = "NeverThrottled"
)

// cpuQuotaOnExclusiveCPUs speaks of containers that own their CPUs and have a
// CFS quota all the same. Since Kubernetes 1.33 (gate
// DisableCPUQuotaWithExclusiveCPUs, locked on in 1.37) the kubelet sets none;
// a quota there is left from an older kubelet, from the gate being off, or not
// the kubelet's. Accounting at clock ticks then throttles a fully used CPU.
func cpuQuotaOnExclusiveCPUs(c *Pod) []check.Finding {
	var out []check.Finding
	for _, m := range cputime.Measurements(c.Pod) {
		k := m.Container
		// Only cgroup v2 files prove the quota. Another source has to show that it throttles.
		inFiles := len(k.Levels) > 0
		if !c.OwnsCPUs(c.UID, k.Name) || !inFiles && (m.Window != cputime.Lifetime || !wasThrottled(m)) {
			continue
		}
		summary := fmt.Sprintf("Container %s has exclusive CPUs and still has a CFS quota (%d µs in each %d µs)", k.Name, m.Max.Quota, m.Max.Period)
		if m.Periods > 0 {
			summary += "; it was throttled in " + m.CountsText()
		}
		f := check.NewFinding(report.CPUQuotaOnExclusiveCPUs, report.Proven, c.Subject(k.Name), summary+".", append(m.Evidence(), c.OwnershipEvidence(k.Name)...)...)
		f.Headline = "has exclusive CPUs and still has a CFS quota"
		switch {
		case m.Throttled > 0:
			cpulimit.DescribeThrottling(c.Pod, &f, m, "a quota on exclusive CPUs")
		case m.HasBandwidth: // an idle container counts no periods at all
			f.Severity, f.Role, f.Reason, f.State = report.Info, report.RoleContext, neverThrottled, report.CPUNotThrottled.State()
		default:
			f.Severity, f.Role = report.Info, report.RoleContext
		}
		if !inFiles {
			f.Cap(m.Ceiling)
		}
		if state, err := c.CPUState(); err != nil && inFiles {
			f.Cap(report.Likely) // a corrupt checkpoint says it
			f.Because = append(f.Because, c.FileEvidence(facts.CPUStatePath, "entries["+c.UID+"]["+k.Name+"]", state.Entries[c.UID][k.Name].String(), "the CPU Manager's checkpoint, which its own checksum contradicts"))
		}
		c.liftQuota(&f)
		out = append(out, f)
	}
	return out
}

// liftQuota says how CPUs of a container's own come to have no quota.
func (c *Pod) liftQuota(f *check.Finding) {
	switch {
	case c.leastForNone(f.Subject.Container):
		f.Headline, f.Remedies = leastForNoneHeadline, otherRuntime()
	case c.RulesKnown && c.Rules.Before(33):
		f.Because = append(f.Because, c.APIEvidence("status.nodeInfo.kubeletVersion", c.Versions().Kubelet, "kubelets before 1.33 set the quota of exclusive CPUs"))
		f.Remedies = []check.Remedy{{Summary: "Upgrade the kubelet to 1.33 or later, then recreate the pod.", Effect: "Exclusive CPUs then get no quota, at container and pod level."}}
	case c.ConfigErr == nil && !c.Gate(noQuotaGate):
		f.Because = append(f.Because, c.ConfigEvidence("featureGates."+noQuotaGate, "false", "the kubelet sets a quota on exclusive CPUs"))
		f.Remedies = []check.Remedy{{Summary: "Enable the kubelet's feature gate " + noQuotaGate + ", then recreate the pod.",
			Steps: change.KubeletConfig(c.Node.Name, change.Field(true, "featureGates", noQuotaGate))}}
	default:
		recreate := fix.Restart(c.Pod, "Recreate the pod. The kubelet then sets no quota on exclusive CPUs.")
		recreate.Effect = "Since 1.33, exclusive CPUs get no quota unless the feature gate DisableCPUQuotaWithExclusiveCPUs is off, which is possible up to 1.36."
		f.Remedies = []check.Remedy{recreate}
	}
}
