package workload

// WatchFile is the bundle path of the samples that verify took before the snapshot.
const WatchFile = "cluster/watch.json"

// ControllerRevisions is the resource that holds the earlier templates of StatefulSets and DaemonSets.
const ControllerRevisions = "controllerrevisions"

// Pod lets a [Ref] name a single pod. It is not among [Kinds].
var Pod = Kind{"Pod", "", "pods", []string{"pod"}}

// IsPod reports whether the reference names a single pod.
func (r Ref) IsPod() bool { return r.Kind.Kind == Pod.Kind }
