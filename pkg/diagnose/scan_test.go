package diagnose

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// joined is one cluster with the nodes and objects of several recordings.
func joined(t *testing.T, archives ...string) *snapshot.Snapshot {
	t.Helper()
	tree := (&bundletest.Bundle{T: t, Files: map[string]string{}}).Fsys()
	lists := map[string][]json.RawMessage{}
	for _, archive := range archives {
		files, err := bundletest.ArchiveFiles(archive)
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range files {
			if !strings.HasPrefix(name, "cluster/") || !strings.HasSuffix(name, ".json") {
				if name != "bundle.json" || archive == archives[0] {
					tree.Add(name, []byte(text))
				}
				continue
			}
			items, err := bundletest.ItemsOf[json.RawMessage](text)
			if err != nil {
				t.Fatal(err)
			}
			lists[name] = append(lists[name], items...)
		}
	}
	for name, items := range lists {
		data, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
		if err != nil {
			t.Fatal(err)
		}
		tree.Add(name, data)
	}
	s, err := snapshot.FromFS(tree)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func lines(r report.Report) []string {
	var out []string
	for _, row := range r.Scan.Rows {
		text := fmt.Sprintf("%s %s/%s", row.Code, row.Subject.Namespace, row.Subject.Name)
		for _, subject := range row.Workloads {
			text += fmt.Sprintf(" %s/%s", subject.Namespace, subject.Name)
		}
		out = append(out, text)
	}
	return out
}

// Two recorded nodes and the situations of a real Karpenter as one cluster: who knows what was done to each would first mend what is
// killed or does not start, then what is slow, then what keeps nodes. No pod that is well has a row.
func TestScanOfRecordings(t *testing.T) {
	t.Parallel()
	s := joined(t, "recordings/smt2-k612/bundle", "recordings/numa4-k61/bundle", "recordings/karpenter-do-not-disrupt-values/bundle", "recordings/karpenter-percent-rounds-up-and-reasons-stay-blocked/bundle")
	r, err := Scan(s, Scope{Pods: &workload.Selection{}, Nodes: true}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	got := lines(r)
	parts := [][]string{
		{"container-memory-limit-oom shop/oom", "container-memory-limit-oom shop/oom-group", "pod-memory-limit-oom shop/oom-pod", "init-container-oom shop/oom-init",
			"container-start-oom shop/oom-tmpfs", "smt-alignment-refused shop/reject-smt", "exit-137-not-oom shop/sigkill",
			"topology-affinity-refused mill/reject-topology mill/reject-topology shop/reject-topology", "topology-affinity-refused mill/four", "container-memory-limit-oom mill/oom", "container-memory-limit-oom mill/child-oom"},
		{"cpu-quota-throttled shop/throttled", "cpu-quota-throttled shop/frac", "cpu-quota-throttled shop/podlevel", "cpu-quota-throttled shop/resized",
			"cpu-quota-throttled mill/throttled", "cpu-quota-throttled mill/two-app", "cpu-starved-by-weight mill/starved", "numa-split mill/wide"},
		{"budget-zero-always /np-ceil", "pod-do-not-disrupt default/kept", "node-do-not-disrupt /", "do-not-disrupt-ignored default/bad"},
	}
	next := 0
	for i, part := range parts {
		rows := got[min(next, len(got)):min(next+len(part), len(got))]
		for _, want := range part {
			if !slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, want) }) {
				t.Errorf("part %d lacks %s", i, want)
			}
		}
		next += len(part)
	}
	if len(got) != next || t.Failed() {
		t.Errorf("%d rows, not %d:\n%s", len(got), next, strings.Join(got, "\n"))
	}
	if s := r.Scan; s.Pods.Total != 51 || s.Pods.Hurt != 20 || s.Nodes.Total != 10 || s.Nodes.Hurt != 7 {
		t.Errorf("%+v, %+v", s.Pods, s.Nodes)
	}
}

