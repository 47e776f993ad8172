package placement

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// wholeApp makes the recorded sidecar pod one whose app would own CPUs if it
// were not for the change of its sidecar.
func wholeApp(change func(app, proxy *corev1.Container)) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Container("app").Resources = corev1.ResourceRequirements{Requests: bundletest.Amounts("cpu", "2", "memory", "64Mi"), Limits: bundletest.Amounts("cpu", "2", "memory", "64Mi")}
		b.Status("app").AllocatedResources = bundletest.Amounts("cpu", "2", "memory", "64Mi")
		b.Pod().Status.QOSClass = ""
		change(b.Container("app"), b.Container("proxy"))
	}
}

func poolsFamily() bundletest.Family {
	return bundletest.Family{Name: "pools", Codes: []report.Code{
		report.ExclusiveCPUs, report.SharedNotGuaranteed, report.SharedFractionalCPU, report.SharedNoLimit, report.SharedPodLevel, report.SharedPolicyNone, report.SidecarBreaksGuaranteed,
	}, Cases: []bundletest.RuleCase{
		{Name: "2 whole CPUs of a Guaranteed pod", On: bundletest.ExclusivePod, Want: []string{"exclusive-cpus@app proven"}, Text: []string{"CPUs 2-3 on NUMA node 0, 1 of 1 core whole", "268435456"}},
		{Name: "one CPU", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one"), Want: []string{"exclusive-cpus@app proven"}, Text: []string{"exclusive CPU 1 on NUMA node 0"}},
		{Name: "CPUs of two NUMA nodes", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "wide"), Want: []string{"exclusive-cpus@app proven"}, Text: []string{"NUMA nodes 1,3", "4 of 4 cores whole"}},
		{Name: "not Guaranteed", On: bundletest.ThrottledPod, Want: []string{"shared-pool-not-guaranteed@app proven"}, Text: []string{"Burstable", "cpu: request 10m, limit 50m"}},
		{Name: "BestEffort", On: bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "besteffort"), Want: []string{"shared-pool-not-guaranteed@app proven"}},
		{Name: "200m of a Guaranteed pod", On: bundletest.FractionPod, Want: []string{"shared-pool-fractional-cpu@app proven"}, Text: []string{"0-1,6-7"}},
		{Name: "1500m of a Guaranteed pod", On: bundletest.FractionPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").AllocatedResources = bundletest.Amounts("cpu", "1500m", "memory", "128Mi")
		}, Want: []string{"shared-pool-fractional-cpu@app proven"}},
		{Name: "pod-level resources, no CPU request", On: bundletest.PodLevelPod, Want: []string{"shared-pool-no-limit@a proven", "shared-pool-fractional-cpu@b proven"}},
		{Name: "pod-level resources, a whole CPU", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			b.Container("b").Resources.Requests = bundletest.Amounts("cpu", "1", "memory", "32Mi")
			b.Status("b").AllocatedResources = bundletest.Amounts("cpu", "1", "memory", "32Mi")
		}, Want: []string{"shared-pool-no-limit@a proven", "shared-pool-pod-level@b proven"}},
		{Name: "pod-level resources, PodLevelResourceManagers on", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"featureGates": map[string]bool{"PodLevelResourceManagers": true}})
		}, Want: []string{"shared-pool-pod-level@a proven", "shared-pool-pod-level@b proven"}, Text: []string{"equal CPU and memory requests and limits"}},
		{Name: "policy none", On: bundletest.ExclusivePod, Edit: bundletest.WithPolicyNone, Want: []string{"shared-pool-policy-none@app proven"}},
		{Name: "policy none of a Burstable pod", On: bundletest.ThrottledPod, Edit: bundletest.WithPolicyNone, Want: []string{"shared-pool-policy-none@app proven"}},
		{Name: "policy none by the checkpoint, no configuration", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			bundletest.WithPolicyNone(b)
			b.Forget("nodes/smt2/configz.json")
		}, Want: []string{"shared-pool-policy-none@app proven"}},
		{Name: "a policy that nobody read", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) {
			b.Forget("nodes/smt2/configz.json")
			b.Forget(b.Root("var"))
		}, Want: []string{"exclusive-cpus@app likely"}},
		{Name: "entitled, and not in the checkpoint", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) {
			b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = `{"policyName":"static","defaultCpuSet":"0-7"}`
		}, Want: nil},
		{Name: "a pod that has ended", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Pod().Status.Phase = corev1.PodFailed }, Want: nil},
		{Name: "an init container that is done", On: bundletest.SidecarPod, Want: []string{"shared-pool-fractional-cpu@app proven", "shared-pool-fractional-cpu@proxy proven"}},

		{Name: "a sidecar without a memory limit", On: bundletest.SidecarPod, Edit: wholeApp(func(_, proxy *corev1.Container) { delete(proxy.Resources.Limits, corev1.ResourceMemory) }),
			Want: []string{"sidecar-breaks-guaranteed@app proven", "shared-pool-not-guaranteed@app proven", "shared-pool-not-guaranteed@proxy proven"},
			Text: []string{"init container proxy (memory: request 64Mi, limit none)"}},
		{Name: "an init container that is done, with another request", On: bundletest.SidecarPod, Edit: wholeApp(func(_, _ *corev1.Container) {}), Want: []string{"shared-pool-fractional-cpu@proxy proven"}},
		{Name: "the init container's request is below its limit", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			wholeApp(func(_, _ *corev1.Container) {})(b)
			b.Container("setup").Resources.Requests = bundletest.Amounts("cpu", "100m", "memory", "96Mi")
		}, Want: []string{"sidecar-breaks-guaranteed@app proven", "shared-pool-not-guaranteed@app proven", "shared-pool-not-guaranteed@proxy proven"}, Text: []string{"init container setup"}},
		{Name: "the app breaks it itself", On: bundletest.SidecarPod, Edit: wholeApp(func(app, _ *corev1.Container) {
			app.Resources.Requests = bundletest.Amounts("cpu", "2", "memory", "32Mi")
		}),
			Want: []string{"shared-pool-not-guaranteed@app proven", "shared-pool-not-guaranteed@proxy proven"}},
		{Name: "a sidecar breaks it for an app of half a CPU", On: bundletest.SidecarPod, Edit: wholeApp(func(app, proxy *corev1.Container) {
			app.Resources.Requests = bundletest.Amounts("cpu", "500m", "memory", "64Mi")
			app.Resources.Limits = bundletest.Amounts("cpu", "500m", "memory", "64Mi")
			delete(proxy.Resources.Limits, corev1.ResourceMemory)
		}), Want: []string{"shared-pool-not-guaranteed@app proven", "shared-pool-not-guaranteed@proxy proven"}},
		{Name: "a sidecar breaks it where nobody owns CPUs", On: bundletest.SidecarPod, Edit: bundletest.InOrder(bundletest.WithPolicyNone, wholeApp(func(_, proxy *corev1.Container) { delete(proxy.Resources.Limits, corev1.ResourceMemory) })),
			Want: []string{"shared-pool-policy-none@app proven", "shared-pool-policy-none@proxy proven"}},
	}}
}

