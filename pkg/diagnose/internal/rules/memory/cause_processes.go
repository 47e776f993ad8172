package memory

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// forkCopy: two processes that each hold more than half of the limit must share pages, and every page that one writes is copied.
func forkCopy(u full) (cause, bool) {
	if u.fill.anon < u.fill.total/2 || u.Runtime.Name == program.PostgreSQL {
		return cause{}, false
	}
	why := cause{reason: reasonForkCopy, shortFix: "raise the memory limit", confidence: provenIf(u.killed)}
	var need uint64
	if all := u.family(); len(all) >= 2 && all[1].PrivateMemory() > u.limit/20*11 {
		size, copies := all[0].PrivateMemory(), uint64(len(profile.WorkerPool(all)))
		need = min(size*copies, memsize.NextLimit(u.limit))
		why.text = fmt.Sprintf("%s forked with %s in use, and copy-on-write duplicated the pages that changed", u.name(), memsize.FormatSize(size))
		why.arithmetic = fmt.Sprintf("%d processes × %s + 25%% ≈ %s", copies, memsize.FormatSize(size), memsize.FormatSize(memsize.WithHeadroom(need)))
	} else if m, saving := u.saving(); saving && u.killed && len(u.processes) == 0 {
		need, why.confidence = u.limit/5*8, report.Likely
		why.text = "Redis forked for a snapshot, and copy-on-write duplicated the pages that changed"
		why.because = []report.Evidence{u.LastLog().Evidence(m, "the snapshot never finished")}
	} else {
		return cause{}, false
	}
	advice := "it has to hold a full copy for each process."
	if u.Runtime.Name == program.Redis {
		advice = "a snapshot or AOF rewrite can need twice the data set."
	}
	why.remedies = u.raise(memsize.Need{Limit: memsize.WithHeadroom(need), Why: advice})
	return why, true
}

// saving finds a Redis snapshot that was in progress when the last run ended.
func (u full) saving() (program.Match, bool) {
	log := u.LastLog()
	started, begun := log.Find(program.RedisSaveKilled, program.RedisSaveStarted)
	finished, done := log.Find(program.RedisSaveFinished)
	return started, begun == profile.Set && (done == profile.Unset || finished.FromEnd > started.FromEnd)
}

// pool is a server's worker processes.
type pool struct {
	server string
	// workers is their number. each and parent are sizes, 0 if no process was seen.
	workers, each, parent uint64
	flag                  profile.Flag
	configured            bool
	// grown is set if each is a worker's full size. Otherwise it is a lower bound.
	grown bool
}

func (u full) pool() (pool, bool) {
	w := pool{server: cmp.Or(u.Program, u.name())}
	if all := u.family(); len(all) >= 3 {
		w.workers, w.each, w.parent = uint64(len(all)-1), all[0].PrivateMemory(), all[len(all)-1].PrivateMemory()
		// Two workers at the same size beside one that is still growing show the size at which they level off.
		w.grown = all[1].PrivateMemory() >= w.each/20*19 && all[len(all)-2].PrivateMemory() < w.each/4*3
		if u.fill.largest() == kernelMember {
			w.each += u.fill.kernel / uint64(len(all))
		}
		if uint64(len(profile.WorkerPool(all)))*w.each < u.limit/2 || w.each > u.limit/5*3 {
			return w, false // they are not what filled the limit, or only one of them did
		}
		w.each -= min(u.sharedWithParent(all), w.parent) / 2 // a worker may yet write to the other half
	} else if len(all) > 0 && all[0].PrivateMemory() > u.limit/2 {
		return w, false
	}
	flag, presence := u.Flag(program.Workers)
	if w.flag, w.configured = flag, presence == profile.Set; w.flag.Number >= 1 {
		w.workers = uint64(w.flag.Number)
	}
	name, _, _ := strings.Cut(path.Base(u.Container.Image), ":")
	nginxImage := strings.Contains(u.Container.Image, "nginx") && !strings.Contains(name, "exporter")
	if u.Basis == profile.Unknown && len(u.processes) == 0 && nginxImage {
		w.server = "nginx"
	}
	return w, u.fill.shmem <= u.fill.total/2
}

