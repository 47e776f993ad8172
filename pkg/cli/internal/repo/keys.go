package repo

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/yamledit"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
)

// keyFinder finds the keys of one release's values that set the fields of an object.
type keyFinder struct {
	*editor
	tree    document
	outline values.Outline
	// flatKeys has the real path of each amount that the outline has in a block made up for it, and flatBlocks has those blocks.
	flatKeys   map[string]revision.Path
	flatBlocks map[string]bool
}

func (e *editor) newKeyFinder(tree document) keyFinder {
	f := keyFinder{editor: e, tree: tree, flatKeys: map[string]revision.Path{}, flatBlocks: map[string]bool{}}
	f.outline, _ = values.Reduce(f.withBlocks(nil, tree)) // a tree that is too large has no key
	return f
}

// flatKey is an amount with a key of its own, such as memoryLimits or requestsCPU.
var flatKey = lazyregexp.New(`(?i)^(?:(cpu|mem)(?:ory)?[_-]?(limit|request)s?|(limit|request)s?[_-]?(cpu|mem)(?:ory)?)$`)

// withBlocks returns a copy of a tree in which flat keys also form a block of resources, which is the form that an outline knows.
func (f keyFinder) withBlocks(path revision.Path, tree document) document {
	result := maps.Clone(tree)
	block := document{}
	for key, value := range tree {
		if nested, isMapping := value.(document); isMapping {
			result[key] = f.withBlocks(below(path, key), nested)
		} else if match := flatKey().FindStringSubmatch(strings.ToLower(key)); match != nil && tree["resources"] == nil {
			field := values.Path{match[2] + match[3] + "s", strings.Replace(match[1]+match[4], "mem", "memory", 1)}
			block = values.Merge(block, field.Nest(value))
			f.flatKeys[below(below(path, "resources"), field...).String()] = below(path, key)
		}
	}
	if len(block) > 0 {
		result["resources"] = block
		f.flatBlocks[below(path, "resources").String()] = true
	}
	return result
}

// targetOf describes an object, or one of its containers, for the search in an outline.
func targetOf(kind string, object document, container string) values.Target {
	metadata := metadataOf(object)
	specPath := podSpecPath(object)
	labels := map[string]string{}
	if len(specPath) > 1 {
		maps.Copy(labels, metadataOf(revision.MapAt(valueAt(object, specPath[:len(specPath)-1]))).Labels)
	}
	maps.Copy(labels, metadata.Labels)
	release := cmp.Or(labels["app.kubernetes.io/instance"], metadata.Annotations["meta.helm.sh/release-name"])
	target := values.Target{Kind: kind, Name: metadata.Name, Release: release, Labels: labels, Container: container}
	var spec corev1.PodSpec
	_ = json.Unmarshal(revision.Encode(valueAt(object, specPath)), &spec) // the snapshot has validated it
	for i, each := range slices.Concat(spec.InitContainers, spec.Containers) {
		target.Containers = append(target.Containers, values.Container{Name: each.Name, Image: each.Image, Init: i < len(spec.InitContainers), Resources: each.Resources})
	}
	return target
}

// target describes the edited object, or one of its containers.
func (e *editor) target(container string) values.Target {
	target := targetOf(e.id.Kind, e.stored, container)
	if e.owner != nil {
		target.Owner = e.owner.Object.Kind
		maps.Copy(target.Labels, e.owner.Metadata.Labels)
		target.Release = cmp.Or(target.Labels["app.kubernetes.io/instance"], target.Release)
	}
	return target
}

// translate returns the changes of the values that make the change of a field.
func (f keyFinder) translate(key revision.Key) ([]revision.Key, error) {
	container, rest := cutContainer(key.Path)
	target := f.target(container)
	switch {
	case len(rest) == 3 && rest[0] == "resources":
		return f.amountKey(key, target, rest[1:])
	case len(rest) == 3 && rest[0] == "env":
		name, _ := yamledit.ItemName(rest[1])
		return f.variableKeys(key, target, name)
	case len(rest) == 2 && rest[0] == "spec":
		return f.countKey(key, target)
	case len(rest) > 3 && rest[len(rest)-2] == "annotations":
		path, err := sureKey(f.outline.Field(target, values.PodAnnotations, ""), "the annotations of its pods")
		return []revision.Key{{Path: below(path, rest.Last()), Old: key.Old, New: key.New}}, err
	}
	return nil, fmt.Errorf("the key for %s depends on the chart", fieldName(key.Path))
}

func sureKey(match values.Match, what string) (revision.Path, error) {
	switch keys := match.Keys(); {
	case match.Sure:
		return revision.Path(match.Entries[0].Path), nil
	case len(keys) > 0:
		return nil, fmt.Errorf("the values do not show that %s sets %s as the cluster has it", strings.Join(keys, " or "), what)
	}
	return nil, fmt.Errorf("no key of the values in the checkout sets %s as the cluster has it", what)
}

