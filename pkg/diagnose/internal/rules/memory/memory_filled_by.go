package memory

import (
	"fmt"
	"math"
	"math/bits"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(memoryFilledBy, report.MemoryFilledByAnon, report.MemoryFilledByTmpfs, report.MemoryFilledByPageCache, report.MemoryFilledByKernel)
}

// Shares of the whole from which a kind of memory counts as what filled it.
const (
	anonShare   = 0.5
	tmpfsShare  = 0.2
	cacheShare  = 0.5
	kernelShare = 0.25
	// nearLimit of the limit is where it is worth saying what fills it without
	// an OOM.
	nearLimit = 0.8
)

// fill is what a memory cgroup held at one moment, in bytes.
type fill struct {
	subject string // container, "" for the pod
	where   string // "the pod's cgroup", "container app"
	when    string
	source  string
	at      metav1.Time
	total   uint64 // what the shares are of
	limit   uint64 // 0: none or not known
	anon    uint64
	file    uint64 // without shmem
	shmem   uint64
	kernel  uint64 // with sockets
	// stat reads a key of memory.stat, 0 if it is missing. It is nil in the zero value.
	stat func(key string) uint64
	// unsplit: shmem is not known, so that file is page cache or tmpfs.
	unsplit bool
	group   *memcg.Group // of a fill that is read now
	usage   usage
}

// add sums up the whole; false means that the amounts are no sizes.
func (f *fill) add(amounts ...uint64) bool {
	for _, a := range amounts {
		sum, carry := bits.Add64(f.total, a, 0)
		if carry != 0 {
			return false
		}
		f.total = sum
	}
	return f.total > 0
}

// memoryFilledBy says what filled the memory: at an OOM by the statistics that
// the kernel prints with it, the only figures of that moment; else by
// memory.stat now, where the group is near its limit or at memory.high, or where
// tmpfs outlived the container that wrote it.
func memoryFilledBy(c *facts.Pod) []check.Finding {
	var out []check.Finding
	done := map[string]bool{}
	for _, f := range fillsOf(c) {
		if done[f.subject] {
			continue
		}
		done[f.subject] = true
		out = append(out, fillFindings(c, f)...)
	}
	return out
}

var fillsOf = facts.MemoizePerPod(findFills)

// findFills gives the moments worth explaining, the best first for each subject.
func findFills(c *facts.Pod) []fill {
	e := oomOf(c)
	var out []fill
	for _, k := range c.Containers() {
		if exits.StartFailed(c, k) {
			continue
		}
		kills := e.of(k.Name)
		for i := len(kills) - 1; i >= 0; i-- {
			if f, ok := fillOfKill(k.Name, kills[i]); ok && addsUp(c, &f, k, kills[i]) {
				out = append(out, f)
				break
			}
		}
	}
	for _, k := range c.Containers() {
		if g, ok := c.ContainerGroup(k.Name); ok {
			limit, err := g.MemoryMax()
			if f, ok := fillNow(c, k.Name, memcg.ReadGroup(c, g, "container "+k.Name, k.Name, e.Scopes[k.Name])); ok && err == nil && !limit.Max {
				f.limit = limit.Bytes
				if near(f) || atHigh(f.group) {
					out = append(out, f)
				}
			}
		}
	}
	if c.GroupsErr == nil {
		f, ok := fillNow(c, c.OnlyContainerName(), memcg.ReadGroup(c, c.Groups.Pod, "the pod's cgroup", c.OnlyContainerName(), e.Slice))
		limit, limited := c.MemoryLimit()
		if ok && limited {
			f.limit = limit
			if near(f) || float64(f.shmem) >= tmpfsShare*float64(limit) {
				out = append(out, f)
			}
		}
	}
	return out
}

// addsUp says whether the statistics of a report are all there. Of one that was cut they have to come near the limit, which
// is that of the spec where its line is lost.
func addsUp(c *facts.Pod, f *fill, k facts.Container, kill podKill) bool {
	if !kill.Truncated || f.limit > 0 && f.kernel > f.limit/2 {
		return true
	}
	if own := memcg.ContainerLimits(k); f.limit == 0 && len(own) > 0 && (kill.limit.Level == cgroup.Container || memcg.PodLimitMirrorsContainer(c, k)) && f.total <= own[0]+own[0]/10 {
		f.limit = own[0]
	}
	return near(*f)
}

