package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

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
	ask := history.UsageAsk{Match: h.Match, Progress: h.Progress, Window: usage.NewWindow(cmp.Or(h.Until, c.client.api.ServerTime(), now), cmp.Or(h.Since, usagePeriod))}
	ask.Targets, ask.UIDs = usageTargets(c.store, wanted)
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
	record, server, err := queryServers(ctx, c.client, h.Server, c.nodes.access != AccessAPI, func(server history.Server) (*usage.History, error) {
		return history.ReadUsage(ctx, server, ask)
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
	if isAskedFor := h.Since > 0 || h.Server != nil; isAskedFor {
		c.builder.FailedRead(snapshot.FailedRead{Path: usage.File, Reason: reason, Detail: detail, Request: h.requestName()})
		h.notifyLost("History is unavailable: " + cmp.Or(detail, string(reason)))
	} else if reason != snapshot.ReasonTimeout { // a cluster may have no Prometheus, so this is no failed read
		c.builder.Gap(snapshot.Gap{Path: usage.File, Reason: snapshot.ReasonNotCollected, Detail: detail})
	}
	return false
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

// namedContainers decodes only the names of a pod spec's containers.
type namedContainers struct {
	InitContainers, Containers []struct{ Name string }
}

func (n namedContainers) spec() *corev1.PodSpec {
	spec := &corev1.PodSpec{}
	for _, container := range slices.Concat(n.InitContainers, n.Containers) {
		spec.Containers = append(spec.Containers, corev1.Container{Name: container.Name})
	}
	return spec
}

// usageTargets returns the wanted workloads among the stored ones and the owners of the stored pods, and the UIDs of their pods.
func usageTargets(store *objectStore, wanted func(workload.Subject) bool) ([]usage.Target, map[types.UID]bool) {
	targets := usage.Targets{}
	uids := map[types.UID]bool{}
	for _, stored := range store.all("pods") {
		var pod struct {
			Metadata metav1.ObjectMeta
			Spec     namedContainers
		}
		if json.Unmarshal(stored.object, &pod) != nil {
			continue
		}
		if subject := usage.SubjectOf(&pod.Metadata); wanted == nil || wanted(subject) {
			targets.Add(subject, pod.Spec.spec(), pod.Metadata.Name)
			uids[pod.Metadata.UID] = true
		}
	}
	for _, kind := range sizedKinds {
		for _, stored := range store.all(kind.Resource) {
			type withTemplate struct {
				Template struct{ Spec namedContainers }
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
	return targets.Sorted(), uids
}
