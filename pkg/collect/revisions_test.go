package collect

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func TestRevisionsAreReadForAFailingPodOfAChangedWorkload(t *testing.T) {
	for name, test := range map[string]struct {
		generation, exitCode int
		want                 string
	}{
		"killed after a change":  {generation: 2, exitCode: 137, want: "web-1 web-2"},
		"killed, never changed":  {generation: 1, exitCode: 137, want: "web-2"},
		"crashed after a change": {generation: 2, exitCode: 1, want: "web-1 web-2"},
		"exited after a change":  {generation: 2, exitCode: 0, want: "web-2"},
	} {
		s := workloadServer(t)
		nestedMap(s.objects["deployments"][0], "metadata")["generation"] = test.generation
		pod := onNode("n1", 1)
		nestedMap(pod, "status")["containerStatuses"] = []any{map[string]any{"name": "app", "restartCount": 1,
			"lastState": map[string]any{"terminated": map[string]any{"exitCode": test.exitCode}}}}
		s.owned("pods", "web-2-a", "ReplicaSet", "web-2", map[string]string{"app": "web", "pod-template-hash": "2"}, pod)
		if got := namesIn(t, s.collect(t, podRequest("web-2-a")), "replicasets"); got != test.want {
			t.Errorf("%s: got the ReplicaSets %q, want %q", name, got, test.want)
		}
	}
}

func TestRevisionsAreReadAfterAFailedPull(t *testing.T) {
	for _, reason := range []string{"ImagePullBackOff", "ErrImageNeverPull", "SignatureValidationFailed"} {
		s := badRolloutServer(t, "other", fmt.Sprintf(`"state": {"waiting": {"reason": %q}}`, reason))
		if got := namesIn(t, s.collect(t, podRequest("web-2-a")), "replicasets"); got != "web-1 web-2" {
			t.Errorf("%s: got the ReplicaSets %q, want both", reason, got)
		}
	}
}

// badRolloutServer has the Deployment web, whose second revision changed a variable and an argument to secret. Only the pod of the first
// revision is on another node. The pod web-2-a has the given state.
func badRolloutServer(t *testing.T, secret, state string) *server {
	s := workloadServer(t)
	s.objects["pods"] = nil
	s.objects["replicasets"] = nil
	decode := func(format string, args ...any) (object map[string]any) {
		mustSucceed(t, json.Unmarshal(fmt.Appendf(nil, format, args...), &object))
		return object
	}
	states := []string{`"state": {"running": {"startedAt": "2020-01-01T00:00:00Z"}}`, state}
	for i, value := range []string{"hush", secret} {
		number := fmt.Sprint(i + 1)
		containers := fmt.Sprintf(`"containers": [{"name": "app", "image": "app", "args": [%q], "resources": {"limits": {"memory": "64Mi"}},
			"env": [{"name": "DB_PASSWORD", "value": %[1]q}, {"name": "SAME", "value": "hush"}]}]`, value)
		spec := decode(`{"spec": {"selector": {"matchLabels": {"app": "web"}}, "template": {"spec": {%s}}}}`, containers)
		labels := map[string]string{"app": "web", "pod-template-hash": number}
		s.owned("replicasets", "web-"+number, "Deployment", "web", labels, spec)
		nestedMap(s.objects["replicasets"][i], "metadata")["annotations"] = map[string]any{"deployment.kubernetes.io/revision": number}
		maps.Copy(s.objects["deployments"][0], spec)
		s.owned("pods", "web-"+number+"-a", "ReplicaSet", "web-"+number, labels, decode(`{"spec": {"nodeName": "n%d", %s}, "status": {"phase": "Running",
			"conditions": [{"type": "Ready", "status": "True"}], "containerStatuses": [{"name": "app", %s}]}}`, 2-i, containers, states[i]))
	}
	nestedMap(s.objects["deployments"][0], "metadata")["generation"] = 2
	return s
}

const (
	killedState  = `"restartCount": 1, "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137}}, "state": {"waiting": {"reason": "CrashLoopBackOff"}}`
	runningState = `"state": {"running": {"startedAt": "2020-01-02T00:00:00Z"}}`
)

func explainNewPod(t *testing.T, s *snapshot.Snapshot) report.Report {
	t.Helper()
	r, err := diagnose.Pod(s, "shop", "web-2-a", diagnose.Options{})
	mustSucceed(t, err)
	return r
}

// goesBack reports whether a fix rolls back the Helm release that every object of the test server belongs to.
func goesBack(fix *report.Fix) bool {
	for _, step := range fix.Steps {
		if strings.HasPrefix(step.Command, "helm rollback") {
			return true
		}
	}
	return false
}

