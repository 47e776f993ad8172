package plan

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var now = time.Date(2026, 7, 14, 9, 0, 0, 0, time.UTC)

// cluster has nodes of 4 CPUs at $1 an hour, the only instance type.
type cluster struct {
	lists    map[string][]string
	files    map[string]string
	gaps     []snapshot.Gap
	unpriced bool
}

const open = `"consolidationPolicy":"WhenEmptyOrUnderutilized","budgets":[{"nodes":"10%"}]`

func poolJSON(disruption, template string) string {
	return fmt.Sprintf(`{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"p"},"spec":{"disruption":{"consolidateAfter":"1m",%s},"template":{"spec":{"expireAfter":"720h"%s}}}}`, disruption, template)
}

func newCluster(disruption string, nodes int) *cluster {
	c := &cluster{lists: map[string][]string{"nodepools.karpenter.sh": {poolJSON(disruption, "")}, "poddisruptionbudgets": nil, "daemonsets": nil, "horizontalpodautoscalers": nil, "limitranges": nil, "resourcequotas": nil, "pods": nil}}
	for i := range nodes {
		labels := `"labels":{"karpenter.sh/nodepool":"p","karpenter.sh/registered":"true","karpenter.sh/initialized":"true","karpenter.sh/capacity-type":"on-demand","topology.kubernetes.io/zone":"a","node.kubernetes.io/instance-type":"t"}`
		size := `{"cpu":"4","memory":"8Gi","pods":"110"}`
		c.add("nodes", `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n%d",%s},"spec":{"providerID":"id%[1]d"},"status":{"capacity":%[3]s,"allocatable":%[3]s,"conditions":[{"type":"Ready","status":"True"}]}}`, i, labels, size)
		c.add("nodeclaims.karpenter.sh", `{"apiVersion":"karpenter.sh/v1","kind":"NodeClaim","metadata":{"name":"c%d",%s},"status":{"providerID":"id%[1]d","conditions":[{"type":"Initialized","status":"True","lastTransitionTime":"2026-07-01T00:00:00Z"}]}}`, i, labels)
	}
	return c
}

func (c *cluster) add(list, format string, args ...any) *cluster {
	c.lists[list] = append(c.lists[list], fmt.Sprintf(format, args...))
	return c
}

// pods puts one pod of a StatefulSet or a Job on each of the nodes.
func (c *cluster) pods(kind, name, cpu string, protected bool, nodes ...int) *cluster {
	annotations := ""
	api := map[string]string{"StatefulSet": "apps/v1", "Job": "batch/v1"}[kind]
	if protected {
		annotations = `"karpenter.sh/do-not-disrupt":"true"`
	}
	for _, n := range nodes {
		c.add("pods", `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"ns","name":"%s-%d","labels":{"app":%[1]q},"annotations":{%[3]s},"ownerReferences":[{"apiVersion":%q,"kind":%q,"name":%[1]q,"controller":true}]},
			"spec":{"nodeName":"n%[2]d","containers":[{"name":"c","resources":{"requests":{"cpu":%[6]q}}}]},"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`, name, n, annotations, api, kind, cpu)
	}
	return c
}

// edit replaces text in every item of a list.
func (c *cluster) edit(list, old, with string) *cluster {
	for i, item := range c.lists[list] {
		c.lists[list][i] = strings.ReplaceAll(item, old, with)
	}
	return c
}

// statefulSet adds the object of pods.
func (c *cluster) statefulSet(name, cpu string) *cluster {
	return c.add("statefulsets", `{"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"namespace":"ns","name":%q},"spec":{"replicas":3,"selector":{"matchLabels":{"app":%[1]q}},
		"template":{"spec":{"containers":[{"name":"c","resources":{"requests":{"cpu":%q}}}]}}}}`, name, cpu)
}

func (c *cluster) pdb(name, app string, pods, unavailable int, meta string) *cluster {
	return c.add("poddisruptionbudgets", `{"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{"namespace":"ns","name":%q%s},"spec":{"maxUnavailable":%d,"selector":{"matchLabels":{"app":%q}}},
		"status":{"expectedPods":%d,"currentHealthy":%[5]d,"desiredHealthy":%d,"disruptionsAllowed":%[3]d}}`, name, meta, unavailable, app, pods, pods-unavailable)
}

