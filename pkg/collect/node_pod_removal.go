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
	// removal is how long a debug pod's deletion is retried once the API server answers. It also extends past the run's end, so that an
	// interrupt does not leave the pod behind.
	removal = 3 * time.Second
	// removalRights are the RBAC permissions that removePod needs.
	removalRights = "get and delete pods"
)

// remove deletes a debug pod, even after the run was canceled.
func (p *nodePods) remove(pod *corev1.Pod) error {
	ctx, cancel := outlasting(p.run, removal)
	defer cancel()
	return p.client.removePod(ctx, pod)
}

var (
	errStillTerminating = errors.New("its deletion has not completed yet")
	errCreationUnknown  = errors.New("it is unknown whether it was created")
)

// isSameDebugPod reports whether now is the debug pod that this run created: by UID, or by labels if the create response was lost.
func isSameDebugPod(pod, now *corev1.Pod) bool {
	if pod.UID != "" {
		return now.UID == pod.UID
	}
	return nodepod.Ours(now) && now.Labels[nodepod.RunID] == pod.Labels[nodepod.RunID]
}

// removePod deletes a debug pod without a grace period and waits until it is gone. Another pod of the same name is left alone. It retries an
// unreachable API server until ctx ends.
func (c *Client) removePod(ctx context.Context, pod *corev1.Pod) error {
	created := pod.UID != ""
	absent := 0
	var last error
	var answered time.Time // of the API server's first response
	if created {
		last = cmp.Or(c.deletePod(ctx, pod, pod.UID), errStillTerminating)
	}

	const pollInterval = 300 * time.Millisecond
	for pause := pollInterval / 16; ; pause = min(2*pause, removal/2) { // capped, so that a retry fits after the run's end
		now, err := c.getPodNow(ctx, pod.Namespace, pod.Name)
		if err == nil || refuses(err) {
			pause = min(pause, pollInterval)
			if answered.IsZero() {
				answered = time.Now()
			}
		}
		switch {
		case hasStatus(err, http.StatusNotFound):
			// A create request whose response was lost may still succeed.
			if absent++; created || absent > 3 {
				return nil
			}
			last, pause = errCreationUnknown, pollInterval
		case err == nil && !isSameDebugPod(pod, now):
			return nil
		case err == nil:
			created = true
			last = cmp.Or(c.deletePod(ctx, pod, now.UID), errStillTerminating)
		case ctx.Err() == nil || last == nil:
			last = err
		}
		if !answered.IsZero() && time.Since(answered) > removal {
			return last
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return last
		}
	}
}

// deletePod sends one request to delete the pod with this UID, without a grace period.
func (c *Client) deletePod(ctx context.Context, pod *corev1.Pod, uid types.UID) error {
	ctx, cancel := context.WithTimeout(ctx, removal)
	defer cancel()
	now := int64(0)
	_, err := c.send(ctx, http.MethodDelete, podPath(pod.Namespace, pod.Name), nil, metav1.DeleteOptions{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "DeleteOptions"}, GracePeriodSeconds: &now, Preconditions: &metav1.Preconditions{UID: &uid},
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
