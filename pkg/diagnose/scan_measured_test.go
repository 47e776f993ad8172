package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// withUsage is what the view role collects of pods web-N with limits of 500m and 512Mi. A usage is "CPU MEMORY".
func withUsage(t *testing.T, usages ...string) *snapshot.Snapshot {
	b := &bundletest.Bundle{T: t, Files: map[string]string{
		"bundle.json": `{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`,
		"gaps.json":   `[{"path":"nodes/n1","reason":"Refused"},{"path":"nodes/n1/stats-summary.json","reason":"Forbidden","detail":"needs get nodes/proxy"}]`,
	}}
	var items []string
	for i, usage := range usages {
		b.Pods = append(b.Pods, podOf("web", i, "n1", func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Limits = bundletest.Amounts("cpu", "500m", "memory", "512Mi")
		}))
		cpu, memory, _ := strings.Cut(usage, " ")
		items = append(items, fmt.Sprintf(`{"metadata":{"namespace":"shop","name":"web-%d"},"containers":[{"name":"app","usage":{"cpu":%q,"memory":%q}}]}`, i, cpu, memory))
	}
	b.Files[facts.PodMetricsFile] = `{"kind":"List","items":[` + strings.Join(items, ",") + `]}`
	return b.Open()
}

func scanOfShop(t *testing.T, s *snapshot.Snapshot) report.Report {
	t.Helper()
	r, err := Scan(s, Scope{Pods: &workload.Selection{Namespace: "shop"}}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestUsageFromTheMetricsAPI(t *testing.T) {
	s := withUsage(t, "499m 505Mi", "20m 100Mi")
	r := scanOfShop(t, s)
	if got := slices.Sorted(slices.Values(lines(r))); !slices.Equal(got, []string{"cpu-quota-throttled shop/web", "memory-near-limit shop/web"}) {
		t.Errorf("rows: %q", got)
	}
	if pods := r.Scan.Pods; pods.Hurt != 1 || pods.Measured != 0 || pods.UsageOnly != 2 || !strings.Contains(r.Scan.Missing, "create pods/exec") {
		t.Errorf("%+v, missing %q", pods, r.Scan.Missing)
	}
	full, err := Pod(s, "shop", "web-0", Options{})
	if err != nil || !bundletest.HasCode(full.Findings, report.MemoryNearLimit) || !bundletest.HasCode(full.Findings, report.CPUQuotaThrottled) ||
		full.Answer.Confidence == report.Proven || !strings.Contains(full.Answer.Proof, "Metrics API") {
		t.Errorf("%+v, %v", full.Answer, err)
	}
	// An average does not exclude throttling in bursts.
	idle, err := Pod(s, "shop", "web-1", Options{})
	if err != nil || idle.Answer.Role != report.RoleUnknown || !strings.Contains(fmt.Sprint(idle.Answer.Figures), "100Mi of 512Mi") {
		t.Errorf("%+v, %v", idle.Answer, err)
	}
}

func TestScanBoundsQuietPods(t *testing.T) {
	for quiet, want := range map[int]string{maxUnremarkablePods: "", maxUnremarkablePods + 3: "3 pods "} {
		// The last pod by name is beyond the bound, and stands out.
		usages := slices.Repeat([]string{"20m 100Mi"}, quiet+1)
		usages[99] = "20m 505Mi"
		r := scanOfShop(t, withUsage(t, usages...))
		if got := lines(r); !slices.Equal(got, []string{"memory-near-limit shop/web"}) || r.Scan.Pods.Hurt != 1 {
			t.Errorf("%d quiet pods: %q", quiet, got)
		}
		i := slices.IndexFunc(r.Gaps, func(g report.Gap) bool { return g.Wanted == podsFile })
		if (i >= 0) != (want != "") || (i >= 0 && !strings.HasPrefix(r.Gaps[i].Reason, want)) {
			t.Errorf("%d quiet pods: %+v", quiet, r.Gaps)
		}
	}
}

// A support bundle has the kubelet's summary, which says nothing about throttling.
func TestUsageFromTheSummary(t *testing.T) {
	limitCPU := func(pod *corev1.Pod) {
		pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1")}
	}
	b := &bundletest.Bundle{T: t, Pods: []corev1.Pod{podOf("web", 0, "n1", limitCPU)}, Files: map[string]string{
		"bundle.json": `{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`,
		"nodes/n1/stats-summary.json": `{"node":{"nodeName":"n1"},"pods":[{"podRef":{"namespace":"shop","name":"web-0"},` +
			`"cpu":{"usageNanoCores":1000000},"memory":{"workingSetBytes":1048576}}]}`,
	}}
	if pods := scanOfShop(t, b.Open()).Scan.Pods; pods.Measured != 0 || pods.UsageOnly != 1 {
		t.Errorf("%+v", pods)
	}
}
