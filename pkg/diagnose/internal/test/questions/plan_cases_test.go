package questions

import (
	"encoding/json"
	"os"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/test/cases"
)

func deploymentFile(t *testing.T, path string) *diagnose.PlanFiles {
	t.Helper()
	var d appsv1.Deployment
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &d)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &diagnose.PlanFiles{Workloads: []diagnose.PlanWorkload{{Ref: workload.Ref{Kind: workload.Deployment, Namespace: d.Namespace, Name: d.Name}, Replicas: d.Spec.Replicas, Template: d.Spec.Template}}}
}

// 12 replicas use 200m each, and their HPA targets 70%. It keeps them at a request of 600m, and wants 35 at 100m.
func TestPlanWithAnHPA(t *testing.T) {
	const dir = "scale-down/the-largest-waste-has-an-hpa"
	s := bundletest.OpenCase(t, dir+"/bundle")
	r, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if steps := r.Plan.Steps; len(steps) != 1 || len(steps[0].Requests) != 1 || steps[0].Requests[0].To != "600m" || steps[0].After.Nodes != 2 {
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
