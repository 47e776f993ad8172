package pids

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(limitReached, report.PIDsLimitReached) }

// limitReached speaks of forks that a pids.max refused, "Resource
// temporarily unavailable": of the container (the runtime's, or systemd's
// default for the units it makes), of the pod (podPidsLimit), of all pods, or of
// the node's kernel, whose limit no cgroup counts. Threads count as processes do.
func limitReached(c *facts.Pod) []check.Finding {
	if c.GroupsErr != nil || c.Ended() {
		return forkRejectedInLog(c)
	}
	var out []check.Finding
	seen := map[string]bool{}
	// What was refused says more of a level than that it is full.
	for _, orFull := range []bool{false, true} {
		for _, chain := range pidsChains(c) {
			f, level, ok := pidsRefused(c, chain, orFull)
			if ok && !seen[level] {
				seen[level] = true
				out = append(out, f)
			}
		}
	}
	if len(out) == 0 {
		out = append(out, refusedInGone(c)...)
	}
	if len(out) == 0 {
		out = append(out, forkRejectedInLog(c)...)
	}
	if len(out) == 0 {
		out = kernelLimitReached(c.Node, c.Subject(""))
	}
	return out
}

// pidsLevel is the pids controller of one group on the way to the root.
type pidsLevel struct {
	cgroup.PIDs
	who       string
	container string // at a container's level and below
}

// pidsChain is the way from a group that processes fork in up to the one below
// the kernel's root.
type pidsChain struct {
	levels []pidsLevel
	leaf   bool // no group below the first
}

// pidsChains begin at each container, at each group inside of one, and at the
// pod.
func pidsChains(c *facts.Pod) []pidsChain {
	read := func(g cgroup.Group, who, container string) pidsLevel {
		p, _ := g.PIDs()
		return pidsLevel{PIDs: p, who: who, container: container}
	}
	above := []pidsLevel{read(c.Groups.Pod, "the pod", "")}
	for _, g := range c.Groups.Ancestors {
		if !g.IsRoot() {
			above = append(above, read(g, groupName(c.Node, g), ""))
		}
	}
	var out []pidsChain
	for _, k := range c.Groups.Containers {
		own := append([]pidsLevel{read(k.Group, "container "+k.Name, k.Name)}, above...)
		below := k.Nested
		if k.Subgroup != "" {
			below = append([]cgroup.Group{k.Group.Child(k.Subgroup)}, below...)
		}
		parents := map[string]bool{}
		for _, g := range below {
			for dir := path.Dir(g.Path); len(dir) > len(k.Group.Path); dir = path.Dir(dir) {
				parents[dir] = true
			}
		}
		for _, g := range below {
			p, _ := g.PIDs()
			level := pidsLevel{PIDs: p, who: "cgroup " + strings.TrimPrefix(g.Path, k.Group.Path+"/") + " in container " + k.Name, container: k.Name}
			out = append(out, pidsChain{append([]pidsLevel{level}, own...), !parents[g.Path]})
		}
		out = append(out, pidsChain{own, len(below) == 0})
	}
	return append(out, pidsChain{above, false})
}

// pidsVerdict is whose limit of processes was met.
type pidsVerdict struct {
	met pidsLevel // whose limit it is
	// counter is the group that counts the refused forks: local says that it is the one whose limit it is.
	counter pidsLevel
	local   bool
	// refused: forks were refused; else the group is full now. sure: no other limit of the chain can have been it.
	refused, sure bool
}

// pidsRefused gives a finding if the chain's groups count refused forks, or are
// full now, if that is asked for. level is the path of the group whose limit it was.
func pidsRefused(c *facts.Pod, way pidsChain, orFull bool) (f check.Finding, level string, ok bool) {
	v, ok := pidsMet(c, way, orFull)
	if !ok {
		return check.Finding{}, "", false
	}
	return pidsFinding(c, way.levels, v), v.met.Group.Path, true
}

