//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

const (
	// measured is for how long disruptions are counted after a brake.
	measured = 150 * time.Second
	// inFlight is for the commands that Karpenter had decided on before a brake, and for the last node with the old expireAfter.
	inFlight = 45 * time.Second
	// provoked is how many disruptions each churning pool gets before the plugin is asked.
	provoked = 4
)

// churned are the NodePools with high turnover, by Karpenter's reason.
var churned = map[string]noderes.Reason{"swing": "Underutilized", "drift": "Drifted", "expiry": "Expired"}

// churn keeps changing the load and the NodePools, before a brake and after it alike.
type churn struct {
	*cluster
	// counts are Karpenter's own for nodes with pods, by NodePool, and history has them for each step.
	counts  map[string]int
	history []counted
	// changes counts those of each pool, and last is the latest, with the counts at that time.
	changes map[string]int
	last    map[string]counted
	// patience is how long a change waits for Karpenter's reaction to the one before.
	patience time.Duration
}

type counted struct {
	at     time.Time
	counts map[string]int
}

// TestTurnover provokes churn for three reasons, and applies the fix that the plugin prints for each.
func TestTurnover(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*limit)
	defer cancel()
	c := &churn{cluster: start(ctx, t), changes: map[string]int{}, last: map[string]counted{}, patience: limit}
	c.createPools(ctx, t)

	begin := time.Now()
	c.drive(ctx, t, limit, func() bool {
		return time.Since(begin) > measured && min(c.counts["swing"], c.counts["drift"], c.counts["expiry"]) >= provoked && c.counts["shrink"] >= 2
	})
	c.pause(ctx, t)
	t.Logf("disruptions after %.0f s: %v", time.Since(begin).Seconds(), c.counts)
	c.checkMetrics(t)
	provoking := time.Since(begin)
	before := c.within(provoking)
	brakes := c.askAboutTurnover(ctx, t)
	c.checkOtherCommands(ctx, t)
	for _, e := range brakes {
		c.apply(ctx, t, e)
	}
	c.resume(t)

	braked := time.Now()
	c.patience = time.Minute
	c.drive(ctx, t, limit, func() bool { return time.Since(braked) > inFlight+measured })
	after := c.within(measured)
	for _, pool := range slices.Sorted(maps.Keys(churned)) {
		t.Logf("%s: %d disruptions in %.0f s before the fix, %d in %.0f s after it", pool, before[pool], provoking.Seconds(), after[pool], measured.Seconds())
		if expected := float64(before[pool]) * measured.Seconds() / provoking.Seconds(); expected < 1 || 2*float64(after[pool]) >= expected {
			t.Errorf("%s: the fix did not lower the rate by more than half", pool)
		}
	}
	for _, r := range c.reports(ctx, t, "again", "explain", "nodepool") {
		if high := r.Answer.Code == noderes.HighTurnover; high && (churned[r.Metadata.Name] == "" || len(r.Answer.Fix.Edits) > 0) {
			t.Errorf("%s after the fixes: %s; %s", r.Metadata.Name, r.Answer.Headline, r.Answer.Fix.Summary)
		}
	}
}

func (c *churn) createPools(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, s := range []situation{
		{name: "swing", after: "0s", types: []string{spareSmall, spareLarge}, workloads: []workload{{name: "web", cpu: small}, {name: "load", cpu: five}}},
		{name: "drift", policy: "WhenEmpty", workloads: []workload{{name: "web", cpu: three}}},
		{name: "expiry", policy: "WhenEmpty", spec: `{"expireAfter":"40s"}`, workloads: []workload{{name: "web", cpu: three}}},
		{name: "quiet", workloads: []workload{{name: "web", cpu: three}}},
		{name: "grow", workloads: []workload{{name: "web", cpu: three}}},
	} {
		c.create(ctx, t, nodePools, "", s.nodePool(t))
		c.open(ctx, t, s)
		for _, w := range s.workloads {
			c.deploy(ctx, t, s, w)
		}
	}
	// The small pod must start beside the load, so that each fall of the load leaves an underutilized node.
	c.until(ctx, t, "the pods of swing share a node", 3*time.Minute, func() bool {
		places := c.places(ctx, t)
		return places["swing-web"] != "" && places["swing-web"] == places["swing-load"]
	})
	shrink := situation{name: "shrink", types: []string{spareSmall, fourCPUs}}
	c.create(ctx, t, nodePools, "", shrink.nodePool(t))
	const nodes = 6
	for _, w := range []workload{{name: "peak", cpu: three}, {name: "app", cpu: small}} {
		c.deploy(ctx, t, shrink, w)
		c.scale(ctx, t, "shrink-"+w.name, nodes)
		c.until(ctx, t, w.name+" pods run", 3*time.Minute, func() bool { return c.running(ctx, t, "-"+w.name) == nodes })
	}
	c.remove(ctx, t, deployments, namespace, "shrink-peak")
	c.open(ctx, t, shrink)
}

