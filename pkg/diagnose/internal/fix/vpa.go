package fix

import (
	"cmp"
	"encoding/json"
	"errors"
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
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const vpaListName = "verticalpodautoscalers"

const vpaKind = "VerticalPodAutoscaler"

// vpa is what the VerticalPodAutoscaler of a pod's workload does to one of its containers.
type vpa struct {
	change.Object
	// updates are the changes that the VPA's webhook made to this pod, such as "memory request" or "cpu capped to maxAllowed".
	updates []string
	// spec is nil if the object was not read. Otherwise it takes precedence over updates, because it applies to the next pod.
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
	// fields holds all fields of the entry, so that a patch can repeat them.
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

func (v *listedVPA) target() change.Object {
	return change.Object{Kind: v.Spec.TargetRef.Kind, Namespace: v.Metadata.Namespace, Name: v.Spec.TargetRef.Name}
}

func (v *listedVPA) isOff() bool { return v.Spec.UpdatePolicy.UpdateMode == "Off" }

// VPATargets returns the workloads whose requests one of the snapshot's VerticalPodAutoscalers sets.
func VPATargets(s *snapshot.Snapshot) (targets []change.Object) {
	var list struct{ Items []listedVPA }
	if data, err := s.CustomList(vpaListName); err != nil || json.Unmarshal(data, &list) != nil {
		return nil
	}
	for _, v := range list.Items {
		if !v.isOff() {
			targets = append(targets, v.target())
		}
	}
	return targets
}

// VPAsWereDenied reports whether the snapshot has no VerticalPodAutoscalers because their list was tried, and could not be read.
func VPAsWereDenied(s *snapshot.Snapshot) bool {
	_, err := s.CustomList(vpaListName)
	gap, isGap := errors.AsType[*snapshot.GapError](err)
	return isGap && gap.Path == "cluster/"+vpaListName+".json" && gap.Reason != snapshot.ReasonNotFound && gap.Reason != snapshot.ReasonNotCollected
}

// activeVPAName returns the name of the VerticalPodAutoscaler that applies to the workload's next pod, or "". As in the VPA's admission
// controller, that is the oldest one that is not Off, then the first by name. The fallback is fromAnnotation, the VPA that updated
// this pod, unless the list of VPAs rules it out.
func activeVPAName(pod *facts.Pod, fromAnnotation string) string {
	var list struct{ Items []listedVPA }
	if pod.Snap == nil {
		return fromAnnotation
	}
	if data, err := pod.Snap.CustomList(vpaListName); err != nil || json.Unmarshal(data, &list) != nil {
		return fromAnnotation
	}
	targets := scaleTargets(pod)
	if vpaListIsConclusive(pod, list.Items, targets, fromAnnotation) {
		fromAnnotation = ""
	}
	active := slices.DeleteFunc(list.Items, func(v listedVPA) bool { return v.isOff() || !slices.Contains(targets, v.target()) })
	if len(active) == 0 {
		return fromAnnotation
	}
	return slices.MinFunc(active, func(left, right listedVPA) int {
		return cmp.Or(left.Metadata.CreationTimestamp.Compare(right.Metadata.CreationTimestamp.Time), cmp.Compare(left.Metadata.Name, right.Metadata.Name))
	}).Metadata.Name
}

// vpaListIsConclusive reports whether the listed VPAs decide if the VPA with the given name applies to the pod. They do not if the pod's
// namespace may not have been listed, or if that VPA targets a kind that is not among targets, which may be an owner that was not read.
func vpaListIsConclusive(pod *facts.Pod, listed []listedVPA, targets []change.Object, name string) bool {
	inNamespace := func(v listedVPA) bool { return v.Metadata.Namespace == pod.Object.Namespace }
	wasRead := pod.Snap.Partial("cluster/"+vpaListName+".json") == nil && (len(listed) == 0 || slices.ContainsFunc(listed, inNamespace))
	undecided := func(v listedVPA) bool {
		knownKind := slices.ContainsFunc(targets, func(o change.Object) bool { return o.Kind == v.Spec.TargetRef.Kind })
		return inNamespace(v) && v.Metadata.Name == name && !knownKind
	}
	return wasRead && !slices.ContainsFunc(listed, undecided)
}

// vpaOf returns the VerticalPodAutoscaler that sizes the container in the workload's next pod, or nil if none is known.
func vpaOf(pod *facts.Pod, container string) *vpa {
	name, updates := workload.VPAUpdates(&pod.Object.ObjectMeta)
	name = activeVPAName(pod, name)
	containerFacts, known := pod.ContainerNamed(container)
	if name == "" || !known || containerFacts.Init {
		return nil
	}
	v := readVPA(pod, name)
	// updates has the form "container 0: cpu request, memory request; container 1: ...".
	for part := range strings.SplitSeq(updates, "; ") {
		if notes, ok := strings.CutPrefix(part, fmt.Sprintf("container %d: ", containerFacts.Index)); ok {
			v.updates = strings.Split(notes, ", ")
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

// readVPA returns the named VerticalPodAutoscaler in the pod's namespace. The result is never nil, but its spec is nil if it was not read.
func readVPA(pod *facts.Pod, name string) *vpa {
	v := &vpa{APIVersion: "autoscaling.k8s.io/v1", Kind: vpaKind, Namespace: pod.Object.Namespace, Name: name}
	var object struct {
		Metadata metav1.ObjectMeta
		Spec     *vpaSpec
	}
	if data, err := (snapshotStore{pod.Snap}).ObjectJSON(v.Object); err == nil && json.Unmarshal(data, &object) == nil && object.Spec != nil {
		v.spec = object.Spec
		v.meta = object.Metadata
	}
	return v
}

// StopVPAEvictions adds to the fix r a patch that sets updateMode: Initial in the pod's VerticalPodAutoscaler. It returns r unchanged
// if the VPA was not read, and a notice that no change is needed if that mode is already set.
func StopVPAEvictions(pod *facts.Pod, r check.Remedy) check.Remedy {
	const mode = "Initial"
	v := readVPA(pod, activeVPAName(pod, ""))
	switch {
	case v.spec == nil:
		return r
	case v.spec.UpdatePolicy.UpdateMode == mode:
		return check.NoChange(fmt.Sprintf("%s %s now has updateMode: %s.", vpaKind, v.Name, mode))
	}
	r.Steps = change.MergePatch(v.Object, change.Field(mode, "spec", "updatePolicy", "updateMode"))
	r.Warn(report.CautionSideEffect, "Running pods keep their requests, even if these become too low.")
	return RedirectToManager(facts.ManagerOf(&v.meta, nil), v.Object, r)
}

// controls reports whether the VPA overwrites the request and the limit of a resource.
func (v *vpa) controls(name corev1.ResourceName) (request, limit bool) {
	if v.spec == nil {
		return slices.Contains(v.updates, string(name)+" request"), slices.Contains(v.updates, string(name)+" limit")
	}
	resources := ptr.Deref(v.policy.ControlledResources, []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory})
	request = v.spec.UpdatePolicy.UpdateMode != "Off" && v.policy.Mode != "Off" && slices.Contains(resources, name)
	return request, request && v.policy.ControlledValues != "RequestsOnly"
}

// boundsToSet returns which of "minAllowed" and "maxAllowed" to set so that the VPA moves a resource from current to request.
// Both may be needed, because minAllowed must not exceed maxAllowed.
func (v *vpa) boundsToSet(name corev1.ResourceName, current, request resource.Quantity) []string {
	primary := "minAllowed"
	opposite := "maxAllowed"
	bound := v.policy.MaxAllowed
	direction := 1
	if request.Cmp(current) < 0 {
		primary = "maxAllowed"
		opposite = "minAllowed"
		bound = v.policy.MinAllowed
		direction = -1
	}
	q, set := bound[name]
	crossesBound := set && request.Cmp(q) == direction
	cappedByUnreadBound := v.spec == nil && slices.Contains(v.updates, string(name)+" capped to "+opposite)
	if crossesBound || cappedByUnreadBound {
		return []string{primary, opposite}
	}
	return []string{primary}
}

// patchBounds returns a patch that sets minAllowed or maxAllowed in a container's VPA policy. A merge patch replaces the whole
// containerPolicies list, so the patch repeats the other entries if they were read.
func (v *vpa) patchBounds(container string, bounds map[string]corev1.ResourceList) change.Steps {
	entry := map[string]any{}
	maps.Copy(entry, v.policy.fields) // The container's new entry overrides "*", so it must repeat those fields.
	entry["containerName"] = container
	for field, old := range map[string]corev1.ResourceList{"minAllowed": v.policy.MinAllowed, "maxAllowed": v.policy.MaxAllowed} {
		if len(bounds[field]) > 0 {
			entry[field] = facts.MergeResourceLists(old, bounds[field])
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

// setBoundsByHand returns the steps for a VPA that was not read. They have no edit, because a patch would replace all of its policies.
func (v *vpa) setBoundsByHand(place, container string, bounds map[string]corev1.ResourceList) (steps change.Steps) {
	for _, field := range slices.Sorted(maps.Keys(bounds)) {
		for _, name := range slices.Sorted(maps.Keys(bounds[field])) {
			amount := bounds[field][name]
			path := fmt.Sprintf("resourcePolicy.containerPolicies[%s].%s.%s", container, field, name)
			step := change.SetByHand(place, path, "", amount.String())
			step[0].Sets.Object = v.Object
			steps = steps.Then(step)
		}
	}
	return steps
}

// planVPAChange plans a change of resources that a VerticalPodAutoscaler overwrites in every new pod, by editing the VPA's bounds.
// The VPA sets the request, and scales a limit that it controls in proportion. ok is false if the whole change belongs in the template.
func (in intent) planVPAChange(owner *facts.Workload) (p plan, ok bool) {
	v := vpaOf(in.pod, in.want.Container)
	want := in.want.Own
	if v == nil {
		return p, false
	}
	container, _ := in.pod.ContainerNamed(in.want.Container)
	bounds := map[string]corev1.ResourceList{}
	overrides := in.want
	forTemplate := in.want
	forTemplate.Own = *want.DeepCopy()
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(facts.MergeResourceLists(want.Requests, want.Limits))) {
		currentRequest := container.Resources.Requests[name]
		request, controlled := v.requestToReach(name, want, container.Resources)
		if !controlled {
			continue
		}
		for _, field := range v.boundsToSet(name, currentRequest, request) {
			bounds[field] = facts.MergeResourceLists(bounds[field], corev1.ResourceList{name: request})
			settings = append(settings, fmt.Sprintf("%s.%s: %s", field, name, &request))
		}
		overrides.Own.Requests = facts.MergeResourceLists(overrides.Own.Requests, corev1.ResourceList{name: request})
		delete(forTemplate.Own.Requests, name)
		delete(forTemplate.Own.Limits, name)
	}
	if len(settings) == 0 {
		return p, false
	}
	p = plan{steps: v.patchBounds(container.Name, bounds).Manual(), delivery: deliverFromPodSpec, overrides: overrides, summary: fmt.Sprintf(
		"%s To apply it, set %s for container %s in the containerPolicies of %s %s, which %s, then recreate the pod.",
		in.summary, check.Join(settings), container.Name, vpaKind, check.Truncate(v.Name, 80), in.describeVPAOverride(v, owner))}
	where := facts.ReadSources(in.pod.Snap).OriginOf(&v.meta, nil).DescribeSourceOfTruth(facts.KindAndName(vpaKind, v.Name))
	if v.spec == nil {
		p.steps = v.setBoundsByHand(cmp.Or(where, v.Object.String()), container.Name, bounds)
		p.cautions = report.Warn(report.CautionPrecondition, "Keep the other containerPolicies, and keep minAllowed below maxAllowed.")
	} else if where != "" {
		p.steps = p.steps.InSource().In(where)
	}
	if !forTemplate.Empty() {
		edit := change.SetResources(owner.Object, forTemplate).Manual()
		if source := in.pod.SourceOf(owner); source != "" {
			edit = edit.InSource().In(source)
		}
		p.summary = fmt.Sprintf("%s Also set %s in %s.", p.summary, forTemplate, owner.Title())
		p.steps = p.steps.Then(edit)
	}
	return p, true
}

// describeVPAOverride says what a VPA does to the template: it has lowered a limit that the fix raises, or it overrides it in some way.
func (in intent) describeVPAOverride(v *vpa, owner *facts.Workload) string {
	const overrides = "overrides the template"
	if owner == nil || owner.Spec == nil || in.pod.Revision(owner) == facts.OutdatedRevision {
		return overrides
	}
	for _, name := range slices.Sorted(maps.Keys(in.want.Own.Limits)) {
		inTemplate := facts.EffectiveLimits(owner.Spec, in.want.Container)[name]
		inPod := facts.EffectiveLimits(&in.pod.Object.Spec, in.want.Container)[name]
		if _, setsLimit := v.controls(name); setsLimit && inPod.Sign() > 0 && inPod.Cmp(inTemplate) < 0 {
			return fmt.Sprintf("lowered the template's limit of %s to %s", &inTemplate, &inPod)
		}
	}
	return overrides
}

// requestToReach returns the request that the VPA must set so that a container with the current resources gets the wanted amounts of the
// named resource. It returns false if the VPA does not control the wanted value, which then belongs in the template.
func (v *vpa) requestToReach(name corev1.ResourceName, want, current corev1.ResourceRequirements) (resource.Quantity, bool) {
	currentRequest := current.Requests[name]
	currentLimit := current.Limits[name]
	wantedLimit, wantsLimit := want.Limits[name]
	setsRequest, setsLimit := v.controls(name)
	if wantsLimit && setsLimit && !currentLimit.IsZero() && !currentRequest.IsZero() { // The VPA keeps the ratio of limit to request.
		return facts.RoundUpQuantity(name, currentRequest.AsApproximateFloat64()*wantedLimit.AsApproximateFloat64()/currentLimit.AsApproximateFloat64()), true
	}
	request := want.Requests[name]
	changesLimit := wantsLimit && !wantedLimit.Equal(currentLimit)
	return request, !changesLimit && setsRequest && !request.IsZero()
}

// overridingVPA returns the name of the VerticalPodAutoscaler that would overwrite a request that the fix sets, if there is one.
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