// atHigh says whether a group stands at its memory.high.
func atHigh(m *memcg.Group) bool {
	high, err := m.Group.MemoryHigh()
	return err == nil && !high.Max && m.CurrentErr == nil && float64(m.Current) >= memcg.AtHigh*float64(high.Bytes)
}

func near(f fill) bool { return f.limit > 0 && float64(f.total) >= nearLimit*float64(f.limit) }

func fillOfKill(name string, k podKill) (fill, bool) {
	if len(k.Stats) == 0 && k.KernelUsageKB <= k.UsageKB/2 {
		return fill{}, false
	}
	f := fill{subject: name, where: groupLabel(k.limit, name), when: "at the OOM kill", source: "kernel:log"}
	if k.Time.HasWall {
		f.at = metav1.NewTime(k.Time.Wall)
		f.when = "at the OOM kill at " + check.UTC(k.Time.Wall)
	}
	get := func(key string) uint64 { v, _ := k.Stats.Get(key); return v }
	_, hasShmem := k.Stats.Get("shmem")
	f.unsplit = !hasShmem
	f.anon, f.shmem = get("anon"), get("shmem")
	f.file = get("file") - min(get("file"), f.shmem)
	if cache, old := k.Stats.Get("cache"); old { // of a hierarchy of cgroup v1
		f.anon, f.file = get("rss"), cache-min(cache, f.shmem)
	}
	f.kernel = get("kernel")
	if f.kernel == 0 {
		f.kernel = saturated(get("slab"), get("kernel_stack"), get("pagetables"), get("percpu"))
	}
	f.kernel = max(f.kernel, min(k.KernelUsageKB, math.MaxUint64>>11)<<10)
	f.stat = get
	f.kernel = saturated(f.kernel, get("sock"))
	if k.HasLimit {
		f.limit = k.LimitKB * 1024
	}
	return f, f.add(f.anon, f.shmem, f.file, f.kernel)
}

// saturated is a sum that stops at the largest number.
func saturated(amounts ...uint64) uint64 {
	var f fill
	if !f.add(amounts...) && f.total > 0 {
		return math.MaxUint64
	}
	return f.total
}

// groupLabel names the cgroup of a kernel log record for a reader.
func groupLabel(info cgroup.PathInfo, container string) string {
	switch info.Level {
	case cgroup.Container:
		return "container " + container
	case cgroup.Pod:
		return "the pod's cgroup"
	case cgroup.QOS, cgroup.Kubepods:
		return "the cgroup of all pods"
	default:
		return "the node"
	}
}

func fillNow(c *facts.Pod, name string, m memcg.Group) (fill, bool) {
	if m.StatErr != nil {
		return fill{}, false
	}
	stat := m.Group.File("memory.stat")
	f := fill{subject: name, where: m.Who, when: "now", source: c.Source(stat), at: c.ReadAt(stat), group: &m, usage: usageOfGroup(c, m)}
	get := func(key string) uint64 { v, _ := m.Stat.Get(key); return v }
	_, hasShmem := m.Stat.Shmem()
	f.unsplit = !hasShmem
	f.anon, f.shmem = get("anon"), get("shmem")
	f.file = get("file") - min(get("file"), f.shmem)
	f.kernel, _ = kernelOf(m.Stat)
	f.stat = get
	f.kernel = saturated(f.kernel, get("sock"))
	return f, f.add(f.anon, f.shmem, f.file, f.kernel)
}

func kernelOf(stat cgroup.MemoryStat) (uint64, bool) {
	v, _, ok := stat.Kernel()
	return v, ok
}

func kernelDetail(get func(string) uint64) string {
	var parts []string
	for _, key := range []string{"slab_unreclaimable", "slab_reclaimable", "pagetables", "kernel_stack", "percpu", "sock"} {
		if v := get(key); v > 0 {
			parts = append(parts, key+" "+check.Bytes(v))
		}
	}
	return strings.Join(parts, ", ")
}

