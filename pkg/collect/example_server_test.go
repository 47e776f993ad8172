package collect_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Go only compiles an example that has no output, so this test runs it against a server.
func TestExampleExplainsAPod(t *testing.T) {
	const killedPod = `{"metadata":{"name":"web-0","namespace":"shop","uid":"u1"},
		"spec":{"nodeName":"n1","containers":[{"name":"app","image":"app","resources":{"limits":{"memory":"128Mi"}}}]},
		"status":{"phase":"Running","containerStatuses":[{"name":"app","restartCount":3,"state":{"running":{}},
		"lastState":{"terminated":{"exitCode":137,"reason":"OOMKilled","finishedAt":"2026-07-14T08:59:00Z"}}}]}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asksForPermissions := strings.HasPrefix(r.URL.Path, "/apis/authorization.k8s.io/")
		if r.Method != http.MethodGet && !asksForPermissions {
			t.Errorf("%s %s: the example must only read", r.Method, r.URL.Path)
		}
		w.Header().Set("Date", "Tue, 14 Jul 2026 09:00:00 GMT")
		if r.URL.Path != "/api/v1/namespaces/shop/pods/web-0" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprint(w, killedPod)
	}))
	defer server.Close()
	config := &rest.Config{Host: server.URL}

	result, err := explainPod(t.Context(), config, types.NamespacedName{Namespace: "shop", Name: "web-0"})
	if err != nil {
		t.Fatal(err)
	}
	if result.Answer.Code != report.ContainerMemoryLimitOOM || len(result.Gaps) == 0 {
		t.Errorf("got %s with %d gaps, want an OOM kill at the limit with gaps", result.Answer.Code, len(result.Gaps))
	}
	if _, err := explainPod(t.Context(), config, types.NamespacedName{Namespace: "shop", Name: "other"}); err == nil {
		t.Error("a forbidden pod gave no error")
	}
}
