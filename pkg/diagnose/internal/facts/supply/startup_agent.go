package supply

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Agent is the DaemonSet that probably removes a startup taint, and how it fares on a node that still has the taint.
type Agent struct {
	DaemonSet *facts.Workload
	Taint     corev1.Taint
	// Pod is its pod on the node. Without one, Untolerated are the taints that keep it off, and Unselected says that the node's labels do.
	Pod         *corev1.Pod
	Untolerated []corev1.Taint
	Unselected  bool

	likeness int
}

// IsFailing reports whether the agent is known not to work on the node.
func (a Agent) IsFailing() bool {
	if a.Pod != nil {
		return !facts.PodReady(a.Pod)
	}
	return a.Unselected || len(a.Untolerated) > 0
}

// RemainingStartupTaints returns the startup taints of a NodeClaim that its node, which may be nil, still has.
func RemainingStartupTaints(claim *karpenter.NodeClaim, node *corev1.Node) []corev1.Taint {
	return slices.DeleteFunc(slices.Clone(claim.Spec.StartupTaints), func(startup corev1.Taint) bool {
		return node == nil || !slices.ContainsFunc(node.Spec.Taints, func(taint corev1.Taint) bool { return taint.MatchTaint(&startup) })
	})
}

// FailingAgentOf returns the first agent of a remaining startup taint that does not work on a NodeClaim's node, or nil.
func FailingAgentOf(s *snapshot.Snapshot, claim *karpenter.NodeClaim) *Agent {
	host := facts.SchedulerView(s).Host(claim.Status.NodeName)
	if host == nil {
		return nil
	}
	for _, taint := range RemainingStartupTaints(claim, host.Node) {
		if agent := agentOf(s, host, taint); agent != nil && agent.IsFailing() {
			return agent
		}
	}
	return nil
}

// agentOf returns the DaemonSet that is named after a taint, or else tolerates it by name, or nil. Of equals, one for other nodes comes last.
func agentOf(s *snapshot.Snapshot, host *podfit.Host, taint corev1.Taint) *Agent {
	var candidates []Agent
	for set := range facts.WorkloadsOfKind(s, workload.DaemonSet) {
		if likeness := likenessOf(&set, taint); likeness > 0 {
			candidates = append(candidates, agentOn(host, Agent{DaemonSet: &set, Taint: taint, likeness: likeness}))
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	rank := func(agent Agent) int {
		return slices.Index([]bool{agent.Pod != nil && agent.IsFailing(), !agent.Unselected, true}, true)
	}
	return new(slices.MinFunc(candidates, func(left, right Agent) int {
		return cmp.Or(cmp.Compare(right.likeness, left.likeness), cmp.Compare(rank(left), rank(right)), cmp.Compare(len(left.DaemonSet.Name), len(right.DaemonSet.Name)))
	}))
}

// commonWords are in the taints and names of many agents.
var commonWords = []string{"agent", "aws", "azure", "cni", "com", "csi", "io", "k8s", "kubernetes", "node", "not", "ready", "sh", "startup", "taint"}

func likenessOf(set *facts.Workload, taint corev1.Taint) (likeness int) {
	if set.Spec == nil {
		return 0
	}
	wordsOf := func(text string) []string {
		return strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	}
	isInName := func(word string) bool {
		return !slices.Contains(commonWords, word) && slices.Contains(wordsOf(set.Name), word)
	}
	if slices.ContainsFunc(wordsOf(taint.Key), isInName) {
		likeness += 2
	}
	if slices.ContainsFunc(set.Spec.Tolerations, func(toleration corev1.Toleration) bool { return toleration.Key == taint.Key }) {
		likeness++
	}
	return likeness
}

func agentOn(host *podfit.Host, agent Agent) Agent {
	set := agent.DaemonSet
	for _, pod := range host.Pods {
		if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == set.Kind && owner.Name == set.Name && pod.Namespace == set.Namespace {
			agent.Pod = pod
			return agent
		}
	}
	agent.Unselected = !podfit.MatchesNodeAffinity(&corev1.Pod{Spec: *set.Spec}, host.Node)
	for _, taint := range host.Node.Spec.Taints {
		if !IsLifecycleTaint(taint) && !Tolerates(set.Spec, taint) {
			agent.Untolerated = append(agent.Untolerated, taint)
		}
	}
	return agent
}
