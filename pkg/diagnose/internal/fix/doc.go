// Package fix builds the fix of a pod as an edit of the object that the pod comes from, checks the pod that results, and derives
// the changes and the undo of any fix from its edits. Rules call [Change] and its variants; the driver calls [CheckChange].
//
// These concepts have one owner each:
//
//   - The fields that a fix changes, and its undo: [Changes] and [Undoer].
//   - The steps that let a rollout finish: [CheckChange] and [CheckRollouts], which both ask package facts/rollout.
//   - One edit for several containers: [RaiseTogether] for failures, and [Together] for any fixes.
//   - The pods that a fix replaces or deletes: [Replaced] and [Deleted]. [CheckChange] adds a resize in place that keeps their files.
//   - What an HPA does to a fix: [CheckReplicas].
//   - The largest pod that a node or its NodePool can take: [MaxNodeMemoryFor].
//   - The size of a new limit: packages memsize and cpulimit.
//   - The edit of a program's setting: setting.Edit.
//   - What the state of Flux or Argo CD means for a fix: [SyncTroubleOf].
//   - The key or field where the fix of a managed object goes: managed.Router.
//   - The commands for a node: package nodefix.
//   - The fixes that only move pods: package relocate.
//
// Every fix takes these steps:
//
//  1. Read the present template: template.go, profile.Present and [RespectEdits].
//  2. Edit it, and add the steps that bring the edit to the pod unless they release other changes: intent.templateEditSteps,
//     intent.planRollout and intent.withPendingChanges.
//  3. Admit the new pod: admit.go, check.go and server.go. A request that would move by default is written out. After a refusal,
//     server_outage.go withholds a command that deletes a Ready pod first.
//  4. Compare the pods that are admitted before and after, or else the objects: [Changes] and [AsAdmitted].
//  5. Deliver: managed.Router.Deliver.
//
// Only this package may patch a pod template. A scale-down fix uses [EditTemplate], which knows paused rollouts, OnDelete and partitions. A
// change of the update strategy is a step without an edit, so that no patch contains it, unless it is the whole fix (own_old_pod.go).
package fix
