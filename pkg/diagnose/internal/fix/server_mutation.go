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
	"github.com/noderes/kubectl-noderes/pkg/internal/records/dryrun"
)

// mutator names whatever changes a pod on admission. The API server does not say which webhook or policy did.
const mutator = "a mutating webhook or policy"

// withAdmission adds the API server's answer to a verdict. A pod that admission has changed is checked again as it was admitted.
func withAdmission(v verdict, answer admission) verdict {
	if answer.outcome == outcomeDeniedForSize {
		name, _ := v.intent.mostRaised()
		v.server, v.rejected = answer, answer.violation(name)
		return v
	}
	if answer.after == nil {
		v.server = answer
		return v.withBlocker()
	}
	predicted := amountsOf(resourcesOf(&v.result.Spec))
	if v.rejected = v.overwritten(answer.after, predicted); v.rejected != nil {
		return v
	}
	if unforeseen := answer.unforeseen(predicted); len(unforeseen) > 0 {
		answer.caution = check.Sentences(answer.caution, fmt.Sprintf("%s sets %s.", check.Sentence(mutator), check.Join(unforeseen)))
		in := v.intent
		in.admitted = answer.after
		again := in.judge()
		again.intent, again.plan = v.intent, v.plan
		v = again
	}
	v.server = answer
	return v
}

// overwritten returns a violation if admission reverts the main change of the fix, so that the command would only restart the pods.
func (v verdict) overwritten(admitted *dryrun.Pod, predicted map[amountField]string) *policy.Violation {
	want := v.intent.want
	violation := func(name corev1.ResourceName, detail string) *policy.Violation {
		return &policy.Violation{Reason: OverwrittenByAdmission, Resource: name, By: mutator, Detail: detail}
	}
	if k := admitted.Container(want.Container); k != nil && len(k.Overwritten) > 0 {
		return violation("", "overwrites "+check.Cut(check.Join(k.Overwritten), maxQuoted)+" in every new pod")
	}
	present, got := amountsOf(resourcesOf(&v.intent.pod.Object.Spec)), amountsOf(admitted)
	for _, f := range v.intent.mainFields() {
		if got[f] == predicted[f] {
			continue
		}
		now, asked, gets := f.amount(present), f.amount(predicted), f.amount(got)
		// As in [lower], less than a tenth is not worth a restart, and a setting was sized for the full amount.
		useless := gets == now || (asked > now && gets > 0 && (gets < now+now/10 || (gets < asked && v.intent.sizesSettings())))
		if useless {
			return violation(f.name, fmt.Sprintf("sets %s to %s in every new pod, instead of %s", f, f.text(got), f.text(predicted)))
		}
	}
	return nil
}

// mainFields are the limits that a fix sets or removes, and the requests that it sets without a limit.
func (in intent) mainFields() (fields []amountField) {
	container, want := in.want.Container, in.want.Own
	if !in.want.OfContainer() {
		container, want = "", in.want.Pod
	}
	for _, name := range slices.Sorted(maps.Keys(facts.Merged(want.Requests, want.Limits))) {
		if _, limit := want.Limits[name]; name != in.want.NoLimit {
			fields = append(fields, amountField{container, limit, name})
		}
	}
	if in.want.NoLimit != "" {
		fields = append(fields, amountField{container, true, in.want.NoLimit})
	}
	return fields
}

// unforeseen names the amounts that change with the fix, but differently than the local model predicts.
func (a admission) unforeseen(predicted map[amountField]string) (texts []string) {
	if a.before == nil {
		return nil
	}
	before, after := amountsOf(a.before), amountsOf(a.after)
	for _, f := range differingFields(before, after) {
		if after[f] != predicted[f] {
			texts = append(texts, f.String()+" to "+f.text(after))
		}
	}
	return texts
}

// AsAdmitted corrects the requests and limits in a remedy's Changes to the difference between the pods that the API server admitted.
func AsAdmitted(r check.Remedy) check.Remedy {
	s := stateOf(r.Check)
	if s.Before == nil || s.After == nil || len(r.Steps) == 0 {
		return r
	}
	before, after := amountsOf(s.Before), amountsOf(s.After)
	changes := slices.Clone(r.Changes)
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, f := range sortedFields(all) {
		i := slices.IndexFunc(changes, func(c change.FieldChange) bool { return c.Container == f.container && c.Field == f.String() })
		switch changed := before[f] != after[f]; {
		case changed && i < 0:
			changes = append(changes, change.FieldChange{Object: s.Object, Container: f.container, Field: f.String(), Old: f.text(before), New: f.text(after)})
		case changed:
			changes[i].Old, changes[i].New = f.text(before), f.text(after)
		case i >= 0 && changes[i].New != f.text(after):
			changes = slices.Delete(changes, i, i+1)
		}
	}
	r.Changes = changes
	return r
}

// amountField is a request or limit of a container, or of the pod if container is empty.
type amountField struct {
	container string
	limit     bool
	name      corev1.ResourceName
}

// String is its name in Changes.
func (f amountField) String() string {
	text := "requests." + string(f.name)
	if f.limit {
		text = "limits." + string(f.name)
	}
	if f.container == "" {
		return "resources." + text
	}
	return text
}

func (f amountField) text(amounts map[amountField]string) string {
	if text, ok := amounts[f]; ok {
		return text
	}
	return change.None
}

// amount is 0 for a field that is not set.
func (f amountField) amount(amounts map[amountField]string) int64 {
	q, _ := resource.ParseQuantity(amounts[f])
	return check.CountedAmount(f.name, q)
}

// amountsOf has all requests and limits of a pod, in their canonical form.
func amountsOf(pod *dryrun.Pod) map[amountField]string {
	out := map[amountField]string{}
	add := func(container string, r corev1.ResourceRequirements) {
		for name, q := range r.Requests {
			out[amountField{container, false, name}] = q.String()
		}
		for name, q := range r.Limits {
			out[amountField{container, true, name}] = q.String()
		}
	}
	if pod.Resources != nil {
		add("", *pod.Resources)
	}
	for _, k := range slices.Concat(pod.InitContainers, pod.Containers) {
		add(k.Name, k.Resources)
	}
	return out
}

func sortedFields(amounts map[amountField]string) []amountField {
	return slices.SortedFunc(maps.Keys(amounts), func(a, b amountField) int {
		return cmp.Or(cmp.Compare(a.container, b.container), cmp.Compare(a.String(), b.String()))
	})
}

func differingFields(a, b map[amountField]string) []amountField {
	all := maps.Clone(a)
	maps.Copy(all, b)
	return slices.DeleteFunc(sortedFields(all), func(f amountField) bool { return a[f] == b[f] })
}

// resourcesOf reduces a spec to what is kept of an admitted pod.
func resourcesOf(spec *corev1.PodSpec) *dryrun.Pod {
	pod := &dryrun.Pod{Resources: spec.Resources}
	for _, k := range slices.Concat(spec.InitContainers, spec.Containers) {
		pod.Containers = append(pod.Containers, dryrun.Container{Name: k.Name, Resources: k.Resources})
	}
	return pod
}

// setAdmitted gives the containers of a predicted pod the amounts that the API server gave them.
func setAdmitted(spec *corev1.PodSpec, admitted *dryrun.Pod) {
	spec.Resources = admitted.Resources
	for _, k := range slices.Concat(admitted.InitContainers, admitted.Containers) {
		if r := facts.ResourcesIn(spec, k.Name); r != nil {
			*r = k.Resources
		}
	}
}