func (c *cluster) scale(ctx context.Context, t *testing.T, name string, replicas int) {
	t.Helper()
	c.apply(ctx, t, edit{"Deployment", namespace, name, "merge", fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas)})
}

var disruptedSeries = regexp.MustCompile(`(?m)^karpenter_nodeclaims_disrupted_total\{.*nodepool="([^"]+)".*reason="(\w+)".*\} (\d+)$`)

// drive makes a pool's next change once Karpenter has reacted to the last one. If the load fell before consolidation had moved the
// other pod onto its node, that node would only become empty.
func (c *churn) drive(ctx context.Context, t *testing.T, limit time.Duration, done func() bool) {
	t.Helper()
	for begin := time.Now(); !done(); time.Sleep(2 * time.Second) {
		if time.Since(begin) > limit {
			t.Fatalf("only %v disruptions within %s\n%s", c.counts, limit, c.Logs())
		}
		c.counts = map[string]int{}
		for _, m := range disruptedSeries.FindAllSubmatch(c.scrape(ctx, t), -1) {
			if n, _ := strconv.Atoi(string(m[3])); string(m[2]) != "empty" {
				c.counts[string(m[1])] += n
			}
		}
		c.history = append(c.history, counted{time.Now(), c.counts})
		due := func(pool string, least time.Duration) bool {
			since := time.Since(c.last[pool].at)
			if since < least || (since < c.patience && c.counts[pool] == c.last[pool].counts[pool]) {
				return false
			}
			c.changes[pool]++
			c.last[pool] = counted{time.Now(), c.counts}
			return true
		}
		if due("swing", 0) {
			c.scale(ctx, t, "swing-load", 1-c.changes["swing"]%2)
		}
		if due("drift", 40*time.Second) {
			c.patch(ctx, t, nodePools, "drift", fmt.Sprintf(`{"spec":{"template":{"metadata":{"labels":{"revision":"%d"}}}}}`, c.changes["drift"]))
		}
		c.scale(ctx, t, "grow-web", 1+len(c.history)/30)
	}
}

// within counts the disruptions of the latest time.
func (c *churn) within(d time.Duration) map[string]int {
	last := c.history[len(c.history)-1]
	first := c.history[slices.IndexFunc(c.history, func(counted counted) bool { return last.at.Sub(counted.at) <= d })]
	out := map[string]int{}
	for pool, n := range last.counts {
		out[pool] = n - first.counts[pool]
	}
	return out
}

// checkMetrics makes sure that Karpenter serves each series that --since asks for.
func (c *churn) checkMetrics(t *testing.T) {
	t.Helper()
	selector := regexp.MustCompile(`\((\w+)\{(.*)\}\[`)
	lines := strings.Split(string(*c.metrics.Load()), "\n")
	for _, q := range prometheus.KarpenterQueries(prometheus.NewWindow(time.Now(), time.Hour), nil) {
		if q.Metric == prometheus.OldPodsDrained {
			continue
		}
		m := selector.FindStringSubmatch(q.Query)
		labels := strings.Split(m[2], ",")
		if !strings.Contains(m[1], "_pods_") {
			labels = append(labels, `nodepool="drift"`)
		}
		if !slices.ContainsFunc(lines, func(line string) bool {
			return strings.HasPrefix(line, m[1]+"{") && !slices.ContainsFunc(labels, func(label string) bool { return !strings.Contains(line, label) })
		}) {
			t.Errorf("Karpenter has no series %s with %v", m[1], labels)
		}
	}
}

