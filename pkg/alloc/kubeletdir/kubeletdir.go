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
	defaultDir string
	podsByDir  map[string]int // how many pods mount a directory as a kubelet's
}

// New returns a Finder for a node, which may be nil. Its default is the directory of the node's distribution, because some distributions
// set --root-dir.
func New(node *corev1.Node) *Finder {
	f := &Finder{defaultDir: Usual, podsByDir: map[string]int{}}
	if node == nil {
		return f
	}
	switch _, microk8s := node.Labels["microk8s.io/cluster"]; {
	case strings.Contains(node.Status.NodeInfo.KubeletVersion, "+k0s"):
		f.defaultDir = "/var/lib/k0s/kubelet"
	case microk8s:
		f.defaultDir = "/var/snap/microk8s/common/var/lib/kubelet"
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
		if dir := kubeletRootOf(path.Clean(v.HostPath.Path)); isSafePath(dir) && !seen[dir] {
			seen[dir] = true
			f.podsByDir[dir]++
		}
	}
}

// isSafePath rejects paths with shell metacharacters: a pod's author controls its hostPaths.
func isSafePath(dir string) bool {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"
	return path.IsAbs(dir) && len(dir) <= 200 && !strings.ContainsFunc(dir, func(r rune) bool { return !strings.ContainsRune(safe, r) })
}

// kubeletRootOf returns the kubelet root directory above a path in plugins_registry, plugins or pods. It returns "" for any other path.
func kubeletRootOf(mounted string) string {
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

// Dir returns the most likely root directory: the one that most pods mount, or else the distribution's default. If the distribution has its
// own directory, mounts of /var/lib/kubelet are ignored.
func (f *Finder) Dir() string {
	dir := f.defaultDir
	maxPods := 0
	for mounted, pods := range f.podsByDir {
		better := pods > maxPods || (pods == maxPods && mounted < dir) // the name breaks a tie
		if mounted != Usual && better {
			dir = mounted
			maxPods = pods
		}
	}
	if f.defaultDir == Usual && f.podsByDir[Usual] >= maxPods { // as the default, /var/lib/kubelet wins a tie
		return Usual
	}
	return dir
}

// InLog returns the last --root-dir value in a kubelet's log, or "" if there is none or it is not a safe path.
func InLog(log []byte) string {
	const flag = "--root-dir="
	_, after, ok := bytes.CutLast(log, []byte(flag))
	if !ok {
		return ""
	}
	rest := bytes.TrimLeft(after, `"\`)
	if end := bytes.IndexAny(rest, "\"\\ \r\n"); end >= 0 {
		rest = rest[:end]
	}
	if dir := path.Clean(string(rest)); isSafePath(dir) {
		return dir
	}
	return ""
}
