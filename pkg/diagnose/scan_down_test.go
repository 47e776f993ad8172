package diagnose

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func scanAll(t *testing.T, s *snapshot.Snapshot) *report.Scan {
	t.Helper()
	r, err := Scan(s, Scope{Pods: &workload.Selection{}, Nodes: true}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r.Scan
}

func downOf(scan *report.Scan) (names []string) {
	for _, down := range scan.Down {
		names = append(names, down.Subject.Name+" "+string(down.Code))
	}
	return names
}

func TestScanFindsWhatIsDown(t *testing.T) {
	silent := func(pod *corev1.Pod) { unready(pod, time.Hour) }
	for name, test := range map[string]struct {
		pods []corev1.Pod
		want []string
	}{
		"one replica is left": {[]corev1.Pod{podOf("web", 0, "dead", silent), podOf("web", 1, "n1", nil)}, nil},
		"two causes":          {[]corev1.Pod{podOf("web", 0, "dead", silent), podOf("api", 0, "n1", crashes)}, []string{"web node-not-ready", "api crash-loop-backoff"}},
		"two causes of one":   {[]corev1.Pod{podOf("web", 0, "dead", silent), podOf("web", 1, "n1", crashes)}, []string{"web node-not-ready"}},
		"the Ready pod is terminating": {[]corev1.Pod{podOf("web", 0, "n1", crashes), podOf("web", 1, "n1", func(pod *corev1.Pod) {
			pod.DeletionTimestamp = new(before(time.Second))
		})}, []string{"web crash-loop-backoff"}},
		"a Job": {[]corev1.Pod{podOf("web", 0, "n1", func(pod *corev1.Pod) {
			crashes(pod)
			pod.OwnerReferences[0].APIVersion = "batch/v1"
			pod.OwnerReferences[0].Kind = "Job"
		})}, nil},
		"only starting": {[]corev1.Pod{podOf("web", 0, "n1", func(pod *corev1.Pod) {
			unready(pod, time.Minute)
			pod.Status.ContainerStatuses[0].State.Running.StartedAt = before(time.Minute)
		})}, nil},
	} {
		if got := downOf(scanAll(t, clusterOf(t, test.pods...))); !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestOnlyAWorkloadThatWasReadInFullIsDown(t *testing.T) {
	set := func(wanted, pods, ready int) string {
		return fmt.Sprintf(`{"items":[{"metadata":{"namespace":"shop","name":"web"},"spec":{"replicas":%d},`+
			`"status":{"observedGeneration":1,"replicas":%d,"readyReplicas":%d}}]}`, wanted, pods, ready)
	}
	census := func(noneReady bool) string {
		data, _ := json.Marshal(workload.Census{Pods: 3, Looks: []*workload.Look{{
			Of: workload.Subject{Kind: "StatefulSet", Namespace: "shop", Name: "web"}, Pods: 3, Down: 3, Judged: []string{"web-0"}, NoneReady: noneReady}}})
		return string(data)
	}
	const sets = "cluster/statefulsets.json"
	for name, test := range map[string]struct {
		file, content string
		isWhole, want bool
	}{
		"a partial list":                     {sets, `{"items":[]}`, false, false},
		"a partial list with all its pods":   {sets, set(1, 1, 0), false, true},
		"a partial list that lacks pods":     {sets, set(3, 3, 0), false, false},
		"its status counts other Ready pods": {sets, set(3, 3, 2), true, false},
		"scaled to zero":                     {sets, set(0, 1, 0), true, false},
		"a census of all its pods":           {workload.CensusFile, census(true), false, true},
		"a census of some":                   {workload.CensusFile, census(false), false, false},
	} {
		files := map[string]string{"bundle.json": `{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`, test.file: test.content}
		if !test.isWhole {
			files["gaps.json"] = `[{"path":"cluster/pods.json","reason":"NotCollected"}]`
		}
		bundle := &bundletest.Bundle{T: t, Pods: []corev1.Pod{podOf("web", 0, "n1", crashes)}, Files: files}
		if scan := scanAll(t, bundle.Open()); len(scan.Rows) != 1 || (len(scan.Down) == 1) != test.want {
			t.Errorf("%s: got %d rows, and down are %q", name, len(scan.Rows), downOf(scan))
		}
	}
}

func TestScanPutsTheWorseAndThenTheNewerFirst(t *testing.T) {
	crashesSince := func(restarts int32) func(*corev1.Pod) {
		return func(pod *corev1.Pod) {
			crashes(pod)
			pod.Status.ContainerStatuses[0].RestartCount = restarts
		}
	}
	killed := func(pod *corev1.Pod) {
		pod.Spec.Containers[0].Resources.Limits = bundletest.Amounts("memory", "128Mi")
		pod.Status.ContainerStatuses[0].RestartCount = 1
		pod.Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
			ExitCode: 137, Reason: "OOMKilled", StartedAt: before(time.Hour), FinishedAt: before(5 * time.Minute)}
	}
	scan := scanAll(t, clusterOf(t,
		podOf("old", 0, "n1", crashesSince(300)), podOf("old", 1, "n1", crashesSince(300)), podOf("old", 2, "n1", nil),
		podOf("new", 0, "n1", crashesSince(4)), podOf("new", 1, "n1", nil),
		podOf("killed", 0, "n1", killed), podOf("down", 0, "n1", crashesSince(300))))
	var got []string
	for _, row := range scan.Rows {
		got = append(got, row.Subject.Name)
	}
	if want := []string{"down", "killed", "dead", "new", "old"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
