package snapshot

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/values"
)

// savedKind describes a kind that a snapshot accepts from saved manifests and lists.
type savedKind struct {
	resource, apiVersion string
	// decoder is nil for kinds that CustomList returns undecoded. Those are accepted in any version of their group.
	decoder func(schema.GroupVersionKind) listDecoder
}

func newListDecoder[T any, P object[T]](want schema.GroupVersionKind) listDecoder {
	return &decoder[T, P]{want: want}
}

var savedKinds = map[string]savedKind{
	"Pod":                     {"pods", "v1", newListDecoder[corev1.Pod]},
	"Node":                    {"nodes", "v1", newListDecoder[corev1.Node]},
	"Event":                   {"events", "v1", newListDecoder[corev1.Event]},
	"PersistentVolume":        {"persistentvolumes", "v1", newListDecoder[corev1.PersistentVolume]},
	"PersistentVolumeClaim":   {"persistentvolumeclaims", "v1", newListDecoder[corev1.PersistentVolumeClaim]},
	"ReplicaSet":              {"replicasets", "apps/v1", newListDecoder[appsv1.ReplicaSet]},
	"Deployment":              {"deployments", "apps/v1", newListDecoder[appsv1.Deployment]},
	"DaemonSet":               {"daemonsets", "apps/v1", newListDecoder[appsv1.DaemonSet]},
	"StatefulSet":             {"statefulsets", "apps/v1", newListDecoder[appsv1.StatefulSet]},
	"PodDisruptionBudget":     {"poddisruptionbudgets", "policy/v1", newListDecoder[policyv1.PodDisruptionBudget]},
	"ReplicationController":   {"replicationcontrollers", "v1", nil},
	"Job":                     {"jobs", "batch/v1", nil},
	"CronJob":                 {"cronjobs", "batch/v1", nil},
	otherWorkloads:            {OtherWorkloadsResource, "v1", nil},
	"LimitRange":              {"limitranges", "v1", nil},
	"ResourceQuota":           {"resourcequotas", "v1", nil},
	"HorizontalPodAutoscaler": {"horizontalpodautoscalers", "autoscaling/v2", nil},
	"VerticalPodAutoscaler":   {"verticalpodautoscalers", "autoscaling.k8s.io/v1", nil},
	"ControllerRevision":      {"controllerrevisions", "apps/v1", nil},
	"ScaledJob":               {"scaledjobs.keda.sh", "keda.sh/v1alpha1", nil},
	"VirtualMachineInstance":  {"virtualmachineinstances.kubevirt.io", "kubevirt.io/v1", nil},
	"NodePool":                {"nodepools.karpenter.sh", "karpenter.sh/v1", nil},
	"EC2NodeClass":            {"ec2nodeclasses.karpenter.k8s.aws", "karpenter.k8s.aws/v1", nil},
	"AKSNodeClass":            {"aksnodeclasses.karpenter.azure.com", "karpenter.azure.com/v1beta1", nil},
	"NodeClaim":               {"nodeclaims.karpenter.sh", "karpenter.sh/v1", nil},
	"PodMetrics":              {"pods.metrics.k8s.io", "metrics.k8s.io/v1beta1", nil},
	"NodeMetrics":             {"nodes.metrics.k8s.io", "metrics.k8s.io/v1beta1", nil},
}

// isSupportedType reports whether snapshots store objects of type t. The API group is checked too, because Longhorn also has a kind Node,
// and HyperShift a kind NodePool.
func isSupportedType(t objectstream.Type) bool {
	k, known := savedKinds[t.Kind]
	if !known {
		return false
	}
	want := schema.FromAPIVersionAndKind(k.apiVersion, t.Kind)
	if k.decoder == nil {
		return t.APIVersion == "" || schema.FromAPIVersionAndKind(t.APIVersion, t.Kind).Group == want.Group
	}
	return !isOtherType(t.APIVersion, t.Kind, want)
}

// builtList is a list that is put together from saved objects.
type builtList struct {
	decoder listDecoder
	// items is the JSON of the items. A list that exceeds the file size limit is kept only in decoded form.
	items    [][]byte
	size     int
	oversize bool
	count    int
	skipped  skippedItems
	// current has the copy that counts for each name, and replaced the indexes of those that no longer do.
	current  map[objectName]*objectCopy
	replaced map[int]bool
	// incomplete is the reason why the cluster may have more objects than the list.
	incomplete string
	origin     listOrigin
	// ages is used only for events.
	ages eventAges
}

