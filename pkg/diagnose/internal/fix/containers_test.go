package fix_test

import (
	"testing"
	"time"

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

func TestTwoFailingContainersGetOneChange(t *testing.T) {
	const sidecar = `initContainers: [{name: proxy, restartPolicy: Always, resources: {requests: {cpu: 50m}, limits: {cpu: 50m}}}],`
	for severity, want := range map[report.Severity]string{report.Warning: "500m", report.Info: "50m"} {
		s := scene{metadata: ofDeployment, spec: sidecar}.snapshot(t)
		pod := facts.NewPod(facts.NewNode(s, "n", time.Time{}), facts.FindNamed(s.Pods, "shop", "web-0"))
		findings := []check.Finding{
			check.NewFinding(report.ContainerMemoryLimitOOM, report.Proven, pod.Subject("app"), ""),
			check.NewFinding(report.CPUQuotaThrottled, report.Proven, pod.Subject("proxy"), ""),
		}
		findings[0].Remedies = []check.Remedy{fix.Change(pod, "app", "", nil, amounts("memory", "512Mi"))}
		findings[1].Remedies = []check.Remedy{fix.Change(pod, "proxy", "", nil, amounts("cpu", "500m"))}
		findings[1].Severity = severity
		fix.RaiseTogether(findings)
		first := findings[0].Remedies[0]
		next, _ := fix.PodWithNewResources(first)
		if len(first.Steps) != 1 || next.Spec.InitContainers[0].Resources.Limits.Cpu().String() != want || next.Spec.Containers[0].Resources.Limits.Memory().String() != "512Mi" {
			t.Errorf("throttling of severity %s: %s", severity, first.Steps)
		}
	}
}

func TestOperatorsPodIsDeletedOnlyIfNotReady(t *testing.T) {
	set := web(ownedBy("example.com/v1", "Database", "main", ""), "updateStrategy: {type: OnDelete},", burstable, "")
	for _, ready := range []bool{false, true} {
		s := scene{metadata: ofStatefulSet, ready: ready, lists: map[string]string{"statefulsets": set}}.snapshot(t)
		pod := facts.NewPod(facts.NewNode(s, "n", time.Time{}), facts.FindNamed(s.Pods, "shop", "web-0"))
		if steps := fix.Restart(pod, "").Steps; steps.Runnable() == ready {
			t.Errorf("ready %t: %s", ready, steps)
		}
	}
}
