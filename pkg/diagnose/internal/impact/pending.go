package impact

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// reportPending reports the pods that the change leaves Pending. It returns false if the forecast lacks pods because of the change, so that
// its cost cannot be compared.
func (a *assessment) reportPending(outlook *plan.Outlook, all *workloads) (allScheduled bool) {
	pending := surplusByWorkload(outlook.Before.Pending, outlook.After.Pending)
	for _, workload := range slices.Sorted(maps.Keys(pending)) {
		pods := pending[workload]
		a.addPending(workload, pods, fmt.Sprintf("%s of %s would stay Pending", check.Plural(len(pods), "pod"), workload))
	}
	a.reportPendingJobs(outlook, all)
	for _, rollout := range all.rollouts {
		if nodes := all.fullNodes[rollout]; len(nodes) > 0 {
			a.addPendingDaemonSet(rollout, nodes)
		}
	}
	slices.Sort(a.result.Pending)
	hasUnsimulatedPods := a.reportUnsimulated(outlook)
	return !hasUnsimulatedPods && len(pending) == 0
}

// reportPendingJobs reports the Jobs and CronJobs whose trial pod fits on no node, unless it fits on none without the change either.
func (a *assessment) reportPendingJobs(outlook *plan.Outlook, all *workloads) {
	unfitBefore := map[*Rollout]bool{}
	for _, pod := range outlook.Before.Unfit {
		unfitBefore[all.jobByProbe[pod]] = true
	}
	for _, pod := range outlook.After.Unfit {
		if rollout := all.jobByProbe[pod]; !unfitBefore[rollout] {
			a.addPending(rollout.String(), []*corev1.Pod{pod}, fmt.Sprintf("the pods of %s would stay Pending", rollout))
		}
	}
}

// surplusByWorkload returns, by workload, the pods in after that exceed the workload's number of pods in before. It compares counts, so a
// pod that only replaces another one is not returned.
func surplusByWorkload(before, after []*corev1.Pod) map[string][]*corev1.Pod {
	remaining := map[string]int{}
	for _, pod := range before {
		remaining[scaledown.WorkloadName(pod)]++
	}
	surplus := map[string][]*corev1.Pod{}
	for _, pod := range after {
		workload := scaledown.WorkloadName(pod)
		remaining[workload]--
		if remaining[workload] < 0 {
			surplus[workload] = append(surplus[workload], pod)
		}
	}
	return surplus
}

// addPending reports a workload's pods that fit on no node of the forecast. If the cluster has a node group whose new nodes cannot be
// simulated, it records the workload as unchecked instead.
func (a *assessment) addPending(workload string, pods []*corev1.Pod, headline string) {
	if groups := scaledown.GroupsWithoutSample(a.Cluster); len(groups) > 0 {
		a.addUnchecked(workload, "its pods fit on no known node, and what a new node of "+joinAbbreviated(groups)+" would be like is not known")
		return
	}
	for _, pod := range pods {
		a.result.Pending = append(a.result.Pending, pod.Namespace+"/"+pod.Name)
	}
	whyNoNewNode := "no autoscaler was found that would add one"
	if len(a.after.Cluster.Pools) > 0 {
		whyNoNewNode = "no NodePool can launch one within its requirements and limits"
	} else if len(a.Cluster.NodeGroups()) > 0 {
		whyNoNewNode = "no node group can add one below its maximum size"
	}
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequencePending, Severity: report.Warning, Title: "Pending", Headline: headline,
		Cause: fmt.Sprintf("No node fits %s and the pod's constraints, and %s.", describeRequests(pods[0]), whyNoNewNode),
		Fix:   "Lower the requests, relax the constraints or add capacity",
	})
}

// addPendingDaemonSet reports that a DaemonSet's pods would stay Pending on the given nodes, which have no room for them.
func (a *assessment) addPendingDaemonSet(daemonSet *Rollout, nodes []string) {
	for _, node := range nodes {
		a.result.Pending = append(a.result.Pending, daemonSet.Namespace+"/"+daemonSet.Name+"-"+node)
	}
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequencePending, Severity: report.Warning, Title: "Pending",
		Headline: fmt.Sprintf("%s of %s would stay Pending", check.Plural(len(nodes), "pod"), daemonSet),
		Cause:    fmt.Sprintf("There is no room for %s on %s, and no autoscaler makes room for a DaemonSet.", describeRequests(daemonSet.After), joinAbbreviated(nodes)),
		Fix:      "Lower the requests, or set a priorityClassName that preempts other pods",
	})
}

// describeRequests returns a phrase with a pod's total requests, such as "its requests (cpu 8, memory 4Gi)".
func describeRequests(pod *corev1.Pod) string {
	requests := requestsOf(pod)
	delete(requests, corev1.ResourcePods)
	var amounts []string
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		amount := requests[name]
		amounts = append(amounts, string(name)+" "+amount.String())
	}
	if len(amounts) == 0 {
		return "one more pod"
	}
	return "its requests (" + strings.Join(amounts, ", ") + ")"
}

// reportUnsimulated records each workload whose new pods the simulator cannot model as unchecked, and reports whether there is any.
func (a *assessment) reportUnsimulated(outlook *plan.Outlook) bool {
	reasons := map[*corev1.Pod]placement.DoubtReason{}
	podsOf := func(doubts []placement.Doubt) (pods []*corev1.Pod) {
		for _, doubt := range doubts {
			pods = append(pods, doubt.Pod)
			reasons[doubt.Pod] = doubt.Why
		}
		return pods
	}
	leftOut := surplusByWorkload(podsOf(outlook.Before.LeftOut), podsOf(outlook.After.LeftOut))
	for _, workload := range slices.Sorted(maps.Keys(leftOut)) {
		why := "ResourceClaims are not simulated"
		if reasons[leftOut[workload][0]] == placement.DoubtVolume {
			why = "a volume is local to a node or was not read"
		}
		a.addUnchecked(workload, "its new pods may stay Pending or need more nodes: "+why)
	}
	return len(leftOut) > 0
}