// amountKey finds a request or limit. A block takes any amount, but a flat key must exist.
func (f keyFinder) amountKey(key revision.Key, target values.Target, field []string) ([]revision.Key, error) {
	match := f.outline.Resources(target)
	block, err := sureKey(match, fieldName(key.Path))
	if err != nil {
		return nil, err
	}
	if others := cmp.Or(strings.Join(match.Shared, ", "), f.otherWorkloadOf(block)); others != "" || match.ChartWide {
		return nil, fmt.Errorf("key %s also sets the resources of %s", block, cmp.Or(others, "the release's other containers"))
	}
	key.Path = below(block, field...)
	if f.flatBlocks[block.String()] {
		key.Path = f.flatKeys[key.Path.String()]
	}
	if key.Path == nil {
		return nil, fmt.Errorf("the values have no key for %s", strings.Join(field, "."))
	}
	if valueAt(f.tree, key.Path) == nil { // the cluster's value is a default of the chart
		key.Old = nil
	}
	return []revision.Key{key}, nil
}

// otherWorkloadOf names another workload of the same deployer that seems to take its resources from a block, or returns "".
func (f keyFinder) otherWorkloadOf(block revision.Path) string {
	deployers := values.References(metadataOf(f.stored))
	for _, other := range f.workloadsIn(f.id.Namespace) {
		data, _ := f.snap.ObjectJSON(other) // the snapshot has listed it
		object := revision.Decode(data)
		if isSameObject(other, f.id) || !slices.Equal(values.References(metadataOf(object)), deployers) {
			continue
		}
		target := targetOf(other.Kind, object, "")
		for _, container := range target.Containers {
			target.Container = container.Name
			likely := f.outline.Resources(target).Entries
			if len(likely) > 0 && slices.Equal(revision.Path(likely[0].Path), block) && likely[0].Equals(container.Resources) {
				return title(other)
			}
		}
	}
	return ""
}

func (c *Cluster) workloadsIn(namespace string) (workloads []change.Object) {
	add := func(kind, itsNamespace, name string) {
		if itsNamespace == namespace {
			workloads = append(workloads, change.Object{APIVersion: "apps/v1", Kind: kind, Namespace: namespace, Name: name})
		}
	}
	// A list that was not read shows no other workload.
	deployments, _ := c.snap.Deployments()
	statefulSets, _ := c.snap.StatefulSets()
	daemonSets, _ := c.snap.DaemonSets()
	for i := range deployments {
		add("Deployment", deployments[i].Namespace, deployments[i].Name)
	}
	for i := range statefulSets {
		add("StatefulSet", statefulSets[i].Namespace, statefulSets[i].Name)
	}
	for i := range daemonSets {
		add("DaemonSet", daemonSets[i].Namespace, daemonSets[i].Name)
	}
	return workloads
}

// variableKeys finds each setting that changes in an environment variable.
func (f keyFinder) variableKeys(key revision.Key, target values.Target, name string) (keys []revision.Key, err error) {
	before := values.SettingsOf(name, revision.TextAt(key.Old))
	after := values.SettingsOf(name, revision.TextAt(key.New))
	if len(before) == 0 || !slices.EqualFunc(before, after, func(left, right values.Setting) bool { return left.Name == right.Name }) {
		return nil, fmt.Errorf("the key that adds to %s depends on the chart", name)
	}
	for i, old := range before {
		if old == after[i] {
			continue
		}
		changed, err := f.settingKey(target, old, after[i].Value)
		if err != nil {
			return nil, err
		}
		f.tree = revision.MapAt(withValue(f.tree, changed.Path, changed.New)) // one text can hold several settings
		keys = append(keys, changed)
	}
	return keys, nil
}

func (f keyFinder) settingKey(target values.Target, old values.Setting, value string) (revision.Key, error) {
	path, err := sureKey(f.outline.Setting(target, old.Name, old.Value), old.Name)
	if err != nil {
		return revision.Key{}, err
	}
	keys := keysWithSetting(f.tree, itemPaths(f.tree, path), old, value)
	if len(keys) != 1 {
		return revision.Key{}, fmt.Errorf("key %s does not set %s exactly once", path, old.Name)
	}
	return keys[0], nil
}

// countKey finds a number of replicas, or a bound of a PodDisruptionBudget. A bound that is not set must have a key beside the other one.
func (f keyFinder) countKey(key revision.Key, target values.Target) ([]revision.Key, error) {
	field := key.Path.Last()
	found := field
	if key.Old == nil {
		found = map[string]string{"minAvailable": "maxUnavailable", "maxUnavailable": "minAvailable"}[field]
	}
	path, err := sureKey(f.outline.Field(target, values.Kind(found), yamledit.TextOf(revision.At(f.stored, "spec", found))), field)
	if err != nil {
		return nil, err
	}
	if found != field {
		path = below(path[:len(path)-1], field)
		key.Old = valueAt(f.tree, path)
	}
	if !f.outline.Has(values.Path(path)) {
		return nil, fmt.Errorf("the values do not show that the chart accepts %s", field)
	}
	key.Path = path
	return []revision.Key{key}, nil
}
