package fix

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/internal/dryrun"
)

// mutator names whatever changes a pod on admission. The API server does not say which webhook or policy did.
const mutator = "a mutating webhook or policy"

// withServerCheck returns v with the result of the API server's dry runs, which may reject the fix. If admission changed the pod's
// resources unexpectedly, the local checks run again with the admitted values.
func withServerCheck(v verdict, server serverCheck) verdict {
	if server.outcome == outcomeDeniedForSize {
		name, _ := v.intent.mostRaisedResource()
		v.server = server
		v.rejected = server.violation(name)
		return v
	}
	if server.after == nil {
		v.server = server
		return v.withOutageCheck()
	}
	predicted := resourceValues(toDryRunPod(&v.result.Spec))
	v.rejected = v.overwriteViolation(server.after, predicted)
	if v.rejected != nil {
		return v
	}
	if unforeseen := server.unexpectedChanges(predicted); len(unforeseen) > 0 {
		server.caution = check.Sentences(server.caution, fmt.Sprintf("%s sets %s.", check.Capitalize(mutator), check.Join(unforeseen)))
		in := v.intent
		in.admitted = server.after
		again := in.evaluate()
		again.intent = v.intent
		again.plan = v.plan
		v = again
	}
	v.server = server
	return v
}

// overwriteViolation returns a violation if mutating admission undoes the fix's main change, so that its command would only restart
// the pods. Otherwise it returns nil.
func (v verdict) overwriteViolation(admitted *dryrun.Pod, predicted map[resourceField]string) *policy.Violation {
	want := v.intent.want
	violation := func(name corev1.ResourceName, detail string) *policy.Violation {
		return &policy.Violation{Reason: OverwrittenByAdmission, Resource: name, By: mutator, Detail: detail}
	}
	if container := admitted.Container(want.Container); container != nil && len(container.Overwritten) > 0 {
		return violation("", "overwrites "+check.Truncate(check.Join(container.Overwritten), maxQuoted)+" in every new pod")
	}
	present := resourceValues(toDryRunPod(&v.intent.pod.Object.Spec))
	got := resourceValues(admitted)
	for _, f := range v.intent.mainFields() {
		if got[f] == predicted[f] {
			continue
		}
		currentAmount := f.numberIn(present)
		requestedAmount := f.numberIn(predicted)
		admittedAmount := f.numberIn(got)
		// An increase below 10% is not worth a restart, and a program setting that was sized for the full amount needs all of it.
		isIncrease := requestedAmount > currentAmount && admittedAmount > 0
		tooSmall := admittedAmount < currentAmount+currentAmount/10 || (admittedAmount < requestedAmount && v.intent.hasSizedSettings())
		if admittedAmount == currentAmount || (isIncrease && tooSmall) {
			return violation(f.name, fmt.Sprintf("sets %s to %s in every new pod, instead of %s", f, f.textIn(got), f.textIn(predicted)))
		}
	}
	return nil
}

// mainFields returns the limits that a fix sets or removes, and the requests that it sets without also setting the limit.
func (in intent) mainFields() (fields []resourceField) {
	container := in.want.Container
	want := in.want.Own
	if !in.want.OfContainer() {
		container = ""
		want = in.want.Pod
	}
	for _, name := range slices.Sorted(maps.Keys(facts.MergeResourceLists(want.Requests, want.Limits))) {
		if _, limit := want.Limits[name]; name != in.want.NoLimit {
			fields = append(fields, resourceField{container, limit, name})
		}
	}
	if in.want.NoLimit != "" {
		fields = append(fields, resourceField{container, true, in.want.NoLimit})
	}
	return fields
}

// unexpectedChanges describes each request or limit that differs between the dry runs with and without the fix, and whose new value
// is not the predicted one.
func (s serverCheck) unexpectedChanges(predicted map[resourceField]string) (texts []string) {
	if s.before == nil {
		return nil
	}
	before := resourceValues(s.before)
	after := resourceValues(s.after)
	for _, f := range differingFields(before, after) {
		if after[f] != predicted[f] {
			texts = append(texts, f.String()+" to "+f.textIn(after))
		}
	}
	return texts
}

