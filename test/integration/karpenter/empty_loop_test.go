//go:build unix

package karpenter

import (
	"context"
	"strconv"
	"testing"
	"time"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

// TestEmptyLoop has a load pause for longer than consolidateAfter, so that its node is removed and launched again each time. The
// same load must keep its node after the printed fix.
func TestEmptyLoop(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*limit)
	defer cancel()
	c := start(ctx, t)
	s := situation{name: "flap", after: "0s"}
	c.create(ctx, t, nodePools, "", s.nodePool(t))
	c.open(ctx, t, s)
	c.deploy(ctx, t, s, workload{name: "load", cpu: three})

	cycle := func(pause func()) {
		c.until(ctx, t, "the load runs", 3*time.Minute, func() bool { return c.running(ctx, t, "-load") == 1 })
		c.scale(ctx, t, "flap-load", 0)
		pause()
		c.scale(ctx, t, "flap-load", 1)
	}
	var longest time.Duration
	for range provoked {
		cycle(func() {
			begin := time.Now()
			c.until(ctx, t, "the empty node is removed", 3*time.Minute, func() bool { return len(c.list(ctx, t, nodeClaims)) == 0 })
			longest = max(longest, time.Since(begin))
		})
	}
	c.until(ctx, t, "the load runs", 3*time.Minute, func() bool { return c.running(ctx, t, "-load") == 1 })

	r := c.reports(ctx, t, "flapping", "explain", "nodepool", s.name)[0]
	a := r.Answer
	before := c.emptyRemovals(ctx, t)
	if a.Code != noderes.HighTurnover || a.Reason != "Empty" || a.Fix == nil || len(a.Fix.Edits) != 1 {
		t.Fatalf("want a fix for a loop of empty nodes, got %+v", a)
	}
	t.Logf("%s; Karpenter counts %d; %s", a.Headline, before, a.Fix.Command)
	if got := r.Pool.Turnover.Nodes["Empty"]; got != before {
		t.Errorf("the plugin counts %d removals", got)
	}

	e := a.Fix.Edits[0]
	c.apply(ctx, t, edit{e.Kind, e.Namespace, e.Name, string(e.Type), e.Patch})
	const cycles = 2
	for range cycles {
		cycle(func() { time.Sleep(longest * 3 / 2) })
	}
	after := c.emptyRemovals(ctx, t) - before
	t.Logf("%d removals in %d pauses of at most %.0f s before the fix, %d in %d longer ones after it", before, provoked, longest.Seconds(), after, cycles)
	if after > 0 {
		t.Error("the fix did not end the loop")
	}
	if fix := c.reports(ctx, t, "calm", "explain", "nodepool", s.name)[0].Answer.Fix; fix != nil && len(fix.Edits) > 0 {
		t.Errorf("after the fix: %s", fix.Summary)
	}
}

// emptyRemovals is Karpenter's own count.
func (c *cluster) emptyRemovals(ctx context.Context, t *testing.T) (nodes int) {
	t.Helper()
	for _, m := range disruptedSeries.FindAllSubmatch(c.scrape(ctx, t), -1) {
		if n, _ := strconv.Atoi(string(m[3])); string(m[2]) == "empty" {
			nodes += n
		}
	}
	return nodes
}
