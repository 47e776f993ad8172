package questions

import (
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Of a pod that is gone its memory alone can be stored: that tells of no trouble, and of no peace either.
func TestGonePodOfWhichLittleIsStored(t *testing.T) {
	b := snapshot.NewBuilder()
	for path, text := range map[string]string{
		"cluster/pods.json": `{"apiVersion":"v1","kind":"PodList","items":[]}`,
		prometheus.IndexFile: `{"server":"a test","from":"2026-12-22T00:00:00Z","until":"2026-12-22T12:00:00Z","queries":[{"file":"a.json",
			"metric":"container_memory_working_set_bytes","stepSeconds":60,"labels":{"namespace":"namespace","pod":"pod","container":"container"}}]}`,
		prometheus.Folder + "/a.json": `{"status":"success","data":{"resultType":"matrix","result":[
			{"metric":{"namespace":"shop","pod":"web-1","container":"app"},"values":[[1797930000,"1000"],[1797930060,"1000"]]}]}}`,
	} {
		if err := b.Add(path, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	s, err := b.Build(snapshot.Manifest{CapturedAt: time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := diagnose.Pod(s, "shop", "web-1", diagnose.Options{}); err != nil || len(r.Findings) != 1 || r.Answer.State != "gone" || r.Answer.Role != report.RoleUnknown {
		t.Errorf("%v: %+v", err, r.Findings)
	}
	if gone := diagnose.GonePods(s, workload.Selection{}, diagnose.Options{}); len(gone) > 0 {
		t.Errorf("trouble of which nothing is stored: %+v", gone)
	}
}

// Events outlive a pod for an hour: those of who deleted it tell why it is gone, and others do not.
func TestGonePodByItsEvents(t *testing.T) {
	for message, want := range map[string]string{
		`"reason": "Preempted", "message": "Preempted by pod u2 on node n1"`:                                                  "preempted by shop/db",
		`"reason": "Preempted", "message": "Preempted by shop/db on node n1"`:                                                 "preempted by shop/db",
		`"reason": "TaintManagerEviction", "message": "Marking for deletion Pod shop/web-1"`:                                  "deleted by the taint manager for a node taint that it does not tolerate",
		`"reason": "TaintManagerEviction", "message": "Cancelling deletion of Pod shop/web-1"`:                                "",
		`"reason": "ScaleDown", "source": {"component": "cluster-autoscaler"}, "message": "deleting pod for node scale down"`: "evicted by Cluster Autoscaler to remove an underutilized node (ScaleDown)",
		`"reason": "Evicted", "source": {"component": "karpenter"}, "message": "Evicted pod: Underutilized"`:                  "evicted by Karpenter to consolidate a node (Underutilized)",
		`"reason": "Killing", "message": "Container app failed liveness probe, will be restarted"`:                            "",
	} {
		b := snapshot.NewBuilder()
		for path, text := range map[string]string{
			"cluster/pods.json":   `{"apiVersion":"v1","kind":"PodList","items":[{"metadata": {"namespace": "shop", "name": "db", "uid": "u2"}, "spec": {"priority": 1000, "nodeName": "n1"}}]}`,
			"cluster/events.json": `{"apiVersion":"v1","kind":"EventList","items":[{"metadata": {"name": "web-1.1", "namespace": "shop"}, "lastTimestamp": "2026-12-22T11:50:00Z", "involvedObject": {"kind": "Pod", "namespace": "shop", "name": "web-1", "uid": "u1"}, ` + message + `}]}`,
		} {
			if err := b.Add(path, []byte(text)); err != nil {
				t.Fatal(err)
			}
		}
		s, err := b.Build(snapshot.Manifest{CapturedAt: time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)})
		if err != nil {
			t.Fatal(err)
		}
		r, err := diagnose.Pod(s, "shop", "web-1", diagnose.Options{})
		switch {
		case want == "" && err == nil:
			t.Errorf("%s: %+v", message, r.Answer)
		case want != "" && (err != nil || r.Answer.Headline != want):
			t.Errorf("%s: %v, %+v", message, err, r.Answer)
		case strings.Contains(message, "Preempted") && r.Answer.Figures[0].Text != "shop/db, priority 1000, on n1":
			t.Errorf("%s: %+v", message, r.Answer.Figures)
		}
	}
}
