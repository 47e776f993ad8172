package incidents

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

var (
	window = prometheus.NewWindow(time.Date(2026, 12, 14, 9, 0, 0, 0, time.UTC), 72*time.Hour)
	source = Source{Kubelet: prometheus.UsualLabels, State: prometheus.UsualLabels, Memory: prometheus.Anon}
)

// replica returns a running pod of a Deployment, with a memory limit of 1Gi.
func replica(namespace, deployment, suffix string) *corev1.Pod {
	set := deployment + "-5d4f8b7c9"
	limits := corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")}
	return &corev1.Pod{Namespace: namespace, Name: set + "-" + suffix, Labels: map[string]string{"pod-template-hash": "5d4f8b7c9"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: set, Controller: new(true)}},
		Spec:            corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Resources: corev1.ResourceRequirements{Limits: limits}}}},
		Status:          corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &metav1.Time{Time: window.From}}}
}

// addSeries adds the result for one container. value gets the hours since the start of the period.
func addSeries(s *Signs, m measure, namespace, pod string, value func(hours float64) float64) {
	q := Query{measure: m, window: window}
	steps := q.Request(source).Window
	series := prometheus.Series{Labels: map[string]string{"namespace": namespace, "pod": pod, "container": "app"}}
	for at := steps.From.Add(steps.Step); !at.After(steps.Until); at = at.Add(steps.Step) {
		series.Points = append(series.Points, prometheus.Point{Millis: at.UnixMilli(), Value: value(at.Sub(window.From).Hours())})
	}
	s.Add(q, []prometheus.Series{series})
}

func one(float64) float64 { return 1 }

func TestSuspects(t *testing.T) {
	leaking := replica("shop", "leaking", "bbbbb")
	flat := replica("shop", "flat", "bbbbb")
	s := NewSigns(source, window, []*corev1.Pod{leaking, flat, replica("shop", "web", "bbbbb")}, false)
	addSeries(s, throttling, "shop", "web-7c9f8b5d4-ccccc", one)
	addSeries(s, memory, "shop", leaking.Name, func(hours float64) float64 { return 200 + 5*hours })
	addSeries(s, memory, "shop", flat.Name, func(float64) float64 { return 1000 })
	addSeries(s, restarts, "data", "report-29952000-bbbbb", one)
	addSeries(s, restarts, "data", "report-29952060-3-ccccc", one)
	addSeries(s, evictions, "data", "db-0", one)
	addSeries(s, recentSamples, "shop", leaking.Name, one)
	addSeries(s, recentSamples, "shop", flat.Name, one)
	var got []string
	for _, suspect := range s.Suspects() {
		got = append(got, fmt.Sprint(suspect.Kind, " ", suspect.Name, " ", len(suspect.Present)))
	}
	if want := []string{"CronJob report 0", "Deployment leaking 1", "StatefulSet db 0", "Deployment web 1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := s.Record().Unconfirmed; !slices.Equal(got, []workload.Subject{{Kind: "Deployment", Namespace: "shop", Name: "web"}}) {
		t.Errorf("unconfirmed: %v", got)
	}
}

func TestSubjectsHaveNoHealthyNamesake(t *testing.T) {
	var present []*corev1.Pod
	for _, namespace := range []string{"a", "b", "c"} {
		present = append(present, replica(namespace, "api", "bbbbb"), replica(namespace, "only-"+namespace, "bbbbb"))
	}
	s := NewSigns(source, window, present, false)
	killed := []*corev1.Pod{present[0], present[3], present[5]}
	for _, pod := range killed {
		addSeries(s, restarts, pod.Namespace, pod.Name, one)
	}
	subjects := s.Subjects(s.Suspects())
	isRead := prometheus.AnyOf(subjects)
	for _, pod := range present {
		if got := isRead(types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}); got != slices.Contains(killed, pod) {
			t.Errorf("%s/%s is read: %t", pod.Namespace, pod.Name, got)
		}
	}
	if len(subjects) != 2 {
		t.Errorf("got %d subjects, want 2: %+v", len(subjects), subjects)
	}
}

func TestLargeWorkloadIsReadInPart(t *testing.T) {
	var present []*corev1.Pod
	for i := range 2 * maxPods {
		present = append(present, replica("shop", "web", fmt.Sprint("bb", 200+i)))
	}
	s := NewSigns(source, window, present, false)
	addSeries(s, restarts, "shop", present[70].Name, one)
	if read := s.Suspects()[0].Present; len(read) != 2 || !slices.Contains(read, present[70]) {
		t.Errorf("%d pods are read, want the killed one and the newest", len(read))
	}
}

func TestRecordBeginsWithTheData(t *testing.T) {
	s := NewSigns(source, window, nil, false)
	begin := window.Until.Add(-6 * time.Hour)
	q := Query{measure: memory, window: window}
	s.Add(q, []prometheus.Series{{Labels: map[string]string{"namespace": "shop", "pod": "web"}, Points: []prometheus.Point{{Millis: begin.Add(q.memoryWindow().Step).UnixMilli(), Value: 1}}}})
	if got := s.Record().From; !got.Equal(begin) {
		t.Errorf("the period begins at %s, want %s", got, begin)
	}
}