// pidsMet decides by the counters of a chain which limit was met.
func pidsMet(c *facts.Pod, way pidsChain, orFull bool) (v pidsVerdict, ok bool) {
	chain := way.levels
	groups := make([]cgroup.PIDs, len(chain))
	for i, l := range chain {
		groups[i] = l.PIDs
	}
	at, sure, refused := cgroup.RefusingPIDs(groups)
	if refused && !way.leaf && groups[0].Local != nil && (groups[at].Local == nil || *groups[at].Local == 0) {
		refused = false // counted for a group below, which has a way of its own
	}
	if !refused {
		if !orFull {
			return pidsVerdict{}, false
		}
		at = slices.IndexFunc(chain, func(l pidsLevel) bool { return l.Full() })
		if at < 0 {
			return pidsVerdict{}, false
		}
	}
	l, forking := chain[at], chain[0]
	counter := l
	local := l.Local != nil && *l.Local > 0
	if !local {
		counter = forking
	}
	if refused && local && isAbovePod(c, l) && !l.Full() {
		roomy := l.Limited() && l.Current != nil && *l.Current < l.Max.Bytes/2 && len(rejectedHere(c)) == 0
		if grown, ok := c.Node.Grown(l.Group, refusedForks(local)); ok && grown == 0 || !ok && roomy {
			return pidsVerdict{}, false // past, and perhaps another pod's: the node's report has it
		}
	}
	return pidsVerdict{l, counter, local, refused, sure}, true
}

// pidsFinding says it, with what was counted.
func pidsFinding(c *facts.Pod, chain []pidsLevel, v pidsVerdict) check.Finding {
	l := v.met
	f := check.NewFinding(report.PIDsLimitReached, report.Proven, c.Subject(l.container), "")
	var rejected []report.Evidence
	if v.refused && v.local && isAbovePod(c, l) {
		rejected = rejectedHere(c)
	}
	limit := "a limit that was not read"
	if l.Limited() {
		limit = fmt.Sprintf("pids.max %d", l.Max.Bytes)
	}
	switch {
	case !v.refused:
		f.Cap(report.Likely)
		f.Headline = fmt.Sprintf("uses all %d processes and threads that its PID limit allows", *l.Current)
		f.Summary = fmt.Sprintf("%s is at its PID limit (%s, %s), so the next fork will fail", check.Capitalize(l.who), check.Plural(*l.Current, "task"), limit)
	default:
		if !v.sure || isAbovePod(c, l) && v.local && len(rejected) == 0 {
			f.Cap(report.Likely)
		}
		count, since := refusals(c, v.counter, v.local)
		f.Headline = forks(count) + " rejected"
		if l.Limited() {
			f.Headline += fmt.Sprintf(" at a PID limit of %d processes and threads", l.Max.Bytes)
		}
		f.Summary = fmt.Sprintf("%s reached its PID limit (%s): %s rejected%s", check.Capitalize(l.who), limit, forks(count), since)
		if l.Peak != nil {
			f.Summary += fmt.Sprintf(", the peak was %d tasks", *l.Peak)
		}
		if l.Current != nil {
			f.Summary += fmt.Sprintf(", the current count is %d", *l.Current)
		}
	}
	origin, remedies, because := pidsOrigin(c, l)
	if origin != "" {
		f.Summary += "; " + origin
	}
	f.Summary += "."
	f.Because = append(f.Because, pidsEvidence(c, v.counter, v.local, "rejected forks")...)
	f.Because = append(f.Because, pidsFiles(c, l)...)
	f.Because = append(f.Because, rejected...)
	for _, other := range chain {
		if other.Group.Path != l.Group.Path && other.Limited() {
			f.Because = append(f.Because, c.FileEvidence(other.Group.File("pids.max"), "", other.Max.String(), other.who))
		}
	}
	f.Because = check.DedupeEvidence(append(f.Because, because...))
	if !v.sure && v.refused && !v.local {
		c.Gaps.AddFailure(c.FilePath(l.Group.File("pids.peak")), report.FailureNotCollected, "", "which of several PID limits was reached", "the debug pod")
	}
	f.Remedies = []check.Remedy{{
		Action:  report.ActionNext,
		Summary: "Check the container's threads for a leak: per-request thread pools, unreaped zombies or hanging probes.",
		Effect:  "At the limit, fork and pthread_create fail with EAGAIN (\"Resource temporarily unavailable\"). Nothing is killed.",
	}}
	f.Remedies = append(f.Remedies, remedies...)
	return f
}