// savedObjects are the lists of a builder, by kind.
type savedObjects struct {
	lists    map[string]*builtList
	addCalls int

	manifests manifestLog

	nodes    map[string]bool // named by nodes and pods
	byHand   bool            // see Builder.SavedByHand
	managers []values.Source
	// saveRequests counts the lists of an input that the save command wrote, and is 0 without one.
	saveRequests int
	// autoscalerStatus is Cluster Autoscaler's status ConfigMap, or nil.
	autoscalerStatus []byte
	configMaps       savedConfigMaps
}

// Added summarizes the objects that one call of [Builder.AddObjects] read.
type Added struct {
	// Kept and Other count objects by kind: those that snapshots hold, and the rest.
	Kept, Other map[string]int
	// Lists are the kinds of the items of typed lists, such as Pod for a PodList, in their order.
	Lists []string
	// Unreadable counts the parts whose kind is not known.
	Unreadable int
	// Unchecked is the kind of the first manifest that has containers or their limits, but no pod template.
	Unchecked string
}

// WhyUnchecked says why the manifest of the kind Unchecked was left out.
func (a Added) WhyUnchecked() string { return "its " + a.Unchecked + " is checked only alone" }

// IsClusterInfoDump reports whether the input looks like the output of kubectl cluster-info dump, which starts with a NodeList and an
// EventList.
func (a Added) IsClusterInfoDump() bool {
	return len(a.Lists) > 1 && a.Lists[0] == "Node" && a.Lists[1] == "Event"
}

// ErrNoObjects is the error of a text in which nothing could be read as a Kubernetes object.
var ErrNoObjects = errors.New("no Kubernetes objects")

// AddObjects reads JSON or YAML objects or lists from r and adds them to the lists in cluster/. Of two states of a live object it keeps
// the newer. Differing manifests of one name, and manifests beside a cluster's objects, become [Snapshot.Variants].
// It records each unreadable item as missing data under the name source. kind, if not empty, is the kind of list that the input
// represents, and the default for objects without a kind. After ErrNoObjects the builder can still be used.
func (b *Builder) AddObjects(r io.Reader, source, kind string) (Added, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	o := &b.objects
	o.addCalls++
	if o.lists == nil {
		o.lists = map[string]*builtList{}
		o.nodes = map[string]bool{}
	}
	added := Added{Kept: map[string]int{}, Other: map[string]int{}}
	// An unreadable part without a kind may have held objects of any kind in the input, so it counts as a loss for each.
	var unknown skippedItems
	kindsInInput := map[string]bool{}
	if _, known := savedKinds[kind]; known {
		kindsInInput[kind] = true
	}
	lists, err := objectstream.Read(r, objectstream.Type{APIVersion: savedKinds[kind].apiVersion, Kind: kind}, func(item objectstream.Item) error {
		if item.Kind == "" {
			return unknown.add(source, item, item.Err)
		}
		listKind, hasList := o.classifyItem(item, &added)
		if !hasList {
			o.manifests.record(source, "", item, objectCopy{call: o.addCalls, ofDump: kind != ""})
			return nil
		}
		kindsInInput[listKind] = true
		return o.add(source, listKind, item, newObjectCopy(item, o.addCalls, kind != ""))
	})
	if err != nil {
		return added, err
	}
	for _, t := range lists {
		added.Lists = append(added.Lists, t.Kind)
		if isSupportedType(t) {
			kindsInInput[t.Kind] = true
		}
	}
	added.Unreadable = unknown.count
	if added.isOfSaveCommand() {
		o.saveRequests = len(added.Lists)
	}
	found := len(lists)+len(added.Kept)+len(added.Other) > 0
	if !found && unknown.count == 0 {
		unknown = skippedItems{count: 1, examples: []string{printable(source) + ": empty"}, nodes: map[string]bool{"": true}}
	}
	for kind := range kindsInInput {
		o.ensureList(kind).skipped.merge(&unknown)
	}
	if !found && unknown.oversized {
		return added, fmt.Errorf("%w: %s: a document is %w", ErrNoObjects, printable(source), objectstream.ErrItemTooLarge)
	}
	if !found {
		return added, fmt.Errorf("%w: %s", ErrNoObjects, unknown.examples[0])
	}
	return added, nil
}