// reports runs the plugin. With $BUNDLES, it saves what it read there.
func (c *cluster) reports(ctx context.Context, t *testing.T, name string, args ...string) []noderes.Report {
	t.Helper()
	if dir := os.Getenv("BUNDLES"); dir != "" {
		args = append(args, "--save-bundle="+filepath.Join(dir, name+".tar.gz"))
	}
	out, errs, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, append(args, "-o=json")...)
	var list struct {
		noderes.Report
		Items []noderes.Report
	}
	if err != nil || json.Unmarshal(out, &list) != nil {
		t.Fatalf("%v: %v\n%s%s", args, err, errs, out)
	}
	if list.Items == nil {
		return []noderes.Report{list.Report}
	}
	return list.Items
}

// askAboutTurnover returns the edits of the fixes.
func (c *churn) askAboutTurnover(ctx context.Context, t *testing.T) (brakes []edit) {
	t.Helper()
	// A budget's window is at night, so the zone must be one in which it is day.
	zone := []string{"Pacific/Auckland", "Asia/Dhaka", "UTC", "America/Chicago"}[(time.Now().UTC().Hour()+3)/6%4]
	reports := c.reports(ctx, t, "churning", "explain", "nodepool", "--timezone="+zone)
	if len(reports) != 6 {
		t.Fatalf("%d reports", len(reports))
	}
	for _, r := range reports {
		pool := r.Metadata.Name
		a := r.Answer
		t.Logf("%s: %s: %s", pool, a.Code, a.Headline)
		want := churned[pool]
		if want == "" {
			if slices.ContainsFunc(r.Findings, func(f noderes.Finding) bool { return f.Code == noderes.HighTurnover }) {
				t.Errorf("%s has no high turnover, but the plugin says: %+v", pool, r.Pool.Turnover)
			}
			continue
		}
		if a.Code != noderes.HighTurnover || a.Reason != want || len(a.Fix.Edits) != 1 || a.Fix.Undo == nil || a.Fix.Check.HourlyCost == nil {
			t.Errorf("%s: want a checked fix for %s, got %+v, %+v", pool, want, a, a.Fix)
			continue
		}
		got := r.Pool.Turnover
		nodes := 0
		for reason, n := range got.Nodes {
			if reason != "Empty" {
				nodes += n
			}
		}
		t.Logf("%s: %v, Karpenter counts %d; %s %s", pool, got.Nodes, c.counts[pool], a.Fix.Command, a.Fix.Check.Detail)
		// Karpenter may have begun another disruption since it was last asked.
		if max(nodes-c.counts[pool], c.counts[pool]-nodes) > 1 || got.Nodes[want] < provoked-1 ||
			!slices.ContainsFunc(got.Workloads, func(w noderes.TurnoverWorkload) bool { return w.Name == pool+"-web" }) ||
			slices.ContainsFunc(got.Workloads, func(w noderes.TurnoverWorkload) bool { return !strings.HasPrefix(w.Name, pool) }) {
			t.Errorf("%s: Karpenter counts %d disruptions, the plugin %+v", pool, c.counts[pool], got)
		}
		e := a.Fix.Edits[0]
		brakes = append(brakes, edit{e.Kind, e.Namespace, e.Name, string(e.Type), e.Patch})
	}
	return brakes
}

// checkOtherCommands covers what each of them has to collect.
func (c *churn) checkOtherCommands(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, r := range c.reports(ctx, t, "budgets", "budgets") {
		if want := churned[r.Metadata.Name]; (r.Answer.Code == noderes.HighTurnover) != (want != "") || (want != "" && r.Answer.Reason != want) {
			t.Errorf("budgets %s: %s %s", r.Metadata.Name, r.Answer.Code, r.Answer.Reason)
		}
	}
	if plan := c.reports(ctx, t, "plan", "plan")[0].Plan; len(plan.Turnover) != len(churned) {
		t.Errorf("plan: %+v", plan.Turnover)
	}
	for pool, want := range map[string]noderes.Reason{"swing": "Underutilized", "drift": "Drifted", "expiry": "Expired"} {
		if !slices.ContainsFunc(c.reports(ctx, t, pool+"-web", "explain", "deploy/"+pool+"-web", "--access=api"), func(r noderes.Report) bool {
			return slices.ContainsFunc(r.Findings, func(f noderes.Finding) bool { return f.Code == noderes.WorkloadEvicted && f.Reason == want })
		}) {
			t.Errorf("explain deploy/%s-web does not name the evictions for %s", pool, want)
		}
	}
}
