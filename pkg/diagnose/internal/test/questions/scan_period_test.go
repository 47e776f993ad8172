package questions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/incidents"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/test/past"
)

var monday = time.Date(2026, 12, 14, 9, 0, 0, 0, time.UTC)

func beforeMonday(hours float64) time.Time {
	return monday.Add(-time.Duration(hours * float64(time.Hour)))
}

// killedPod returns a pod of Deployment web that was killed at its limit at so many hours ago, and is gone an hour after the last.
func killedPod(name string, limitMiB float64, kills ...float64) past.Pod {
	container := past.Container{Name: "app", MemoryLimit: limitMiB * (1 << 20)}
	start := beforeMonday(kills[0] + 1)
	pod := past.Pod{Namespace: "shop", Name: name, UID: name, Node: "n1", Began: start, Gone: beforeMonday(kills[len(kills)-1] - 1)}
	for _, kill := range kills {
		container.Lives = append(container.Lives, past.Life{Start: start, End: beforeMonday(kill), Reason: prometheus.OOMKilled, ExitCode: 137, Anon: past.Held(container.MemoryLimit)})
		start = beforeMonday(kill).Add(time.Minute)
	}
	container.Lives = append(container.Lives, past.Life{Start: start, Anon: past.Held(100 << 20)})
	pod.Containers = []past.Container{container}
	return pod
}

// periodScene is Deployment web, with a limit of 1Gi and one healthy pod, and its earlier pods.
type periodScene struct {
	earlier              []past.Pod
	isGone, isRolledBack bool
}

func (scene periodScene) objects() (pods []corev1.Pod, sets []appsv1.ReplicaSet, deployments []appsv1.Deployment) {
	if scene.isGone {
		return []corev1.Pod{}, []appsv1.ReplicaSet{}, []appsv1.Deployment{}
	}
	labels := map[string]string{"pod-template-hash": "5d4f8b7c9"}
	limits := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")}
	template := corev1.PodTemplateSpec{Labels: labels, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Resources: corev1.ResourceRequirements{Limits: limits}}}}}
	ownedBy := func(kind, name string) []metav1.OwnerReference {
		return []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: name, Controller: new(true)}}
	}
	set := appsv1.ReplicaSet{Namespace: "shop", Name: "web-5d4f8b7c9", Labels: labels, CreationTimestamp: metav1.NewTime(beforeMonday(500)),
		OwnerReferences: ownedBy("Deployment", "web"), Spec: appsv1.ReplicaSetSpec{Template: template}}
	if scene.isRolledBack {
		set.Annotations = map[string]string{"deployment.kubernetes.io/revision-history": "1"}
	}
	pod := corev1.Pod{Namespace: "shop", Name: set.Name + "-bbbbb", GenerateName: set.Name + "-", UID: "present", Labels: labels, OwnerReferences: ownedBy("ReplicaSet", set.Name), Spec: template.Spec,
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}}
	return []corev1.Pod{pod}, []appsv1.ReplicaSet{set}, []appsv1.Deployment{{Namespace: "shop", Name: "web", Spec: appsv1.DeploymentSpec{Template: template}}}
}

func (scene periodScene) snapshot(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	window := prometheus.NewWindow(monday, 24*time.Hour)
	server := past.Server(past.World{Every: time.Minute, Pods: scene.earlier}.Scrape(window.From, monday))
	answers, err := history.Read(t.Context(), history.Server{Name: "a test", Get: server.Get},
		history.Ask{Window: window, Subjects: []prometheus.Subject{{Namespace: "shop", Pods: ".+"}}, Metrics: prometheus.Metrics()})
	builder := snapshot.NewBuilder()
	for name, data := range answers.Files {
		err = cmp.Or(err, builder.Add(prometheus.Folder+"/"+name, data))
	}
	record := incidents.Record{From: window.From, Until: monday}
	if scene.isGone {
		record.Gone = []workload.Subject{{Kind: "Deployment", Namespace: "shop", Name: "web"}}
	}
	list := func(kind string, items any) any {
		return map[string]any{"apiVersion": "v1", "kind": kind + "List", "items": items}
	}
	pods, sets, deployments := scene.objects()
	for path, content := range map[string]any{incidents.File: record, "cluster/pods.json": list("Pod", pods),
		"cluster/replicasets.json": list("ReplicaSet", sets), "cluster/deployments.json": list("Deployment", deployments)} {
		data, errEncoding := json.Marshal(content)
		err = cmp.Or(err, errEncoding, builder.Add(path, data))
	}
	s, errBuild := builder.Build(snapshot.Manifest{CapturedAt: monday})
	if err := cmp.Or(err, errBuild); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestScanOfAPeriodResolvesOnlyWhatWasFixed(t *testing.T) {
	const other = "web-7c9f8b5d4-"
	const same = "web-5d4f8b7c9-"
	for name, c := range map[string]struct {
		periodScene
		want string
	}{
		"nothing changed":               {periodScene{earlier: []past.Pod{killedPod(same+"ccccc", 1024, 20, 19), killedPod(same+"ddddd", 1024, 9)}}, "critical, 3 kills, with edits"},
		"the limit was raised":          {periodScene{earlier: []past.Pod{killedPod(other+"ccccc", 512, 20, 19)}}, "resolved info, 2 kills"},
		"it returned after a raise":     {periodScene{earlier: []past.Pod{killedPod(other+"ccccc", 512, 20, 19), killedPod(same+"ddddd", 1024, 9)}}, "critical, 3 kills, with edits"},
		"a rollout kept the limit":      {periodScene{earlier: []past.Pod{killedPod(other+"ccccc", 1024, 20)}}, "critical, 1 kills, with edits"},
		"the revision was rolled back":  {periodScene{earlier: []past.Pod{killedPod(other+"ccccc", 1024, 20)}, isRolledBack: true}, "resolved info, 1 kills"},
		"it returned after a rollback":  {periodScene{earlier: []past.Pod{killedPod(other+"ccccc", 1024, 20), killedPod(same+"ddddd", 1024, 9)}, isRolledBack: true}, "critical, 2 kills, with edits"},
		"the workload no longer exists": {periodScene{earlier: []past.Pod{killedPod(same+"ccccc", 1024, 20, 19)}, isGone: true}, "resolved info, 2 kills"},
	} {
		r, err := diagnose.Scan(c.snapshot(t), diagnose.Scope{Pods: &workload.Selection{}}, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, row := range r.Scan.Rows {
			text := fmt.Sprintf("%s, %d kills", row.Severity, cmp.Or(row.Episode, &report.Episode{}).Count)
			if row.Over {
				text = "resolved " + text
			}
			if row.Answer.Fix != nil && len(row.Answer.Fix.Edits) > 0 {
				text += ", with edits"
			}
			got = append(got, text)
		}
		if !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
