package scaledown

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Check is a reason for which an autoscaler keeps a node, as pkg/disruption names it.
type Check string

// The checks that pkg/disruption reports in other ways than by name.
const (
	CheckBudget        Check = "DisruptionBudget"
	CheckBudgetOfOne   Check = "BudgetOfOne"
	CheckTimerRestarts Check = "TimerKeepsRestarting"
	CheckPreference    Check = "Preference"
	CheckDeadNode      Check = "DeadNode"
	CheckNotSimulated  Check = "NotSimulated"
	CheckNotReplaced   Check = "DriftNotReplaced"
)

// Blocker is a row of the table of blockers, which the rules, plan and scan read.
type Blocker struct {
	// Code is the code of the finding that reports the blocker. It is empty if there is none, or if the code depends on more than the
	// check.
	Code report.Code
	// Name is the blocker's name in a list. NameOf is a format string that replaces it if the list names the workload or the
	// PodDisruptionBudget.
	Name, NameOf string
	// Short names a blocker that a pod can cause, in a cell of a table.
	Short string
	// Ends completes "It ends when".
	Ends string
	// Headline is the format string of a pool's headline, with %s for the number of nodes. If it is empty, the finding's own headline is
	// used.
	Headline string
	// Fixes returns the ways to remove the blocker, best first. It is nil if no edit can remove it.
	Fixes func(*Fixer, Block) []FixOption
	// Passes reports whether the blocker of a pod ends by itself within minutes. It is nil if it never does.
	Passes func(*Cluster, *corev1.Pod) bool
}

// BlockerOf returns the finding code, name and fixes for a scale-down check. TestEveryCheckHasARow ensures that every check has an entry.
func BlockerOf[C ~string](check C) Blocker { return blockers[Check(check)] }

// HeadlineFor returns the format string of a pool's headline for a finding code, with %s for the number of nodes, or "" if there is none.
func HeadlineFor(code report.Code) string {
	for _, b := range blockers {
		if b.Code == code && b.Headline != "" {
			return b.Headline
		}
	}
	return ""
}

func shortNameFor(code report.Code) string {
	for _, b := range blockers {
		if b.Code == code && b.Short != "" {
			return b.Short
		}
	}
	return string(code)
}

const annotationRemoved = "the annotation is removed"

var (
	pdbRow = Blocker{Code: report.PDBBlocks, Passes: (*Cluster).hasRecoveringPDB, Short: "PDB", Name: "a PDB allows no eviction", NameOf: "%s", Ends: "it allows an eviction",
		Headline: "PodDisruptionBudgets block %s", Fixes: (*Fixer).relaxPDB}
	priceLabelRow = Blocker{Code: report.MissingPriceLabels, Name: "missing instance type, zone or capacity type label", Ends: "the labels are restored",
		Fixes: (*Fixer).restorePriceLabels}
)

