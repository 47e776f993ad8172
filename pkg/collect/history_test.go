package collect

import (
	"maps"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// prometheusServer has one service that looks like a Prometheus, and answers its requests with a status.
func prometheusServer(t *testing.T, namespace string, status int) (s *server, paths func() string) {
	s = newServer(t)
	s.add("namespaces", "", "shop", nil)
	s.add("services", namespace, "thanos-querier", map[string]any{"spec": map[string]any{"ports": []any{map[string]any{"name": "web", "port": 9091}}}})
	s.objects["services"][0]["metadata"].(map[string]any)["labels"] = map[string]string{"app.kubernetes.io/name": "thanos-query"}
	var mu sync.Mutex
	var seen string
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "/services/") {
			return false
		}
		mu.Lock()
		defer mu.Unlock()
		seen += r.URL.Path + " "
		w.WriteHeader(status)
		_, _ = w.Write([]byte(`{"status":"success","data":[]}`))
		return true
	}
	return s, func() string { mu.Lock(); defer mu.Unlock(); return seen }
}

func TestOpenShiftQuerier(t *testing.T) {
	s, paths := prometheusServer(t, "openshift-monitoring", http.StatusUnauthorized)
	var lost string
	s.collect(t, Request{Pods: web.Pods, History: &History{Since: time.Hour, Lost: func(why string) { lost = why }}})
	if !strings.Contains(paths(), "/services/https:thanos-querier:9091/proxy") || !strings.Contains(lost, "route openshift-monitoring/thanos-querier") {
		t.Errorf("asked %s; said %s", paths(), lost)
	}
}

func TestHistoryRoles(t *testing.T) {
	s, _ := prometheusServer(t, "monitoring", http.StatusOK)
	_, _, _ = HistoryTotals(t.Context(), s.client(t), History{Since: time.Hour}, "", noon, nil)
	data, err := os.ReadFile("../../docs/rbac/history.yaml")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]bool{}
	for role := range strings.SplitSeq(string(data), "\n---\n") {
		maps.Copy(all, grantedBy(t, []byte(role)))
	}
	all["list pods"] = true // api-only.yaml grants these
	all["list nodes"] = true
	if !maps.Equal(all, s.used) {
		t.Errorf("granted %v, used %v", all, s.used)
	}
}
