package past

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { podRule(evicted, report.EvictedNodePressure) }

// evicted reports a pod that the kubelet evicted and that was deleted or recreated since, so that no status has the cause.
func evicted(pod *Pod) []check.Finding {
	e, ok := pod.History.Evicted(pod.name)
	if !ok || pod.Object.Status.Reason != "" { // the status has the cause
		return nil
	}
	fate := "deleted"
	if pod.Object.UID != "" { // a pod that is known only from the history has no UID
		fate = "recreated"
	}
	byNode := ""
	nodeName := pod.History.NodeAt(pod.name, e.After)
	if nodeName != "" {
		byNode = " by node " + nodeName
	}
	f := check.NewFinding(report.EvictedNodePressure, report.Possible, pod.Subject(""),
		fmt.Sprintf("The pod was evicted%s %s and has since been %s. The history does not record which node resource or pod limit caused that.", byNode, pod.terminationTimeText(e), fate))
	f.Headline = fmt.Sprintf("evicted%s %s, and since %s", byNode, pod.terminationTimeText(e), fate)
	f.Because = []report.Evidence{{Source: metricSource(prometheus.PodReason), Value: "Evicted", At: metav1.NewTime(e.At)}}
	row := report.Figure{Name: "evicted", Label: screen.Pods, Prefix: "evicted "}
	f.Figures, f.Course = pod.timeline(row, func(cell int) rune {
		if pod.cellOf(e.At) == cell {
			return markKilled
		}
		return 0
	})
	f.Episode = new(report.EpisodeAt(report.SpanRemoved, e.At))
	f.Remedies = []check.Remedy{{Summary: "Check whether the node is under pressure now.", Short: "explain the node", Steps: change.ExplainNode(nodeName)}}
	if nodeName == "" {
		f.Remedies[0] = check.Remedy{Short: "raise the requests", Summary: "Set requests close to the usage. The kubelet first evicts pods that exceed their requests."}
	}
	return []check.Finding{f}
}
