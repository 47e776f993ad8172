package sweeps

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// With one more culprit of the same kind, the first fix keeps its kind. It grows only where it would no longer cure.
func TestSweepMoreCulpritsKeepTheFix(t *testing.T) {
	t.Parallel()
	const mostPods = 200 // larger clusters only repeat their workloads
	selected := regexp.MustCompile(*onlyBundles)
	names := slices.DeleteFunc(slices.Clone(cases.Bundles()), func(name string) bool { return !selected.MatchString(name) || moreExemptions[name] != "" })
	var counts moreCounts
	inParallel(len(names), func(i int) {
		s, err := bundletest.CaseSnapshot(names[i])
		files, filesErr := bundletest.ArchiveFiles(names[i])
		if err != nil || filesErr != nil || files[podsFile] == "" {
			return
		}
		if pods, podsErr := s.Pods(); podsErr == nil && len(pods) <= mostPods {
			sweep := moreSweep{t: t, name: names[i], s: s, files: files, counts: &counts}
			sweep.copyFailingPods(pods)
			sweep.copyBlockers()
		}
	})
	atLeast(t, int(counts.rejected.Load()), 5, "workloads with more rejected pods")
	atLeast(t, int(counts.replicas.Load()), 40, "workloads with another replica")
	atLeast(t, int(counts.blockers.Load()), 20, "copied PDBs and workloads")
}

// moreExemptions are the bundles in which one more culprit changes the fix, each with the reason.
var moreExemptions = map[string]string{
	"scale-down/group-is-already-scaling-down/bundle":                    "the fix is a second replica, which the copy provides",
	"recordings/karpenter-do-not-disrupt-values/bundle":                  "the pool's search then finds that another node is freed by fewer edits",
	"scale-down/threshold-does-not-free-the-node/bundle":                 "the pool's search then finds that another node is freed by fewer edits",
	"scale-down/csi-controller-has-nowhere-else-to-run/bundle":           notSystem,
	"scale-down/csi-controller-has-nowhere-else-to-run/bundle-one-group": notSystem,
	"fixes/fix-against-limitrange-and-quota/bundle-quota":                sharesQuota,
	"fixes/guess-leaves-the-quota-alone/bundle":                          sharesQuota,
}

const sharesQuota = "the size is the most that a ResourceQuota allows, which another replica shares"

const notSystem = "the copy is outside kube-system, and so gets no toleration for the control plane"

type moreCounts struct{ rejected, replicas, blockers atomic.Int64 }

// moreSweep is the sweep of one bundle.
type moreSweep struct {
	t      *testing.T
	name   string
	s      *snapshot.Snapshot
	files  map[string]string
	counts *moreCounts
}

// copyFailingPods gives each of the first failing Deployments another replica, and more rejected pods if it has one.
func (m moreSweep) copyFailingPods(pods []corev1.Pod) {
	const mostWorkloads = 2
	seen := map[string]bool{}
	for i := range pods {
		pod := &pods[i]
		ref, _ := workload.Of(&pod.ObjectMeta)
		if ref.Kind.Kind != workload.Deployment.Kind || workload.HealthOf(pod).Well() || seen[ref.String()] || len(seen) == mostWorkloads {
			continue
		}
		seen[ref.String()] = true
		before := leadingReport(m.s, ref)
		if !hasFix(before) || before.Metadata.Name == "" {
			continue
		}
		culprit := facts.FindNamed(m.s.Pods, before.Metadata.Namespace, before.Metadata.Name)
		if culprit == nil {
			continue
		}
		isRejected := culprit.Status.Phase == corev1.PodFailed && before.Answer.Code.Group() == report.GroupAdmission
		if isRejected {
			m.counts.rejected.Add(1)
			after := leadingReport(m.open(func(c *clusterCopy) { c.addRejectedPods(culprit) }), ref)
			m.compare(ref.String()+" with more rejected pods", before, after, sameValues)
		}
		if facts.FindNamed(m.s.Deployments, ref.Namespace, ref.Name) != nil && culprit.Spec.NodeName != "" {
			m.counts.replicas.Add(1)
			m.checkAnotherReplica(ref, culprit, before, isRejected)
		}
	}
}

// checkAnotherReplica copies a replica. A running one comes with a node like its own, so that the same size still cures. A rejected one
// shares the nodes, and so the size may have to change.
func (m moreSweep) checkAnotherReplica(ref workload.Ref, culprit *corev1.Pod, before report.Report, isRejected bool) {
	s := m.open(func(c *clusterCopy) { c.addReplica(ref, culprit) })
	after := leadingReport(s, ref)
	at := ref.String() + " with another replica"
	if !isRejected {
		m.compare(at, before, after, sameValues)
		return
	}
	if hasFix(after) && claimsToClear(after) && !replicasFitBySums(s, ref, culprit, after.Answer.Fix.Changes) {
		m.t.Errorf("%s %s: the nodes have no room for all replicas after %q", m.name, at, after.Answer.Fix.Summary)
	}
}

