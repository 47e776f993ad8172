package debugpods

import (
	"errors"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

// CgroupRoot is the path of the root cgroup in a reading.
const CgroupRoot = "sys/fs/cgroup"

var ErrNoCgroups = errors.New("the node's cgroups are not visible")

// IsUnlisted reports whether the reader could not list the root cgroup, as SELinux forbids container_t to.
func IsUnlisted(f reader.Failure) bool { return f.Path == CgroupRoot }

func HasCgroups(s reader.Sample) bool {
	return slices.ContainsFunc(s.Files, func(f reader.File) bool { return f.Path == CgroupRoot+"/cgroup.controllers" })
}
