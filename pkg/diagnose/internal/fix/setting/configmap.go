package setting

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// inImmutable reports whether the setting is in an immutable ConfigMap.
func (e Edit) inImmutable() bool {
	c := e.profile.Pod
	if !e.inConfigMap() || c.Snap == nil {
		return false
	}
	var list struct {
		Items []struct {
			Metadata  types.NamespacedName
			Immutable bool
		}
	}
	if data, err := c.Snap.CustomList(program.ConfigMaps); err != nil || json.Unmarshal(data, &list) != nil {
		return false
	}
	for _, item := range list.Items {
		if item.Immutable && item.Metadata == (types.NamespacedName{Namespace: c.Object.Namespace, Name: e.seen.ConfigMap}) {
			return true
		}
	}
	return false
}

// editsConfigMap reports whether the edit changes a ConfigMap in place.
func (e Edit) editsConfigMap() bool { return e.inConfigMap() && !e.inImmutable() }

// sharingRisk names the other workloads that get an edit of a ConfigMap. A snapshot has the references of only some pods, so the list is
// never complete.
func (e Edit) sharingRisk() string {
	const maxNamed = 3
	users := e.otherUsers()
	if len(users) == 0 {
		return "Other users of the ConfigMap were not read."
	}
	if len(users) > maxNamed {
		users = append(users[:maxNamed], check.Plural(len(users)-maxNamed, "other workload"))
	}
	return "The ConfigMap is also used by at least " + check.Join(users) + "."
}

func (e Edit) otherUsers() (users []string) {
	c := e.profile.Pod
	own := workload.SubjectOf(&c.Object.ObjectMeta)
	pods, _ := c.Snap.Pods()
	for i := range pods {
		pod := &pods[i]
		if pod.Namespace != own.Namespace || !facts.Active(pod) {
			continue
		}
		uses := func(k corev1.Container) bool {
			return slices.Contains(program.ConfigMapsOf(&pod.Spec, &k), e.seen.ConfigMap)
		}
		if of := workload.SubjectOf(&pod.ObjectMeta); of != own && slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), uses) {
			users = append(users, of.Kind+" "+of.Name)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}
