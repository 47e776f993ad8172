package bundletest

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Lighten shrinks a bundle so that it is faster to read: it deletes the sysfs device files except those named "online", and keeps only the
// last 16 KiB of the kernel log. Other tests corrupt those files.
func Lighten(b *Bundle) {
	maps.DeleteFunc(b.Files, func(file, _ string) bool {
		return strings.Contains(file, "/root/sys/devices/") && !strings.HasSuffix(file, "/online")
	})
	log := "nodes/" + b.Node + "/kernel.log"
	text := b.Files[log]
	b.Files[log] = text[max(0, len(text)-16<<10):]
}

// WithKubelet returns an edit that applies edit and then sets the node's kubelet version.
func WithKubelet(version string, edit func(*Bundle)) func(*Bundle) {
	return func(b *Bundle) {
		edit(b)
		b.Object().Status.NodeInfo.KubeletVersion = version
	}
}

// InOrder returns an edit that applies the given edits in order.
func InOrder(edits ...func(*Bundle)) func(*Bundle) {
	return func(b *Bundle) {
		for _, edit := range edits {
			edit(b)
		}
	}
}

// CPUAssignments builds the entries of a CPU Manager checkpoint from strings of the form "POD_UID CONTAINER CPUSET".
func CPUAssignments(assignments ...string) map[string]map[string]string {
	entries := map[string]map[string]string{}
	for _, assignment := range assignments {
		fields := strings.Fields(assignment)
		if entries[fields[0]] == nil {
			entries[fields[0]] = map[string]string{}
		}
		entries[fields[0]][fields[1]] = fields[2]
	}
	return entries
}

// WithOptions returns the kubelet configuration that enables the named CPU Manager policy options.
func WithOptions(names ...string) map[string]any {
	options := map[string]string{}
	for _, name := range names {
		options[name] = "true"
	}
	return map[string]any{"cpuManagerPolicyOptions": options}
}

// WithPolicyNone sets the node's CPU Manager policy to none, in both the kubelet configuration and the checkpoint.
func WithPolicyNone(b *Bundle) {
	b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"})
	b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = `{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`
}

// SpoilChecksum makes the data checksum in the named kubelet checkpoint file wrong.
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

// InVersion wraps a bundle constructor so that the bundle's node has the given kubelet version.
func InVersion(newBundle func(testing.TB) *Bundle, version string) func(testing.TB) *Bundle {
	return func(t testing.TB) *Bundle {
		b := newBundle(t)
		WithVersion(version)(b)
		return b
	}
}

// MemoryVolume gives the pod a memory-backed volume that container app mounts.
func MemoryVolume(b *Bundle, size string) {
	q := resource.MustParse(size)
	b.Pod().Spec.Volumes = append(b.Pod().Spec.Volumes, corev1.Volume{Name: "scratch", EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory, SizeLimit: &q}})
	container := b.Container("app")
	container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: "scratch", MountPath: "/scratch"})
}
