package fix_test

import (
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestKillAndThrottlingGetOneChange(t *testing.T) {
	const limited = `{requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: 100m, memory: 256Mi}}`
	fixOfKill := func(pod *facts.Pod, lasting bool) check.Remedy {
		findings := []check.Finding{
			check.NewFinding(report.ContainerMemoryLimitOOM, report.Proven, pod.Subject("app"), ""),
			check.NewFinding(report.CPUQuotaThrottled, report.Proven, pod.Subject("app"), ""),
		}
		findings[0].Remedies = []check.Remedy{fix.Change(pod, "app", "", nil, amounts("memory", "512Mi"))}
		findings[1].Remedies = []check.Remedy{fix.Change(pod, "app", "", nil, amounts("cpu", "2"))}
		findings[1].Lasting = lasting
		fix.RaiseTogether(findings)
		return findings[0].Remedies[0]
	}
	ask := func(pod *facts.Pod) check.Remedy { return fixOfKill(pod, true) }
	runScenes(t, map[string]scene{
		"throttled in one sample": {resources: limited, command: true, edits: []string{resized(limit("512Mi"))},
			ask: func(pod *facts.Pod) check.Remedy { return fixOfKill(pod, false) }},
		"both": {resources: limited, ask: ask, command: true, edits: []string{resized(`{"limits":{"cpu":"2","memory":"512Mi"}}`)}},
		"the CPU limit is not allowed": {resources: limited, ask: ask, command: true, edits: []string{resized(limit("512Mi"))},
			lists: map[string]string{"limitranges": caps("{type: Container, max: {cpu: 1}}")}},
	})
}