func TestChangedValuesAreNamedButNotStored(t *testing.T) {
	for name, request := range map[string]Request{"a pod": podRequest("web-2-a"), "a Deployment": {Select: selection("deploy/web")}} {
		t.Run(name, func(t *testing.T) {
			live := badRolloutServer(t, "hush-one", killedState).collect(t, request)
			var archive bytes.Buffer
			mustSucceed(t, WriteRedacted(&archive, live))
			saved, err := snapshot.Read(&archive, "bundle.tar.gz")
			mustSucceed(t, err)
			for _, s := range []*snapshot.Snapshot{live, saved} {
				answer := explainNewPod(t, s).Answer
				if applied := answer.Figures[0].Text; !strings.HasSuffix(applied, ": args, env DB_PASSWORD") || !goesBack(answer.Fix) {
					t.Errorf("got the change %q and the fix %+v", applied, answer.Fix)
				}
			}
			// A hash of any length would differ for some of the other values.
			for _, secret := range []string{"hush-two", "hush-three", "hush-four"} {
				other := badRolloutServer(t, secret, killedState).collect(t, request)
				for _, resource := range []string{"deployments", "replicasets", "pods"} {
					stored, _ := live.File("cluster/" + resource + ".json")
					storedOther, _ := other.File("cluster/" + resource + ".json")
					if namesIn(t, saved, resource) == "" || !bytes.Equal(stored, storedOther) {
						t.Errorf("the stored %s depend on the value:\n%s\n%s", resource, stored, storedOther)
					}
				}
			}
		})
	}
}

func TestSharedDumpKeepsWhichValuesChanged(t *testing.T) {
	dump, err := json.Marshal(map[string]any{"items": badRolloutServer(t, "hush-one", killedState).objects["replicasets"]})
	mustSucceed(t, err)
	everywhere := func(string) bool { return true }
	shared := redactClusterFile("cluster/replicasets.json", dump, everywhere)
	if !bytes.Contains(shared, []byte(`"1/app/args,1/app/env+DB_PASSWORD"`)) || bytes.Contains(shared, []byte("hush")) {
		t.Errorf("got %s", shared)
	}
	if again := redactClusterFile("cluster/replicasets.json", shared, everywhere); !bytes.Equal(again, shared) {
		t.Errorf("sharing it again gives %s", again)
	}
}

// recordWorkloadLists returns a function that gives the sorted lists of revisions, Jobs and a workload's pods since its last call.
func recordWorkloadLists(s *server, status int) func() string {
	var mu sync.Mutex
	var lists []string
	s.answer = func(w http.ResponseWriter, r *http.Request) bool {
		resource, isList := strings.CutPrefix(right(r.URL.Path), "list ")
		ofWorkload := holdsRevisions(resource) || (resource == "pods" && r.URL.Query().Get("labelSelector") == "app=web")
		if !isList || !ofWorkload {
			return false
		}
		mu.Lock()
		defer mu.Unlock()
		lists = append(lists, resource)
		if status != http.StatusOK {
			refuse(w, status)
		}
		return status != http.StatusOK
	}
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		defer func() { lists = nil }()
		return strings.Join(slices.Sorted(slices.Values(lists)), " ")
	}
}

func TestOnlyAFailureCostsFurtherLists(t *testing.T) {
	scan := Request{Census: &Census{Pods: &workload.Selection{Namespace: "shop"}, MostNodes: 5}, Inspect: true}
	for name, test := range map[string]struct {
		request     Request
		state, want string
	}{
		"a healthy pod":           {podRequest("web-2-a"), runningState, ""},
		"a scan with a kill":      {scan, killedState, "pods replicasets"},
		"a scan of healthy pods":  {scan, runningState, ""},
		"a scan with a crash":     {scan, `"restartCount": 3, "state": {"terminated": {"exitCode": 1}}`, "pods replicasets"},
		"a scan with a bad image": {scan, `"state": {"waiting": {"reason": "ImagePullBackOff"}}`, ""},
		"a killed pod":            {podRequest("web-2-a"), killedState, "pods replicasets"},
		"a healthy Deployment":    {Request{Select: selection("deploy/web")}, runningState, "pods replicasets"},
		"a Deployment that fails": {Request{Select: selection("deploy/web")}, killedState, "pods replicasets"},
	} {
		s := badRolloutServer(t, "hush-one", test.state)
		lists := recordWorkloadLists(s, http.StatusOK)
		s.collect(t, test.request)
		if got := lists(); got != test.want {
			t.Errorf("%s: got the lists %q, want %q", name, got, test.want)
		}
	}
}

