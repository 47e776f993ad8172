package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// Every combination of objects named "web": the pod wins, one workload is explained as with its type, and several are an error.
func TestNameWithoutType(t *testing.T) {
	pod := func(name, apiVersion, kind, owner, labels string) string {
		return killedPodJSON(name, fmt.Sprintf(`,"labels":{%s},"ownerReferences":[{"apiVersion":%q,"kind":%q,"name":%q,"uid":%[4]q,"controller":true}]`, labels, apiVersion, kind, owner))
	}
	objects := []struct {
		typed string
		lists map[string]string
	}{
		{"pod/web", map[string]string{"pods": killedPodJSON("web", "")}},
		{"deploy/web", map[string]string{"deployments": controllerJSON("Deployment", "web", "", 1, 1), "replicasets": controllerJSON("ReplicaSet", "web-1", "web", 1, 1),
			"pods": pod("web-1-a", "apps/v1", "ReplicaSet", "web-1", `"pod-template-hash":"1"`)}},
		{"sts/web", map[string]string{"statefulsets": controllerJSON("StatefulSet", "web", "", 1, 1), "pods": pod("web-0", "apps/v1", "StatefulSet", "web", "")}},
		{"rollout/web", map[string]string{"pods": pod("web-2-a", "apps/v1", "ReplicaSet", "web-2", `"rollouts-pod-template-hash":"2"`)}},
	}
	for combination := range 1 << len(objects) {
		lists := map[string]string{}
		present := []string{}
		all := []string{}
		for i, object := range objects {
			if combination&(1<<i) == 0 {
				continue
			}
			present = append(present, object.typed)
			for resource, item := range object.lists {
				lists[resource] = strings.TrimPrefix(lists[resource]+","+item, ",")
				all = append(all, item)
			}
		}
		file := filepath.Join(t.TempDir(), "objects.json")
		write(t, file, `{"kind":"List","apiVersion":"v1","items":[`+strings.Join(append(all, killedPodJSON("other", "")), ",")+`]}`)
		for _, source := range [][]string{{"--kubeconfig", clusterOf(t, lists), "--access=api"}, {"--from", file}} {
			explain := func(status int, name string) (string, string) {
				return run(t, status, append([]string{"explain", name, "-o", "json"}, source...)...)
			}
			if isClear := len(present) == 1 || combination&1 == 1; isClear {
				want, _ := explain(ExitReport, present[0])
				if got, _ := explain(ExitReport, "web"); got != want {
					t.Errorf("%v, %s: not the answer of %s:\n%s", present, source[0], present[0], got)
				}
				continue
			}
			if _, errOut := explain(ExitError, "web"); !strings.Contains(errOut, `"web"`) || !strings.Contains(errOut, strings.Join(present, " or ")) {
				t.Errorf("%v, %s: %s", present, source[0], errOut)
			}
		}
	}
}

func TestNameWithoutTypeInAllNamespaces(t *testing.T) {
	config := clusterOf(t, map[string]string{"statefulsets": controllerJSON("StatefulSet", "db", "", 1, 0), "events": failedCreateJSON("StatefulSet", "db")})
	if out, _ := run(t, ExitReport, "explain", "db", "-A", "--context=elsewhere", "--access=api", "-o", "jsonpath={.items[*].metadata.namespace}", "--kubeconfig", config); out != "shop" {
		t.Errorf("namespace %q", out)
	}
}

// A pod that could not be read may exist, so no workload takes its place.
func TestUnreadPodIsNotReplacedByAWorkload(t *testing.T) {
	config := liveCluster(t, map[string]string{"/api/v1/namespaces/shop/pods/web": "403", "/apis/apps/v1/namespaces/shop/deployments/web": `{}`})
	if _, errOut := run(t, ExitError, "explain", "web", "--access=api", "--kubeconfig", config); !strings.Contains(errOut, "get pods") {
		t.Error(errOut)
	}
}

func TestServiceNamesTheCommandForItsPods(t *testing.T) {
	for answer, want := range map[string]string{
		`{"spec":{"selector":{"tier":"front","app":"web"}}}`: "explain pods -l app=web,tier=front --kubeconfig CONFIG -n shop --access=api\n",
		`{"spec":{"selector":{"app":"$(id)"}}}`:              "-l 'app=$(id)' ",
		`{"spec":{}}`:                                        "no selector",
		`[]`:                                                 "not a Service",
		"403":                                                "get services",
		notFound + "gone":                                    `services "web" not found`,
	} {
		config := liveCluster(t, map[string]string{"/api/v1/namespaces/shop/services/web": answer})
		for _, args := range []string{"svc/web", "service web", "services/web -n shop"} {
			_, errOut := run(t, ExitError, append(strings.Fields("explain --access=api "+args), "--kubeconfig", config)...)
			if !strings.Contains(errOut, strings.Replace(want, "CONFIG", config, 1)) || strings.Contains(errOut, `pods "web"`) {
				t.Errorf("%s, %s: %s", args, answer, errOut)
			}
		}
	}
}
