package sweeps

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// recordedDevices holds what TestDevices of `make e2e` recorded on a real kubelet with a test device plugin.
const recordedDevices = root + "pkg/diagnose/testdata/devices"

func TestRecordedDevicePods(t *testing.T) {
	s := bundletest.OpenTestBundle(t, filepath.Join(recordedDevices, "one-held.tar.gz"))
	for pod, code := range map[string]report.Code{"aligned": report.NUMAAligned, "misfit": report.TopologyAffinityRefused} {
		r, err := diagnose.Pod(s, "default", pod, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Code == code && f.Confidence == report.Proven }) {
			t.Errorf("pod %s has no proven %s: %+v", pod, code, r.Answer)
		}
	}
}

// TestRecordedDeviceVerdicts: whatif agrees with the kubelet. It may have no verdict only for a GPU, whose ID does not show its position.
func TestRecordedDeviceVerdicts(t *testing.T) {
	var verdicts []struct {
		Bundle, Reason string
		Pod            json.RawMessage
	}
	data, err := os.ReadFile(filepath.Join(recordedDevices, "verdicts.json"))
	if err == nil {
		err = json.Unmarshal(data, &verdicts)
	}
	if err != nil || len(verdicts) != 20 {
		t.Fatalf("%d verdicts: %v", len(verdicts), err)
	}
	bundles := map[string]*snapshot.Snapshot{}
	for _, v := range verdicts {
		var pod corev1.Pod
		if err := json.Unmarshal(v.Pod, &pod); err != nil {
			t.Fatal(err)
		}
		if bundles[v.Bundle] == nil {
			bundles[v.Bundle] = bundletest.OpenTestBundle(t, filepath.Join(recordedDevices, v.Bundle))
		}
		got, _ := whatIfVerdict(t, bundles[v.Bundle], pod.Spec.NodeName, pod)
		unlocated := strings.Contains(string(v.Pod), "example.com/gpu")
		switch {
		case got == "unknown" && unlocated:
			continue
		case (got == "admitted") != (v.Reason == ""), v.Reason != "" && got != v.Reason && !unlocated:
			t.Errorf("%s: %s, but the kubelet's reason is %q", pod.Name, got, v.Reason)
		}
	}
}
