package kubeletdir

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestFinder(t *testing.T) {
	node := func(version string, labels map[string]string) *corev1.Node {
		n := &corev1.Node{}
		n.Labels = labels
		n.Status.NodeInfo.KubeletVersion = version
		return n
	}
	usual := node("v1.36.3", nil)
	for _, c := range []struct {
		name string
		node *corev1.Node
		pods [][]string // what each mounts
		want string
	}{
		{"nothing known", nil, nil, Usual},
		{"no driver", usual, [][]string{{"/var/log/pods", "/", "/etc/kubelet/config"}}, Usual},
		{"k0s", node("v1.36.3+k0s", nil), nil, "/var/lib/k0s/kubelet"},
		{"k0s with another data directory", node("v1.36.3+k0s", nil), [][]string{{"/data/k0s/kubelet/plugins_registry"}}, "/data/k0s/kubelet"},
		{"a driver that k0s does not find", node("v1.36.3+k0s", nil), [][]string{{"/var/lib/kubelet/plugins_registry"}}, "/var/lib/k0s/kubelet"},
		{"MicroK8s", node("v1.36.3", map[string]string{"microk8s.io/cluster": "true"}), nil, "/var/snap/microk8s/common/var/lib/kubelet"},
		{"--root-dir", usual, [][]string{{"/mnt/disk/kubelet/pods", "/mnt/disk/kubelet/plugins/csi.example.com/"}, {"/mnt/disk/kubelet/plugins_registry"}}, "/mnt/disk/kubelet"},
		{"a directory of any name", usual, [][]string{{"/mnt/k8s/plugins_registry/"}}, "/mnt/k8s"},
		{"one driver set up wrongly", usual, [][]string{{"/var/lib/kubelet/pods"}, {"/var/lib/kubelet/plugins_registry"}, {"/data/kubelet/pods"}}, Usual},
		{"no path for a shell", usual, [][]string{{"/a$(reboot)/plugins_registry"}, {"/a b/plugins_registry"}, {"relative/plugins_registry"}}, Usual},
	} {
		f := New(c.node)
		for _, mounts := range c.pods {
			var pod corev1.Pod
			for _, path := range mounts {
				pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{HostPath: &corev1.HostPathVolumeSource{Path: path}})
			}
			f.Add(&pod)
		}
		if got := f.Dir(); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func FuzzInLog(f *testing.F) {
	for log, want := range map[string]string{
		`flags.go:64] FLAG: --root-dir="/data/k"`:         "/data/k",
		`msg="Running kubelet --root-dir=/data/k/ --v=2"`: "/data/k",
		`--root-dir=/data/$(id)`:                          "",
		`--root-dir=`:                                     "",
	} {
		if got := InLog([]byte(log)); got != want {
			f.Errorf("%s: %q, want %q", log, got, want)
		}
		f.Add([]byte(log))
	}
	f.Fuzz(func(t *testing.T, log []byte) {
		if dir := InLog(log); dir != "" && (dir[0] != '/' || strings.Contains(dir+"/", "/../")) {
			t.Errorf("%q", dir)
		}
	})
}
