package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// usagePeriod is how much usage is read without --since.
	usagePeriod = 14 * 24 * time.Hour
	// usageShare is the fraction of the remaining time for usage that the user asked for, which is the slowest read.
	usageShare = 0.9
)

// sizedKinds are the workloads whose requests can be sized.
var sizedKinds = []workload.Kind{workload.Deployment, workload.StatefulSet, workload.DaemonSet, workload.CronJob}

// collectUsage stores the usage history of the stored workloads for which wanted is true, or of all if it is nil. A failure is recorded in
// the snapshot, so that no answer suggests a review that would fail in the same way.
func (c *collector) collectUsage(ctx context.Context, h *History, now time.Time, wanted func(workload.Subject) bool) (stored bool) {
	now = cmp.Or(c.client.api.ServerTime(), now)
	ask := history.UsageAsk{Progress: h.Progress, Window: usage.NewWindow(cmp.Or(h.Until, now), cmp.Or(h.Since, usagePeriod))}
	comparedAt := now
	if !h.Until.IsZero() {
		comparedAt = time.Time{}
	}
	ask.Targets = usageTargets(c.store, wanted, comparedAt)
	if len(ask.Targets) == 0 {
		return false
	}
	if end, ok := ctx.Deadline(); ok {
		share := usageShare
		if h.Since == 0 {
			share = historyShare
		}
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, time.Duration(float64(time.Until(end))*share))
		defer cancel()
	}
	ctx = apiclient.WithSlowQueryPolicy(ctx)
	question := historyQuestion{Window: ask.Window, now: now, subjects: usage.Witnesses(ask.Targets), isWide: true, namespace: onlyNamespaceOf(ask.Targets)}
	record, server, err := readHistory(ctx, c, h, question, func(ctx context.Context, source confirmed) (*usage.History, error) {
		ask.Match = source.match
		ask.Pods = source.pods
		return history.ReadUsage(ctx, source.Server, ask)
	})
	if err == nil {
		err = c.storeUsage(h, record)
	}
	if err == nil {
		if h.Used != nil {
			h.Used(server)
		}
		return true
	}
	reason, detail := apiclient.ReasonOf(err, "")
	if mayHaveNone := errors.Is(err, errNoService) || errors.Is(err, errNoDiscovery); mayHaveNone && h.Since == 0 {
		reason = snapshot.ReasonNotCollected
	}
	gap := snapshot.Gap{Path: usage.File, Reason: reason, Detail: detail}
	if h.Since == 0 { // the answer is complete without sizes
		c.builder.Gap(gap)
		return false
	}
	c.builder.FailedRead(snapshot.FailedRead{Gap: gap, Request: h.requestName()})
	h.notifyLost("History is unavailable: " + cmp.Or(detail, string(reason)))
	return false
}

// onlyNamespaceOf returns the namespace of the sorted targets, or "" if they have several.
func onlyNamespaceOf(targets []usage.Target) string {
	if namespace := targets[0].Namespace; namespace == targets[len(targets)-1].Namespace {
		return namespace
	}
	return ""
}

// storeUsage adds the record to the snapshot, with a failed read if the history of a workload is incomplete.
func (c *collector) storeUsage(h *History, record *usage.History) error {
	record.Server = mask.Text(record.Server)
	for i := range record.Workloads { // a server's error can quote a credential
		record.Workloads[i].Unread = mask.Text(record.Workloads[i].Unread)
	}
	unread := slices.DeleteFunc(slices.Clone(record.Workloads), func(w usage.Workload) bool { return w.Unread == "" })
	if len(unread) > 0 {
		detail := fmt.Sprintf("incomplete for %d of %d workloads: %s", len(unread), len(record.Workloads), unread[0].Unread)
		c.builder.FailedRead(snapshot.FailedRead{Path: usage.Folder, Reason: snapshot.ReasonUnreadable, Detail: detail, Request: h.requestName()})
	}
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return c.builder.Add(usage.File, append(data, '\n'))
}

// specOutline decodes only the node of a pod spec, and the names and limits of its containers.
type specOutline struct {
	NodeName                   string
	InitContainers, Containers []struct {
		Name      string
		Resources struct{ Limits corev1.ResourceList }
	}
}

func (s specOutline) spec() *corev1.PodSpec {
	spec := &corev1.PodSpec{NodeName: s.NodeName}
	for i, container := range slices.Concat(s.InitContainers, s.Containers) {
		list := &spec.Containers
		if i < len(s.InitContainers) {
			list = &spec.InitContainers
		}
		*list = append(*list, corev1.Container{Name: container.Name, Resources: corev1.ResourceRequirements{Limits: container.Resources.Limits}})
	}
	return spec
}

// usageTargets returns the wanted workloads among the stored ones and the owners of the stored pods. Unless now is zero, their running
// containers must have recent samples.
func usageTargets(store *objectStore, wanted func(workload.Subject) bool, now time.Time) []usage.Target {
	targets := usage.Targets{}
	for _, pod := range storedPodOutlines(store) {
		if subject := usage.SubjectOf(&pod.ObjectMeta); wanted == nil || wanted(subject) {
			targets.Add(subject, &pod.Spec, pod.Name)
			targets.ExpectSamples(pod, now)
		}
	}
	for _, kind := range sizedKinds {
		for _, stored := range store.all(kind.Resource) {
			type withTemplate struct {
				Template struct{ Spec specOutline }
			}
			var object struct {
				Metadata struct{ Namespace, Name string }
				Spec     struct {
					withTemplate
					JobTemplate struct{ Spec withTemplate }
				}
			}
			if json.Unmarshal(stored.object, &object) != nil {
				continue
			}
			if subject := (workload.Subject{Kind: kind.Kind, Namespace: object.Metadata.Namespace, Name: object.Metadata.Name}); wanted == nil || wanted(subject) {
				targets.Add(subject, object.Spec.Template.Spec.spec(), "")
				targets.Add(subject, object.Spec.JobTemplate.Spec.Template.Spec.spec(), "")
			}
		}
	}
	return targets.Sorted()
}
