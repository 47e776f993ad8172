package scaledown

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// turnovers are read once. A variant shares those of its base, because no edit changes the past.
type turnovers struct {
	Cached
	pools map[string]*turnover.Pool
	// groups are Cluster Autoscaler's node groups. named caches lookups by pool or group name.
	groups map[string]*turnover.Pool
	named  map[string]*turnover.Pool
	// groupHistoryErr is why Cluster Autoscaler's metrics were not read.
	groupHistoryErr error
}

// TurnoverOf returns how often the nodes of the named NodePool or node group are replaced. It is nil for a NodePool from a file.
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
		if historyMissed(c, err) {
			c.Gaps.AddError(prometheus.KarpenterFolder, err, "turnover before the last hour", "a Prometheus that scrapes Karpenter: --since 24h --prometheus URL")
		}
		c.turnovers.pools = turnover.Read(turnover.Input{Snap: read.Snap, At: c.At, Pools: read.Karpenter.Pools, Nodes: read.Nodes, Pods: read.Pods, History: h})
	})
	return c.turnovers.pools[pool]
}

// historyMissed reports whether history is unreadable, or absent although --since asks for it.
func historyMissed(c *Cluster, err error) bool {
	absent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, snapshot.ErrNotCollected) || snapshot.Reason(err) == snapshot.ReasonRefused
	return err != nil && (!absent || c.options.Since > 0)
}

// groupTurnover returns the highest turnover among the node groups that a name refers to, or nil.
func groupTurnover(c *Cluster, name string) *turnover.Pool {
	all := c.Autoscaler().Status.Groups
	if name == "" || len(all) == 0 || c.TooManyTies(all) {
		return nil
	}
	t := c.turnovers
	if t.groups == nil {
		t.groups, t.named = map[string]*turnover.Pool{}, map[string]*turnover.Pool{}
		names := shortNames(all)
		var history *prometheus.Autoscaler
		history, t.groupHistoryErr = prometheus.ReadAutoscaler(c.Snap.File, c.options.Since, c.options.Until)
		for i, p := range turnover.ReadGroups(c.Snap, all, history, c.At) {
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

// UncountedTurnover says why only the last hour of a node group is counted although its history is wanted, and records that as a gap.
// It is empty otherwise.
func UncountedTurnover(c *Cluster, group string) string {
	const costs, prefix = "turnover before the last hour", "Turnover is counted only for the last hour: "
	t := TurnoverOf(c, group)
	switch err := c.turnovers.groupHistoryErr; {
	case t == nil || !t.NodeGroup:
	case historyMissed(c, err):
		c.Gaps.AddError(prometheus.AutoscalerFolder, err, costs, "a Prometheus that scrapes Cluster Autoscaler: --since 24h --prometheus URL")
		return prefix + "no history of Cluster Autoscaler's metrics was read."
	case t.Uncounted != "":
		c.Gaps.AddText("history of node group "+check.Truncate(group, 200), t.Uncounted, costs, "")
		return prefix + t.Uncounted + "."
	}
	return ""
}

// Churns reports whether a pool's turnover is high and evicts pods. No fix may then add evictions in it.
func Churns(c *Cluster, pool string) bool {
	t := TurnoverOf(c, pool)
	return t != nil && t.High && t.Reason != turnover.Empty
}

// DisruptionsText lists counts by reason, such as "14 Underutilized, 2 Empty".
func DisruptionsText(counts map[report.Reason]int) string {
	var parts []string
	for _, reason := range turnover.ReasonsByFrequency(counts) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[reason], reason))
	}
	return strings.Join(parts, ", ")
}

// AddTurnover adds a pool's turnover and its removed nodes by reason to its summary, if there is anything to report.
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
