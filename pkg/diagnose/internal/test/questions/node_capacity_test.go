package questions

import (
	"maps"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func TestNodeCapacityFromAPIObjects(t *testing.T) {
	b := bundletest.ThrottledPod(t)
	bundletest.OnlyAPI(b)
	b.Events = nil
	b.Object().Status.Capacity = bundletest.Amounts("cpu", "4", "memory", "16Gi", "pods", "1")
	b.Object().Status.Allocatable = bundletest.Amounts("cpu", "3920m", "memory", "14Gi", "pods", "1")
	b.Container("app").Resources.Requests = bundletest.Amounts("cpu", "50m", "memory", "64Mi")
	finished := b.Pod().DeepCopy()
	finished.Name = "finished"
	finished.UID = "finished"
	finished.Status = corev1.PodStatus{Phase: corev1.PodSucceeded}
	b.Pods = append(b.Pods, *finished)
	r, err := diagnose.Node(b.Open(), b.Node, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	known := func(amount int64) *int64 { return &amount }
	want := []report.NodeResource{
		{Name: "cpu", Capacity: known(4000), Reserved: known(80), Allocatable: 3920, Requested: known(50), Limits: known(50)},
		{Name: "memory", Capacity: known(16 << 30), Reserved: known(2 << 30), Allocatable: 14 << 30, Requested: known(64 << 20), Limits: known(64 << 20)},
		{Name: "pods", Capacity: known(1), Reserved: known(0), Allocatable: 1, Requested: known(1), Used: known(1)},
	}
	if diff := cmp.Diff(want, r.NodeResources); diff != "" {
		t.Error(diff)
	}
	if brief := r.Answer.Brief; brief.Table == nil || len(brief.Facts) == 0 || brief.Facts[0].Label != screen.Pods {
		t.Errorf("the screen lacks the table or the pod limit: %+v", brief)
	}

	b.Files["gaps.json"] = `[{"path": "nodes/` + b.Node + `/pods.json", "reason": "Forbidden"}]`
	if r, err := diagnose.Node(b.Open(), b.Node, diagnose.Options{}); err != nil || r.NodeResources[0].Requested != nil {
		t.Errorf("requests are summed over some of the pods: %+v, %v", r.NodeResources, err)
	}
}

func TestNodeCapacityBesidePodProblems(t *testing.T) {
	b := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom")(t)
	r, err := diagnose.Node(b.Open(), b.Node, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if r.Answer.Reason != report.PodsInTrouble || r.Answer.Brief.Table == nil {
		t.Errorf("%s %s has %+v", r.Answer.Code, r.Answer.Reason, r.Answer.Brief)
	}
}

func TestNodeCapacityHasHugePagesAndDevices(t *testing.T) {
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m"))(t)
	maps.Copy(b.Object().Status.Allocatable, bundletest.Amounts("hugepages-1Gi", "2Gi", "hugepages-2Mi", "0", "example.com/gpu", "4"))
	maps.Copy(b.Pod().Spec.Containers[0].Resources.Requests, bundletest.Amounts("example.com/gpu", "1"))
	r, err := diagnose.Node(b.Open(), "n1", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	want := []report.NodeResource{{Name: "example.com/gpu", Allocatable: 4, Requested: new(int64(1))}, {Name: "hugepages-1Gi", Allocatable: 2 << 30, Requested: new(int64(0))}}
	if got := r.NodeResources[2:]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
