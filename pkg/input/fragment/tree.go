package fragment

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

type object = map[string]any

// maxParts bounds the containers and events of one fragment.
const maxParts = 500

// parts are what was found anywhere in one fragment.
type parts struct {
	meta     metav1.ObjectMeta
	kind     string
	nodeName string
	status   corev1.PodStatus
	events   []corev1.Event
	// containers and statuses are keyed by the field that held them, or by "" if the fragment began inside it.
	containers, statuses map[string][]object
	count                int
	err                  error
}

// AddYAML adds the pod or the events that a part of a YAML or JSON object describes. checkQuantities rejects what is too costly to parse.
func (s *Set) AddYAML(text string, checkQuantities func(json []byte) error) error {
	tree, elided, err := parseLoosely(text)
	if err != nil {
		return err
	}
	if err := sanitizeTree(&tree, checkQuantities); err != nil {
		return err
	}
	p := &parts{containers: map[string][]object{}, statuses: map[string][]object{}}
	p.collect("", tree)
	hasPod := len(p.containers)+len(p.statuses) > 0 || p.status.Reason != "" || len(p.status.Conditions) > 0
	switch {
	case p.err != nil:
		return p.err
	case p.count > maxParts:
		return errors.New("too many containers or events")
	case hasPod:
		s.addParts(p, elided)
	case len(p.events) == 0:
		return errors.New("it has no container, status or event")
	}
	s.AddEvents(p.events)
	return p.err
}

// sanitizeTree passes a parsed fragment through checkQuantities and [intake.JSON], and stores the result in tree.
func sanitizeTree(tree *any, checkQuantities func(json []byte) error) error {
	data, err := json.Marshal(*tree)
	if err != nil {
		return err
	}
	if err := checkQuantities(data); err != nil {
		return err
	}
	data, err = intake.JSON(data)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, tree)
}

func has(o object, keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return o[key] != nil })
}

func (p *parts) decode(value, into any) {
	data, err := json.Marshal(value)
	if err == nil {
		err = json.Unmarshal(data, into)
	}
	p.err = cmp.Or(p.err, err)
}

// collect searches a decoded value recursively for containers, statuses and events. It recognizes them by their own keys, because the key
// that held them may have been cut off.
func (p *parts) collect(key string, value any) {
	if list, isList := value.([]any); isList {
		for _, item := range list {
			p.collect(key, item)
		}
	}
	o, isObject := value.(object)
	if !isObject || p.recordIfKnown(key, o) {
		return
	}
	if kind, isText := o["kind"].(string); isText && p.kind == "" && has(o, "metadata", "spec", "status") {
		p.kind = kind
	}
	if name, isText := o["nodeName"].(string); isText {
		p.nodeName = name
	}
	if has(o, "phase", "qosClass", "containerStatuses") || isPodReason(o) {
		statusFields := object{}
		for _, field := range []string{"phase", "reason", "message", "conditions", "startTime", "qosClass"} {
			statusFields[field] = o[field]
		}
		p.decode(statusFields, &p.status)
	}
	for _, child := range slices.Sorted(maps.Keys(o)) {
		p.collect(child, o[child])
	}
}

// isPodReason reports whether a reason and a message are those of a pod's status.
func isPodReason(o object) bool {
	reason, _ := o["reason"].(string)
	return has(o, "message") && (reason == "Evicted" || slices.Contains(rejections, reason))
}

var (
	endReasons  = []string{"OOMKilled", "Error", "Completed", "StartError", "ContainerCannotRun"}
	otherLimits = lazyregexp.New(`^(?:LimitRange|ResourceQuota|NodePool|Provisioner|NodeClaim|PersistentVolumeClaim|VerticalPodAutoscaler)$`)
)

