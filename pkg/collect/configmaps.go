package collect

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// maxConfigMaps limits how many ConfigMaps are read for one container.
const maxConfigMaps = 16

// readConfigMaps reads, in the background, the ConfigMaps that may configure the selected containers on a node.
func (c *collector) readConfigMaps(ctx context.Context, node string) {
	if !c.nodes.programs.inspect {
		return
	}
	for _, pod := range c.selectedPodsOn(node) {
		for _, k := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			if !c.nodes.programs.selectsContainer(k.Name) {
				continue
			}
			names := program.ConfigMapsOf(&pod.Spec, &k)
			for _, name := range names[:min(len(names), maxConfigMaps)] {
				c.readConfigMap(ctx, types.NamespacedName{Namespace: pod.Namespace, Name: name}, &k)
			}
		}
	}
}

// readConfigMap reads a ConfigMap once, in the background, and keeps only its settings, with those that a container takes from other
// keys. A missing ConfigMap is not recorded as a gap.
func (c *collector) readConfigMap(ctx context.Context, name types.NamespacedName, k *corev1.Container) {
	path := "/api/v1/namespaces/" + url.PathEscape(name.Namespace) + "/" + program.ConfigMaps + "/" + url.PathEscape(name.Name)
	if validatePathSegments(name.Namespace, name.Name) != nil {
		return
	}
	read, _ := c.asked.LoadOrStore(path, onceValue(func() (whole configMap) {
		data, err := c.client.get(ctx, path, nil)
		if err == nil {
			err = errors.Join(c.keepAsked(program.ConfigMaps, name, data), json.Unmarshal(data, &whole))
		}
		if err != nil && !hasStatus(err, http.StatusNotFound) {
			c.recordGap(program.ConfigMapsFile, err, "get "+program.ConfigMaps+" in namespace "+name.Namespace)
		}
		return whole
	}))
	c.work.Go(func() {
		settings := read.(func() configMap)().settingsFor(k)
		c.mu.Lock()
		defer c.mu.Unlock()
		if it, kept := c.lists[program.ConfigMaps][name.String()]; kept {
			c.lists[program.ConfigMaps][name.String()] = item{withData(it.object, settings), it.rank}
		}
	})
}

type configMap struct {
	Metadata types.NamespacedName
	Data     map[string]string
}

// settingsFor reduces the keys that only a container's spec shows to be settings, as it would the variables that get them.
func (m configMap) settingsFor(k *corev1.Container) map[string]string {
	read := func(key program.DataKey) (string, bool) {
		value, has := m.Data[key.Key]
		return value, has && key.ConfigMap == m.Metadata.Name
	}
	kept := map[string]string{}
	for _, e := range program.Indirect(k) {
		if value, key := program.FromConfigMap(k, e.Name, read); key.Key != "" && sizesProgram(e.Name) {
			kept[key.Key] = redactedValue(e.Name, value)
		}
	}
	for _, r := range program.ReferencesOf(k) {
		if value, key := program.FromConfigMap(k, r.Variable, read); key.Key != "" && r.Accepts(value) {
			kept[key.Key] = value
		}
	}
	return kept
}

// withData adds to a redacted ConfigMap the values that it lacks.
func withData(object json.RawMessage, values map[string]string) json.RawMessage {
	if len(values) == 0 {
		return object
	}
	o, _ := decodeObject(object)
	data := nestedMap(o, "data")
	for key, value := range values {
		if text, _ := data[key].(string); text == "" && data != nil {
			data[key] = value
		}
	}
	object, _ = json.Marshal(o) // it was decoded from JSON
	return object
}

// redactConfigMaps redacts a bundle's list of ConfigMaps as a live run does for these pods.
func redactConfigMaps(data []byte, pods []corev1.Pod, asked func(string) bool) []byte {
	return redactItems(data, func(item json.RawMessage) json.RawMessage {
		var whole configMap
		kept := redactItem(item, program.ConfigMaps, asked)
		if kept == nil || json.Unmarshal(item, &whole) != nil || !asked(whole.Metadata.Namespace) {
			return kept
		}
		for i := range pods {
			if pod := &pods[i]; pod.Namespace == whole.Metadata.Namespace {
				for _, k := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
					kept = withData(kept, whole.settingsFor(&k))
				}
			}
		}
		return kept
	})
}

func redactedValue(name, value string) string {
	variable := map[string]any{"name": name, "value": value}
	redactVariable(variable)
	kept, _ := variable["value"].(string)
	return kept
}

// redactConfigMapData reduces a ConfigMap's data to program settings. It keeps the keys that are known sizing variables, and of other keys
// only the lines with a known setting.
func redactConfigMapData(value any) any {
	data, _ := value.(map[string]any)
	kept := map[string]any{}
	for key, field := range data {
		text, _ := field.(string)
		if sizesProgram(key) {
			kept[key] = redactedValue(key, text)
		} else if lines := program.ReduceFile(key, text); lines != "" {
			kept[key] = lines
		}
	}
	return kept
}
