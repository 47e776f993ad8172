package drains

import (
	"path"
	"slices"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file says which volume of a pod holds data, and not scratch files. [DataDirOf] fails a gate, so it needs more evidence than
// [DataVolumeOf], which only keeps a fix from leading.

// DataVolumeOf returns a volume whose data a pod may lose when it moves to another node, or "".
func DataVolumeOf(pod *corev1.Pod) string {
	if dir := DataDirOf(pod); dir != nil {
		return dir.Name
	}
	if name := EmptyDirNamedAsData(pod); name != "" {
		return name
	}
	for _, volume := range pod.Spec.Volumes {
		isHostData := isOwnHostDirectory(volume) && !mountsOf(pod, volume.Name).areReadOnly()
		if isHostData || (isEphemeral(volume) && suggestsData(volume.Name)) {
			return volume.Name
		}
	}
	return ""
}

// EmptyDirNamedAsData returns an emptyDir of a pod whose name suggests more than scratch space, or "".
func EmptyDirNamedAsData(pod *corev1.Pod) string {
	for i := range pod.Spec.Volumes {
		if volume := &pod.Spec.Volumes[i]; volume.EmptyDir != nil && suggestsData(volume.Name) {
			return volume.Name
		}
	}
	return ""
}

// DataDirOf returns a volume in which a pod keeps data on its node, or nil. That is an emptyDir of a StatefulSet or a known
// database, or else a writable hostPath. Sockets, logs and caches are no data, and neither are the files of daemons and Jobs.
func DataDirOf(pod *corev1.Pod) (hostPath *corev1.Volume) {
	hasFiles := pod.Status.Phase != corev1.PodPending && pod.DeletionTimestamp == nil
	// A pod without a controller is lost as a whole. In a dump without annotations, only its owner shows a static pod.
	isExempt := slices.Contains([]string{"", "Node", workload.Job.Kind}, controllerKind(pod))
	if !hasFiles || isExempt || supply.BelongsToNode(pod) {
		return nil
	}
	for i := range pod.Spec.Volumes {
		volume := &pod.Spec.Volumes[i]
		if mayHoldData(pod, volume.EmptyDir) && isStore(pod, volume.Name) {
			return volume
		}
		if hostPath == nil && isHostDirectory(*volume) && holdsHostData(pod, volume) {
			hostPath = volume
		}
	}
	return hostPath
}

// mayHoldData counts an emptyDir in memory only for a known database. Other pods keep secrets and shared buffers there.
func mayHoldData(pod *corev1.Pod, dir *corev1.EmptyDirVolumeSource) bool {
	return dir != nil && (dir.Medium == corev1.StorageMediumDefault || runsDatabase(pod))
}

// whyEvictionLosesData names the data directory that any eviction of a pod deletes, if it has one.
func whyEvictionLosesData(pod *corev1.Pod) (why string, isLost bool) {
	dir := DataDirOf(pod)
	if dir == nil || dir.EmptyDir == nil {
		return "", false
	}
	return "emptyDir " + dir.Name + " is deleted", true
}

// isStore reports whether a volume is the data directory of a StatefulSet or a known database.
func isStore(pod *corev1.Pod, volume string) bool {
	mounts := mountsOf(pod, volume)
	if slices.ContainsFunc(mounts, mount.isDataOfDatabase) && !mounts.includeTmp() { // whatever the volume is called
		return true
	}
	if mounts.areReadOnly() || mounts.areScratch() || isScratch(volume) {
		return false
	}
	isData := suggestsData(volume) || slices.ContainsFunc(mounts, mount.suggestsData)
	if !isData {
		return slices.ContainsFunc(mounts, mount.isHomeOfDatabase)
	}
	isStateful := controllerKind(pod) == workload.StatefulSet.Kind && !runsCache(pod)
	return isStateful || runsDatabase(pod)
}

// holdsHostData needs a name that suggests data if the input lacks the mounts. Software is installed in /opt, so a hostPath there needs such
// a name too, or a StatefulSet.
func holdsHostData(pod *corev1.Pod, volume *corev1.Volume) bool {
	mounts := mountsOf(pod, volume.Name)
	if slices.ContainsFunc(mounts, mount.isHomeOfDatabase) && isStore(pod, volume.Name) { // wherever it is on the node
		return true
	}
	directory := volume.HostPath.Path
	if !isOwnHostDirectory(*volume) || mounts.areReadOnly() || mounts.areScratch() || isScratch(volume.Name) || isScratch(directory) {
		return false
	}
	if suggestsData(volume.Name) || suggestsData(path.Base(directory)) || slices.ContainsFunc(mounts, mount.suggestsData) {
		return true
	}
	isMounted := slices.ContainsFunc(mounts, func(m mount) bool { return m.MountPath != "" })
	mayBeSoftware := strings.HasPrefix(directory, "/opt/") && controllerKind(pod) != workload.StatefulSet.Kind
	return isMounted && !mayBeSoftware
}

func runsDatabase(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return program.FilesOf(c.Image).AreData() })
}

