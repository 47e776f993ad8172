// Package scaledown holds the facts that the rules of Karpenter, of the Cluster Autoscaler and of drains share:
// nodes with their pods and events, who manages each node, where its pods fit, and what their
// PodDisruptionBudgets allow.
//
// These concepts have one owner each:
//
//   - Whether Cluster Autoscaler removes a node, and where its groups settle: [Groups]. For Karpenter, it is verdict in rules/karpenter.
//   - The fixes of a blocker, each with its risk: the files fix_*.go, which blocker_table.go names.
//   - The cluster after edits, and what they save: [Overlay] and [Judge], after [Overlay.AfterTimers]. plan.Planner searches for those edits.
//   - The pods that any fix puts at risk, and their protection: [Guard]. A [Comparison] gives the same for a pull request.
//   - Where a managed object is edited: [RedirectToSource].
//   - The advice for an operator's PodDisruptionBudget, and the injector of a volume: operators.go and [InjectorOf].
//   - Every fix of disruption budgets, and the week that it shows: [BudgetPatch] and [WithBudgets].
//   - The nodes that left a pool, are leaving or are marked to leave: [ActivityOf].
//   - The pods that could run in a pool: [ScopeOf].
//   - The pods that keep restarting consolidateAfter: [Overlay.ChurnOn].
//   - Whether a NodePool's limits keep pods Pending: [LimitHoldOf].
//   - Whether turnover is so high that no fix may add evictions: package turnover, asked through HasDisruptiveTurnover.
//
// blocker_table.go has a row for each check of package disruption, which the rules, the search and scan all read. [Judge] subtracts the
// forecast without some edits from the forecast with them, and every saving is read from that [Effect]. Running timers decide only the
// timing of a plan. A fix that frees nodes carries a [Target], with which package verify/nodes compares each poll of verify.
//
// A node is matched to its group by its provider ID, its labels, the prefix of its name, and finally instance types and group sizes. A
// removed node is matched by its name, its evicted pods, or the sizes in scale-up events. Another node's taint is a reason for a need only
// if, under Cluster Autoscaler, that node has the room and labels for the pod, or, under Karpenter, the pod's own NodePool has the taint
// too.
package scaledown