// AsAdmitted returns the fix r with the requests and limits in r.Changes corrected to the values that the API server admitted in the
// dry runs with and without the fix. Without both results, r is unchanged.
func AsAdmitted(r check.Remedy) check.Remedy {
	s := dryRunStateOf(r.Check)
	if s.Before == nil || s.After == nil || len(r.Steps) == 0 {
		return r
	}
	before := resourceValues(s.Before)
	after := resourceValues(s.After)
	changes := slices.Clone(r.Changes)
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, f := range sortedFields(all) {
		i := slices.IndexFunc(changes, func(c change.FieldChange) bool { return c.Container == f.container && c.Field == f.String() })
		switch changed := before[f] != after[f]; {
		case changed && i < 0:
			changes = append(changes, change.FieldChange{Object: s.Object, Container: f.container, Field: f.String(), Old: f.textIn(before), New: f.textIn(after)})
		case changed:
			changes[i].Old = f.textIn(before)
			changes[i].New = f.textIn(after)
		case i >= 0 && changes[i].New != f.textIn(after):
			changes = slices.Delete(changes, i, i+1)
		}
	}
	r.Changes = changes
	return r
}

// resourceField is a request or limit of a container, or of the pod if container is empty.
type resourceField struct {
	container string
	limit     bool
	name      corev1.ResourceName
}

// String returns the field's name as a list of changes shows it, such as "limits.memory".
func (f resourceField) String() string {
	text := "requests." + string(f.name)
	if f.limit {
		text = "limits." + string(f.name)
	}
	if f.container == "" {
		return "resources." + text
	}
	return text
}

// textIn returns the field's value in amounts, or [change.None] if it is not set.
func (f resourceField) textIn(amounts map[resourceField]string) string {
	if text, ok := amounts[f]; ok {
		return text
	}
	return change.None
}

// numberIn returns the field's value in amounts as a number, or 0 if it is not set.
func (f resourceField) numberIn(amounts map[resourceField]string) int64 {
	q, _ := resource.ParseQuantity(amounts[f])
	return check.CountedAmount(f.name, q)
}

// resourceValues returns all requests and limits of a pod and its containers, as canonical quantity strings.
func resourceValues(pod *dryrun.Pod) map[resourceField]string {
	out := map[resourceField]string{}
	add := func(container string, r corev1.ResourceRequirements) {
		for name, q := range r.Requests {
			out[resourceField{container, false, name}] = q.String()
		}
		for name, q := range r.Limits {
			out[resourceField{container, true, name}] = q.String()
		}
	}
	if pod.Resources != nil {
		add("", *pod.Resources)
	}
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		add(container.Name, container.Resources)
	}
	return out
}

func sortedFields(amounts map[resourceField]string) []resourceField {
	return slices.SortedFunc(maps.Keys(amounts), func(left, right resourceField) int {
		return cmp.Or(cmp.Compare(left.container, right.container), cmp.Compare(left.String(), right.String()))
	})
}

func differingFields(a, b map[resourceField]string) []resourceField {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return slices.DeleteFunc(sortedFields(all), func(f resourceField) bool { return a[f] == b[f] })
}

// toDryRunPod reduces a spec to its container names, requests and limits, for comparison with the result of a dry run.
func toDryRunPod(spec *corev1.PodSpec) *dryrun.Pod {
	pod := &dryrun.Pod{Resources: spec.Resources}
	for _, container := range slices.Concat(spec.InitContainers, spec.Containers) {
		pod.Containers = append(pod.Containers, dryrun.Container{Name: container.Name, Resources: container.Resources})
	}
	return pod
}

// copyAdmittedResources overwrites the requests and limits in spec with those of the pod that the API server admitted.
func copyAdmittedResources(spec *corev1.PodSpec, admitted *dryrun.Pod) {
	spec.Resources = admitted.Resources
	for _, container := range slices.Concat(admitted.InitContainers, admitted.Containers) {
		if r := facts.ResourcesIn(spec, container.Name); r != nil {
			*r = container.Resources
		}
	}
}
