package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
	"github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/tlstest"
)

func TestPastedEventsGetAnAnswer(t *testing.T) {
	for want, paste := range map[string]string{
		"evicted by Karpenter to consolidate": `Events:
  Type     Reason     Age    From               Message
  ----     ------     ----   ----               -------
  Normal   Scheduled  12m    default-scheduler  Successfully assigned ci/web-6d5c7b9f48-q2w7x to worker-1
  Normal   Evicted    2m     karpenter          Evicted pod: Underutilized
  Normal   Killing    2m     kubelet            Stopping container app
`,
		"evicted by Cluster Autoscaler": `LAST SEEN   TYPE      REASON      OBJECT                     MESSAGE
2m          Normal    ScaleDown   pod/web-6d5c7b9f48-q2w7x   deleting pod for node scale down
2m          Normal    Killing     pod/web-6d5c7b9f48-q2w7x   Stopping container app
2m          Normal    ScaleDown   node/worker-1              marked the node as toBeDeleted/unschedulable
`,
	} {
		file := filepath.Join(t.TempDir(), "events.txt")
		if err := os.WriteFile(file, []byte(paste), 0o600); err != nil {
			t.Fatal(err)
		}
		// The input has no time of day.
		if out, _ := run(t, ExitReport, "explain", "--from", file); !strings.Contains(out, want) || strings.Contains(out, "UTC") {
			t.Errorf("want %q and no time, got:\n%s", want, out)
		}
	}
}

func TestEachReportOfAListHasAllRemovals(t *testing.T) {
	out, _ := run(t, ExitReport, "explain", "deploy/web", "-n", "big", "--max-pods=3", "-o", "json",
		"--from", cases.Path(t, "removals/scale-in-after-spam-filter/bundle"))
	var got []int
	for _, finding := range removalFindings(t, out) {
		got = append(got, len(finding.Removals))
	}
	if want := []int{10, 10, 10}; !slices.Equal(got, want) {
		t.Errorf("the reports have %v records, want %v", got, want)
	}
}

// removalsIn spells the records of a report or a list.
func removalsIn(t *testing.T, out string) string {
	t.Helper()
	got := map[string]string{}
	for _, f := range removalFindings(t, out) {
		for _, removal := range f.Removals {
			got[removal.Subject.Name] = removal.Actor + "/" + string(removal.Cause)
		}
	}
	return fmt.Sprint(got)
}

// adviceIn returns what the findings say beyond their records: the next link of the cause, and the patches of their remedies.
func adviceIn(t *testing.T, out string) (advice []string) {
	t.Helper()
	for _, f := range removalFindings(t, out) {
		for _, figure := range f.Figures {
			if figure.Name == "cause" {
				advice = append(advice, figure.Text)
			}
		}
		for _, remedy := range f.Remedies {
			for _, edit := range remedy.Edits {
				advice = append(advice, edit.Kind+" "+strings.Join(strings.Fields(string(edit.Patch)), ""))
			}
		}
	}
	slices.Sort(advice)
	return slices.Compact(advice)
}

func removalFindings(t *testing.T, out string) (findings []report.Finding) {
	t.Helper()
	var one report.Report
	var list report.List
	if json.Unmarshal([]byte(out), &one) != nil || json.Unmarshal([]byte(out), &list) != nil {
		t.Fatalf("no report: %s", out)
	}
	for _, r := range append(list.Items, one) {
		findings = append(findings, r.Findings...)
	}
	return slices.DeleteFunc(findings, func(f report.Finding) bool { return len(f.Removals) == 0 })
}

// The collector reads every trace that a whole dump of the cluster has, and no events of nodes that the answer does not need.
func TestLiveRunsFindTheSameRemovals(t *testing.T) {
	for _, question := range questions() {
		if !question.isRemoval() {
			continue
		}
		t.Run(question.Name(), func(t *testing.T) {
			t.Parallel()
			cluster := clusterOfFiles(t, question.files(t))
			var readsAllNodes atomic.Bool
			server := tlstest.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasPrefix(r.URL.Query().Get("fieldSelector"), "involvedObject.kind=Node,reason!=") {
					readsAllNodes.Store(true)
				}
				cluster.ServeHTTP(w, r)
			}))
			args := append([]string{"-o", "json"}, question.args...)
			from, _ := answered(t, append(args, "--from", cases.Path(t, question.bundle))...)
			live, errOut := answered(t, append(args, "--access=api", "--kubeconfig", configOf(t, server.URL, server.Certificate()))...)
			if live == "" {
				t.Fatalf("the live run has no report: %s", errOut)
			}
			want := removalsIn(t, from)
			if got := removalsIn(t, live); got != want || want == "map[]" {
				t.Errorf("live %s, from the dump %s\n%s", got, want, errOut)
			}
			wantAdvice := adviceIn(t, from)
			if got := adviceIn(t, live); !slices.Equal(got, wantAdvice) {
				t.Errorf("live %q, from the dump %q", got, wantAdvice)
			}
			if strings.Contains(want, "/Rollout") && readsAllNodes.Load() {
				t.Error("the events of nodes were read for a rollout")
			}
		})
	}
}

