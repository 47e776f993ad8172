// Package fix builds the fix of a pod as an edit of the object that the pod comes from, checks the pod that results, and derives
// the changes and the undo of any fix from its edits. Rules call [Change] and its variants; the driver calls [CheckChange].
//
// These concepts have one owner each:
//
//   - The fields that a fix changes, and its undo: [Changes] and [Undoer].
//   - The steps that let a rollout finish: [CheckChange] and [CheckRollouts], which both ask package facts/rollout.
//   - One edit for several containers: [RaiseTogether] for failures, and [Together] for any fixes.
//   - What an HPA does to a fix: [CheckReplicas].
//   - The largest pod that a node or its NodePool can take: [MaxNodeMemoryFor].
//   - The size of a new limit: packages memsize and cpulimit.
//   - The edit of a program's setting: setting.Edit.
//   - What the state of Flux or Argo CD means for a fix: [SyncTroubleOf].
//   - The key or field where the fix of a managed object goes: managed.Router.
//   - The commands for a node: package nodefix.
package fix
