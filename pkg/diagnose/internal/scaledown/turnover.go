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

// turnovers caches the node turnover of each pool. Edited copies of a cluster share it, because no edit changes history.
type turnovers struct {
	Cached
	pools map[string]*turnover.Pool
	// groups has the turnover of Cluster Autoscaler's node groups. byName caches lookups by pool or group name.
	groups map[string]*turnover.Pool
	byName map[string]*turnover.Pool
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
		original := c
		for original.base != nil {
			original = original.base
		}
		history, err := prometheus.ReadKarpenter(c.Snap.File, c.options.Since, c.options.Until)
		if isHistoryMissing(c, err) {
			c.Gaps.AddError(prometheus.KarpenterFolder, err, "turnover before the last hour", "a Prometheus that scrapes Karpenter: --since 24h --prometheus URL")
		}
		c.turnovers.pools = turnover.Read(turnover.Input{Snap: original.Snap, At: c.At, Pools: original.Karpenter.Pools, Nodes: original.Nodes, Pods: original.Pods, History: history})
	})
	return c.turnovers.pools[pool]
}

// isHistoryMissing reports whether err, an error from reading Prometheus history, should be reported. History that is unreadable always is.
// History that is absent is reported only if --since requests it.
func isHistoryMissing(c *Cluster, err error) bool {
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
		// Read the turnover of all groups on first use.
		t.groups = map[string]*turnover.Pool{}
		t.byName = map[string]*turnover.Pool{}
		names := shortGroupNames(all)
		var history *prometheus.Autoscaler
		history, t.groupHistoryErr = prometheus.ReadAutoscaler(c.Snap.File, c.options.Since, c.options.Until)
		for i, p := range turnover.ReadGroups(c.Snap, all, removedNodeGroups(c), history, c.At) {
			p.NodePool = names[i]
			t.groups[all[i].Name] = p
		}
	}
	highest, known := t.byName[name]
	if !known {
		for _, g := range GroupsNamed(c, name) {
			if p := t.groups[g.Name]; highest == nil || p.PerDay > highest.PerDay {
				highest = p
			}
		}
		t.byName[name] = highest
	}
	return highest
}

// MissingTurnoverNote returns a sentence on why a node group's turnover covers only the last hour although more history was requested, and
// logs that as missing data. It returns "" if no history is missing.
func MissingTurnoverNote(c *Cluster, group string) string {
	const (
		missingData = "turnover before the last hour"
		prefix      = "Turnover is counted only for the last hour: "
	)
	pool := TurnoverOf(c, group)
	switch err := c.turnovers.groupHistoryErr; {
	case pool == nil || !pool.NodeGroup:
		return ""
	case isHistoryMissing(c, err):
		c.Gaps.AddError(prometheus.AutoscalerFolder, err, missingData, "a Prometheus that scrapes Cluster Autoscaler: --since 24h --prometheus URL")
		return prefix + "no history of Cluster Autoscaler's metrics was read."
	case pool.UncountedReason != "":
		c.Gaps.AddText("history of node group "+check.Truncate(group, 200), pool.UncountedReason, missingData, "")
		return prefix + pool.UncountedReason + "."
	}
	return ""
}

// HasDisruptiveTurnover reports whether a pool's node turnover is high and evicts pods. Fixes must not add evictions in such a pool.
func HasDisruptiveTurnover(c *Cluster, pool string) bool {
	poolTurnover := TurnoverOf(c, pool)
	return poolTurnover != nil && poolTurnover.High && poolTurnover.Reason != turnover.Empty
}

// DisruptionsText lists counts by reason, such as "14 Underutilized, 2 Empty".
func DisruptionsText(counts map[report.Reason]int) string {
	var parts []string
	for _, reason := range turnover.ReasonsByFrequency(counts) {
		parts = append(parts, fmt.Sprintf("%d %s", counts[reason], reason))
	}
	return strings.Join(parts, ", ")
}

// AddTurnover adds a pool's departures, its turnover and its removed nodes by reason to its summary, if there is anything to report.
func AddTurnover(c *Cluster, pool string, summary *report.PoolSummary) {
	for _, departure := range ActivityOf(c, pool).Departures {
		summary.Departures = append(summary.Departures, departure.Departure)
	}
	poolTurnover := TurnoverOf(c, pool)
	if poolTurnover == nil {
		return
	}
	if noEvents := len(poolTurnover.Nodes) == 0 && poolTurnover.Source == turnover.FromEvents; noEvents && !poolTurnover.High {
		return
	}
	summary.Turnover = &poolTurnover.Turnover
	summary.Removed = map[string]int{}
	for reason, nodes := range poolTurnover.Nodes {
		summary.Removed[string(reason)] = nodes
	}
}
