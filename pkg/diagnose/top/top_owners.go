package top

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/podscope"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ownerColumns returns the sort columns of a table. The first is the larger of a row's shares of the listed CPU and memory requests.
func ownerColumns(rows []report.TopOwner) []column[report.TopOwner] {
	var allCPU, allMemory float64
	for _, row := range rows {
		allCPU += float64(row.Resources["cpu"].Requested)
		allMemory += float64(row.Resources["memory"].Requested)
	}
	largerShare := func(cpu, memory int64) sortValue {
		return sortValue{number: max(float64(cpu)/max(allCPU, 1), float64(memory)/max(allMemory, 1))}
	}
	return []column[report.TopOwner]{
		{"requests", func(row *report.TopOwner) sortValue {
			return largerShare(row.Resources["cpu"].Requested, row.Resources["memory"].Requested)
		}},
		{"idle", func(row *report.TopOwner) sortValue {
			return largerShare(row.Resources["cpu"].Idle, row.Resources["memory"].Idle)
		}},
		{"cpu-req", func(row *report.TopOwner) sortValue { return sortKey(new(row.Resources["cpu"].Requested)) }},
		{"cpu", func(row *report.TopOwner) sortValue { return sortKey(row.Resources["cpu"].Usage) }},
		{"mem-req", func(row *report.TopOwner) sortValue { return sortKey(new(row.Resources["memory"].Requested)) }},
		{"memory", func(row *report.TopOwner) sortValue { return sortKey(row.Resources["memory"].Usage) }},
		{"pods", func(row *report.TopOwner) sortValue { return sortKey(&row.Pods) }},
		{"blocks", func(row *report.TopOwner) sortValue {
			return sortKey(new(ptr.Deref(row.Blocks, report.KeptNodes{}).Nodes))
		}},
		{"cost", func(row *report.TopOwner) sortValue { return sortKey(row.HourlyCost) }},
		{"change", func(row *report.TopOwner) sortValue {
			grown := ptr.Deref(row.Growth, report.Growth{})
			if grown.HourlyCost != nil {
				return sortKey(grown.HourlyCost)
			}
			return sortValue{order: isNone, number: float64(grown.CPU)/max(allCPU, 1) + float64(grown.Memory)/max(allMemory, 1)}
		}},
		{"name", nil},
	}
}

// OwnerColumns are the columns that Workloads and Namespaces can sort by, the default first.
func OwnerColumns() []string { return columnNames(ownerColumns(nil)) }

// Workloads returns a row for each workload of the selected pods. A name is NAME, or KIND/NAME with the kind in lower case. Errors are
// those of [Pods].
func Workloads(s *snapshot.Snapshot, o Options) (report.Top, error) {
	top := newTop(s)
	var err error
	top.Workloads, err = ownerRows(&top, s, o, "workloads", func(owner workload.Subject, _ map[string]string) workload.Subject { return owner })
	return top, err
}

// workloadOf returns the subject of a pod's row.
func (o Options) workloadOf(pod *corev1.Pod) workload.Subject {
	owner := workload.SubjectOf(&pod.ObjectMeta)
	cronJob, scheduled := workload.CronJobOf(owner.Name)
	joinsJobs := o.JoinJobs || o.Since > 0 // a single run has no growth
	if !joinsJobs || !scheduled || owner.Kind != workload.Job.Kind {
		return owner
	}
	isSelected := o.Kind == owner.Kind || slices.Contains(o.Names, owner.Name) || slices.Contains(o.Names, "job/"+owner.Name)
	if isSelected || !isScheduledTime(strings.TrimPrefix(owner.Name, cronJob+"-"), pod.CreationTimestamp.Time) {
		return owner
	}
	return workload.Subject{Kind: workload.CronJob.Kind, Namespace: owner.Namespace, Name: cronJob}
}

// isScheduledTime reports whether the minutes since 1970 that end a Job's name are near the creation of its pod. A date such as 20260714 is not.
func isScheduledTime(suffix string, created time.Time) bool {
	const minutesPerYear = 365 * 24 * 60
	minutes, err := strconv.ParseInt(suffix, 10, 64)
	age := created.Unix()/60 - minutes
	return err == nil && (created.IsZero() || max(age, -age) < minutesPerYear)
}

