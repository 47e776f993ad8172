package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestCountersOfAFirstMomentMeasureNoThrottling(t *testing.T) {
	const uid = "00000000-1111-2222-3333-444444444444"
	id := strings.Repeat("a", 64)
	now := time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)
	pod := podOf("web", 0, "n1", func(pod *corev1.Pod) {
		pod.UID = uid
		pod.Spec.Containers[0].Resources.Limits = bundletest.Amounts("cpu", "1")
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", Ready: true, ContainerID: "containerd://" + id,
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now.Add(-25 * time.Second))}}}}
	})
	for periods, measured := range map[int]bool{0: false, 1: false, 200: true} {
		var metrics strings.Builder
		for container, group := range map[string]string{"": "/kubepods/burstable/pod" + uid, "app": "/kubepods/burstable/pod" + uid + "/" + id} {
			for series, value := range map[string]int{kubeletstats.Period: 100000, kubeletstats.Quota: 100000, kubeletstats.Periods: periods, kubeletstats.ThrottledPeriods: 0} {
				fmt.Fprintf(&metrics, "%s{container=%q,id=%q,namespace=%q,pod=%q} %d\n", series, container, group, pod.Namespace, pod.Name, value)
			}
		}
		bundle := &bundletest.Bundle{T: t, Pods: []corev1.Pod{pod}, Files: map[string]string{
			"bundle.json":                    `{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`,
			"nodes/n1/" + facts.CadvisorFile: metrics.String(),
		}}
		explained, err := Pod(bundle.Open(), pod.Namespace, pod.Name, Options{})
		if err != nil {
			t.Fatal(err)
		}
		byExplain := bundletest.HasCode(explained.Findings, report.CPUNotThrottled)
		byScan := scanOfShop(t, bundle.Open()).Scan.Pods.Measured == 1
		if byExplain != measured || byScan != measured {
			t.Errorf("%d periods count as measured: %v in explain and %v in scan, want %v", periods, byExplain, byScan, measured)
		}
	}
}

func TestOneSampleProvesNoHealth(t *testing.T) {
	bundle := bundletest.ExclusivePod(t)
	twice := explain(bundle, Options{}).Answer
	bundle.OneReading()
	once := explain(bundle, Options{}).Answer
	if twice.Role != report.RoleHealthy || twice.Confidence != report.Proven || once.Confidence != report.Likely {
		t.Errorf("two samples give %s (%s), and one gives %s (%s)", twice.State, twice.Confidence, once.State, once.Confidence)
	}
}

func TestScanCountsPodsWithOneSample(t *testing.T) {
	bundle := bundletest.ExclusivePod(t)
	twice := scanOfShop(t, bundle.Open()).Scan.Pods
	bundle.OneReading()
	once := scanOfShop(t, bundle.Open()).Scan.Pods
	if twice.Measured != 1 || twice.SampledOnce != 0 || once.SampledOnce != 1 {
		t.Errorf("two samples give %+v, and one gives %+v", twice, once)
	}
}
