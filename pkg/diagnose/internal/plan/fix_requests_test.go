package plan

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	usagehistory "github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// idle has three replicas that request 3 CPUs each, and use what is given and 1Gi.
func idle(disruption string, used ...string) *cluster {
	c := newCluster(disruption, 3).pods("StatefulSet", "a", "3", false, 0, 1, 2).statefulSet("a", "3")
	for i, cpu := range used {
		c.uses("a", i, cpu)
	}
	return c
}

func (c *cluster) uses(name string, node int, cpu string) *cluster {
	return c.add(kubeletstats.PodMetrics, `{"metadata":{"namespace":"ns","name":"%s-%d"},"containers":[{"name":"c","usage":{"cpu":%q,"memory":"1Gi"}}]}`, name, node, cpu)
}

func (c *cluster) hpa(spec string) *cluster {
	return c.add("horizontalpodautoscalers", `{"apiVersion":"autoscaling/v2","kind":"HorizontalPodAutoscaler","metadata":{"namespace":"ns","name":"h"},
		"spec":{"scaleTargetRef":{"kind":"StatefulSet","name":"a"},%s}}`, spec)
}

func target(resource string, percent int) string {
	return fmt.Sprintf(`{"type":"Resource","resource":{"name":%q,"target":{"averageUtilization":%d}}}`, resource, percent)
}

// withMemory has the replicas request 6Gi too.
func (c *cluster) withMemory() *cluster {
	return c.edit("pods", `"cpu":"3"`, `"cpu":"3","memory":"6Gi"`).edit("statefulsets", `"cpu":"3"`, `"cpu":"3","memory":"6Gi"`)
}

// history gives each StatefulSet these peaks in the last days of two weeks.
func (c *cluster) history(days int, milliCPU, mebibytes int32, unread string) *cluster {
	record := usagehistory.History{From: now.Add(-14 * 24 * time.Hour), Until: now, StepSeconds: 24 * 3600}
	steps := func(value int32) usagehistory.Steps {
		return append(slices.Repeat(usagehistory.Steps{usagehistory.NoData}, 14-days), slices.Repeat(usagehistory.Steps{value}, days)...)
	}
	for _, name := range []string{"a", "b"} {
		record.Workloads = append(record.Workloads, usagehistory.Workload{Kind: "StatefulSet", Namespace: "ns", Name: name, Unread: unread,
			Containers: []usagehistory.Container{{Name: "c", MilliCPUP99: &milliCPU, MilliCPU: steps(milliCPU), MemoryMiB: steps(mebibytes)}}})
	}
	data, _ := json.Marshal(record)
	c.files = map[string]string{usagehistory.File: string(data)}
	return c
}

// lowersAsSized checks that a plan's only step has exactly the sizes of StatefulSet a.
func lowersAsSized(t *testing.T, c *scaledown.Cluster, plan *report.Plan) {
	t.Helper()
	want := sizes.For(c.Snap, 0, time.Time{}).Offer(sizes.Question{}).Of(change.Object{Kind: "StatefulSet", Namespace: "ns", Name: "a"}).Containers[0]
	if flag := fmt.Sprintf("--requests=cpu=%s,memory=%s", want.CPU.To, want.Memory.To); plan.Usage == "" || !strings.HasSuffix(plan.Steps[0].Command, flag) {
		t.Errorf("usage %q, steps %+v, want %s", plan.Usage, plan.Steps, flag)
	}
}

func TestLowerRequests(t *testing.T) {
	quiet := func(disruption string) *cluster { return idle(disruption, "100m", "100m", "1m").withMemory() }
	low := func() *cluster { return idle(open, "100m", "100m", "1m").history(14, 700, 1024, "") }
	hpa := func(metrics string) *cluster {
		return low().hpa(`"minReplicas":3,"maxReplicas":9,"metrics":[` + metrics + `]`)
	}
	atLeast := func(cpu string) *cluster {
		return low().add("limitranges", `{"apiVersion":"v1","kind":"LimitRange","metadata":{"namespace":"ns","name":"r"},"spec":{"limits":[{"type":"Container","min":{"cpu":%q}}]}}`, cpu)
	}
	const (
		lowered = "3; LowerRequests [a] 1"
		kept    = "3"
	)
	for _, c := range []struct {
		name    string
		cluster *cluster
		want    string
		stays   report.Reason
		unsized bool
	}{
		{"two weeks", quiet(open).history(14, 700, 1024, ""), lowered, "", false},
		{"with the policy", quiet(`"consolidationPolicy":"WhenEmpty"`).history(14, 700, 1024, ""), "3; LowerRequests [p a] 1", "", false},
		{"without a sample", idle(open).withMemory().history(14, 700, 1024, ""), lowered, "", false},
		{"a missing request is set too", low(), lowered, "", false},
		{"one sample", quiet(open), kept, sizes.NeedsHistory, true},
		{"a weekend", quiet(open).history(2, 700, 1024, ""), kept, sizes.ShortHistory, true},
		{"a partial response", quiet(open).history(14, 700, 1024, "a store is down"), kept, sizes.IncompleteHistory, true},
		{"a quiet sample of a busy workload", idle(open, "0", "0", "0").history(14, 2700, 1024, ""), kept, sizes.InUse, false},
		{"a nightly peak of memory", quiet(open).history(14, 700, 5120, ""), kept, staysNoSaving, false},
		{"a request that equals the limit", low().edit("statefulsets", `"requests"`, `"limits":{"cpu":"3"},"requests"`), kept, sizes.RequestEqualsLimit, false},
		{"requests that admission changed", low().edit("statefulsets", `"cpu":"3"`, `"cpu":"2500m"`), kept, sizes.NotInTemplate, false},
		{"an operator's", low().edit("statefulsets", `"namespace"`, `"ownerReferences":[{"apiVersion":"db.example/v1","kind":"DB","controller":true}],"namespace"`), kept, sizes.OwnedByOperator, false},
		{"no rollout", low().edit("statefulsets", `"replicas"`, `"updateStrategy":{"type":"OnDelete"},"replicas"`), kept, sizes.NoRollout, false},
		{"a VPA", low().edit("pods", `"annotations":{`, `"annotations":{"vpaUpdates":"x"`), kept, sizes.SizedByVPA, false},
		{"an HPA keeps its replicas", hpa(target("cpu", 45)), "3; LowerRequests [a] 2", "", false},
		{"an HPA with a low target", hpa(target("cpu", 20)), kept, sizes.HPAWouldScale, false},
		{"an HPA on a value", hpa(`{"type":"Resource","resource":{"name":"cpu","target":{"averageValue":"2"}}}`), lowered, "", false},
		{"down to a LimitRange", atLeast("2"), "3; LowerRequests [a] 2", "", false},
		{"a LimitRange", atLeast("2600m"), kept, sizes.LimitRange, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			read := c.cluster.read(t)
			plan := mustMake(t, read, Options{})
			if got := spell(plan); got != c.want {
				t.Fatalf("got  %s\nwant %s", got, c.want)
			}
			if c.want != kept {
				lowersAsSized(t, read, plan)
			}
			if w := plan.Requests.Workloads[0]; w.Reason != c.stays || (w.Step == 1) != (c.want != kept) || (w.Summary == "") != (c.stays == "") {
				t.Errorf("%+v, want the reason %q", w, c.stays)
			}
			if _, unsized := unsizedAdvice(plan.Requests, read.Snap); unsized != c.unsized {
				t.Errorf("named as idle: %t", unsized)
			}
		})
	}
}

