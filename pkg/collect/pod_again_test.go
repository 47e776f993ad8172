package collect

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

func TestPodIsReadAgainAfterItsNode(t *testing.T) {
	for name, tc := range map[string]struct {
		uid  string // of the pod afterwards; "" if it is gone
		want corev1.PodPhase
	}{
		"it was killed":   {"uid-web-0", corev1.PodFailed},
		"it was replaced": {"uid-new", corev1.PodRunning},
		"it was deleted":  {"", corev1.PodRunning},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			var nodeRead atomic.Bool
			s.answer = func(w http.ResponseWriter, r *http.Request) bool {
				if strings.Contains(r.URL.Path, "/proxy/") {
					nodeRead.Store(true)
				}
				switch {
				case !nodeRead.Load() || !strings.HasSuffix(r.URL.Path, "/pods/web-0"):
					return false
				case tc.uid == "":
					refuse(w, http.StatusNotFound)
				default:
					fmt.Fprintf(w, `{"metadata":{"name":"web-0","namespace":"shop","uid":%q},"spec":{"nodeName":"n1"},"status":{"phase":"Failed"}}`, tc.uid)
				}
				return true
			}
			pods, err := s.collect(t, Request{Pods: []types.NamespacedName{{Namespace: "shop", Name: "web-0"}}, Access: AccessExec}).Pods()
			if err != nil {
				t.Fatal(err)
			}
			if pod := pods[len(pods)-1]; pod.Name != "web-0" || pod.Status.Phase != tc.want {
				t.Errorf("pod %s is %s, want web-0 %s", pod.Name, pod.Status.Phase, tc.want)
			}
		})
	}
}

func TestRepeatedEventIsReadAgainWithItsPod(t *testing.T) {
	s := newServer(t)
	var nodeRead atomic.Bool
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		count := 1
		if nodeRead.Load() {
			count = 2
		}
		switch {
		case strings.Contains(r.URL.Path, "/proxy/"):
			nodeRead.Store(true)
			return false
		case r.URL.Path == "/api/v1/namespaces/shop/events":
			fmt.Fprintf(w, `{"items":[{"metadata":{"name":"web-0.1","namespace":"shop"},"involvedObject":{"kind":"Pod","namespace":"shop","name":"web-0"},"reason":"Killing","count":%d}]}`, count)
		case strings.HasSuffix(r.URL.Path, "/pods/web-0"):
			fmt.Fprintf(w, `{"metadata":{"name":"web-0","namespace":"shop","uid":"uid-web-0"},"spec":{"nodeName":"n1"},"status":{"containerStatuses":[{"name":"app","restartCount":%d}]}}`, count)
		default:
			return false
		}
		return true
	}
	events := s.collect(t, Request{Pods: web.Pods, Access: AccessExec}).EventsFor("Killing")
	if len(events) != 1 || events[0].Count != 2 {
		t.Errorf("%+v, want one event with a count of 2", events)
	}
}