// recordIfKnown records o if it is a container, a status, metadata or an event. It reports whether o was recognized, so that its fields
// need no search.
func (p *parts) recordIfKnown(key string, o object) bool {
	list := ""
	if slices.Contains([]string{"containers", "initContainers", "containerStatuses", "initContainerStatuses"}, key) {
		list = key
	}
	reason, _ := o["reason"].(string)
	kind, _ := o["kind"].(string)
	switch {
	case otherLimits().MatchString(kind), key == "managedFields", key == "volumeClaimTemplates": // not a container's resources
		p.count++
		return true
	case key == "metadata":
		if p.meta.Name == "" {
			p.decode(object{"name": o["name"], "namespace": o["namespace"], "uid": o["uid"], "labels": o["labels"], "ownerReferences": o["ownerReferences"]}, &p.meta)
		}
	case reason != "" && (has(o, "involvedObject", "count", "source") || o["type"] == corev1.EventTypeWarning): // an event
		p.events = append(p.events, corev1.Event{})
		p.decode(o, &p.events[len(p.events)-1])
	case o["type"] == string(corev1.PodScheduled): // a pod's condition
		if len(p.status.Conditions) == 0 {
			p.decode([]any{o}, &p.status.Conditions)
		}
	case isObject(o["lastState"]) || isObject(o["state"]): // a container's status
		p.statuses[list] = append(p.statuses[list], restoreLastState(o))
		for _, spec := range []string{"containers", "spec"} { // lines were left out between the spec and the status
			p.collect(spec, o[spec])
			if before, _ := o[cutKey].(object); before != nil {
				p.collect(spec, before[spec])
			}
		}
	case isObject(o["terminated"]) || isObject(o["waiting"]): // only the state of a status
		p.statuses[list] = append(p.statuses[list], object{stateField(key, o): o})
	case has(o, "exitCode") || slices.Contains(endReasons, reason): // only the termination of a state
		p.statuses[list] = append(p.statuses[list], object{"lastState": object{"terminated": o}})
	case list != "" || hasAmounts(o["resources"]): // a container
		p.containers[list] = append(p.containers[list], o)
	case hasAmounts(o) && !has(o, "disruption", "template"): // only a container's resources, and not the limits of a NodePool
		p.containers[list] = append(p.containers[list], object{"resources": o})
	default:
		return false
	}
	p.count++
	return true
}

func isObject(value any) bool {
	_, is := value.(object)
	return is
}

// stateField returns the field of a container's status, "state" or "lastState", for a state whose key may have been cut off. A termination
// is assumed to be an earlier one.
func stateField(key string, state object) string {
	if key == "state" || !has(state, "terminated") {
		return "state"
	}
	return "lastState"
}

// restoreLastState restores lastState in a container status whose pasted text begins inside that field. kubectl prints lastState before
// state.
func restoreLastState(status object) object {
	cut, _ := status[cutKey].(object)
	if inner, nested := cut[cutKey].(object); nested { // the keys lastState and terminated were both cut off
		cut = object{"terminated": inner}
	} else if has(cut, "reason") { // the fields of the termination are directly below the placeholder
		cut = object{"terminated": cut}
	}
	if has(cut, "terminated") && !has(status, "lastState") {
		status["lastState"] = cut
	}
	return status
}

func hasAmounts(value any) bool {
	resources, _ := value.(object)
	limits, _ := resources["limits"].(object)
	requests, _ := resources["requests"].(object)
	return has(limits, "cpu", "memory") || has(requests, "cpu", "memory")
}

// addParts adds one pod, or one for each container if nothing shows that they share a pod, as in the values of a chart.
func (s *Set) addParts(p *parts, elided bool) {
	if loose := p.containers[""]; len(loose) > 1 && len(p.statuses) == 0 && !has(loose[0], "image") {
		for _, obj := range loose {
			one := &parts{containers: map[string][]object{"": {obj}}}
			s.addParts(one, elided)
			p.err = cmp.Or(p.err, one.err)
		}
		return
	}
	pod := corev1.Pod{ObjectMeta: p.meta, Status: p.status, Spec: corev1.PodSpec{NodeName: p.nodeName}}
	if whole := p.kind == "Pod" && !elided && len(p.containers["containers"]) > 0; !whole {
		MarkUnseen(&pod.ObjectMeta, OtherContainers, Scheduling)
	}
	if p.kind != "" && p.kind != "Pod" && pod.Name != "" { // a workload's template
		pod.OwnerReferences = []metav1.OwnerReference{{Kind: p.kind, Name: pod.Name, Controller: new(true)}}
	}
	if len(pod.OwnerReferences) == 0 {
		MarkUnseen(&pod.ObjectMeta, Owner)
	}
	var names Names
	pod.Spec.InitContainers = p.decodeContainers(&pod, p.containers["initContainers"], &names, elided)
	pod.Spec.Containers = p.decodeContainers(&pod, slices.Concat(p.containers["containers"], p.containers[""]), &names, elided)
	pod.Status.InitContainerStatuses = s.decodeStatuses(p, &pod, &pod.Spec.InitContainers, p.statuses["initContainerStatuses"], &names)
	pod.Status.ContainerStatuses = s.decodeStatuses(p, &pod, &pod.Spec.Containers, slices.Concat(p.statuses["containerStatuses"], p.statuses[""]), &names)
	if len(pod.Spec.Containers) == 0 {
		AddUnseenContainer(&pod, names.OrPlaceholder(""))
	}
	inferPhaseAndNode(&pod, len(p.statuses) > 0)
	if p.err == nil {
		s.AddPod(pod, nil)
	}
}

