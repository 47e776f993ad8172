package drains

import (
	"path"
	"slices"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file says what a pod's volumes hold. No list of names is complete, so a volume is scratch space only if something shows that.

// Contents is what is known of the files that a volume keeps with its pod, or on its node.
type Contents int

const (
	// ScratchFiles may be given up. A volume that outlives the node counts as such, because nothing is lost.
	ScratchFiles Contents = iota
	// UnknownFiles may be lost in one restart, with a warning. No fix gives them up for good, and they fail no gate.
	UnknownFiles
	// DataFiles keep a fix that loses them from leading, and fail a gate.
	DataFiles
)

// ContentsOf judges one volume of a pod. The files of DaemonSets, Jobs and static pods never count.
func ContentsOf(pod *corev1.Pod, volume *corev1.Volume) Contents {
	if !isHostDirectory(*volume) && !goesWithPod(volume) {
		return ScratchFiles
	}
	// In a dump without annotations, only its owner shows a static pod.
	isExempt := slices.Contains([]string{"Node", workload.Job.Kind}, controllerKind(pod)) || facts.IsStatic(pod) || supply.BelongsToNode(pod)
	mounts := mountsOf(pod, volume.Name)
	// Older bundles lack the mounts of an ephemeral volume, and so does one that is used as a block device.
	isUnused := len(mounts) == 0 && showsMounts(pod) && !isEphemeral(*volume)
	switch {
	case isExempt, mounts.areReadOnly(), isUnused:
		return ScratchFiles
	case holdsDatabase(pod, mounts): // wherever it is on the node
		return DataFiles
	case volume.HostPath != nil:
		return contentsOnNode(volume.HostPath.Path)
	case !slices.ContainsFunc(mounts, func(m mount) bool { return m.MountPath != "" }):
		return contentsByName(pod, volume)
	}
	return contentsByMounts(pod, volume, mounts)
}

// DataDirOf returns a volume in which a controller's pod keeps data on its node, or nil. It prefers one that is deleted with the pod. A pod
// without a controller is lost as a whole.
func DataDirOf(pod *corev1.Pod) (hostPath *corev1.Volume) {
	if controllerKind(pod) == "" || pod.Status.Phase == corev1.PodPending || pod.DeletionTimestamp != nil {
		return nil
	}
	for i := range pod.Spec.Volumes {
		switch volume := &pod.Spec.Volumes[i]; {
		case ContentsOf(pod, volume) != DataFiles:
			continue
		case goesWithPod(volume):
			return volume
		case hostPath == nil:
			hostPath = volume
		}
	}
	return hostPath
}

// UnknownDirNamedAsData returns a volume that fails no gate although its name suggests data, or "".
func UnknownDirNamedAsData(pod *corev1.Pod) string {
	for i := range pod.Spec.Volumes {
		if volume := &pod.Spec.Volumes[i]; suggestsData(volume.Name) && ContentsOf(pod, volume) == UnknownFiles {
			return volume.Name
		}
	}
	return ""
}

func goesWithPod(volume *corev1.Volume) bool { return volume.EmptyDir != nil || isEphemeral(*volume) }

// whyEvictionLosesData names the data directory that any eviction of a pod deletes, if it has one.
func whyEvictionLosesData(pod *corev1.Pod) (why string, isLost bool) {
	dir := DataDirOf(pod)
	if dir == nil || !goesWithPod(dir) {
		return "", false
	}
	return describeVolume(dir) + " is deleted", true
}

// holdsDatabase reports whether a database keeps its data in a volume. Some charts put all scratch directories into the volume of /tmp,
// so that one counts only if it has a database's own directory, and the pod has no claim.
func holdsDatabase(pod *corev1.Pod, mounts mounts) bool {
	return slices.ContainsFunc(mounts, func(m mount) bool {
		isOnlyHome := filesOfDirectory(m.MountPath).AreData() && len(claimsOf(pod)) == 0
		return m.isHomeOfDatabase() && (isOnlyHome || !mounts.includeTmp())
	})
}

func contentsByMounts(pod *corev1.Pod, volume *corev1.Volume, mounts mounts) Contents {
	switch {
	case mounts.areScratch():
		return ScratchFiles
	case slices.ContainsFunc(mounts, mount.suggestsData):
		return DataFiles
	case mounts.all(func(m mount) bool { return hasWord(m.MountPath, settingWords) }):
		return contentsOfSettings(mounts)
	case isNamedAsStore(pod, volume), isOnlyPlaceOfDatabase(pod, volume, mounts):
		return DataFiles
	case IsInMemory(volume) && slices.ContainsFunc(pod.Spec.InitContainers, mounts.includeOneOf): // it is filled at each start
		return ScratchFiles
	}
	return UnknownFiles
}

// contentsOfSettings judges a directory that is named after settings. Some programs keep all their state there, unless another container
// fills it at each start.
func contentsOfSettings(mounts mounts) Contents {
	if mounts.all(func(m mount) bool { return m.container == mounts[0].container }) {
		return UnknownFiles
	}
	return ScratchFiles
}

// contentsByName judges a volume of an input that lacks the mounts, or their paths.
func contentsByName(pod *corev1.Pod, volume *corev1.Volume) Contents {
	isLockFile := strings.HasSuffix(volume.Name, "-lock")
	switch {
	case isScratch(volume.Name), hasWord(volume.Name, settingWords), isLockFile, runs(pod, isCache):
		return ScratchFiles
	case isNamedAsStore(pod, volume):
		return DataFiles
	case IsInMemory(volume) && !suggestsData(volume.Name) && !runs(pod, program.Files.AreData): // secrets or shared buffers
		return ScratchFiles
	}
	return UnknownFiles
}

// isNamedAsStore holds for a volume of a StatefulSet or a database whose name suggests data. Other pods than databases keep secrets and
// shared buffers in memory.
func isNamedAsStore(pod *corev1.Pod, volume *corev1.Volume) bool {
	endsAsStore := func(name string) bool {
		return suggestsData(name) && !isScratch(name) && !hasWord(name, settingWords)
	}
	isStateful := controllerKind(pod) == workload.StatefulSet.Kind && !IsInMemory(volume)
	isStorage := func(m mount) bool { return !m.ReadOnly && endsAsStore(path.Base(m.MountPath)) }
	isNamed := endsAsStore(volume.Name) || slices.ContainsFunc(mountsOf(pod, volume.Name), isStorage)
	return isNamed && (isStateful || runs(pod, program.Files.AreData))
}

// isOnlyPlaceOfDatabase holds if a database writes to the volume, and has no claim for its data.
func isOnlyPlaceOfDatabase(pod *corev1.Pod, volume *corev1.Volume, mounts mounts) bool {
	writes := func(m mount) bool { return !m.ReadOnly && program.FilesOf(m.container.Image).AreData() }
	return !IsInMemory(volume) && len(claimsOf(pod)) == 0 && slices.ContainsFunc(mounts, writes)
}

// IsInMemory reports whether a volume is an emptyDir that is not on a disk.
func IsInMemory(volume *corev1.Volume) bool {
	return volume.EmptyDir != nil && volume.EmptyDir.Medium != corev1.StorageMediumDefault
}

func runs(pod *corev1.Pod, keeps func(program.Files) bool) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return keeps(program.FilesOf(c.Image)) })
}

