package snapshot

import (
	"errors"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

func overlayBase(t *testing.T) *Snapshot {
	t.Helper()
	list := func(items string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(`{"kind":"List","apiVersion":"v1","items":[` + items + `]}`)}
	}
	s, err := FromFS(fstest.MapFS{
		"bundle.json": {Data: []byte(`{"formatVersion":1}`)},
		"cluster/pods.json": list(`{"metadata":{"namespace":"shop","name":"a"},"spec":{"nodeName":"n1","containers":[{"name":"app"},{"name":"proxy"}]}},
			{"metadata":{"namespace":"shop","name":"b"},"spec":{"nodeName":"n1","containers":[{"name":"app"}]}}`),
		"cluster/nodes.json":                  list(`{"metadata":{"name":"n1"}}`),
		"cluster/nodepools.karpenter.sh.json": list(`{"metadata":{"name":"p"},"spec":{"disruption":{"consolidateAfter":"Never"}}}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOverlayLeavesItsBaseAlone(t *testing.T) {
	s := overlayBase(t)
	limit := change.Field([]any{map[string]any{"name": "proxy", "resources": change.Field("1Gi", "limits", "memory")}}, "spec", "containers")
	snapshot, err := s.With(change.StrategicPatch(change.Pod("shop", "a"), limit).Then(
		change.Delete(change.Pod("shop", "b")),
		change.MergePatch(change.NodePool("p"), change.Field("1m", "spec", "disruption", "consolidateAfter"))).Edits()...)
	if err != nil {
		t.Fatal(err)
	}
	if pods, _ := snapshot.PodsOf("n1"); len(pods) != 1 || len(pods[0].Spec.Containers) != 2 || pods[0].Spec.Containers[1].Resources.Limits.Memory().String() != "1Gi" {
		t.Errorf("the overlay's pods: %+v", pods)
	}
	if pods, _ := s.PodsOf("n1"); len(pods) != 2 || pods[0].Spec.Containers[1].Resources.Limits != nil {
		t.Errorf("the base's pods: %+v", pods)
	}
	for snap, want := range map[*Snapshot]string{s: "Never", snapshot: "1m"} {
		if pools, _ := snap.CustomList("nodepools.karpenter.sh"); !strings.Contains(string(pools), want) {
			t.Errorf("%s lacks %s", pools, want)
		}
	}
	before, _ := s.Nodes()
	if after, _ := snapshot.Nodes(); &before[0] != &after[0] {
		t.Error("a list without edits was copied")
	}
}

func TestOverlayRejectsEditsThatDoNotApply(t *testing.T) {
	s := overlayBase(t)
	for _, missing := range []change.Object{change.Pod("other", "a"), change.NodePool("q"), change.NodeClaim("c")} {
		if _, err := s.With(change.Delete(missing).Edits()...); !errors.Is(err, ErrNoTarget) {
			t.Errorf("%s: %v, want ErrNoTarget", missing, err)
		}
	}
	for name, edits := range map[string][]change.Edit{
		"no such path":           change.JSONPatch(change.NodePool("p"), change.Op{Op: "remove", Path: "/spec/x"}).Edits(),
		"a wrong type":           change.MergePatch(change.Node("n1"), change.Field("yes", "spec", "unschedulable")).Edits(),
		"strategic for a CRD":    change.StrategicPatch(change.NodePool("p"), change.Field(1, "spec", "weight")).Edits(),
		"creating what is there": {change.Creation(change.Node("n1"), change.Field("n1", "metadata", "name"))},
	} {
		if _, err := s.With(edits...); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
