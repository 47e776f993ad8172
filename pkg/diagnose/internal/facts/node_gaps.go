package facts

import (
	"errors"
	"io/fs"
	"path"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// KubeletEndpointAdvice says what the user needs to get the data of a kubelet endpoint that failed with err. It names the RBAC permission
// only if the request was forbidden or never sent. It returns "" if nothing is known to help, as for a malformed response.
func KubeletEndpointAdvice(err error, endpoint string) string {
	var gap *snapshot.GapError
	switch reason := snapshot.Reason(err); {
	case reason == snapshot.ReasonForbidden, reason == snapshot.ReasonNotCollected:
		return "get nodes/proxy (kubelet " + endpoint + ")"
	case errors.As(err, &gap) && reason == snapshot.ReasonRefused && namesSingleNodeFile(gap.Path):
		return "an exception from the cluster's policy, for the kubelet's " + endpoint
	case errors.As(err, &gap) && (reason == snapshot.ReasonTimeout || reason == snapshot.ReasonUnreadable):
		return "another run, once the kubelet answers " + endpoint
	}
	return ""
}

// namesSingleNodeFile reports whether the path of a gap is that of one file, such as nodes/NAME/configz.json, rather than of a whole
// directory that was not requested.
func namesSingleNodeFile(gapPath string) bool {
	return path.Ext(gapPath) != "" && strings.Count(gapPath, "/") > 1
}

// debugPodRan reports whether a debug pod collected files on the node, judging by /proc/meminfo, which every debug pod can read.
func (n *Node) debugPodRan() bool {
	_, err := fs.Stat(n.FS, "proc/meminfo")
	return err == nil
}

// recordKernelLogGap records that the kernel log could not be read, with advice on how to get it. It suggests --privileged only if a
// plain debug pod ran and the node is not in a user namespace, where syslog(2) is denied to every pod.
func (n *Node) recordKernelLogGap(file string, err error) {
	rootless := n.Object != nil && ptr.Deref(n.Object.Status.NodeInfo.RunningInUserNamespace, false)
	switch reason := snapshot.Reason(err); {
	case !n.debugPodRan(), reason == snapshot.ReasonTimeout:
		n.Gaps.AddError(file, err, kernelLogPurpose, "the debug pod")
	case rootless && reason == snapshot.ReasonForbidden:
		n.Gaps.AddFailure(file, report.FailureUnreadable, "no pod can read it on a node in a user namespace", kernelLogPurpose, "dmesg on the node's host")
	case reason == snapshot.ReasonUnreadable:
		n.Gaps.AddError(file, err, kernelLogPurpose, "dmesg on the node")
	default:
		n.Gaps.AddError(file, err, kernelLogPurpose, "the debug pod with --privileged")
	}
}

// readProcesses reads the node's processes from /proc. If there are none because the node hid them, it records that in n.Gaps. The
// collector reports hidden processes as a gap for /proc/1.
func (n *Node) readProcesses() ([]cgroup.Process, error) {
	all, err := cgroup.Processes(n.FS)
	if len(all) == 0 {
		var gap *snapshot.GapError
		if _, statErr := fs.Stat(n.FS, "proc/1/status"); errors.As(statErr, &gap) && strings.HasSuffix(gap.Path, "/proc/1") {
			n.Gaps.AddError(gap.Path, statErr, "which programs run in the containers, and their OOM scores", "access to the node's /proc")
		}
	}
	return all, err
}

// ShortReadError returns a shortened message for a failed file read. It replaces a long detail with the reason code, because the report's
// list of missing data already shows the detail. If the detail of an unreadable file starts with the file's name, it returns only that
// detail.
func ShortReadError(err error) string {
	const maxDetailLength = 100
	var gap *snapshot.GapError
	if errors.As(err, &gap) && len(gap.Detail) > maxDetailLength {
		return strings.Replace(err.Error(), gap.Error(), snapshot.Reason(err), 1)
	}
	if gap != nil && gap.Reason == snapshot.ReasonUnreadable && strings.HasPrefix(gap.Detail, path.Base(gap.Path)) {
		return gap.Detail
	}
	return err.Error()
}

// ManagersFix says what the user needs to get the data that is still missing to simulate the kubelet's resource managers, or "".
func (n *Node) ManagersFix() string {
	var fixes []string
	if fix := KubeletEndpointAdvice(n.ConfigErr, "/configz"); fix != "" {
		fixes = append(fixes, fix)
	}
	topo, topoErr := n.Topology()
	if topoErr == nil {
		topoErr = n.DistancesDoubt(topo)
	}
	_, cpuErr := n.CPUState()
	_, memoryErr := n.MemoryState()
	unread := func(err error) bool {
		var e notReadError
		return errors.As(err, &e) && !errors.Is(err, fs.ErrNotExist)
	}
	if topoErr != nil || unread(cpuErr) || unread(memoryErr) {
		fixes = append(fixes, "the debug pod")
	}
	return strings.Join(fixes, ", and ")
}

// recordContainerCgroupGaps adds each container cgroup that could not be read to n.Gaps. These are recorded separately because the gap for
// the whole cgroup tree does not say why they failed.
func (n *Node) recordContainerCgroupGaps() {
	all, _ := n.Snap.Gaps()
	for _, g := range all {
		if g.Reason == snapshot.ReasonNotFound || g.Reason == snapshot.ReasonNotCollected || !strings.HasPrefix(g.Path, n.FilePath("sys/fs/cgroup")+"/") {
			continue
		}
		fix := "the debug pod"
		if g.Reason == snapshot.ReasonForbidden {
			fix = "create pods/exec, or the debug pod"
		}
		n.Gaps.AddError(g.Path, &snapshot.GapError{Gap: g}, "limits and counters of this container", fix)
	}
}

// IsAbsent reports whether err means that a file is missing or was not read, for any reason.
func IsAbsent(err error) bool {
	var gap *snapshot.GapError
	var unread notReadError
	return errors.As(err, &unread) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, snapshot.ErrNotCollected) || errors.As(err, &gap)
}
