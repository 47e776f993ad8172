package pullrequest

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// workloads holds the cluster's workloads and the rollouts that the change causes.
type workloads struct {
	stored      map[objectref.Object]*facts.Workload
	podsOf      map[objectref.Object][]*corev1.Pod
	limitRanges map[string][]corev1.LimitRange
	// priorities include the classes that only a pod shows.
	priorities policy.PriorityClasses
	usage      *plan.Usage

	rollouts []*Rollout
	// withoutPods name the changed workloads of which only the template is known.
	withoutPods []string
	// rejections has, for each DaemonSet, the verdicts of the nodes on which its pod stays Pending.
	rejections map[*Rollout][]podfit.Verdict
	// jobByProbe maps each pod that represents a Job or CronJob in a forecast to that workload.
	jobByProbe map[*corev1.Pod]*Rollout
}

// maxAddedPods bounds the pods that all files together add.
const maxAddedPods = 150_000

// readWorkloads indexes the cluster's workloads with their pods, priorities, usage and LimitRanges.
func (a *assessment) readWorkloads() *workloads {
	all := &workloads{
		stored: map[objectref.Object]*facts.Workload{}, podsOf: map[objectref.Object][]*corev1.Pod{}, limitRanges: map[string][]corev1.LimitRange{},
		priorities: readPriorityClasses(a.Cluster.Snap, a.Request.Head.Manifests),
		usage:      plan.ReadUsage(a.Cluster, a.Options), rejections: map[*Rollout][]podfit.Verdict{}, jobByProbe: map[*corev1.Pod]*Rollout{},
	}
	index := facts.ReadWorkloads(a.Cluster.Snap)
	for object, workload := range index {
		all.stored[keyOf(object)] = workload
	}
	for pod := range a.before.Pods {
		if workload := index.Of(pod); workload != nil && pod.DeletionTimestamp == nil {
			all.podsOf[keyOf(workload.Object)] = append(all.podsOf[keyOf(workload.Object)], pod)
		}
		class := pod.Spec.PriorityClassName
		all.priorities.Values[class] = cmp.Or(pod.Spec.Priority, all.priorities.Values[class])
	}
	ranges, _ := a.Cluster.Snap.LimitRanges()
	for _, limitRange := range ranges {
		all.limitRanges[limitRange.Namespace] = append(all.limitRanges[limitRange.Namespace], limitRange)
	}
	return all
}

// applyWorkloads simulates the rollouts of the changed workloads in a.after, with the replicas that their HPAs would choose.
func (a *assessment) applyWorkloads(objects *changes) (*workloads, error) {
	all := a.readWorkloads()
	for _, change := range objects.workloads {
		all.rollouts = append(all.rollouts, a.editedRollout(all, change))
	}
	a.applyHPAs(all, objects.hpas)
	if len(all.withoutPods) > 0 {
		a.addNote("Only the template of %s was checked, because no pod shows what admission adds.", a.list(all.withoutPods))
	}
	a.checkQuotas(all.rollouts)
	schedule := newSchedule(&a.after)
	for _, rollout := range all.rollouts {
		a.checkPriorityClass(all.priorities, rollout)
		a.checkUnsimulated(schedule, rollout)
	}
	obstacles := a.newRolloutCheck(schedule.cluster, objects.pools)
	added := 0
	for _, rollout := range all.rollouts {
		if rollout.After != nil && rollout.replicas > 0 && slices.ContainsFunc(rollout.pods, isRunning) {
			rollout.PeakUsage = all.usage.Highest(rollout.pods)
		}
		if !rollout.hasReplicas() {
			continue
		}
		added += max(rollout.replicas-len(rollout.pods), 0)
		if added > maxAddedPods {
			return nil, fmt.Errorf("the files add more than %d pods", maxAddedPods)
		}
		a.rollOut(schedule, obstacles, rollout)
	}
	// DaemonSets and Jobs follow, so that they see the nodes as the rollouts above leave them.
	for _, rollout := range slices.SortedStableFunc(slices.Values(all.rollouts), deletedFirstAndNewLast) {
		if rollout.Kind == "DaemonSet" {
			obstacles.report(rollout)
			all.rejections[rollout] = a.rollOutDaemonSet(schedule, rollout)
		} else if !rollout.hasReplicas() {
			a.addJobProbes(schedule, all, rollout)
		}
	}
	a.replaceDaemonSets(all.rollouts)
	schedule.commit()
	return all, nil
}

