package growth

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// A pod finds its OOM kills without reading those of the other pods on its node.
func TestScanOfKills(t *testing.T) {
	const (
		pods      = 50
		killsEach = 10
	)
	scan := []string{"scan", "-A"}
	few := crashedNode(t, pods, killsEach)
	many := crashedNode(t, 10*pods, killsEach)
	duration, length := sideBySide(t, command{scan, few}, command{scan, many})
	ratio := float64(length) / float64(duration)
	t.Logf("%d and %d pods with %d kills each: %s and %s of CPU time, %.1f times as much", pods, 10*pods, killsEach, duration.Round(time.Millisecond), length.Round(time.Millisecond), ratio)
	if ratio > most {
		t.Errorf("ten times the pods and kills take %.1f times the CPU time, at most %d are wanted", ratio, most)
	}
}

// crashedNode writes a bundle of one node whose pods are all OOM-killed repeatedly, each in its own workload.
func crashedNode(t *testing.T, count, killsEach int) string {
	t.Helper()
	now := time.Date(2026, 11, 10, 12, 0, 0, 0, time.UTC)
	memory := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")}
	capacity := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("64"), corev1.ResourceMemory: resource.MustParse("256Gi"), corev1.ResourcePods: resource.MustParse("1000")}
	node := corev1.Node{Name: "node-a", Status: corev1.NodeStatus{
		Capacity: capacity, Allocatable: capacity,
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		NodeInfo:   corev1.NodeSystemInfo{KubeletVersion: "v1.34.1", ContainerRuntimeVersion: "containerd://2.1.4"},
	}}
	var pods []corev1.Pod
	var log strings.Builder
	for n := range count * killsEach {
		i := n % count
		at := now.Add(time.Duration(n-count*killsEach) * time.Second)
		uid := fmt.Sprintf("00000000-0000-4000-8000-%012d", i)
		id := fmt.Sprintf("%064x", n+1)
		group := "/kubepods/burstable/pod" + uid + "/" + id
		for _, line := range []string{
			"app invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=999",
			"memory: usage 131072kB, limit 131072kB, failcnt 30",
			fmt.Sprintf("oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=%s,mems_allowed=0,oom_memcg=%s,task_memcg=%[2]s,task=app,pid=%d,uid=0", id, group, 1000+n),
			fmt.Sprintf("Memory cgroup out of memory: Killed process %d (app) total-vm:200000kB, anon-rss:130000kB, file-rss:0kB, shmem-rss:0kB, UID:0 pgtables:292kB oom_score_adj:999", 1000+n),
		} {
			fmt.Fprintf(&log, "%s node-a kernel: %s\n", at.Format("2006-01-02T15:04:05.000000-07:00"), line)
		}
		if n/count < killsEach-1 {
			continue
		}
		name := fmt.Sprintf("app-%d", i)
		controller := true
		pods = append(pods, corev1.Pod{
			Namespace: "shop", Name: name + "-0", UID: types.UID(uid), CreationTimestamp: metav1.NewTime(now.Add(-24 * time.Hour)),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: name, UID: types.UID(name), Controller: &controller}},
			Spec:            corev1.PodSpec{NodeName: node.Name, Containers: []corev1.Container{{Name: "app", Image: "example.com/app:1", Resources: corev1.ResourceRequirements{Requests: memory, Limits: memory}}}},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, QOSClass: corev1.PodQOSBurstable, ContainerStatuses: []corev1.ContainerStatus{{
				Name: "app", ContainerID: "containerd://" + id, RestartCount: int32(killsEach - 1),
				State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
					ExitCode: 137, Reason: "OOMKilled", ContainerID: "containerd://" + id, StartedAt: metav1.NewTime(at.Add(-10 * time.Second)), FinishedAt: metav1.NewTime(at),
				}},
			}}},
		})
	}
	return writeBundle(t, map[string]any{
		"bundle.json":             map[string]any{"formatVersion": 1, "capturedAt": now},
		"cluster/nodes.json":      corev1.NodeList{Items: []corev1.Node{node}},
		"cluster/pods.json":       corev1.PodList{Items: pods},
		"cluster/events.json":     corev1.EventList{Items: []corev1.Event{}},
		"nodes/node-a/kernel.log": log.String(),
	})
}

// writeBundle returns a directory with the files. A string is written as it is, and any other value as JSON.
func writeBundle(t *testing.T, files map[string]any) string {
	t.Helper()
	dir := t.TempDir()
	for name, value := range files {
		data, err := json.Marshal(value)
		if text, isText := value.(string); isText {
			data = []byte(text)
		}
		path := filepath.Join(dir, name)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o750), os.WriteFile(path, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
