package questions

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

func deploymentFile(t *testing.T, path string) *revision.Request {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := manifest.Decode(data, path)
	if err != nil {
		t.Fatal(err)
	}
	return &revision.Request{Head: revision.Tree{Manifests: []revision.Manifest{{Object: objects[0]}}}}
}

// openWithHistory opens a bundle of test/cases, and adds a week of constant usage for the container main of a Deployment in shop.
func openWithHistory(t *testing.T, bundle, deployment string, milliCPU, mebibytes int32) *snapshot.Snapshot {
	t.Helper()
	const (
		days = 7
		day  = 24 * time.Hour
	)
	now := bundletest.OpenCase(t, bundle).Manifest().CapturedAt
	container := usage.Container{Name: "main", MilliCPUP99: &milliCPU,
		MilliCPU: slices.Repeat(usage.Steps{milliCPU}, days), MemoryMiB: slices.Repeat(usage.Steps{mebibytes}, days)}
	history, err := json.Marshal(usage.History{Server: "constructed", From: now.Add(-days * day), Until: now, StepSeconds: int(day.Seconds()),
		Workloads: []usage.Workload{{Kind: "Deployment", Namespace: "shop", Name: deployment, Containers: []usage.Container{container}}}})
	if err != nil {
		t.Fatal(err)
	}
	files, err := cases.Files(bundle)
	if err != nil {
		t.Fatal(err)
	}
	tree := fstest.MapFS{usage.File: {Data: history}}
	for _, resource := range []string{"horizontalpodautoscalers", "limitranges", "resourcequotas"} { // a size needs these lists
		tree["cluster/"+resource+".json"] = &fstest.MapFile{Data: []byte(`{"items": []}`)}
	}
	for name, data := range files {
		tree[name] = &fstest.MapFile{Data: data}
	}
	s, err := snapshot.FromFS(tree)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// 12 replicas use 200m each, and their HPA targets 70%. It keeps them at a request of 290m, and wants 35 at 100m.
func TestPlanWithAnHPA(t *testing.T) {
	const dir = "scale-down/the-largest-waste-has-an-hpa"
	s := bundletest.OpenCase(t, dir+"/bundle")
	r, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if idlest := r.Plan.Requests.Workloads[0]; len(r.Plan.Steps) > 0 || idlest.Reason != sizes.NeedsHistory {
		t.Errorf("from one sample: steps %+v, workload %+v", r.Plan.Steps, idlest)
	}
	r, err = diagnose.Plan(openWithHistory(t, dir+"/bundle", "api", 200, 3000), diagnose.PlanOptions{}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if steps := r.Plan.Steps; len(steps) != 1 || len(steps[0].Requests) != 1 || steps[0].Requests[0].To != "290m" || steps[0].After.Nodes != 2 {
		t.Errorf("%+v", steps)
	}
	r, err = diagnose.Plan(s, diagnose.PlanOptions{Files: deploymentFile(t, cases.Path(t, dir+"/api-100m.json"))}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if replicas := r.Plan.Applied.Replicas; len(replicas) != 1 || *replicas[0].After != 35 || *r.Plan.SavesShare >= 0 {
		t.Errorf("%+v, saves %+v", replicas, r.Plan.Saves)
	}
}

// The review would fail like the plan's own read, so the plan names the cause instead.
func TestPlanWithoutPrometheus(t *testing.T) {
	const why = "no Prometheus Service was found"
	unknown := bundletest.OpenCase(t, "scale-down/the-largest-waste-has-an-hpa/bundle")
	absent, err := unknown.WithFailedReads([]snapshot.FailedRead{{Path: usage.File, Reason: snapshot.ReasonNotCollected, Detail: why}})
	if err != nil {
		t.Fatal(err)
	}
	for s, suggestsReview := range map[*snapshot.Snapshot]bool{unknown: true, absent: false} {
		r, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		next := r.Plan.Screen.Action[0]
		if strings.Contains(next.Command, "top workloads") != suggestsReview || strings.Contains(next.Text, why) == suggestsReview || len(r.Incomplete) > 0 {
			t.Errorf("want a review: %t, got %+v, incomplete %+v", suggestsReview, next, r.Incomplete)
		}
	}
}
