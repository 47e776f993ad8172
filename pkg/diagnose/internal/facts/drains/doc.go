// Package drains is the one model of a drain. It proceeds as the real one does: it cordons the nodes, evicts what the PodDisruptionBudgets
// allow, lets the controllers create pods from their present templates, schedules those, and repeats until nothing changes.
//
// The rules of eviction are those of disruption/drain, the scheduler's filters those of podfit, and new nodes come from package supply.
// Package operators says which budgets a drain lifts.
//
// It answers three questions:
//
//   - [Cluster.Simulate] drains some nodes together, and gives each pod an outcome.
//   - [Cluster.Upgrade] drains the nodes in turn, each from the state that the last one left, and gives each workload its effects.
//   - [RemainingOn] says why a node that is being drained is not empty yet.
//
// A trial is one run in one order. It follows each pod as a replica, and keeps a budget for each PodDisruptionBudget.
//
// A pod's filter is counted once for a snapshot. Each trial forks it, and passes it only the changes that concern it. The consolidation
// simulators keep their own scheduling.
//
// Where room is scarce, the order decides which pod finds none, so several fixed orders are tried (order.go). None depends on a workload's
// name. A ReplicaSet replaces a pod at its eviction, but a StatefulSet, a Job or an operator does so later, and gets the room that the
// others have left. Nearly every busy cluster has some unlucky order of an upgrade, so rare harm counts only as an interruption
// (upgrade_merge.go).
//
// Nodes are scored as by the default scheduler, by free and balanced resources and by the spread of a workload's replicas. Only a pod of
// GKE's optimize-utilization scheduler prefers the fullest node. The sizes that a NodePool can launch come from labels, from present nodes
// of the same type, and from the names of EC2's types and Azure's families. The zone labels of the EBS and Azure Disk drivers count as the
// zone.
package drains
