package questions

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/promtext"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	truth "github.com/noderes/kubectl-noderes/test/past"
)

// storedOf are the counters of a recorded kubelet as they would have been scraped for a night, and what kube-state-metrics tells of the pods'
// status: of their restarts the last three fall into it.
func storedOf(t *testing.T, s *snapshot.Snapshot, node string, from, until time.Time) truth.Server {
	t.Helper()
	var names []string
	for _, m := range prometheus.Metrics() {
		names = append(names, m.Name)
	}
	file, err := os.Open(testdata + "cadvisor/" + node + ".txt.gz") // which the demo leaves out
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(unzipped)
	if err != nil {
		t.Fatal(err)
	}
	samples, err := promtext.Read(string(data), names...)
	if err != nil {
		t.Fatal(err)
	}
	var out truth.Server
	add := func(labels map[string]string, value func(hours float64) float64) {
		series := truth.Series{Labels: labels}
		for at := from; !at.After(until); at = at.Add(time.Minute) {
			series.Samples = append(series.Samples, truth.Sample{At: at, Value: value(at.Sub(from).Hours())})
		}
		out = append(out, series)
	}
	for _, sample := range samples {
		sample.Labels["__name__"] = sample.Name
		add(sample.Labels, func(float64) float64 { return sample.Value })
	}
	pods, err := s.Pods()
	if err != nil {
		t.Fatal(err)
	}
	for i := range pods {
		for _, list := range []struct {
			kind     string
			statuses []corev1.ContainerStatus
		}{{"kube_pod_container_", pods[i].Status.ContainerStatuses}, {"kube_pod_init_container_", pods[i].Status.InitContainerStatuses}} {
			for _, status := range list.statuses {
				of := func(name string, more ...string) map[string]string {
					labels := map[string]string{"__name__": list.kind + name, "namespace": pods[i].Namespace, "pod": pods[i].Name, "container": status.Name, "uid": string(pods[i].UID)}
					for j := 0; j+1 < len(more); j += 2 {
						labels[more[j]] = more[j+1]
					}
					return labels
				}
				restarts := float64(status.RestartCount)
				add(of("status_restarts_total"), func(hours float64) float64 {
					return max(0, restarts-3+float64(min(3, int(hours/2))))
				})
				if end := status.LastTerminationState.Terminated; end != nil {
					add(of("status_last_terminated_reason", "reason", end.Reason), func(float64) float64 { return 1 })
					add(of("status_last_terminated_exitcode"), func(float64) float64 { return float64(end.ExitCode) })
				}
			}
		}
	}
	return out
}

// On a recorded node it is known who was killed for want of memory. Of the five the runtime names three. The exit code of an init
// container is not stored: of that one, oom-init, the restarts are told, and that its memory stood at its limit.
func TestPastOfRecordedNode(t *testing.T) {
	for recording, want := range map[string][]string{
		"smt2": {"oom", "oom-group", "oom-pod", "oom-tmpfs"},
	} {
		s, err := demo.Open(recording)
		if err != nil {
			t.Fatal(err)
		}
		until := s.Manifest().CapturedAt
		ask := history.Ask{Metrics: prometheus.Metrics(), Window: prometheus.NewWindow(until, 12*time.Hour), Subjects: []prometheus.Subject{{Namespace: "shop", Pods: ".+"}}}
		answers, err := history.Read(t.Context(), history.Server{Name: "a test", Get: storedOf(t, s, recording, ask.From, until).Get}, ask)
		if err != nil {
			t.Fatal(err)
		}
		pods, err := s.Pods()
		if err != nil {
			t.Fatal(err)
		}
		b := snapshot.NewBuilder()
		var plain []corev1.Pod
		for _, p := range pods { // as if their traces were gone
			p.Status = corev1.PodStatus{Phase: corev1.PodRunning}
			plain = append(plain, p)
		}
		list, _ := json.Marshal(corev1.PodList{APIVersion: "v1", Kind: "PodList", Items: plain})
		if err := b.Add("cluster/pods.json", list); err != nil {
			t.Fatal(err)
		}
		for file, data := range answers.Files {
			if err := b.Add(prometheus.Folder+"/"+file, data); err != nil {
				t.Fatal(err)
			}
		}
		bare, err := b.Build(snapshot.Manifest{CapturedAt: until})
		if err != nil {
			t.Fatal(err)
		}
		var killed []string
		read := diagnose.ReadHistory(bare, 0, time.Time{})
		for _, p := range pods {
			if p.Namespace != "shop" {
				continue
			}
			r, err := diagnose.Pod(bare, p.Namespace, p.Name, diagnose.Options{History: read})
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range r.Findings {
				if f.Severity != report.Info {
					t.Logf("%s/%s: %s (%s) %s", recording, p.Name, f.Code, f.Confidence, f.Headline)
				}
				if p.Name == "oom-init" && f.Code == report.ContainerRestarted && !strings.Contains(fmt.Sprint(f.Figures), "at the limit of 64Mi") {
					t.Errorf("%s does not say that its memory was full: %+v", p.Name, f.Figures)
				}
				if slices.Contains([]report.Code{report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.ContainerStartOOM, report.OOMCauseUnproven}, f.Code) && !slices.Contains(killed, p.Name) {
					killed = append(killed, p.Name)
				}
			}
		}
		slices.Sort(killed)
		if fmt.Sprint(killed) != fmt.Sprint(want) {
			t.Errorf("%s: killed %v, not %v", recording, killed, want)
		}
	}
}
