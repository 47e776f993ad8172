package collect

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	shopEvents    = "/api/v1/namespaces/shop/events"
	defaultEvents = "/api/v1/namespaces/default/events"
	clusterEvents = "/api/v1/events"
)

// countEventLists makes the server count the lists of events by path, and returns a function that gives the counts.
func (s *server) countEventLists() func() map[string]int {
	var mu sync.Mutex
	counts := map[string]int{}
	answer := s.answer
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/events") && !r.URL.Query().Has("continue") {
			mu.Lock()
			counts[r.URL.Path]++
			mu.Unlock()
		}
		return answer != nil && answer(w, r)
	}
	return func() map[string]int {
		mu.Lock()
		defer mu.Unlock()
		return maps.Clone(counts)
	}
}

// collectInBubble is collect with the default --timeout, for a test with a simulated clock.
func collectInBubble(t *testing.T, client *Client, want Request) *snapshot.Snapshot {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	snap, failed, err := Collect(ctx, client, want)
	if err != nil || len(failed) > 0 {
		t.Fatalf("got the error %v and the failed subjects %v, want none", err, failed)
	}
	return snap
}

func TestEventsOfANamespaceAreListedOnce(t *testing.T) {
	twoPods := []types.NamespacedName{{Namespace: "shop", Name: "web-1-a"}, {Namespace: "shop", Name: "web-2-b"}}
	inShop := &workload.Selection{Namespace: "shop", Most: 10}
	everywhere := &workload.Selection{Most: 10}
	shopAndNodes := map[string]int{shopEvents: 1, defaultEvents: 1}
	onlyCluster := map[string]int{clusterEvents: 1}
	for name, test := range map[string]struct {
		server  func(*testing.T) *server
		request Request
		want    map[string]int
	}{
		"a Deployment":        {workloadServer, Request{Select: selection("deploy/web")}, shopAndNodes},
		"three workloads":     {workloadServer, Request{Select: selection("deploy/web", "sts/db", "ds/agent")}, shopAndNodes},
		"two pods":            {workloadServer, Request{Pods: twoPods}, shopAndNodes},
		"a namespace's pods":  {workloadServer, Request{Select: inShop}, shopAndNodes},
		"all pods":            {workloadServer, Request{Select: everywhere}, onlyCluster},
		"scan":                {workloadServer, Request{Census: &Census{Pods: inShop, MostNodes: 5}}, shopAndNodes},
		"scan -A":             {karpenterServer, Request{Census: &Census{Pods: everywhere, Nodes: true, MostNodes: 5}, Removal: WholeCluster}, onlyCluster},
		"plan":                {karpenterServer, Request{Removal: WholeCluster, Plan: true}, onlyCluster},
		"two nodes":           {karpenterServer, Request{Nodes: []string{"n1", "k1"}, Removal: WholeCluster}, onlyCluster},
		"budgets":             {karpenterServer, Request{Removal: BudgetsOnly}, map[string]int{defaultEvents: 1}},
		"the start of verify": {workloadServer, Request{Watched: &selection("sts/db").Workloads[0], EarlierFailures: true}, map[string]int{shopEvents: 1}},
		// The events of the pod and of its node each have a field selector.
		"one pod": {workloadServer, Request{Pods: twoPods[:1]}, map[string]int{shopEvents: 2, defaultEvents: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			s := test.server(t)
			s.page = 2
			counts := s.countEventLists()
			synctest.Test(t, func(t *testing.T) { collectInBubble(t, s.directClient(), test.request) })
			if got := counts(); !maps.Equal(got, test.want) {
				t.Errorf("got the lists %v, want %v", got, test.want)
			}
		})
	}
}

