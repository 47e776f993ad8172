package removals

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file finds out what made an actor remove a pod or node.

// Origin is what made an actor remove a pod or node.
type Origin struct {
	// Text is a clause, or "" if the data do not show the origin.
	Text    string
	Because []report.Evidence
}

// OriginOf returns what started a rollout, why an autoscaler scaled in, or why a consolidated node had been launched.
func (l *Log) OriginOf(r Record) Origin {
	switch {
	case r.revision != nil:
		owner := keyOf(r.Workload)
		return originOfRollout(l.objects[owner], l.events[owner], r.revision)
	case r.rescale != nil && r.rescale.Detail != "":
		by := r.rescale.Event.InvolvedObject
		kind := strings.Replace(by.Kind, trace.HPA, "HPA", 1)
		return Origin{Text: fmt.Sprintf("%s: %s", facts.KindAndName(kind, by.Name), check.Truncate(r.rescale.Detail, 100))}
	case r.Cause == trace.Underutilized || r.Cause == trace.Empty:
		if surge, ok := l.SurgeOf(r.NodeClaim); ok {
			return Origin{"the node was launched for the surge of a rollout of " + surge.Workload.Namespace + "/" + surge.Workload.Name, []report.Evidence{surge.Evidence}}
		}
	}
	return Origin{}
}

// originOfRollout says in what the two templates differ, and which tool wrote that.
func originOfRollout(owner facts.Workload, events timeline, change *revisionChange) Origin {
	if reloaded, ok := events.last(trace.Revises, change.at.Add(-sameActionWindow), change.at.Add(sameActionWindow)); ok {
		name, kind, _ := strings.Cut(reloaded.Detail, "' of type '")
		return Origin{reloadedText(kind, name), []report.Evidence{reloaded.evidence()}}
	}
	if change.old == nil || change.template == nil || len(change.old.Spec.Containers) == 0 || len(change.template.Spec.Containers) == 0 {
		return Origin{}
	}
	fields := facts.PodSpecDifferences(&change.old.Spec, &change.template.Spec)
	annotations := differingKeys(change.old.Annotations, change.template.Annotations)
	switch {
	case len(fields) > 0:
		return Origin{Text: describeFields(fields) + writerOf(owner, change, fields[0])}
	case len(annotations) > 0:
		return Origin{Text: describeAnnotations(annotations, change.template.Annotations)}
	}
	labels := slices.DeleteFunc(differingKeys(change.old.Labels, change.template.Labels), func(key string) bool { return strings.HasSuffix(key, "pod-template-hash") })
	if len(labels) > 0 {
		return Origin{Text: "only the label " + check.Truncate(labels[0], 80) + andMore(labels) + " changed"}
	}
	return Origin{Text: "the templates differ in a value that was not collected, such as an argument or a variable"}
}

func differingKeys(old, updated map[string]string) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(old)), maps.Keys(updated))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return old[key] == updated[key] })
}

func andMore[T any](all []T) string {
	if len(all) < 2 {
		return ""
	}
	return fmt.Sprintf(" and %d more", len(all)-1)
}

func describeFields(fields []facts.Difference) string {
	first := fields[0]
	name := check.Truncate(first.Field, 60)
	if variable, byReloader := strings.CutPrefix(first.Field, "env STAKATER_"); byReloader && len(fields) == 1 {
		return "Reloader changed the variable STAKATER_" + check.Truncate(variable, 60)
	}
	if first.Old+first.New == "" {
		return name + andMore(fields) + " changed"
	}
	old := cmp.Or(first.Old, "<none>")
	updated := cmp.Or(first.New, "<none>")
	if repository := old[:strings.LastIndexByte(old, '/')+1]; first.Kind == facts.OfImage && strings.HasPrefix(updated, repository) {
		old = old[len(repository):]
		updated = updated[len(repository):]
	}
	text := fmt.Sprintf("%s changed from %s to %s", name, check.Truncate(old, 40), check.Truncate(updated, 40))
	if len(fields) > 1 {
		text += ", with " + check.Plural(len(fields)-1, "other field")
	}
	return text
}

// describeAnnotations words a rollout that changed nothing but annotations, which is how tools restart a workload.
func describeAnnotations(keys []string, updated map[string]string) string {
	var source struct{ Type, Name string }
	if slices.Contains(keys, trace.ReloadedFrom) && json.Unmarshal([]byte(updated[trace.ReloadedFrom]), &source) == nil && source.Name != "" {
		return reloadedText(source.Type, source.Name)
	}
	for _, key := range keys {
		if tool := trace.WriterOf(key); tool != "" && updated[key] != "" {
			return fmt.Sprintf("%s restarted it (%s)", tool, check.Truncate(key, 80))
		}
	}
	return "only the annotation " + check.Truncate(keys[0], 80) + andMore(keys) + " changed"
}

