package collect

import (
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// granted is what a ClusterRole of the documentation grants, "verb resource".
func granted(t *testing.T, file string) map[string]bool {
	t.Helper()
	return grantedBy(t, shippedRole(t, file))
}

func shippedRole(t *testing.T, file string) []byte {
	t.Helper()
	data, err := os.ReadFile("../../docs/rbac/" + file)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func grantedBy(t *testing.T, data []byte) map[string]bool {
	t.Helper()
	rights := map[string]bool{}
	for p := range permissionsIn(t, data) {
		rights[p.verb+" "+p.resource] = true
	}
	return rights
}

type rolePermission struct{ verb, groups, resource string }

func permissionsIn(t *testing.T, data []byte) map[rolePermission]bool {
	t.Helper()
	var role struct {
		Rules []struct {
			APIGroups, Resources, Verbs []string
		}
	}
	if err := yaml.Unmarshal(data, &role); err != nil {
		t.Fatal(err)
	}
	permissions := map[rolePermission]bool{}
	for _, rule := range role.Rules {
		for _, resource := range rule.Resources {
			for _, verb := range rule.Verbs {
				permissions[rolePermission{verb, strings.Join(rule.APIGroups, ","), resource}] = true
			}
		}
	}
	return permissions
}

// The ClusterRole grants what a run uses, and nothing else.
func TestClusterRole(t *testing.T) {
	granted := granted(t, "api-only.yaml")
	s, k, elsewhere := workloadServer(t), karpenterServer(t), newServer(t) // the last has no autoscaler's status in kube-system
	s.collect(t, Request{Pods: web.Pods, Nodes: []string{"n1"}, Select: selection("deploy/web", "sts/db", "ds/agent", "job/import", "rs/web-1", "rc/legacy")})
	s.collect(t, Request{Watched: &selection("sts/db").Workloads[0]})
	k.collect(t, Request{Nodes: []string{"n1"}, Removal: WholeCluster, Plan: true, PriorityClasses: true})
	elsewhere.collect(t, Request{Nodes: []string{"n1"}, Removal: WholeCluster})
	old := oldKarpenterServer(t, "v1alpha5")
	old.collect(t, Request{Nodes: []string{"n1"}, Removal: WholeCluster})
	cron := ownedServer(t)
	cron.collect(t, podRequest("report-1-x"))
	dra := draServer(t)
	dra.collect(t, web)
	logs := logServer(t, func(http.ResponseWriter, *http.Request) {})
	logs.collect(t, inspectWeb)
	groups := nodeGroupServer(t)
	groups.collect(t, Request{Removal: WholeCluster})
	drifted := driftedServer(t)
	drifted.collect(t, Request{Removal: WholeCluster})
	azure := karpenterServer(t)
	azure.objects["nodeclaims"][0]["spec"] = map[string]any{"nodeClassRef": map[string]any{"group": "karpenter.azure.com", "kind": "AKSNodeClass", "name": "default"}}
	azure.collect(t, Request{Removal: WholeCluster, Plan: true, NodeClasses: true})
	for _, other := range []*server{k, azure, drifted, groups, elsewhere, old, cron, dra, logs} {
		maps.Copy(s.used, other.used)
	}
	delete(s.used, "")
	maps.Copy(s.used, map[string]bool{"list cronjobs": true, "list configmaps": true}) // the save command needs these
	if !maps.Equal(granted, s.used) {
		t.Errorf("granted %v, used %v", slices.Sorted(maps.Keys(granted)), slices.Sorted(maps.Keys(s.used)))
	}
}

// Those of node pods and commands grant what is asked for before, and what the
// documentation says.
func TestNodeClusterRoles(t *testing.T) {
	text, err := os.ReadFile("../../docs/rbac.md")
	if err != nil {
		t.Fatal(err)
	}
	for file, rights := range map[string][]nodepod.Right{"node.yaml": nodepod.Rights, "exec.yaml": nodepod.ExecRights} {
		used := map[string]bool{}
		for _, right := range rights {
			used[right.String()] = true
			if !strings.Contains(string(text), "`"+right.String()+"`") {
				t.Errorf("docs/rbac.md does not have %s", right)
			}
		}
		if granted := granted(t, file); !maps.Equal(granted, used) {
			t.Errorf("%s grants %v, used are %v", file, slices.Sorted(maps.Keys(granted)), slices.Sorted(maps.Keys(used)))
		}
	}
}

func TestReadOnlyRoleLacksOnlyTheProxies(t *testing.T) {
	want := permissionsIn(t, shippedRole(t, "api-only.yaml"))
	maps.DeleteFunc(want, func(p rolePermission, _ bool) bool { return strings.HasSuffix(p.resource, "/proxy") })
	if got := permissionsIn(t, shippedRole(t, "read-only.yaml")); !maps.Equal(got, want) {
		t.Errorf("granted %v, want %v", got, want)
	}
}