var blockers = map[Check]Blocker{
	// Karpenter: the NodePool.
	CheckBudget: {Code: report.BudgetZeroAlways, Name: "disruption budget", Ends: "the budget is raised", Fixes: (*Fixer).raiseZeroBudget},
	Check(disruption.CheckPolicyWhenEmpty): {Code: report.PolicyWhenEmpty, Name: "consolidationPolicy: WhenEmpty", Ends: "the policy is changed",
		Fixes: (*Fixer).consolidateUnderutilized},
	Check(disruption.CheckConsolidationNever): {Code: report.ConsolidationNever, Name: "consolidateAfter: Never", Ends: "a duration is set",
		Fixes: (*Fixer).enableConsolidation},
	Check(disruption.CheckStaticNodePool):   {Code: report.StaticNodePool, Name: "spec.replicas of the static NodePool", Ends: "spec.replicas is lowered"},
	Check(disruption.CheckNodePoolNotFound): {Code: report.NodePoolNotFound, Name: "NodePool not found", Ends: "the NodePool is usable"},

	// Karpenter: the node.
	Check(disruption.CheckNodeDoNotDisrupt): {Code: report.NodeDoNotDisrupt, Name: "karpenter.sh/do-not-disrupt on the node", Ends: annotationRemoved,
		Headline: "karpenter.sh/do-not-disrupt is set on %s", Fixes: (*Fixer).unprotectNode},
	Check(disruption.CheckNotConsolidatable): {Code: report.ConsolidateAfterRunning, Name: "consolidateAfter has not elapsed", Ends: "the timer elapses",
		Headline: "consolidateAfter has not elapsed on %s"},
	CheckTimerRestarts: {Code: report.ConsolidateAfterRunning, Name: "consolidateAfter keeps restarting", NameOf: "%s restarts consolidateAfter",
		Ends: "the timer is shortened", Fixes: (*Fixer).shortenRestartingTimer},
	Check(disruption.CheckNoNodePoolLabel): {Code: report.NodePoolNotFound, Name: "no NodePool label", Ends: "the label is restored",
		Fixes: (*Fixer).restorePoolLabel},
	Check(disruption.CheckNotInitialized):       {Code: report.NodeClaimNotInitialized, Name: "the NodeClaim is not initialized", Ends: "the node initializes"},
	Check(disruption.CheckNominated):            {Code: report.NodeNominated, Name: "nomination for a pending pod", Ends: "the pod is scheduled"},
	Check(disruption.CheckRebooting):            {Code: report.NodeRebooting, Name: "reboot for repair", Ends: "the node is Ready again"},
	Check(disruption.CheckInstanceTypeNotFound): priceLabelRow,
	Check(disruption.CheckNoCapacityType):       priceLabelRow,
	Check(disruption.CheckNoZone):               priceLabelRow,
	Check(disruption.CheckInQueue):              {Name: "being disrupted"},
	Check(disruption.CheckDeleting):             {Name: "being deleted"},
	Check(disruption.CheckNoNode):               {Name: "not registered"},
	CheckDeadNode:                               {Name: "unreachable or never initialized", Fixes: (*Fixer).deleteDeadNode},
	CheckNotReplaced:                            {Name: "drifted, but not replaced"},

	// Karpenter: checks that only choose among its disruption methods.
	Check(disruption.CheckNotManaged):      {Name: "not managed by Karpenter"},
	Check(disruption.CheckDynamicNodePool): {Name: "the NodePool is not static"},
	Check(disruption.CheckEmpty):           {Name: "empty"},
	Check(disruption.CheckNotEmpty):        {Name: "not empty"},
	Check(disruption.CheckNotDrifted):      {Name: "not drifted"},
	Check(disruption.CheckNotUnhealthy):    {Name: "not unhealthy"},
	Check(disruption.CheckDoNotRepair):     {Name: "karpenter.sh/do-not-repair on the node"},
	Check(disruption.CheckEndlessDrain):    {Name: "protected pods, and no terminationGracePeriod"},

	// Pods, for either autoscaler.
	Check(disruption.CheckPodDoNotDisrupt): {Code: report.PodDoNotDisrupt, Passes: (*Cluster).IsNewJob, Short: "do-not-disrupt", Name: "karpenter.sh/do-not-disrupt on a pod", NameOf: "karpenter.sh/do-not-disrupt on %s",
		Ends: annotationRemoved, Headline: "karpenter.sh/do-not-disrupt on pods blocks %s", Fixes: (*Fixer).unprotectPods},
	Check(disruption.CheckPDB):        pdbRow,
	Check(autoscaler.NotEnoughPDB):    pdbRow,
	Check(placement.EvictionRejected): pdbRow,
	Check(disruption.CheckSeveralPDBs): {Code: report.SeveralPDBs, Short: "several PDBs", Name: "a pod has several PDBs", NameOf: "overlapping %s", Ends: "only one selects the pod",
		Headline: "overlapping PodDisruptionBudgets block %s", Fixes: (*Fixer).dropDuplicatePDBs},
	Check(autoscaler.NotSafeToEvict): {Code: report.CAPodNotSafeToEvict, Short: "safe-to-evict", Name: "safe-to-evict is false", NameOf: "safe-to-evict=false on %s",
		Ends: annotationRemoved, Headline: "safe-to-evict annotations on pods block %s", Fixes: (*Fixer).allowPodEviction},
	Check(autoscaler.OnCompletion): {Code: report.CAPodNotSafeToEvict, Short: "safe-to-evict", Name: "a pod runs to completion", NameOf: "safe-to-evict=on-completion on %s",
		Ends: "the pod completes", Fixes: (*Fixer).allowPodEviction},
	Check(autoscaler.NotReplicated): {Code: report.CAPodWithoutController, Short: "no controller", Name: "a pod has no controller", NameOf: "no known controller: %s",
		Ends: "it is marked safe to evict", Headline: "pods without a known controller block %s", Fixes: (*Fixer).allowPodEviction},
	Check(autoscaler.ControllerNotFound): {Code: report.CAPodWithoutController, Short: "no controller", Name: "a pod's controller is missing", NameOf: "missing controller of %s",
		Ends: "the pod is gone", Fixes: (*Fixer).allowPodEviction},
	Check(autoscaler.UnmovableSystemPod): {Code: report.CASystemPodWithoutPDB, Short: "kube-system", Name: "kube-system pod without a PDB", NameOf: "no PDB for %s",
		Ends: "a PDB selects the pod", Headline: "kube-system pods without a PodDisruptionBudget block %s", Fixes: (*Fixer).allowPodEviction},
	Check(autoscaler.LocalStorage): {Code: report.CALocalStorage, Short: "local storage", Name: "a pod has local storage", NameOf: "local storage of %s",
		Ends: "it is marked safe to evict", Headline: "pods with local storage block %s", Fixes: (*Fixer).allowLocalStorageEviction},
	Check(autoscaler.MinReplicasReached): {Name: "too few replicas"},

	// Cluster Autoscaler: the node, its group and the cluster.
	Check(placement.ScaleDownDisabled): {Code: report.CAScaleDownDisabled, Name: "scale-down-disabled on the node", Ends: annotationRemoved,
		Fixes: (*Fixer).enableScaleDown},
	Check(placement.ScaleDownOff):     {Code: report.CAScaleDownDisabled, Name: "scale-down is disabled", Ends: "the flag is removed"},
	Check(placement.ClusterUnhealthy): {Code: report.CAUnready, Name: "too many nodes are not ready", Ends: "those nodes are Ready"},
	Check(placement.NotUnderutilized): {Code: report.CANotUnderutilized, Name: "not underutilized", Fixes: (*Fixer).raiseThreshold},
	Check(placement.MinSizeReached):   {Code: report.CAMinSize, Name: "the group is at its minimum"},
	Check(placement.MinCoresReached):  {Code: report.CAMinSize, Name: "at the minimum of cores"},
	Check(placement.MinMemoryReached): {Code: report.CAMinSize, Name: "at the minimum of memory"},
	Check(placement.MinGPUsReached):   {Code: report.CAMinSize, Name: "at the minimum of GPUs"},
	Check(placement.Overdue):          {Name: "scale-down is overdue"},
	Check(placement.NotACandidate):    {Name: "not a candidate"},

	// Why a node is needed even if nothing blocks it.
	Check(placement.NoPlace):        {Code: report.PodsFitNowhere, Name: "a pod fits on no other node"},
	Check(placement.SeveralNodes):   {Code: report.NeedsSeveralReplacements, Name: "needs several replacements", Fixes: (*Fixer).allowCheaperType},
	Check(placement.NoCheaper):      {Code: report.NoCheaperReplacement, Name: "no cheaper replacement", Fixes: (*Fixer).allowCheaperType},
	Check(placement.TooFewValues):   {Code: report.NoCheaperReplacement, Name: "too few types for minValues"},
	Check(placement.SpotToSpotOff):  {Code: report.SpotToSpotBarred, Name: "spot-to-spot is disabled", Fixes: (*Fixer).enableSpotToSpot},
	Check(placement.TooFewSpot):     {Code: report.SpotToSpotBarred, Name: "too few cheaper spot types"},
	Check(placement.BelowThreshold): {Code: report.BalancedScoreBelow, Name: "saves too little for Balanced", Fixes: (*Fixer).consolidateUnderutilized},
	CheckBudgetOfOne:                {Code: report.BudgetOneBarsMultiNode, Name: "a disruption budget of 1", Fixes: (*Fixer).allowTwoDisruptions},
	CheckPreference:                 {Name: "a scheduling preference", Fixes: (*Fixer).ignorePreferences},
	CheckNotSimulated:               {Name: "not simulated"},

	// The scheduling constraints that have a fix.
	Check(placement.BySpread):       {Code: report.TopologySpreadFloor, Name: "topology spread", Fixes: (*Fixer).loosenSpread},
	Check(placement.ByNodeAffinity): {Code: report.PodsFitNowhere, Name: "node affinity", Fixes: (*Fixer).removeNodeSelector},
	Check(placement.ByTaint):        {Code: report.PodsFitNowhere, Name: "a taint", Fixes: (*Fixer).tolerateSystemTaint},
	Check(placement.ByLimits): {Code: report.PodsFitNowhere, Name: "spec.limits", NameOf: "spec.limits.%s, which prevents a replacement", Ends: "the limit is raised",
		Headline: "spec.limits prevents the replacement of %s", Fixes: (*Fixer).raiseLimit},
	Check(placement.ByConsolidateAfter): {Code: report.DestinationConsolidateAfter, Name: "consolidateAfter of the nodes that would take the pods", Ends: "their timers elapse",
		Headline: "consolidateAfter of other nodes blocks %s", Fixes: (*Fixer).shortenConsolidateAfter},
}
