package snapshot

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// savedConfigMaps holds the ConfigMaps of an input until its containers are known. A snapshot gets only the settings that these use.
type savedConfigMaps struct {
	byName map[types.NamespacedName]program.ConfigMap
	size   int
}

// add holds an item if it is a ConfigMap. One that is invalid or beyond the size limit counts as not read.
func (s *savedConfigMaps) add(item objectstream.Item) {
	if item.Kind != "ConfigMap" {
		return
	}
	name := types.NamespacedName{Namespace: item.Namespace, Name: item.Name}
	delete(s.byName, name)
	var whole program.ConfigMap
	if item.Err != nil || s.size+len(item.JSON) > MaxFileBytes || json.Unmarshal(item.JSON, &whole) != nil {
		return
	}
	if s.byName == nil {
		s.byName = map[types.NamespacedName]program.ConfigMap{}
	}
	s.byName[name] = whole
	s.size += len(item.JSON)
}

// addConfigMaps adds the program settings of the ConfigMaps that the saved pods and workloads use.
func (b *Builder) addConfigMaps() error {
	saved := b.objects.configMaps
	b.objects.configMaps = savedConfigMaps{}
	if len(saved.byName) == 0 {
		return nil
	}
	used := map[types.NamespacedName]*corev1.ConfigMap{}
	for _, kind := range append([]string{"Pod"}, templateKinds...) {
		for _, item := range b.objects.lists[kind].itemsWith(`"configMap`) {
			for _, pod := range podOrTemplates(kind, item) {
				saved.reduceFor(&pod, used)
			}
		}
	}
	if len(used) == 0 {
		return nil
	}
	items := slices.SortedFunc(maps.Values(used), func(left, right *corev1.ConfigMap) int {
		return cmp.Or(cmp.Compare(left.Namespace, right.Namespace), cmp.Compare(left.Name, right.Name))
	})
	data, err := json.Marshal(map[string]any{"items": items})
	if err != nil {
		return err
	}
	return b.Add(program.ConfigMapsFile, data)
}

// itemsWith returns the items whose JSON contains a text. The list may be nil.
func (l *builtList) itemsWith(text string) [][]byte {
	if l == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(l.items), func(item []byte) bool { return !bytes.Contains(item, []byte(text)) })
}

// podOrTemplates returns nil for an invalid item, which the reader of its list reports.
func podOrTemplates(kind string, item []byte) []corev1.Pod {
	if kind != "Pod" {
		pods, _ := PodsOfWorkload(item)
		return pods
	}
	var pod corev1.Pod
	if json.Unmarshal(item, &pod) != nil {
		return nil
	}
	return []corev1.Pod{pod}
}

// reduceFor adds to used the settings that the containers of a pod read.
func (s *savedConfigMaps) reduceFor(pod *corev1.Pod, used map[types.NamespacedName]*corev1.ConfigMap) {
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, name := range program.ConfigMapsOf(&pod.Spec, &container) {
			whole, found := s.byName[types.NamespacedName{Namespace: pod.Namespace, Name: name}]
			if !found {
				continue
			}
			if used[whole.Metadata] == nil {
				used[whole.Metadata] = reducedConfigMap(whole)
			}
			kept := used[whole.Metadata].Data
			for key, value := range whole.SettingsFor(&container) {
				kept[key] = cmp.Or(kept[key], value)
			}
		}
	}
}

func reducedConfigMap(whole program.ConfigMap) *corev1.ConfigMap {
	reduced := &corev1.ConfigMap{
		APIVersion: "v1", Kind: "ConfigMap",
		Namespace: whole.Metadata.Namespace, Name: whole.Metadata.Name,
		Immutable: &whole.Immutable,
		Data:      map[string]string{},
	}
	for key, value := range whole.Data {
		if settings, ok := program.ReduceEntry(key, value); ok {
			reduced.Data[key] = settings
		}
	}
	return reduced
}
