package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

const noItems = `{"metadata":{},"items":[]}`

// An empty namespace is no error, whether or not the user may read the Namespace. One that does not exist is.
func TestEmptyNamespace(t *testing.T) {
	for answer, status := range map[string]int{`{"metadata":{"name":"shop"}}`: ExitReport, "403": ExitReport, notFound + `namespaces "shop" not found`: ExitError} {
		config := liveCluster(t, map[string]string{"/api/v1/namespaces/shop/pods": noItems, "/api/v1/namespaces/shop": answer})
		want := "No resources found in shop namespace.\n"
		if status == ExitError {
			want = "error: namespaces \"shop\" not found\n"
		}
		for _, command := range []string{"explain pods --fail-on=info", "explain pods --field-selector=status.phase=Failed", "top pods", "scan --fail-on=info"} {
			if _, errOut := run(t, status, append(strings.Fields(command), "--kubeconfig", config)...); errOut != want {
				t.Errorf("%s, namespace %s: %q", command, answer, errOut)
			}
		}
	}
	config := liveCluster(t, map[string]string{"/api/v1/namespaces/shop/pods": noItems})
	out, errOut := run(t, ExitReport, "explain", "pods", "-o", "json", "--kubeconfig", config)
	var list report.List
	if err := json.Unmarshal([]byte(out), &list); err != nil || list.Items == nil || len(list.Items) > 0 || errOut != "" {
		t.Errorf("%v: %s%s", err, out, errOut)
	}
	for _, format := range []string{"name", "patch", "junit", "markdown", "wide"} {
		run(t, ExitReport, "explain", "pods", "-o", format, "--kubeconfig", config)
	}
	run(t, ExitError, "explain", "pods", "-l", "app=wbe", "--kubeconfig", config)
}

func TestNotFoundNamesWhatWasMeant(t *testing.T) {
	config := liveCluster(t, map[string]string{
		"/apis/apps/v1/deployments":                     `{"metadata":{},"items":[{"metadata":{"name":"api","namespace":"bank"}}]}`,
		"/apis/apps/v1/namespaces/shop/deployments/web": `{}`,
	})
	for arg, want := range map[string]string{
		"deploy/api": "exists in namespace bank", "n1": "node/n1", "pod/web": "deploy/web", "dpeloy/web": "did you mean deploy/web?", "database/main": `control a pod in namespace "shop"`,
	} {
		if _, errOut := run(t, ExitError, "explain", arg, "--kubeconfig", config, "--access=api"); !strings.Contains(errOut, want) {
			t.Errorf("%s: %q", arg, errOut)
		}
	}
}

// What scan prints for the pods of an operator, explain, scan and verify accept, even if its kind has a built-in name.
func TestOperatorsKinds(t *testing.T) {
	for kind, printed := range map[string]string{"Database": "database/main", "StatefulSet": "sts/main"} {
		owned := strings.Replace(killedPod, `"uid":"u0"`, fmt.Sprintf(`"uid":"u0","ownerReferences":[{"apiVersion":"example.com/v1","kind":%q,"name":"main","uid":"o","controller":true}]`, kind), 1)
		other := strings.NewReplacer("web-0", "web-1", "u0", "u1").Replace(killedPod)
		config := liveCluster(t, map[string]string{"/api/v1/namespaces/shop/pods": `{"metadata":{},"items":[` + owned + "," + other + `]}`, "/api/v1/namespaces/shop/pods/web-0": owned})
		bundle := t.TempDir() + "/b.tar.gz"
		if table, _ := run(t, ExitReport, "scan", "--kubeconfig", config, "--save-bundle", bundle); !strings.Contains(table, printed) {
			t.Fatalf("no %s in %s", printed, table)
		}
		for _, source := range [][]string{{"--kubeconfig", config, "--access=api"}, {"--kubeconfig", config, "--access=api", "-n", "shop"}, {"--from", bundle}} {
			if out, _ := run(t, ExitReport, append([]string{"explain", printed, "-o", "name"}, source...)...); out != "pod/web-0\n" {
				t.Errorf("explain %s %v: %q", printed, source, out)
			}
			if out, _ := run(t, ExitReport, append([]string{"scan", printed, "-o", "name"}, source...)...); strings.Count(out, "\n") != 1 || !strings.HasSuffix(out, "/main\n") {
				t.Errorf("scan %s %v: %q", printed, source, out)
			}
			if out, _ := run(t, ExitFinding, append([]string{"verify", printed, "-o", "jsonpath={.answer.state}"}, source...)...); strings.TrimSpace(out) != report.StateFailing {
				t.Errorf("verify %s %v: %q", printed, source, out)
			}
		}
	}
}

// Without usage, the table has requests, and the command fails. A program still gets the document, which lists the gaps.
func TestTopWithoutUsage(t *testing.T) {
	config := liveCluster(t, map[string]string{"/api/v1/nodes/n1/proxy/stats/summary": "403", "/api/v1/nodes/n1/proxy/metrics/cadvisor": "403"})
	for _, args := range [][]string{{"top", "pods", "--kubeconfig", config}, {"top", "nodes", "n1", "--kubeconfig", config}} {
		if out, errOut := run(t, ExitError, args...); !strings.Contains(out, "CPU-REQ") || !strings.Contains(errOut, "get nodes/proxy") || strings.Contains(errOut, "--access=node") {
			t.Errorf("%v: %s%s", args, out, errOut)
		}
		if out, _ := run(t, ExitReport, append(args, "-o", "json")...); !strings.Contains(out, `"gaps"`) {
			t.Errorf("%v: %s", args, out)
		}
	}
}
