package top

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func TestReorder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for length := range 40 {
		want := random.Perm(length)
		rows := slices.Sorted(slices.Values(want))
		reorder(rows, slices.Clone(want))
		if !slices.Equal(rows, want) {
			t.Errorf("got %v, want %v", rows, want)
		}
	}
}

// A live snapshot of a large cluster has replicas, and is read in parts.
func TestTableOfPartsEqualsThatOfTheWhole(t *testing.T) {
	const teams = 7
	var pods []corev1.Pod
	var replicas []snapshot.Replica
	for i := range 2500 {
		pod := corev1.Pod{Namespace: fmt.Sprint("team-", i%teams), Name: fmt.Sprint("pod-", i)}
		pod.Spec = corev1.PodSpec{NodeName: fmt.Sprint("node-", i%90), Containers: []corev1.Container{requesting("app", int64(i%teams), 1)}}
		pod.Status.Phase = corev1.PodRunning
		pods = append(pods, pod)
		replicas = append(replicas, snapshot.Replica{Of: fmt.Sprintf("team-%d/pod-%[1]d", i%teams), Name: pod.Name, Node: pod.Spec.NodeName})
	}
	whole := snapshotOfLists(t, map[string]any{"pods": pods})
	live := snapshotOfLists(t, map[string]any{"pods": pods[:teams]}).WithReplicas(replicas[teams:])
	if parts := slices.Collect(live.SplitByNode()); len(parts) < 2 {
		t.Fatalf("got %d parts, want several", len(parts))
	}
	got, gotErr := Workloads(live, Options{})
	if want, wantErr := Workloads(whole, Options{}); gotErr != nil || wantErr != nil || len(want.Workloads) == 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %d workloads and the error %v; want %d and %v", len(got.Workloads), gotErr, len(want.Workloads), wantErr)
	}
	for _, options := range []Options{{}, {Namespace: "team-3", SortBy: "name"}, {Names: []string{"pod-2499", "pod-3"}}} {
		got, gotErr := Pods(live, options)
		want, wantErr := Pods(whole, options)
		if gotErr != nil || wantErr != nil || len(want.Pods) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: got %d rows, the gaps %v and the error %v; want %d rows, %v and %v", options, len(got.Pods), got.Gaps, gotErr, len(want.Pods), want.Gaps, wantErr)
		}
	}
}
