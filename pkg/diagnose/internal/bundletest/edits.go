package bundletest

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Lighten takes away of a recording what costs time at every reading and is
// damaged elsewhere: the machine's files but one, the kernel log but its end.
func Lighten(b *Bundle) {
	maps.DeleteFunc(b.Files, func(file, _ string) bool {
		return strings.Contains(file, "/root/sys/devices/") && !strings.HasSuffix(file, "/online")
	})
	log := "nodes/" + b.Node + "/kernel.log"
	text := b.Files[log]
	b.Files[log] = text[max(0, len(text)-16<<10):]
}

func WithKubelet(version string, edit func(*Bundle)) func(*Bundle) {
	return func(b *Bundle) {
		edit(b)
		b.Object().Status.NodeInfo.KubeletVersion = version
	}
}

// each applies edits in their order.
func InOrder(edits ...func(*Bundle)) func(*Bundle) {
	return func(b *Bundle) {
		for _, edit := range edits {
			edit(b)
		}
	}
}

func Holds(of ...string) map[string]map[string]string {
	entries := map[string]map[string]string{}
	for _, o := range of {
		f := strings.Fields(o)
		if entries[f[0]] == nil {
			entries[f[0]] = map[string]string{}
		}
		entries[f[0]][f[1]] = f[2]
	}
	return entries
}

func WithOptions(of ...string) map[string]any {
	list := map[string]string{}
	for _, o := range of {
		list[o] = "true"
	}
	return map[string]any{"cpuManagerPolicyOptions": list}
}

// policyNone makes the node one whose CPU Manager does nothing.
func WithPolicyNone(b *Bundle) {
	b.Config(map[string]any{"cpuManagerPolicy": "none"})
	b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = `{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`
}

// SpoilChecksum changes the checksums of a manager's checkpoint.
func SpoilChecksum(b *Bundle, name string) {
	file := b.Root("var/lib/kubelet/" + name)
	_, rest, ok := strings.Cut(b.Files[file], `"dataChecksum":`)
	if !ok {
		b.T.Fatalf("%s has no dataChecksum", name)
	}
	digits := strings.TrimRight(rest, "}\n ")
	b.Files[file] = strings.Replace(b.Files[file], fmt.Sprintf(`"dataChecksum":%s`, digits), `"dataChecksum":12345`, 1)
}

func WithVersion(version string) func(*Bundle) {
	return func(b *Bundle) { b.Object().Status.NodeInfo.KubeletVersion = version }
}

// OnlyAPI leaves nothing of the node but its object.
func OnlyAPI(b *Bundle) { b.Forget("nodes") }

// WithEviction makes the pod one that the kubelet has evicted.
func WithEviction(b *Bundle) {
	b.Pod().Status.Phase = corev1.PodFailed
	b.Pod().Status.Reason = "Evicted"
	b.Pod().Status.Message = "The node was low on resource: memory. Threshold quantity: 100Mi, available: 93Mi. "
}

func InVersion(on func(testing.TB) *Bundle, version string) func(testing.TB) *Bundle {
	return func(t testing.TB) *Bundle {
		b := on(t)
		WithVersion(version)(b)
		return b
	}
}

// MemoryVolume gives the pod a memory-backed volume that container app mounts.
func MemoryVolume(b *Bundle, size string) {
	q := resource.MustParse(size)
	b.Pod().Spec.Volumes = append(b.Pod().Spec.Volumes, corev1.Volume{Name: "scratch", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory, SizeLimit: &q}}})
	container := b.Container("app")
	container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: "scratch", MountPath: "/scratch"})
}
