package collect

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// troubled has 30 pods of a DaemonSet on as many nodes, all killed, and 60 others that are well.
func troubled(t testing.TB) *server {
	s := newServer(t)
	s.objects["pods"] = nil
	for i := range 30 {
		node := fmt.Sprintf("n%02d", i)
		s.add("nodes", "", node, nil)
		pod := onNode(node, i)
		pod["spec"].(map[string]any)["serviceAccountName"] = "agent"
		pod["status"].(map[string]any)["containerStatuses"] = []any{map[string]any{"name": "app", "restartCount": i, "ready": true,
			"lastState": map[string]any{"terminated": map[string]any{"exitCode": 137, "reason": "OOMKilled", "finishedAt": "2026-07-14T08:00:00Z"}}}}
		s.owned("pods", "agent-"+node, "DaemonSet", "agent", nil, pod)
		s.owned("pods", "web-"+node, "StatefulSet", "web", nil, onNode(node, 0))
		s.owned("pods", "api-"+node, "StatefulSet", "api", nil, onNode(node, 0))
	}
	s.add("events", "shop", "agent-n29.1", map[string]any{"involvedObject": map[string]any{"kind": "Pod", "name": "agent-n29", "namespace": "shop"}, "reason": "BackOff"})
	s.add("events", "shop", "web-n29.1", map[string]any{"involvedObject": map[string]any{"kind": "Pod", "name": "web-n29", "namespace": "shop"}, "reason": "Started"})
	return s
}

func all(most int) Request {
	return Request{Tool: "test", Census: &Census{Pods: &workload.Selection{}, MostNodes: most}}
}

func censusOf(t *testing.T, s *snapshot.Snapshot) workload.Census {
	t.Helper()
	var census workload.Census
	data, err := s.File(workload.CensusFile)
	if err == nil {
		err = json.Unmarshal(data, &census)
	}
	if err != nil {
		t.Fatal(err)
	}
	return census
}

// Of 90 pods two stay that speak for the killed ones, with their events, and those on the nodes that were read.
func TestCensus(t *testing.T) {
	for _, page := range []int{0, 7} {
		s := troubled(t)
		s.page = page
		snap := s.collect(t, all(3))
		census := censusOf(t, snap)
		if census.Pods != 90 || len(census.Looks) != 1 || census.Looks[0].Pods != 30 || !slices.Equal(census.Looks[0].Judged, []string{"agent-n29", "agent-n28"}) {
			t.Errorf("pages of %d: %+v", page, census)
		}
		if nodes := snap.ReadNodes(); !slices.Equal(nodes, []string{"n10", "n28", "n29"}) {
			t.Errorf("nodes read: %q", nodes)
		}
		if names := podNames(t, snap); len(names) != 9 || !slices.Contains(names, "web-n10") {
			t.Errorf("pods: %q", names)
		}
		events, err := snap.Events()
		if err != nil || len(events) != 2 { // and that of node n1
			t.Errorf("%d events, %v", len(events), err)
		}
		var archive bytes.Buffer
		if err := snap.WriteArchiveOf(&archive, func(name string, data []byte) []byte {
			if bytes.Contains(data, []byte("hush")) {
				t.Errorf("%s has what must not be kept", name)
			}
			return data
		}); err != nil {
			t.Fatal(err)
		}
	}
}

// The token of a list has expired: it goes on from the same place by the one that comes with the refusal.
func TestExpiredToken(t *testing.T) {
	s := troubled(t)
	s.page = 20
	expired := false
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/api/v1/pods" || r.URL.Query().Get("continue") != "40" || expired {
			return false
		}
		expired = true
		w.WriteHeader(http.StatusGone)
		fmt.Fprint(w, `{"kind":"Status","message":"too old","metadata":{"continue":"+40"}}`)
		return true
	}
	if census := censusOf(t, s.collect(t, all(0))); census.Pods != 90 || census.Partial || !expired {
		t.Errorf("%d pods, partial: %t", census.Pods, census.Partial)
	}
}

// Who may not list all pods has those of the namespaces that he may list; a server that stops in the middle has told of the first pods.
func TestPartialCensus(t *testing.T) {
	for name, c := range map[string]struct {
		answer  func(w http.ResponseWriter, r *http.Request) bool
		pods    int
		partial bool
	}{
		"one namespace is refused": {func(w http.ResponseWriter, r *http.Request) bool {
			if (r.URL.Path == "/api/v1/pods" && r.URL.Query().Get("fieldSelector") == "") || strings.HasPrefix(r.URL.Path, "/api/v1/namespaces/secret/") {
				refuse(w, http.StatusForbidden)
				return true
			}
			return false
		}, 90, true},
		"the third page fails": {func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/api/v1/pods" && r.URL.Query().Get("continue") == "40" {
				refuse(w, http.StatusInternalServerError)
				return true
			}
			return false
		}, 40, true},
	} {
		s := troubled(t)
		s.page = 20
		s.add("namespaces", "", "shop", nil)
		s.add("namespaces", "", "secret", nil)
		s.answer = c.answer
		snap := s.collect(t, all(0))
		if census := censusOf(t, snap); census.Pods != c.pods || census.Partial != c.partial {
			t.Errorf("%s: %d pods, partial: %t", name, census.Pods, census.Partial)
		}
		if err := snap.Partial("cluster/pods.json"); err == nil {
			t.Errorf("%s: no gap", name)
		}
	}
	s := troubled(t)
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		refuse(w, http.StatusForbidden)
		return true
	}
	if _, _, err := Collect(t.Context(), s.client(t), all(0)); err == nil || !strings.Contains(err.Error(), "needed: list pods of all namespaces") {
		t.Errorf("nothing may be listed: %v", err)
	}
}