func isRunning(pod *corev1.Pod) bool {
	return pod.Spec.NodeName != "" && pod.Status.Phase != corev1.PodPending
}

// rollOut replaces the pods of a Deployment or StatefulSet. A new pod stays on its predecessor's node if it fits there. The other pods, and
// added replicas, are left to the forecast's scheduler.
func (a *assessment) rollOut(schedule *schedule, obstacles rolloutCheck, rollout *Rollout) {
	kept := rollout.keptPods()
	for _, surplus := range rollout.pods[len(kept):] {
		schedule.remove(surplus)
	}
	obstacles.report(rollout)
	if len(kept) > 0 && !deepEqual(rollout.Before, rollout.After) {
		schedule.replace(rollout, kept)
	}
	if rollout.After == nil {
		return
	}
	for i := len(rollout.pods); i < rollout.replicas; i++ {
		schedule.addPending(rollout.newReplica(rollout.After, i, a.now()))
	}
	a.raiseRisk(rolloutRisk(rollout))
}

func (a *assessment) now() metav1.Time { return metav1.NewTime(a.Cluster.At) }

// addJobProbes adds a trial pod of a Job or CronJob to the forecasts without and with the change, to find out whether it can be scheduled.
// Running pods are not replaced, because they keep their template.
func (a *assessment) addJobProbes(schedule *schedule, all *workloads, rollout *Rollout) {
	probe := func(overlay *scaledown.Overlay, pod *corev1.Pod) {
		if pod == nil {
			return
		}
		pod = schedule.dropUnboundVolumes(rollout.newReplica(pod, 0, a.now()))
		all.jobByProbe[pod] = rollout
		overlay.Known.Probes = append(overlay.Known.Probes, pod)
	}
	probe(&a.before, rollout.Before)
	probe(&a.after, rollout.After)
}

// rolloutRisk returns the risk of a rollout: a removed do-not-disrupt annotation, downtime, lower requests, or only that pods move.
func rolloutRisk(rollout *Rollout) report.Risk {
	if rollout.newestPod == nil {
		return report.PodsMove
	}
	before := requestsOf(rollout.Before)
	after := requestsOf(rollout.After)
	switch {
	case rollout.Before.Annotations[karpenter.DoNotDisruptAnnotation] != "" && rollout.After.Annotations[karpenter.DoNotDisruptAnnotation] == "":
		return report.Protection
	case rollout.stored != nil && rollout.stored.RolloutCausesDowntime() && !deepEqual(before, after):
		return report.Downtime
	case exceeds(before, after):
		return report.LowerRequests
	}
	return report.PodsMove
}

// applyPDBs applies the changed PodDisruptionBudgets, and recomputes the status of all of them for the new pods. It raises the risk if a
// changed one allows more disruptions.
func (a *assessment) applyPDBs(edits []edit[policyv1.PodDisruptionBudget]) error {
	if a.Cluster.PDBsErr != nil {
		return nil
	}
	edited := map[[2]string]bool{}
	var pdbs []policyv1.PodDisruptionBudget
	for _, change := range edits {
		edited[[2]string{change.Namespace, change.Name}] = true
		if change.next != nil {
			change.next.Namespace = change.Namespace
			pdbs = append(pdbs, *change.next)
		}
	}
	stored := map[[2]string]policyv1.PodDisruptionBudgetStatus{}
	for _, pdb := range a.before.PDBs {
		stored[[2]string{pdb.Namespace, pdb.Name}] = pdb.Status
		if !edited[[2]string{pdb.Namespace, pdb.Name}] {
			pdbs = append(pdbs, pdb)
		}
	}
	err := scaledown.ReplacePDBs(&a.before, &a.after, pdbs)
	a.raiseRiskForWeakerPDBs(edited, stored)
	return err
}

// raiseRiskForWeakerPDBs raises the risk if an edited PodDisruptionBudget allows more disruptions than in its stored status, and further
// if it requires no healthy pod. Both maps are keyed by namespace and name.
func (a *assessment) raiseRiskForWeakerPDBs(edited map[[2]string]bool, stored map[[2]string]policyv1.PodDisruptionBudgetStatus) {
	for _, pdb := range a.after.PDBs {
		key := [2]string{pdb.Namespace, pdb.Name}
		if old, existed := stored[key]; !edited[key] || !existed || pdb.Status.DisruptionsAllowed <= old.DisruptionsAllowed {
			continue
		}
		a.raiseRisk(report.WeakerPDB)
		if pdb.Status.DesiredHealthy == 0 {
			a.raiseRisk(report.Downtime)
		}
	}
}
