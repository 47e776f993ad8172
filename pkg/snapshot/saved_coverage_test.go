package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestWhichSavedListsAreWhole(t *testing.T) {
	list := func(items ...string) string {
		return `{"apiVersion":"v1","kind":"List","items":[` + strings.Join(items, ",") + "]}\n"
	}
	node := func(name string) string {
		return `{"apiVersion":"v1","kind":"Node","metadata":{"name":"` + name + `"}}`
	}
	pod := func(namespace, owner, node string) string {
		return fmt.Sprintf(`{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":%q,"name":%q,"ownerReferences":[{"kind":%q,"name":"own","controller":true}]},`+
			`"spec":{"nodeName":%[2]q,"containers":[{"name":"app"}]},"status":{"phase":"Running"}}`, namespace, node, owner)
	}
	const (
		pdb       = `{"apiVersion":"policy/v1","kind":"PodDisruptionBudget","metadata":{"namespace":"shop","name":"web","uid":"1"}}`
		noPDBs    = `{"apiVersion":"policy/v1","kind":"PodDisruptionBudgetList","items":[]}`
		daemonSet = `{"apiVersion":"apps/v1","kind":"DaemonSet","metadata":{"namespace":"system","name":"own"},"status":{"currentNumberScheduled":3}}`
	)
	nodes := node("a") + "," + node("b")
	podsOfA := pod("shop", "StatefulSet", "a") + "," + pod("system", "DaemonSet", "a")
	pods := podsOfA + "," + pod("system", "DaemonSet", "b")
	for name, test := range map[string]struct {
		files []string
		whole string
	}{
		"a daemon on every node":       {[]string{list(nodes, pods)}, "nodes pods"},
		"a node without one":           {[]string{list(nodes, podsOfA)}, "nodes"},
		"the pods of one node":         {[]string{list(podsOfA)}, ""},
		"one namespace":                {[]string{list(node("b"), pod("system", "DaemonSet", "b"))}, "nodes"},
		"some nodes":                   {[]string{list(node("a"), pods)}, "pods"},
		"a DaemonSet has more pods":    {[]string{list(nodes, pods, daemonSet)}, "nodes"},
		"PDBs of the same command":     {[]string{list(nodes, pods, pdb)}, "nodes pods poddisruptionbudgets"},
		"PDBs of one namespace":        {[]string{list(nodes, pods), list(pdb)}, "nodes pods"},
		"the save command":             {[]string{list(nodes, podsOfA) + list() + noPDBs}, "nodes pods poddisruptionbudgets resourcequotas"},
		"its first request was denied": {[]string{list(nodes, pods) + list()}, "nodes pods"},
	} {
		t.Run(name, func(t *testing.T) {
			builder := NewBuilder()
			builder.SavedByHand()
			for _, file := range test.files {
				if _, err := builder.AddObjects(strings.NewReader(file), "file", ""); err != nil {
					t.Fatal(err)
				}
			}
			s, err := builder.Build(Manifest{})
			if err != nil {
				t.Fatal(err)
			}
			whole := slices.DeleteFunc([]string{"nodes", "pods", "poddisruptionbudgets", "resourcequotas", "statefulsets"}, func(resource string) bool {
				_, err := s.File(listPath(resource))
				return cmp.Or(err, s.Partial(listPath(resource))) != nil
			})
			if got := strings.Join(whole, " "); got != test.whole {
				t.Errorf("whole lists: %q, want %q", got, test.whole)
			}
		})
	}
}
