package scaledowntest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func minutes(n int) time.Duration { return time.Duration(n) * time.Minute }

// steady is NodePool a, a month old, with full nodes that are older than any event.
func steady(nodes int, edit ...func(*karpenter.NodePool)) *world {
	w := newWorld().pool("a", append(edit, func(p *karpenter.NodePool) {
		if p.CreationTimestamp.IsZero() {
			p.CreationTimestamp = metav1.NewTime(now.AddDate(0, -1, 0))
		}
	})...)
	for i := range nodes {
		name := fmt.Sprint("n", i)
		w.node("a", name, func(n *corev1.Node, c *karpenter.NodeClaim) {
			c.CreationTimestamp = metav1.NewTime(now.Add(-minutes(90)))
			c.Spec.ExpireAfter = w.Pools[0].Spec.Template.Spec.ExpireAfter
			n.Labels["eks-node-viewer/instance-price"] = "0.2"
		}).pod(name, "web-1-"+name, cpus("3"))
	}
	return w
}

// lived adds the events of a NodeClaim that is gone. Times are in minutes ago; a launch at 0 has no event left.
func (w *world) lived(launched int, replaces string, removed int, reason string) *world {
	name := fmt.Sprintf("a-%05d", len(w.Events))
	if launched > 0 {
		w.event("NodeClaim", name, "Initialized", "Status condition transitioned, Type: Initialized, Status: Unknown -> True, Reason: Initialized", minutes(launched))
	}
	if replaces != "" {
		w.event("NodeClaim", name, "DisruptionLaunching", "Launching NodeClaim: "+replaces, minutes(launched))
	}
	switch reason {
	case "":
		return w
	case "SpotInterrupted":
		return w.event("NodeClaim", name, reason, "Spot interruption warning was triggered", minutes(removed))
	case "Drained":
		return w.event("NodeClaim", name, reason, "Status condition transitioned, Type: Drained, Status: Unknown -> True, Reason: Drained", minutes(removed))
	}
	return w.event("NodeClaim", name, "DisruptionTerminating", "Disrupting NodeClaim: "+reason, minutes(removed))
}

// cycling launches a node every 10 minutes, and removes it 6 minutes later.
func (w *world) cycling(replaces, reason string) *world {
	for ago := 58; ago > 10; ago -= 10 {
		w.lived(ago, replaces, ago-6, reason)
	}
	return w
}

func expiring(after time.Duration) func(*karpenter.NodePool) {
	return func(p *karpenter.NodePool) {
		p.Spec.Template.Spec.ExpireAfter = karpenter.NillableDuration{Duration: after, Set: true, Text: after.String()}
	}
}

// counted adds a day of history in which the counters of pool a grow from 0, at a constant size.
func (w *world) counted(size, created int, reason string, disrupted int) *world {
	from := now.Add(-24 * time.Hour)
	var queries []string
	for i, s := range []struct {
		metric      string
		first, last int
	}{{"karpenter_nodeclaims_disrupted_total", 0, disrupted}, {"karpenter_nodeclaims_created_total", 0, created}, {"karpenter_nodepools_usage", size, size}} {
		queries = append(queries, fmt.Sprintf(`{"file":"%d.json","metric":%q}`, i, s.metric))
		w.files[fmt.Sprintf("%s/%d.json", prometheus.KarpenterFolder, i)] = fmt.Sprintf(`{"status":"success","data":{"resultType":"matrix","result":[
			{"metric":{"nodepool":"a","reason":%q},"values":[[%d,"%d"],[%d,"%d"]]}]}}`, reason, from.Unix(), s.first, now.Unix(), s.last)
	}
	w.files[prometheus.KarpenterIndexFile] = fmt.Sprintf(`{"from":%q,"until":%q,"queries":[%s]}`, from.Format(time.RFC3339), now.Format(time.RFC3339), strings.Join(queries, ","))
	return w
}

