package diagnose

import (
	"testing"
	"testing/fstest"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Without the NodePools, nothing bounds the new limit of a pod on a node that Karpenter launched.
func TestOnlyAPodWithAFixDependsOnNodePools(t *testing.T) {
	t.Parallel()
	failed := snapshot.FailedRead{Path: "cluster/nodepools.karpenter.sh.json", Reason: snapshot.ReasonUnreadable}
	killed := report.Finding{Severity: report.Critical, Remedies: []report.Remedy{{Check: &report.Check{Outcome: report.Admissible}}}}
	for want, findings := range map[bool][]report.Finding{true: {killed}, false: {{Severity: report.Info}}} {
		if got := readDependenciesOf(report.Report{Kind: report.PodReport, Metadata: report.Metadata{Node: "n1"}, Findings: findings}).includes(failed); got != want {
			t.Errorf("%+v: %t", findings, got)
		}
	}
}

func TestTruncatedListMakesAScanIncomplete(t *testing.T) {
	t.Parallel()
	pods := Scope{Pods: &workload.Selection{}}
	nodes := Scope{Nodes: true}
	for _, c := range []struct {
		resource, items string
		scope           Scope
		want            bool
	}{
		{"pods", `{"metadata":{"namespace":"shop","name":"web"}},`, pods, true},
		{"events", "", pods, true},
		{"poddisruptionbudgets", "", nodes, true},
		{"nodepools.karpenter.sh", "", nodes, true},
		{"poddisruptionbudgets", "", pods, false},
	} {
		files := fstest.MapFS{
			"bundle.json":        {Data: []byte(`{"formatVersion":1,"capturedAt":"2026-07-14T09:00:00Z"}`)},
			"cluster/pods.json":  {Data: []byte(`{"apiVersion":"v1","kind":"List","items":[]}`)},
			"cluster/nodes.json": {Data: []byte(`{"apiVersion":"v1","kind":"List","items":[{"metadata":{"name":"n1"}}]}`)},
		}
		files["cluster/"+c.resource+".json"] = &fstest.MapFile{Data: []byte(`{"apiVersion":"v1","kind":"List","items":[` + c.items + `{"metadata":{`)}
		s, err := snapshot.FromFS(files)
		if err != nil {
			t.Fatal(err)
		}
		if early := s.FailedParses(); len(early) > 0 {
			t.Errorf("%s was parsed before a rule read it: %+v", c.resource, early)
		}
		r, err := Scan(s, c.scope, Options{})
		if err != nil {
			t.Fatal(err)
		}
		named := len(r.Incomplete) == 1 && r.Incomplete[0].Request == "read "+c.resource
		if named != c.want || r.Scan.Incomplete != c.want {
			t.Errorf("%s, with nodes %t: %+v", c.resource, c.scope.Nodes, r.Incomplete)
		}
	}
}