// servePast is a Prometheus whose first response is that it is overloaded.
func servePast(t *testing.T, series []past.Series) string {
	t.Helper()
	var asked atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !asked.Swap(true) {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		_ = r.ParseForm()
		data, err := past.Server(series).Get(r.Context(), r.URL.Path, r.Form)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
		_, _ = w.Write(data)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestRemovalsInHistory(t *testing.T) {
	const (
		owned      = `"ownerReferences":[{"apiVersion":"apps/v1","kind":"%s","name":"%s","uid":"%s","controller":true}]`
		template   = `"template":{"spec":{"containers":[{"name":"app","image":"app","resources":{"limits":{"memory":"512Mi"}}}]}}`
		deployment = `{"metadata":{"name":"web","namespace":"moved","uid":"d"},"spec":{"replicas":1,` + template + `}}`
	)
	now := time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)
	killed := past.World{Every: time.Minute, Pods: []past.Pod{{Namespace: "moved", Name: "web-5d8f7c9b6d-fffff", UID: "f", Node: "ip-m", Began: now.Add(-20 * time.Hour), Gone: now.Add(-15 * time.Hour),
		Containers: []past.Container{{Name: "app", MemoryLimit: 512 << 20, Lives: []past.Life{
			{Start: now.Add(-20 * time.Hour), End: now.Add(-18 * time.Hour), Reason: "OOMKilled", ExitCode: 137, Anon: past.Held(512 << 20)},
			{Start: now.Add(-18 * time.Hour), End: now.Add(-15 * time.Hour), Anon: past.Held(200 << 20)}}}}}}}
	config := liveCluster(t, map[string]string{
		"/api/v1/namespaces/moved/events":                `{"items":[]}`,
		"/apis/apps/v1/namespaces/moved/deployments/web": deployment,
		"/apis/apps/v1/namespaces/moved/replicasets":     `{"items":[{"metadata":{"name":"web-77c9f8d6b5","namespace":"moved","uid":"r",` + fmt.Sprintf(owned, "Deployment", "web", "d") + `}}]}`,
		"/api/v1/namespaces/moved/pods": `{"items":[{"metadata":{"name":"web-77c9f8d6b5-ddddd","namespace":"moved","uid":"ddddd","labels":{"pod-template-hash":"77c9f8d6b5"},` +
			fmt.Sprintf(owned, "ReplicaSet", "web-77c9f8d6b5", "r") + `},"spec":{"nodeName":"n1","containers":[{"name":"app"}]},"status":{"phase":"Running"}}]}`,
	})
	series := append(past.Removed(now), killed.Scrape(now.Add(-24*time.Hour), now)...)
	ask := func(args ...string) string {
		t.Helper()
		bundle := filepath.Join(t.TempDir(), "b.tar.gz")
		args = append([]string{"explain", "-o", "json", "--prometheus", servePast(t, series)}, args...)
		live, errOut := answered(t, append(args, "--access=api", "--kubeconfig", config, "--save-bundle", bundle)...)
		if from, _ := answered(t, append(args, asLive(bundle, config)...)...); from != live || live == "" {
			t.Errorf("%v, live:\n%s%s\nfrom its bundle:\n%s", args, live, errOut, from)
		}
		return live
	}
	for question, want := range map[string]string{
		"deploy/web -n moved":               "map[web-5d8f7c9b6d-bbbbb:Karpenter/Drifted web-5d8f7c9b6d-ccccc:Deployment/Rollout]",
		"pod web-5d8f7c9b6d-bbbbb -n moved": "map[web-5d8f7c9b6d-bbbbb:Karpenter/Drifted]",
		"pod web-5d8f7c9b6d-ccccc -n moved": "map[web-5d8f7c9b6d-ccccc:Deployment/Rollout]",
		"pod db-0 -n moved":                 "map[db-0:Kubelet/Shutdown]",
		"pod db-1 -n moved":                 "map[db-1:/Evicted]",
		"pod db-2 -n moved":                 "map[db-2:Karpenter/Rebooted]",
		"pod db-3 -n moved":                 "map[db-3:/Cordoned]",
		"node ip-n":                         "map[ip-n:Karpenter/Drifted web-5d8f7c9b6d-bbbbb:Karpenter/Drifted]",
	} {
		out := ask(append(strings.Fields(question), "--since=12h")...)
		if got := removalsIn(t, out); got != want {
			t.Errorf("%s: %s, want %s", question, got, want)
		}
		if strings.HasPrefix(question, "pod") && !strings.Contains(out, `"state": "gone"`) {
			t.Errorf("%s: %s", question, out)
		}
	}
	var r report.Report
	if err := json.Unmarshal([]byte(ask("pod", "web-5d8f7c9b6d-fffff", "-n", "moved", "--since=24h")), &r); err != nil {
		t.Fatal(err)
	}
	if fix := r.Answer.Fix; r.Answer.Code != report.ContainerMemoryLimitOOM || len(fix.Edits) != 1 || fix.Edits[0].Kind != "Deployment" || strings.Contains(fix.Command, "fffff") {
		t.Errorf("the fix of a deleted pod does not edit its Deployment: %s, %+v", r.Answer.Code, fix)
	}
}

// The pods that run now replaced the removed ones, and were not affected.
func TestPageOfRemovalsNamesNoRunningPodAsAffected(t *testing.T) {
	page, _ := run(t, ExitReport, "explain", "deploy/media", "-n", "video", "--from", "demo/removals", "-o", "html")
	if !strings.Contains(page, "media-67d4cc76cc-48bnl") || strings.Contains(page, `class="so-too"`) {
		t.Errorf("the page lacks a removed pod, or lists affected pods:\n%.3000s", page)
	}
}
