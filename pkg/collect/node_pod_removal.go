package collect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

const (
	// removalTimeout is how long a debug pod's deletion is retried once the API server answers. It also extends past the run's end, so
	// that an interrupt does not leave the pod behind.
	removalTimeout = 3 * time.Second
	// removalRights are the RBAC permissions that removePod needs.
	removalRights = "get and delete pods"
)

// remove deletes a debug pod, even after the run was canceled.
func (p *nodePods) remove(pod *corev1.Pod) error {
	ctx, cancel := outlasting(p.run, removalTimeout)
	defer cancel()
	return p.client.removePod(ctx, pod)
}

var (
	errStillTerminating = errors.New("its deletion has not completed yet")
	errCreationUnknown  = errors.New("it is unknown whether it was created")
)

// isSameDebugPod reports whether current is the debug pod that this run created. It compares UIDs, or labels if the response to the
// create request was lost.
func isSameDebugPod(pod, current *corev1.Pod) bool {
	if pod.UID != "" {
		return current.UID == pod.UID
	}
	return nodepod.Ours(current) && current.Labels[nodepod.RunID] == pod.Labels[nodepod.RunID]
}

// removePod deletes a debug pod without a grace period and waits until it is gone. Another pod of the same name is left alone. It retries an
// unreachable API server until ctx ends.
func (c *Client) removePod(ctx context.Context, pod *corev1.Pod) error {
	created := pod.UID != "" // without a UID, the response to the create request was lost
	notFoundCount := 0
	var lastErr error
	var firstResponse time.Time // of the API server's first response
	if created {
		lastErr = cmp.Or(c.deletePod(ctx, pod, pod.UID), errStillTerminating)
	}

	const pollInterval = 300 * time.Millisecond
	// The pause starts short and doubles. It is capped at half of removalTimeout, so that a retry fits after the run's end.
	for pause := pollInterval / 16; ; pause = min(2*pause, removalTimeout/2) {
		current, err := c.getPodNow(ctx, pod.Namespace, pod.Name)
		if serverAnswered := err == nil || refuses(err); serverAnswered {
			pause = min(pause, pollInterval)
			if firstResponse.IsZero() {
				firstResponse = time.Now()
			}
		}
		switch {
		case hasStatus(err, http.StatusNotFound):
			// A create request whose response was lost may still succeed, so in that case the pod must be missing several times.
			notFoundCount++
			if created || notFoundCount > 3 {
				return nil
			}
			lastErr = errCreationUnknown
			pause = pollInterval
		case err == nil && !isSameDebugPod(pod, current):
			return nil
		case err == nil:
			created = true
			lastErr = cmp.Or(c.deletePod(ctx, pod, current.UID), errStillTerminating)
		case ctx.Err() == nil || lastErr == nil: // the error of an ended context does not replace an earlier one
			lastErr = err
		}
		if !firstResponse.IsZero() && time.Since(firstResponse) > removalTimeout {
			return lastErr
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return lastErr
		}
	}
}

// deletePod sends one request to delete the pod with this UID, without a grace period.
func (c *Client) deletePod(ctx context.Context, pod *corev1.Pod, uid types.UID) error {
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	noGrace := int64(0)
	_, err := c.send(ctx, http.MethodDelete, podPath(pod.Namespace, pod.Name), nil, metav1.DeleteOptions{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "DeleteOptions"}, GracePeriodSeconds: &noGrace, Preconditions: &metav1.Preconditions{UID: &uid},
	})
	return err
}

// warnNotDeleted warns of a debug pod that could not be deleted.
func (p *nodePods) warnNotDeleted(pod *corev1.Pod, err error) {
	if p.Warn == nil {
		return
	}
	cleanup := change.Plugin("cleanup")
	if pod.Namespace != nodepod.DefaultNamespace {
		cleanup = cleanup.Flags("--node-pod-namespace", pod.Namespace)
	}
	_, why := reasonOf(err, removalRights)
	p.Warn(fmt.Sprintf("pod %s in namespace %s may still exist, because it could not be deleted (%s); it exits by itself within %d s of its start; %s deletes it",
		pod.Name, pod.Namespace, why, ptr.Deref(pod.Spec.ActiveDeadlineSeconds, int64(nodepod.MaxLife/time.Second)), p.Connection.Apply(cleanup.String())))
}
