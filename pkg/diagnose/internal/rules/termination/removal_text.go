package termination

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var actorNames = map[string]string{
	trace.Karpenter: "Karpenter", trace.ClusterAutoscaler: "Cluster Autoscaler", trace.Scheduler: "the scheduler", trace.Kubelet: "the kubelet",
	trace.TaintManager: "the taint manager", trace.CloudController: "the cloud controller", trace.Descheduler: "the descheduler", trace.VPA: "the VPA",
	trace.HPA: "the HPA", trace.TerminationHandler: "the termination handler", trace.Kured: "kured", trace.EKS: "EKS", trace.AKS: "AKS",
	trace.MachineConfig: "the Machine Config Operator",
}

// actorOf is "" if no trace shows one.
func actorOf(r removals.Record) string {
	if name, ok := actorNames[r.Actor]; ok || r.Actor == "" {
		return name
	}
	return "its " + check.Truncate(r.Actor, 30)
}

// phrase is a removal in words: a verb, which the actor follows, and why. detailed replaces why if the record has a detail.
type phrase struct{ verb, why, detailed string }

var podPhrases = map[report.Reason]phrase{
	trace.Underutilized:  {"evicted", "to consolidate a node (Underutilized)", ""},
	trace.Empty:          {"evicted", "to remove an empty node (Empty)", ""},
	trace.Drifted:        {"evicted", "to replace a drifted node (Drifted)", ""},
	trace.Expired:        {"evicted", "from an expired node", "from an expired node (expireAfter: %s)"},
	trace.Interrupted:    {"evicted", "after an interruption notice", ""},
	trace.Unhealthy:      {"evicted", "to repair an unhealthy node", "to repair a node (%s failed)"},
	trace.Deleted:        {"evicted", "from an expired, interrupted or deleted node", ""},
	trace.ScaleDown:      {"evicted", "to remove an underutilized node (ScaleDown)", ""},
	trace.Rebalanced:     {"drained", "after a rebalance recommendation", ""},
	trace.Drained:        {"drained", "from a cordoned node", ""},
	trace.Rebooted:       {"drained", "to reboot the node", ""},
	trace.Upgraded:       {"drained", "to upgrade the node", ""},
	trace.Shutdown:       {"stopped", "because the node shut down", ""},
	trace.Preempted:      {"preempted", "to admit a critical pod", ""},
	trace.Tainted:        {"deleted", "for a node taint that it does not tolerate", "for the node taint %s"},
	trace.NodePressure:   {"evicted", "for node pressure or a storage limit", "because the node was low on %s"},
	trace.Descheduled:    {"evicted", "to move it to another node", "for its strategy %s"},
	trace.Resized:        {"evicted", "to apply new requests", ""},
	trace.Rollout:        {"replaced", "by a rollout", "by the rollout of revision %s"},
	trace.ScaledIn:       {"deleted", "in a scale-in", "in a scale-in to replicas: %s"},
	trace.Suspended:      {"deleted", "because the Job was suspended", ""},
	trace.DeletedByOwner: {"deleted", "", ""},
}

var nodePhrases = map[report.Reason]phrase{
	trace.Underutilized: {"removed", "for consolidation (Underutilized)", ""},
	trace.Empty:         {"removed", "because it was empty (Empty)", ""},
	trace.Drifted:       {"replaced", "because it had drifted (Drifted)", ""},
	trace.Expired:       {"removed", "because it expired", "because it expired (expireAfter: %s)"},
	trace.Interrupted:   {"drained", "after an interruption notice", ""},
	trace.Unhealthy:     {"replaced", "to repair it", "to repair it (%s failed)"},
	trace.Deleted:       {"drained", "after it expired or a client deleted it", ""},
	trace.ScaleDown:     {"removed", "because it was unneeded (ScaleDown)", ""},
	trace.Rebalanced:    {"drained", "after a rebalance recommendation", ""},
	trace.Drained:       {"drained", "and then deleted", ""},
	trace.Rebooted:      {"drained", "for a reboot", ""},
	trace.Upgraded:      {"drained", "for an upgrade", ""},
	trace.NodeLost:      {"deleted", "because its instance no longer exists", ""},
}

// phraseOf also returns who to name as the actor.
func phraseOf(r removals.Record) (p phrase, actor string) {
	ofPod := r.Subject.Kind == "Pod"
	p = nodePhrases[r.Cause]
	actor = actorOf(r)
	if ofPod {
		p = podPhrases[r.Cause]
	}
	if ownDoing := r.Cause == trace.Rollout || (r.Cause == trace.ScaledIn && r.Actor != trace.HPA); ownDoing {
		actor = ""
	}
	switch {
	case r.Actor == trace.Scheduler:
		return phrase{verb: "preempted", why: "by " + check.Truncate(cmp.Or(r.Detail, "a higher-priority pod"), 100)}, ""
	case r.Cause == trace.Interrupted && r.Detail == removals.Spot:
		p.why = "after a spot interruption"
	case r.Cause == trace.Deleted && r.Detail == removals.NotInterrupted && ofPod:
		p.why = "from a node that expired or was deleted"
	case r.Cause == trace.Tainted && r.Detail == removals.NotReady:
		p.why = "because the node was NotReady"
	case r.Cause == trace.Unknown && r.Actor != "" && ofPod:
		p = phrase{verb: "evicted", why: "to remove or replace a node"}
	case r.Cause == trace.Unknown && r.Actor != "":
		p.verb = "removed"
	case r.Cause == trace.Shutdown && !ofPod:
		return phrase{verb: "deleted", why: "after its machine shut down"}, ""
	case r.Cause == trace.NodeLost && ofPod:
		return phrase{verb: "lost", why: "with its node, which was NotReady or lost its instance"}, ""
	case r.Cause == trace.NodeLost && r.Actor == "":
		p.why = "after it became NotReady"
	case r.Cause == trace.NodeDeleted && ofPod:
		p = phrase{verb: "deleted", why: "with its node"}
	case p.verb == "" && r.Actor == "Job":
		p = phrase{verb: "deleted", why: "for " + check.Truncate(string(r.Cause), 40)}
	case p.detailed != "" && r.Detail != "":
		p.why = fmt.Sprintf(p.detailed, check.Truncate(r.Detail, 100))
	}
	return p, actor
}

