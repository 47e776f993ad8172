package cpu

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// weightLevel is one level of a container's way to the root, with the siblings that
// want the same CPUs.
type weightLevel struct {
	level     *Level
	weight    uint64
	weightErr error
	idle      bool // cpu.idle is 1
	rivals    []rival
	unknown   int // siblings of which use or weight is not known
	share     float64
}

// rival is a sibling that used CPUs of the container's set in the sample, or one
// of which that is not known.
type rival struct {
	name    string
	group   cgroup.Group
	weight  uint64
	unread  bool    // its use is not known
	usec    uint64  // CPU time between the readings, on CPUs of the set
	cpus    float64 // the same in CPUs
	between facts.Readings
}

// compareWeights compares weights level by level, from the container to the root.
func (c *Pod) compareWeights(w Contention) []weightLevel {
	var out []weightLevel
	for _, l := range w.Levels {
		if l.Group.Path == "/" {
			break
		}
		r := weightLevel{level: l, share: 1}
		r.weight, r.weightErr = l.Group.CPUWeight()
		if idle, err := l.Group.CPUIdle(); err == nil && idle == 1 {
			r.idle = true
		}
		c.findRivals(&r, w)
		if r.weightErr == nil {
			weights := make([]uint64, len(r.rivals))
			for i, o := range r.rivals {
				weights[i] = o.weight
			}
			r.share = cgroup.Share(r.weight, weights...)
		}
		out = append(out, r)
	}
	return out
}

// maxSiblings bounds the groups that one level is compared with.
const maxSiblings = 4096

// findRivals finds the siblings that used CPUs of the container's set.
func (c *Pod) findRivals(r *weightLevel, w Contention) {
	own := path.Base(r.level.Group.Path)
	parent := cgroup.Group{FS: c.FS, Path: path.Dir(r.level.Group.Path)}
	names, err := parent.Children()
	if err != nil {
		r.unknown++
		return
	}
	for _, name := range names[:min(len(names), maxSiblings)] {
		if name == own {
			continue
		}
		g := parent.Child(name)
		weight, err := g.CPUWeight()
		between := c.spanOf(g)
		usec, known := c.usedOn(g, w.set, between, 0)
		cpus := facts.TimeFraction(usec, between.Usec)
		switch {
		case known && cpus < runnableShare*float64(max(w.set.Size(), 1)):
		case err != nil:
			r.unknown++
		case !known:
			if isEmptyQOSClass(g) || c.runsElsewhere(g, w.set) {
				continue
			}
			r.unknown++
			r.rivals = append(r.rivals, rival{name: c.groupName(g), group: g, weight: weight, unread: true})
		default:
			r.rivals = append(r.rivals, rival{name: c.groupName(g), group: g, weight: weight, usec: usec, cpus: cpus, between: between})
		}
	}
	slices.SortStableFunc(r.rivals, func(a, b rival) int { return compareDesc(a.cpus, b.cpus) })
}

// isEmptyQOSClass reports whether a cgroup is that of a QoS class without pods. It keeps the CPU time of earlier pods.
func isEmptyQOSClass(g cgroup.Group) bool {
	pods, err := g.Children()
	return cgroup.ParsePath(g.Path).Level == cgroup.QOS && err == nil && len(pods) == 0
}

// runsElsewhere says whether a group can have no use for the set's CPUs: its own
// are others, or it is a pod whose containers all own CPUs that are.
func (c *Pod) runsElsewhere(g cgroup.Group, set cpuset.Set) bool {
	if set.IsEmpty() {
		return false
	}
	if own, err := g.CPUSetCPUsEffective(); err == nil && !own.IsEmpty() && own.Intersection(set).IsEmpty() {
		return true
	}
	info := cgroup.ParsePath(g.Path)
	state, ok := c.CPUCheckpoint()
	if info.Level != cgroup.Pod || !ok {
		return false
	}
	for i := range c.Pods {
		pod := &c.Pods[i]
		if cgroup.PodUID(pod) != info.PodUID {
			continue
		}
		entries := state.Entries[info.PodUID]
		for _, k := range pod.Spec.Containers {
			own, owns := entries[k.Name]
			if !owns || !own.Intersection(set).IsEmpty() {
				return false
			}
		}
		return len(pod.Spec.Containers) > 0
	}
	return false
}

// spanOf is the time that a group's use is told for: between its own readings, else
// between those of all pods.
func (c *Pod) spanOf(g cgroup.Group) facts.Readings {
	if r, ok := c.ReadingsOf(g.Path); ok {
		return r
	}
	r, _ := c.ReadingsOf(c.Tree.Kubepods)
	return r
}

