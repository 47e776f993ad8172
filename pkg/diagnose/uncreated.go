package diagnose

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/lifecycle"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// maxCreateBackoff is a controller's longest back-off after rejected pods (1000 s), plus time for the event to be written.
const maxCreateBackoff = 20 * time.Minute

// NotCreated returns a report for each selected workload whose pods the API server rejects, so that there is no pod to diagnose.
func NotCreated(s *snapshot.Snapshot, sel workload.Selection, o Options) []report.Report {
	n := facts.NewNode(s, "", o.At)
	var out []report.Report
	for _, r := range rejectionsOf(s, n, sel) {
		out = append(out, withFailedReads(s, rejectionReport(n, r)))
	}
	return out
}

// rejectionReport builds the report for a workload whose pods the API server rejects.
func rejectionReport(n *facts.Node, r lifecycle.CreateRejection) report.Report {
	findings, answer := questionOf(n.Snap, []check.Finding{lifecycle.NotCreated(n, r)}).Answer()
	return brief.Add(report.Report{
		APIVersion: report.APIVersion,
		Kind:       report.PodReport,
		Metadata:   report.Metadata{Namespace: r.Of.Namespace, Name: r.Of.Name},
		ObservedAt: metav1.NewTime(n.At),
		Versions:   n.Versions(),
		Answer:     answer,
		Findings:   check.Output(findings),
	})
}

// addRejectedPods adds the rows for pods that the API server rejected.
func (s *scanner) addRejectedPods() {
	n := facts.NewNode(s.snap, "", s.options.At)
	templates := templateLabels{snap: s.snap}
	for _, r := range rejectionsOf(s.snap, n, *s.scope.Pods) {
		missing := int(max(r.Wants-r.Has, 1)) // at least the rejected pod, even if the counts are unknown or complete
		down := missing
		if r.HasAllReplicas() {
			down = 0
		}
		report := rejectionReport(n, r)
		owner := s.ownerOf(templates.lookup(r), r.Of.Namespace)
		s.results = append(s.results, scan.Judged{Report: report, Of: report.Findings[0].Subject, Pods: missing, Down: down, Last: r.At,
			Owner: owner, Uncreated: true, Outages: s.outageOf(workload.Subject{Kind: r.Of.Kind.Kind, Namespace: r.Of.Namespace, Name: r.Of.Name}, owner)})
	}
}

// rejectionsOf returns the latest rejected pod creation of each selected workload. A label selector is matched against the pod template.
// Of the fields, only the namespace can match, because there is no pod.
func rejectionsOf(s *snapshot.Snapshot, n *facts.Node, sel workload.Selection) []lifecycle.CreateRejection {
	byLabel := sel.Labels != nil && !sel.Labels.Empty()
	if sel.SelectsPodFields() {
		return nil
	}
	templates := templateLabels{snap: s}
	return slices.DeleteFunc(latestRejections(s, n, sel.Workloads), func(r lifecycle.CreateRejection) bool {
		if byLabel {
			if set := templates.lookup(r); set == nil || !sel.Labels.Matches(set) {
				return true
			}
		}
		if len(sel.Workloads) == 0 {
			return !sel.HasNamespace(r.Of.Namespace)
		}
		return !containsWorkload(r.Of, sel.Workloads)
	})
}

// containsWorkload reports whether refs contains target. A reference without a namespace matches any namespace.
func containsWorkload(target workload.Ref, refs []workload.Ref) bool {
	return slices.ContainsFunc(refs, func(ref workload.Ref) bool {
		return ref.Kind.Kind == target.Kind.Kind && ref.Name == target.Name && (ref.Namespace == "" || ref.Namespace == target.Namespace)
	})
}

