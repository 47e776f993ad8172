package fix

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const vpaKind = "VerticalPodAutoscaler"

// vpa is what the VerticalPodAutoscaler of a pod's workload does to one of its containers.
type vpa struct {
	change.Object
	// notes are its webhook's changes to this pod, such as "memory request" or "cpu capped to maxAllowed".
	notes []string
	// spec is nil if the object was not read. Otherwise it takes precedence over notes, because it applies to the next pod.
	spec   *vpaSpec
	policy vpaPolicy
	meta   metav1.ObjectMeta
}

type vpaSpec struct {
	UpdatePolicy   struct{ UpdateMode string }
	ResourcePolicy struct{ ContainerPolicies []json.RawMessage }
}

type vpaPolicy struct {
	ContainerName, Mode, ControlledValues string
	ControlledResources                   *[]corev1.ResourceName
	MinAllowed, MaxAllowed                corev1.ResourceList
	// fields are all of the entry.
	fields map[string]any
}

func decodeVPAPolicy(entry json.RawMessage) (p vpaPolicy) {
	if json.Unmarshal(entry, &p) != nil || json.Unmarshal(entry, &p.fields) != nil {
		return vpaPolicy{}
	}
	return p
}

// listedVPA has the fields that decide whether a VerticalPodAutoscaler controls a pod.
type listedVPA struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		TargetRef    struct{ Kind, Name string }
		UpdatePolicy struct{ UpdateMode string }
	}
}

// activeVPAName names the VerticalPodAutoscaler that applies to the workload's next pod, "" for none. As in the admission controller, that is
// the oldest one that is not Off, and then the first by name. noted is the VPA that updated this pod, and counts unless the list rules it
// out.
func activeVPAName(c *facts.Pod, noted string) string {
	const listName = "verticalpodautoscalers"
	var list struct{ Items []listedVPA }
	if c.Snap == nil {
		return noted
	}
	if data, err := c.Snap.CustomList(listName); err != nil || json.Unmarshal(data, &list) != nil {
		return noted
	}
	targets := scaleTargets(c)
	inNamespace := func(v listedVPA) bool { return v.Metadata.Namespace == c.Object.Namespace }
	wasRead := c.Snap.Partial("cluster/"+listName+".json") == nil && (len(list.Items) == 0 || slices.ContainsFunc(list.Items, inNamespace))
	// The list decides for a target of a known kind. Another kind may be an owner that was not read.
	undecided := func(v listedVPA) bool {
		knownKind := slices.ContainsFunc(targets, func(o change.Object) bool { return o.Kind == v.Spec.TargetRef.Kind })
		return inNamespace(v) && v.Metadata.Name == noted && !knownKind
	}
	if wasRead && !slices.ContainsFunc(list.Items, undecided) {
		noted = ""
	}
	active := slices.DeleteFunc(list.Items, func(v listedVPA) bool {
		target := change.Object{Kind: v.Spec.TargetRef.Kind, Namespace: v.Metadata.Namespace, Name: v.Spec.TargetRef.Name}
		return v.Spec.UpdatePolicy.UpdateMode == "Off" || !slices.Contains(targets, target)
	})
	if len(active) == 0 {
		return noted
	}
	return slices.MinFunc(active, func(a, b listedVPA) int {
		return cmp.Or(a.Metadata.CreationTimestamp.Compare(b.Metadata.CreationTimestamp.Time), cmp.Compare(a.Metadata.Name, b.Metadata.Name))
	}).Metadata.Name
}