// A node whose kubelet hangs, or answers rubbish, takes nothing from the others.
func TestCensusBesideBadNodes(t *testing.T) {
	t.Parallel()
	s := troubled(t)
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case strings.HasPrefix(r.URL.Path, "/api/v1/nodes/n29/proxy/"):
			<-r.Context().Done()
		case strings.HasPrefix(r.URL.Path, "/api/v1/nodes/n28/proxy/"):
			fmt.Fprint(w, strings.Repeat("\xff{", 1000))
		default:
			return false
		}
		return true
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		snap, _, err := Collect(ctx, s.directClient(), all(3))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := snap.File("nodes/n10/metrics-cadvisor.txt"); err != nil || censusOf(t, snap).Pods != 90 {
			t.Errorf("n10: %v", err)
		}
	})
}

// A scan that goes on keeps the nodes that were read, and reads others; one that is gone meanwhile is left out.
func TestCensusGoesOn(t *testing.T) {
	s := troubled(t)
	first := s.collect(t, all(3))
	s.objects["pods"] = slices.DeleteFunc(s.objects["pods"], func(pod map[string]any) bool {
		return strings.HasSuffix(pod["metadata"].(map[string]any)["name"].(string), "n10")
	})
	next := all(2)
	next.Census.Earlier = first
	second := s.collect(t, next)
	if nodes := second.ReadNodes(); !slices.Equal(nodes, []string{"n11", "n12", "n28", "n29"}) {
		t.Errorf("nodes: %q", nodes)
	}
	if names := podNames(t, second); len(names) != 12 {
		t.Errorf("pods: %q", names)
	}
}

// Where Karpenter runs all pods are kept, trimmed, for where they could go; they are listed once all the same.
func TestCensusBesideKarpenter(t *testing.T) {
	s := troubled(t)
	s.absent = nil
	s.add("nodepools", "", "default", nil)
	lists := 0
	s.answer = func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/api/v1/pods" && r.URL.Query().Get("fieldSelector")+r.URL.Query().Get("labelSelector") == "" {
			lists++
		}
		return false
	}
	want := all(1)
	want.Census.Nodes = true
	want.Removal = WholeCluster
	snap := s.collect(t, want)
	if names := podNames(t, snap); len(names) != 90 || lists != 1 {
		t.Errorf("%d pods, listed %d times", len(names), lists)
	}
	if census := censusOf(t, snap); census.Pods != 90 || len(census.Looks) != 1 || census.Looks[0].Pods != 30 {
		t.Errorf("%+v", census)
	}
	pods, err := snap.Pods()
	if err != nil {
		t.Fatal(err)
	}
	for i := range pods { // those by which others are judged are whole
		whole := slices.Contains([]string{"agent-n29", "agent-n28"}, pods[i].Name)
		if kept := pods[i].Spec.ServiceAccountName != ""; kept != whole {
			t.Errorf("%s: spec %v", pods[i].Name, pods[i].Spec)
		}
	}
}

func TestDryRunOfAScanNamesItsNodes(t *testing.T) {
	s := troubled(t)
	synctest.Test(t, func(t *testing.T) {
		want := all(3)
		want.Access = AccessNode
		want.Removal = WholeCluster
		want.NodePods.RunID = func() string { return "run" }
		plan, err := DryRun(t.Context(), s.directClient(), want, false)
		if err != nil || len(plan.Pods) != 3 {
			t.Errorf("got %d debug pods and the error %v, want 3: %q", len(plan.Pods), err, plan.Notes)
		}
	})
}

// A label can select only the failing pods of a workload, so its list does not show that no pod is Ready.
func TestCensusMarksWorkloadsWithoutAReadyPod(t *testing.T) {
	for name, test := range map[string]struct {
		selection workload.Selection
		want      bool
	}{
		"all pods": {workload.Selection{}, true},
		"a label":  {workload.Selection{Labels: labels.SelectorFromSet(labels.Set{"track": "canary"})}, false},
	} {
		s := newServer(t)
		s.objects["pods"] = nil
		s.owned("pods", "web-0", "StatefulSet", "web", map[string]string{"track": "canary"}, map[string]any{"status": map[string]any{"phase": "Pending"}})
		census := censusOf(t, s.collect(t, Request{Tool: "test", Census: &Census{Pods: &test.selection}}))
		if len(census.Looks) != 1 || census.Looks[0].NoneReady != test.want {
			t.Errorf("%s: got %+v", name, census.Looks)
		}
	}
}
