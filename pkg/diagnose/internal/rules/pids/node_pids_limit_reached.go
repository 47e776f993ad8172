package pids

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(nodeLimitReached, report.PIDsLimitReached) }

// isNodeContainer reports whether a cgroup above the pods belongs to a container that the whole node runs in, as with kind.
func isNodeContainer(g cgroup.Group) bool {
	_, _, isContainer := cgroup.ParseContainerDir(path.Base(g.Path))
	// A container with a cgroup namespace sees its cgroup as "/", although that is not the machine's root cgroup.
	return isContainer || (g.Path == "/" && !g.IsRoot())
}

// groupName returns the name that messages use for an ancestor cgroup of the pods.
func groupName(n *facts.Node, g cgroup.Group) string {
	if isNodeContainer(g) {
		return "the container that node " + n.Name + " runs in"
	}
	return "cgroup " + g.Path
}

// nodeContainerPIDsFix raises the PID limit of a node that is itself a container. The kernel log has its cgroup path on the host, which
// names the tool that created it.
func nodeContainerPIDsFix(n *facts.Node) check.Remedy {
	tool := "docker"
	permanentFix := "pass --pids-limit when you create it"
	if log, err := n.KernelLog(); err == nil && slices.ContainsFunc(log.Notes, func(note kernlog.Note) bool { return strings.Contains(note.ForkRejectedIn(), "/libpod-") }) {
		tool = "podman"
		permanentFix = "set pids_limit = 0 in containers.conf"
	}
	return check.Remedy{
		Summary: "Remove the PID limit from the node's container, on the host that runs it.",
		Steps:   change.Run(change.Modifies, tool, "update", "--pids-limit", "-1", n.Name).Irreversible("Note the container's present PID limit first, to be able to restore it."),
		Effect:  "The change is lost when the container is recreated. To make it permanent, " + permanentFix + ".",
	}
}

// nodeLimitReached reports a PID limit that all pods share and that was reached: that of kubepods, of a container that the node runs in, or
// of the kernel. A cgroup has reached its limit if it has rejected a fork or is full now.
func nodeLimitReached(n *facts.Node) []check.Finding {
	kubepods, ok := n.Kubepods()
	if !ok {
		return nil
	}
	var out []check.Finding
	for _, g := range append([]cgroup.Group{kubepods}, kubepods.Ancestors()...) {
		if p, _ := g.PIDs(); !g.IsRoot() && (isPositive(p.Local) || p.Full()) {
			out = append(out, sharedLimitFinding(n, p))
		}
	}
	if len(out) == 0 {
		return kernelLimitReached(n, n.Subject())
	}
	return out
}

func isPositive(count *uint64) bool { return count != nil && *count > 0 }

// sharedLimitFinding builds the finding that kubepods or one of its ancestor cgroups reached its PID limit.
func sharedLimitFinding(n *facts.Node, p cgroup.PIDs) check.Finding {
	g := p.Group
	headlineSubject := "the node's pods"
	summarySubject := "The node's pods together"
	remedy := check.Next("Find the pod with the highest pids.current, and set podPidsLimit so that one pod cannot use all PIDs.", nodefix.SetKubelet(n.Name, "podPidsLimit"))
	means := "task limit for all pods: the node's limit minus reserved PIDs"
	if g.Path != n.Tree.Kubepods {
		headlineSubject = "the node"
		summarySubject = check.Capitalize(groupName(n, g))
		means = "task limit for everything in this cgroup"
		if isNodeContainer(g) {
			remedy = nodeContainerPIDsFix(n)
		}
	}
	f := check.NewFinding(report.PIDsLimitReached, report.Proven, n.Subject(), summarySubject+" reached the PID limit")
	f.Headline = headlineSubject + " hit a PID limit"
	if p.Limited() {
		f.Headline = fmt.Sprintf("%s hit the PID limit of %d processes and threads", headlineSubject, p.Max.Bytes)
		f.Summary += fmt.Sprintf(" (pids.max %d)", p.Max.Bytes)
		f.Because = append(f.Because, n.FileEvidence(g.File("pids.max"), "", p.Max.String(), means))
	}
	if isPositive(p.Local) {
		f.Summary = fmt.Sprintf("%s reached the PID limit: %s rejected since the cgroup was created", summarySubject, forks(*p.Local))
		f.Because = append(f.Because, n.FileEvidence(g.File("pids.events.local"), "max", fmt.Sprint(*p.Local), "rejected forks"))
	} else {
		f.Cap(report.Likely)
	}
	if p.Current != nil {
		f.Because = append(f.Because, n.FileEvidence(g.File("pids.current"), "", fmt.Sprint(*p.Current), "current tasks"))
	}
	f.Summary += "."
	f.Remedies = []check.Remedy{remedy}
	return f
}

