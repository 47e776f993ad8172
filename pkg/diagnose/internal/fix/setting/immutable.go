package setting

import (
	"encoding/json"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// immutableRisk says what to do if the edit is in an immutable ConfigMap, and is "" otherwise.
func (e Edit) immutableRisk() string {
	c := e.profile.Pod
	if !e.inConfigMap() || c.Snap == nil {
		return ""
	}
	var list struct {
		Items []struct {
			Metadata  types.NamespacedName
			Immutable bool
		}
	}
	if data, err := c.Snap.CustomList(program.ConfigMaps); err != nil || json.Unmarshal(data, &list) != nil {
		return ""
	}
	for _, item := range list.Items {
		if item.Immutable && item.Metadata == (types.NamespacedName{Namespace: c.Object.Namespace, Name: e.seen.ConfigMap}) {
			return "ConfigMap " + e.seen.ConfigMap + " is immutable, so make the change in a copy, and refer to that in the pod template."
		}
	}
	return ""
}
