package usage

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func targetOf(kind, name string) Target {
	targets := Targets{}
	targets.Add(workload.Subject{Kind: kind, Namespace: "shop", Name: name}, &corev1.PodSpec{Containers: []corev1.Container{{Name: "app"}}}, "")
	return targets.Sorted()[0]
}

func TestStemsSeparateWorkloads(t *testing.T) {
	long := strings.Repeat("a", 52)
	longer := strings.Repeat("e", 60)
	pods := map[[2]string][]string{
		{"Deployment", "web"}:     {"web-5d4f8b7c9-x2x2x", "web-6877566954-bbbbb", "web-59b8cd4-22222"},
		{"Deployment", "web-api"}: {"web-api-5d4f8b7c9-x2x2x"},
		{"StatefulSet", "web"}:    {"web-0", "web-12"},
		{"DaemonSet", "web"}:      {"web-x2x2x", "web-24567"},
		{"DaemonSet", "web-dns"}:  {"web-dns-x2x2x"},
		{"CronJob", "web"}:        {"web-29963520-x2x2x", "web-30000000-3-x2x2x"},
		{"Deployment", long}:      {long + "-5d4f8x2x2x"},
		{"CronJob", long[1:]}:     {long[1:] + "-299635x2x2x"},
		{"Deployment", longer}:    {longer[:58] + "x2x2x"},
	}
	for owner := range pods {
		stems := targetOf(owner[0], owner[1]).stems
		for other, names := range pods {
			for _, name := range names {
				stem := stemOf(name)
				if slices.Contains(stems, stem) != (other == owner) || !strings.HasPrefix(name, prefixOf(stem)) {
					t.Errorf("pod %s of %v has the stem %q, and %v has %q", name, other, stem, owner, stems)
				}
			}
		}
	}
}

func TestWorkloadsWithTheSamePodNamesAreAmbiguous(t *testing.T) {
	prefix := strings.Repeat("a", 58)
	targets := []Target{targetOf("Deployment", prefix+"-one"), targetOf("Deployment", prefix+"-two"), targetOf("Deployment", "web")}
	all := NewBuilder("", NewWindow(time.Now(), time.Hour), targets).History().Workloads
	if !all[0].Ambiguous || !all[1].Ambiguous || all[2].Ambiguous {
		t.Errorf("%+v", all)
	}
}

func TestReadNarrowsAndValidates(t *testing.T) {
	until := time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)
	stored := History{From: until.Add(-4 * time.Hour), Until: until, StepSeconds: 3600,
		Workloads: []Workload{{Containers: []Container{{MilliCPUP99: new(int32(800)), MilliCPU: Steps{900, 200, NoData, 100}}}}}}
	read := func(since time.Duration, until time.Time) (*History, error) {
		return Read(func(string) ([]byte, error) { return json.Marshal(stored) }, since, until, nil)
	}
	for _, c := range []struct {
		since time.Duration
		until time.Time
		want  int32
	}{{0, time.Time{}, 800}, {24 * time.Hour, until, 800}, {time.Hour, until, 100}, {2 * time.Hour, until.Add(-time.Hour), 200}} {
		if h, err := read(c.since, c.until); err != nil || *h.Workloads[0].Containers[0].MilliCPUP99 != c.want {
			t.Errorf("%+v: %v, %+v", c, err, h)
		}
	}
	if _, err := read(time.Hour, until.Add(-9*time.Hour)); err == nil {
		t.Error("a range before the data is accepted")
	}
	for _, step := range []int{0, -1, 1800, 1 << 62} {
		stored.StepSeconds = step
		if _, err := read(0, time.Time{}); err == nil {
			t.Errorf("a step of %d s is accepted", step)
		}
	}
}
