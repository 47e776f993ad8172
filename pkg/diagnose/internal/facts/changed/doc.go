// Package changed answers what changed in the template of a Deployment, StatefulSet, DaemonSet or CronJob, when, by which tool, and how
// the older pods fare. It observes a sequence, and so proves no cause.
//
//   - The revisions, with their pods and times: [HistoryOf].
//   - The change that preceded a failure, with its baseline: [Last], and [Before] if it may have begun the failure.
//   - The ConfigMap, Secret or chart that a difference stands for: [Config] and [Chart].
//   - The last change of one limit, and what was cut with it: [Limit], [EarlierSize] and [CutOf].
//   - What a pod has not got yet, and what a rollback took back: [PendingFor] and [History.Reverted].
//   - How two templates differ, and the words for it: [Between] and [Describe].
package changed