func isCache(files program.Files) bool { return files == program.Cache }

func suggestsData(name string) bool {
	name = strings.TrimSuffix(strings.TrimSuffix(name, "-volume"), "-dir")
	return endsInData(name) || strings.HasSuffix(name, "storage")
}

func endsInData(name string) bool {
	name = strings.ToLower(strings.TrimRight(name, "0123456789-_"))
	return slices.ContainsFunc([]string{"data", "datadir", "db"}, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

var (
	temporaryWords = []string{"sock", "socket", "sockets", "run", "log", "logs", "cache", "caches", "tmp", "temp", "scratch", "shm", "dshm"}
	// injectedWords name what a sidecar fetches again at each start.
	injectedWords = []string{"certs", "istio"}
	settingWords  = []string{"conf", "config", "plugins", "metadata"}
)

// isScratch reports whether a word of a name or path says that its files are temporary, or can be made again.
func isScratch(text string) bool {
	return hasWord(text, temporaryWords) || hasWord(text, injectedWords)
}

func hasWord(text string, words []string) bool {
	for word := range strings.FieldsFuncSeq(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) }) {
		if slices.Contains(words, word) {
			return true
		}
	}
	return false
}

// nodeDirectories belong to the node, so a pod that mounts them finds the same on another one.
var nodeDirectories = []string{
	"/bin", "/boot", "/dev", "/etc", "/home/kubernetes", "/lib", "/lib64", "/opt/cni", "/proc", "/run", "/sbin", "/sys", "/tmp", "/usr",
	"/var/lib/calico", "/var/lib/cni", "/var/lib/containerd", "/var/lib/containers", "/var/lib/csi", "/var/lib/docker", "/var/lib/kubelet",
	"/var/lock", "/var/log", "/var/run",
}

