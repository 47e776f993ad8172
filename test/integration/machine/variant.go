package machine

import (
	"bytes"
	"cmp"
	_ "embed"
)

// A Variant is how a node differs from the usual one. All variants boot the same disk.
type Variant struct {
	// Release replaces the kubelet, and with it the control plane.
	Release Release
	// KernelArgs replace those that turn the security modules and their audit log off.
	KernelArgs string
	// Init is a shell script that runs as PID 1 before systemd, with /node mounted. It ends with an exec of systemd.
	Init string
	// Runtime is the path of an OCI runtime that replaces runc.
	Runtime string
	// CRI has more settings for the CRI plugin of Debian's containerd, as TOML.
	CRI string
	// Kubelet has more fields of the kubelet's configuration, as YAML.
	Kubelet string
	// Cgroupfs replaces the systemd driver, in the kubelet and in containerd.
	Cgroupfs bool
}

var (
	//go:embed init/nested.sh
	nestedInit string
	//go:embed init/selinux.sh
	selinuxInit string
)

var (
	// OldestKubelet runs the oldest release.
	OldestKubelet = Variant{Release: Oldest}
	// AppArmor confines containers with containerd's default profile, as on Ubuntu and Container-Optimized OS.
	AppArmor = Variant{KernelArgs: "lsm=apparmor"}
	// Crun puts a container's processes into a cgroup below the container's.
	Crun = Variant{Runtime: "/usr/bin/crun"}
	// Nested is a node of kind: systemd runs in the cgroup namespace of a Docker container, and the kernel log has the host's paths.
	Nested = Variant{Init: nestedInit, Kubelet: "cgroupRoot: /kubelet\nproviderID: kind://docker/kind/node\n"}
	// SELinux has Debian's policy, permissive until setenforce, and containerd labels containers. Enforcing, the policy keeps
	// containerd from labeling a service account's token.
	SELinux = Variant{KernelArgs: "lsm=selinux", Init: selinuxInit, CRI: "enable_selinux = true\n"}
)

// HostCgroups is where a Nested node has the cgroup tree of its host.
const HostCgroups = "/mnt"

// kernelArgs must end the command line, because what follows "--" goes to init.
func (v Variant) kernelArgs() string {
	args := cmp.Or(v.KernelArgs, "lsm=capability audit=0")
	if v.Init == "" {
		return args
	}
	return args + ` init=/bin/sh -- -ec "mount --mkdir /dev/vdb /node; . /node/init.sh"`
}

// change applies the variant to the files of /node.
func (v Variant) change(files map[string][]byte) {
	if v.Init != "" {
		files["init.sh"] = []byte(v.Init)
	}
	files["kubelet.yaml"] = append(bytes.Clone(files["kubelet.yaml"]), v.Kubelet...)
	config := insertBefore(files["containerd.toml"], "sandbox_image", v.CRI)
	if v.Runtime != "" {
		config = insertBefore(config, "SystemdCgroup", "BinaryName = '"+v.Runtime+"'\n")
	}
	if v.Cgroupfs {
		config = bytes.Replace(config, []byte("SystemdCgroup = true"), []byte("SystemdCgroup = false"), 1)
		files["kubelet.yaml"] = bytes.Replace(files["kubelet.yaml"], []byte("cgroupDriver: systemd"), []byte("cgroupDriver: cgroupfs"), 1)
	}
	files["containerd.toml"] = config
}

// insertBefore adds lines to the TOML table that has a key.
func insertBefore(config []byte, key, lines string) []byte {
	return bytes.Replace(config, []byte("\n"+key), []byte("\n"+lines+key), 1)
}