// classifyItem counts an item in added, and returns the kind of the list that stores it. The manifest of an unsupported workload is stored
// under otherWorkloads. Any other unsupported item has no list, but is summarized in o.managers if it configures workloads.
func (o *savedObjects) classifyItem(item objectstream.Item, added *Added) (listKind string, hasList bool) {
	if isSupportedType(item.Type) {
		added.Kept[item.Kind]++
		return item.Kind, true
	}
	o.configMaps.add(item)
	isManager := o.addManagingResource(item)
	switch {
	case isWorkloadManifest(item) || hasNestedTemplates(item):
		added.Kept[otherWorkloads]++
		return otherWorkloads, true
	case isManager || o.addAutoscalerStatus(item):
		added.Kept[printable(cut(item.Kind, 63))]++
	default:
		added.Other[printable(cut(item.Kind, 63))]++
	}
	if added.Unchecked == "" && sizesContainers(item) {
		added.Unchecked = printable(cut(item.Kind, 63))
	}
	return "", false
}

// ensureList returns the list of a kind, and creates it if necessary.
func (o *savedObjects) ensureList(kind string) *builtList {
	if o.lists[kind] == nil {
		o.lists[kind] = &builtList{current: map[objectName]*objectCopy{}, replaced: map[int]bool{}}
		if k := savedKinds[kind]; k.decoder != nil {
			o.lists[kind].decoder = k.decoder(schema.FromAPIVersionAndKind(k.apiVersion, kind))
		}
	}
	return o.lists[kind]
}

// add decodes an item into a list, unless an earlier copy of it counts. An unreadable item is recorded as skipped.
func (o *savedObjects) add(source, listKind string, item objectstream.Item, state objectCopy) error {
	l := o.ensureList(listKind)
	if listKind == "Event" && !l.makeRoomForEvent(item, &state) {
		return nil
	}
	name := objectName{item.Kind, item.Namespace, item.Name}
	earlier := l.current[name]
	choice := keepBoth
	if earlier != nil && item.Name != "" {
		choice = chooseCopy(listKind, *earlier, state)
	}
	if choice == keepEarlier && state.ofDump {
		return nil
	}
	raw, err := l.decode(item)
	switch {
	case errors.Is(err, ErrTooManyEntries):
		return fmt.Errorf("%s: %w", savedKinds[listKind].resource, err)
	case err != nil:
		return l.skipped.add(source, item, err)
	}
	o.manifests.record(source, listKind, item, state)
	l.origin.add(state.call, item.Namespace)
	state.index = l.count
	l.appendJSON(raw)
	if listKind == "Event" {
		l.ages.times = append(l.ages.times, state.latest)
	}
	if choice == keepEarlier {
		l.replaced[state.index] = true
		return nil
	}
	if choice == keepLater {
		l.replaced[earlier.index] = true
	}
	l.current[name] = &state
	switch listKind {
	case "Node":
		o.nodes[item.Name] = true
	case "Pod":
		o.nodes[objectstream.String(raw, "spec", "nodeName")] = true
	}
	return nil
}

// decode validates an item and returns its sanitized JSON, with kind and apiVersion filled in. A typed list also stores the decoded object.
func (l *builtList) decode(item objectstream.Item) ([]byte, error) {
	switch {
	case l.count == maxListItems:
		return nil, ErrTooManyEntries
	case item.Err != nil:
		return nil, item.Err
	}
	// The items of a typed list may omit these fields.
	raw := prependMissingField(item.JSON, "kind", item.Kind)
	raw = prependMissingField(raw, "apiVersion", item.APIVersion)
	if l.decoder != nil {
		return l.decoder.add(raw)
	}
	if err := cmp.Or(json.Unmarshal(raw, &struct{}{}), CheckQuantities(raw)); err != nil {
		return nil, err
	}
	return intake.JSON(raw)
}

// prependMissingField adds a string field at the start of a JSON object, unless value is empty or the field already has a value.
func prependMissingField(raw []byte, name, value string) []byte {
	if value == "" || objectstream.String(raw, name) != "" {
		return raw
	}
	quoted, _ := json.Marshal(value)
	start := fmt.Sprintf(`{"%s":%s`, name, quoted)
	if len(raw) > len("{}") {
		start += ","
	}
	return append([]byte(start), raw[1:]...)
}

