package past

import "time"

// Removed is the last 13 hours of Deployment moved/web. Karpenter removed node ip-n for drift 9 hours ago, with pod
// web-5d8f7c9b6d-bbbbb. A rollout replaced its successor, web-5d8f7c9b6d-ccccc, 3 hours ago by web-77c9f8d6b5-ddddd.
//
// The pods of StatefulSet moved/db left their nodes 5 hours ago: db-0 in a shutdown, db-1 by the Eviction API, db-2 for Karpenter's
// reboot, and db-3 from a node that was only cordoned.
func Removed(now time.Time) (all []Series) {
	const hour = 60
	add := func(from, until int, labels ...string) {
		s := Series{Labels: map[string]string{}}
		for i := 0; i < len(labels); i += 2 {
			s.Labels[labels[i]] = labels[i+1]
		}
		for minute := from; minute >= until; minute-- {
			s.Samples = append(s.Samples, Sample{At: now.Add(-time.Duration(minute) * time.Minute), Value: 1})
		}
		all = append(all, s)
	}
	pod := func(set, suffix, node string, from, until int) {
		name := set + "-" + suffix
		add(from, until, "__name__", "kube_pod_info", "namespace", "moved", "pod", name, "uid", suffix, "node", node, "created_by_kind", "ReplicaSet", "created_by_name", set)
		add(from, until, "__name__", "kube_pod_container_status_restarts_total", "namespace", "moved", "pod", name, "uid", suffix, "container", "app")
	}
	pod("web-5d8f7c9b6d", "bbbbb", "ip-n", 13*hour, 9*hour)
	pod("web-5d8f7c9b6d", "ccccc", "ip-m", 9*hour, 3*hour)
	pod("web-77c9f8d6b5", "ddddd", "ip-m", 3*hour+1, 0)
	add(13*hour, 9*hour-1, "__name__", "kube_node_info", "node", "ip-n")
	add(13*hour, 0, "__name__", "kube_node_info", "node", "ip-m")
	add(9*hour+2, 9*hour-1, "__name__", "kube_node_spec_taint", "node", "ip-n", "key", "karpenter.sh/disrupted", "effect", "NoSchedule")
	add(9*hour+1, 0, "__name__", "karpenter_nodeclaims_disrupted_total", "nodepool", "moved", "reason", "drifted")
	for _, ordinal := range []string{"0", "1", "2", "3"} {
		name := "db-" + ordinal
		add(13*hour, 5*hour, "__name__", "kube_pod_info", "namespace", "moved", "pod", name, "uid", name, "node", "ip-"+ordinal, "created_by_kind", "StatefulSet", "created_by_name", "db")
		add(13*hour, 5*hour, "__name__", "kube_pod_container_status_restarts_total", "namespace", "moved", "pod", name, "uid", name, "container", "app")
		add(13*hour, 0, "__name__", "kube_node_info", "node", "ip-"+ordinal)
	}
	add(5*hour+1, 5*hour, "__name__", "kube_pod_status_reason", "namespace", "moved", "pod", "db-0", "uid", "db-0", "reason", "TerminationByKubelet")
	add(5*hour+1, 4*hour, "__name__", "kube_node_spec_taint", "node", "ip-0", "key", "node.kubernetes.io/not-ready", "effect", "NoSchedule")
	add(5*hour+1, 5*hour, "__name__", "kube_pod_status_disruption_reason", "namespace", "moved", "pod", "db-1", "uid", "db-1", "reason", "EvictionByEvictionAPI")
	add(5*hour+2, 5*hour-5, "__name__", "kube_node_spec_taint", "node", "ip-2", "key", "karpenter.sh/rebooting", "effect", "NoSchedule")
	add(5*hour+20, 0, "__name__", "kube_node_spec_taint", "node", "ip-3", "key", "node.kubernetes.io/unschedulable", "effect", "NoSchedule")
	return all
}
