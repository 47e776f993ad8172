package snapshot

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
)

// hasNestedTemplates reports whether an item is the manifest of a custom resource with whole pod templates below its spec, such as a RayCluster.
func hasNestedTemplates(item objectstream.Item) bool {
	return item.Err == nil && bytes.Contains(item.JSON, []byte(`"containers":[{`)) && sizesContainers(item) && len(nestedTemplates(item.JSON)) > 0
}

// nestedTemplates returns the pod templates at any depth of an object's spec. It returns none if one is invalid or has a container without
// an image, because such a template is a patch or a pattern, and not a pod.
func nestedTemplates(item []byte) (templates []*corev1.PodTemplateSpec) {
	var object struct{ Spec any }
	if json.Unmarshal(item, &object) != nil {
		return nil
	}
	data, err := json.Marshal(findTemplates("", object.Spec))
	if err != nil || json.Unmarshal(data, &templates) != nil || slices.ContainsFunc(templates, isPartialTemplate) {
		return nil
	}
	return templates
}

func isPartialTemplate(template *corev1.PodTemplateSpec) bool {
	containers := template.Spec.Containers
	return len(containers) == 0 || slices.ContainsFunc(containers, func(c corev1.Container) bool { return c.Image == "" })
}

// findTemplates searches the decoded value of a key for the fields that have spec.containers and whose name ends in "template".
func findTemplates(key string, value any) (found []any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, findTemplates(key, item)...)
		}
	case map[string]any:
		// Another tool renders Helm values and embedded objects, and may change them.
		if key == "values" || key == "valuesObject" || value["apiVersion"] != nil {
			return nil
		}
		spec, _ := value["spec"].(map[string]any)
		if spec["containers"] != nil && strings.HasSuffix(strings.ToLower(key), "template") {
			return []any{value}
		}
		for _, child := range slices.Sorted(maps.Keys(value)) {
			found = append(found, findTemplates(child, value[child])...)
		}
	}
	return found
}
