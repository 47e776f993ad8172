package history

import (
	"encoding/json"
	"maps"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

const grownNamespace = "grown"

// requests has four days of two replicas of kube-state-metrics, with the usual and with exported labels. Two days ago, web went from
// one pod of 1 CPU to two of 2 CPUs with a sidecar of 100m, and old was deleted. A finished pod and a Pending one count for nothing.
func (s *stored) requests() (all []past.Series) {
	add := func(metric, pod string, from, until, value float64, labels map[string]string) {
		var samples []past.Sample
		for at := s.ago(from); !at.After(s.ago(until)); at = at.Add(2 * time.Minute) {
			samples = append(samples, past.Sample{At: at, Value: value})
		}
		for i, prefix := range []string{"", "", "exported_", "exported_"} {
			own := map[string]string{"__name__": metric, "instance": strconv.Itoa(i), "setup": prefix + "labels", "namespace": "monitoring", "pod": "kube-state-metrics-0"}
			maps.Copy(own, labels)
			delete(own, "container")
			own[prefix+"container"] = labels["container"]
			own[prefix+"namespace"] = grownNamespace
			own[prefix+"pod"] = pod
			all = append(all, past.Series{Labels: own, Samples: samples})
		}
	}
	request := func(pod string, from, until, cpus float64) {
		add("kube_pod_container_resource_requests", pod, from, until, cpus, map[string]string{"container": "app", "resource": "cpu"})
	}
	request("web-7c9f8b5d4-bbbbb", 96, 48, 1)
	request("old-6d5f7c9b84-bbbbb", 96, 48, 0.5)
	for _, pod := range []string{"web-5d4f8b7c9-bbbbb", "web-5d4f8b7c9-ccccc"} {
		request(pod, 48, 0, 2)
		add("kube_pod_init_container_info", pod, 48, 0, 1, map[string]string{"container": "proxy", "restart_policy": "Always"})
		for container, cpus := range map[string]float64{"proxy": 0.1, "migrate": 3} {
			add("kube_pod_init_container_resource_requests", pod, 48, 0, cpus, map[string]string{"container": container, "resource": "cpu"})
		}
	}
	for pod, phase := range map[string]string{"done-bbbbb": "Succeeded", "huge-bbbbb": "Pending"} {
		request(pod, 10, 0, 64)
		add("kube_pod_status_phase", pod, 10, 0, 1, map[string]string{"phase": phase})
	}
	return all
}

func TestChangeOfRequests(t *testing.T) {
	must[*corev1.Namespace](t)(admin(t).CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{Name: grownNamespace}, metav1.CreateOptions{}))
	kubeconfig := must[string](t)(live.Kubeconfig("admin", "system:masters"))
	for _, setup := range []string{"labels", "exported_labels"} {
		// A week begins before the data, which must not make every workload look new.
		for since, want := range map[string]int64{"3d": 2700, "7d": 2700, "1d": 0} {
			out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, "top", "namespaces", grownNamespace, "-o=json", "--since="+since,
				"--until="+live.now.Format(time.RFC3339), "--prometheus="+live.address, "--prometheus-match=setup="+setup)
			var top report.Top
			if err != nil || json.Unmarshal(out, &top) != nil {
				t.Fatalf("%v\n%s%s", err, errs, out)
			}
			var got int64
			for _, row := range top.Namespaces {
				got += row.Growth.CPU
			}
			if got != want || top.GrowthSince.Time.Before(live.ago(96)) {
				t.Errorf("%s, %s: grew by %dm, want %dm\n%s", setup, since, got, want, out)
			}
		}
	}
}
