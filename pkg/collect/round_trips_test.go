package collect

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// On a slow link, the time of a command is the number of requests that wait for each other. make bench-latency times the same scene.
func TestRoundTripsWithoutKubelet(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	s := workloadServer(t)
	s.objects["pods"] = nil
	killed := onNode("n1", 5)
	nestedMap(killed, "status")["containerStatuses"] = []any{map[string]any{"name": "app", "restartCount": 5,
		"state":     map[string]any{"waiting": map[string]any{"reason": "CrashLoopBackOff"}},
		"lastState": map[string]any{"terminated": map[string]any{"exitCode": 137, "reason": "OOMKilled"}}}}
	nestedMap(killed, "spec")["volumes"] = []any{map[string]any{"name": "data", "persistentVolumeClaim": map[string]any{"claimName": "data"}}}
	s.owned("pods", "web-2-a", "ReplicaSet", "web-2", map[string]string{"app": "web", "pod-template-hash": "2"}, killed)
	slowLinkWithoutKubelet := func(r *http.Request) (*http.Response, error) {
		time.Sleep(roundTrip)
		if strings.Contains(r.URL.Path, "/proxy/") {
			return answering(http.StatusInternalServerError, "text/plain")(r)
		}
		return nil, nil
	}
	for _, test := range []struct {
		request Request
		chain   []string
	}{
		{
			Request{Pods: []types.NamespacedName{{Namespace: "shop", Name: "web-2-a"}}, Inspect: true},
			[]string{"the pod", "its owners and node"},
		},
		{
			Request{Select: selection("deploy/web"), Inspect: true},
			[]string{"the Deployment", "its pods", "their node"},
		},
		{
			Request{Census: &Census{Pods: &workload.Selection{Namespace: "shop"}, MostNodes: 50}},
			[]string{"the namespace's pods", "their owners and node", "the Metrics API"},
		},
		{
			Request{Census: &Census{Pods: &workload.Selection{}, Nodes: true, MostNodes: 50}, Removal: WholeCluster},
			[]string{"all pods", "old or moved autoscalers", "the pods' owners and node", "the Metrics API"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			test.request.Access = AccessAPI
			begin := time.Now()
			collectInBubble(t, s.through(slowLinkWithoutKubelet), test.request)
			if got := int(time.Since(begin) / roundTrip); got > len(test.chain) {
				t.Errorf("got %d sequential round trips, want at most %d: %s", got, len(test.chain), strings.Join(test.chain, ", then "))
			}
			time.Sleep(roundTrip) // for a canceled request to end
		})
	}
}
