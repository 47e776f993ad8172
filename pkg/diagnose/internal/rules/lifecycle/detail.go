package lifecycle

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// detail is a cause with its evidence and fix. Empty fields fall back on what Kubernetes itself says.
type detail struct {
	reason        report.Reason
	key, shortFix string
	headline      string
	// confidence caps that of the finding, if it is set.
	confidence   report.Confidence
	figures      []report.Figure
	because      []report.Evidence
	remedy       check.Remedy
	alternatives []check.Remedy
}

func (d detail) remedies() []check.Remedy { return append([]check.Remedy{d.remedy}, d.alternatives...) }

func detailOf(c diagnosis.Cause) detail {
	return detail{reason: c.Reason, key: c.Key, shortFix: c.ShortFix, headline: c.Headline, confidence: c.Confidence, remedy: c.Remedy, alternatives: c.Alternatives}
}

// matched is the cause that a signature stands for.
func matched(pod *facts.Pod, m signatures.Match) detail {
	d := detailOf(diagnosis.CauseOf(pod.Node, m))
	if step := steps[m.Step]; step != nil {
		d.remedy.Steps = step(pod)
	}
	return d
}

// recognize returns the cause of a message by the first table that knows it.
func recognize(pod *facts.Pod, message string, tables ...*signatures.Table) (detail, bool) {
	for _, table := range tables {
		if m, ok := table.Match(message); ok {
			return matched(pod, m), true
		}
	}
	return detail{}, false
}

// identified gives a detail the identity by which scan groups it.
func (d detail) identified(reason report.Reason, key, shortFix string) detail {
	d.reason = reason
	d.key = key
	d.shortFix = shortFix
	return d
}

// clusterNodes are all nodes; false where some may not be known.
func clusterNodes(pod *facts.Pod) ([]corev1.Node, bool) {
	nodes, err := pod.Snap.Nodes()
	return nodes, err == nil && len(nodes) > 0 && pod.Snap.Partial("cluster/nodes.json") == nil
}

// scheduledPod is a pod that runs, with its node.
type scheduledPod struct {
	pod  *corev1.Pod
	node *corev1.Node
}

// scheduledPods are the running pods of the nodes that are known.
func scheduledPods(pod *facts.Pod, nodes []corev1.Node) []scheduledPod {
	pods, err := pod.Snap.Pods()
	if err != nil {
		return nil
	}
	byName := make(map[string]*corev1.Node, len(nodes))
	for i := range nodes {
		byName[nodes[i].Name] = &nodes[i]
	}
	var out []scheduledPod
	for i := range pods {
		if n := byName[pods[i].Spec.NodeName]; n != nil && facts.IsActivePod(&pods[i]) {
			out = append(out, scheduledPod{&pods[i], n})
		}
	}
	return out
}

// allPodsKnown reports whether the pods of the whole cluster were read, so that a missing pod does not exist.
func allPodsKnown(pod *facts.Pod) bool {
	return pod.Snap.Partial("cluster/pods.json") == nil && allNamespaces(pod)
}

// names joins the distinct words of a list, up to a maximum.
func names(list []string, most int) string {
	list = slices.Compact(slices.Sorted(slices.Values(list)))
	if len(list) > most {
		list = append(list[:most:most], "others")
	}
	return check.Join(list)
}
