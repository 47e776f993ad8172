package karpenter

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

var (
	unsatisfiable = lazyregexp.New(`unsatisfiable topology constraint for (topology spread|pod affinity|pod anti-affinity), key=([^\s,()]+)`)
	nextPod       = lazyregexp.New(` \S+/\S+ => `)
	poolFailures  = signatures.Load("karpenter-scheduling")
)

// constraint is a rule of a pod that Karpenter could not meet with a new node.
type constraint struct{ kind, key string }

// firstPodFailures returns the failures of the first pod in a message of the form "namespace/pod => failures", repeated for each pod.
func firstPodFailures(message string) string {
	_, failures, _ := strings.Cut(message, " => ")
	if next := nextPod().FindStringIndex(failures); next != nil {
		failures = failures[:next[0]]
	}
	return strings.TrimSpace(failures)
}

// unmetConstraint returns the only constraint that Karpenter's message names for its first pod. The message lists a failure for each NodePool,
// so the constraint is not the cause if another NodePool failed on its limits or instance types.
func unmetConstraint(message string) (constraint, bool) {
	failures := firstPodFailures(message)
	if _, hasOtherCause := poolFailures.Match(failures); hasOtherCause {
		return constraint{}, false
	}
	var found []constraint
	for _, m := range unsatisfiable().FindAllStringSubmatch(failures, -1) {
		if c := (constraint{kind: m[1], key: m[2]}); !slices.Contains(found, c) {
			found = append(found, c)
		}
	}
	if len(found) != 1 {
		return constraint{}, false
	}
	return found[0], true
}

func (c constraint) String() string {
	return fmt.Sprintf("%s on %s", c.kind, check.Truncate(strings.TrimPrefix(c.key, "kubernetes.io/"), 60))
}

// loosenConstraintFix returns the fix for an unmet constraint. Karpenter's simulated nodes have no DaemonSet pods, so a pod with an
// affinity to one fits on none of them.
func (n *nodeCase) loosenConstraintFix(c constraint, pod *corev1.Pod) check.Remedy {
	r := n.PatchTemplate(pod, nil, check.Remedy{Summary: fmt.Sprintf("Make the %s in %s a preference.", c, scaledown.WorkloadName(pod)),
		Effect: "Karpenter can then launch a node for the pod, unless another constraint prevents it"})
	if c.kind == "pod affinity" && needsDaemonSetPod(n.State.Pods, pod, c.key) {
		r.Summary = fmt.Sprintf("Remove the %s from %s: Karpenter ignores DaemonSet pods when it simulates a new node.", c, scaledown.WorkloadName(pod))
	}
	return r
}

// needsDaemonSetPod reports whether the pod has a required affinity to a DaemonSet's pod.
func needsDaemonSetPod(onNode []*corev1.Pod, pod *corev1.Pod, key string) bool {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAffinity == nil {
		return false
	}
	for _, term := range pod.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		if term.TopologyKey != key {
			continue
		}
		selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
		if err == nil && slices.ContainsFunc(onNode, func(other *corev1.Pod) bool {
			return disruption.IsDaemonSetPod(other) && selector.Matches(labels.Set(other.Labels))
		}) {
			return true
		}
	}
	return false
}