// vpaOf returns the VerticalPodAutoscaler that sizes the container in the workload's next pod, or nil if none is known.
func vpaOf(c *facts.Pod, container string) *vpa {
	name, updates := workload.VPAUpdates(&c.Object.ObjectMeta)
	name = activeVPAName(c, name)
	k, known := c.ContainerNamed(container)
	if name == "" || !known || k.Init {
		return nil
	}
	v := readVPA(c, name)
	for part := range strings.SplitSeq(updates, "; ") {
		if notes, ok := strings.CutPrefix(part, fmt.Sprintf("container %d: ", k.Index)); ok {
			v.notes = strings.Split(notes, ", ")
		}
	}
	for _, entry := range ptr.Deref(v.spec, vpaSpec{}).ResourcePolicy.ContainerPolicies {
		p := decodeVPAPolicy(entry)
		if fallback := p.ContainerName == "*" && v.policy.ContainerName == ""; fallback || p.ContainerName == container {
			v.policy = p
		}
	}
	return v
}

func readVPA(c *facts.Pod, name string) *vpa {
	v := &vpa{Object: change.Object{APIVersion: "autoscaling.k8s.io/v1", Kind: vpaKind, Namespace: c.Object.Namespace, Name: name}}
	var object struct {
		Metadata metav1.ObjectMeta
		Spec     *vpaSpec
	}
	if data, err := (snapshotStore{c.Snap}).ObjectJSON(v.Object); err == nil && json.Unmarshal(data, &object) == nil && object.Spec != nil {
		v.spec, v.meta = object.Spec, object.Metadata
	}
	return v
}

// StopVPAEvictions completes a remedy that sets updateMode: Initial. It adds no edit unless the pod's VerticalPodAutoscaler was read.
func StopVPAEvictions(c *facts.Pod, r check.Remedy) check.Remedy {
	const mode = "Initial"
	v := readVPA(c, activeVPAName(c, ""))
	switch {
	case v.spec == nil:
		return r
	case v.spec.UpdatePolicy.UpdateMode == mode:
		return check.NoChange(fmt.Sprintf("%s %s now has updateMode: %s.", vpaKind, v.Name, mode))
	}
	r.Steps = change.MergePatch(v.Object, change.Field(mode, "spec", "updatePolicy", "updateMode"))
	r.Warn(report.CautionSideEffect, "Running pods keep their requests, even if these become too low.")
	return ToManager(facts.ManagerOf(&v.meta, nil), v.Object, r)
}

// controls reports whether the VPA overwrites the request and the limit of a resource.
func (v *vpa) controls(name corev1.ResourceName) (request, limit bool) {
	if v.spec == nil {
		return slices.Contains(v.notes, string(name)+" request"), slices.Contains(v.notes, string(name)+" limit")
	}
	resources := ptr.Deref(v.policy.ControlledResources, []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory})
	request = v.spec.UpdatePolicy.UpdateMode != "Off" && v.policy.Mode != "Off" && slices.Contains(resources, name)
	return request, request && v.policy.ControlledValues != "RequestsOnly"
}

// boundsToSet returns which of "minAllowed" and "maxAllowed" to set so that the VPA chooses request. It may need both, because minAllowed
// must not exceed maxAllowed.
func (v *vpa) boundsToSet(name corev1.ResourceName, now, request resource.Quantity) []string {
	moved, opposite, bound, direction := "minAllowed", "maxAllowed", v.policy.MaxAllowed, 1
	if request.Cmp(now) < 0 {
		moved, opposite, bound, direction = "maxAllowed", "minAllowed", v.policy.MinAllowed, -1
	}
	q, set := bound[name]
	crossesBound := set && request.Cmp(q) == direction
	cappedByUnreadBound := v.spec == nil && slices.Contains(v.notes, string(name)+" capped to "+opposite)
	if crossesBound || cappedByUnreadBound {
		return []string{moved, opposite}
	}
	return []string{moved}
}

