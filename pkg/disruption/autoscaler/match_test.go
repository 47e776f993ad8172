package autoscaler

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestMatch(t *testing.T) {
	sized := func(name string, nodes int64) Group { return Group{Name: name, Health: Health{Total: nodes}} }
	declared := func(args ...string) []Group { return MergeGroups(nil, ParseArgs(args, Version{}).Groups) }
	for name, c := range map[string]struct {
		groups []Group
		// nodes are NAME/TYPE, and want has the indexes of the groups of each.
		nodes, want string
		partial     bool
	}{
		"name prefix":                 {groups: []Group{sized("ci", 1), sized("ci-large", 1)}, nodes: "ci-1/s ci-large-1/s ci-master/s", want: "[0] [1] []"},
		"static nodes are named so":   {groups: []Group{sized("worker", 1)}, nodes: "worker-1/s worker-2/s", want: "[] []"},
		"a namespace before the name": {groups: declared("--nodes=1:5:mcm.dev-a1"), nodes: "dev-a1-x/s static/s", want: "[0] []"},
		"declared instance type":      {groups: declared("--nodes=0:2:big:fsn1:ci", "--nodes=0:2:huge:fsn1:db"), nodes: "x/big y/huge z/s", want: "[0] [1] []"},
		"the only group":              {groups: []Group{sized("asg", 2)}, nodes: "ip-1/s ip-2/m master/s", want: "[0] [0] []"},
		"more workers than it has":    {groups: []Group{sized("asg", 2)}, nodes: "ip-1/s ip-2/s ip-3/s", want: "[] [] []"},
		"sizes tell groups apart":     {groups: []Group{sized("a", 1), sized("b", 2)}, nodes: "ip-1/s ip-2/m ip-3/s", want: "[1] [0] [1]"},
		"sizes do not":                {groups: []Group{sized("a", 1), sized("b", 1)}, nodes: "ip-1/s ip-2/m", want: "[0 1] [0 1]"},
		"its other nodes are named":   {groups: []Group{sized("a", 2)}, nodes: "a-1/s static/s", want: "[0] []"},
		"a partial list":              {groups: []Group{sized("asg", 1)}, nodes: "ip-1/s", want: "[]", partial: true},
	} {
		t.Run(name, func(t *testing.T) {
			var nodes []*corev1.Node
			for word := range strings.FieldsSeq(c.nodes) {
				name, kind, _ := strings.Cut(word, "/")
				labels := map[string]string{corev1.LabelInstanceTypeStable: kind}
				if strings.HasSuffix(name, "master") {
					labels["node-role.kubernetes.io/control-plane"] = ""
				}
				nodes = append(nodes, &corev1.Node{Name: name, Labels: labels})
			}
			m := Match(nodes, c.groups, !c.partial)
			var got []string
			for _, node := range nodes {
				got = append(got, fmt.Sprint(m.Ties[node.Name].Groups))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}

func TestDeclaredGroups(t *testing.T) {
	s := ParseArgs([]string{"--nodes=1:5:https://example.com/zones/a/groups/g", "--nodes", "0:2:ccx33:fsn1:ci", "--nodes=many"}, Version{})
	if len(s.Groups) != 2 || len(s.Invalid) != 1 {
		t.Fatalf("groups %+v, invalid %v", s.Groups, s.Invalid)
	}
	url := s.Groups[0]
	typed := s.Groups[1]
	if url.Name != "https://example.com/zones/a/groups/g" || url.Min != 1 || typed.Name != "ci" || typed.InstanceType != "ccx33" || typed.Max != 2 {
		t.Errorf("%+v", s.Groups)
	}
}