// summaryOf words a record, with its confidence.
func summaryOf(r removals.Record) string {
	p, actor := phraseOf(r)
	switch {
	case p.verb == "" && (r.Unread != "" || r.FromHistory):
		return "deleted; what was read does not show by whom"
	case p.verb == "":
		return "deleted; only the audit log shows by whom"
	case actor != "":
		p.verb += " by " + actor
	}
	doubt := map[report.Confidence]string{report.Likely: "most likely", report.Possible: "possibly"}[r.Confidence]
	if actorIsProven := r.Own != nil && doubt != ""; actorIsProven {
		return p.verb + ", " + doubt + " " + p.why
	}
	return strings.TrimSpace(doubt + " " + p.verb + " " + p.why)
}

// maxRecords bounds those of a finding. The latest are kept.
const maxRecords = 100

// attach adds the records and their timeline to a finding.
func attach(f *check.Finding, all []removals.Record, from, until time.Time) {
	for _, r := range all[max(0, len(all)-maxRecords):] {
		r.Summary = summaryOf(r)
		f.Removals = append(f.Removals, r.Removal)
	}
	if len(all) == 0 || all[0].At.IsZero() {
		return
	}
	f.Course = &report.Course{From: metav1.NewTime(slices.MinFunc([]time.Time{from, all[0].At.Time}, time.Time.Compare)), To: metav1.NewTime(until)}
	for _, r := range f.Removals {
		f.Course.Spans = append(f.Course.Spans, report.Span{From: r.At, To: r.At, What: report.SpanRemoved})
	}
}

// byCause groups the records that have the same actor and cause, the largest group first, and of equal ones the latest.
func byCause(all []removals.Record) (groups [][]removals.Record) {
	for _, r := range slices.Backward(all) {
		i := slices.IndexFunc(groups, func(g []removals.Record) bool { return g[0].Actor == r.Actor && g[0].Cause == r.Cause })
		if i < 0 {
			i = len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], r)
	}
	for _, g := range groups {
		slices.Reverse(g)
	}
	slices.SortStableFunc(groups, func(a, b []removals.Record) int { return len(b) - len(a) })
	return groups
}

func latest(all []removals.Record) removals.Record { return all[len(all)-1] }

// rows have one removal each, or one cause if there are too many. A row begins with the time of its last removal.
func rows(n *facts.Node, all []removals.Record) (out []report.Figure) {
	row := func(last removals.Record, pods, nodes string) {
		parts := slices.DeleteFunc([]string{pods, nodes, summaryOf(last)}, func(s string) bool { return s == "" })
		out = append(out, report.Figure{Name: n.Clocks([]time.Time{last.At.Time}), Text: strings.Join(parts, "  ")})
	}
	if len(all) <= report.MaxFigures {
		for _, r := range all {
			row(r, shortPod(r), shortNode(r.Node))
		}
		return out
	}
	groups := byCause(all)
	var rest []removals.Record
	if len(groups) > report.MaxFigures {
		rest = slices.Concat(groups[report.MaxFigures-1:]...)
		groups = groups[:report.MaxFigures-1]
	}
	slices.SortStableFunc(groups, func(a, b []removals.Record) int { return latest(a).At.Compare(latest(b).At.Time) })
	for _, g := range groups {
		if len(g) == 1 {
			row(g[0], shortPod(g[0]), shortNode(g[0].Node))
		} else {
			row(representative(g), check.Plural(len(g), "pod"), nodesOf(g))
		}
	}
	if len(rest) > 0 {
		out = append(out, report.Figure{Name: "more", Text: check.Plural(len(rest), "pod") + " for other causes, which -o json lists"})
	}
	return out
}

// representative is the last record of a group, with only what holds for all of it.
func representative(group []removals.Record) removals.Record {
	r := latest(group)
	for _, other := range group {
		if other.Detail != r.Detail {
			r.Detail = ""
		}
		if other.Confidence.Rank() > r.Confidence.Rank() {
			r.Confidence = other.Confidence
			r.Own = other.Own
		}
	}
	return r
}

func nodesOf(all []removals.Record) string {
	var names []string
	for _, r := range all {
		if r.Node != "" {
			names = append(names, shortNode(r.Node))
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > 1 {
		return fmt.Sprintf("%s and %d more", shortNode(cmp.Or(latest(all).Node, names[0])), len(names)-1)
	}
	return strings.Join(names, "")
}

// shortPod leaves out the hash of a ReplicaSet.
func shortPod(r removals.Record) string {
	name := r.Subject.Name
	if suffix, ok := strings.CutPrefix(name, r.Controller.Name); ok && r.Controller.Name != r.Workload.Name {
		name = r.Workload.Name + "-…" + suffix
	}
	return check.TruncateMiddle(name, 32)
}

// shortNode leaves out the domain, unless the name is an address.
func shortNode(name string) string {
	if host, _, _ := strings.Cut(name, "."); strings.Trim(host, "0123456789") != "" {
		name = host
	}
	return check.Truncate(name, 63)
}
