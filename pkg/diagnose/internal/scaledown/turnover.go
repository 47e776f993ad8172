package scaledown

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// turnovers are read once. A variant shares those of its base, because no edit changes the past.
type turnovers struct {
	Cached
	pools map[string]*turnover.Pool
}

// TurnoverOf is nil for a node group, and for a NodePool from a file.
func TurnoverOf(c *Cluster, pool string) *turnover.Pool {
	if c.Karpenter.Pools[pool] == nil || c.Stated(pool) {
		return nil
	}
	c.Once(&c.turnovers.Cached, func() {
		read := c
		for read.base != nil {
			read = read.base
		}
		h, err := prometheus.ReadKarpenter(c.Snap.File, c.options.Since, c.options.Until)
		absent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, snapshot.ErrNotCollected) || snapshot.Reason(err) == snapshot.ReasonRefused
		if err != nil && (!absent || c.options.Since > 0) {
			c.Gaps.AddError(prometheus.KarpenterFolder, err, "turnover before the last hour", "a Prometheus that scrapes Karpenter: --since 24h --prometheus URL")
		}
		c.turnovers.pools = turnover.Read(turnover.Input{Snap: read.Snap, At: c.At, Pools: read.Karpenter.Pools, Nodes: read.Nodes, History: h})
	})
	return c.turnovers.pools[pool]
}

// Churns reports whether a NodePool's turnover is high. No fix may then add evictions in it.
func Churns(c *Cluster, pool string) bool {
	t := TurnoverOf(c, pool)
	return t != nil && t.High
}

// Disruptions lists counts by reason, such as "14 Underutilized, 2 Empty".
func Disruptions(counts map[report.Reason]int) string {
	var parts []string
	for _, reason := range turnover.Reasons(counts) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[reason], reason))
	}
	return strings.Join(parts, ", ")
}

// AddTurnover completes the summary of a NodePool.
func AddTurnover(c *Cluster, pool string, to *report.PoolSummary) {
	t := TurnoverOf(c, pool)
	if t == nil {
		return
	}
	if noEvents := len(t.Nodes) == 0 && t.Source == turnover.FromEvents; noEvents && !t.High {
		return
	}
	to.Turnover, to.Removed = &t.Turnover, map[string]int{}
	for reason, nodes := range t.Nodes {
		to.Removed[string(reason)] = nodes
	}
}
