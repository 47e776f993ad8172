package collect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/collect/internal/apiclient"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/incidents"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxSuspects bounds the workloads whose series a scan reads.
const maxSuspects = 100

// collectIncidents searches the history of a scan's pods. It stores the series, the pods and the owners of the workloads that have a sign
// of an incident, as for explain.
func (c *collector) collectIncidents(ctx context.Context, want Request) {
	h := want.History
	now := cmp.Or(c.client.api.ServerTime(), want.Now)
	window := prometheus.NewWindow(cmp.Or(h.Until, now), h.Since)
	if want.Census.Pods == nil {
		c.storeIncidents(incidents.Record{From: window.From, Until: window.Until})
		return
	}
	queries := ctx // the reads of owners outlast it
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		queries, cancel = context.WithTimeout(ctx, time.Duration(float64(time.Until(end))*usageShare))
		defer cancel()
	}
	queries = apiclient.WithSlowQueryPolicy(queries)
	ask := history.SignsAsk{Window: window, Namespace: want.Census.Pods.Namespace, Present: c.counting.outlines, IsOver: !h.Until.IsZero()}
	question := historyQuestion{Window: window, now: now, isWide: true, namespace: ask.Namespace, pods: ask.Present}
	signs, server, err := readHistory(queries, c, h, question, func(ctx context.Context, source confirmed) (*incidents.Signs, error) {
		ask.Match = source.match
		ask.Pods = source.pods
		return history.ReadSigns(ctx, source.Server, ask)
	})
	if err != nil {
		c.recordLostHistory(h, err)
		return
	}
	record := signs.Record()
	suspects := c.chooseSuspects(ctx, h, signs.Suspects(), &record)
	c.storeIncidents(record)
	if len(suspects) == 0 {
		if h.Used != nil {
			h.Used(server)
		}
		return
	}
	subjects := signs.Subjects(suspects)
	c.readSuspects(ctx, suspects, subjects)
	c.queryAndStoreHistory(queries, h, history.Ask{Window: window, Subjects: subjects, Metrics: prometheus.Metrics(), Nodes: true}, now)
}

func (c *collector) storeIncidents(record incidents.Record) {
	data, err := json.Marshal(record)
	if err == nil {
		err = c.builder.Add(incidents.File, append(data, '\n'))
	}
	if err != nil {
		c.recordGap(incidents.File, err, "")
	}
}

// chooseSuspects returns the first of the suspects that the scan selects, and notes in the record which of them are gone.
func (c *collector) chooseSuspects(ctx context.Context, h *History, all []incidents.Suspect, record *incidents.Record) (chosen []incidents.Suspect) {
	selection := c.counting.want.Pods
	all = slices.DeleteFunc(all, func(s incidents.Suspect) bool {
		isValid := apiclient.ValidatePathSegments(s.Namespace, s.Name) == nil
		mayBeInPool := len(s.Present) > 0 || c.counting.want.NodePool == ""
		return !isValid || !mayBeInPool || !selection.HasNamespace(s.Namespace)
	})
	if selectsByLabel := selection.Labels != nil && !selection.Labels.Empty(); selectsByLabel {
		slices.SortStableFunc(all, func(left, right incidents.Suspect) int { return min(len(right.Present), 1) - min(len(left.Present), 1) })
	}
	if left := len(all) - maxSuspects; left > 0 {
		detail := fmt.Sprintf("%d of the %d workloads with signs of a problem were not analyzed; scan fewer namespaces or a shorter period", left, len(all))
		c.builder.FailedRead(snapshot.FailedRead{Path: prometheus.Folder + "/workloads", Reason: snapshot.ReasonTooLarge, Detail: detail, Request: h.requestName()})
		all = all[:maxSuspects]
	}
	templates := make([]podless, len(all))
	var reads sync.WaitGroup
	for i, suspect := range all {
		if len(suspect.Present) == 0 {
			reads.Go(func() { templates[i] = c.readPodless(ctx, suspect.Subject) })
		}
	}
	reads.Wait()
	for i, suspect := range all {
		if len(suspect.Present) > 0 || selection.Labels == nil || selection.Labels.Matches(templates[i].podLabels) {
			chosen = append(chosen, suspect)
		}
		if templates[i].isGone {
			record.Gone = append(record.Gone, suspect.Subject)
		}
	}
	return chosen
}

