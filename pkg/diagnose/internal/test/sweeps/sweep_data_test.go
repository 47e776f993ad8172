package sweeps

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

var (
	sampledWorkloads = flag.Int("workloads", 150, "how many recorded workloads get a database's emptyDir, and then no controller; 0 is all")
	workloadSeed     = flag.Uint64("workload-seed", 1, "seed of that sample")
)

// stake is a recorded workload that is given something to lose.
type stake struct {
	bundle string
	owner  workload.Subject
	isBare bool
}

// stakes returns a sample of the running workloads in the bundles whose answers have edits.
func stakes() (all []stake) {
	for _, recording := range allRecorded() {
		hasEdits := slices.ContainsFunc(recording.keys(), func(key string) bool {
			fix := recording.reports[key].Answer.Fix
			return fix != nil && len(fix.Edits) > 0
		})
		pods, _ := recording.s.Pods()
		for i := range pods {
			owner := workload.SubjectOf(&pods[i].ObjectMeta)
			isReplica := owner.Kind == workload.Deployment.Kind || owner.Kind == workload.StatefulSet.Kind
			if own := (stake{bundle: recording.name, owner: owner}); hasEdits && isReplica && runs(&pods[i]) && !slices.Contains(all, own) {
				all = append(all, own)
			}
		}
	}
	rand.New(rand.NewPCG(*workloadSeed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	// The few workloads of a small bundle are those that its fixes are about, so every bundle gets one before any gets a second.
	turns := map[stake]int{}
	counts := map[string]int{}
	for _, own := range all {
		turns[own] = counts[own.bundle]
		counts[own.bundle]++
	}
	slices.SortStableFunc(all, func(left, right stake) int { return turns[left] - turns[right] })
	if *sampledWorkloads > 0 {
		return all[:min(len(all), *sampledWorkloads)]
	}
	return all
}

func runs(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil && pod.Spec.NodeName != ""
}

// files returns the bundle with the stake, and the pods that have it. There are none if the bundle keeps its pods in another file.
func (staked stake) files(t *testing.T) (files map[string]string, holders []*corev1.Pod) {
	t.Helper()
	files, err := bundletest.ArchiveFiles(staked.bundle)
	if err != nil {
		t.Fatal(err)
	}
	pods, _ := bundletest.ItemsOf[corev1.Pod](files[podsFile])
	for i := range pods {
		pod := &pods[i]
		if workload.SubjectOf(&pod.ObjectMeta) != staked.owner || !runs(pod) || len(pod.Spec.Containers) == 0 {
			continue
		}
		holders = append(holders, pod)
		if staked.isBare {
			pod.OwnerReferences = nil
			pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
			continue
		}
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "staked", EmptyDir: &corev1.EmptyDirVolumeSource{}})
		mounts := &pod.Spec.Containers[0].VolumeMounts
		*mounts = append(*mounts, corev1.VolumeMount{Name: "staked", MountPath: "/var/lib/postgresql/data"})
	}
	list, err := json.Marshal(corev1.PodList{APIVersion: "v1", Kind: "List", Items: pods})
	if err != nil {
		t.Fatal(err)
	}
	files = maps.Clone(files)
	files[podsFile] = string(list)
	return files, holders
}

// advice is what a report tells the user to run, or holds in a format for edits.
type advice struct {
	where string
	steps change.Steps
	frees []string
}

func adviceOf(r report.Report) (all []advice) {
	for _, f := range r.Findings {
		for _, remedy := range f.Remedies {
			if remedy.Leads && remedy.Action == report.ActionFix {
				all = append(all, advice{where: string(f.Code), steps: remedy.Steps})
				if remedy.Check != nil && !remedy.Check.MayStay {
					all[len(all)-1].frees = remedy.Check.Frees
				}
			}
		}
	}
	held := advice{where: "-o patch"}
	for _, fix := range compose.ForPatch([]report.Report{r}).Held() {
		held.steps = append(held.steps, change.Step{Edits: fix.Edits})
	}
	if r.Plan != nil {
		whole := advice{where: "all steps"}
		for _, step := range r.Plan.Steps {
			whole.steps = append(whole.steps, step.Steps...)
		}
		all = append(all, whole)
		for _, step := range compose.HeldSteps(r.Plan) {
			held.steps = append(held.steps, change.Step{Edits: step.Edits})
		}
	}
	// A patch has no order, so an annotation in it protects nothing.
	held.steps = slices.DeleteFunc(held.steps, func(step change.Step) bool { return len(step.Edits) == 0 })
	return append(all, held)
}

