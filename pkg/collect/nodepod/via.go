package nodepod

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Via names existing pods that mount their node's files, so that no debug pod is needed: those of a DaemonSet, or a single pod. The zero
// value names none.
type Via struct {
	DaemonSet bool
	Namespace string // "" for any
	Name      string
}

const viaForm = "ds/NAMESPACE/NAME or pod/NAMESPACE/NAME"

// ParseVia parses "ds/NAMESPACE/NAME" or "pod/NAMESPACE/NAME". The namespace is optional, and other names of the two kinds work too.
func ParseVia(text string) (Via, error) {
	parts := strings.Split(text, "/")
	if len(parts) < 2 || len(parts) > 3 || slices.Contains(parts, "") {
		return Via{}, fmt.Errorf("%q is not %s", text, viaForm)
	}
	v := Via{Name: parts[len(parts)-1]}
	if len(parts) == 3 {
		v.Namespace = parts[1]
	}
	kind, known := workload.KindOf(parts[0])
	switch {
	case known && kind.Kind == workload.DaemonSet.Kind:
		v.DaemonSet = true
	case !slices.Contains([]string{"pod", "pods", "po"}, strings.ToLower(parts[0])):
		return Via{}, fmt.Errorf("%q is not %s: node files are read through a DaemonSet's pods or a single pod", text, viaForm)
	}
	return v, nil
}

// String returns the form that [ParseVia] accepts.
func (v Via) String() string {
	kind := "pod"
	if v.DaemonSet {
		kind = "ds"
	}
	return path.Join(kind, v.Namespace, v.Name)
}

// viaOf returns the Via that selects a pod: its DaemonSet if it has one, or else the pod itself.
func viaOf(pod *corev1.Pod) Via {
	if owner, ok := workload.Of(&pod.ObjectMeta); ok && owner.Kind.Kind == workload.DaemonSet.Kind {
		return Via{DaemonSet: true, Namespace: pod.Namespace, Name: owner.Name}
	}
	return Via{Namespace: pod.Namespace, Name: pod.Name}
}

// Names reports whether pod is the pod that v refers to, or belongs to the DaemonSet that v refers to.
func (v Via) Names(pod *corev1.Pod) bool {
	podVia := viaOf(pod)
	if !v.DaemonSet {
		podVia = Via{Namespace: pod.Namespace, Name: pod.Name}
	}
	inNamespace := v.Namespace == "" || v.Namespace == pod.Namespace
	return inNamespace && podVia.Name == v.Name && podVia.DaemonSet == v.DaemonSet
}

// A View is a container that sees the files of its node below a folder.
type View struct {
	Container    string
	Root         string // "" for /
	mountedPaths int    // how many of a debug pod's host paths the container mounts
}

// requiredHostPaths are the host paths that a container must mount to be a View.
var requiredHostPaths = []string{"/proc", "/sys/fs/cgroup"}

// Views returns a pod's containers that mount the node's /proc and cgroup files, sorted by how many useful host paths they mount, most
// first. The containers may lack a shell.
func Views(spec *corev1.PodSpec) []View {
	hostPaths := map[string]string{}
	for _, v := range spec.Volumes {
		if v.HostPath != nil {
			hostPaths[v.Name] = path.Clean(v.HostPath.Path)
		}
	}
	var views []View
	for _, c := range spec.Containers {
		if best := bestViewOf(c, hostPaths); best != nil {
			views = append(views, *best)
		}
	}
	slices.SortStableFunc(views, func(left, right View) int { return cmp.Compare(right.mountedPaths, left.mountedPaths) })
	return views
}

// bestViewOf returns the View of a container whose root has the most of the host paths that a debug pod would mount. It returns nil if
// no root has all required paths. hostPaths maps volume names to host paths.
func bestViewOf(c corev1.Container, hostPaths map[string]string) *View {
	var best *View
	for _, m := range c.VolumeMounts {
		// If a host path is mounted at PREFIX/<host path>, PREFIX stands for the node's root.
		root, ok := strings.CutSuffix(path.Clean(m.MountPath), strings.TrimSuffix(hostPaths[m.Name], "/"))
		if hostPaths[m.Name] == "" || !ok {
			continue
		}
		view := View{Container: c.Name, Root: strings.TrimSuffix(root, "/")}
		lacks := func(file string) bool { return !mountsHostFile(c.VolumeMounts, hostPaths, view.Root, file) }
		if slices.ContainsFunc(requiredHostPaths, lacks) {
			continue
		}
		for _, useful := range (Kubelet{}).mounts() {
			if !lacks(useful.path) {
				view.mountedPaths++
			}
		}
		if best == nil || view.mountedPaths > best.mountedPaths {
			best = &view
		}
	}
	return best
}

// mountsHostFile reports whether a container with these mounts sees the node's file at root+file. hostPaths maps volume names to host
// paths.
func mountsHostFile(mounts []corev1.VolumeMount, hostPaths map[string]string, root, file string) bool {
	deepestMount := ""
	hostFile := "" // the node's file that the deepest mount puts at root+file, or "" if that mount is no plain host path
	for _, m := range mounts {
		folder := path.Clean(m.MountPath)
		below, ok := strings.CutPrefix(root+file, strings.TrimSuffix(folder, "/"))
		inMount := ok && (below == "" || below[0] == '/')
		if !inMount || len(folder) < len(deepestMount) { // the deepest mount wins
			continue
		}
		deepestMount = folder
		hostFile = ""
		if host := hostPaths[m.Name]; host != "" && m.SubPath == "" && m.SubPathExpr == "" {
			hostFile = path.Join(host, below)
		}
	}
	return hostFile == file
}

// Agents are the pods of a node through which its files can be read.
type Agents []agent

type agent struct {
	via          Via
	mountedPaths int
}

// Add adds a running pod that mounts the node's files, unless it is one of the plugin's debug pods.
func (a *Agents) Add(pod *corev1.Pod) {
	if pod.Status.Phase != corev1.PodRunning || Ours(pod) {
		return
	}
	if views := Views(&pod.Spec); len(views) > 0 {
		*a = append(*a, agent{viaOf(pod), views[0].mountedPaths})
	}
}

// Flags suggests up to three --via flags, joined by " or ", for existing pods through which node files can be read.
// DaemonSets come first, because they also run on other nodes.
func (a Agents) Flags() string {
	const maxFlags = 3
	slices.SortFunc(a, func(left, right agent) int {
		return cmp.Or(compareTrueFirst(left.via.DaemonSet, right.via.DaemonSet), cmp.Compare(right.mountedPaths, left.mountedPaths), strings.Compare(left.via.String(), right.via.String()))
	})
	var flags []string
	for _, agent := range a[:min(len(a), maxFlags)] {
		flags = append(flags, "--via="+agent.via.String())
	}
	return strings.Join(flags, " or ")
}

func compareTrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
