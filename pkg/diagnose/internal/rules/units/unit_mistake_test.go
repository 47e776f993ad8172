package units

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// asks gives container app other requests and limits in spec, status and files
// left as they are; "" takes an amount away.
func asks(name corev1.ResourceName, request, limit string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		r := &b.Container("app").Resources
		for list, text := range map[*corev1.ResourceList]string{&r.Requests: request, &r.Limits: limit} {
			delete(*list, name)
			if text != "" {
				(*list)[name] = resource.MustParse(text)
			}
		}
	}
}

// beside adds a container with a memory limit of its own.
func beside(b *bundletest.Bundle, name, limit string) {
	container := *b.Container("app").DeepCopy()
	container.Name = name
	container.Resources = corev1.ResourceRequirements{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(limit)}}
	b.Pod().Spec.Containers = append(b.Pod().Spec.Containers, container)
}

func unitsFamily() bundletest.Family {
	const (
		memory = corev1.ResourceMemory
		cpu    = corev1.ResourceCPU
	)
	likely := []string{"unit-mistake@app likely"}
	possible := []string{"unit-mistake@app possible"}
	with := func(edits ...func(*bundletest.Bundle)) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			for _, e := range edits {
				e(b)
			}
		}
	}
	env := func(name, value string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Container("app").Env = []corev1.EnvVar{{Name: name, Value: value}} }
	}
	return bundletest.Family{Name: "units", Codes: []report.Code{report.UnitMistake}, Cases: []bundletest.RuleCase{
		{Name: "as recorded", On: bundletest.CachePod, Want: nil},
		{Name: "m for bytes", On: bundletest.CachePod, Edit: asks(memory, "512m", "512m"), Want: likely, Text: []string{`\"512m\"`, "0.512 bytes", `\"512Mi\"`}},
		{Name: "m for bytes in the request alone", On: bundletest.CachePod, Edit: asks(memory, "100m", "128Mi"), Want: likely, Text: []string{"requests.memory", "0.1 bytes"}},
		{Name: "thousands of m, which the API server writes as bytes", On: bundletest.CachePod, Edit: asks(memory, "512000m", "512000m"), Want: likely, Text: []string{`\"512\"`, `\"512Mi\"`}},
		{Name: "no unit at all", On: bundletest.CachePod, Edit: asks(memory, "2", "2"), Want: likely, Text: []string{`\"2Gi\"`}},
		{Name: "Ki for Mi", On: bundletest.CachePod, Edit: asks(memory, "64Ki", "64Ki"), Want: likely, Text: []string{`\"64Mi\"`}},
		{Name: "k for M", On: bundletest.CachePod, Edit: asks(memory, "200k", "200k"), Want: likely, Text: []string{`\"200Mi\"`}},
		{Name: "a request of next to nothing", On: bundletest.CachePod, Edit: asks(memory, "10Ki", "128Mi"), Want: nil},
		{Name: "1.1Gi, which the API server writes in m", On: bundletest.CachePod, Edit: asks(memory, "1181116006400m", "1181116006400m"), Want: nil},
		{Name: "ephemeral storage in m", On: bundletest.CachePod, Edit: asks(corev1.ResourceEphemeralStorage, "400m", "400m"), Want: likely, Text: []string{"ephemeral-storage"}},
		{Name: "no memory at all", On: bundletest.CachePod, Edit: asks(memory, "0", "0"), Want: nil},

		{Name: "460M alone", On: bundletest.CachePod, Edit: asks(memory, "460M", "460M"), Want: nil},
		{Name: "512M alone", On: bundletest.CachePod, Edit: asks(memory, "512M", "512M"), Want: nil},
		{Name: "460M beside Mi", On: bundletest.CachePod, Edit: with(asks(memory, "460M", "460M"), func(b *bundletest.Bundle) { beside(b, "side", "64Mi") }), Want: nil},
		{Name: "128M beside Mi", On: bundletest.CachePod, Edit: with(asks(memory, "128M", "128M"), func(b *bundletest.Bundle) { beside(b, "side", "64Mi") }), Want: possible, Text: []string{`\"128M\"`, `\"128Mi\"`, "5.93Mi less"}},
		{Name: "128M beside M and Mi", On: bundletest.CachePod, Edit: with(asks(memory, "128M", "128M"), func(b *bundletest.Bundle) {
			beside(b, "side", "64Mi")
			beside(b, "other", "300M")
		}), Want: nil},
		{Name: "a request of 128M, a limit of 128Mi", On: bundletest.CachePod, Edit: asks(memory, "128M", "128Mi"), Want: likely, Text: []string{"not Guaranteed", `\"128Mi\"`}},
		{Name: "a request of 1G, a limit of 1Gi", On: bundletest.CachePod, Edit: asks(memory, "1G", "1Gi"), Want: likely},
		{Name: "a request of 100M, a limit of 128Mi", On: bundletest.CachePod, Edit: asks(memory, "100M", "128Mi"), Want: nil},
		{Name: "a request of 256Mi, a limit of 512M", On: bundletest.CachePod, Edit: asks(memory, "256Mi", "512M"), Want: possible},
		{Name: "a heap of 512m, a limit of 512M", On: bundletest.CachePod, Edit: with(asks(memory, "512M", "512M"), env("JAVA_TOOL_OPTIONS", "-Xmx512m")), Want: likely, Text: []string{`"value":"-Xmx512m"`}},
		{Name: "a heap of 384m, a limit of 512M", On: bundletest.CachePod, Edit: with(asks(memory, "512M", "512M"), env("JAVA_TOOL_OPTIONS", "-Xmx384m")), Want: nil},
		{Name: "GOMEMLIMIT of 1GiB, a limit of 1G", On: bundletest.CachePod, Edit: with(asks(memory, "1G", "1G"), env("GOMEMLIMIT", "1GiB")), Want: likely},
		{Name: "a volume of 512Mi, a limit of 512M", On: bundletest.CachePod, Edit: with(asks(memory, "512M", "512M"), func(b *bundletest.Bundle) { bundletest.MemoryVolume(b, "512Mi") }), Want: likely, Text: []string{"scratch"}},
		{Name: "a volume of 256Mi, a limit of 512M", On: bundletest.CachePod, Edit: with(asks(memory, "512M", "512M"), func(b *bundletest.Bundle) { bundletest.MemoryVolume(b, "256Mi") }), Want: nil},
		{Name: "a volume in m", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { bundletest.MemoryVolume(b, "500m") }, Want: []string{"unit-mistake@ likely"}, Text: []string{"volumes[scratch]"}},
		{Name: "a small volume", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { bundletest.MemoryVolume(b, "64Ki") }, Want: nil},

		{Name: "millicores without the m", On: bundletest.CachePod, Edit: asks(cpu, "500", "500"), Want: likely, Text: []string{"500 CPUs", `\"500m\"`, "node has 8"}},
		{Name: "CPU like bytes", On: bundletest.CachePod, Edit: asks(cpu, "10m", "512Mi"), Want: likely, Text: []string{`\"512Mi\"`, "536870912 CPUs"}},
		{Name: "more CPUs than any machine", On: bundletest.CachePod, Edit: with(asks(cpu, "5000", "5000"), func(b *bundletest.Bundle) { b.Nodes = nil }), Want: likely, Text: []string{`\"5000m\"`}},
		{Name: "more CPUs than this node", On: bundletest.CachePod, Edit: asks(cpu, "10m", "16"), Want: nil},
		{Name: "many CPUs of a number nobody writes as millicores", On: bundletest.CachePod, Edit: asks(cpu, "10m", "128"), Want: nil},
		{Name: "many CPUs, and no node known", On: bundletest.CachePod, Edit: with(asks(cpu, "500", "500"), func(b *bundletest.Bundle) { b.Nodes = nil }), Want: nil},
		{Name: "pod-level memory in m", On: bundletest.PodLevelPod, Edit: func(b *bundletest.Bundle) {
			b.Pod().Spec.Resources.Limits[memory] = resource.MustParse("192m")
		}, Want: []string{"unit-mistake@ likely"}, Text: []string{"spec.resources.limits.memory"}},
		{Name: "a pod that has ended", On: bundletest.CachePod, Edit: with(asks(memory, "512m", "512m"), func(b *bundletest.Bundle) { b.Pod().Status.Phase = corev1.PodFailed }), Want: nil},
	}}
}

// A pod on no node has its spec, and no more is needed.
func TestUnitMistakeOfAPodOnNoNode(t *testing.T) {
	b := bundletest.CachePod(t)
	asks(corev1.ResourceMemory, "512m", "512m")(b)
	b.Pod().Spec.NodeName = ""
	b.Pod().Status = corev1.PodStatus{Phase: corev1.PodPending}
	var codes []report.Code
	for _, f := range findings(b, false) {
		codes = append(codes, f.Code)
	}
	if len(codes) != 1 || codes[0] != report.UnitMistake {
		t.Errorf("got %q, want the unit alone", codes)
	}
}
