package removals

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Harm is what the removals of one cause did to a workload.
type Harm int

// Harms, the least first.
const (
	// Routine removals come from the workload itself, such as a rollout or a scale-in.
	Routine Harm = iota
	// Tolerated removals left the workload available.
	Tolerated
	// Harmful removals interrupted a Job, left no replica, or came from the kubelet or a preemption.
	Harmful
	// Repeating removals also hit the replacements.
	Repeating
)

// leastRepeats is how many removals in a row make a loop.
const leastRepeats = 3

// Group is the removals of a workload that have the same actor and cause, the oldest first.
type Group struct {
	Records []Record
	Harm    Harm
}

// Last returns the latest record, with only the detail and the confidence that hold for all.
func (g Group) Last() Record {
	last := g.Records[len(g.Records)-1]
	for _, other := range g.Records {
		if other.Detail != last.Detail && other.Row() == last.Row() && last.Row().Detail == "" {
			last.Detail = ""
		}
		if other.Confidence.Rank() > last.Confidence.Rank() {
			last.Confidence = other.Confidence
			last.Own = other.Own
		}
	}
	return last
}

// ByCause groups sorted records by actor and cause: the most harmful group first, then the largest, then the latest.
func (l *Log) ByCause(all []Record) (groups []Group) {
	for _, r := range slices.Backward(all) {
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Records[0].Actor == r.Actor && g.Records[0].Cause == r.Cause })
		if i < 0 {
			i = len(groups)
			groups = append(groups, Group{})
		}
		groups[i].Records = append(groups[i].Records, r)
	}
	for i := range groups {
		slices.Reverse(groups[i].Records)
		groups[i].Harm = l.harmOf(groups[i].Records)
	}
	slices.SortStableFunc(groups, func(left, right Group) int {
		if left.Harm != right.Harm {
			return int(right.Harm - left.Harm)
		}
		return len(right.Records) - len(left.Records)
	})
	return groups
}

// GroupOf returns the removals of a pod's workload that have the cause of its own.
func (l *Log) GroupOf(r Record) Group {
	records := []Record{r}
	if r.Workload.Name != "" && !r.FromHistory {
		records = slices.DeleteFunc(Listed(l.PodRemovalsOfWorkload(r.Workload)), func(other Record) bool {
			return other.Actor != r.Actor || other.Cause != r.Cause || (other.Subject == r.Subject && other.UID == r.UID)
		})
		records = append(records, r)
		Sort(records)
	}
	return Group{records, l.harmOf(records)}
}

// Listed returns the records that an answer about their workload lists. It leaves out the pods of a DaemonSet that went with their nodes,
// and pods that may still run or may have completed.
func Listed(all []Record) []Record {
	return slices.DeleteFunc(slices.Clone(all), func(r Record) bool {
		// In Prometheus, a completed Job pod and a DaemonSet pod of a removed node look the same as a deleted pod.
		mayHaveEnded := r.FromHistory && r.Work != trace.Service && r.Actor == ""
		return r.Unconfirmed || r.wentWithNode() || mayHaveEnded
	})
}

// harmOf judges records of one workload, actor and cause.
func (l *Log) harmOf(records []Record) Harm {
	last := records[len(records)-1]
	// In Prometheus, a scale-in looks the same as any other deletion, so unexplained records from there count as routine.
	if last.Routine() || !slices.ContainsFunc(records, func(r Record) bool { return !r.FromHistory || !r.Unexplained() }) {
		return Routine
	}
	witnessed := slices.DeleteFunc(slices.Clone(records), func(r Record) bool { return r.FromHistory || r.Actor == "" || (r.Own == nil && !r.stopSeen) })
	switch {
	case longestChain(witnessed) >= leastRepeats || l.outnumberReplicas(witnessed):
		return Repeating
	case last.Row().Forced || last.Work == trace.Batch || last.Work == trace.Standalone || leftNoReplica(l.WorkloadObject(records[0].Workload), records):
		return Harmful
	}
	return Tolerated
}

// longestChain returns the most removals within an hour of which each hit a pod that was created after the previous one.
func longestChain(records []Record) (longest int) {
	if len(records) == 0 {
		return 0
	}
	timeOf := func(r Record) time.Time { return r.At.Time }
	records = within(records, timeOf, records[len(records)-1].At.Add(-EventTTL), forever)
	longestUpTo := make([]int, len(records))
	for i, r := range records {
		length := 1
		// A replacement can be created a moment before the event about its predecessor, or wait minutes for a node.
		earlier := within(records[:i], timeOf, distantPast, r.born.Add(time.Second))
		if last := len(earlier) - 1; last >= 0 && r.born.Sub(earlier[last].At.Time) <= drainTime && earlier[last].At.Before(&r.At) {
			length += longestUpTo[last]
		}
		longest = max(longest, length)
		longestUpTo[i] = longest
	}
	return longest
}

// outnumberReplicas shows a loop without the times of the pods' creation: each replica was removed twice, and over a longer time than a
// rollout of nodes takes, which removes each once.
func (l *Log) outnumberReplicas(records []Record) bool {
	if len(records) == 0 {
		return false
	}
	of := records[0].Workload
	// Before an HPA's last change, the workload had another number of replicas.
	if hpa := facts.HPAOf(l.snap, objectref.Object{Kind: of.Kind, Namespace: of.Namespace, Name: of.Name}); hpa != nil && hpa.Status.LastScaleTime != nil {
		records = within(records, func(r Record) time.Time { return r.At.Time }, hpa.Status.LastScaleTime.Time, forever)
	}
	replicas, known := l.WorkloadObject(of).Replicas()
	if !known || len(records) < max(leastRepeats, 2*replicas) {
		return false
	}
	return records[len(records)-1].At.Sub(records[0].At.Time) >= drainTime
}

// leftNoReplica reports whether as many pods as the workload has replicas were removed at once.
func leftNoReplica(owner *facts.Workload, records []Record) bool {
	replicas, _ := owner.Replicas()
	for i := replicas - 1; i >= 0 && i < len(records); i++ {
		if records[i].At.Sub(records[i-replicas+1].At.Time) <= sameActionWindow {
			return true
		}
	}
	return false
}

// Repeating returns the workloads whose removals repeat.
func (l *Log) Repeating() map[report.Subject]bool {
	found := map[report.Subject]bool{}
	for owner, all := range l.byWorkload {
		if len(all) < leastRepeats || owner.Name == "" {
			continue
		}
		if groups := l.ByCause(Listed(all)); len(groups) > 0 && groups[0].Harm == Repeating {
			found[subjectOf(owner)] = true
		}
	}
	return found
}
