package collect

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readWatchedObjects reads a pod, or a workload with its revisions and pods, but no node data. It returns the workload's pods.
// A workload without pods is not an error, because its rollout may be about to create them.
func (c *collector) readWatchedObjects(ctx context.Context, ref workload.Ref) ([]selectedPod, error) {
	if ref.IsPod() {
		_, err := c.readNamedPod(ctx, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name})
		return nil, err
	}
	var selection selected
	if err := c.workload(ctx, ref, &selection); err != nil && !errors.As(err, new(*workload.NoPodsError)) {
		return nil, err
	}
	c.store.markRead("pods")
	selection.cut(mostKept)
	if ref.Kind.Kind == workload.StatefulSet.Kind || ref.Kind.Kind == workload.DaemonSet.Kind {
		c.work.Go(func() {
			if err := c.readRevisions(ctx, ref); err != nil {
				c.recordGap("cluster/"+workload.ControllerRevisions+".json", err, "list "+workload.ControllerRevisions+".apps in namespace "+ref.Namespace)
			}
		})
	}
	c.work.Go(func() { c.readFailedCreateEvents(ctx, ref) })
	return selection.pods, c.keepSelected(selection)
}

// readFailedCreateEvents reads the FailedCreate events of a workload and of its ReplicaSets or Jobs.
func (c *collector) readFailedCreateEvents(ctx context.Context, ref workload.Ref) {
	const reason = "FailedCreate"
	isOfWorkload := func(event *corev1.Event) bool {
		// The name is the workload's own, or that name followed by a dash and a generated suffix.
		return event.Reason == reason && strings.HasPrefix(event.InvolvedObject.Name+"-", ref.Name+"-")
	}
	var events []*corev1.Event
	var err error
	if c.events.needs.bySelector {
		err = c.client.eachEvent(ctx, ref.Namespace, url.Values{"fieldSelector": {"reason=" + reason}}, func(event *corev1.Event) error {
			if isOfWorkload(event) {
				events = append(events, event)
			}
			return nil
		})
	} else {
		events, err = c.events.matching(ctx, ref.Namespace, isOfWorkload)
	}
	c.storeFoundEvents(ref.Namespace, events, own, err)
}

// restartReasons are those of the events that show the restart of a container, or the eviction of its pod.
var restartReasons = []string{"Started", "Killing", "SandboxChanged", evictedReason}

// readRestartEvents reads, in the background, the events that show restarts of a workload's pods, including deleted pods.
// Earlier restarts can extend how long the workload is watched.
func (c *collector) readRestartEvents(ctx context.Context, ref workload.Ref) {
	podNames := c.events.needs.earlierPods
	if podNames == nil {
		return
	}
	c.work.Go(func() {
		events, err := c.events.matching(ctx, ref.Namespace, func(event *corev1.Event) bool {
			object := event.InvolvedObject
			return object.Kind == "Pod" && slices.Contains(restartReasons, event.Reason) && podNames.MatchString(object.Name)
		})
		c.storeFoundEvents(ref.Namespace, events, own, err)
	})
}

// podGoneError says that a pod does not exist.
type podGoneError string

func (e podGoneError) Error() string { return string(e) }

// IsGone reports whether an error says that the watched pod or workload does not exist.
func IsGone(err error) bool {
	return errors.As(err, new(*workload.NotFoundError)) || errors.As(err, new(podGoneError))
}

// Follow sets the names of the pods whose usage later reads of t cover.
func (t *Top) Follow(names []string) { t.want.Names = names }
