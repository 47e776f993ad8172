package cpu

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuSandboxThrottled, report.CPUParentThrottled, report.CPUNotThrottled) }

// cpuSandboxThrottled reports a sandboxed pod as throttled or not throttled. Its containers share one quota, and only the pod's cgroup has
// counters.
func cpuSandboxThrottled(pod *Pod) []check.Finding {
	if !pod.Sandboxed {
		return nil
	}
	l := cputime.PodAndAncestorLevels(pod.Pod)[0]
	switch m := l.Measure(); {
	case m.IsThrottled():
		f := check.NewFinding(report.CPUParentThrottled, m.MaxConfidence, pod.Subject(""),
			fmt.Sprintf("The pod's sandbox, in which all of its containers run, was throttled in %s by the pod's limit of %s.", m.CountsText(), check.Cores(m.LimitCPUs())), m.Evidence()...)
		cpulimit.DescribeThrottling(pod.Pod, &f, m, "the pod's total CPU limit")
		f.Remedies = pod.sandboxLimitFixes(m)
		return []check.Finding{f}
	case l.MaxErr == nil && (l.Max.Max || hasEnoughSampledPeriods(m)):
		return []check.Finding{check.NewFinding(report.CPUNotThrottled, report.Proven, pod.Subject(""),
			fmt.Sprintf("The pod's sandbox, in which all of its containers run, is not throttled: %s.", m.CountsText()), m.Evidence()...)}
	}
	return nil
}

// sandboxLimitFixes returns the fixes for a throttled sandbox, whose limit is the sum of its containers' limits. With several containers it
// only gives advice, because the busy one is unknown.
func (p *Pod) sandboxLimitFixes(m Measurement) []check.Remedy {
	if containers := p.Object.Spec.Containers; len(containers) == 1 && !containers[0].Resources.Limits.Cpu().IsZero() {
		m.Container.Name = containers[0].Name
		return cpulimit.Fixes(p.Pod, m)
	}
	return []check.Remedy{{
		Summary: "Raise limits.cpu of the busy container; the sandbox's limit is the sum of all. Which one is busy is not visible from outside the sandbox.",
	}}
}

func hasEnoughSampledPeriods(m cputime.Measurement) bool {
	return m.Sampled() && m.Periods >= 1 && !cputime.ThrottledInTooFewPeriods(m.Throttle)
}