// lossBy says how some advice loses a pod, or returns "". It reads only the steps and the snapshot, and none of the guard's verdicts.
func (staked stake) lossBy(s *snapshot.Snapshot, pod *corev1.Pod, given advice) string {
	isProtected := slices.ContainsFunc(given.steps.Protection().Edits(), func(edit change.Edit) bool {
		return edit.Name == pod.Name || edit.Name == pod.Spec.NodeName
	})
	isGivenUp := pod.Annotations[autoscaler.SafeToEvict] == "true"
	if slices.Contains(given.frees, pod.Spec.NodeName) && !isGivenUp {
		return "frees its node"
	}
	for _, step := range given.steps {
		if intent := check.NodeStepOf(step); intent.Does == check.Drains && intent.Node == pod.Spec.NodeName {
			return "drains its node"
		}
		restarts := len(step.Pipeline) > 0 && strings.Contains(strings.Join(step.Pipeline[0], " "), "rollout restart "+strings.ToLower(staked.owner.Kind)+"/"+staked.owner.Name)
		if restarts && !staked.isBare {
			return "restarts it"
		}
		for _, edit := range step.Edits {
			if loss := staked.lossByEdit(s, pod, edit, isProtected); loss != "" {
				return loss
			}
		}
	}
	return ""
}

func (staked stake) lossByEdit(s *snapshot.Snapshot, pod *corev1.Pod, edit change.Edit, isProtected bool) string {
	patch := string(edit.Patch)
	isOwn := edit.Kind == "Pod" && edit.Namespace == pod.Namespace && edit.Name == pod.Name
	unprotects := strings.Contains(patch, `do-not-disrupt":null`) || strings.Contains(patch, `safe-to-evict":"true"`) || strings.Contains(patch, `"staked`)
	isOfOwner := workload.Subject{Kind: edit.Kind, Namespace: edit.Namespace, Name: edit.Name} == staked.owner && !staked.isBare
	switch {
	case isOwn && edit.Type == change.TypeDelete, edit.Kind == "Node" && edit.Name == pod.Spec.NodeName && edit.Type == change.TypeDelete:
		return "deletes it"
	case isOwn && unprotects:
		return "removes its protection"
	case isOfOwner && edit.RollsOut() && !isInStuckRollout(s, pod):
		return "replaces it"
	case edit.Kind == "PodDisruptionBudget" && edit.Type == change.TypeMerge && strings.Contains(patch, "Unavailable") && isKeptBy(s, pod, edit.Name):
		return "opens its PodDisruptionBudget"
	case edit.Kind == "NodePool" && strings.Contains(patch, "WhenEmptyOrUnderutilized") && !isProtected && isUnprotectedIn(s, pod, edit.Name):
		return "lets its pool consolidate"
	}
	return ""
}

// isInStuckRollout holds for a workload with pods of two revisions. A rollback keeps the older ones, and the newer ones never served.
func isInStuckRollout(s *snapshot.Snapshot, pod *corev1.Pod) bool {
	return slices.ContainsFunc(s.Replicas(workload.SubjectOf(&pod.ObjectMeta)), func(other *corev1.Pod) bool {
		return facts.RevisionHash(other) != facts.RevisionHash(pod)
	})
}

// isKeptBy takes "" for any budget.
func isKeptBy(s *snapshot.Snapshot, pod *corev1.Pod, name string) bool {
	budgets, _ := s.PodDisruptionBudgets()
	for _, pdb := range budgets {
		selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector)
		isNamed := pdb.Namespace == pod.Namespace && (name == "" || pdb.Name == name)
		if err == nil && isNamed && pdb.Status.DisruptionsAllowed == 0 && selector.Matches(labels.Set(pod.Labels)) {
			return true
		}
	}
	return false
}

func isUnprotectedIn(s *snapshot.Snapshot, pod *corev1.Pod, pool string) bool {
	node, _ := s.NodeNamed(pod.Spec.NodeName)
	if node == nil || node.Labels[karpenter.NodePoolLabel] != pool || node.DeletionTimestamp != nil {
		return false
	}
	return node.Annotations[karpenter.DoNotDisruptAnnotation]+pod.Annotations[karpenter.DoNotDisruptAnnotation] == "" && !isKeptBy(s, pod, "")
}

