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
	// groups are those of Cluster Autoscaler, and named has the answer for each name that was asked for.
	groups map[string]*turnover.Pool
	named  map[string]*turnover.Pool
}

// TurnoverOf returns that of a NodePool, or else of a node group. It is nil for a NodePool from a file.
func TurnoverOf(c *Cluster, pool string) *turnover.Pool {
	if c.Karpenter.Pools[pool] == nil {
		return groupTurnover(c, pool)
	}
	if c.Stated(pool) {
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

// groupTurnover is the highest of the groups that a name stands for, or nil.
func groupTurnover(c *Cluster, name string) *turnover.Pool {
	all := c.Autoscaler().Status.Groups
	if name == "" || len(all) == 0 || c.TooManyTies(all) {
		return nil
	}
	t := c.turnovers
	if t.groups == nil {
		t.groups, t.named = map[string]*turnover.Pool{}, map[string]*turnover.Pool{}
		names := shortNames(all)
		for i, p := range turnover.ReadGroups(c.Events, all, c.At) {
			p.NodePool, t.groups[all[i].Name] = names[i], p
		}
	}
	highest, known := t.named[name]
	if !known {
		for _, g := range GroupsNamed(c, name) {
			if p := t.groups[g.Name]; highest == nil || p.PerDay > highest.PerDay {
				highest = p
			}
		}
		t.named[name] = highest
	}
	return highest
}

// Churns reports whether a pool's turnover is high and evicts pods. No fix may then add evictions in it.
func Churns(c *Cluster, pool string) bool {
	t := TurnoverOf(c, pool)
	return t != nil && t.High && t.Reason != turnover.Empty
}

// Disruptions lists counts by reason, such as "14 Underutilized, 2 Empty".
func Disruptions(counts map[report.Reason]int) string {
	var parts []string
	for _, reason := range turnover.Reasons(counts) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[reason], reason))
	}
	return strings.Join(parts, ", ")
}

// AddTurnover completes the summary of a NodePool or a node group.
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
