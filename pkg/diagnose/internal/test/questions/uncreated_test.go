package questions

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// A Deployment of 2 pods whose ReplicaSet was refused one at 11:50; it is noon.
func TestNotCreated(t *testing.T) {
	const (
		deployment = `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"namespace":"shop","name":"web","uid":"d"},"spec":{"replicas":2},"status":{"replicas":1}}`
		full       = `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"namespace":"shop","name":"web","uid":"d"},"spec":{"replicas":2},"status":{"replicas":2}}`
		set        = `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"namespace":"shop","name":"web-5d4","uid":"r","ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web","uid":"d","controller":true}]},"spec":{"replicas":2}}`
		pod        = `{"metadata":{"namespace":"shop","name":"web-5d4-a","creationTimestamp":"2026-12-22T11:55:00Z","ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-5d4","uid":"r","controller":true}]}}`
		refused    = `{"metadata":{"namespace":"shop","name":"e1"},"lastTimestamp":"2026-12-22T11:50:00Z","reason":"FailedCreate","involvedObject":{"kind":"ReplicaSet","namespace":"shop","name":"web-5d4"},"message":"Error creating: pods \"web-5d4-x\" is forbidden: exceeded quota: compute, requested: pods=1, used: pods=2, limited: pods=2"}`
		created    = `{"metadata":{"namespace":"shop","name":"e2"},"lastTimestamp":"2026-12-22T11:52:00Z","reason":"SuccessfulCreate","involvedObject":{"kind":"ReplicaSet","namespace":"shop","name":"web-5d4"},"message":"Created pod: web-5d4-x"}`
	)
	for _, c := range []struct {
		name, deployments, sets, pods, events string
		at                                    time.Time
		want                                  string // what the headline has, "" for no report
	}{
		{"refused", deployment, set, "", refused, time.Time{}, "ResourceQuota compute"},
		{"refused, by the names alone", deployment, "", "", refused, time.Time{}, "ResourceQuota compute"},
		{"one is available", strings.Replace(deployment, `"replicas":1`, `"observedGeneration":1,"replicas":1,"availableReplicas":1`, 1), set, "", refused, time.Time{}, "ResourceQuota compute"},
		{"down: none is available", strings.Replace(deployment, `"replicas":1`, `"observedGeneration":1,"replicas":1`, 1), set, "", refused, time.Time{}, "ResourceQuota compute"},
		{"down: none exists", strings.Replace(deployment, `"replicas":1`, `"observedGeneration":1`, 1), set, "", refused, time.Time{}, "ResourceQuota compute"},
		{"created since, by an event", deployment, set, "", refused + "," + created, time.Time{}, ""},
		{"created since, by a pod", deployment, set, pod, refused, time.Time{}, ""},
		{"as many as are wanted", full, set, "", refused, time.Time{}, ""},
		{"long ago", deployment, set, "", refused, time.Date(2026, 12, 22, 12, 30, 0, 0, time.UTC), ""},
	} {
		b := snapshot.NewBuilder()
		for path, items := range map[string]string{"pods": c.pods, "events": c.events, "deployments": c.deployments, "replicasets": c.sets} {
			if err := b.Add("cluster/"+path+".json", []byte(`{"apiVersion":"v1","kind":"List","items":[`+items+`]}`)); err != nil {
				t.Fatal(err)
			}
		}
		s, err := b.Build(snapshot.Manifest{CapturedAt: time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)})
		if err != nil {
			t.Fatal(err)
		}
		web := workload.Ref{Kind: workload.Deployment, Name: "web"}
		sel := workload.Selection{Workloads: []workload.Ref{web}}
		reports := diagnose.NotCreated(s, sel, diagnose.Options{At: c.at})
		switch {
		case c.want == "" && len(reports) > 0, c.want != "" && len(reports) != 1:
			t.Errorf("%s: %d reports", c.name, len(reports))
		case c.want != "":
			if a := reports[0].Answer; !strings.Contains(a.Headline, c.want) || a.Subject != "deployment shop/web" {
				t.Errorf("%s: %+v", c.name, a)
			}
			if severity := reports[0].Findings[0].Severity; (severity == report.Critical) != strings.HasPrefix(c.name, "down") {
				t.Errorf("%s: %s", c.name, severity)
			}
			web.Namespace = "shop"
			other := &workload.NoPodsError{Workload: workload.Ref{Kind: workload.Job, Namespace: "shop", Name: "import"}}
			if left := diagnose.WithoutExplained(errors.Join(&workload.NoPodsError{Workload: web}, other), reports); left == nil || left.Error() != other.Error() {
				t.Errorf("%s: %v is left", c.name, left)
			}
		}
	}
}