// usedOn is the CPU time that a group used between the readings on CPUs that the set
// has too: of its subgroups only those whose CPUs meet the set count. A group
// whose CPUs are not known counts.
func (c *Pod) usedOn(g cgroup.Group, set cpuset.Set, between facts.Readings, depth int) (uint64, bool) {
	total, ok := c.usageGrowth(g, between)
	if !ok || facts.TimeFraction(total, between.Usec) < runnableShare {
		return total, ok
	}
	meets := true
	if own, err := g.CPUSetCPUsEffective(); err == nil && !own.IsEmpty() && !set.IsEmpty() {
		meets = !own.Intersection(set).IsEmpty()
	}
	if !meets {
		return 0, true
	}
	const deepest = 6
	names, err := g.Children()
	if err != nil || len(names) == 0 || len(names) > maxSiblings || depth == deepest {
		return total, true
	}
	// Processes are in the leaves: what a group used beyond its subgroups is of
	// subgroups that have ended, or of readings apart in time. Outside of the
	// kubelet's tree subgroups need not have counters.
	inside := cgroup.ParsePath(g.Path).Level != cgroup.Other
	var sum, below uint64
	counted := false
	for _, name := range names {
		child := g.Child(name)
		all, ok := c.usageGrowth(child, between)
		if !ok {
			continue
		}
		counted = true
		below += all
		part, _ := c.usedOn(child, set, between, depth+1)
		sum += part
	}
	switch {
	case !counted:
		return total, true
	case !inside && total > below:
		sum += total - below
	}
	return min(sum, total), true
}

// usageGrowth is the CPU time that a group used in the sample; where the kubelet's
// reading is the first, at the rate of its own time in the time between others.
func (c *Pod) usageGrowth(g cgroup.Group, between facts.Readings) (uint64, bool) {
	if c.First == nil {
		return c.toldUsage(g, between)
	}
	after, err := cgroup.Group{FS: c.Last.Files, Path: g.Path}.CPUStat()
	if err != nil {
		return 0, false
	}
	now, ok := after.UsageUsec()
	if !ok {
		return 0, false
	}
	before, err := cgroup.Group{FS: c.First.Files, Path: g.Path}.CPUStat()
	if err != nil {
		return now, errors.Is(err, fs.ErrNotExist) // made in between
	}
	was, ok := before.UsageUsec()
	return now - min(was, now), ok && was <= now
}

func (c *Pod) toldUsage(g cgroup.Group, between facts.Readings) (uint64, bool) {
	now, ok := usedTotal(g)
	if !ok || between.Usec == 0 {
		return 0, false
	}
	own, two := c.ReadingsOf(g.Path)
	if !two {
		// New, or none that the kubelet watches: all that it ever used is the most.
		return now, facts.TimeFraction(now, between.Usec) < runnableShare
	}
	grown, ok := own.Grew(now, own.Kubelet.CPU)
	return between.Scaled(grown, own), ok
}

// groupName names a group for a reader: the pod's, the container's, else its path.
func (c *Pod) groupName(g cgroup.Group) string {
	info := cgroup.ParsePath(g.Path)
	switch {
	case info.Level == cgroup.Container && info.Nested == "":
		for _, k := range c.Groups.Containers {
			if k.Group.Path == g.Path {
				return "container " + k.Name
			}
		}
		return "a container or sandbox of the pod that its status does not list"
	case info.Level == cgroup.Pod && info.Nested == "":
		for i := range c.Pods {
			if cgroup.PodUID(&c.Pods[i]) == info.PodUID {
				return "pod " + c.Pods[i].Namespace + "/" + c.Pods[i].Name
			}
		}
		return "a pod that the API server does not list (" + info.PodUID + ")"
	case info.Level == cgroup.QOS && info.Nested == "" && info.QOS == corev1.PodQOSBurstable:
		return "all Burstable pods" + c.mostOf(g)
	case info.Level == cgroup.QOS && info.Nested == "" && info.QOS == corev1.PodQOSBestEffort:
		return "all BestEffort pods" + c.mostOf(g)
	case info.Level == cgroup.Kubepods && info.Nested == "":
		return "all pods"
	}
	return strings.TrimPrefix(g.Path, "/")
}

// mostOf names the pod of a QoS class that used most.
func (c *Pod) mostOf(g cgroup.Group) string {
	names, err := g.Children()
	if err != nil || len(names) > maxSiblings {
		return ""
	}
	var most uint64
	who, between := "", c.spanOf(g)
	for _, name := range names {
		if used, ok := c.usageGrowth(g.Child(name), between); ok && used > most && cgroup.ParsePath(g.Child(name).Path).Level == cgroup.Pod {
			most, who = used, c.groupName(g.Child(name))
		}
	}
	if who == "" || facts.TimeFraction(most, between.Usec) < runnableShare {
		return ""
	}
	return fmt.Sprintf(" (mostly %s, at %s)", who, check.Cores(facts.TimeFraction(most, between.Usec)))
}

func compareDesc(a, b float64) int {
	switch {
	case a > b:
		return -1
	case a < b:
		return 1
	}
	return 0
}