func (c *cluster) read(t *testing.T) *scaledown.Cluster {
	t.Helper()
	b := snapshot.NewBuilder()
	for name, items := range c.lists {
		if err := b.Add("cluster/"+name+".json", []byte(`{"apiVersion":"v1","kind":"List","items":[`+strings.Join(items, ",")+`]}`)); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range c.files {
		if err := b.Add(name, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	for _, g := range c.gaps {
		b.Gap(g)
	}
	s, err := b.Build(snapshot.Manifest{CapturedAt: now})
	if err != nil {
		t.Fatal(err)
	}
	o := scaledown.Options{Prices: disruption.InstanceTypes{"t": {{Zone: "*", CapacityType: "on-demand"}: 1}}}
	if c.unpriced {
		o.Prices = nil
	}
	return scaledown.Read(s, now, &gap.Log{}, o)
}

func mustMake(t *testing.T, c *scaledown.Cluster, o Options) *report.Plan {
	t.Helper()
	plan, err := Make(c, o)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// spell is the nodes without a change, then each step's risk, edited objects and nodes.
func spell(plan *report.Plan) string {
	out := []string{fmt.Sprint(plan.Settled.Nodes)}
	for _, step := range plan.Steps {
		var names []string
		for _, e := range step.Edits {
			names = append(names, e.Name)
		}
		out = append(out, fmt.Sprintf("%s %v %d", step.Risk, names, step.After.Nodes))
	}
	for _, l := range plan.Later {
		out = append(out, fmt.Sprintf("at %s %d", l.At.Format("15:04"), l.Settled.Nodes))
	}
	if len(plan.NoSaving) > 0 {
		out = append(out, fmt.Sprint("useless ", plan.NoSaving))
	}
	return strings.Join(out, "; ")
}

func TestSearch(t *testing.T) {
	const (
		set       = "StatefulSet"
		whenEmpty = `"consolidationPolicy":"WhenEmpty"`
	)
	window := func(schedule, length string) string {
		return fmt.Sprintf(`{"nodes":"0","schedule":%q,"duration":%q}`, schedule, length)
	}
	for _, c := range []struct {
		name    string
		cluster *cluster
		want    string
	}{
		{"nothing blocks", newCluster(open, 3).pods(set, "a", "1", false, 0, 1, 2), "1"},
		{"the policy", newCluster(whenEmpty, 3).pods(set, "a", "1", false, 0, 1, 2), "3; PodsMove [p] 1"},
		{"a policy that holds needed nodes", newCluster(whenEmpty, 2).pods(set, "a", "3", false, 0, 1), "2"},
		{"a PDB", newCluster(open, 2).pods(set, "a", "1", false, 0, 1).pdb("a", "a", 2, 0, ""), "2; WeakerPDB [a] 1"},
		{"a PDB on needed nodes", newCluster(open, 2).pods(set, "a", "3", false, 0, 1).pdb("a", "a", 2, 0, ""), "2; useless [PDB ns/a]"},
		{"an operator's PDB, as the last resort", newCluster(open, 2).pods(set, "a", "1", false, 0, 1).pdb("a", "a", 2, 0, `,"ownerReferences":[{"kind":"Cluster"}]`), "2; WeakerPDB [a] 1"},
		{"a single replica", newCluster(open, 2).pods(set, "a", "1", false, 0).pdb("a", "a", 1, 0, "").pods("Job", "j", "1", true, 1), "2; Downtime [a] 1"},
		{"two PDBs", newCluster(open, 2).pods(set, "a", "1", false, 0, 1).pdb("lax", "a", 2, 2, "").pdb("strict", "a", 2, 1, ""), "2; WeakerPDB [lax] 1"},
		{"a running Job", newCluster(open, 2).pods("Job", "j", "1", true, 0, 1), "2"},
		{"an annotation, and the PDB behind it", newCluster(open, 2).pods(set, "a", "1", true, 0, 1).pdb("a", "a", 2, 0, ""), "2; Protection [a a-0 a-1 a] 1"},
		{"blockers that only free a node together", newCluster(whenEmpty, 2).pods(set, "a", "1", true, 0, 1), "2; Protection [p a-0 a-1 a] 1"},
		{"the lesser risk where either would do", newCluster(open, 2).pods(set, "a", "1", true, 0).pods(set, "b", "1", false, 1).pdb("b", "b", 1, 0, ""),
			"2; Downtime [b] 1; useless [StatefulSet ns/a]"},
		{"a window that ends", newCluster(`"budgets":[`+window("0 8 * * *", "4h")+`]`, 2).pods(set, "a", "1", false, 0, 1), "2; at 12:00 1"},
		{"windows without a gap", newCluster(`"budgets":[`+window("0 8 * * *", "12h")+","+window("0 20 * * *", "12h")+`]`, 2).pods(set, "a", "1", false, 0, 1), "2; PodsMove [p] 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := spell(mustMake(t, c.cluster.read(t), Options{})); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

// The edits are applied to the snapshot, which the search does not use, and the cluster is read again.
func TestBudgetStaysClosedForDrift(t *testing.T) {
	c := newCluster(`"budgets":[{"nodes":"0"}]`, 3).pods("StatefulSet", "a", "1", false, 0, 1, 2).read(t)
	plan := mustMake(t, c, Options{})
	if len(plan.Steps) != 1 {
		t.Fatal(spell(plan))
	}
	edited, err := c.Snap.With(plan.Steps[0].Edits...)
	if err != nil {
		t.Fatal(err)
	}
	after := scaledown.Read(edited, now, &gap.Log{}, scaledown.Options{Prices: c.Karpenter.Prices})
	for reason, want := range map[karpenter.Reason]int{karpenter.Underutilized: 1, karpenter.Empty: 1, karpenter.Drifted: 0} {
		if _, got := scaledown.NextAllowedDisruption(after.Karpenter.Pools["p"], reason, 3, now); got != want {
			t.Errorf("%s: %d allowed, want %d", reason, got, want)
		}
	}
	got := *mustMake(t, after, Options{}).Settled.HourlyCost
	promised := *plan.Steps[0].After.HourlyCost
	if got != 1 || promised != 1 {
		t.Errorf("settles at $%v, promised $%v, want $1", got, promised)
	}
}

func TestGapsNarrowThePlan(t *testing.T) {
	c := newCluster(`"consolidationPolicy":"WhenEmpty"`, 2).pods("StatefulSet", "a", "1", false, 0, 1)
	wanted := func(read *scaledown.Cluster, what string) bool {
		return slices.ContainsFunc(read.Gaps.List(), func(g report.Gap) bool { return g.Wanted == what })
	}
	c.unpriced = true
	read := c.read(t)
	plan := mustMake(t, read, Options{})
	if len(plan.Steps) != 1 || plan.Steps[0].Saves != (report.PlanSize{Nodes: 1, CPUs: 4}) || plan.Now.HourlyCost != nil || !wanted(read, scaledown.MetricsFile) {
		t.Errorf("without prices: %+v, gaps %v", plan, read.Gaps.List())
	}
	delete(c.lists, "poddisruptionbudgets")
	read = c.read(t)
	plan = mustMake(t, read, Options{})
	if plan.Settled != nil || len(plan.Steps) > 0 || !wanted(read, "cluster/poddisruptionbudgets.json") {
		t.Errorf("without PDBs: %+v, gaps %v", plan, read.Gaps.List())
	}
}

func TestUnmodelledPodsSaveNothing(t *testing.T) {
	for name, spec := range map[string]string{
		"devices":             `"resourceClaims":[{"name":"gpu","resourceClaimName":"gpu"}]`,
		"an unknown volume":   `"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"v"}}]`,
		"namespaces by label": `"affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"topologyKey":"k","labelSelector":{},"namespaceSelector":{"matchLabels":{"a":"b"}}}]}}`,
	} {
		for _, disruption := range []string{open, `"consolidationPolicy":"WhenEmpty"`} {
			c := newCluster(disruption, 2).pods("StatefulSet", "a", "1", false, 0, 1).edit("pods", `"containers"`, spec+`,"containers"`).read(t)
			got := spell(mustMake(t, c, Options{}))
			if named := slices.ContainsFunc(c.Gaps.List(), func(g report.Gap) bool { return strings.Contains(g.Costs, "ns/a-") }); got != "2" || !named {
				t.Errorf("%s, %s: %s, gaps %v", name, disruption, got, c.Gaps.List())
			}
		}
	}
}

// blocked has nodes that are a quarter full, each with the only pod of a PodDisruptionBudget.
func blocked(nodes int) *cluster {
	c := newCluster(open, nodes)
	for i := range nodes {
		name := fmt.Sprint("a", i)
		c.pods("StatefulSet", name, "1", false, i).pdb(name, name, 1, 0, "")
	}
	return c
}

// Three quarters of the nodes can be freed, by as many changes: more than there are steps.
func TestSearchIsComplete(t *testing.T) {
	for _, nodes := range []int{2*maxSingleSteps + 4, scaledown.LargeCluster + 30} {
		plan := mustMake(t, blocked(nodes).read(t), Options{})
		changes := 0
		for _, step := range plan.Steps {
			changes += len(step.Changes)
		}
		left := plan.Steps[len(plan.Steps)-1].After.Nodes
		if plan.Bounded || left != nodes/4 || changes > nodes*7/8 || len(plan.Steps) > maxSingleSteps+2 || plan.Saves.Nodes != nodes-left || *plan.SavesShare != 0.75 {
			t.Errorf("%d nodes: bounded %t, %d changes: %s", nodes, plan.Bounded, changes, spell(plan))
		}
	}
}

func TestSearchStopsAtItsLimitAndSaysSo(t *testing.T) {
	cluster := blocked(4).read(t)
	planner := newPlanPlanner(cluster, Options{})
	unchanged := scaledown.RecordedForecast(scaledown.OverlayOf(cluster), planner.effort)
	s := planner.newPlanSearch(unchanged, unchanged)
	s.limit = 0
	r := s.solve()
	if useless := r.protectionsWithoutSaving(s.baseline); !s.bounded || len(r.steps)+len(useless) > 0 {
		t.Errorf("bounded %t, %d steps, %d useless", s.bounded, len(r.steps), len(useless))
	}
}

// The edits of a large cluster's plan, which was simulated step on step, save as much if they are applied at once.
func TestResumedSearchKeepsItsPromise(t *testing.T) {
	c := blocked(scaledown.LargeCluster+10).pods("StatefulSet", "b", "1", true, 0, 1, 2, 3).edit("nodepools.karpenter.sh", "OrUnderutilized", "").read(t)
	plan := mustMake(t, c, Options{})
	cluster := editedCluster{scaledown.OverlayOf(c)}
	for _, step := range plan.Steps {
		var err error
		cluster, err = cluster.withEdits(step.Edits)
		if err != nil {
			t.Fatal(err)
		}
	}
	got := settledSize(c.Planner().SettleVariant(&cluster.Cluster, cluster.Known)).Nodes
	want := plan.Steps[len(plan.Steps)-1].After.Nodes
	if got != want || want != 16 {
		t.Errorf("%d nodes at once, %d promised, want 16: %s", got, want, spell(plan))
	}
}

func TestWindowDoesNotDependOnTheHour(t *testing.T) {
	const (
		day   = `{"nodes":"0","schedule":"0 6 * * *","duration":"14h"}`
		night = `{"nodes":"0","schedule":"0 20 * * *","duration":"10h"}`
	)
	for _, c := range []struct {
		name, budgets string
		chosen        []string
		want          string
	}{
		{"the shortest", day + "," + night, nil, "/budgets/1/"},
		{"the chosen one", day + "," + night, []string{"0 6 * * *"}, "/budgets/0/"},
		{"none if there is a gap", day + `,{"nodes":"0"}`, nil, "/budgets/1/"},
	} {
		var first string
		for hour := 0; hour < 24; hour += 5 {
			read := newCluster(`"budgets":[`+c.budgets+`]`, 2).pods("StatefulSet", "a", "1", false, 0, 1).read(t)
			read = scaledown.Read(read.Snap, now.Add(time.Duration(hour)*time.Hour), &gap.Log{}, scaledown.Options{Prices: read.Karpenter.Prices})
			plan := mustMake(t, read, Options{Windows: c.chosen})
			steps, _ := json.Marshal(plan.Steps)
			first = cmp.Or(first, string(steps))
			if spell(plan) != "2; PodsMove [p] 1" || first != string(steps) ||
				strings.Count(plan.Steps[0].Command, c.want) != len(regexp.MustCompile(`/budgets/\d/`).FindAllString(plan.Steps[0].Command, -1)) {
				t.Errorf("%s, %d hours later: %s", c.name, hour, steps)
			}
		}
	}
}

func TestCancel(t *testing.T) {
	stop := errors.New("interrupted")
	if _, err := Make(newCluster(open, 1).read(t), Options{Progress: func(int) error { return stop }}); !errors.Is(err, stop) {
		t.Errorf("got %v", err)
	}
}
