// Package worlds has the plugin tell the past of pods whose fate is known, and makes such pods at random.
package worlds

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/past"
)

// Explain is the report of the last pod of a world, of which only its object, its status and the stored past are known.
func Explain(ctx context.Context, world past.World, since time.Duration, until, now time.Time) (report.Report, error) {
	of := world.Pods[len(world.Pods)-1]
	s, err := Snapshot(ctx, world, prometheus.Named(of.Name), since, until, now)
	if err != nil {
		return report.Report{}, err
	}
	return diagnose.Pod(s, of.Namespace, of.Name, diagnose.Options{History: diagnose.ReadHistory(s, since, until)})
}

// Snapshot has the stored past of the pods whose names match, in the namespace of the last one, and the objects of those that are not gone.
func Snapshot(ctx context.Context, world past.World, names string, since time.Duration, until, now time.Time) (*snapshot.Snapshot, error) {
	last := world.Pods[len(world.Pods)-1]
	ask := history.Ask{Metrics: prometheus.Metrics(), Window: prometheus.NewWindow(until, since)}
	ask.Pods = []prometheus.PresentPod{{Namespace: last.Namespace, Name: last.Name, UID: types.UID(last.UID)}}
	ask.Subjects = []prometheus.Subject{{Namespace: last.Namespace, Pods: names}}
	list := corev1.PodList{APIVersion: "v1", Kind: "PodList"}
	for _, pod := range world.Pods {
		if pod.Gone.IsZero() {
			list.Items = append(list.Items, object(pod))
		}
	}
	server := past.Server(world.Scrape(ask.From.Add(-time.Hour), until))
	b := snapshot.NewBuilder()
	answers, err := history.Read(ctx, history.Server{Name: "a test", Get: server.Get}, ask)
	if err != nil {
		b.Gap(snapshot.Gap{Path: prometheus.Folder, Reason: snapshot.ReasonUnreadable, Detail: err.Error()})
	}
	for file, data := range answers.Files {
		if err := b.Add(prometheus.Folder+"/"+file, data); err != nil {
			return nil, err
		}
	}
	data, err := json.Marshal(list)
	if err != nil {
		return nil, err
	}
	if len(list.Items) > 0 {
		if err := b.Add("cluster/pods.json", data); err != nil {
			return nil, err
		}
	}
	return b.Build(snapshot.Manifest{CapturedAt: now})
}

// object is a pod as the API server has it, without a trace of how its containers ended.
func object(of past.Pod) corev1.Pod {
	pod := corev1.Pod{
		Namespace: of.Namespace, Name: of.Name, UID: types.UID(of.UID),
		Spec:   corev1.PodSpec{NodeName: of.Node},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
	if parts := strings.Split(of.Name, "-"); len(parts) == 3 { // of a Deployment
		pod.GenerateName = parts[0] + "-" + parts[1] + "-"
		pod.Labels = map[string]string{"pod-template-hash": parts[1]}
	}
	for _, c := range of.Containers {
		container := corev1.Container{Name: c.Name, Resources: corev1.ResourceRequirements{Limits: corev1.ResourceList{}}}
		if c.MemoryLimit > 0 {
			container.Resources.Limits[corev1.ResourceMemory] = *resource.NewQuantity(int64(c.MemoryLimit), resource.BinarySI)
		}
		if c.CPULimit > 0 {
			container.Resources.Limits[corev1.ResourceCPU] = *resource.NewMilliQuantity(int64(c.CPULimit*1000), resource.DecimalSI)
		}
		pod.Spec.Containers = append(pod.Spec.Containers, container)
		last := c.Lives[len(c.Lives)-1]
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{
			Name: c.Name, RestartCount: int32(len(c.Lives) - 1), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(last.Start)}},
		})
	}
	return pod
}