func runsCache(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return program.FilesOf(c.Image) == program.Cache })
}

func suggestsData(volume string) bool {
	if volume == "istio-data" { // that sidecar keeps only its configuration there
		return false
	}
	name := strings.TrimSuffix(strings.TrimSuffix(volume, "-volume"), "-dir")
	return slices.ContainsFunc([]string{"data", "datadir", "db", "storage"}, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

var scratchWords = []string{
	"sock", "socket", "sockets", "run", "log", "logs", "cache", "caches", "tmp", "temp", "scratch", "shm", "dshm",
	"conf", "config", "certs", "plugins", "metadata", "istio",
}

// isScratch reports whether a word of a name or path says that its files are temporary, or can be made again.
func isScratch(text string) bool {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) })
	return slices.ContainsFunc(words, func(word string) bool { return slices.Contains(scratchWords, word) })
}

// nodeDirectories belong to the node, so a pod that mounts them finds the same on another one.
var nodeDirectories = []string{
	"/bin", "/boot", "/dev", "/etc", "/home/kubernetes", "/lib", "/lib64", "/opt/cni", "/proc", "/run", "/sbin", "/sys", "/tmp", "/usr",
	"/var/lib/calico", "/var/lib/cni", "/var/lib/containerd", "/var/lib/containers", "/var/lib/csi", "/var/lib/docker", "/var/lib/kubelet",
	"/var/log", "/var/run",
}

// isOwnHostDirectory reports whether a volume is a directory on the node in which a pod can keep files of its own.
func isOwnHostDirectory(volume corev1.Volume) bool {
	if !isHostDirectory(volume) {
		return false
	}
	own := path.Clean(volume.HostPath.Path)
	contains := func(directory string) bool { return strings.HasPrefix(own+"/", directory+"/") }
	return !slices.Contains([]string{"/", "/var", "/var/lib"}, own) && !slices.ContainsFunc(nodeDirectories, contains)
}

// mount is one use of a volume.
type mount struct {
	corev1.VolumeMount
	container *corev1.Container
}

func (m mount) suggestsData() bool { return !m.ReadOnly && suggestsData(path.Base(m.MountPath)) }

// isHomeOfDatabase reports whether a known database writes to a directory where such programs keep their files.
func (m mount) isHomeOfDatabase() bool {
	isBelow := func(parent string) bool { return strings.HasPrefix(m.MountPath+"/", parent+"/") }
	isHome := m.suggestsData() || slices.ContainsFunc([]string{"/var/lib", "/var/opt", "/bitnami", "/prometheus"}, isBelow)
	return isHome && !m.ReadOnly && program.FilesOf(m.container.Image).AreData()
}

// isDataOfDatabase reports whether the path alone shows that a known database keeps its data there.
func (m mount) isDataOfDatabase() bool {
	if !m.isHomeOfDatabase() {
		return false
	}
	if program.FilesOf(m.container.Image) == program.DataLogs {
		return !isScratch(strings.ReplaceAll(m.MountPath, "log", "data")) && !strings.HasPrefix(m.MountPath, "/var/log/")
	}
	return m.suggestsData() && !isScratch(m.MountPath)
}

type mounts []mount

func mountsOf(pod *corev1.Pod, volume string) (found mounts) {
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			for _, use := range containers[i].VolumeMounts {
				if use.Name == volume {
					found = append(found, mount{use, &containers[i]})
				}
			}
		}
	}
	return found
}

func (m mounts) areReadOnly() bool {
	return len(m) > 0 && !slices.ContainsFunc(m, func(one mount) bool { return !one.ReadOnly })
}

// includeTmp finds the one volume into which some charts put all their scratch directories.
func (m mounts) includeTmp() bool {
	return slices.ContainsFunc(m, func(one mount) bool { return one.MountPath == "/tmp" })
}

// areScratch holds if every mount is at such a path, or if one is /tmp.
func (m mounts) areScratch() bool {
	mayBeData := func(one mount) bool { return !isScratch(one.MountPath) }
	return m.includeTmp() || (len(m) > 0 && !slices.ContainsFunc(m, mayBeData))
}
