// Package pullrequest says what the files of plan -f would do to a cluster.
//
//	diff ─► changed, added and deleted objects ─► overlay ─► forecast and rules ─► what is new
//
// It has no list of risks. It reports the difference between the forecasts without and with the change, and the findings that the rules
// have only with it. The part about pods needs no autoscaler.
//
// Package revision compares the files with those of --base, and knows no cluster. Package diff drops what is unchanged, and says what is
// not known. Package podfit says whether a pod fits, and "unknown" never passes. rules/proposed has the rules about what does not exist
// yet, such as the next pod of a changed workload. The rules of scan also run on the files of both revisions, which covers ConfigMaps.
//
// The next pod stays on its predecessor's node if it fits, and otherwise the simulator schedules it. Cluster Autoscaler grows the group
// with the smallest nodes that fit, up to its maximum. A DaemonSet's pod preempts pods of a lower priority. More replicas do not lower the
// memory of each, so an HPA above its memory target reaches maxReplicas.
package pullrequest
