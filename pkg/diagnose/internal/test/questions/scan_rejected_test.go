package questions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const webTemplate = `"template":{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"app","image":"web"}]}}`

// snapshotOfLists has the items of each resource. It is noon.
func snapshotOfLists(t *testing.T, lists map[string]string) *snapshot.Snapshot {
	t.Helper()
	b := snapshot.NewBuilder()
	for resource, items := range lists {
		if err := b.Add("cluster/"+resource+".json", []byte(`{"apiVersion":"v1","kind":"List","items":[`+items+`]}`)); err != nil {
			t.Fatal(err)
		}
	}
	s, err := b.Build(snapshot.Manifest{CapturedAt: time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// rejectedRows has the kind, the name and the number of pods of each such row of a scan.
func rejectedRows(t *testing.T, s *snapshot.Snapshot, sel workload.Selection) (rows []string) {
	t.Helper()
	r, err := diagnose.Scan(s, diagnose.Scope{Pods: &sel}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range r.Scan.Rows {
		if row.Code == report.PodNotCreated {
			rows = append(rows, fmt.Sprintf("%s/%s %d", row.Subject.Kind, row.Subject.Name, row.Pods))
		}
	}
	return rows
}

func TestScanFindsRejectionWithoutPodList(t *testing.T) {
	t.Parallel()
	s, err := snapshot.Read(strings.NewReader(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"namespace":"shop","name":"web"},
		"spec":{"replicas":3,`+webTemplate+`},"status":{"conditions":[{"type":"ReplicaFailure","status":"True","message":"exceeded quota: compute"}]}}`), "all.json")
	if err != nil {
		t.Fatal(err)
	}
	if got := rejectedRows(t, s, workload.Selection{}); !slices.Equal(got, []string{"Deployment/web 3"}) {
		t.Errorf("rows: %q", got)
	}
}

func failedCreate(kind, name string) string {
	return fmt.Sprintf(`{"metadata":{"namespace":"shop","name":"e1"},"lastTimestamp":"2026-12-22T11:50:00Z","reason":"FailedCreate",
		"involvedObject":{"kind":%q,"namespace":"shop","name":%q},"message":"exceeded quota: compute"}`, kind, name)
}

func TestRejectionOfADaemonSetFollowsItsStatus(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		observed, desired, current, updated int
		want                                []string
	}{
		"recovered":                    {1, 3, 3, 3, nil},
		"no node is selected":          {1, 0, 0, 0, nil},
		"no pods":                      {1, 5, 0, 0, []string{"DaemonSet/web 5"}},
		"some pods":                    {1, 5, 3, 3, []string{"DaemonSet/web 2"}},
		"a surge pod is rejected":      {1, 3, 3, 0, []string{"DaemonSet/web 1"}},
		"the status was never written": {0, 0, 0, 0, []string{"DaemonSet/web 1"}},
	} {
		set := fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"DaemonSet","metadata":{"namespace":"shop","name":"web","generation":1},
			"status":{"observedGeneration":%d,"desiredNumberScheduled":%d,"currentNumberScheduled":%d,"updatedNumberScheduled":%d}}`, c.observed, c.desired, c.current, c.updated)
		s := snapshotOfLists(t, map[string]string{"pods": "", "daemonsets": set, "events": failedCreate("DaemonSet", "web")})
		if got := rejectedRows(t, s, workload.Selection{}); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestRejectionOfAJobBelongsToItsCronJob(t *testing.T) {
	t.Parallel()
	s := snapshotOfLists(t, map[string]string{"pods": "", "events": failedCreate("Job", "web-1"),
		"jobs": `{"apiVersion":"batch/v1","kind":"Job","metadata":{"namespace":"shop","name":"web-1",
			"ownerReferences":[{"apiVersion":"batch/v1","kind":"CronJob","name":"web","uid":"c","controller":true}]},"spec":{` + webTemplate + `}}`})
	for _, ref := range []workload.Ref{{Kind: workload.CronJob, Name: "web"}, {Kind: workload.Job, Name: "web-1"}} {
		reports := diagnose.NotCreated(s, workload.Selection{Workloads: []workload.Ref{ref}}, diagnose.Options{})
		if len(reports) != 1 || reports[0].Metadata.Name != ref.Name {
			t.Errorf("%s: %+v", ref, reports)
		}
	}
	if got := rejectedRows(t, s, workload.Selection{Labels: labels.SelectorFromSet(labels.Set{"app": "web"})}); !slices.Equal(got, []string{"CronJob/web 1"}) {
		t.Errorf("rows: %q", got)
	}
}