// requestCPU returns the edits that set the CPU request of StatefulSet a.
func requestCPU(cpu string) []change.Edit {
	return change.SetResources(change.Object{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "ns", Name: "a"},
		change.Resources{Container: "c", Own: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse(cpu)}}}).Edits()
}

func TestSavingIsWhatTheForecastFrees(t *testing.T) {
	const whenEmpty = `"consolidationPolicy":"WhenEmpty"`
	for name, test := range map[string]struct {
		disruption, cpu string
		unpriced        bool
		frees           int
		isKept          bool
	}{
		"nodes go":        {open, "750m", false, 2, false},
		"too little":      {open, "2400m", false, 0, false},
		"a blocker stays": {whenEmpty, "750m", false, 0, true},
		// Without prices, the replacement of a node is not simulated.
		"the last node is not blocked": {open, "750m", true, 2, false},
		"too little, without prices":   {open, "2400m", true, 0, false},
		"a blocker, without prices":    {whenEmpty, "750m", true, 0, true},
	} {
		c := idle(test.disruption)
		c.unpriced = test.unpriced
		got, _, _ := SavingOf(c.read(t), requestCPU(test.cpu))
		if got == nil || got.Now.Nodes != 3 || got.Saves.Nodes != test.frees || (got.KeptBy != nil) != test.isKept {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestNoSavingIsClaimedForPodsThatWereNotSimulated(t *testing.T) {
	const claims = `"resourceClaims":[{"name":"gpu","resourceClaimName":"gpu"}],"containers"`
	c := idle(open).edit("pods", `"containers"`, claims).edit("statefulsets", `"containers"`, claims)
	if got, _, _ := SavingOf(c.read(t), requestCPU("750m")); got != nil {
		t.Errorf("got %+v", got)
	}
}

// The restart of the single replica raises the risk of the one step.
func TestAllRequestsAreOneStep(t *testing.T) {
	c := newCluster(open, 5)
	c.pods("StatefulSet", "a", "3", false, 0, 1, 2).statefulSet("a", "3").pods("StatefulSet", "b", "3", false, 3).statefulSet("b", "3").pods("Job", "j", "3", false, 4)
	c.lists["statefulsets"][1] = strings.Replace(c.lists["statefulsets"][1], `"replicas":3`, `"replicas":1`, 1)
	plan := mustMake(t, c.uses("a", 0, "0").uses("a", 1, "0").uses("a", 2, "0").uses("b", 3, "100m").uses("j", 4, "1").history(14, 700, 1024, "").read(t), Options{})
	if got := spell(plan); got != "5; Downtime [a b] 2" || len(plan.Steps[0].Requests) != 4 || len(plan.Steps[0].Changes) != 1 {
		t.Fatalf("%s: %+v", got, plan.Steps)
	}
	if r := plan.Requests; r.Requested.CPUs != 15 || r.Used.CPUs != 3.8 || r.Used.MemoryBytes != 5<<30 || len(r.Workloads) != 3 || r.Workloads[2].Reason != sizes.UnsupportedKind {
		t.Errorf("%+v", r)
	}
}

func TestForbiddenUsageIsAGap(t *testing.T) {
	const file = "cluster/" + kubeletstats.PodMetrics + ".json"
	c := idle(open)
	c.gaps = []snapshot.Gap{{Path: file, Reason: snapshot.ReasonForbidden}}
	read := c.read(t)
	plan := mustMake(t, read, Options{Since: time.Hour})
	for _, wanted := range []string{file, usagehistory.File} {
		if spell(plan) != "3" || plan.Requests.Used != nil || !slices.ContainsFunc(read.Gaps.List(), func(g report.Gap) bool { return g.Wanted == wanted }) {
			t.Errorf("%s, gaps %v", spell(plan), read.Gaps.List())
		}
	}
}