// podless is what is known of a workload without a selected pod.
type podless struct {
	isGone    bool
	podLabels labels.Set
}

func (c *collector) readPodless(ctx context.Context, subject workload.Subject) podless {
	kind, isBuiltIn := workload.Selectable(subject.Kind)
	if subject.Kind == "Pod" || !isBuiltIn {
		return podless{isGone: subject.Kind == "Pod"}
	}
	ref := workload.Ref{Kind: kind, Namespace: subject.Namespace, Name: subject.Name}
	data, err := c.client.api.Get(ctx, workloadPath(ref), nil)
	type withTemplate struct {
		Template struct{ Metadata metav1.ObjectMeta }
	}
	var object struct {
		Spec struct {
			withTemplate
			JobTemplate struct{ Spec withTemplate }
		}
	}
	if err != nil || json.Unmarshal(data, &object) != nil {
		return podless{isGone: apiclient.HasStatus(err, http.StatusNotFound)}
	}
	if err := c.store.putRequested(kind.Resource, types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}, data); err != nil {
		c.recordGap("cluster/"+kind.Resource+".json", err, "")
	}
	return podless{podLabels: labels.Merge(object.Spec.Template.Metadata.Labels, object.Spec.JobTemplate.Spec.Template.Metadata.Labels)}
}

// readSuspects starts reading the suspects with what their fixes need. It stores each pod of the subjects, which would otherwise count as
// deleted.
func (c *collector) readSuspects(ctx context.Context, suspects []incidents.Suspect, subjects []prometheus.Subject) {
	namespaces := map[string]bool{}
	for _, suspect := range suspects {
		namespaces[suspect.Namespace] = true
		c.readNamespaceConstraints(ctx, suspect.Namespace)
		c.readWorkload(ctx, suspect.Subject)
	}
	isRead := prometheus.AnyOf(subjects)
	keep := func(pod *corev1.Pod) error {
		if !isRead(types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}) {
			return nil
		}
		c.readOwnerChain(ctx, pod.ObjectMeta.DeepCopy())
		pod.ManagedFields = resizeEntries(pod.ManagedFields)
		return c.keepSelected(selected{pods: []selectedPod{{pod: pod}}})
	}
	for namespace := range namespaces {
		c.work.Go(func() {
			if err := eachPod(ctx, c.client, apiclient.PodsPath(namespace), nil, keep); err != nil {
				c.recordGap("cluster/pods.json", err, "list pods in namespace "+namespace)
			}
		})
	}
}

// outlineOf returns what the search of a history needs of a pod.
func outlineOf(pod *corev1.Pod) *corev1.Pod {
	limits := func(containers []corev1.Container) (out []corev1.Container) {
		for i := range containers {
			out = append(out, corev1.Container{Name: containers[i].Name, Resources: corev1.ResourceRequirements{Limits: containers[i].Resources.Limits}})
		}
		return out
	}
	runs := func(statuses []corev1.ContainerStatus) (out []corev1.ContainerStatus) {
		for i := range statuses {
			out = append(out, corev1.ContainerStatus{Name: statuses[i].Name, State: corev1.ContainerState{Running: statuses[i].State.Running}})
		}
		return out
	}
	outline := &corev1.Pod{
		ObjectMeta: pod.ObjectMeta,
		Spec:       corev1.PodSpec{NodeName: pod.Spec.NodeName, InitContainers: limits(pod.Spec.InitContainers), Containers: limits(pod.Spec.Containers)},
		Status: corev1.PodStatus{Phase: pod.Status.Phase, StartTime: pod.Status.StartTime,
			InitContainerStatuses: runs(pod.Status.InitContainerStatuses), ContainerStatuses: runs(pod.Status.ContainerStatuses)},
	}
	outline.ManagedFields = nil
	return outline.DeepCopy() // the census trims the pod in place
}
