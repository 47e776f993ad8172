package collect

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

// Only what is a node pod through and through is found and deleted.
func TestLeftovers(t *testing.T) {
	s := newPodServer(t)
	s.atNoon()
	for i, change := range []func(*corev1.Pod){
		func(*corev1.Pod) {},
		func(p *corev1.Pod) { p.Annotations = nil },
		func(p *corev1.Pod) { p.Labels[nodepod.RunID] = "x" },
	} {
		pod := nodepod.Pod(nodepod.Options{Namespace: "default"}, nodepod.Run{Node: "n1", ID: fmt.Sprintf("run%d", i)})
		pod.UID, pod.CreationTimestamp = types.UID(fmt.Sprint(i)), metav1.NewTime(noon.Add(-time.Hour))
		change(pod)
		s.pods[pod.Name] = pod
	}
	for _, remove := range []bool{false, true} {
		found, err := Leftovers(t.Context(), s.client, "", remove)
		if err != nil || len(found) != 1 || found[0].Name != "noderes-n1-run0" || found[0].Err != nil || found[0].Age != time.Hour {
			t.Errorf("%+v, %v", found, err)
		}
		if want := map[bool]int{false: 3, true: 2}[remove]; len(s.pods) != want {
			t.Errorf("left %d pods, want %d", len(s.pods), want)
		}
	}
}

// Whichever right a deletion lacks, it is named.
func TestLeftoverStays(t *testing.T) {
	for _, method := range []string{http.MethodGet, http.MethodDelete} {
		s := newPodServer(t)
		pod := nodepod.Pod(nodepod.Options{Namespace: "default"}, nodepod.Run{Node: "n1", ID: "run1"})
		pod.UID = "1"
		s.pods[pod.Name] = pod
		s.answer = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method == method && strings.HasSuffix(r.URL.Path, pod.Name) {
				refuse(w, http.StatusForbidden)
				return true
			}
			return s.podAnswer(w, r)
		}
		synctest.Test(t, func(t *testing.T) {
			s.unwired()
			found, err := Leftovers(t.Context(), s.client, "", true)
			if err != nil || len(found) != 1 || found[0].Err == nil || found[0].Err.Error() != "needs get and delete pods" {
				t.Errorf("%s: %+v, %v", method, found, err)
			}
		})
	}
}

func TestDryRun(t *testing.T) {
	s := newPodServer(t)
	s.denied = []string{"delete pods"}
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/api/v1/nodes/n9" {
			fmt.Fprint(w, `{"metadata":{"name":"n9"}}`)
			return true
		}
		return s.podAnswer(w, r)
	}
	want := Request{Pods: web.Pods, Nodes: []string{"n9"}, Access: AccessNode, NodePods: NodePods{Options: nodepod.Options{Namespace: "default", Image: "i"}, RunID: func() string { return "run1" }}}
	for _, server := range []bool{false, true} {
		plan, err := DryRun(t.Context(), s.client, want, server)
		if err != nil {
			t.Fatal(err)
		}
		pods, err := json.Marshal(plan.Pods)
		if err != nil {
			t.Fatal(err)
		}
		text := strings.Join(plan.Notes, "\n") + string(pods)
		for part, there := range map[string]bool{
			`"nodeName":"n1"`: true, `"nodeName":"n9"`: true, "  create pods/exec": true, "delete pods: denied": server, "get pods: granted": server,
			`"status"`: false, "creationTimestamp": false,
		} {
			if strings.Contains(text, part) != there {
				t.Errorf("server %v: %q in\n%s", server, part, text)
			}
		}
	}
	s.gone(t, 0)
	s.refuse = func(w http.ResponseWriter) bool {
		w.WriteHeader(403)
		fmt.Fprint(w, `{"kind":"Status","message":"violates PodSecurity"}`)
		return true
	}
	s.denied = []string{"create pods"}
	if plan, err := DryRun(t.Context(), s.client, want, true); err != nil || len(plan.Pods) != 2 || !slices.Contains(plan.Notes, "  create pods: denied") {
		t.Errorf("without the right to create: %+v, %v", plan, err)
	}
	s.denied = nil
	if _, err := DryRun(t.Context(), s.client, want, true); err == nil || !strings.Contains(err.Error(), "Pod Security") {
		t.Errorf("%v", err)
	}
}