// contentsOnNode judges a writable hostPath by its directory on the node. The names of its volume and mount excuse nothing.
func contentsOnNode(directory string) Contents {
	directory = path.Clean(directory)
	if isBelow(directory, "/usr/local") && !isBelow(directory, "/usr/local/share") { // it is laid out like the root
		directory = path.Join("/", strings.TrimPrefix(directory, "/usr/local"))
	}
	isSystem := slices.Contains([]string{"/", "/var", "/var/lib"}, directory) || isBelow(directory, nodeDirectories...)
	if isSystem || hasWord(directory, temporaryWords) {
		return ScratchFiles
	}
	return DataFiles
}

// isBelow also holds for the parent itself.
func isBelow(directory string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool { return strings.HasPrefix(directory+"/", parent+"/") })
}

// mount is one use of a volume.
type mount struct {
	corev1.VolumeMount
	container *corev1.Container
}

func (m mount) suggestsData() bool {
	name := path.Base(m.MountPath)
	return !m.ReadOnly && endsInData(name) && !m.isScratch() && !hasWord(name, settingWords)
}

func (m mount) isScratch() bool { return isScratch(m.MountPath) || isBelow(m.MountPath, "/etc") }

// stateDirectories are where packages and images put the files of a database.
var stateDirectories = []string{"/var/lib", "/var/opt", "/bitnami"}

// isHomeOfDatabase reports whether a database keeps its data at the mount. Either the image or the directory names the database.
func (m mount) isHomeOfDatabase() bool {
	files := program.FilesOf(m.container.Image)
	if isUsual := isBelow(m.MountPath, stateDirectories...) || suggestsData(path.Base(m.MountPath)); !isUsual || !files.AreData() {
		files = filesOfDirectory(m.MountPath)
	}
	if m.ReadOnly || !files.AreData() || hasWord(m.MountPath, settingWords) || isBelow(m.MountPath, "/var/log") {
		return false
	}
	if files == program.DataLogs {
		return !isScratch(strings.ReplaceAll(m.MountPath, "log", "data"))
	}
	return !isScratch(m.MountPath)
}

// filesOfDirectory returns what the program keeps after which a directory such as /var/lib/mysql or /prometheus is named.
func filesOfDirectory(directory string) program.Files {
	for _, parent := range stateDirectories {
		if isBelow(directory, parent) {
			directory = strings.TrimPrefix(directory, parent)
			break
		}
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(directory, "/"), "/")
	return program.FilesOf(name)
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

// showsMounts is false for an input that lacks them. Nearly every real pod mounts at least its token.
func showsMounts(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return len(c.VolumeMounts) > 0 })
}

// all is false without mounts.
func (m mounts) all(holds func(mount) bool) bool {
	return len(m) > 0 && !slices.ContainsFunc(m, func(one mount) bool { return !holds(one) })
}

func (m mounts) areReadOnly() bool { return m.all(func(one mount) bool { return one.ReadOnly }) }

func (m mounts) includeOneOf(container corev1.Container) bool {
	return slices.ContainsFunc(m, func(one mount) bool { return one.container.Name == container.Name })
}

// includeTmp finds the one volume into which some charts put all their scratch directories.
func (m mounts) includeTmp() bool {
	return slices.ContainsFunc(m, func(one mount) bool { return one.MountPath == "/tmp" })
}

// areScratch holds if every mount is at such a path, if one is /tmp, or if a cache uses the volume.
func (m mounts) areScratch() bool {
	isOfCache := func(one mount) bool { return isCache(program.FilesOf(one.container.Image)) }
	return m.includeTmp() || m.all(mount.isScratch) || slices.ContainsFunc(m, isOfCache)
}
