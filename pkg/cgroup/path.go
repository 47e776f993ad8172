package cgroup

import (
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// Driver is the kubelet's cgroupDriver: who makes the groups, and so how they
// are named. With a runtime that answers RuntimeConfig the kubelet follows the
// runtime, whatever configz says; [FindTree] tells what is in force.
type Driver string

const (
	Systemd  Driver = "systemd"
	Cgroupfs Driver = "cgroupfs"
)

const (
	kubepodsName = "kubepods"
	sliceSuffix  = ".slice"
)

// PodPath returns the path of a pod's group; uid is that of [PodUID]. A UID
// that the kubelet would refuse (cm.NewCgroupName) is an error.
func PodPath(driver Driver, cgroupRoot string, qos corev1.PodQOSClass, uid string) (string, error) {
	if err := checkUID(uid); err != nil {
		return "", err
	}
	components, err := qosComponents(cgroupRoot, qos)
	if err != nil {
		return "", err
	}
	return driver.join(append(components, "pod"+uid))
}

// ToSystemd returns the path of the slice for the kubelet's internal name of a
// group: every "-" within a component becomes "_", the components are joined by
// "-", and each prefix of that name is a slice above the next (kubelet
// cm.CgroupName.ToSystemd, systemd.slice(5)).
func ToSystemd(components []string) (string, error) {
	if len(components) == 0 || len(components) == 1 && components[0] == "" {
		return "/", nil
	}
	var p, name strings.Builder
	for i, component := range components {
		if component == "" || strings.Contains(component, "/") {
			return "", fmt.Errorf("cgroup: no slice for the component %q", cut(component))
		}
		if i > 0 {
			name.WriteByte('-')
		}
		name.WriteString(strings.ReplaceAll(component, "-", "_"))
		p.WriteByte('/')
		p.WriteString(name.String())
		p.WriteString(sliceSuffix)
	}
	return p.String(), nil
}

// PodUID returns the UID in the name of a pod's group. For the mirror pod of a
// static pod that is the hash of its manifest, which the mirror carries in
// annotations, and not metadata.uid (kubelet config.applyDefaults).
func PodUID(pod *corev1.Pod) string {
	if pod == nil {
		return ""
	}
	if mirror, ok := pod.Annotations[corev1.MirrorPodAnnotationKey]; ok {
		if hash := pod.Annotations["kubernetes.io/config.hash"]; hash != "" {
			return hash
		}
		if mirror != "" {
			return mirror
		}
	}
	return string(pod.UID)
}

var podDirPattern = lazyregexp.New(
	`(?:^|[-/])pod([0-9a-f]{8}[-_][0-9a-f]{4}[-_][0-9a-f]{4}[-_][0-9a-f]{4}[-_][0-9a-f]{12}|[0-9a-f]{32})(?:\.slice)?$`)

// ParsePodDir returns the UID in the name of a pod's directory, of either
// driver and below any cgroupRoot. It knows UIDs of the form that Kubernetes
// makes; a static pod's manifest may set another.
func ParsePodDir(name string) (uid string, ok bool) {
	match := podDirPattern().FindStringSubmatch(name)
	if match == nil {
		return "", false
	}
	return strings.ReplaceAll(match[1], "_", "-"), true
}

// ParseContainerDir returns the container or sandbox ID in the name of a
// directory below a pod's, and the runtime's prefix: "cri-containerd", "crio",
// "docker", "libpod", or "" where the name is the ID alone. CRI-O's
// "crio-conmon-<id>.scope" is no container.
func ParseContainerDir(name string) (id, runtime string, ok bool) {
	id = strings.TrimSuffix(name, ".scope")
	if i := strings.LastIndexByte(id, '-'); i >= 0 {
		if runtime, id = id[:i], id[i+1:]; !slices.Contains([]string{"cri-containerd", "crio", "docker", "libpod"}, runtime) {
			return "", "", false
		}
	}
	if len(id) != 64 || strings.Trim(id, "0123456789abcdef") != "" {
		return "", "", false
	}
	return id, runtime, true
}

var strayPattern = lazyregexp.New(`^([^:/]*kubepods[^:/]*)\.slice:([a-z0-9-]+):([0-9a-f]{64})$`)

// parseStray takes the name of a container's group apart that should have been a place: a kubelet with the systemd driver asks for
// "SLICE:PREFIX:ID", and a runtime with the cgroupfs driver makes a directory of that name, outside of kubepods. The place is the path
// that was meant.
func parseStray(name string) (id, place string, ok bool) {
	if !strings.Contains(name, ":") {
		return "", "", false
	}
	match := strayPattern().FindStringSubmatch(name)
	if match == nil {
		return "", "", false
	}
	slice, err := ToSystemd(strings.Split(match[1], "-"))
	if err != nil {
		return "", "", false
	}
	return match[3], slice + "/" + match[2] + "-" + match[3] + ".scope", true
}

// ContainerID strips the scheme of a container ID in a pod's status,
// "containerd://<id>".
func ContainerID(statusID string) string {
	if _, id, found := strings.Cut(statusID, "://"); found {
		return id
	}
	return statusID
}

func (d Driver) join(components []string) (string, error) {
	switch d {
	case Systemd:
		return ToSystemd(components)
	case Cgroupfs:
		return path.Join("/", path.Join(components...)), nil
	}
	return "", fmt.Errorf("cgroup: unknown driver %q", cut(string(d)))
}

// rootComponents is kubelet cm.ParseCgroupfsToCgroupName.
func rootComponents(cgroupRoot string) []string {
	root := strings.TrimPrefix(cgroupRoot, "/")
	if root == "" {
		return nil
	}
	return strings.Split(root, "/")
}

func qosComponents(cgroupRoot string, qos corev1.PodQOSClass) ([]string, error) {
	components := append(rootComponents(cgroupRoot), kubepodsName)
	switch qos {
	case corev1.PodQOSGuaranteed:
		return components, nil
	case corev1.PodQOSBurstable, corev1.PodQOSBestEffort:
		return append(components, qosName(qos)), nil
	}
	return nil, fmt.Errorf("cgroup: unknown QoS class %q", cut(string(qos)))
}

// qosName is the class in a group's name: "burstable", "besteffort".
func qosName(qos corev1.PodQOSClass) string { return strings.ToLower(string(qos)) }

func checkUID(uid string) error {
	if uid == "" {
		return fmt.Errorf("cgroup: pod has no UID")
	}
	if strings.ContainsAny(uid, "/_") || !isPrintable(uid) {
		return fmt.Errorf("cgroup: pod UID %q has no cgroup name", cut(uid))
	}
	return nil
}
