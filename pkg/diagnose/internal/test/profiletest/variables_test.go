package profiletest

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

func fromKey(name, key, value string) edit {
	return func(b *bundletest.Bundle) {
		ref := &corev1.ConfigMapKeySelector{LocalObjectReference: configMap(b, key, value), Key: key}
		b.Container("app").Env = []corev1.EnvVar{{Name: name, ValueFrom: &corev1.EnvVarSource{ConfigMapKeyRef: ref}}}
	}
}

func fromSecret(name string) edit {
	return func(b *bundletest.Bundle) {
		ref := &corev1.SecretKeySelector{Name: "vault", Key: "key"}
		b.Container("app").Env = []corev1.EnvVar{{Name: name, ValueFrom: &corev1.EnvVarSource{SecretKeyRef: ref}}}
	}
}

// killedJVM was OOMKilled at 192Mi, and only its API objects were read.
func killedJVM(t *testing.T, edits ...edit) *bundletest.Bundle {
	b := restarted(t)
	container := b.Container("app")
	container.Command = []string{"java"}
	container.Args = nil
	container.Env = nil
	bundletest.InOrder(bundletest.OnlyAPI, bundletest.WithEnd("app", "OOMKilled", 137), bundletest.InOrder(edits...), deployed)(b)
	return b
}

func TestHeapIsSeenThroughVariables(t *testing.T) {
	direct, _ := explain(t, killedJVM(t, args("-Xmx192m")))
	if unseen, _ := explain(t, killedJVM(t)); unseen.Fix.Command == direct.Fix.Command {
		t.Fatal("the heap does not decide the fix")
	}
	inOptions := func(b *bundletest.Bundle) {
		b.Container("app").Env = append(b.Container("app").Env, corev1.EnvVar{Name: "JAVA_TOOL_OPTIONS", Value: "-Xmx$(HEAP)"})
	}
	for name, edits := range map[string][]edit{
		"any key":                   {fromKey("JAVA_TOOL_OPTIONS", "java.opts", "-Xmx192m")},
		"a reference in args":       {env("HEAP", "192m"), args("-Xmx$(HEAP)")},
		"a reference in a variable": {env("HEAP", "192m"), inOptions},
		"a reference to a key":      {fromKey("HEAP", "size", "192"), args("-Xmx$(HEAP)m")},
		"a reference to envFrom":    {envFrom("HEAP", "192m"), inOptions},
	} {
		if answer, screen := explain(t, killedJVM(t, edits...)); answer.Fix.Command != direct.Fix.Command {
			t.Errorf("%s: want %s: %s", name, direct.Fix.Command, screen)
		}
	}
}

func TestExpansionIsBounded(t *testing.T) {
	explain(t, killedJVM(t, env("V0", "x"), args("$(V60)"), func(b *bundletest.Bundle) {
		for i := range 60 {
			b.Container("app").Env = append(b.Container("app").Env, corev1.EnvVar{Name: fmt.Sprint("V", i+1), Value: fmt.Sprintf("$(V%d)$(V%[1]d)", i)})
		}
	}))
}

func TestUnreadSecretIsNamed(t *testing.T) {
	entrypoint := func(b *bundletest.Bundle) {
		b.Container("app").Command = nil
		b.Container("app").Image = "eclipse-temurin:21"
	}
	whole := func(b *bundletest.Bundle) {
		b.Container("app").EnvFrom = []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{Name: "vault"}}}
	}
	for name, edits := range map[string][]edit{
		"options":       {fromSecret("JAVA_TOOL_OPTIONS")},
		"a reference":   {fromSecret("HEAP"), args("-Xmx$(HEAP)")},
		"envFrom":       {whole},
		"an entrypoint": {fromSecret("JAVA_TOOL_OPTIONS"), entrypoint},
		"an override":   {fromSecret("_JAVA_OPTIONS"), args("-Xmx192m")},
	} {
		if _, screen := explain(t, killedJVM(t, edits...)); !strings.Contains(screen, "vault") {
			t.Errorf("%s: %s", name, screen)
		}
	}
	if _, screen := explain(t, killedJVM(t, fromSecret("PASSWORD"))); strings.Contains(screen, "vault") {
		t.Errorf("a password sizes nothing: %s", screen)
	}
}

func TestEvidenceNamesTheConfigMap(t *testing.T) {
	if answer, _ := explain(t, killedJVM(t, envFrom("JAVA_TOOL_OPTIONS", "-Xmx192m"))); !strings.Contains(answer.Proof, "ConfigMap") {
		t.Error(answer.Proof)
	}
}