// clusterOf is one of pods alone, and of nodes that are ready but for those called dead.
func clusterOf(t *testing.T, pods ...corev1.Pod) *snapshot.Snapshot {
	b := &bundletest.Bundle{T: t, Files: map[string]string{"bundle.json": `{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`}, Pods: pods, Events: []corev1.Event{}}
	for _, name := range []string{"n1", "n2", "dead"} {
		node := corev1.Node{APIVersion: "v1", Kind: "Node", Name: name}
		ready := corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastTransitionTime: before(time.Hour), LastHeartbeatTime: before(time.Minute)}
		if name == "dead" {
			ready.Status = corev1.ConditionUnknown
			ready.Reason = "NodeStatusUnknown"
			ready.LastHeartbeatTime = before(time.Hour)
		}
		node.Status.Conditions = []corev1.NodeCondition{ready}
		b.Nodes = append(b.Nodes, node)
	}
	return b.Open()
}

func before(d time.Duration) metav1.Time {
	return metav1.NewTime(time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC).Add(-d))
}

// podOf is the pod of a StatefulSet, which is ready since an hour.
func podOf(set string, i int, node string, edit func(*corev1.Pod)) corev1.Pod {
	isController := true
	start := before(48 * time.Hour)
	p := corev1.Pod{APIVersion: "v1", Kind: "Pod",
		Namespace: "shop", Name: fmt.Sprintf("%s-%d", set, i), UID: types.UID(fmt.Sprintf("u-%s-%d", set, i)), CreationTimestamp: start, Labels: map[string]string{"team": set},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: set, Controller: &isController}}}
	p.Spec.NodeName = node
	p.Spec.Containers = []corev1.Container{{Name: "app", Image: "registry.example/" + set + ":1"}}
	p.Status = corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &start, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: before(time.Hour)}},
		ContainerStatuses: []corev1.ContainerStatus{{Name: "app", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: start}}}}}
	if edit != nil {
		edit(&p)
	}
	return p
}

func unready(p *corev1.Pod, since time.Duration) {
	p.Status.Conditions[0].Status = corev1.ConditionFalse
	p.Status.Conditions[0].LastTransitionTime = before(since)
	p.Status.ContainerStatuses[0].Ready = false
}

func crashes(p *corev1.Pod) {
	unready(p, time.Minute) // it changes with each crash
	p.Status.ContainerStatuses[0].RestartCount = 60
	p.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff", Message: "back-off 5m0s restarting failed container=app pod=" + p.Name}}
	p.Status.ContainerStatuses[0].LastTerminationState = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Reason: "Error", StartedAt: before(2 * time.Minute), FinishedAt: before(time.Minute)}}
}

