package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/tlstest"
)

// clusterOf serves lists of objects by their resource. It returns the path of its kubeconfig.
func clusterOf(t *testing.T, lists map[string]string) string {
	t.Helper()
	c := &bundledCluster{files: map[string][]byte{}, at: time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC), version: "v1.37.2"}
	for resource := range strings.FieldsSeq("pods nodes events deployments replicasets statefulsets daemonsets jobs limitranges resourcequotas horizontalpodautoscalers poddisruptionbudgets") {
		c.files["cluster/"+resource+".json"] = []byte(`{"kind":"List","apiVersion":"v1","items":[` + lists[resource] + `]}`)
	}
	c.files["cluster/namespaces.json"] = []byte(`{"items":[{"metadata":{"name":"shop"}}]}`)
	server := tlstest.NewServer(t, c)
	return configOf(t, server.URL, server.Certificate())
}

func controllerJSON(kind, name, owner string, wants, has int) string {
	if owner != "" {
		owner = fmt.Sprintf(`,"ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":%q,"uid":%[1]q,"controller":true}]`, owner)
	}
	return fmt.Sprintf(`{"apiVersion":"apps/v1","kind":%q,"metadata":{"name":%q,"namespace":"shop","uid":%[2]q%s},
		"spec":{"replicas":%d,"template":{"metadata":{"labels":{"team":"a"}}}},"status":{"replicas":%d}}`, kind, name, owner, wants, has)
}

func failedCreateJSON(kind, name string) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"Event","metadata":{"name":"%[2]s.1","namespace":"shop"},"type":"Warning","reason":"FailedCreate",
		"involvedObject":{"kind":%[1]q,"name":%[2]q,"namespace":"shop","uid":%[2]q},"lastTimestamp":"2026-07-14T08:55:00Z",
		"message":"Error creating: pods \"x\" is forbidden: ValidatingAdmissionPolicy 'max-mem' with binding 'b' denied request: at most 1Gi"}`, kind, name)
}

func killedPodJSON(name, metadata string) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":%q,"namespace":"shop","uid":%[1]q%s},"spec":{"nodeName":"n1","containers":[{"name":"app","image":"app"}]},
		"status":{"phase":"Running","conditions":[{"type":"Ready","status":"False"}],"containerStatuses":[{"name":"app","restartCount":3,"state":{"waiting":{"reason":"CrashLoopBackOff"}},
		"lastState":{"terminated":{"exitCode":137,"reason":"OOMKilled","finishedAt":"2026-07-14T08:59:00Z"}}}]}}`, name, metadata)
}

func TestScanAndExplainKnowWorkloadsWithoutPods(t *testing.T) {
	for name, c := range map[string]struct {
		lists map[string]string
		row   string
	}{
		"deployment": {map[string]string{"events": failedCreateJSON("ReplicaSet", "api-1"), "replicasets": controllerJSON("ReplicaSet", "api-1", "api", 3, 0),
			"deployments": controllerJSON("Deployment", "api", "", 3, 0)}, "deployment/api\n"},
		"surge pod": {map[string]string{"events": failedCreateJSON("ReplicaSet", "api-1"), "replicasets": controllerJSON("ReplicaSet", "api-1", "api", 1, 0),
			"deployments": controllerJSON("Deployment", "api", "", 3, 3)}, "deployment/api\n"},
		"rolled back": {map[string]string{"events": failedCreateJSON("ReplicaSet", "api-1"), "replicasets": controllerJSON("ReplicaSet", "api-1", "api", 0, 0),
			"deployments": controllerJSON("Deployment", "api", "", 3, 3)}, ""},
		"statefulset":     {map[string]string{"events": failedCreateJSON("StatefulSet", "db"), "statefulsets": controllerJSON("StatefulSet", "db", "", 1, 0)}, "statefulset/db\n"},
		"scaled to 0":     {map[string]string{"events": failedCreateJSON("StatefulSet", "db"), "statefulsets": controllerJSON("StatefulSet", "db", "", 0, 0)}, ""},
		"recovered since": {map[string]string{"events": failedCreateJSON("StatefulSet", "db"), "statefulsets": controllerJSON("StatefulSet", "db", "", 1, 1)}, ""},
		"deleted since":   {map[string]string{"events": failedCreateJSON("StatefulSet", "db")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := clusterOf(t, c.lists)
			status := ExitReport
			bundle := filepath.Join(t.TempDir(), "scan.tar.gz")
			if c.row != "" {
				status = ExitFinding
			}
			scan := []string{"scan", "-n", "shop", "-o", "name", "--fail-on", "warning"}
			for _, args := range [][]string{{"--kubeconfig", config, "--save-bundle", bundle}, {"--from", bundle}, {"--kubeconfig", config, "-l", "team=a"}} {
				if out, _ := run(t, status, append(scan, args...)...); out != c.row {
					t.Errorf("%s: rows %q, want %q", args, out, c.row)
				}
			}
			if out, _ := run(t, ExitReport, append(scan, "--kubeconfig", config, "-l", "team=b")...); out != "" {
				t.Errorf("another team has the rows %q", out)
			}
			out, _ := run(t, status, "explain", "pods", "-n", "shop", "--access=api", "--kubeconfig", config, "--fail-on", "warning", "-o", "jsonpath={.items[*].answer.code}")
			if (out == string(report.PodNotCreated)) != (c.row != "") {
				t.Errorf("explain pods finds %q", out)
			}
		})
	}
}

func TestWorkloadWithoutPodsComesFirst(t *testing.T) {
	config := clusterOf(t, map[string]string{"events": failedCreateJSON("StatefulSet", "db"), "statefulsets": controllerJSON("StatefulSet", "db", "", 1, 0), "pods": killedPodJSON("a", "")})
	out, _ := run(t, ExitReport, "scan", "-n", "shop", "--kubeconfig", config, "-o", "json")
	var r report.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Scan.Rows) != 2 || r.Scan.Rows[0].Code != report.PodNotCreated {
		t.Errorf("%v\n%s", err, out)
	}
}
