package change

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestCommandAndEditAgree(t *testing.T) {
	node := &corev1.Node{Name: "n1", Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: "a", Effect: "NoSchedule"}, {Key: "b", Effect: "NoExecute"}}}}
	web := Object{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "shop", Name: "web"}
	for _, c := range []struct {
		steps                  Steps
		command, before, after string
	}{
		{RemoveAnnotation(Pod("shop", "p"), "k"), "kubectl -n shop annotate pod p k-", `{"metadata":{"annotations":{"k":"true","x":"y"}}}`, `{"metadata":{"annotations":{"x":"y"}}}`},
		{Label(Node("n1"), map[string]string{"b": "2", "a": "1"}), "kubectl label --overwrite nodes n1 a=1 b=2", `{}`, `{"metadata":{"labels":{"a":"1","b":"2"}}}`},
		{RemoveTaint(node, "a", "NoSchedule"), "kubectl taint nodes n1 a:NoSchedule-", `{"spec":{}}`, `{"spec":{"taints":[{"effect":"NoExecute","key":"b"}]}}`},
		{Scale(web, 2), "kubectl -n shop scale deployment/web --replicas=2", `{"spec":{"replicas":1}}`, `{"spec":{"replicas":2}}`},
		{Resume(web), "kubectl -n shop rollout resume deployment/web", `{"spec":{"paused":true}}`, `{"spec":{}}`},
		{MergePatch(NodePool("p"), Field("1m", "spec", "a")), `kubectl patch nodepools.karpenter.sh p --type=merge -p '{"spec":{"a":"1m"}}'`, `{"spec":{"a":"Never"}}`, `{"spec":{"a":"1m"}}`},
		{JSONPatch(NodePool("p"), Op{"replace", "/a/1", 0}), `kubectl patch nodepools.karpenter.sh p --type=json -p '[{"op":"replace","path":"/a/1","value":0}]'`, `{"a":[1,2]}`, `{"a":[1,0]}`},
	} {
		after, err := c.steps.Edits()[0].Apply([]byte(c.before), nil)
		if c.steps.String() != c.command || err != nil || string(after) != c.after {
			t.Errorf("%s gives %s, %v; want %s to give %s", c.steps, after, err, c.command, c.after)
		}
	}
}

func TestJSONPatchBecomesADocument(t *testing.T) {
	e := JSONPatch(NodePool("p"), Op{"test", "/a/0", 1}, Op{"replace", "/a/0", 3}).Edits()[0]
	if _, ok := e.Document(); ok {
		t.Error("a document without the object")
	}
	if _, err := e.Resolved([]byte(`{"a":[2]}`)); err == nil {
		t.Error("a failed test operation is no error")
	}
	e, err := e.Resolved([]byte(`{"a":[1,2],"b":1}`))
	document, _ := e.Document()
	got := string(encode(document))
	want := `{"a":[3,2],"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"p"}}`
	if err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestStepsAreValues(t *testing.T) {
	deletion := Delete(Pod("shop", "p"))
	both := Cordon("n1").Then(deletion.Flags("--force"))
	if deletion.String() != "kubectl -n shop delete pod p" || both.Effect() != Deletes || len(both.Edits()) != 2 {
		t.Errorf("%q, then %q", deletion, both)
	}
	if manual := both.Manual(); manual.Runnable() || manual.String() != "" || len(manual.Edits()) != 2 {
		t.Errorf("manual steps: %+v", manual)
	}
}