func reloadedText(kind, name string) string {
	kind = cmp.Or(map[string]string{"SECRET": "Secret", "CONFIGMAP": "ConfigMap", "SECRETPROVIDERCLASS": "SecretProviderClass"}[kind], kind)
	return "Reloader restarted it for " + facts.KindAndName(kind, name)
}

// writerOf names the field manager that wrote a field of the workload's present template: its only one, or the only one of an image.
func writerOf(object facts.Workload, change *revisionChange, field facts.Difference) string {
	if object.Spec == nil || len(facts.PodSpecDifferences(object.Spec, &change.template.Spec)) > 0 {
		return ""
	}
	writers := slices.DeleteFunc(slices.Clone(object.Meta.ManagedFields), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Subresource != "" || entry.FieldsV1 == nil || !bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:spec"`))
	})
	if len(writers) > 1 && field.Kind == facts.OfImage {
		writers = slices.DeleteFunc(writers, func(entry metav1.ManagedFieldsEntry) bool { return !ownsImage(entry, field.Container) })
	}
	if len(writers) != 1 {
		return ""
	}
	return ", by " + check.Truncate(writers[0].Manager, 40)
}

func ownsImage(entry metav1.ManagedFieldsEntry, container string) bool {
	var fields map[string]any
	_ = json.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields) // An entry that cannot be decoded owns no fields.
	for _, key := range []string{"f:spec", "f:template", "f:spec", "f:containers", `k:{"name":"` + container + `"}`, "f:image"} {
		below, ok := fields[key].(map[string]any)
		if !ok {
			return false
		}
		fields = below
	}
	return true
}

// Surge is a rollout whose additional pod made Karpenter launch a node.
type Surge struct {
	Workload report.Subject
	Evidence report.Evidence
}

// SurgeOf returns the rollout for which a removed NodeClaim had been launched: it began in the minute before, and one of its pods was
// scheduled on the new node.
func (l *Log) SurgeOf(claimName string) (Surge, bool) {
	const maxLaunchDelay = time.Minute
	i := slices.IndexFunc(l.claims, func(c *nodeClaim) bool { return c.name == claimName })
	if i < 0 || l.claims[i].node == nil || l.claims[i].isReplacement() {
		return Surge{}, false
	}
	launched := l.claims[i].launched
	for _, pod := range l.claims[i].node.pods {
		owner := l.owners.Workload(pod.controller)
		if pod.controller.Kind != workload.ReplicaSet.Kind || pod.born.Sub(launched).Abs() > drainTime {
			continue
		}
		all := l.revisions[owner]
		for j := 1; j < len(all); j++ {
			if age := launched.Sub(all[j].at); age >= 0 && age <= maxLaunchDelay && all[j].name != all[j-1].name {
				return Surge{subjectOf(owner), all[j].evidence}, true
			}
		}
	}
	return Surge{}, false
}

// UnappliedRequests returns a pod that replaced one that the VPA evicted, and that the VPA's admission controller has not seen. The
// updater then evicts it again. It returns nil if the newest replacement has the controller's annotation, or was not read.
func (l *Log) UnappliedRequests(evictions []Record) *corev1.Pod {
	pods := l.ActivePods(evictions[len(evictions)-1].Controller)
	if len(pods) == 0 {
		return nil
	}
	newest := pods[len(pods)-1]
	_, updated := newest.Annotations["vpaUpdates"]
	if updated || newest.CreationTimestamp.Time.Before(evictions[0].At.Add(-sameActionWindow)) {
		return nil
	}
	return newest
}

// MisplacedAnnotation names the place in which a pod's workload has an annotation that only counts on the pod, or returns "".
func (l *Log) MisplacedAnnotation(r Record, key, value string) (place string, evidence report.Evidence) {
	for _, subject := range []workload.Subject{keyOf(r.Workload), r.Controller} {
		object, wasRead := l.objects[subject]
		if !wasRead || object.Template.Annotations[key] == value {
			continue
		}
		places := []struct {
			field string
			keys  map[string]string
		}{{"metadata.annotations", object.Meta.Annotations}, {"metadata.labels", object.Meta.Labels}, {"the pod template's labels", object.Template.Labels}, {"jobTemplate.metadata", nil}}
		if cronJob := facts.FindNamed(l.snap.CronJobs, subject.Namespace, subject.Name); cronJob != nil && subject.Kind == workload.CronJob.Kind {
			places[len(places)-1].keys = cronJob.Spec.JobTemplate.Annotations
		}
		for _, place := range places {
			if place.keys[key] == value {
				return place.field + " of " + facts.KindAndName(object.Kind, object.Name),
					report.Evidence{Source: sourceOf(object), Field: place.field, Value: key + ": " + value, Means: "it has an effect only as an annotation of the pod"}
			}
		}
	}
	return "", report.Evidence{}
}