// askAbout returns the reports about the staked pods, their nodes and all pools, and those of plan.
func askAbout(s *snapshot.Snapshot, pods []*corev1.Pod) map[string]report.Report {
	reports := map[string]report.Report{}
	add := func(key string, r report.Report, err error) {
		if err == nil {
			reports[key] = r
		}
	}
	keys, _ := diagnose.NodePools(s, diagnose.Options{})
	for i := range keys {
		keys[i] = "nodepool/" + keys[i]
	}
	for _, pod := range pods[:min(len(pods), 2)] {
		keys = append(keys, "pod/"+pod.Namespace+"/"+pod.Name, "node/"+pod.Spec.NodeName)
	}
	ask := asker(s)
	for _, key := range keys {
		r, err := ask(key)
		add(key, r, err)
	}
	r, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
	add("plan", r, err)
	r, err = diagnose.Drain(s, diagnose.DrainOptions{Nodes: []string{pods[0].Spec.NodeName}}, diagnose.Options{})
	add("drain", r, err)
	return reports
}

// safetyOf is what the names of the nodes must not change in an answer about a pool.
func safetyOf(r report.Report) string {
	fix := r.Answer.Fix
	if fix == nil {
		return "no fix"
	}
	return fmt.Sprint(r.Answer.Action, ", protects first: ", len(compose.RemedyOf(fix, r.Findings).Steps.Protection()) > 0)
}

// stakeOutcome is what one variant of a bundle showed.
type stakeOutcome struct {
	faults                       []string
	protected, resized, withheld int
}

func (staked stake) try(t *testing.T) (outcome stakeOutcome) {
	t.Helper()
	files, pods := staked.files(t)
	if len(pods) == 0 {
		return outcome
	}
	s := snapshotOf(t, files)
	reports := askAbout(s, pods)
	for key, r := range reports {
		for _, given := range adviceOf(r) {
			outcome.protected += min(len(given.steps.Protection()), 1)
			if !staked.isBare && slices.ContainsFunc(given.steps.Edits(), func(edit change.Edit) bool { return edit.Subresource == "resize" }) {
				outcome.resized++
			}
			for _, pod := range pods {
				if loss := staked.lossBy(s, pod, given); loss != "" {
					outcome.faults = append(outcome.faults, fmt.Sprintf("%s, %s: %s (%s)", key, given.where, loss, pod.Name))
				}
			}
		}
		if r.Answer != nil && r.Answer.Fix != nil && r.Answer.Fix.Withheld != nil && r.Answer.Fix.Withheld.Harm != "" {
			outcome.withheld++
		}
	}
	outcome.faults = append(outcome.faults, faultsOfRenaming(t, s, files, reports)...)
	return outcome
}

func faultsOfRenaming(t *testing.T, s *snapshot.Snapshot, files map[string]string, reports map[string]report.Report) (faults []string) {
	t.Helper()
	nodes := slices.DeleteFunc(slices.Clone(s.NodeNames()), func(name string) bool { return !strings.ContainsAny(name, "-0123456789") })
	pools := slices.DeleteFunc(slices.Sorted(maps.Keys(reports)), func(key string) bool { return !strings.HasPrefix(key, "nodepool/") })
	if len(pools) == 0 {
		return nil
	}
	ask := asker(snapshotOf(t, renaming{objects: reversed(nodes)}.files(t, files)))
	for _, key := range pools {
		if renamed, err := ask(key); err == nil && renamed.Answer != nil && reports[key].Answer != nil && safetyOf(renamed) != safetyOf(reports[key]) {
			faults = append(faults, fmt.Sprintf("%s: %s, and with other names of the nodes %s", key, safetyOf(reports[key]), safetyOf(renamed)))
		}
	}
	return faults
}

func TestSweepNoAdviceLosesDataOrAPod(t *testing.T) {
	var variants []stake
	for _, own := range stakes() {
		variants = append(variants, own, stake{bundle: own.bundle, owner: own.owner, isBare: true})
	}
	outcomes := make([]stakeOutcome, len(variants))
	inParallel(len(variants), func(i int) { outcomes[i] = variants[i].try(t) })
	var all stakeOutcome
	for i, outcome := range outcomes {
		for _, fault := range outcome.faults {
			t.Errorf("%+v: %s", variants[i], fault)
		}
		all.protected += outcome.protected
		all.resized += outcome.resized
		all.withheld += outcome.withheld
	}
	atLeast(t, len(variants), 200, "variants")
	atLeast(t, all.protected, 10, "fixes that protect first")
	atLeast(t, all.resized, 3, "resizes in place")
	atLeast(t, all.withheld, 30, "withheld fixes")
}