func isAbovePod(c *facts.Pod, l pidsLevel) bool {
	return slices.ContainsFunc(c.Groups.Ancestors, func(g cgroup.Group) bool { return g.Path == l.Group.Path })
}

// refusals are the refused forks that a level counts, and since when.
func refusals(c *facts.Pod, l pidsLevel, local bool) (uint64, string) {
	count := l.Events
	if local {
		count = l.Local
	}
	if count == nil {
		return 0, ""
	}
	grown, ok := c.Node.Grown(l.Group, refusedForks(local))
	switch {
	case !ok:
		return *count, " since the cgroup was created"
	case grown == 0:
		return *count, " since the cgroup was created, none during the sample"
	default:
		return *count, fmt.Sprintf(", %d of them during a sample of %s", grown, check.Usec(float64(c.WallUsec)))
	}
}

// refusedForks reads max of pids.events or of pids.events.local.
func refusedForks(local bool) func(cgroup.Group) (uint64, bool) {
	return func(g cgroup.Group) (uint64, bool) {
		e, err := g.PIDsEvents()
		if local {
			e, err = g.PIDsEventsLocal()
		}
		if err != nil {
			return 0, false
		}
		return e.Max()
	}
}

func forks(n uint64) string {
	if n == 1 {
		return "1 fork was"
	}
	return fmt.Sprintf("%d forks were", n)
}

func pidsEvidence(c *facts.Pod, l pidsLevel, local bool, what string) []report.Evidence {
	name, count := "pids.events", l.Events
	if local {
		name, count = "pids.events.local", l.Local
	}
	if count == nil {
		return nil
	}
	return []report.Evidence{c.FileEvidence(l.Group.File(name), "max", fmt.Sprint(*count), what+", counted at "+l.who)}
}

func pidsFiles(c *facts.Pod, l pidsLevel) []report.Evidence {
	var out []report.Evidence
	if l.Max != nil {
		out = append(out, c.FileEvidence(l.Group.File("pids.max"), "", l.Max.String(), l.who))
	}
	if l.Peak != nil {
		out = append(out, c.FileEvidence(l.Group.File("pids.peak"), "", fmt.Sprint(*l.Peak), "peak tasks"))
	}
	if l.Current != nil {
		out = append(out, c.FileEvidence(l.Group.File("pids.current"), "", fmt.Sprint(*l.Current), "current tasks"))
	}
	return out
}

