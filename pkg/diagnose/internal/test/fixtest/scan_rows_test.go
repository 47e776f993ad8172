package fixtest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func TestJobsOfACronJobAreOneProblem(t *testing.T) {
	objects := []string{nodeWith(newKubelet)}
	names := []string{"a", "b", "c"}
	for i, name := range names {
		pod := oomKilled(time.Second, time.Minute, true)
		pod.name = name
		pod.metadata = fmt.Sprintf("ownerReferences: [{apiVersion: batch/v1, kind: Job, name: backup-%d, uid: %s, controller: true}],", noon.Unix()/60-int64(i), name)
		objects = append(objects, pod.String())
	}
	s := snapshotOf(t, objects...)
	if rows := scanOf(t, s).Scan.Rows; len(rows) != len(names) {
		t.Errorf("%d rows for programs, want one for each Job", len(rows))
	}
	r, err := diagnose.Scan(s, diagnose.Scope{Pods: &workload.Selection{}, JoinJobs: true}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if rows := r.Scan.Rows; len(rows) != 1 || rows[0].Subject.Kind != "CronJob" || rows[0].Pods != len(names) {
		t.Errorf("got %+v", rows)
	}
	var reports []report.Report
	for _, name := range names {
		reports = append(reports, explainPod(t, s, name))
	}
	if verdicts := diagnose.Verdicts(reports); len(verdicts) != 1 {
		t.Errorf("got %+v", verdicts)
	}
}

func TestScanNotesACordonedNode(t *testing.T) {
	node := strings.Replace(nodeWith(newKubelet), "status: {", "spec: {unschedulable: true}, status: {", 1)
	if rows := scanOf(t, snapshotOf(t, node)).Scan.Rows; len(rows) != 1 || rows[0].Code != report.NodeCordoned || rows[0].Severity != report.Info {
		t.Errorf("got %+v", rows)
	}
}
