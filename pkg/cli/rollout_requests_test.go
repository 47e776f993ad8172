package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/test/cases"
)

// explainWithRequests returns the screen of a live run on Deployment shop/web, and its sorted requests.
func explainWithRequests(t *testing.T, files map[string][]byte) (screen string, requests []string) {
	t.Helper()
	var mu sync.Mutex
	cluster := clusterOfFiles(t, files)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		requests = append(requests, r.URL.Path+"?"+r.URL.Query().Get("fieldSelector"))
		mu.Unlock()
		cluster.ServeHTTP(w, r)
	}))
	screen, _ = run(t, ExitReport, "explain", "deploy/web", "-n", "shop", "--access=api", "--kubeconfig", configOf(t, server.URL, nil))
	server.Close()
	slices.Sort(requests)
	return screen, slices.Compact(requests)
}

// The pods have no exclusive resources. With a fourth zone, their rollout has no obstacle.
func TestRolloutCheckSendsNoRequest(t *testing.T) {
	files, err := cases.Files("fixes/zone-anti-affinity-blocks-the-surge-pod/bundle")
	if err != nil {
		t.Fatal(err)
	}
	blocked, withObstacle := explainWithRequests(t, files)
	const pools = "cluster/nodepools.karpenter.sh.json"
	files[pools] = bytes.Replace(files[pools], []byte(`"c"`), []byte(`"c","d"`), 1)
	free, without := explainWithRequests(t, files)
	if !strings.Contains(blocked, "maxSurge") || strings.Contains(free, "maxSurge") {
		t.Errorf("want another strategy only in the first:\n%s\n%s", blocked, free)
	}
	listsCluster := slices.Contains(without, "/api/v1/nodes?") || slices.Contains(without, "/api/v1/pods?")
	if listsCluster || !slices.Equal(withObstacle, without) {
		t.Errorf("with the obstacle: %q\nwithout: %q", withObstacle, without)
	}
}

func TestVerifyWithATargetEndsWithTheRollout(t *testing.T) {
	rolling := &scene{before: "128Mi", after: "256Mi", usage: steady}
	out, _, err := rolling.verify(t.Context(), t, "deploy/web", "-n", "shop", "--target", "admitted")
	if err != nil || rolling.elapsed != 10*time.Second {
		t.Errorf("after %s: %v\n%s", rolling.elapsed, err, out)
	}
}