// pidsOrigin says who sets the limit of a level and how to raise it.
func pidsOrigin(c *facts.Pod, l pidsLevel) (origin string, remedies []check.Remedy, because []report.Evidence) {
	switch {
	case l.container != "":
		remedy := check.Remedy{Summary: "Raise the runtime's PID limit (CRI-O: pids_limit) or systemd's DefaultTasksMax (15% of the node's limit by default), then recreate the pod."}
		if c.Node.Object != nil && strings.HasPrefix(c.Node.Object.Status.NodeInfo.ContainerRuntimeVersion, "cri-o://") {
			remedy.Summary = "Set pids_limit = -1 in the node's CRI-O configuration (crio.conf.d), so that only the kubelet's limit applies. Restart CRI-O and recreate the pod."
		}
		return "the runtime or systemd (DefaultTasksMax) sets this limit, because the kubelet sets none on containers", []check.Remedy{remedy}, nil
	case l.Group.Path == c.Groups.Pod.Path:
		remedy := check.Remedy{Summary: "Raise podPidsLimit, then recreate the pod.", Steps: nodefix.SetKubelet(c.Node.Name, "podPidsLimit")}
		if c.ConfigErr != nil {
			return "the kubelet sets this limit from podPidsLimit", []check.Remedy{remedy}, nil
		}
		because = []report.Evidence{c.ConfigEvidence("podPidsLimit", fmt.Sprint(c.Config.PodPidsLimit), "maximum tasks per pod on this node; -1 means no limit")}
		if c.Config.PodPidsLimit > 0 && l.Limited() && uint64(c.Config.PodPidsLimit) == l.Max.Bytes {
			return "the limit is the kubelet's podPidsLimit", []check.Remedy{remedy}, because
		}
		return "the limit differs from the kubelet's current podPidsLimit", []check.Remedy{remedy}, because
	case isNodeContainer(l.Group):
		return "the node runs inside that cgroup, and no kubelet setting raises its limit", []check.Remedy{nodeContainerPIDsFix(c.Node)}, nil
	default:
		return "all pods in that cgroup share the limit", []check.Remedy{
			{Summary: "Set podPidsLimit so that one pod cannot use all PIDs.", Steps: nodefix.SetKubelet(c.Node.Name, "podPidsLimit")},
			check.Instead("Reserve fewer PIDs in systemReserved and kubeReserved.").With(nodefix.RelaxKubelet(c.Node.Name, "systemReserved.pid", "kubeReserved.pid")),
			check.Instead("Raise kernel.pid_max and kernel.threads-max."),
		}, nil
	}
}

// refusedInGone takes what the pod's group counts beyond the groups below it: a
// container that is gone met a limit of its own. Only kernels that have
// pids.events.local count so.
func refusedInGone(c *facts.Pod) []check.Finding {
	pod, _ := c.Groups.Pod.PIDs()
	if pod.Events == nil || pod.Local == nil || *pod.Local > 0 {
		return nil
	}
	gone := *pod.Events
	below := slices.Clone(c.Groups.Unknown)
	for _, k := range c.Groups.Containers {
		below = append(below, k.Group)
	}
	for _, g := range below {
		p, _ := g.PIDs()
		if p.Events == nil {
			return nil
		}
		gone -= min(gone, *p.Events)
	}
	if gone == 0 {
		return nil
	}
	f := check.NewFinding(report.PIDsLimitReached, report.Proven, c.Subject(c.OnlyContainerName()),
		fmt.Sprintf("%s rejected at the PID limit of a container that no longer exists. The pod's cgroup counts them, but no remaining container cgroup does.", check.Capitalize(forks(gone))))
	f.Headline = forks(gone) + " rejected in a container that no longer exists"
	level := pidsLevel{PIDs: pod, who: "the pod"}
	f.Because = append(pidsEvidence(c, level, false, "rejected forks, including descendants"), pidsEvidence(c, level, true, "rejected forks at this cgroup's limit")...)
	f.Because = append(f.Because, pidsFiles(c, level)...)
	f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Collect a bundle while the container is running: pids.max and pids.peak identify the limit. The runtime or systemd (DefaultTasksMax) sets it, not the kubelet."}}
	return []check.Finding{f}
}