// copyBlockers copies the PDB or workload that the first fix of a pool or node edits, with its pods, to another namespace.
func (m moreSweep) copyBlockers() {
	const mostNodes = 3
	pdbs, _ := m.s.PodDisruptionBudgets()
	if len(pdbs) == 0 && !blocksEviction.MatchString(m.files[podsFile]) {
		return
	}
	pools, _ := diagnose.NodePools(m.s, diagnose.Options{})
	nodes := m.s.NodeNames()
	ask := asker(m.s)
	copied := map[change.Object]func(string) (report.Report, error){}
	for _, key := range slices.Concat(prefixed("nodepool/", pools), prefixed("node/", nodes[:min(len(nodes), mostNodes)])) {
		before, err := ask(key)
		if err != nil || !hasFix(before) || before.Answer.Code.Group() != report.GroupShrinking {
			continue
		}
		i := slices.IndexFunc(before.Answer.Fix.Edits, func(edit change.Edit) bool { return edit.Namespace != "" && listOfKind[edit.Kind] != "" })
		if i < 0 {
			continue
		}
		culprit := before.Answer.Fix.Edits[i].Object
		if copied[culprit] == nil {
			copied[culprit] = asker(m.open(func(c *clusterCopy) { c.addToOtherNamespace(culprit, podsOfCulprit(m.s, culprit)) }))
		}
		m.counts.blockers.Add(1)
		after, _ := copied[culprit](key) // without a report, the comparison fails
		m.compare(fmt.Sprintf("%s with another %s", key, culprit.Kind), before, after, atMostTwiceTheEdits)
	}
}

var blocksEviction = regexp.MustCompile(`do-not-disrupt|safe-to-evict|emptyDir`)

func prefixed(prefix string, names []string) (keys []string) {
	for _, name := range names {
		keys = append(keys, prefix+name)
	}
	return keys
}

// leadingReport returns the report that explain shows first for a workload.
func leadingReport(s *snapshot.Snapshot, ref workload.Ref) report.Report {
	const most = 4
	selected, _ := diagnose.Select(s, workload.Selection{Workloads: []workload.Ref{ref}, Most: most}) // without pods, there is no report
	var reports []report.Report
	for _, pod := range selected.Pods[:min(len(selected.Pods), most)] {
		if r, err := diagnose.Pod(s, pod.Namespace, pod.Name, diagnose.Options{}); err == nil {
			reports = append(reports, r)
		}
	}
	if len(diagnose.Verdicts(reports)) == 0 {
		return report.Report{}
	}
	return reports[0]
}

func hasFix(r report.Report) bool {
	return r.Answer != nil && r.Answer.Action == report.ActionFix && r.Answer.Fix != nil
}

func claimsToClear(r report.Report) bool {
	return r.Answer.Fix.Check != nil && r.Answer.Fix.Check.Outcome == report.Clears
}

// compare fails unless both reports have a fix of one kind, whose growth is allowed.
func (m moreSweep) compare(at string, before, after report.Report, isAllowed func(before, after *report.Fix) bool) {
	if !hasFix(after) {
		m.t.Errorf("%s %s: %q became no fix: %s", m.name, at, before.Answer.Fix.Summary, fixSummary(after))
		return
	}
	was := before.Answer.Fix
	is := after.Answer.Fix
	if !slices.Equal(kindOfFix(was), kindOfFix(is)) || !isAllowed(was, is) {
		m.t.Errorf("%s %s: %v %q became %v %q", m.name, at, kindOfFix(was), was.Summary, kindOfFix(is), is.Summary)
	}
}

func fixSummary(r report.Report) string {
	if r.Answer == nil || r.Answer.Fix == nil {
		return "none"
	}
	return r.Answer.Fix.Summary
}

// kindOfFix returns the kinds of objects that a fix edits or deletes.
func kindOfFix(fix *report.Fix) []string {
	kinds := map[string]bool{}
	for _, edit := range fix.Edits {
		verb := "edit "
		if edit.Type == change.TypeDelete {
			verb = "delete "
		}
		kinds[verb+edit.Kind] = true
	}
	return slices.Sorted(maps.Keys(kinds))
}

// sameValues reports whether two fixes set the same fields of containers to the same values.
func sameValues(before, after *report.Fix) bool {
	values := func(fix *report.Fix) map[string]string {
		set := map[string]string{}
		for _, field := range fix.Changes {
			if field.Container != "" {
				set[field.Container+" "+field.Field] = field.New
			}
		}
		return set
	}
	return maps.Equal(values(before), values(after))
}

func atMostTwiceTheEdits(before, after *report.Fix) bool {
	return len(after.Edits) <= 2*len(before.Edits)
}

// replicasFitBySums reports whether the nodes have the CPUs for all replicas of a Deployment, once a fix has changed a pod of it.
func replicasFitBySums(s *snapshot.Snapshot, ref workload.Ref, pod *corev1.Pod, changes []change.FieldChange) bool {
	pod = pod.DeepCopy()
	resized := false
	for _, field := range changes {
		amount, err := resource.ParseQuantity(field.New)
		if resources := facts.ResourcesIn(&pod.Spec, field.Container); err == nil && resources != nil && field.Field == "requests.cpu" {
			resources.Requests = facts.MergeResourceLists(resources.Requests, corev1.ResourceList{corev1.ResourceCPU: amount})
			resized = true
		}
	}
	if !resized {
		return true
	}
	each := podfit.Amount(corev1.ResourceCPU, podfit.Requests(pod)[corev1.ResourceCPU])
	places := int64(0)
	for _, host := range facts.SchedulerView(s).Clone().Hosts {
		for _, replica := range s.Replicas(workload.SubjectOf(&pod.ObjectMeta)) {
			host.Remove(replica)
		}
		places += host.Free(corev1.ResourceCPU) / max(each, 1)
	}
	return places >= int64(*facts.FindNamed(s.Deployments, ref.Namespace, ref.Name).Spec.Replicas)
}