func (w *world) explainPool(t *testing.T) report.Report {
	t.Helper()
	r, err := diagnose.NodePool(w.open(t), "a", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	noteData(t, r.Findings, report.HighTurnover)
	return r
}

func TestTurnoverIsNotHigh(t *testing.T) {
	shrunk := steady(2)
	merged := steady(1)
	rolled := steady(5)
	grown := steady(2)
	reclaimed := steady(3)
	emptied := steady(2)
	for ago := 50; ago > 10; ago -= 5 {
		emptied.lived(0, "", ago, "Empty")
		shrunk.lived(0, "", ago, "Underutilized")
		merged.lived(0, "", ago, "Underutilized").lived(ago+1, "Underutilized", ago-5, "Underutilized")
		rolled.lived(0, "", ago, "Drifted").lived(ago+1, "Drifted", 0, "")
		grown.lived(ago, "", 0, "")
		reclaimed.lived(0, "", 30, "SpotInterrupted").lived(29, "", 0, "")
	}
	jobs := steady(2, expiring(2*time.Hour))
	for i := range jobs.Pods {
		jobs.Pods[i].OwnerReferences[0].APIVersion = "batch/v1"
		jobs.Pods[i].OwnerReferences[0].Kind = "Job"
	}
	for name, w := range map[string]*world{
		"quiet": steady(3), "shrinks once": shrunk, "merges nodes": merged, "one rollout": rolled, "grows": grown, "one wave of interruptions": reclaimed,
		"empty nodes without a launch":      emptied,
		"a few empty loops in a large pool": steady(40).cycling("", "Empty"),
		"history of empty nodes":            steady(2).counted(2, 30, "empty", 30),
		"a few loops in a large pool":       steady(40).cycling("", "Underutilized"),
		"a daily expiry":                    steady(2, expiring(24*time.Hour)),
		"only Jobs expire":                  jobs,
		"too young to expire twice":         steady(2, expiring(10*time.Hour), func(p *karpenter.NodePool) { p.CreationTimestamp = metav1.NewTime(now.Add(-15 * time.Hour)) }),
		"history of a daily cycle":          steady(2).counted(20, 30, "underutilized", 30),
		"history of a scale-down":           steady(2).counted(2, 1, "underutilized", 30),
		"history of failed launches":        steady(2).counted(2, 30, "registration_timeout", 30),
	} {
		t.Run(name, func(t *testing.T) {
			if found := codesOf(w.explainPool(t).Findings, report.HighTurnover); len(found) > 0 {
				t.Error(found[0].Summary)
			}
		})
	}
}

func TestTurnoverBrakes(t *testing.T) {
	budgets := func(schedule string, d time.Duration) func(*karpenter.NodePool) {
		return func(p *karpenter.NodePool) {
			p.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "0", Schedule: &schedule, Duration: &metav1.Duration{Duration: d}}}
		}
	}
	autoMode := func(p *karpenter.NodePool) {
		p.Spec.Template.Spec.NodeClassRef.Group = "eks.amazonaws.com"
		p.Spec.Template.Spec.TerminationGracePeriod = &metav1.Duration{Duration: 18 * 24 * time.Hour}
	}
	image := steady(2, func(p *karpenter.NodePool) {
		p.Spec.Template.Spec.NodeClassRef = karpenter.NodeClassRef{Group: "karpenter.k8s.aws", Kind: "EC2NodeClass", Name: "default"}
	}).cycling("Drifted", "Drifted")
	with(karpenter.ConditionDrifted, "True", "AMIDrift", "", time.Minute)(&image.Nodes[0], &image.Claims[0])
	image.files["cluster/ec2nodeclasses.karpenter.k8s.aws.json"] = `{"items":[{"apiVersion":"karpenter.k8s.aws/v1","kind":"EC2NodeClass","metadata":{"name":"default"},
		"spec":{"amiSelectorTerms":[{"alias":"al2023@latest"}]},"status":{"amis":[{"name":"amazon-eks-node-al2023-x86_64-standard-1.34-v20260701"}]}}]}`
	for _, c := range []struct {
		name   string
		world  *world
		reason report.Reason
		patch  string // part of the fix's patch; empty if it must have none
	}{
		{"consolidation", steady(2).cycling("", "Underutilized"), "Underutilized", `"consolidateAfter":"4h"`},
		{"consolidation that was slowed", steady(2, func(p *karpenter.NodePool) { p.Spec.Disruption.ConsolidationPolicy = karpenter.WhenEmpty }).cycling("", "Underutilized"), "Underutilized", ""},
		{"drift", steady(2).cycling("Drifted", "Drifted"), "Drifted", `"reasons":["Drifted"],"schedule":"0 6 * * *"`},
		{"drift with closed nights", steady(2, budgets("0 0 * * *", 6*time.Hour)).cycling("Drifted", "Drifted"), "Drifted", ""},
		{"drift within a window", steady(2, budgets("0 10 * * *", 20*time.Hour)).cycling("Drifted", "Drifted"), "Drifted", ""},
		{"image drift", image, "Drifted", "al2023@v20260701"},
		{"expiration", steady(2, expiring(10*time.Hour)), "Expired", `"expireAfter":"168h"`},
		{"expiration in EKS Auto Mode", steady(2, expiring(10*time.Hour), autoMode), "Expired", `"expireAfter":"72h"`},
		{"interruptions", steady(2).cycling("", "SpotInterrupted"), "Interrupted", ""},
		{"repair", steady(2).cycling("Unhealthy", "Unhealthy"), "Unhealthy", ""},
		{"deletions", steady(2).cycling("", "Drained"), "Deleted", ""},
		{"history", steady(2).counted(2, 30, "underutilized", 30), "Underutilized", `"consolidateAfter":"8h"`},
		{"history that hides the last hour", steady(2).cycling("", "SpotInterrupted").counted(20, 5, "spot_interrupted", 5), "Interrupted", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := c.world.explainPool(t)
			fix := r.Answer.Fix
			if r.Answer.Code != report.HighTurnover || r.Answer.Reason != c.reason || !r.Pool.Turnover.High || (len(fix.Edits) == 0) != (c.patch == "") {
				t.Fatalf("%+v, fix %+v", r.Answer, fix)
			}
			if c.patch != "" && (!strings.Contains(string(fix.Edits[0].Patch), c.patch) || fix.Check.Outcome != report.Clears || fix.Check.HourlyCost == nil || len(fix.Undo.Edits) == 0) {
				t.Errorf("%s, check %+v, undo %+v", fix.Edits[0].Patch, fix.Check, fix.Undo)
			}
			if wrong := bundletest.Malformed(r.Findings); len(wrong) > 0 {
				t.Error(wrong)
			}
		})
	}
}