const (
	listHead = `{"items":[`
	listEnd  = "]}"
)

// appendJSON counts an item and appends its JSON. Once the list exceeds the file size limit, all of its JSON is dropped.
func (l *builtList) appendJSON(raw []byte) {
	l.count++
	l.size += len(",") + len(raw)
	l.oversize = l.oversize || len(listHead)+l.size+len(listEnd) > MaxFileBytes
	if l.oversize {
		l.items = nil
		return
	}
	l.items = append(l.items, bytes.Clone(raw))
}

// NamespacedKinds returns the namespaced kinds whose lists the rules assume to be complete. A dump of only some namespaces must mark them
// with [Builder.Incomplete].
func NamespacedKinds() []string {
	return []string{"Pod", "Event", "ReplicaSet", "ReplicationController", "Deployment", "DaemonSet", "StatefulSet", "PodDisruptionBudget", "PersistentVolumeClaim", "Job"}
}

// Incomplete marks the lists of these kinds, added with [Builder.AddObjects], as possibly lacking objects. why is the reason.
func (b *Builder) Incomplete(why string, kinds ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, kind := range kinds {
		if l := b.objects.lists[kind]; l != nil {
			l.incomplete = why
		}
	}
}

// NodeNames returns the sorted names of the nodes that the objects of [Builder.AddObjects] refer to.
func (b *Builder) NodeNames() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.objects.nodes)), func(name string) bool { return !isElement(name) })
}

// addObjectLists adds a file for each kind that AddObjects collected, and records what is missing from it. It returns, by resource, the
// items that are already decoded, or the error of a list without any readable item.
func (b *Builder) addObjectLists() (map[string]any, error) {
	if err := b.addConfigMaps(); err != nil {
		return nil, err
	}
	decoded := map[string]any{}
	for _, kind := range slices.Sorted(maps.Keys(b.objects.lists)) {
		l := b.objects.lists[kind]
		resource := savedKinds[kind].resource
		path := listPath(resource)
		b.addListGaps(l, path, kind == "Pod")
		if l.count == 0 && l.skipped.count > 0 { // an unreadable list must not look like an empty one
			decoded[resource] = fmt.Errorf("%s: %s", resource, &l.skipped)
			continue
		}
		if err := b.Add(path, l.keptJSON()); err != nil {
			return nil, err
		}
		if l.oversize { // its JSON was dropped, so the file would look like an empty list
			b.tree.tree.withdraw(path)
		}
		l.current = nil
		l.items = nil
		if l.decoder != nil {
			decoded[resource] = l.decoder.result(l.replaced)
		}
	}
	if len(b.objects.managers) > 0 {
		if err := b.Add(values.ManagersFile, values.Encode(b.objects.managers)); err != nil {
			return nil, err
		}
	}
	if status := b.objects.autoscalerStatus; status != nil {
		if err := b.Add(autoscalerStatusFile, status); err != nil {
			return nil, err
		}
	}
	if b.objects.byHand {
		return decoded, b.addCoverage(decoded)
	}
	return decoded, nil
}

// addListGaps records a Gap (missing data) for a list that has unreadable items or may be incomplete. For the list of pods, it also
// records a Gap for each affected node.
func (b *Builder) addListGaps(l *builtList, path string, isPodList bool) {
	var nodes []string
	if isPodList {
		nodes = b.NodeNames()
	}
	if l.ages.dropped > 0 {
		b.FailedRead(l.ages.failedRead(path))
	}
	if l.skipped.count > 0 {
		b.Gap(l.skipped.toGap(path))
	} else if l.incomplete != "" {
		b.Gap(Gap{Path: path, Reason: ReasonNotCollected, Detail: l.incomplete})
	}
	for _, node := range nodes {
		if l.skipped.affectsNode(node) {
			b.Gap(l.skipped.toGap(nodePodsPath(node)))
		} else if l.incomplete != "" {
			b.Gap(Gap{Path: nodePodsPath(node), Reason: ReasonNotCollected, Detail: l.incomplete})
		}
	}
}

// formatKindCounts lists counts, such as "2 ConfigMap, 1 Service".
func formatKindCounts(counts map[string]int) string {
	const maxKinds = 10
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts))[:min(len(counts), maxKinds)] {
		parts = append(parts, fmt.Sprintf("%d %s", counts[kind], kind))
	}
	return strings.Join(parts, ", ")
}
