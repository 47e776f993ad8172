package cpu

import (
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// metrics leaves of the node what the kubelet tells of the container app and of
// its pod: periods, throttled ones, seconds of use, and quota.
func metrics(own, pod [4]float64) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		paths := map[string][4]float64{b.Dir("app"): own, b.Dir(bundletest.PodGroup): pod}
		b.ForgetTree()
		b.Forget("nodes/" + b.Node + "/root/sys/fs/cgroup")
		var text strings.Builder
		for path, counts := range paths {
			path = "/" + strings.TrimPrefix(path, "/")
			for name, value := range map[string]float64{
				kubeletstats.Periods: counts[0], kubeletstats.ThrottledPeriods: counts[1], kubeletstats.ThrottledSeconds: counts[1] / 100, kubeletstats.UsageSeconds: counts[2],
				kubeletstats.Quota: counts[3], kubeletstats.Period: 100000,
			} {
				if name == kubeletstats.Quota && value == 0 {
					continue
				}
				fmt.Fprintf(&text, "%s{container=\"app\",id=%q} %v 1796022413135\n", name, path, value)
			}
		}
		b.Files["nodes/"+b.Node+"/metrics-cadvisor.txt"] = text.String()
	}
}

// usesNow has the kubelet tell how many billionths of a CPU the container app uses.
func usesNow(nanoCores float64) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"node":{},"pods":[{"podRef":{"uid":%q},"containers":[{"name":"app","cpu":{"usageNanoCores":%.0f}}]}]}`, b.Pod().UID, nanoCores)
	}
}

// withoutLines leaves out those that begin so.
func withoutLines(text, prefix string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, prefix) {
			out.WriteString(line)
		}
	}
	return out.String()
}

func countersFamily() bundletest.Family {
	quota := "cpu-quota-throttled@app likely"
	burst := "cpu-quota-burst-throttled@app likely"
	quiet := "cpu-not-throttled@app likely"
	none := [4]float64{1000, 0, 1, 0}
	return bundletest.Family{Name: "the kubelet's counters", Codes: []report.Code{report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled, report.CPUNotThrottled, report.CPUThrottleHistoryOnly}, Cases: []bundletest.RuleCase{
		{Name: "use at the quota", On: bundletest.ThrottledPod, Edit: metrics([4]float64{1000, 990, 5, 5000}, none), Want: []string{quota},
			Reason: check.ReasonSustainedThrottling, CauseConfidence: report.Likely, Edits: []string{"limits.cpu=1"}, Has: details{Values: []string{"kubelet:/metrics/cadvisor"}}},
		{Name: "a part of the periods", On: bundletest.ThrottledPod, Edit: metrics([4]float64{1000, 100, 2, 5000}, none), Want: []string{burst}, Reason: check.ReasonOccasionalThrottling, CauseConfidence: report.Possible, Edits: []string{"limits.cpu=1"}},
		{Name: "a part of the periods, with little use on a large node", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(metrics([4]float64{1000, 100, 2, 5000}, none), func(b *bundletest.Bundle) {
			b.Object().Status.Capacity[corev1.ResourceCPU] = resource.MustParse("50")
		}), Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Possible, Edits: []string{"limits.cpu=1"},
			Has: details{Values: []string{"Bursts", "GOMAXPROCS 1"}}},
		{Name: "a part of the periods, with little use on an old kernel", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(metrics([4]float64{1000, 100, 2, 5000}, none), func(b *bundletest.Bundle) {
			b.Object().Status.NodeInfo.KernelVersion = "4.14.67-coreos"
		}), Want: []string{burst}, Reason: "OccasionalThrottling", CauseConfidence: report.Possible, Edits: []string{"limits.cpu=1"},
			Has: details{Values: []string{"4.14.67-coreos"}}},
		{Name: "a part of the periods, with the counters of throttling alone", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(metrics([4]float64{1000, 339, 2, 5000}, none), func(b *bundletest.Bundle) {
			name := "nodes/" + b.Node + "/metrics-cadvisor.txt"
			b.Files[name] = withoutLines(withoutLines(b.Files[name], "container_spec_cpu"), "container_cpu_cfs_throttled_seconds")
		}), Want: []string{burst}, Reason: check.ReasonOccasionalThrottling, Edits: []string{"limits.cpu=1"}, CauseConfidence: report.Possible,
			HasNot: details{Parts: []string{"container_spec_cpu_quota"}}},
		{Name: "most periods, and next to nothing now", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(metrics([4]float64{1000, 990, 5, 5000}, none), usesNow(1e5)), Want: []string{"cpu-throttle-history-only@app likely"},
			NoEdits: true, Has: details{Values: []string{"kubelet:/stats/summary"}}},
		{Name: "most periods, and all of it now", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(metrics([4]float64{1000, 990, 5, 5000}, none), usesNow(5e7)), Want: []string{quota}},
		{Name: "hardly ever", On: bundletest.ThrottledPod, Edit: metrics([4]float64{1000, 9, 2, 5000}, none), Want: []string{quiet}},
		{Name: "hardly ever, but the pod's own limit is", On: bundletest.ThrottledPod, Edit: metrics([4]float64{1000, 0, 2, 5000}, [4]float64{1000, 500, 2, 5000}), Want: nil},
		{Name: "9 periods", On: bundletest.ThrottledPod, Edit: metrics([4]float64{9, 9, 1, 5000}, none), Want: nil},
		{Name: "no quota", On: bundletest.ThrottledPod, Edit: metrics([4]float64{1000, 990, 5, 0}, none), Want: nil},
		{Name: "another container's", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			metrics([4]float64{1000, 990, 5, 5000}, none)(b)
			b.Status("app").ContainerID = "containerd://" + strings.Repeat("0", 64)
		}, Want: nil},
		{Name: "cgroups were read as well", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			files := map[string]string{}
			maps.Copy(files, b.Files)
			metrics([4]float64{1000, 9, 2, 5000}, none)(b)
			maps.Copy(b.Files, files)
		}, Want: []string{"cpu-quota-throttled@app proven"}},
	}}
}