// Namespaces returns a row for each namespace of the selected pods, or for each value of their OwnerLabel. Errors are those of [Pods].
func Namespaces(s *snapshot.Snapshot, o Options) (report.Top, error) {
	top := newTop(s)
	top.OwnerLabel = o.OwnerLabel
	var err error
	top.Namespaces, err = ownerRows(&top, s, o, "pods of", func(owner workload.Subject, labels map[string]string) workload.Subject {
		return workload.Subject{Name: cmp.Or(labels[o.OwnerLabel], owner.Namespace)}
	})
	return top, err
}

// ownerRows groups the selected pods by their owner. It sets the order and the gaps of top. noun is for the error about a missing name.
func ownerRows(top *report.Top, s *snapshot.Snapshot, o Options, noun string, rowOf func(workload.Subject, map[string]string) workload.Subject) ([]report.TopOwner, error) {
	l, err := readLedger(s, o)
	if err != nil {
		return nil, err
	}
	l.readPrices()
	costs := newCosts(&l.bill, o, rowOf)
	sums := map[workload.Subject]*capacity.Sum{}
	kept := map[*capacity.Sum]*scaledown.KeptTally{}
	mayBeAutoscaled := false
	l.addPods(o.selects, func(pod capacity.Pod) {
		sum := entryFor(sums, costs.add(pod))
		sum.Add(pod)
		entryFor(kept, sum).Add(l.overview, pod.Pod)
		mayBeAutoscaled = mayBeAutoscaled || l.overview.MayBeAutoscaled(pod.Spec.NodeName)
	})
	for _, pod := range l.unscheduled {
		entryFor(sums, costs.add(pod)).UnscheduledPods++
	}
	if o.Since > 0 {
		l.readGrowth(top, costs)
	}
	for owner, grown := range costs.growths {
		if grown.amounts != (capacity.Billed{}) { // it may have no pods now
			entryFor(sums, owner)
		}
	}

	hasAllPods := capacity.HasAllPodsOf(s, podscope.OfSelectors(workload.Selection{Namespace: o.Namespace, Labels: o.Labels}))
	wanted := newWantedNames(o.Names)
	rows := []report.TopOwner{}
	var known []string
	for _, owner := range slices.SortedFunc(maps.Keys(sums), compareOwners) {
		known = append(known, owner.Name)
		if !wanted.takeOwner(owner) || !hasKind(owner, o.Kind) {
			continue
		}
		sum := sums[owner]
		row := report.TopOwner{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name, PodCounts: sum.PodCounts, Resources: sum.Resources()}
		row.AtLeast = row.AtLeast || !hasAllPods
		row.Blocks = kept[sum].Nodes(hasAllPods)
		row.OwnerCost = costs.of(owner)
		rows = append(rows, row)
	}
	if !hasAllPods || slices.ContainsFunc(rows, func(row report.TopOwner) bool { return row.AtLeast }) {
		l.notePartialPods()
	} else if o.selectsAll() {
		top.Cost = costs.ofNodes()
	}
	if l.bill.Total.Unpriced > 0 {
		l.noteUnreadPrices()
	}
	if mayBeAutoscaled {
		_, err := s.PodDisruptionBudgets()
		l.gaps.AddError("cluster/poddisruptionbudgets.json", err, "nodes that a PDB blocks are unknown", "list poddisruptionbudgets")
	}
	top.Gaps = l.gaps.List()
	top.SortBy, err = sortRows(rows, ownerColumns(rows), o.SortBy, func(_, _ *report.TopOwner) int { return 0 }) // they are in the order of their names
	if err != nil {
		return nil, err
	}
	in := "what was read"
	if o.Namespace != "" {
		in = fmt.Sprintf("namespace %q", o.Namespace)
	}
	return rows, wanted.missing(noun, in, known)
}

// selectsAll reports whether every pod of the cluster is in a row.
func (o Options) selectsAll() bool {
	return o.Namespace == "" && o.Labels == nil && len(o.Names) == 0 && o.Kind == ""
}

// takeOwner reports whether an owner is wanted by any of its names. A Job also has those of its CronJob.
func (w wantedNames) takeOwner(owner workload.Subject) (taken bool) {
	names := []string{owner.Name, strings.ToLower(owner.Kind) + "/" + owner.Name}
	if cronJob, scheduled := workload.CronJobOf(owner.Name); scheduled && owner.Kind == workload.Job.Kind {
		names = append(names, cronJob, "cronjob/"+cronJob)
	}
	for _, name := range names {
		taken = w.take(name) || taken
	}
	return taken
}

func hasKind(owner workload.Subject, kind string) bool { return kind == "" || owner.Kind == kind }

func compareOwners(left, right workload.Subject) int {
	return cmp.Or(cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name), cmp.Compare(left.Kind, right.Kind))
}
