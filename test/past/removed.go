package past

import "time"

// Removed is the last 13 hours of Deployment moved/web. Karpenter removed node ip-n for drift 9 hours ago, with pod
// web-5d8f7c9b6d-bbbbb. A rollout replaced its successor, web-5d8f7c9b6d-ccccc, 3 hours ago by web-77c9f8d6b5-ddddd.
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
	return all
}