func TestScanRows(t *testing.T) {
	killed := func(ago time.Duration) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			p.Spec.Containers[0].Resources.Limits = bundletest.Amounts("memory", "128Mi")
			p.Status.ContainerStatuses[0].RestartCount = 1
			p.Status.ContainerStatuses[0].LastTerminationState = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "OOMKilled", StartedAt: before(ago + time.Hour), FinishedAt: before(ago)}}
		}
	}
	evicted := func(ago time.Duration) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			start := before(ago)
			p.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: "The node was low on resource: memory.", StartTime: &start,
				Conditions: []corev1.PodCondition{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "TerminationByKubelet", LastTransitionTime: start}}}
		}
	}
	silent := func(p *corev1.Pod) { unready(p, time.Hour) }
	for name, c := range map[string]struct {
		pods []corev1.Pod
		want []string // rows with the pods that they hurt
	}{
		"all is well":                             {[]corev1.Pod{podOf("web", 0, "n1", nil), podOf("web", 1, "n2", nil)}, []string{"node-not-ready Node/dead 0"}},
		"a crash loop, each crash a minute":       {[]corev1.Pod{podOf("web", 0, "n1", crashes), podOf("web", 1, "n2", crashes)}, []string{"crash-loop-backoff StatefulSet/web 2", "node-not-ready Node/dead 0"}},
		"listed twice":                            {[]corev1.Pod{podOf("web", 0, "n1", crashes), podOf("web", 0, "n1", crashes)}, []string{"crash-loop-backoff StatefulSet/web 1", "node-not-ready Node/dead 0"}},
		"a kill of today and one of May":          {[]corev1.Pod{podOf("web", 0, "n1", killed(time.Hour)), podOf("api", 0, "n1", killed(1500*time.Hour))}, []string{"container-memory-limit-oom StatefulSet/web 1", "node-not-ready Node/dead 0", "container-memory-limit-oom StatefulSet/api 1"}},
		"what an eviction left":                   {[]corev1.Pod{podOf("web", 0, "n1", evicted(200*time.Hour)), podOf("web", 1, "n1", nil)}, []string{"node-not-ready Node/dead 0", "evicted-node-pressure StatefulSet/web 1"}},
		"all pods of a dead node":                 {[]corev1.Pod{podOf("web", 0, "dead", silent), podOf("api", 0, "dead", silent), podOf("db", 0, "dead", silent)}, []string{"node-not-ready Node/dead 3"}},
		"on a dead node, and on one that is well": {[]corev1.Pod{podOf("web", 0, "dead", silent), podOf("web", 1, "n1", silent)}, []string{"node-not-ready Node/dead 1", "evidence-missing StatefulSet/web 1"}},
		"deleted two hours ago": {[]corev1.Pod{podOf("web", 0, "n1", func(p *corev1.Pod) {
			at := before(2 * time.Hour)
			grace := int64(30)
			p.DeletionTimestamp = &at
			p.DeletionGracePeriodSeconds = &grace
		})}, []string{"node-not-ready Node/dead 0", "pod-not-gone StatefulSet/web 1"}},
	} {
		r, err := Scan(clusterOf(t, c.pods...), Scope{Pods: &workload.Selection{}, Nodes: true, OwnerLabel: "team"}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for i, row := range r.Scan.Rows {
			got = append(got, fmt.Sprintf("%s %s/%s %d", row.Code, row.Subject.Kind, row.Subject.Name, row.Pods))
			if row.Over != (row.Severity == report.Info) || row.Severity != r.Findings[i].Severity || row.Fix == "" || row.Answer.Headline == "" {
				t.Errorf("%s: %+v", name, row)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, not %q", name, got, c.want)
		}
	}
}

// A cause that several owners share is a row of each, and the counts follow a filter.
func TestScanFilter(t *testing.T) {
	silent := func(p *corev1.Pod) { unready(p, time.Hour) }
	s := clusterOf(t, podOf("web", 0, "dead", silent), podOf("api", 0, "dead", silent), podOf("db", 0, "n1", crashes))
	for _, c := range []struct {
		filter scan.Filter
		rows   int
		hurt   int
	}{
		{scan.Filter{}, 2, 3},
		{scan.Filter{Owner: "web"}, 1, 2},
		{scan.Filter{Owner: "api"}, 1, 2},
		{scan.Filter{Owner: "nobody"}, 0, 0},
		{scan.Filter{Names: []scan.Name{{Name: "db"}}}, 1, 1},
		{scan.Filter{Names: []scan.Name{{Kind: "Deployment", Name: "db"}}}, 0, 0},
		{scan.Filter{Codes: []report.Code{report.NodeNotReady}}, 1, 2},
		{scan.Filter{Severity: report.Critical}, 1, 2},
	} {
		r, err := Scan(s, Scope{Pods: &workload.Selection{}, Nodes: true, OwnerLabel: "team"}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		scan.Keep(&r, c.filter)
		if len(r.Scan.Rows) != c.rows || len(r.Findings) != c.rows || r.Scan.Pods.Hurt != c.hurt || (r.Answer == nil) != (c.rows == 0) {
			t.Errorf("%+v: %d rows, %d findings, %d hurt", c.filter, len(r.Scan.Rows), len(r.Findings), r.Scan.Pods.Hurt)
		}
	}
}

// A bundle comes from strangers: a census that makes no sense is left out, and the pods that are there are counted.
func TestScanOfOddCensus(t *testing.T) {
	for _, census := range []string{`{"looks":[null]}`, `{"looks":{}}`, `[]`, `{"pods":-5,"looks":[{"pods":-1,"judged":["web-0","gone"],"of":{"namespace":"shop"}}]}`, `{"of":"x","looks":[{}]}`} {
		b := &bundletest.Bundle{T: t, Pods: []corev1.Pod{podOf("web", 0, "n1", crashes)}, Files: map[string]string{
			"bundle.json": `{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`, workload.CensusFile: census}}
		if _, err := Scan(b.Open(), Scope{Pods: &workload.Selection{}, Nodes: true}, Options{}); err != nil {
			t.Errorf("%s: %v", census, err)
		}
	}
}