// WithoutExplained returns err, which may be joined, without the "no pods" errors that one of the reports of [NotCreated] explains.
func WithoutExplained(err error, reports []report.Report) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var remaining []error
		for _, e := range joined.Unwrap() {
			remaining = append(remaining, WithoutExplained(e, reports))
		}
		return errors.Join(remaining...)
	}
	var noPods *workload.NoPodsError
	if !errors.As(err, &noPods) {
		return err
	}
	explains := func(r report.Report) bool {
		// Any report explains an empty selection. A named workload needs its own report, or that of a deleted pod.
		if noPods.Selection != nil {
			return true
		}
		isOfDeletedPod, _ := regexp.MatchString("^(?:"+workload.PodNames(noPods.Workload)+")$", r.Metadata.Name)
		return r.Metadata.Namespace == noPods.Workload.Namespace && (r.Metadata.Name == noPods.Workload.Name || isOfDeletedPod)
	}
	if slices.ContainsFunc(reports, explains) {
		return nil
	}
	return err
}

// latestRejections returns the last rejected pod creation of each top-level workload that still lacks pods, from events and ReplicaFailure
// conditions. A ReplicaSet or Job in requested is reported itself, instead of its owner.
func latestRejections(s *snapshot.Snapshot, n *facts.Node, requested []workload.Ref) []lifecycle.CreateRejection {
	objectsByKind := map[string][]workload.Object{}
	for _, k := range workload.Kinds() {
		objectsByKind[k.Kind], _ = workloads(s, k)
	}
	var out []lifecycle.CreateRejection
	for _, r := range slices.Concat(rejectionsFromEvents(s, n, objectsByKind), rejectionsFromConditions(objectsByKind)) {
		r.Of = r.By
		if !containsWorkload(r.By, requested) {
			r.Of = topLevelOwner(objectsByKind, r.By)
		}
		out = mergeRejection(out, r)
	}
	setReplicaCounts(s, objectsByKind, out)
	return slices.DeleteFunc(out, func(r lifecycle.CreateRejection) bool { return r.HasAllReplicas() && !r.SetLacksPods })
}

// rejectionsFromEvents returns a rejection for each recent event of a controller that failed to create a pod and still lacks it.
// The caller sets the workload to report, in the field Of.
func rejectionsFromEvents(s *snapshot.Snapshot, n *facts.Node, objectsByKind map[string][]workload.Object) []lifecycle.CreateRejection {
	var out []lifecycle.CreateRejection
	daemonSets := sync.OnceValue(func() map[types.NamespacedName]*appsv1.DaemonSet { return upToDateDaemonSets(s) })
	for _, e := range n.EventsOf(func(*corev1.Event) bool { return true }, workload.CreateFailures()...) {
		kind, known := workload.KindOf(e.InvolvedObject.Kind)
		at := facts.LastSeen(e)
		// A controller that still lacked pods would have retried within the back-off, so an older event is obsolete.
		if !known || n.At.Sub(at) > maxCreateBackoff || createdPodSince(s, n, e) {
			continue
		}
		controllerRef := workload.Ref{Kind: kind, Namespace: e.InvolvedObject.Namespace, Name: e.InvolvedObject.Name}
		object, _, _ := objectOf(objectsByKind[kind.Kind], controllerRef)
		if object != nil && needsNoMorePods(object) {
			continue
		}
		r := lifecycle.CreateRejection{By: controllerRef, Message: e.Message, At: at, SetLacksPods: isReplicaSetMissingPods(kind, object),
			Because: []report.Evidence{facts.EventEvidence(e, "the controller's last attempt")}}
		if kind.Kind == workload.DaemonSet.Kind {
			if d := daemonSets()[types.NamespacedName{Namespace: controllerRef.Namespace, Name: controllerRef.Name}]; d != nil && !setDaemonSetCounts(&r, d) {
				continue
			}
		}
		out = append(out, r)
	}
	return out
}

// rejectionsFromConditions returns a rejection for each Deployment or ReplicaSet that has a ReplicaFailure condition and still lacks pods.
// The caller sets the workload to report, in the field Of.
func rejectionsFromConditions(objectsByKind map[string][]workload.Object) []lifecycle.CreateRejection {
	var out []lifecycle.CreateRejection
	for _, k := range []workload.Kind{workload.Deployment, workload.ReplicaSet} {
		for i := range objectsByKind[k.Kind] {
			o := &objectsByKind[k.Kind][i]
			if message := o.Refused(); message != "" && !needsNoMorePods(o) {
				controllerRef := workload.Ref{Kind: k, Namespace: o.Namespace, Name: o.Name}
				out = append(out, lifecycle.CreateRejection{By: controllerRef, Message: message, SetLacksPods: isReplicaSetMissingPods(k, o),
					Because: []report.Evidence{{Source: "api:" + k.Resource + "/" + o.Namespace + "/" + o.Name, Field: "status.conditions[ReplicaFailure]", Value: message}}})
			}
		}
	}
	return out
}

