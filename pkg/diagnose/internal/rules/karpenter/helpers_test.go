package karpenter

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestSizes(t *testing.T) {
	var nodes []*disruption.Node
	for i := range 30 {
		for range 1 + i%3 {
			n := &corev1.Node{}
			n.Labels = map[string]string{corev1.LabelInstanceTypeStable: fmt.Sprintf("t%02d", i)}
			nodes = append(nodes, &disruption.Node{Node: n})
		}
	}
	got := sizesOf(nodes)
	if len(got) != mostSizes+1 || got[0] != (report.NodeSize{InstanceType: "t02", Nodes: 3}) || got[mostSizes] != (report.NodeSize{InstanceType: "of other types", Nodes: 60 - 10*3 - 2*2}) {
		t.Errorf("got %+v", got)
	}
}

func TestReadable(t *testing.T) {
	for _, c := range []struct {
		name   corev1.ResourceName
		amount int64
		want   string
	}{
		{"cpu", 34000, "34"}, {"cpu", 15710, "15710m"}, {"memory", 433 << 30 * 1000, "433Gi"}, {"memory", (124<<30 - 120<<20) * 1000, "123.88Gi"},
		{"memory", 512 << 20 * 1000, "512Mi"}, {"memory", 1000, "1"}, {"memory", 1500, "1.5"}, {"memory", (1<<50 + 1) * 1000, "1Pi"}, {"hugepages-2Mi", 4 << 20 * 1000, "4Mi"}, {"example.com/gpu", 2000, "2"},
	} {
		if got := scaledown.FormatMilliRounded(c.name, c.amount); got != c.want {
			t.Errorf("%s %d: got %s, want %s", c.name, c.amount, got, c.want)
		}
	}
}

func TestUnmet(t *testing.T) {
	const affinity = "unsatisfiable topology constraint for pod affinity, key=kubernetes.io/hostname (counts = map[], podDomains = x"
	for message, want := range map[string]string{
		"Not all pods would schedule, shop/p => " + affinity: "pod affinity on hostname",
		"Not all pods would schedule, shop/p => incompatible with nodepool \"a\", " + affinity + "; incompatible with nodepool \"b\", " + affinity: "pod affinity on hostname",
		"Not all pods would schedule, shop/p => " + affinity + "; all available instance types exceed limits for nodepool":                         "",
		"Not all pods would schedule, shop/p => " + affinity + "; no instance type has enough resources":                                           "",
		"Not all pods would schedule, shop/p => did not tolerate a=b:NoSchedule shop/q => " + affinity:                                             "",
		"Not all pods would schedule, shop/p => unsatisfiable topology constraint for topology spread, key=topology.kubernetes.io/zone":            "topology spread on topology.kubernetes.io/zone",
		"Not all pods would schedule, shop/p => exceeds":                                                                                           "",
	} {
		got, ok := unmetConstraint(message)
		if ok != (want != "") || (ok && got.String() != want) {
			t.Errorf("%s: %v, want %q", message, got, want)
		}
	}
}

func TestRepairedSchedule(t *testing.T) {
	for schedule, want := range map[string]string{
		"30 8 * * 1-7": "30 8 * * *", "0 0 * * 7": "0 0 * * 0", "0 0 * * 5-7": "0 0 * * 5-6,0", "0 0 * * 1,7": "0 0 * * 1,0", "0 30 8 * * 1": "30 8 * * 1",
		"0 0 * * sat-sun": "0 0 * * 6,0", "0 0 * * FRI-mon": "0 0 * * 5-6,0-1", "0 0 * * mon-fri": "",
		"0 25 * * *": "", "15 30 8 * * 1": "", "TZ=Asia/Seoul 0 0 * * *": "", "0 0 * * 1": "", "": "",
	} {
		if got, ok := repairedSchedule(schedule); ok != (want != "") || (ok && got != want) {
			t.Errorf("%q: %q, %v; want %q", schedule, got, ok, want)
		}
	}
}
