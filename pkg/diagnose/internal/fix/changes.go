package fix

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Changes lists what a remedy for a subject changes, with the old values as far as the snapshot, which may be nil, has them.
func Changes(s *snapshot.Snapshot, subject report.Subject, r report.Remedy) (out []change.FieldChange) {
	for _, setting := range r.Settings {
		out = append(out, change.FieldChange{Field: setting.Name, Old: setting.Was, New: setting.Value})
	}
	if len(r.Steps) == 0 {
		return out
	}
	return append(out, r.Steps.Changes(podFallback{stored{s}, subject})...)
}

// changesOfPod are the changes of a fix that has no edits, as the next pod will show them.
func (in intent) changesOfPod() []change.FieldChange {
	pod := in.pod.Object
	return change.SetResources(change.Pod(pod.Namespace, pod.Name), in.want).Changes(podFallback{stored: stored{in.pod.Snap}})
}

// podFallback takes the subject pod for the template of its workload, if that was not read. An undo must not: admission may have
// changed the pod. But its values are the ones in effect.
type podFallback struct {
	stored
	subject report.Subject
}

func (p podFallback) standsIn(o change.Object) bool {
	if p.s == nil || p.subject.Kind != "Pod" || p.hasPodSpec(o) {
		return false
	}
	pod := facts.FindNamed(p.s.Pods, p.subject.Namespace, p.subject.Name)
	if pod == nil {
		return false
	}
	ref, owned := workload.Of(&pod.ObjectMeta)
	return owned && facts.ObjectOf(ref) == o
}

func (p podFallback) ObjectJSON(o change.Object) ([]byte, error) {
	if !p.standsIn(o) {
		return p.stored.ObjectJSON(o)
	}
	pod, err := p.stored.ObjectJSON(change.Pod(p.subject.Namespace, p.subject.Name))
	if err != nil {
		return nil, err
	}
	return json.Marshal(change.InTemplate(o, json.RawMessage(pod)))
}

func (p podFallback) Exact(o change.Object, path []string, value any) bool {
	if p.standsIn(o) {
		o = change.Pod(p.subject.Namespace, p.subject.Name)
	}
	if options, _ := value.(string); options != "" && slices.Contains(path, "env") { // their order matters to an undo, but not to a reader
		return !strings.Contains(options, program.Omitted) && unredacted(options)
	}
	return p.stored.Exact(o, path, value)
}