// sharedWithParent is what a worker still shares since its fork: the processes' sizes add up to that much more than was charged.
func (u full) sharedWithParent(family []profile.Process) uint64 {
	var sum uint64
	for _, p := range family {
		sum = saturated(sum, p.PrivateMemory())
	}
	if !u.killed || u.fill.anon == 0 || sum < u.fill.anon {
		return 0
	}
	return (sum - u.fill.anon) / uint64(len(family)-1)
}

// workerSetting is what sizes a pool: the flag that was seen, or else the setting of its server.
func (u full) workerSetting(w pool) (program.Setting, bool) {
	if w.configured {
		return w.flag.Setting, true
	}
	if s, ok := u.App.Setting(program.Workers); ok && w.server == string(u.App.RunsOn) {
		return s, true
	}
	row, _ := u.program().TableEntry()
	s, ok := u.program().WorkerSizing()
	appliesToServer := row.Spawns || len(s.Programs) == 0 || slices.Contains(s.Programs, w.server)
	if ok && !s.Guess && appliesToServer {
		return s.Setting, true
	}
	return program.SettingOf(w.server, program.Workers)
}

// nodeCPUs is 0 if the node was not read.
func (u full) nodeCPUs() uint64 {
	if u.Pod.Node.Object == nil {
		return 0
	}
	return uint64(max(u.Pod.Node.Object.Status.Capacity.Cpu().Value(), 0))
}

// followsCPUs reports whether a number of workers is one of the usual formulas for so many CPUs.
func followsCPUs(workers, cpus uint64) bool {
	return cpus > 0 && slices.Contains([]uint64{cpus, cpus + 1, 2 * cpus, 2*cpus + 1}, workers)
}

// fitting is how many workers of the present size fit in 85% of a limit.
func (w pool) fitting(limit uint64) uint64 {
	spare := limit / 100 * 85
	return (spare - min(spare, w.parent)) / max(w.each, 1)
}

// workersPerCPU: the number of workers follows the node's CPUs, so any limit is too low on a larger node.
func workersPerCPU(u full) (cause, bool) {
	w, ok := u.pool()
	s, known := program.SettingOf(w.server, program.Workers)
	perCPU := program.RowOf(w.server).Memory.Follows == program.NodeCPUs
	switch own, sized := u.program().WorkerSizing(); {
	case sized && own.Follows == program.Limit:
		perCPU = false
	case sized && !own.Guess && own.DefaultsToNodeSize():
		s, known, perCPU = own.Setting, true, true
	}
	// A companion is in a configuration file, which is not read, and the server does not start with fewer workers than that.
	if !ok || !known || u.Pod.Node.Object == nil {
		return cause{}, false
	}
	if chosenInSpec := w.flag.Number > 0 && w.flag.Source != profile.CommandLine; chosenInSpec || len(s.Companions) > 0 {
		return cause{}, false
	}
	cpus, want, counted := u.nodeCPUs(), u.ownCPUs(), w.workers > 0
	const many = 8 // workers for each CPU that the container can use
	byDefault := perCPU && w.flag.Number == 0 && cpus >= many*want
	plausibleUnseen := !u.Container.Resources.Limits.Cpu().IsZero() && (w.server != "nginx" || u.shortRun())
	switch {
	case w.workers == 0 && byDefault && plausibleUnseen:
		w.workers = cpus
	case byDefault && w.workers >= many*want: // it may have been killed before all had started
	case !followsCPUs(w.workers, cpus):
		return cause{}, false
	}
	if w.server != "nginx" {
		want = max(want, 2) // one request at a time would block health checks
	}
	why := cause{reason: reasonWorkerPerCPU, shortFix: "run fewer workers", confidence: report.Likely, because: u.Because,
		text: fmt.Sprintf("%s most likely starts one worker for each of the node's %d CPUs", w.server, cpus)}
	if w.each > 0 {
		want = min(want, w.fitting(u.limit))
		why.text = fmt.Sprintf("%s runs %d workers of up to %s each, most likely sized by the node's %d CPUs", w.server, w.workers, memsize.FormatSize(w.each), cpus)
		why.arithmetic = fmt.Sprintf("%d × %s + parent %s ≤ 85%% of %s", want, memsize.FormatSize(w.each), memsize.FormatSize(w.parent), memsize.FormatSize(u.limit))
	}
	if want == 0 || want > w.workers/2 {
		return cause{}, false
	}
	if w.configured {
		why.because = append(slices.Clip(why.because), w.flag.Evidence)
	}
	p := u.program()
	if p.Basis == profile.Unknown && w.server == "nginx" { // by its image alone
		p = &profile.Profile{Pod: p.Pod, Container: p.Container, Runtime: program.Lookup(program.Nginx), App: p.App}
	}
	s, _ = u.workerSetting(w)
	choice := memsize.Choice{Edit: setting.Set(p, setting.Option{Setting: s, Value: fmt.Sprint(want)}), Leads: counted, Need: &memsize.Need{},
		Goal: fmt.Sprintf("Run %s, to match the CPUs that the container can use.", check.Plural(want, "worker")), If: fmt.Sprintf("If the app needs all %d workers", w.workers)}
	if w.each > 0 {
		choice.Need = &memsize.Need{Limit: memsize.WithHeadroom(w.workers*w.each + w.parent), Why: fmt.Sprintf("it has to hold %d workers.", w.workers)}
	}
	why.remedies = choice.Remedies(p)
	return why, true
}

