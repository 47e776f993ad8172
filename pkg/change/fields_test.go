package change

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// storedJSON is a store whose every object has this JSON. The value "masked" is not exact.
type storedJSON string

func (s storedJSON) ObjectJSON(Object) ([]byte, error) {
	if s == "" {
		return nil, errors.New("not read")
	}
	return []byte(s), nil
}
func (storedJSON) Exact(_ Object, _ []string, value any) bool { return value != "masked" }
func (storedJSON) Refuses(_, _ Edit) string                   { return "" }

func TestChanges(t *testing.T) {
	const (
		deployment = `{"spec":{"template":{"spec":{"containers":[{"name":"proxy"},{"name":"app","env":[{"name":"A","value":"masked"}],
			"resources":{"limits":{"memory":"1Gi","cpu":"1"},"requests":{"memory":"1024Mi"}}}]}}}}`
		pool    = `{"spec":{"disruption":{"budgets":[{"nodes":"10%"},{"nodes":"0","reasons":["Drifted"]}]}}}`
		bounded = `{"spec":{"requirements":[{"key":"cpu","operator":"Gt","values":["2"]},{"key":"cpu","operator":"Lt","values":["9"]}]}}`
	)
	web := Object{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "shop", Name: "web"}
	memory := func(q string) corev1.ResourceList { return corev1.ResourceList{"memory": resource.MustParse(q)} }
	raise := Resources{Container: "app", Own: corev1.ResourceRequirements{Limits: memory("2Gi"), Requests: memory("1Gi")}}
	for name, c := range map[string]struct {
		object storedJSON
		steps  Steps
		want   []string
	}{
		"an equal amount is no change": {deployment, SetResources(web, raise), []string{"app limits.memory 1Gi>2Gi"}},
		"not read":                     {"", SetResources(web, raise), []string{"app limits.memory >2Gi", "app requests.memory >1Gi"}},
		"removed limit":                {deployment, SetResources(web, Resources{Container: "app", NoLimit: "cpu"}), []string{"app limits.cpu 1><none>"}},
		"masked and new variables": {deployment, SetResources(web, Resources{Container: "app", Env: []corev1.EnvVar{{Name: "A", Value: "1"}, {Name: "B", Value: "2"}}}),
			[]string{"app env A >1", "app env B <none>>2"}},
		"item by index": {pool, JSONPatch(NodePool("p"), Op{"replace", "/spec/disruption/budgets/1/nodes", "1"}), []string{"disruption.budgets[1].nodes 0>1"}},
		"removed item":  {pool, JSONPatch(NodePool("p"), Op{Op: "remove", Path: "/spec/disruption/budgets/0"}), []string{"disruption.budgets[0] {nodes: 10%}><none>"}},
		"first of two items with one key": {bounded, JSONPatch(NodePool("p"), Op{"replace", "/spec/requirements/0/values", []string{"1"}}),
			[]string{"requirements[cpu].values [2]>[1]"}},
		"second of two items with one key": {bounded, JSONPatch(NodePool("p"), Op{"replace", "/spec/requirements/1/values", []string{"17"}}),
			[]string{"requirements[cpu].values [9]>[17]"}},
		"removed item whose key stays": {bounded, JSONPatch(NodePool("p"), Op{Op: "remove", Path: "/spec/requirements/0"}),
			[]string{"requirements[cpu] {key: cpu, operator: Gt, values: [2]}><none>"}},
		"JSON patch of an unread object": {"", JSONPatch(NodePool("p"), Op{"test", "/a", 1}, Op{"replace", "/spec/disruption/budgets/1/nodes", "1"}),
			[]string{"disruption.budgets[1].nodes >1"}},
		"a second toleration of one key": {`{"spec":{"tolerations":[{"key":"team","value":"a"}]}}`,
			StrategicPatch(Pod("shop", "a"), Field([]corev1.Toleration{{Key: "team", Value: "a"}, {Key: "team", Value: "b", Effect: "NoSchedule"}}, "spec", "tolerations")),
			[]string{"tolerations team=a>team=a, team=b:NoSchedule"}},
		"annotation": {`{"metadata":{"annotations":{"a/b":"true"}}}`, RemoveAnnotation(Pod("shop", "a"), "a/b"), []string{"annotation a/b true><none>"}},
		"copy":       {`{"spec":{"nodeName":"n1"}}`, Copy(Pod("shop", "a"), "a-2", nil, map[string]any{"nodeName": nil}), []string{"name a>a-2", "nodeName n1><none>"}},
		"by hand":    {"", SetByHand("redis.conf", "maxmemory", "1gb", "700mb").Then(Delete(Pod("shop", "a"))), []string{"maxmemory 1gb>700mb"}},
	} {
		var got []string
		for _, f := range c.steps.Changes(c.object) {
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s>%s", f.Container, f.Field, f.Old, f.New)))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