// inferPhaseAndNode completes a pod from its status. An unschedulable pod is Pending, and one with a reason but no phase has Failed. A pod
// whose status implies that it was scheduled gets a placeholder if its node is missing.
func inferPhaseAndNode(pod *corev1.Pod, hasContainerStatuses bool) {
	unschedulable := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse
	})
	switch {
	case unschedulable:
		pod.Status.Phase = corev1.PodPending
	case pod.Status.Reason != "" && pod.Status.Phase == "":
		pod.Status.Phase = corev1.PodFailed
		pod.Spec.NodeName = cmp.Or(pod.Spec.NodeName, Unknown)
	case hasContainerStatuses || pod.Status.Phase != "":
		pod.Spec.NodeName = cmp.Or(pod.Spec.NodeName, Unknown)
	}
}

// decodeContainers decodes the containers that were found, and marks on the pod which of their fields the text did not show.
func (p *parts) decodeContainers(pod *corev1.Pod, found []object, names *Names, elided bool) []corev1.Container {
	containers := make([]corev1.Container, len(found))
	for i, o := range found {
		c := &containers[i]
		fields := object{"resources": o["resources"]}
		if _, isContainer := o["image"].(string); isContainer || !has(o, "image") { // otherwise these are Helm values
			fields = o
		}
		if _, isList := fields["env"].([]any); !isList {
			delete(fields, "env")
		}
		p.decode(fields, c)
		c.Name = names.OrPlaceholder(c.Name)
		markUnseenResources(pod, c, o, elided)
		isValues := c.Image == "" && !has(o, "name") // such as those of a HelmRelease, whose other keys only the chart understands
		if elided || p.kind == "" || isValues {
			MarkUnseen(&pod.ObjectMeta, Settings(c.Name))
		}
	}
	return containers
}

// markUnseenResources marks on the pod whether the text of a container, o, lacked its limits or requests. If the text has the key
// resources and no lines were left out, it shows both in full.
func markUnseenResources(pod *corev1.Pod, c *corev1.Container, o object, elided bool) {
	resourcesShown := has(o, "resources") && !elided
	limitsKnown := !c.Resources.Limits.Memory().IsZero() || (resourcesShown && has(o, "name"))
	switch {
	case !limitsKnown:
		MarkUnseen(&pod.ObjectMeta, Limits(c.Name), Requests(c.Name))
	case len(c.Resources.Requests) == 0 && !resourcesShown:
		MarkUnseen(&pod.ObjectMeta, Requests(c.Name))
	}
}

// decodeStatuses decodes container statuses, and appends to specs each container that appears only in a status.
func (s *Set) decodeStatuses(p *parts, pod *corev1.Pod, specs *[]corev1.Container, found []object, names *Names) []corev1.ContainerStatus {
	statuses := make([]corev1.ContainerStatus, len(found))
	for i, o := range found {
		status := &statuses[i]
		p.decode(o, status)
		if status.Name == "" && len(found) == 1 && len(*specs) == 1 {
			status.Name = (*specs)[0].Name
		}
		status.Name = names.OrPlaceholder(status.Name)
		if !has(o, "restartCount") {
			MarkUnseen(&pod.ObjectMeta, Restarts(status.Name))
		}
		for field, state := range map[string]*corev1.ContainerState{"state": &status.State, "lastState": &status.LastTerminationState} {
			raw, _ := o[field].(object)
			end, _ := raw["terminated"].(object)
			if state.Terminated != nil && !CompleteTermination(pod, status.Name, state.Terminated, has(end, "exitCode")) {
				state.Terminated = nil
				s.Drop("a termination: its reason or exit code is cut off")
			}
		}
		if !slices.ContainsFunc(*specs, func(c corev1.Container) bool { return c.Name == status.Name }) {
			*specs = append(*specs, containerFromStatus(pod, status))
		}
	}
	return statuses
}

// containerFromStatus returns the spec of a container that is known only from its status, and marks on the pod what that does not show.
func containerFromStatus(pod *corev1.Pod, status *corev1.ContainerStatus) corev1.Container {
	spec := corev1.Container{Name: status.Name, Image: status.Image}
	MarkUnseen(&pod.ObjectMeta, Settings(spec.Name))
	if status.Resources != nil { // what the kubelet has applied
		spec.Resources = *status.Resources
	} else {
		MarkUnseen(&pod.ObjectMeta, Limits(spec.Name), Requests(spec.Name))
	}
	return spec
}