func TestFailedListsAreNamedAndDecideNothing(t *testing.T) {
	for _, resource := range []string{"pods", "replicasets"} {
		for _, status := range []int{http.StatusForbidden, http.StatusBadRequest} {
			s := badRolloutServer(t, "hush-one", killedState)
			// The old revision has a second pod, and the one that was read is on the failing pod's node.
			s.objects["deployments"][0]["status"] = map[string]any{"observedGeneration": 2, "replicas": 3, "updatedReplicas": 1, "readyReplicas": 2}
			s.objects["replicasets"][0]["status"] = map[string]any{"replicas": 2}
			nestedMap(s.objects["pods"][0], "spec")["nodeName"] = "n1"
			s.answer = func(w http.ResponseWriter, r *http.Request) bool {
				fails := right(r.URL.Path) == "list "+resource && r.URL.Query().Get("labelSelector") == "app=web"
				if fails {
					refuse(w, status)
				}
				return fails
			}
			r := explainNewPod(t, s.collect(t, podRequest("web-2-a")))
			isNamed := slices.ContainsFunc(r.Incomplete, func(read report.FailedRead) bool { return strings.HasPrefix(read.Request, "list "+resource) })
			if !isNamed || len(r.Answer.Fix.Edits) > 0 || goesBack(r.Answer.Fix) {
				t.Errorf("%s, status %d: incomplete %v, fix %q", resource, status, r.Incomplete, r.Answer.Fix.Command)
			}
		}
	}
}

func TestRevisionsOfAnArgoRolloutAreRead(t *testing.T) {
	const hashLabel = "rollouts-pod-template-hash"
	s := badRolloutServer(t, "hush-one", killedState)
	for i, set := range s.objects["replicasets"] {
		labels := map[string]string{"app": "web", hashLabel: fmt.Sprint(i + 1)}
		nestedMap(s.objects["pods"][i], "metadata")["labels"] = labels
		maps.Copy(nestedMap(set, "metadata"), map[string]any{"labels": labels, "annotations": map[string]any{"rollout.argoproj.io/revision": fmt.Sprint(i + 1)},
			"ownerReferences": []any{map[string]any{"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "name": "web", "uid": "uid-rollout", "controller": true}}})
		spec := nestedMap(set, "spec")
		spec["selector"] = map[string]any{"matchLabels": labels}
		nestedMap(spec, "template")["metadata"] = map[string]any{"labels": labels, "annotations": map[string]any{"example.com/token": fmt.Sprint("hush-", i)}}
	}
	s.objects["deployments"] = nil
	collected := s.collect(t, podRequest("web-2-a"))
	if got := namesIn(t, collected, "replicasets") + " " + namesIn(t, collected, "pods"); got != "web-1 web-2 web-1-a web-2-a" {
		t.Fatalf("the snapshot has %s", got)
	}
	if applied := explainNewPod(t, collected).Answer.Figures[0].Text; !strings.HasSuffix(applied, ": args, env DB_PASSWORD, annotation example.com/token") {
		t.Errorf("got the change %q", applied)
	}
	if stored, _ := collected.File("cluster/replicasets.json"); bytes.Contains(stored, []byte("hush")) {
		t.Errorf("a value was stored: %s", stored)
	}
}

func TestWithRevisionsSendsOnlyTheMissingLists(t *testing.T) {
	for want, request := range map[string]Request{"pods replicasets": podRequest("web-2-a"), "": {Select: selection("deploy/web")}} {
		s := badRolloutServer(t, "hush-one", runningState)
		first := s.collect(t, request)
		lists := recordWorkloadLists(s, http.StatusOK)
		second, err := WithRevisions(t.Context(), s.client(t), first, []types.NamespacedName{{Namespace: "shop", Name: "web-2-a"}})
		mustSucceed(t, err)
		if got := lists(); got != want {
			t.Errorf("got the lists %q, want %q", got, want)
		}
		if got := namesIn(t, second, "replicasets") + " " + namesIn(t, second, "pods"); got != "web-1 web-2 web-1-a web-2-a" {
			t.Errorf("after the lists %q, the snapshot has %s", want, got)
		}
		if second.Partial("cluster/pods.json") == nil || len(second.FailedReads()) != len(first.FailedReads()) {
			t.Errorf("after the lists %q, the gaps have changed: %v", want, second.FailedReads())
		}
	}
}

func TestJobsAreReadForAKilledPodOfACronJob(t *testing.T) {
	s := workloadServer(t)
	s.owned("cronjobs", "report", "", "", nil, nil)
	nestedMap(s.objects["cronjobs"][0], "metadata")["generation"] = 2
	for _, name := range []string{"report-1", "report-2"} {
		s.owned("jobs", name, "CronJob", "report", nil, nil)
		job := s.objects["jobs"][len(s.objects["jobs"])-1]
		nestedMap(job, "metadata")["ownerReferences"] = []any{map[string]any{"apiVersion": "batch/v1", "kind": "CronJob", "name": "report", "uid": "uid-report", "controller": true}}
	}
	pod := onNode("n1", 0)
	nestedMap(pod, "status")["containerStatuses"] = []any{map[string]any{"name": "app", "state": map[string]any{"terminated": map[string]any{"exitCode": 137}}}}
	s.owned("pods", "report-2-a", "Job", "report-2", nil, pod)
	if got := namesIn(t, s.collect(t, podRequest("report-2-a")), "jobs"); got != "report-1 report-2" {
		t.Errorf("got the Jobs %q", got)
	}
}
