package collect

import (
	"context"
	"net/http"
	"net/url"
	"slices"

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
	for _, pod := range c.askedPods(node) {
		for _, k := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			if !c.nodes.programs.covers(k.Name) {
				continue
			}
			names := program.ConfigMapsOf(&pod.Spec, &k)
			for _, name := range names[:min(len(names), maxConfigMaps)] {
				c.readConfigMap(ctx, types.NamespacedName{Namespace: pod.Namespace, Name: name})
			}
		}
	}
}

// readConfigMap reads a ConfigMap in the background and keeps only its settings. A missing ConfigMap is not recorded as a gap.
func (c *collector) readConfigMap(ctx context.Context, name types.NamespacedName) {
	path := "/api/v1/namespaces/" + url.PathEscape(name.Namespace) + "/" + program.ConfigMaps + "/" + url.PathEscape(name.Name)
	if segments(name.Namespace, name.Name) != nil || !c.first(path) {
		return
	}
	c.work.Go(func() {
		data, err := c.client.get(ctx, path, nil)
		if err == nil {
			err = c.keepAsked(program.ConfigMaps, name, data)
		}
		if err != nil && !hasStatus(err, http.StatusNotFound) {
			c.gap(program.ConfigMapsFile, err, "get "+program.ConfigMaps+" in namespace "+name.Namespace)
		}
	})
}

// redactConfigMapData keeps the keys that are sizing variables, and of any other key the lines that are settings.
func redactConfigMapData(value any) any {
	data, _ := value.(map[string]any)
	kept := map[string]any{}
	for key, field := range data {
		text, _ := field.(string)
		if sizesProgram(key) {
			variable := map[string]any{"name": key, "value": text}
			redactVariable(variable)
			kept[key], _ = variable["value"].(string)
		} else if lines := program.ReduceFile(key, text); lines != "" {
			kept[key] = lines
		}
	}
	return kept
}