// nearlyAllPIDs is the share of the kernel's limit at which it counts as reached: the task count is a single sample, and freed PIDs are
// not reusable at once.
const nearlyAllPIDs = 0.98

// kernelLimitReached reports a node whose task count is near the kernel's limit, which is the smaller of kernel.pid_max and
// kernel.threads-max (kubelet, pidlimit.Stats). No cgroup counts the forks that this limit rejects.
func kernelLimitReached(n *facts.Node, subject report.Subject) []check.Finding {
	limit, because := kernelTaskLimit(n)
	tasks, ok := nodeTaskCount(n)
	if !ok || limit == 0 || float64(tasks) < nearlyAllPIDs*float64(limit) {
		return nil
	}
	because = append(because, n.FileEvidence("proc/loadavg", "tasks", fmt.Sprint(tasks), "processes and threads on the node"))
	f := check.NewFinding(report.PIDsLimitReached, report.Likely, subject,
		fmt.Sprintf("The node has %d processes and threads, and the kernel allows %d. Forks fail, or will soon fail, in every pod.", tasks, limit), because...)
	f.Headline = fmt.Sprintf("%d of %d PIDs are in use on the node", tasks, limit)
	f.Arithmetic = fmt.Sprintf("%d / %d = %s", tasks, limit, check.Percent(float64(tasks)/float64(limit)))
	f.Remedies = []check.Remedy{{
		Summary: "Set podPidsLimit and reserve PIDs for the system (systemReserved pid), or raise kernel.pid_max and kernel.threads-max.",
		Steps:   nodefix.SetKubelet(n.Name, "podPidsLimit", "systemReserved.pid"),
		Effect:  "The kubelet evicts on pid.available only if that threshold is set.",
	}}
	return []check.Finding{f}
}

// kernelTaskLimit returns the smaller of kernel.pid_max and kernel.threads-max with their evidence, or 0 if neither was read.
func kernelTaskLimit(n *facts.Node) (uint64, []report.Evidence) {
	var limit uint64
	var because []report.Evidence
	for _, name := range []string{"pid_max", "threads-max"} {
		text, err := fs.ReadFile(n.FS, "proc/sys/kernel/"+name)
		if err != nil {
			continue
		}
		if v, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 63); err == nil && v > 0 {
			if limit == 0 || v < limit {
				limit = v
			}
			because = append(because, n.FileEvidence("proc/sys/kernel/"+name, "", strings.TrimSpace(string(text)), "the kernel's limit"))
		}
	}
	return limit, because
}

// nodeTaskCount returns the node's number of tasks, which is the second number in the fourth field of /proc/loadavg.
func nodeTaskCount(n *facts.Node) (uint64, bool) {
	text, err := fs.ReadFile(n.FS, "proc/loadavg")
	if err != nil {
		return 0, false
	}
	fields := strings.Fields(string(text))
	if len(fields) < 5 {
		return 0, false
	}
	_, total, ok := strings.Cut(fields[3], "/")
	count, err := strconv.ParseUint(total, 10, 63)
	return count, ok && err == nil
}
