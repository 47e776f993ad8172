//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// A tutorial is a NodePool of three nodes with one small pod each, and one reason why it keeps them.
type tutorial struct {
	situation
	// app has the protection of the pods.
	app workload
	// code is that of the answer before the fix. With ofNode, the question is about one node.
	code   noderes.Code
	ofNode bool
}

var tutorials = []tutorial{
	{name: "budget", budgets: `[{"nodes":"0"}]`, code: noderes.BudgetZeroAlways},
	{name: "policy", policy: "WhenEmpty", code: noderes.PolicyWhenEmpty},
	// With one node at a time, the first move restarts the timer of its destination.
	{name: "never", after: "Never", budgets: `[{"nodes":"1"}]`, code: noderes.ConsolidationNever},
	{name: "pdb", app: workload{pdb: true}, code: noderes.PDBBlocks},
	{name: "pod-kept", after: "1m", app: workload{keep: "true"}, code: noderes.PodDoNotDisrupt},
	{name: "nodes-kept", app: workload{keepNode: true}, code: noderes.NodeDoNotDisrupt},
	{name: "one-node", app: workload{keepNode: true}, code: noderes.NodeDoNotDisrupt, ofNode: true},
	{name: "drift", budgets: `[{"nodes":"1"},{"nodes":"0","reasons":["Drifted"]}]`, drifted: `{"template":{"metadata":{"labels":{"revision":"2"}}}}`,
		app: workload{apart: true}, code: noderes.BudgetZeroAlways},
}

// sampleScore counts the answers of explain nodepool between a fix and the rest of its pool.
type sampleScore struct{ all, rightSize, blocked atomic.Int32 }

// TestVerify follows each tutorial as a user would: explain, the pasted fix and the printed verify. The same verify is the control before
// the fix, and runs again after the nodes went.
func TestVerify(t *testing.T) {
	if _, err := exec.LookPath("kubectl"); err != nil {
		prerequisite.Missing(t, "there is no kubectl to run the printed commands with")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*limit)
	defer cancel()
	c := start(ctx, t)
	var score sampleScore
	var all sync.WaitGroup
	// Karpenter makes one move at a time for all pools, so more pools at once would only wait for each other.
	turns := make(chan struct{}, 3)
	for _, scenario := range tutorials {
		all.Go(func() {
			t.Run(scenario.name, func(t *testing.T) {
				scenario.stage(ctx, t, c)
				turns <- struct{}{}
				defer func() { <-turns }()
				scenario.follow(ctx, t, c, &score)
			})
		})
	}
	all.Go(func() { t.Run("window", func(t *testing.T) { verifyClosedWindow(ctx, t, c) }) })
	all.Wait()
	// These keep Karpenter busy, which would delay the tutorials.
	all.Go(func() { t.Run("cronjob", func(t *testing.T) { verifyBesideCronJob(ctx, t, c) }) })
	all.Go(func() { t.Run("neighbor", func(t *testing.T) { verifyBesideStatefulSet(ctx, t, c) }) })
	all.Go(func() { t.Run("churn", func(t *testing.T) { verifyChurnFix(ctx, t, c) }) })
	all.Wait()
	t.Logf("%d of %d samples have the true final size, and %d call a working pool blocked", score.rightSize.Load(), score.all.Load(), score.blocked.Load())
	if 100*score.rightSize.Load() < 95*score.all.Load() || score.blocked.Load() > 0 {
		t.Error("want at least 95% and none")
	}
}

func verifyClosedWindow(ctx context.Context, t *testing.T, c *cluster) {
	closed := time.Now().UTC().Add(-time.Hour).Truncate(time.Minute)
	budgets := fmt.Sprintf(`[{"nodes":"100%%"},{"nodes":"0","schedule":"%d %d * * *","duration":"3h"}]`, closed.Minute(), closed.Hour())
	tutorial{name: "window", budgets: budgets}.stage(ctx, t, c)
	r := c.expectVerdict(ctx, t, "kubectl noderes verify nodepool/window --target nodes=1 --for 10m", noderes.StateTooEarly)
	comeBack := r.ObservedAt.Add(time.Duration(r.Verification.RemainingSeconds) * time.Second)
	if r.Verification.WatchedSeconds > 0 || comeBack.Sub(closed.Add(3*time.Hour)).Abs() > time.Minute {
		t.Errorf("after %d s, it says to come back at %s", r.Verification.WatchedSeconds, comeBack)
	}
}

// stage makes the nodes with large pods, which are then removed.
func (scenario tutorial) stage(ctx context.Context, t *testing.T, c *cluster) {
	t.Helper()
	c.create(ctx, t, nodePools, "", scenario.nodePool(t))
	scenario.app.name = "app"
	scenario.app.cpu = small
	for _, w := range []workload{{name: "peak", cpu: "2500m"}, scenario.app} {
		name := scenario.name + "-" + w.name
		c.deploy(ctx, t, scenario.situation, w)
		c.scale(ctx, t, name, nodesOfPool)
		c.until(ctx, t, name+" pods run", acts, func() bool {
			time.Sleep(2 * time.Second) // all tutorials list the pods
			return c.running(ctx, t, name) == nodesOfPool
		})
	}
	if scenario.app.keepNode {
		for _, node := range c.nodesOf(ctx, t, scenario.name) {
			c.patch(ctx, t, nodes, node, `{"metadata":{"annotations":{"karpenter.sh/do-not-disrupt":"true"}}}`)
		}
	}
	if scenario.drifted != "" {
		c.patch(ctx, t, nodePools, scenario.name, `{"spec":`+scenario.drifted+`}`)
	}
	c.remove(ctx, t, deployments, namespace, scenario.name+"-peak")
	c.open(ctx, t, scenario.situation)
	time.Sleep(stays) // longer than every consolidateAfter
}