func TestBrakeCost(t *testing.T) {
	// Four removals are followed by a launch 4 minutes later: a node of $0.20 an hour is absent for 16 of the loop's 52 minutes.
	if c := steady(2).cycling("", "Underutilized").explainPool(t).Answer.Fix.Check; *c.HourlyCost != 0.061538 {
		t.Errorf("absent nodes: %v", *c.HourlyCost)
	}
	w := steady(2).cycling("", "Underutilized")
	for i := range w.Pods {
		cpus("1")(&w.Pods[i])
	}
	for _, r := range codesOf(w.explainPool(t).Findings, report.HighTurnover)[0].Remedies {
		want := 0.2 // the fix keeps a node that can be removed now
		if strings.Contains(string(r.Edits[0].Patch), "consolidateAfter") {
			want = 0.061538 // a timer only delays that
		}
		if *r.Check.HourlyCost != want {
			t.Errorf("%s costs %v, want %v", r.Summary, *r.Check.HourlyCost, want)
		}
	}
}

func TestTurnoverWithholdsFixes(t *testing.T) {
	for _, churns := range []bool{false, true} {
		w := steady(3, func(p *karpenter.NodePool) {
			p.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: "0", Reasons: []karpenter.Reason{karpenter.Underutilized}}}
		})
		for i := range w.Pods {
			cpus("1")(&w.Pods[i])
		}
		if churns {
			w.cycling("Drifted", "Drifted")
		}
		s := w.open(t)
		budgets, _ := diagnose.Budgets(s, "a", diagnose.Options{})
		scan, _ := diagnose.Scan(s, diagnose.Scope{Nodes: true}, diagnose.Options{})
		for _, r := range []report.Report{w.explainPool(t), w.explain(t, "n0"), budgets, scan} {
			opens := slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
				return f.Code == report.BudgetZeroAlways && slices.ContainsFunc(f.Remedies, func(fix report.Remedy) bool { return len(fix.Edits) > 0 })
			})
			if opens == churns || (r.Answer.Code == report.HighTurnover) != churns {
				t.Errorf("high turnover %t: the %s leads with %s, and opens the budget: %t", churns, r.Kind, r.Answer.Code, opens)
			}
		}
		r, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
		if err != nil || (len(r.Plan.Steps) == 0) != churns || (len(r.Plan.Turnover) == 1) != churns {
			t.Errorf("high turnover %t: plan %+v, %v", churns, r.Plan, err)
		}
	}
}