func driftFamily() bundletest.Family {
	proven := []string{"cpuset-drift@app proven"}
	cpus := func(set string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Put("app", "cpuset.cpus", set) }
	}
	started := func(before time.Duration) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Status("app").State.Running.StartedAt = metav1.NewTime(time.Date(2026, 11, 30, 7, 5, 9, 0, time.UTC).Add(-before))
		}
	}
	effective := func(set, online string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Put("app", "cpuset.cpus", "")
			b.Put("app", "cpuset.cpus.effective", set)
			b.Files[b.Root("sys/devices/system/cpu/online")] = online + "\n"
		}
	}
	return bundletest.Family{Name: "drift", Codes: []report.Code{report.CPUSetDrift}, Cases: []bundletest.RuleCase{
		{Name: "its own CPUs", On: bundletest.ExclusivePod, Want: nil},
		{Name: "one of its own CPUs", On: bundletest.ExclusivePod, Edit: cpus("2"), Want: proven, Text: []string{`"reason":"DiffersFromCheckpoint"`, "runs on CPUs 2,", "2-3 (its exclusive CPUs)"}},
		{Name: "its own CPUs in another spelling", On: bundletest.ExclusivePod, Edit: cpus("2,3"), Want: nil},
		{Name: "the shared pool", On: bundletest.ThrottledPod, Want: nil},
		{Name: "all CPUs, where the shared pool is less", On: bundletest.ThrottledPod, Edit: cpus("0-7"), Want: proven, Text: []string{"0-1,6-7 (the shared pool)"}},
		{Name: "an offline CPU in the effective set", On: bundletest.ThrottledPod, Edit: effective("0-1,6", "0-6"), Want: nil},
		{Name: "an online CPU missing from the effective set", On: bundletest.ThrottledPod, Edit: effective("0-1,6", "0-7"), Want: proven},
		{Name: "started 4 s before the reading", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(cpus("0-7"), started(4*time.Second)), Want: []string{"cpuset-drift@app possible"}, Text: []string{"one reconcile period of 10s"}},
		{Name: "started 11 s before the reading", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(cpus("0-7"), started(11*time.Second)), Want: proven},
		{Name: "started just before a bundle without samples", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			cpus("0-7")(b)
			b.Status("app").State.Running.StartedAt = metav1.NewTime(time.Date(2026, 11, 30, 7, 7, 46, 0, time.UTC))
			for file, text := range b.Files {
				if rest, ok := strings.CutPrefix(file, "nodes/smt2/samples/1/"); ok {
					b.Files["nodes/smt2/"+rest] = text
				}
			}
			b.ForgetKnown("nodes/smt2/samples")
		}, Loose: true, Not: proven},
		{Name: "policy none", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(bundletest.WithPolicyNone, cpus("0-7")), Want: nil},
		{Name: "a corrupt checkpoint", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			cpus("0-7")(b)
			bundletest.SpoilChecksum(b, "cpu_manager_state")
		}, Want: nil},
		{Name: "a container that has ended", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(cpus("0-7"), func(b *bundletest.Bundle) {
			b.Status("app").State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}}
		}), Want: nil},
		{Name: "asked about the node", On: bundletest.ExclusivePod, Edit: cpus("2"), Node: true, Want: proven},
		{Name: "asked about the node, its own CPUs", On: bundletest.ExclusivePod, Node: true, Want: nil},
	}}
}