// manyWorkers: the workers fit one by one, but not together.
func manyWorkers(u full) (cause, bool) {
	const several, minCPUs = 3, 4
	w, ok := u.pool()
	if harmed := u.killed || u.stalled; !ok || !harmed || w.workers < several {
		return cause{}, false
	}
	why := cause{reason: reasonManyWorkers, shortFix: "raise the memory limit", confidence: report.Likely, text: fmt.Sprintf("%d workers share the limit", w.workers)}
	if w.configured {
		why.because = []report.Evidence{w.flag.Evidence}
	}
	s, known := u.workerSetting(w)
	var need memsize.Need
	if w.each > 0 {
		why.text = fmt.Sprintf("%d %s processes of up to %s each share the limit", w.workers, u.holders()[0].name(), memsize.FormatSize(w.each))
		// They were killed while they grew, so their sizes are a lower bound.
		all := memsize.WithHeadroom(w.workers*w.each + w.parent)
		if measured := w.grown && known && all > u.limit; measured || all > memsize.NextLimitOnNode(u.Pod, u.limit) {
			need = memsize.Need{Limit: all, Why: fmt.Sprintf("it has to hold %d workers.", w.workers)}
			why.arithmetic = fmt.Sprintf("%d × %s + %s + 25%% ≈ %s", w.workers, memsize.FormatSize(w.each), memsize.FormatSize(w.parent), memsize.FormatSize(all))
		}
	}
	want := w.workers / 2 // to try, where no size was measured
	if w.each > 0 {
		want = max(min(w.fitting(u.limit), w.workers/3*2), 1)
	}
	if !known {
		// On a small node, many numbers match by chance.
		if cpus := u.nodeCPUs(); cpus >= minCPUs && (followsCPUs(w.workers, cpus) || w.workers+1 == cpus) {
			why.reason, why.text = reasonWorkerPerCPU, fmt.Sprintf("%s, most likely sized by the node's %d CPUs", why.text, cpus)
		}
		why.remedies = u.raise(need, u.toStay("run at most "+check.Plural(want, "worker")))
		return why, true
	}
	// Only a worker's full size shows how many fit, and a single one would block health checks.
	why.remedies = memsize.Choice{Edit: setting.Set(u.program(), setting.Option{Setting: s, Value: fmt.Sprint(want)}), Leads: w.grown && want >= 2, Need: &need,
		Goal: fmt.Sprintf("Run %s, which fit in the limit. Extra work waits for a free worker.", check.Plural(want, "worker")), If: "If that is too slow"}.Remedies(u.program())
	why.shortFix = "run fewer workers"
	return why, true
}
