package change

import (
	"encoding/json"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	"pgregory.net/rapid"
)

// oneObject is a store that has read all of one object.
type oneObject []byte

func (o oneObject) ObjectJSON(Object) ([]byte, error) { return o, nil }
func (oneObject) Exact(Object, []string, any) bool    { return true }
func (oneObject) Refuses(_, _ Edit) string            { return "" }

var webDeployment = Object{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "shop", Name: "web"}

func someAmounts(t *rapid.T) corev1.ResourceList {
	amount := rapid.Map(rapid.SampledFrom([]string{"100m", "1", "1Gi"}), resource.MustParse)
	return rapid.MapOf(rapid.SampledFrom([]corev1.ResourceName{"cpu", "memory"}), amount).Draw(t, "amounts")
}

func someEnv(t *rapid.T) (out []corev1.EnvVar) {
	for _, name := range []string{"A", "B", "C"} {
		if value := rapid.SampledFrom([]string{"", "1", "it's"}).Draw(t, name); value != "" {
			out = append(out, corev1.EnvVar{Name: name, Value: value})
		}
	}
	return out
}

func someProbe(t *rapid.T) *corev1.Probe {
	return rapid.SampledFrom([]*corev1.Probe{nil, {PeriodSeconds: 5}, {PeriodSeconds: 1, FailureThreshold: 9}}).Draw(t, "probe")
}

func someDeployment(t *rapid.T) *appsv1.Deployment {
	d := &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Replicas: new(int32(2)), Paused: rapid.Bool().Draw(t, "paused")}}
	d.Annotations = rapid.MapOf(rapid.SampledFrom([]string{"a", "b"}), rapid.Just("old")).Draw(t, "annotations")
	spec := &d.Spec.Template.Spec
	for _, name := range []string{"app", "log"} {
		spec.Containers = append(spec.Containers, corev1.Container{Name: name, Args: []string{"run"}, Env: someEnv(t), StartupProbe: someProbe(t),
			Resources: corev1.ResourceRequirements{Requests: someAmounts(t), Limits: someAmounts(t)}})
	}
	if rapid.Bool().Draw(t, "volume") {
		spec.Volumes = []corev1.Volume{{Name: "tmp", EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}}}
	}
	return d
}

func someFix(t *rapid.T) Steps {
	r := Resources{Container: rapid.SampledFrom([]string{"app", "log"}).Draw(t, "container"), Env: someEnv(t), StartupProbe: someProbe(t),
		Own: corev1.ResourceRequirements{Requests: someAmounts(t), Limits: someAmounts(t)}}
	return rapid.SampledFrom([]Steps{
		SetResources(webDeployment, r), SetResources(webDeployment, r).InSource(),
		SetResources(webDeployment, Resources{Container: "app", NoLimit: "cpu"}),
		SetResources(webDeployment, Resources{Container: "app", Volume: "tmp", MountPath: "/tmp", SizeLimit: resource.MustParse("1Gi")}),
		Scale(webDeployment, 3), Resume(webDeployment), Annotate(webDeployment, "a", "new"), RemoveAnnotation(webDeployment, "b"),
		JSONPatch(webDeployment, Op{Op: "add", Path: "/spec/template/spec/containers/1/args/-", Value: "--more"}),
	}).Draw(t, "fix")
}

func applied(t *rapid.T, d *appsv1.Deployment, steps Steps) *appsv1.Deployment {
	data, err := json.Marshal(d)
	for _, e := range steps.Edits() {
		if err == nil {
			data, err = e.Apply(data, d)
		}
	}
	out := new(appsv1.Deployment)
	if err != nil || json.Unmarshal(data, out) != nil {
		t.Fatalf("%s: %v", steps, err)
	}
	return out
}

// Fixes are applied in turn, as the steps of a plan are. Each undo must give the object as it was before its fix.
func TestUndoRestoresTheObject(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		before := someDeployment(t)
		ledger := NewLedger(oneObject(encode(before)))
		for range 3 {
			fix := someFix(t).Then(someFix(t))
			undo := ledger.Undo(fix)
			after := applied(t, before, fix)
			if len(undo.Steps) == 0 || len(undo.Lost)+len(undo.Unknown)+len(undo.Conditions) > 0 || (undo.Steps.Runnable() && !fix.Runnable()) {
				t.Fatalf("%s: %+v", fix, undo)
			}
			if restored := applied(t, after, undo.Steps); !equality.Semantic.DeepEqual(restored, before) {
				t.Fatalf("%s\nundone by %s gives\n%s, want\n%s", fix, encode(undo.Steps.Edits()), encode(restored), encode(before))
			}
			before = after
		}
	})
}

func TestUndoOfOtherSteps(t *testing.T) {
	taint := corev1.Taint{Key: "k", Value: "v", Effect: corev1.TaintEffectNoSchedule}
	node := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{taint}}}
	node.Name = "n"
	for want, fix := range map[string]Steps{
		"kubectl taint nodes n k=v:NoSchedule":        RemoveTaint(node, "k", ""),
		"kubectl taint nodes n k:NoSchedule-":         Taint(node, taint),
		"kubectl -n shop delete pod web-2":            Copy(Pod("shop", "web"), "web-2", nil, nil),
		"kubectl -n shop rollout undo deployment/web": Rollout("undo", webDeployment),
		"lost":    RemoveFinalizers(Node("n")).Then(Delete(Node("n"))),
		"unknown": SSH(Modifies, "n", "sysctl -w vm.swappiness=0"),
		"":        Get(webDeployment).Then(SSH(Modifies, "n", "systemctl restart kubelet").Transient()),
	} {
		u := NewLedger(oneObject("{}")).Undo(fix)
		if got := u.Steps.String() + strings.Repeat("lost", min(len(u.Lost), 1)) + strings.Repeat("unknown", len(u.Unknown)); got != want {
			t.Errorf("%s: %q, want %q", fix, got, want)
		}
	}
}

func TestSnippet(t *testing.T) {
	edit := SetResources(webDeployment, Resources{Container: "app", Own: corev1.ResourceRequirements{Limits: corev1.ResourceList{"memory": resource.MustParse("1Gi")}}})
	got := edit.InSource().Snippet()
	want := "# merge into container app\nresources:\n  limits:\n    memory: 1Gi\n"
	if got != want || edit.Snippet() != "" {
		t.Errorf("got %q, want %q, and none for a command", got, want)
	}
}
