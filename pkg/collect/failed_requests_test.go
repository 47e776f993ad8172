package collect

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
)

// requiredFailedReads returns the failed reads without the denials that leave every report complete.
func requiredFailedReads(snap *snapshot.Snapshot) []snapshot.FailedRead {
	return slices.DeleteFunc(snap.FailedReads(), func(read snapshot.FailedRead) bool {
		_, isRequest := unread.PurposeOf(read.Path)
		return isRequest && read.Reason == snapshot.ReasonForbidden
	})
}

func TestDenialOfAnAbsentAPIIsNoFailure(t *testing.T) {
	s := unschedulableServer(t)
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		code, isRefused := map[string]int{nodePoolsPath: http.StatusForbidden, karpenterGroup: http.StatusNotFound}[r.URL.Path]
		if isRefused {
			refuse(w, code)
		}
		return isRefused
	}
	snap := s.collect(t, podRequest("new"))
	if _, err := snap.CustomList(NodePools); snapshot.Reason(err) != snapshot.ReasonNotFound || len(snap.FailedReads()) > 0 {
		t.Errorf("got %v, with the failed reads %v", err, snap.FailedReads())
	}
}

func TestIgnoredErrorLeavesAGap(t *testing.T) {
	for code, want := range map[int]string{http.StatusForbidden: snapshot.ReasonForbidden, http.StatusGone: snapshot.ReasonUnreadable, http.StatusNotFound: ""} {
		s := newServer(t)
		s.failLists(code, "jobs")
		c := newCollector(t.Context(), s.client(t), Request{})
		_ = c.list(c.readingFor(t.Context(), unread.ForFix), "jobs", "/apis/batch/v1/namespaces/shop/jobs", nil, own)
		snap, err := c.buildSnapshot(t.Context(), snapshot.Manifest{}, time.Now())
		mustSucceed(t, err)
		reads := snap.FailedReads()
		if want == "" && len(reads) == 0 {
			continue
		}
		if len(reads) != 1 || reads[0].Reason != want || reads[0].Path != "requests/fix/jobs" || reads[0].Request != "list jobs.batch in namespace shop" {
			t.Errorf("status %d: got %+v", code, reads)
		}
	}
}

func TestPermissionOfARequest(t *testing.T) {
	for path, want := range map[string]string{
		"/api/v1/pods":                       "list pods of all namespaces",
		"/api/v1/nodes/n1":                   "get nodes",
		"/api/v1/namespaces/shop":            "get namespaces",
		"/api/v1/namespaces/shop/pods/a/log": "get pods/log in namespace shop",
		nodePoolsPath:                        "list nodepools.karpenter.sh",
		karpenterGroup:                       "get /apis/karpenter.sh",
	} {
		if got := parseRequestPath(path).permission(); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestTrimmedPodKeepsOnlyItsResizes(t *testing.T) {
	data, err := podBeside(&corev1.Pod{ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubelet"}, {Subresource: "resize"}}})
	mustSucceed(t, err)
	var pod corev1.Pod
	mustSucceed(t, json.Unmarshal(data, &pod))
	if len(pod.ManagedFields) != 1 || pod.ManagedFields[0].Subresource != "resize" {
		t.Errorf("got %+v", pod.ManagedFields)
	}
}
