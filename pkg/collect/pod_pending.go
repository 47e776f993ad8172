package collect

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
)

// pendingPods records what the selected pods wait for. Its fields are read after all pods have been noted.
type pendingPods struct {
	mu sync.Mutex
	// unschedulable is set if the scheduler found no node for a pod.
	unschedulable bool
	// lacksRoom is set if a node had too little CPU or memory for such a pod.
	lacksRoom bool
	// volumeNamespaces has the namespaces of the pods with claims. A value is true if a pod there may wait for a volume.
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
	hasClaim := slices.ContainsFunc(spec.Volumes, func(volume corev1.Volume) bool { return volume.PersistentVolumeClaim != nil })
	neverRan := spec.NodeName != "" && status.Phase == corev1.PodPending && len(status.InitContainerStatuses) == 0 // so no fix resizes it
	if hasClaim && !neverRan && !p.volumeNamespaces[namespace] {
		p.volumeNamespaces[namespace] = false
	}
	for _, condition := range status.Conditions {
		if spec.NodeName != "" || condition.Type != corev1.PodScheduled || condition.Reason != corev1.PodReasonUnschedulable {
			continue
		}
		p.unschedulable = true
		p.lacksRoom = p.lacksRoom || strings.Contains(condition.Message, "Insufficient cpu") || strings.Contains(condition.Message, "Insufficient memory")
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

// readVolumeClaims reads the PersistentVolumeClaims in the namespaces of the pods that have any, and all PersistentVolumes, unless
// alreadyListed says that both were listed cluster-wide. Where a pod waits for a volume, it also reads the events of the claims.
func (c *collector) readVolumeClaims(ctx context.Context, alreadyListed bool) {
	forCheck := c.readingFor(ctx, unread.ForCheck)
	var anyWaits, anyListed bool
	for namespace, waits := range c.pending.volumeNamespaces {
		if waits {
			anyWaits = true
			c.work.Go(func() { c.readMatchingEvents(ctx, namespace, ofKind("PersistentVolumeClaim")) })
		}
		if alreadyListed || (c.objectsOnly && !waits) {
			continue
		}
		anyListed = true
		c.work.Go(func() {
			err := c.list(forCheck, "persistentvolumeclaims", "/api/v1/namespaces/"+url.PathEscape(namespace)+"/persistentvolumeclaims", nil, own)
			c.recordListGap("persistentvolumeclaims", " in namespace "+namespace, err, waits)
		})
	}
	if anyListed {
		c.work.Go(func() {
			err := c.list(forCheck, "persistentvolumes", "/api/v1/persistentvolumes", nil, ofCluster)
			c.store.setComplete("persistentvolumes", err == nil)
			c.recordListGap("persistentvolumes", "", err, anyWaits)
		})
	}
}

// recordListGap records a failed list. Unless a pod waits, only the check of a fix needs the list.
func (c *collector) recordListGap(resource, scope string, err error, podWaits bool) {
	if err == nil {
		return
	}
	if permission := "list " + resource + scope; podWaits {
		c.recordGap("cluster/"+resource+".json", err, permission)
	} else {
		c.markUnread(resource, err, permission)
	}
}
