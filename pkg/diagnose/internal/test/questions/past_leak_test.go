package questions

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	truth "github.com/noderes/kubectl-noderes/test/past"
)

// explainKillWithHistory returns the report of a kill that the kernel log proves, after a run of 9 hours with this usage.
func explainKillWithHistory(t *testing.T, anon func(time.Duration) float64) report.Report {
	t.Helper()
	b := bundletest.OOMPod(t)
	now, _ := b.Open().Now()
	end := b.LastExit("app")
	end.StartedAt = metav1.NewTime(end.FinishedAt.Add(-9 * time.Hour))
	pod := b.Pod()
	pod.CreationTimestamp = end.StartedAt
	life := truth.Life{Start: end.StartedAt.Time, End: end.FinishedAt.Time, Reason: "OOMKilled", ExitCode: 137, Anon: anon}
	world := truth.World{Every: time.Minute, Pods: []truth.Pod{{Namespace: pod.Namespace, Name: pod.Name, UID: string(pod.UID), Node: b.Node,
		Began: life.Start, Containers: []truth.Container{{Name: "app", MemoryLimit: 128 * mebi, Lives: []truth.Life{life}}}}}}
	ask := history.Ask{Metrics: prometheus.Metrics(), Window: prometheus.NewWindow(now, 12*time.Hour)}
	ask.Pods = []prometheus.PresentPod{{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID}}
	ask.Subjects = []prometheus.Subject{{Namespace: pod.Namespace, Pods: prometheus.Named(pod.Name)}}
	answers, err := history.Read(t.Context(), history.Server{Name: "a test", Get: truth.Server(world.Scrape(ask.From, now)).Get}, ask)
	if err != nil {
		t.Fatal(err)
	}
	for file, data := range answers.Files {
		b.Files[prometheus.Folder+"/"+file] = string(data)
	}
	r, err := diagnose.Pod(b.Open(), pod.Namespace, pod.Name, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, fault := range bundletest.GrammarFaults(r) {
		t.Error(fault)
	}
	return r
}

func TestLeakInTheHistoryDecidesAnOpenCause(t *testing.T) {
	leak := explainKillWithHistory(t, func(age time.Duration) float64 { return (20 + 12*age.Hours()) * mebi }).Answer
	if leak.Confidence != report.Proven || leak.CauseConfidence != report.Likely || leak.Reason != diagnosis.UnboundedGrowth {
		t.Errorf("a leak gives the kill %s and the cause %q, %s", leak.Confidence, leak.Reason, leak.CauseConfidence)
	}
	if leak.Action != report.ActionNext || len(leak.Fix.Instead) != 1 {
		t.Errorf("a leak gives %s, %+v, want Next and the raise as its alternative", leak.Action, leak.Fix)
	}

	level := explainKillWithHistory(t, truth.Held(120*mebi)).Answer
	if level.Confidence != report.Proven || level.Reason == diagnosis.UnboundedGrowth || level.Action != report.ActionFix {
		t.Errorf("level usage gives the kill %s, the cause %q and %s", level.Confidence, level.Reason, level.Action)
	}
}