func TestWorkloadEvicted(t *testing.T) {
	evictedEvery := func(interval int, component, reason, message string, pods ...string) *world {
		w := steady(1)
		w.Pods[0].Labels["pod-template-hash"] = "5d8f"
		w.Pods[0].OwnerReferences[0].Name = "web-5d8f"
		w.Deployments = append(w.Deployments, newDeployment("web"))
		w.Deployments[0].Spec.Replicas = new(int32(2))
		for i, pod := range pods {
			e := &w.event("Pod", pod, reason, message, minutes(interval*(i+1))).Events[i]
			e.Namespace = "shop"
			e.InvolvedObject.Namespace = "shop"
			e.Source.Component = component
		}
		return w
	}
	evicted := func(component, reason, message string, pods ...string) *world {
		return evictedEvery(4, component, reason, message, pods...)
	}
	twice := []string{"web-5d8f-bbbbb", "web-5d8f-ccccc", "web-5d8f-ddddd", "web-5d8f-fffff"}
	// As many removals as the warning needs, but only the events of their nodes show a cause.
	withTheirNodes := evicted("kubelet", "Killing", "Stopping container app", twice...)
	for i := range twice {
		node := fmt.Sprint("old-", i)
		withTheirNodes.Events[i].Source.Host = node
		deleted := minutes(4*(i+1) + 1) // its pods are collected a minute later
		withTheirNodes.event("Node", node, "RemovingNode", "Removing Node "+node, deleted).Events[len(twice)+i].Source.Component = "node-controller"
	}
	scaledSince := evicted("karpenter", "Evicted", "Evicted pod: Underutilized", twice...)
	scaledSince.files["cluster/horizontalpodautoscalers.json"] = `{"kind":"List","items":[{"metadata":{"name":"web","namespace":"shop"},
		"spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"web"},"maxReplicas":9},"status":{"lastScaleTime":"2026-07-14T08:55:00Z"}}]}`
	for _, c := range []struct {
		world *world
		want  string
	}{
		{evictedEvery(1, "karpenter", "Evicted", "Evicted pod: Drifted", twice...), "Drifted info"},
		{withTheirNodes, "NodeDeleted info"},
		{scaledSince, "Underutilized info"},
		{evicted("karpenter", "Evicted", "Evicted pod: Drifted", "web-5d8f-bbbbb", "web-5d8f-ccccc", "web-77c9-ddddd"), "Drifted info"},
		{evicted("karpenter", "Evicted", "Evicted pod: Forceful Termination", "web-5d8f-bbbbb"), "Deleted info"},
		{evicted("cluster-autoscaler", "ScaleDown", "deleting pod for node scale down", "web-5d8f-bbbbb", "web-5d8f-ccccc", "web-5d8f-ddddd", "web-5d8f-fffff"), "ScaleDown warning"},
		{evicted("karpenter", "Evicted", "Evicted pod: Drifted", "web-api-5d8f-bbbbb"), ""},
		{evicted("kubelet", "Evicted", "The node was low on resource: memory.", "web-5d8f-bbbbb"), "NodePressure info"},
	} {
		r, err := diagnose.Pod(c.world.open(t), "shop", "web-1-n0", diagnose.Options{})
		got := ""
		for _, f := range codesOf(r.Findings, report.WorkloadEvicted) {
			got = fmt.Sprint(f.Reason, " ", f.Severity)
			if f.Severity == report.Warning && f.Remedies[0].NoChange {
				t.Errorf("%s: recurring evictions have no fix", got)
			}
		}
		if err != nil || got != c.want {
			t.Errorf("%s: got %q, want %q: %v", c.world.Events[0].Message, got, c.want, err)
		}
	}
}