func (scenario tutorial) follow(ctx context.Context, t *testing.T, c *cluster, score *sampleScore) {
	before := c.nodesOf(ctx, t, scenario.name)
	subject := "nodepool/" + scenario.name
	if scenario.ofNode {
		subject = "node/" + before[0]
	}
	fix := c.failingFix(ctx, t, scenario.name, subject, scenario.code)
	c.paste(ctx, t, fix.Command)

	var verified atomic.Bool
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() {
		defer verified.Store(true)
		t.Run("verify", func(t *testing.T) { c.expectVerdict(ctx, t, fix.Verify, noderes.StateFixed) })
	})
	samples, after := c.sampleUntilRest(ctx, t, scenario.name, &verified)
	c.expectVerdict(ctx, t, fix.Verify, noderes.StateFixed)
	if slices.Equal(before, after) || c.running(ctx, t, scenario.name+"-app") < nodesOfPool {
		t.Errorf("the fix did not work: the nodes were %v, and are %v", before, after)
	}
	// The fix removes the annotation of one node, so the rest of such a pool is still blocked.
	if !scenario.app.keepNode {
		score.add(t, samples, len(after))
	}
}

// sampleUntilRest explains a pool every 5 seconds. It returns the answers up to the last change of its nodes, and those nodes.
func (c *cluster) sampleUntilRest(ctx context.Context, t *testing.T, pool string, verified *atomic.Bool) (samples []noderes.Report, final []string) {
	t.Helper()
	ticker := time.NewTicker(5 * time.Second)
	defer ticker.Stop()
	inMotion := 0
	for changed := time.Now(); !verified.Load() || time.Since(changed) < nominated; <-ticker.C {
		if now := c.nodesOf(ctx, t, pool); !slices.Equal(now, final) {
			final = now
			changed = time.Now()
			inMotion = len(samples)
		}
		if !verified.Load() { // the pool may wait for a long timer
			changed = time.Now()
		}
		samples = append(samples, c.reports(ctx, t, fmt.Sprint(pool, "-", len(samples)), "explain", "nodepool", pool)[0])
	}
	return samples[:inMotion], final
}

func (s *sampleScore) add(t *testing.T, samples []noderes.Report, finalSize int) {
	t.Helper()
	for i, r := range samples {
		s.all.Add(1)
		if size := forecastSize(r.Pool); size == finalSize {
			s.rightSize.Add(1)
		} else {
			t.Logf("sample %d forecasts %d nodes instead of %d", i, size, finalSize)
		}
		if strings.Contains(strings.ToLower(r.Answer.Title), "blocked") {
			s.blocked.Add(1)
			t.Logf("sample %d: %s, %s", i, r.Answer.Title, r.Answer.Headline)
		}
	}
}

// forecastSize returns the size at which a pool is expected to settle, or -1 without a forecast.
func forecastSize(pool *noderes.PoolSummary) int {
	if pool.Settled == nil {
		return -1
	}
	if len(pool.Forecast) == 0 || pool.Settled.Nodes != pool.Now.Nodes {
		return pool.Settled.Nodes
	}
	size := pool.Now.Nodes // the steps may wait for a long timer
	for _, step := range pool.Forecast {
		size += len(step.Launches) - len(step.Nodes)
	}
	return size
}

// nodesOf returns the sorted names of a pool's nodes.
func (c *cluster) nodesOf(ctx context.Context, t *testing.T, pool string) (names []string) {
	t.Helper()
	for name, claim := range c.claims(ctx, t) {
		if claim.GetLabels()[poolLabel] == pool {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// expectVerdict runs a printed verify command, and checks its state and exit status.
func (c *cluster) expectVerdict(ctx context.Context, t *testing.T, printed, state string) noderes.Report {
	t.Helper()
	args := append(strings.Fields(strings.TrimPrefix(printed, "kubectl noderes")), "-o=json")
	out, errs, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, args...)
	var r noderes.Report
	if json.Unmarshal(out, &r) != nil {
		t.Fatalf("%s: %v\n%s", printed, err, errs)
	}
	t.Logf("%s after %d s: %s", r.Answer.Title, r.Verification.WatchedSeconds, r.Answer.Headline)
	if r.Answer.State != state || (err == nil) != (state == noderes.StateFixed) {
		t.Errorf("want %s, got %s (%s), %v", state, r.Answer.State, r.Answer.Reason, err)
	}
	return r
}

// paste runs a printed command.
func (c *cluster) paste(ctx context.Context, t *testing.T, command string) {
	t.Helper()
	shell := exec.CommandContext(ctx, "/bin/bash", "-e", "-o", "pipefail", "-c", command)
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "KUBECONFIG=" + c.kubeconfig}
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// failingFix returns the fix that explain prints, and checks that its verify fails as long as it is not applied.
func (c *cluster) failingFix(ctx context.Context, t *testing.T, name, subject string, code noderes.Code) *noderes.Fix {
	t.Helper()
	answer := c.reports(ctx, t, name, "explain", subject, "--access=api")[0].Answer
	if answer.Code != code || answer.Fix == nil || answer.Fix.Verify == "" {
		t.Fatalf("want %s with a verify command, got %s: %+v", code, answer.Code, answer.Fix)
	}
	fix := answer.Fix
	t.Logf("%s\n%s\n%s", fix.Summary, fix.Command, fix.Verify)
	if control := c.expectVerdict(ctx, t, fix.Verify, noderes.StateFailing); control.Answer.Code != code {
		t.Errorf("the control fails with %s", control.Answer.Code)
	}
	return fix
}
