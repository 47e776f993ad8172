// Package kubeletdir finds a kubelet's root directory (--root-dir), which no kubelet endpoint reports. The CPU and Memory Manager keep their
// checkpoints there.
package kubeletdir

import (
	"bytes"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Usual is the directory unless --root-dir names another.
const Usual = "/var/lib/kubelet"

// Files are the state of the CPU Manager and of the Memory Manager.
var Files = []string{"cpu_manager_state", "memory_manager_state"}

// Finder looks for the directory of one kubelet.
type Finder struct {
	distribution string
	mounted      map[string]int // how many pods mount a directory as a kubelet's
}

// New starts from the node's distribution, because some set --root-dir.
func New(node *corev1.Node) *Finder {
	f := &Finder{distribution: Usual, mounted: map[string]int{}}
	if node == nil {
		return f
	}
	switch _, microk8s := node.Labels["microk8s.io/cluster"]; {
	case strings.Contains(node.Status.NodeInfo.KubeletVersion, "+k0s"):
		f.distribution = "/var/lib/k0s/kubelet"
	case microk8s:
		f.distribution = "/var/snap/microk8s/common/var/lib/kubelet"
	}
	return f
}

// Add records the kubelet directories that a pod of the node mounts, as CSI drivers do.
func (f *Finder) Add(pod *corev1.Pod) {
	seen := map[string]bool{}
	for _, v := range pod.Spec.Volumes {
		if v.HostPath == nil {
			continue
		}
		if dir := rootOf(path.Clean(v.HostPath.Path)); isSafePath(dir) && !seen[dir] {
			seen[dir] = true
			f.mounted[dir]++
		}
	}
}

// isSafePath rejects paths with shell metacharacters: a pod's author controls its hostPaths.
func isSafePath(dir string) bool {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"
	return path.IsAbs(dir) && len(dir) <= 200 && !strings.ContainsFunc(dir, func(r rune) bool { return !strings.ContainsRune(safe, r) })
}

// rootOf is the root directory of which a path is a known part, or "".
func rootOf(mounted string) string {
	for part := mounted; part != "/" && part != "."; part = path.Dir(part) {
		dir := path.Dir(part)
		switch path.Base(part) {
		case "plugins_registry":
			return dir
		case "plugins", "pods": // other programs use these names too
			if path.Base(dir) == "kubelet" {
				return dir
			}
		}
	}
	return ""
}

// Dir returns the most likely directory. The one that most drivers mount overrides the distribution's default, which users can change. On a
// distribution with its own directory, a driver that mounts the usual one is ignored.
func (f *Finder) Dir() string {
	dir := f.distribution
	maxPods := 0
	for mounted, pods := range f.mounted {
		better := pods > maxPods || (pods == maxPods && mounted < dir)
		if mounted != Usual && better {
			dir = mounted
			maxPods = pods
		}
	}
	if f.distribution == Usual && f.mounted[Usual] >= maxPods {
		return Usual
	}
	return dir
}

// InLog is the directory that a kubelet's log names last, among its flags or in its command line; "" for none.
func InLog(log []byte) string {
	const flag = "--root-dir="
	i := bytes.LastIndex(log, []byte(flag))
	if i < 0 {
		return ""
	}
	rest := bytes.TrimLeft(log[i+len(flag):], `"\`)
	if end := bytes.IndexAny(rest, "\"\\ \r\n"); end >= 0 {
		rest = rest[:end]
	}
	if dir := path.Clean(string(rest)); isSafePath(dir) {
		return dir
	}
	return ""
}