func TestOnlyEventsThatRulesReadAreKept(t *testing.T) {
	s := workloadServer(t)
	s.podEvent("web-1-a", "Pulled", "")
	s.podEvent("web-2-b", "BackOff", "")
	s.podEvent("db-0", "BackOff", "")
	s.podEvent("db-1", "Killing", "Stopping container app")
	s.add("events", "shop", "ingress.1", map[string]any{"involvedObject": map[string]any{"kind": "Ingress", "name": "shop"}, "reason": "Sync"})
	want := Request{Select: selection("deploy/web")}
	if got := namesIn(t, s.collect(t, want), "events"); got != "n1.1 web-1-a.Pulled web-2-b.BackOff" {
		t.Errorf("got the events %q in the snapshot, want those of node n1 and of the two pods", got)
	}

	lists := &eventLists{client: s.client(t), needs: newEventNeeds(want)}
	lists.needs.setSelectedPods(map[types.NamespacedName]bool{{Namespace: "shop", Name: "web-1-a"}: true})
	var inMemory []string
	for _, event := range lists.covering(t.Context(), "shop").events {
		inMemory = append(inMemory, event.Name)
	}
	if want := []string{"web-1-a.Pulled", "db-1.Killing"}; !slices.Equal(inMemory, want) {
		t.Errorf("got the events %q in memory, want %q", inMemory, want)
	}
}

// Events arrive before the pods do, and there are more of them than may be kept until then.
func TestEventsWaitForTheSelectedPods(t *testing.T) {
	s := workloadServer(t)
	for i := range maxUndecidedEvents + 1 {
		s.objects["events"] = append(s.objects["events"], map[string]any{
			"metadata": map[string]any{"name": fmt.Sprint(i), "namespace": "shop"}, "involvedObject": map[string]any{"kind": "Pod", "name": "other"},
		})
	}
	s.podEvent("web-1-a", "Pulled", "")
	synctest.Test(t, func(t *testing.T) {
		client := s.through(func(r *http.Request) (*http.Response, error) {
			if strings.HasSuffix(r.URL.Path, "/shop/pods") {
				time.Sleep(time.Second)
			}
			return nil, nil
		})
		if got := namesIn(t, collectInBubble(t, client, Request{Select: selection("deploy/web")}), "events"); got != "n1.1 web-1-a.Pulled" {
			t.Errorf("got the events %q, want those of n1 and web-1-a", got)
		}
	})
}

func TestNamespaceIsListedIfAllEventsAreForbidden(t *testing.T) {
	s := workloadServer(t)
	s.podEvent("web-1-a", "Pulled", "")
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == clusterEvents {
			refuse(w, http.StatusForbidden)
		}
		return r.URL.Path == clusterEvents
	}
	snap := s.collect(t, Request{Select: selection("deploy/web"), Removal: WholeCluster})
	if got := namesIn(t, snap, "events"); got != "n1.1 web-1-a.Pulled" || len(snap.FailedReads()) > 0 {
		t.Errorf("got the events %q and the failed reads %+v, want those of n1 and web-1-a and no failure", got, snap.FailedReads())
	}
}

func TestEventListIsRetriedButNotDuplicated(t *testing.T) {
	slow := func(r *http.Request) (*http.Response, error) {
		return nil, delayRequest(r, 2*apiclient.MinHedge)
	}
	s := workloadServer(t)
	for name, test := range map[string]struct {
		fault                  transportFunc
		faults                 int32
		wantTries, wantFailure int
	}{
		"slow":         {slow, 1, 1, 0},
		"503 once":     {answering(503, "text/plain"), 1, 2, 0},
		"hangs once":   {hang, 1, 2, 0},
		"always hangs": {hang, 100, 2, 1},
	} {
		for _, request := range []Request{web, {Select: selection("deploy/web")}} {
			synctest.Test(t, func(t *testing.T) {
				var tries atomic.Int32
				client := s.through(func(r *http.Request) (*http.Response, error) {
					if r.URL.Path == shopEvents && tries.Add(1) <= test.faults {
						return test.fault(r)
					}
					return nil, nil
				})
				failures := collectInBubble(t, client, request).FailedReads()
				if int(tries.Load()) != test.wantTries || len(failures) != test.wantFailure {
					t.Errorf("%s: got %d tries and the failed reads %+v, want %d tries and %d failed reads", name, tries.Load(), failures, test.wantTries, test.wantFailure)
				}
			})
		}
	}
}
