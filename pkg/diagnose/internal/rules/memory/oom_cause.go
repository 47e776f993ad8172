package memory

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/eviction"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// metGroup is the cgroup above the pod whose limit was met: the one that the
// kernel log names, else the one that counts an oom.
func metGroup(c *facts.Pod, v oomVerdict) (string, bool) {
	for _, kill := range slices.Backward(v.kills) {
		if info := cgroup.ParsePath(kill.OOMMemcg); info.Level == cgroup.Kubepods || info.Level == cgroup.QOS {
			return kill.OOMMemcg, true
		}
	}
	for _, g := range oomOf(c).Above {
		if oom, ok := g.LocalCount("oom"); ok && oom > 0 {
			return g.Group.Path, true
		}
	}
	return "", false
}

// remaining says which causes are left of an OOM kill whose evidence is gone.
func remaining(c *facts.Pod, v oomVerdict) string {
	var left, out []string
	k := v.container
	if q, ok := k.Resources.Limits[corev1.ResourceMemory]; ok && !q.IsZero() {
		left = append(left, "the container's limit of "+q.String())
	} else {
		out = append(out, "the container has no memory limit")
	}
	if limit, ok := c.MemoryLimit(); ok && !memcg.PodLimitMirrorsContainer(c, k) {
		left = append(left, "the pod's limit of "+check.Bytes(limit))
	}
	left = append(left, "the node allocatable limit", "the node's memory")
	if n, known := systemOOMs(c); known && n == 0 {
		out = append(out, "the node has no SystemOOM event, which the kubelet emits for an OOM kill outside any cgroup limit (events expire after one hour by default)")
	}
	text := "Possible causes: " + strings.Join(left, ", ")
	if len(out) > 0 {
		text += "; " + strings.Join(out, "; ")
	}
	return text + "."
}

// systemOOMs counts the kubelet's events of OOMs of no cgroup; known is false
// where events were not collected.
func systemOOMs(c *facts.Pod) (int, bool) {
	_, err := c.Snap.Events()
	return len(systemOOMEvents(c)), err == nil
}

func remainingEvidence(c *facts.Pod, v oomVerdict) []report.Evidence {
	var out []report.Evidence
	if q, ok := v.container.Resources.Limits[corev1.ResourceMemory]; ok {
		out = append(out, c.PodField(v.container.Field("spec")+".resources.limits.memory", q.String(), "one of the limits that may have been reached"))
	}
	for _, e := range systemOOMEvents(c) {
		out = append(out, facts.EventEvidence(e, "the kubelet reported an OOM kill outside any cgroup limit: the node or a NUMA node ran out of memory"))
	}
	return out
}

// catchNextOOM is what to leave running so that the next kill leaves evidence.
func catchNextOOM(c *facts.Pod) []check.Remedy {
	return []check.Remedy{{
		Summary: "Collect a bundle right after the next kill. The kernel log and the pod's cgroup counters identify the limit.",
		Steps:   change.Plugin("collect", "pod/"+c.Object.Name, "-n", c.Object.Namespace, "-o", c.Object.Name+".tar.gz"),
		Effect:  "The kernel log names the cgroup that reached its limit; memory.events.local at each level also shows it.",
	}, {
		Summary: "Record future kills: enable a persistent journal (Storage=persistent) or ship node logs, run node-problem-detector's kernel monitor (OOMKilling events), and store container_oom_events_total and container_memory_working_set_bytes.",
		Effect:  "The kernel ring buffer keeps only a few hundred kilobytes, events expire after an hour, and a container's counters are deleted with the container.",
	}}
}

// apartFromEviction sets an OOM kill apart from an eviction of the same pod, or
// from the node's pressure at the same time, where a reader could take one for
// the other.
func apartFromEviction(c *facts.Pod, v oomVerdict) []report.Evidence {
	var out []report.Evidence
	end := v.container.End()
	if t, ok := nodepressure.LastEviction(c); ok && t.Kind != eviction.NodeCondition && t.Event != nil && end != nil && !end.FinishedAt.IsZero() {
		order := "before"
		if end.FinishedAt.After(t.At) {
			order = "after"
		}
		out = append(out, facts.EventEvidence(*t.Event, fmt.Sprintf("unrelated: the OOM kill at %s came %s the eviction, and an eviction never sets reason OOMKilled", check.UTC(end.FinishedAt.Time), order)))
	}
	if e, ok := nodepressure.ConditionEvidence(c.Node, nodepressure.SignalMemory); ok && (v.limit == limitContainer || v.limit == limitPod) {
		e.Means = "node condition; the kill was at a pod or container limit, which free node memory cannot prevent"
		out = append(out, e)
	}
	return out
}