// mergeRejection adds r to rejections, which has one entry for each workload. A later rejection replaces the workload's entry, and
// inherits its evidence. SetLacksPods is true if it is true for either.
func mergeRejection(rejections []lifecycle.CreateRejection, r lifecycle.CreateRejection) []lifecycle.CreateRejection {
	i := slices.IndexFunc(rejections, func(other lifecycle.CreateRejection) bool { return other.Of.String() == r.Of.String() })
	if i < 0 {
		return append(rejections, r)
	}
	setLacksPods := r.SetLacksPods || rejections[i].SetLacksPods
	if r.At.After(rejections[i].At) {
		r.Because = append(r.Because, rejections[i].Because...)
		rejections[i] = r
	}
	rejections[i].SetLacksPods = setLacksPods
	return rejections
}

// setReplicaCounts records in each rejection how many replicas its workload wants and has, and whether none of them is ready.
func setReplicaCounts(s *snapshot.Snapshot, objectsByKind map[string][]workload.Object, rejections []lifecycle.CreateRejection) {
	typedWorkloads := sync.OnceValue(func() facts.Workloads { return facts.ReadWorkloads(s) })
	for i := range rejections {
		r := &rejections[i]
		if object, _, _ := objectOf(objectsByKind[r.Of.Kind.Kind], r.Of); object != nil && object.Spec.Replicas != nil {
			r.Wants = int64(*object.Spec.Replicas)
			r.Has, _ = object.Count()
		}
		r.Down = r.Wants > 0 && (r.Has == 0 || hasNoReadyPod(typedWorkloads()[facts.ObjectRefOf(r.Of)]))
	}
}

// hasNoReadyPod reports whether a workload is known to have no ready pod.
func hasNoReadyPod(owner *facts.Workload) bool {
	if owner == nil {
		return false
	}
	ready, known := owner.ReadyPods()
	return known && ready == 0
}

// upToDateDaemonSets returns the DaemonSets whose status reflects their current generation. An older controller writes no status while its
// pods are rejected, so the zero counts of a new DaemonSet mean nothing.
func upToDateDaemonSets(s *snapshot.Snapshot) map[types.NamespacedName]*appsv1.DaemonSet {
	sets, _ := s.DaemonSets()
	byName := map[types.NamespacedName]*appsv1.DaemonSet{}
	for i := range sets {
		d := &sets[i]
		hasStatus := d.Status.ObservedGeneration > 0 || d.Status.DesiredNumberScheduled > 0
		if hasStatus && d.Status.ObservedGeneration >= d.Generation {
			byName[types.NamespacedName{Namespace: d.Namespace, Name: d.Name}] = d
		}
	}
	return byName
}

// setDaemonSetCounts copies a DaemonSet's desired and current pod counts into r, and reports whether it still lacks a pod.
// With maxSurge, a rollout lacks pods even while every node has an old pod.
func setDaemonSetCounts(r *lifecycle.CreateRejection, d *appsv1.DaemonSet) (lacksPod bool) {
	r.Wants = int64(d.Status.DesiredNumberScheduled)
	r.Has = int64(d.Status.CurrentNumberScheduled)
	r.SetLacksPods = d.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType && d.Status.UpdatedNumberScheduled < d.Status.DesiredNumberScheduled
	return r.Has < r.Wants || r.SetLacksPods
}

// isReplicaSetMissingPods reports whether an object is a ReplicaSet whose status counts fewer pods than it wants.
func isReplicaSetMissingPods(kind workload.Kind, o *workload.Object) bool {
	if kind.Kind != workload.ReplicaSet.Kind || o == nil || o.Spec.Replicas == nil {
		return false
	}
	has, counted := o.Count()
	return counted && has < int64(*o.Spec.Replicas)
}

