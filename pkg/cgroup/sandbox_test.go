package cgroup

import (
	"fmt"
	"testing"
	"testing/fstest"

	corev1 "k8s.io/api/core/v1"
)

// A pod with a RuntimeClass runs in a sandbox only where one group has used what the pod has: that of a GPU's runtime
// has groups like any other, of which one may be younger than the pod's status.
func TestSandboxed(t *testing.T) {
	const dir = "sys/fs/cgroup/kubepods.slice/kubepods-podu1.slice"
	class := "nvidia"
	for name, c := range map[string]struct {
		class *string
		pod   int
		used  map[string]int // by the container's ID, the status has "a"
		want  bool
	}{
		"the sandbox has used all":          {&class, 1000, map[string]int{"b": 990}, true},
		"the container is being made anew":  {&class, 1000, map[string]int{"b": 3}, false},
		"it was made anew":                  {&class, 1000, map[string]int{"b": 3, "c": 900}, false},
		"its group is empty":                {nil, 1000, map[string]int{"a": 0, "b": 990}, true},
		"it is used":                        {nil, 1000, map[string]int{"a": 900, "b": 3}, false},
		"no class, and no group of its own": {nil, 1000, map[string]int{"b": 990}, false},
	} {
		id := func(letter string) string { return fmt.Sprintf("%064s", letter) }
		files := fstest.MapFS{}
		put := func(dir string, used int) {
			files[dir+"/cpu.stat"] = &fstest.MapFile{Data: fmt.Appendf(nil, "usage_usec %d\n", used)}
			files[dir+"/memory.current"] = &fstest.MapFile{Data: fmt.Appendf(nil, "%d\n", used)}
		}
		put(dir, c.pod)
		for letter, used := range c.used {
			put(dir+"/cri-containerd-"+id(letter)+".scope", used)
		}
		pod := &corev1.Pod{UID: "u1", Spec: corev1.PodSpec{RuntimeClassName: c.class}}
		pod.Status.QOSClass = corev1.PodQOSGuaranteed
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", ContainerID: "containerd://" + id("a"), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
		tree, err := FindTree(files)
		if err != nil {
			t.Fatal(err)
		}
		groups, err := tree.Pod(pod)
		if err != nil {
			t.Fatal(err)
		}
		if got := groups.Sandboxed(pod); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
