package collect

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// incidentServer has as many failing Deployments, StatefulSets and CronJobs, spread over some namespaces. Each has two revisions, and a pod
// of the second that was killed. Each namespace also has a VPA and a healthy Deployment.
func incidentServer(t *testing.T, workloads, namespaces int) *server {
	s := newServer(t)
	s.objects["pods"] = nil
	add := func(resource, namespace, name, app, ownerKind, owner string, fields map[string]any) {
		s.owned(resource, name, ownerKind, owner, map[string]string{"app": app, "pod-template-hash": name[len(name)-1:]}, fields)
		metadata := nestedMap(s.objects[resource][len(s.objects[resource])-1], "metadata")
		metadata["namespace"] = namespace
		metadata["generation"] = 2
	}
	for i := range workloads + namespaces {
		namespace := fmt.Sprint("team-", i%namespaces)
		app := fmt.Sprint("app", i)
		spec := map[string]any{"spec": map[string]any{"selector": map[string]any{"matchLabels": map[string]string{"app": app}}}}
		newPod := onNode("n1", 3)
		if i < workloads {
			nestedMap(newPod, "status")["containerStatuses"] = []any{map[string]any{"name": "app", "restartCount": 3,
				"lastState": map[string]any{"terminated": map[string]any{"exitCode": 137, "reason": "OOMKilled"}}}}
		} else {
			add(vpas, namespace, app, app, "", "", nil)
		}
		add("deployments", namespace, app, app, "", "", spec)
		add("statefulsets", namespace, app+"-db", app, "", "", spec)
		add("cronjobs", namespace, app+"-cron", app, "", "", nil)
		for revision, pod := range map[string]map[string]any{"-1": onNode("n2", 0), "-2": newPod} {
			add("replicasets", namespace, app+revision, app, "Deployment", app, spec)
			add("pods", namespace, app+"-pod"+revision, app, "ReplicaSet", app+revision, pod)
			add("controllerrevisions", namespace, app+"-db"+revision, app, "StatefulSet", app+"-db", nil)
			add("pods", namespace, app+"-db"+revision, app, "StatefulSet", app+"-db", pod)
			add("jobs", namespace, app+"-cron"+revision, app, "CronJob", app+"-cron", nil)
			nestedMap(s.objects["jobs"][len(s.objects["jobs"])-1], "metadata")["ownerReferences"].([]any)[0].(map[string]any)["apiVersion"] = "batch/v1"
			add("pods", namespace, app+"-run"+revision, app, "Job", app+"-cron"+revision, pod)
		}
	}
	return s
}

// scanCounting returns the snapshot of a scan, and its number of requests. The server answers with status those that fails selects.
func (s *server) scanCounting(t *testing.T, want Request, status int, fails func(*http.Request) bool) (*snapshot.Snapshot, int) {
	t.Helper()
	var requests atomic.Int32
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		requests.Add(1)
		if r.URL.Path == "/apis/autoscaling.k8s.io" && len(s.objects[vpas]) == 0 {
			refuse(w, http.StatusNotFound)
			return true
		}
		if fails == nil || !fails(r) {
			return false
		}
		refuse(w, status)
		return true
	}
	s.atNoon()
	return s.collect(t, want), int(requests.Load())
}

// isSharedList reports whether a request is for whole workloads, revisions, replicas or VPAs, without a selector or a namespace.
func isSharedList(r *http.Request) bool {
	target := parseRequestPath(r.URL.Path)
	isOfWorkloads := target.group == "apps" || target.group == "batch" || target.resource == vpas
	isOfReplicas := target.resource == "pods" && !strings.Contains(r.Header.Get("Accept"), "protobuf")
	return target.isList && target.namespace == "" && (isOfWorkloads || isOfReplicas)
}

func TestRequestsOfAScanDoNotGrowWithFailingWorkloads(t *testing.T) {
	for _, namespace := range []string{"", "team-0"} {
		want := all(0)
		want.Census.Pods.Namespace = namespace
		_, few := incidentServer(t, 6, 2).scanCounting(t, want, 0, nil)
		_, many := incidentServer(t, 60, 2).scanCounting(t, want, 0, nil)
		if many != few {
			t.Errorf("namespace %q: got %d requests, and %d for ten times the workloads", namespace, few, many)
		}
	}
}

func TestScanSendsOneRequestForEachFailingNamespace(t *testing.T) {
	for name, status := range map[string]int{"with VPA": 0, "without": http.StatusNotFound, "without, and denied": http.StatusForbidden} {
		lacksVPA := func(r *http.Request) bool { return status != 0 && strings.HasSuffix(r.URL.Path, vpas) }
		count := func(namespaces int) int {
			s := incidentServer(t, 20, namespaces)
			if status != 0 {
				s.objects[vpas] = nil
			}
			_, requests := s.scanCounting(t, all(0), status, lacksVPA)
			return requests
		}
		if got := count(20) - count(2); got != 18 {
			t.Errorf("%s: got %d requests for 18 more namespaces, want only the review of each one's permissions", name, got)
		}
	}
}

func TestScanReadsTheSameWithoutSharedLists(t *testing.T) {
	s := incidentServer(t, 6, 3)
	s.page = 7
	listed, listedRequests := s.scanCounting(t, all(0), 0, nil)
	for resource, want := range map[string]int{"deployments": 6, "replicasets": 12, "controllerrevisions": 12, "jobs": 12, "pods": 30, vpas: 3} {
		if got := strings.Fields(namesIn(t, listed, resource)); len(got) != want {
			t.Errorf("got the %s %q, want %d", resource, got, want)
		}
	}
	for name, test := range map[string]struct {
		status int
		fails  func(*http.Request) bool
	}{
		"denied":              {http.StatusForbidden, isSharedList},
		"a later page failed": {http.StatusInternalServerError, func(r *http.Request) bool { return isSharedList(r) && r.URL.Query().Has("continue") }},
	} {
		single, requests := s.scanCounting(t, all(0), test.status, test.fails)
		if requests <= listedRequests || !bytes.Equal(archiveOf(t, single), archiveOf(t, listed)) {
			t.Errorf("%s: got another snapshot or too few requests: %d against %d, with the failed reads %v", name, requests, listedRequests, single.FailedReads())
		}
	}
}

func TestScanOfFewWorkloadsListsNoKindAcrossNamespaces(t *testing.T) {
	amongManyPods := incidentServer(t, 3, 3)
	for i := range 9 * objectsPerWorkload {
		amongManyPods.pod(fmt.Sprint("idle-", i), "n2")
	}
	for name, s := range map[string]*server{"six": incidentServer(t, 2, 2), "nine among many pods": amongManyPods} {
		s.scanCounting(t, all(0), 0, func(r *http.Request) bool {
			if isSharedList(r) {
				t.Errorf("%s: got the request %s", name, r.URL)
			}
			return false
		})
	}
}

func archiveOf(t *testing.T, s *snapshot.Snapshot) []byte {
	t.Helper()
	var archive bytes.Buffer
	mustSucceed(t, WriteRedacted(&archive, s))
	return archive.Bytes()
}