// patchBounds returns the patch that sets minAllowed or maxAllowed in a container's policy. It replaces the list of policies, so it has the
// other entries too if they were read.
func (v *vpa) patchBounds(container string, bounds map[string]corev1.ResourceList) change.Steps {
	entry := map[string]any{}
	maps.Copy(entry, v.policy.fields) // an entry of its own replaces that of "*"
	entry["containerName"] = container
	for field, old := range map[string]corev1.ResourceList{"minAllowed": v.policy.MinAllowed, "maxAllowed": v.policy.MaxAllowed} {
		if len(bounds[field]) > 0 {
			entry[field] = facts.Merged(old, bounds[field])
		}
	}
	list := []any{entry}
	for _, other := range ptr.Deref(v.spec, vpaSpec{}).ResourcePolicy.ContainerPolicies {
		if decodeVPAPolicy(other).ContainerName != container {
			list = append(list, other)
		}
	}
	return change.MergePatch(v.Object, change.Field(list, "spec", "resourcePolicy", "containerPolicies"))
}

// planVPAChange plans a change of values that a VerticalPodAutoscaler overwrites in every new pod. The VPA decides the request, and
// scales a limit that it controls with it. ok is false if all of the change belongs in the template.
func (in intent) planVPAChange(o *facts.Workload) (p plan, ok bool) {
	v, want := vpaOf(in.pod, in.want.Container), in.want.Own
	if v == nil {
		return p, false
	}
	k, _ := in.pod.ContainerNamed(in.want.Container)
	bounds, applies, rest := map[string]corev1.ResourceList{}, in.want, in.want
	rest.Own = *want.DeepCopy()
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(facts.Merged(want.Requests, want.Limits))) {
		now, limit, request := k.Resources.Requests[name], k.Resources.Limits[name], want.Requests[name]
		setsRequest, setsLimit := v.controls(name)
		scalesLimit := setsLimit && !limit.IsZero() && !now.IsZero()
		switch wanted, limited := want.Limits[name]; {
		case limited && scalesLimit:
			request = facts.RoundedUp(name, now.AsApproximateFloat64()*wanted.AsApproximateFloat64()/limit.AsApproximateFloat64())
		case limited && !wanted.Equal(limit), !setsRequest, request.IsZero(): // no request moves a limit that is the template's
			continue
		}
		for _, field := range v.boundsToSet(name, now, request) {
			bounds[field] = facts.Merged(bounds[field], corev1.ResourceList{name: request})
			settings = append(settings, fmt.Sprintf("%s.%s: %s", field, name, &request))
		}
		applies.Own.Requests = facts.Merged(applies.Own.Requests, corev1.ResourceList{name: request})
		delete(rest.Own.Requests, name)
		delete(rest.Own.Limits, name)
	}
	if len(settings) == 0 {
		return p, false
	}
	p = plan{steps: v.patchBounds(k.Name, bounds).Manual(), delivery: fromPodSpec, applies: applies, summary: fmt.Sprintf(
		"%s To apply it, set %s for container %s in the containerPolicies of %s %s, which overrides the template, then recreate the pod.", in.summary, check.Join(settings), k.Name, vpaKind, check.Truncate(v.Name, 80))}
	if where := facts.ReadSources(in.pod.Snap).OriginOf(&v.meta, nil).Source(facts.KindAndName(vpaKind, v.Name)); where != "" {
		p.summary, p.steps = fmt.Sprintf("%s Make this change in %s.", p.summary, where), p.steps.InSource()
	}
	if !rest.Empty() {
		edit, where := change.SetResources(o.Object, rest).Manual(), o.Title()
		if source := in.pod.SourceOf(o); source != "" {
			edit, where = edit.InSource(), source
		}
		p.summary, p.steps = fmt.Sprintf("%s Also set %s in %s.", p.summary, rest, where), p.steps.Then(edit)
	}
	if v.spec == nil {
		p.cautions = report.Warn(report.CautionOverwrite, "Keep the other containerPolicies, which the edit in -o patch would replace, and keep minAllowed below maxAllowed.")
	}
	return p, true
}

// overridingVPA names the VerticalPodAutoscaler that overwrites a request which the change writes into the template.
func (in intent) overridingVPA() (name string, ok bool) {
	if v := vpaOf(in.pod, in.want.Container); v != nil {
		for r := range in.want.Own.Requests {
			if request, _ := v.controls(r); request {
				return check.Truncate(v.Name, 80), true
			}
		}
	}
	return "", false
}
