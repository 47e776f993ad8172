package main

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/kubelet/cm/topologymanager"
	"k8s.io/kubernetes/pkg/kubelet/lifecycle"

	"github.com/noderes/kubectl-noderes/test/conformance"
	"github.com/noderes/kubectl-noderes/test/scenario"
)

// recorder records the hints that a provider gives to the Topology Manager.
type recorder struct {
	topologymanager.HintProvider
	node *conformance.Node
}

type hintsByResource = map[string][]topologymanager.TopologyHint

func (r recorder) GetTopologyHints(log klog.Logger, pod *corev1.Pod, container *corev1.Container, op lifecycle.Operation) hintsByResource {
	return r.record(container.Name, r.HintProvider.GetTopologyHints(log, pod, container, op))
}

func (r recorder) GetPodTopologyHints(log klog.Logger, pod *corev1.Pod, op lifecycle.Operation) hintsByResource {
	return r.record("", r.HintProvider.GetPodTopologyHints(log, pod, op))
}

func (r recorder) record(container string, offered hintsByResource) hintsByResource {
	for resource, list := range offered {
		hints := make([]scenario.Hint, len(list))
		for i, hint := range list {
			hints[i].Preferred = hint.Preferred
			if hint.NUMANodeAffinity != nil {
				hints[i].NUMA = append([]int{}, hint.NUMANodeAffinity.GetBits()...)
			}
		}
		r.node.Offered(container, resource, hints)
	}
	return offered
}
