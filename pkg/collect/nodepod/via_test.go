package nodepod

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestParseVia(t *testing.T) {
	for text, want := range map[string]string{
		"ds/monitoring/node-exporter": "ds/monitoring/node-exporter", "daemonset/node-exporter": "ds/node-exporter", "DaemonSets.apps/a/b": "ds/a/b",
		"pod/a/b": "pod/a/b", "po/b": "pod/b", "pods/a/b": "pod/a/b",
	} {
		if via, err := ParseVia(text); err != nil || via.String() != want {
			t.Errorf("%s: %s, %v", text, via, err)
		}
	}
	for _, text := range []string{"", "node-exporter", "ds/", "ds//a", "ds/a/", "ds/a/b/c", "deploy/a/b", "a/b"} {
		if via, err := ParseVia(text); err == nil {
			t.Errorf("%q: %s", text, via)
		}
	}
}

// mounting is a container's pod, with folders of the node at its own.
func mounting(paths ...string) *corev1.Pod {
	pod := &corev1.Pod{Namespace: "monitoring", Name: "agent-x", Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	c := corev1.Container{Name: "agent"}
	for i := 0; i < len(paths); i += 2 {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: paths[i], HostPath: &corev1.HostPathVolumeSource{Path: paths[i]}})
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: paths[i], MountPath: paths[i+1]})
	}
	pod.Spec.Containers = []corev1.Container{{Name: "proxy"}, c}
	return pod
}

func TestViews(t *testing.T) {
	for name, c := range map[string]struct {
		pod  *corev1.Pod
		want string // root; - for none
	}{
		"all":             {mounting("/", "/host"), "/host"},
		"as an exporter":  {mounting("/sys", "/host/sys", "/", "/host/root/"), "/host/root"},
		"in parts":        {mounting("/proc", "/host/proc", "/sys", "/host/sys"), "/host"},
		"in smaller":      {mounting("/proc/", "/host/proc", "/sys/fs/cgroup", "/host/sys/fs/cgroup"), "/host"},
		"in place":        {mounting("/proc", "/proc", "/sys", "/sys"), ""},
		"apart":           {mounting("/proc", "/a", "/sys", "/b/sys"), "-"},
		"no processes":    {mounting("/sys", "/host/sys"), "-"},
		"covered":         {mounting("/", "/host", "/var/log", "/host/proc"), "-"},
		"covered in part": {mounting("/", "/host", "/var/log", "/host/proc/1", "/proc", "/second/proc", "/sys", "/second/sys"), "/host"},
		"none":            {mounting(), "-"},
	} {
		got := "-"
		if views := Views(&c.pod.Spec); len(views) > 0 {
			got = views[0].Root
			if len(views) != 1 || views[0].Container != "agent" {
				t.Errorf("%s: %+v", name, views)
			}
		}
		if got != c.want {
			t.Errorf("%s: the node's / is at %q, not %q", name, got, c.want)
		}
	}
	part := mounting("/", "/host")
	part.Spec.Containers[1].VolumeMounts[0].SubPath = "etc"
	if views := Views(&part.Spec); len(views) > 0 {
		t.Errorf("a part of it is %+v", views)
	}
}

// Named are those that can be read through, DaemonSets first, then those that see more.
func TestAgents(t *testing.T) {
	of := func(pod *corev1.Pod, name string) *corev1.Pod {
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: name, Controller: new(true)}}
		return pod
	}
	ended := of(mounting("/", "/host"), "ended")
	ended.Status.Phase = corev1.PodFailed
	var agents Agents
	for _, pod := range []*corev1.Pod{
		mounting("/", "/host"), of(mounting("/proc", "/proc", "/sys", "/sys"), "less"), of(mounting("/", "/host"), "more"), of(mounting("/sys", "/sys"), "none"), ended, Pod(plain, Run{Node: "n", ID: "x1"}),
	} {
		agents.Add(pod)
	}
	got := agents.Flags()
	want := "--via=ds/monitoring/more or --via=ds/monitoring/less or --via=pod/monitoring/agent-x"
	if got != want {
		t.Errorf("%s", got)
	}
	for text, want := range map[string]bool{"ds/monitoring/more": true, "ds/more": true, "ds/other/more": false, "pod/more": false, "pod/agent-x": true, "ds/agent-x": false} {
		via, err := ParseVia(text)
		if got := via.Names(of(mounting(), "more")); err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}