func fillFindings(c *facts.Pod, f fill) []check.Finding {
	share := func(b uint64) float64 { return float64(b) / float64(f.total) }
	type kind struct {
		code  report.Code
		bytes uint64
		least float64
		text  string
	}
	kinds := []kind{
		{report.MemoryFilledByAnon, f.anon, anonShare, "anonymous memory (heap, stacks)"},
		{report.MemoryFilledByTmpfs, f.shmem, tmpfsShare, "tmpfs and shared memory" + volumesText(c, ", in ")},
		{report.MemoryFilledByPageCache, f.file, cacheShare, "reclaimable page cache"},
		{report.MemoryFilledByKernel, f.kernel, kernelShare, "kernel memory"},
	}
	var out []check.Finding
	for _, k := range kinds {
		split := k.code == report.MemoryFilledByTmpfs || k.code == report.MemoryFilledByPageCache
		if share(k.bytes) < k.least || split && f.unsplit {
			continue
		}
		of := ""
		if f.limit > 0 {
			of = fmt.Sprintf(" (%s of the %s limit)", check.Percent(float64(k.bytes)/float64(f.limit)), check.Bytes(f.limit))
		}
		finding := check.NewFinding(k.code, report.Proven, c.Subject(f.subject),
			fmt.Sprintf("%s: %s of %s is %s%s, %s.", check.Capitalize(f.where), check.Bytes(k.bytes), check.Bytes(f.total), k.text, of, f.when))
		for _, part := range []struct {
			field string
			bytes uint64
			means string
		}{{"anon", f.anon, memcg.AnonMeans}, {"shmem", f.shmem, "tmpfs and shared memory"}, {"file − shmem", f.file, "page cache"}, {"kernel + sock", f.kernel, kernelDetail(f.stat)}} {
			finding.Because = append(finding.Because, report.Evidence{Source: f.source, Field: part.field, Value: fmt.Sprint(part.bytes), Means: part.means, At: f.at})
		}
		finding.Remedies = fillRemedies(c, k.code)
		switch k.code {
		case report.MemoryFilledByTmpfs:
			finding.Because = append(finding.Because, volumeEvidence(c)...)
			finding.Summary += volumeRoom(c, f.limit)
		case report.MemoryFilledByPageCache:
			text, because := cacheHarm(c, f)
			finding.Summary += text
			finding.Because = append(finding.Because, because...)
		}
		finding.Because = check.DedupeEvidence(append(finding.Because, f.usage.because...))
		finding.Arithmetic = fmt.Sprintf("%d / (%d + %d + %d + %d) = %s", k.bytes, f.anon, f.shmem, f.file, f.kernel, check.Percent(share(k.bytes))) + f.usage.arithmetic
		out = append(out, finding)
	}
	return out
}

// cacheHarm says whether page cache that fills a limit is a harm: only if what
// is taken of it is needed again.
func cacheHarm(c *facts.Pod, f fill) (string, []report.Evidence) {
	if f.group == nil {
		return "", nil
	}
	if _, thrashes := thrashFinding(c, *f.group); thrashes {
		return " The cache is in active use: reclaimed pages are read again (memory-reclaim-thrash).", nil
	}
	r := refaultsOf(c, *f.group)
	if !r.sampled {
		return "", nil
	}
	if r.count == 0 {
		return " No reclaimed page was read again during the sample, so this is harmless.", nil
	}
	return fmt.Sprintf(" The workload read %s again after reclaim during the sample, at negligible cost.", check.Plural(r.count, "page")), r.evidence
}

func fillRemedies(c *facts.Pod, code report.Code) []check.Remedy {
	switch code {
	case report.MemoryFilledByTmpfs:
		if len(exits.MemoryVolumes(c)) == 0 {
			return nil
		}
		return []check.Remedy{{Summary: "Set a sizeLimit on each memory-backed emptyDir so that it fits in limits.memory together with the heap.",
			Effect: "tmpfs pages count against the memory limit and cannot be reclaimed without swap."}, check.Instead("Write those files to disk.")}
	case report.MemoryFilledByAnon:
		return []check.Remedy{{Summary: "Use the program's heap profiler to see what holds this memory."}}
	case report.MemoryFilledByKernel:
		return []check.Remedy{{Action: report.ActionNext, Summary: "Check what uses kernel memory: sockets, threads, open files, or page tables for shared memory."}}
	default:
		return nil
	}
}
