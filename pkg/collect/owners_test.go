package collect

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ownedServer has a pod of a Deployment, one of a CronJob, and policies in two namespaces.
func ownedServer(t *testing.T) *server {
	s := newServer(t)
	last := func(resource string) map[string]any {
		return s.objects[resource][len(s.objects[resource])-1]["metadata"].(map[string]any)
	}
	by := func(resource, apiVersion, kind, name string) {
		last(resource)["ownerReferences"] = []any{map[string]any{"apiVersion": apiVersion, "kind": kind, "name": name, "uid": "uid-" + name, "controller": true}}
	}
	spec := map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{
		map[string]any{"name": "app", "env": []any{map[string]any{"name": "PASSWORD", "value": "hush"}}}}}}}
	s.add("deployments", "shop", "api", map[string]any{"spec": spec})
	s.add("replicasets", "shop", "api-5d4", map[string]any{"spec": spec})
	by("replicasets", "apps/v1", "Deployment", "api")
	s.pod("api-5d4-x", "n1")
	by("pods", "apps/v1", "ReplicaSet", "api-5d4")
	last("pods")["labels"] = map[string]string{"pod-template-hash": "5d4"}
	last("deployments")["managedFields"] = []any{map[string]any{"manager": "hush", "subresource": "status"},
		map[string]any{"manager": "argocd-controller", "fieldsV1": map[string]any{"f:spec": map[string]any{"f:hush": map[string]any{}}}}}
	s.add("verticalpodautoscalers", "shop", "sizer", map[string]any{"status": map[string]any{"conditions": "hush"}})
	s.add("cronjobs", "shop", "report", map[string]any{"spec": map[string]any{"jobTemplate": map[string]any{"spec": spec}}})
	s.add("jobs", "shop", "report-1", map[string]any{"spec": spec})
	by("jobs", "batch/v1", "CronJob", "report")
	s.pod("report-1-x", "n1")
	by("pods", "batch/v1", "Job", "report-1")
	last("pods")["annotations"] = map[string]string{"vpaUpdates": "Pod resources updated by sizer: container 0: memory request"}
	for _, resource := range policyResources {
		s.add(resource, "shop", "ours", nil)
		s.add(resource, "bank", "theirs", nil)
	}
	return s
}

func podRequest(name string) Request {
	return Request{Pods: []types.NamespacedName{{Namespace: "shop", Name: name}}}
}

// namesIn are the names in a list of the snapshot, which must hold no secret.
func namesIn(t *testing.T, snap *snapshot.Snapshot, resource string) string {
	t.Helper()
	data, _ := snap.File("cluster/" + resource + ".json")
	if strings.Contains(string(data), "hush") {
		t.Errorf("%s holds a secret: %s", resource, data)
	}
	var list metav1.PartialObjectMetadataList
	_ = json.Unmarshal(data, &list)
	var names []string
	for _, o := range list.Items {
		names = append(names, o.Name)
	}
	return strings.Join(names, " ")
}

func TestOwnersAndPolicies(t *testing.T) {
	for name, c := range map[string]struct {
		request Request
		want    map[string]string
	}{
		"pod of a Deployment": {podRequest("api-5d4-x"), map[string]string{"replicasets": "api-5d4", "deployments": "api", "jobs": "", "limitranges": "ours", "resourcequotas": "ours", hpas: "ours"}},
		"pod of a CronJob":    {podRequest("report-1-x"), map[string]string{"jobs": "report-1", "cronjobs": "report", "deployments": "", "verticalpodautoscalers": "sizer"}},
		"Job":                 {Request{Select: selection("job/report-1")}, map[string]string{"cronjobs": "report", "limitranges": "ours"}},
		"scan -n":             {Request{Census: &Census{Pods: &workload.Selection{Namespace: "shop"}}}, map[string]string{"resourcequotas": "ours"}},
		"scan -A":             {Request{Census: &Census{Pods: &workload.Selection{}}}, map[string]string{"resourcequotas": "theirs ours"}},
	} {
		snap := ownedServer(t).collect(t, c.request)
		for resource, want := range c.want {
			if got := namesIn(t, snap, resource); got != want {
				t.Errorf("%s: %s are %q, want %q", name, resource, got, want)
			}
		}
	}
}

func TestWritersOfASpecAreKept(t *testing.T) {
	list, err := ownedServer(t).collect(t, podRequest("api-5d4-x")).Deployments()
	if err != nil || len(list) != 1 || len(list[0].ManagedFields) != 1 || list[0].ManagedFields[0].Manager != "argocd-controller" {
		t.Errorf("%+v, %v", list, err)
	}
}

func TestForbiddenOwnerIsAGap(t *testing.T) {
	s := ownedServer(t)
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "/replicasets/") {
			return false
		}
		refuse(w, http.StatusForbidden)
		return true
	}
	snap := s.collect(t, podRequest("api-5d4-x"))
	if _, err := snap.ReplicaSets(); err == nil || !strings.Contains(err.Error(), "needs get replicasets.apps in namespace shop") {
		t.Errorf("ReplicaSets: %v", err)
	}
	if got := namesIn(t, snap, "deployments"); got != "api" {
		t.Errorf("Deployments: %q", got)
	}
}

func TestPermissionsAreRecorded(t *testing.T) {
	s := ownedServer(t)
	var reviews, status atomic.Int32
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasSuffix(r.URL.Path, "/selfsubjectrulesreviews") {
			return false
		}
		reviews.Add(1)
		w.WriteHeader(int(status.Load()))
		fmt.Fprint(w, `{"kind":"SelfSubjectRulesReview","apiVersion":"authorization.k8s.io/v1","spec":{},"status":{"incomplete":true,"evaluationError":"hush",
			"nonResourceRules":[{"verbs":["hush"]}],"resourceRules":[{"verbs":["patch"],"resources":["pods"]},{"verbs":["patch"],"resources":["pods"]}]}}`)
		return true
	}
	request := Request{Pods: slices.Concat(web.Pods, podRequest("other").Pods), Nodes: []string{"n1"}}
	status.Store(http.StatusCreated)
	snap := s.collect(t, request)
	if got := namesIn(t, snap, rulesReviews); got != "default shop" || reviews.Load() != 2 {
		t.Fatalf("%q by %d reviews", got, reviews.Load())
	}
	var list struct {
		Items []authorizationv1.SelfSubjectRulesReview
	}
	data, _ := snap.CustomList(rulesReviews)
	if err := json.Unmarshal(data, &list); err != nil {
		t.Fatal(err)
	}
	if shop := list.Items[1]; shop.Spec.Namespace != "shop" || !shop.Status.Incomplete || len(shop.Status.ResourceRules) != 1 {
		t.Errorf("%+v", shop)
	}
	status.Store(http.StatusForbidden)
	if gaps, _ := s.collect(t, request).Gaps(); strings.Contains(fmt.Sprint(gaps), "selfsubject") {
		t.Errorf("a failed review is a gap: %v", gaps)
	}
}