// needsNoMorePods reports whether a controller has stopped creating pods: it has all its replicas, is scaled to 0, or is a finished or
// suspended Job.
func needsNoMorePods(o *workload.Object) bool {
	if desired := o.Spec.Replicas; desired != nil {
		current, _ := o.Count()
		return current >= int64(*desired)
	}
	for _, c := range o.Status.Conditions {
		if c.Status == "True" && slices.Contains([]string{"Complete", "Failed", "Suspended"}, c.Type) {
			return true
		}
	}
	return false
}

// templateLabels has the labels of the workloads' pod templates. Each kind is decoded once, on demand.
type templateLabels struct {
	snap   *snapshot.Snapshot
	byKind map[string]map[string]labels.Set
}

// lookup returns the pod template labels of a workload whose pods were rejected, or nil if the workload was not read.
func (t *templateLabels) lookup(r lifecycle.CreateRejection) labels.Set {
	ref := r.Of
	if ref.Kind.Kind == workload.CronJob.Kind { // its Job has the pod template
		ref = r.By
	}
	if t.byKind == nil {
		t.byKind = map[string]map[string]labels.Set{}
	}
	if t.byKind[ref.Kind.Kind] == nil {
		var list struct {
			Items []struct {
				Metadata struct{ Namespace, Name string }
				Spec     struct {
					Template struct{ Metadata struct{ Labels labels.Set } }
				}
			}
		}
		if data, err := t.snap.CustomList(ref.Kind.Resource); err == nil {
			_ = json.Unmarshal(data, &list) // what cannot be decoded has no labels
		}
		byName := map[string]labels.Set{}
		for _, item := range list.Items {
			byName[item.Metadata.Namespace+"/"+item.Metadata.Name] = item.Spec.Template.Metadata.Labels
		}
		t.byKind[ref.Kind.Kind] = byName
	}
	return t.byKind[ref.Kind.Kind][ref.Namespace+"/"+ref.Name]
}

// createdPodSince reports whether the controller that event e is about has created a pod after that event.
func createdPodSince(s *snapshot.Snapshot, n *facts.Node, e corev1.Event) bool {
	at := facts.LastSeen(e)
	controller := e.InvolvedObject
	isLaterEventOfController := func(event *corev1.Event) bool {
		sameObject := event.InvolvedObject.Kind == controller.Kind && event.InvolvedObject.Namespace == controller.Namespace && event.InvolvedObject.Name == controller.Name
		return sameObject && facts.LastSeen(*event).After(at)
	}
	if len(n.EventsOf(isLaterEventOfController, "SuccessfulCreate")) > 0 {
		return true
	}
	pods, _ := s.Pods()
	return slices.ContainsFunc(pods, func(p corev1.Pod) bool {
		owner := metav1.GetControllerOfNoCopy(&p)
		controlled := owner != nil && owner.Kind == controller.Kind && owner.Name == controller.Name
		return controlled && p.Namespace == controller.Namespace && p.CreationTimestamp.After(at)
	})
}

// topLevelOwner returns the Deployment of a ReplicaSet, the CronJob of a Job, or else ref itself.
func topLevelOwner(objectsByKind map[string][]workload.Object, ref workload.Ref) workload.Ref {
	if o, _, _ := objectOf(objectsByKind[ref.Kind.Kind], ref); o != nil {
		if controller := metav1.GetControllerOfNoCopy(o); controller != nil {
			owner, _ := workload.Selectable(controller.Kind)
			// The owner counts only if it manages its pods through objects of ref's kind.
			if through, indirect := owner.Through(); indirect && through.Kind == ref.Kind.Kind {
				ref.Kind = owner
				ref.Name = controller.Name
				return ref
			}
		}
	}
	if ref.Kind.Kind != workload.ReplicaSet.Kind {
		return ref
	}
	for i := range objectsByKind[workload.Deployment.Kind] { // the ReplicaSet was not read, but its name is the Deployment's plus a hash
		o := &objectsByKind[workload.Deployment.Kind][i]
		if hash, ok := strings.CutPrefix(ref.Name, o.Name+"-"); ok && o.Namespace == ref.Namespace && !strings.Contains(hash, "-") {
			ref.Kind = workload.Deployment
			ref.Name = o.Name
			return ref
		}
	}
	return ref
}
