package debugpods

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
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
)

const (
	// RemovalTimeout is how long a debug pod's deletion is retried once the API server answers. It also extends past the run's end, so
	// that an interrupt does not leave the pod behind.
	RemovalTimeout = 3 * time.Second
	// removalRights are the RBAC permissions that removePod needs.
	removalRights = "get and delete pods"
)

// remove deletes a debug pod, even after the run was canceled.
func (m *Manager) remove(pod *corev1.Pod) error {
	ctx, cancel := outlasting(m.run, RemovalTimeout)
	defer cancel()
	return removePod(ctx, m.client, pod)
}

var (
	ErrStillTerminating = errors.New("its deletion has not completed yet")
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
func removePod(ctx context.Context, client *apiclient.Client, pod *corev1.Pod) error {
	created := pod.UID != "" // without a UID, the response to the create request was lost
	notFoundCount := 0
	var lastErr error
	var firstResponse time.Time // of the API server's first response
	if created {
		lastErr = cmp.Or(deletePod(ctx, client, pod, pod.UID), ErrStillTerminating)
	}

	const pollInterval = 300 * time.Millisecond
	// The pause starts short and doubles. It is capped at half of RemovalTimeout, so that a retry fits after the run's end.
	for pause := pollInterval / 16; ; pause = min(2*pause, RemovalTimeout/2) {
		current, err := getPodNow(ctx, client, pod.Namespace, pod.Name)
		if serverAnswered := err == nil || apiclient.Refuses(err); serverAnswered {
			pause = min(pause, pollInterval)
			if firstResponse.IsZero() {
				firstResponse = time.Now()
			}
		}
		switch {
		case apiclient.HasStatus(err, http.StatusNotFound):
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
			lastErr = cmp.Or(deletePod(ctx, client, pod, current.UID), ErrStillTerminating)
		case ctx.Err() == nil || lastErr == nil: // the error of an ended context does not replace an earlier one
			lastErr = err
		}
		if !firstResponse.IsZero() && time.Since(firstResponse) > RemovalTimeout {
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
func deletePod(ctx context.Context, client *apiclient.Client, pod *corev1.Pod, uid types.UID) error {
	ctx, cancel := context.WithTimeout(ctx, RemovalTimeout)
	defer cancel()
	noGrace := int64(0)
	_, err := client.Send(ctx, http.MethodDelete, apiclient.PodPath(pod.Namespace, pod.Name), nil, metav1.DeleteOptions{
		APIVersion: "v1", Kind: "DeleteOptions", GracePeriodSeconds: &noGrace, Preconditions: &metav1.Preconditions{UID: &uid},
	})
	return err
}

// warnNotDeleted warns of a debug pod that could not be deleted.
func (m *Manager) warnNotDeleted(pod *corev1.Pod, err error) {
	if m.Warn == nil {
		return
	}
	cleanup := change.Plugin("cleanup")
	if pod.Namespace != nodepod.DefaultNamespace {
		cleanup = cleanup.Flags("--node-pod-namespace", pod.Namespace)
	}
	_, why := apiclient.ReasonOf(err, removalRights)
	m.Warn(fmt.Sprintf("pod %s in namespace %s may still exist, because it could not be deleted (%s); it exits by itself within %d s of its start; %s deletes it",
		pod.Name, pod.Namespace, why, ptr.Deref(pod.Spec.ActiveDeadlineSeconds, int64(nodepod.MaxLife/time.Second)), m.Connection.Apply(cleanup.String())))
}

// DeleteLeftover deletes a debug pod that another run left behind.
func DeleteLeftover(ctx context.Context, client *apiclient.Client, pod *corev1.Pod) error {
	ctx, cancel := context.WithTimeout(ctx, RemovalTimeout)
	defer cancel()
	if err := removePod(ctx, client, pod); err != nil {
		_, detail := apiclient.ReasonOf(err, removalRights)
		return errors.New(detail)
	}
	return nil
}
