package collect

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
)

// pendingPods records what the selected pods wait for. Its fields are read after all pods have been noted.
type pendingPods struct {
	mu sync.Mutex
	// unschedulable is set if the scheduler found no node for a pod.
	unschedulable bool
	// volumeNamespaces has the namespaces of the pods that may wait for a volume.
	volumeNamespaces map[string]bool
}

// record records whether a pod is unschedulable or may be waiting for a volume, so that the objects that explain it are
// collected too.
func (p *pendingPods) record(namespace string, spec *corev1.PodSpec, status *corev1.PodStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if mayWaitForVolume(spec, status) {
		p.volumeNamespaces[namespace] = true
	}
	for _, condition := range status.Conditions {
		if spec.NodeName != "" || condition.Type != corev1.PodScheduled || condition.Reason != corev1.PodReasonUnschedulable {
			continue
		}
		p.unschedulable = true
		if strings.Contains(strings.ToLower(condition.Message), "volume") {
			p.volumeNamespaces[namespace] = true
		}
	}
}

// mayWaitForVolume reports whether a pod may be waiting for a volume: it is scheduled, uses a PVC, and has started no container.
func mayWaitForVolume(spec *corev1.PodSpec, status *corev1.PodStatus) bool {
	if spec.NodeName == "" || status.Phase != corev1.PodPending {
		return false
	}
	if slices.ContainsFunc(status.InitContainerStatuses, startWasAttempted) || slices.ContainsFunc(status.ContainerStatuses, startWasAttempted) {
		return false
	}
	return slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil || v.Ephemeral != nil })
}

// startWasAttempted reports whether the kubelet has tried to start a container, which it does only after mounting the volumes.
func startWasAttempted(s corev1.ContainerStatus) bool {
	waiting := s.State.Waiting
	return waiting == nil || (waiting.Reason != "ContainerCreating" && waiting.Reason != "PodInitializing")
}

// readVolumeClaims reads the PersistentVolumeClaims and their events in each namespace where a pod waits for a volume, and all
// PersistentVolumes. If alreadyListed says that the claims and volumes were listed cluster-wide, it reads only the events.
func (c *collector) readVolumeClaims(ctx context.Context, alreadyListed bool) {
	for namespace := range c.pending.volumeNamespaces {
		namespacePath := "/api/v1/namespaces/" + url.PathEscape(namespace)
		c.work.Go(func() { c.readMatchingEvents(ctx, namespace, ofKind("PersistentVolumeClaim")) })
		if alreadyListed {
			continue
		}
		c.work.Go(func() {
			if err := c.list(ctx, "persistentvolumeclaims", namespacePath+"/persistentvolumeclaims", nil, own); err != nil {
				c.recordGap("cluster/persistentvolumeclaims.json", err, "list persistentvolumeclaims in namespace "+namespace)
			}
		})
	}
	if len(c.pending.volumeNamespaces) > 0 && !alreadyListed {
		c.work.Go(func() { _ = c.whole(ctx, "persistentvolumes", "/api/v1/persistentvolumes", "") })
	}
}