// forkRejectedInLog takes the kernel's line about a container: it is printed once for each
// cgroup that a refused process forked in, and stays when the container is gone.
func forkRejectedInLog(c *facts.Pod) []check.Finding {
	if c.Node.Name == "" {
		return nil
	}
	line, id, ok := rejection(c)
	if !ok {
		return nil
	}
	name, _ := c.ContainerOfID(id)
	f := check.NewFinding(report.PIDsLimitReached, report.Likely, c.Subject(name),
		"The kernel rejected a fork in this pod because a PID limit was reached. No remaining counter shows which limit or how often", line)
	f.Headline = "a fork was rejected at an unknown PID limit"
	f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Collect a bundle while forks are failing. The container's pids.events, and pids.peak and pids.max at each level, identify the limit."}}
	level, known := nearestPIDs(c, name)
	if known {
		f.Headline = fmt.Sprintf("most likely hit its PID limit of %d processes and threads", level.Max.Bytes)
	}
	if known || c.ConfigErr == nil && c.Config.PodPidsLimit <= 0 {
		origin, remedies, because := pidsOrigin(c, level)
		f.Summary += "; " + origin
		f.Remedies = append(remedies, f.Remedies...)
		f.Because = append(f.Because, because...)
		if !known {
			f.Headline = "hit a PID limit that the container runtime sets"
			f.Because = append(f.Because, c.ConfigEvidence("podPidsLimit", fmt.Sprint(c.Config.PodPidsLimit), "the kubelet sets no PID limit on pods"))
		}
	}
	if !known && c.ConfigErr == nil && c.Config.PodPidsLimit > 0 {
		limit := fmt.Sprint(c.Config.PodPidsLimit)
		f.Headline = fmt.Sprintf("most likely hit podPidsLimit of %s processes and threads", limit)
		f.Summary += "; the kubelet's podPidsLimit is " + limit
		f.Because = append(f.Because, c.ConfigEvidence("podPidsLimit", limit, "maximum tasks per pod on this node"))
		next := check.Next("Find what starts so many processes or threads, or raise podPidsLimit and recreate the pod.", nodefix.SetKubelet(c.Node.Name, "podPidsLimit"))
		f.Remedies = append([]check.Remedy{next}, f.Remedies...)
	}
	f.Summary += "."
	if c.GroupsErr == nil {
		f.Because = append(f.Because, pidsFiles(c, level)...)
	}
	return []check.Finding{f}
}

// nearestPIDs is the least limit of processes that is known of a container and its pod; a level
// of the container without one where none is.
func nearestPIDs(c *facts.Pod, container string) (pidsLevel, bool) {
	least := pidsLevel{who: "container " + container, container: cmp.Or(container, "of the pod")}
	if c.GroupsErr != nil {
		return least, false
	}
	found := false
	for _, way := range pidsChains(c) {
		if way.levels[0].container != container {
			continue
		}
		for _, l := range way.levels {
			if l.Limited() && !isAbovePod(c, l) && (!found || l.Max.Bytes < least.Max.Bytes) {
				least, found = l, true
			}
		}
	}
	return least, found
}

// rejection is the kernel's newest line about a fork that was refused in this pod, and the container that it names.
func rejection(c *facts.Pod) (line report.Evidence, container string, ok bool) {
	log, err := c.KernelLog()
	if err != nil {
		return report.Evidence{}, "", false
	}
	for _, note := range slices.Backward(log.Notes) {
		info := cgroup.ParsePath(note.ForkRejectedIn())
		if note.Kind != kernlog.ForkRejected || info.PodUID != c.UID {
			continue
		}
		line := report.Evidence{Source: "kernel:log", Field: fmt.Sprintf("line %d", note.Line), Value: note.Text, Means: "logged at the first rejected fork in that cgroup"}
		if note.Time.HasWall {
			line.At = metav1.NewTime(note.Time.Wall)
		}
		return line, info.ContainerID, true
	}
	return report.Evidence{}, "", false
}

// rejectedHere proves that this pod was among those whose forks a shared limit refused: the kernel names the cgroup that
// forked, and none of the pod's own limits was met.
func rejectedHere(c *facts.Pod) []report.Evidence {
	line, _, ok := rejection(c)
	if own, _ := c.Groups.Pod.PIDs(); !ok || own.Events == nil || *own.Events > 0 {
		return nil
	}
	return []report.Evidence{line}
}
