package memory

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// kubeletOnly leaves of the node what its kubelet serves, for a container with a limit of 128Mi.
func kubeletOnly(file, text string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		path := "/" + strings.TrimPrefix(b.Dir("app"), "/")
		b.ForgetTree()
		b.Forget("nodes/" + b.Node + "/root/sys/fs/cgroup")
		b.Container("app").Resources.Limits["memory"] = resource.MustParse("128Mi")
		b.Files["nodes/"+b.Node+"/"+file] = strings.NewReplacer("UID", string(b.Pod().UID), "PATH", path).Replace(text)
	}
}

func kubeletMemoryFamily() bundletest.Family {
	const (
		stats   = "stats-summary.json"
		metrics = "metrics-cadvisor.txt"
	)
	summary := func(fields string) string {
		return fmt.Sprintf(`{"pods":[{"podRef":{"uid":"UID"},"containers":[{"name":"app","memory":{%s}}]}]}`, fields)
	}
	return bundletest.Family{Name: "memory by the kubelet's figures", Codes: []report.Code{report.MemoryNearLimit, report.OOMVictimChild}, Cases: []bundletest.RuleCase{
		{Name: "heap near the limit", On: bundletest.ThrottledPod, Edit: kubeletOnly(stats, summary(`"workingSetBytes":134000000,"rssBytes":130000000`)), Want: []string{"memory-near-limit@app likely"}, Reason: reasonGoIgnoresLimit, Edits: []string{"env[GOMEMLIMIT].value=104MiB"}},
		{Name: "page cache near the limit", On: bundletest.ThrottledPod, Edit: kubeletOnly(stats, summary(`"workingSetBytes":134000000,"rssBytes":30000000`)), Want: nil},
		{Name: "the working set alone", On: bundletest.ThrottledPod, Edit: kubeletOnly(stats, summary(`"workingSetBytes":134000000`)), Want: []string{"memory-near-limit@app possible"}, Reason: reasonGoIgnoresLimit, Edits: []string{"env[GOMEMLIMIT].value=104MiB"}},
		{Name: "heap near the limit, by counters", On: bundletest.ThrottledPod, Edit: kubeletOnly(metrics, "container_memory_rss{id=\"PATH\"} 1.3e+08 1796022413135\n"), Want: []string{"memory-near-limit@app likely"}},
		{Name: "processes killed, by counters", On: bundletest.ThrottledPod, Edit: kubeletOnly(metrics, "container_oom_events_total{id=\"PATH\"} 5 1796022413135\n"), Want: []string{"oom-victim-child@app likely"}, Edits: []string{"limits.memory=512Mi"}},
		{Name: "none killed, by counters", On: bundletest.ThrottledPod, Edit: kubeletOnly(metrics, "container_oom_events_total{id=\"PATH\"} 0 1796022413135\n"), Want: nil},
	}}
}
