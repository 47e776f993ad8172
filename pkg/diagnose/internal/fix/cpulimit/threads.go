package cpulimit

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Threads is what is known of a container's threads and of the runtime that starts them.
type Threads struct {
	profile *profile.Profile // nil where the threads are not the container's
	count   int              // 0 where not known
	runtime program.Name
	// observed: the runtime is more than a guess from the image name. notGo: its signal handlers rule Go out.
	observed, notGo bool
	// largest is the number of threads of the process that has most.
	largest  int
	settings []profile.Flag
	// derived are variables that the spec fills from another source, such as limits.cpu.
	derived  []string
	Evidence []report.Evidence
}

const (
	goThreads     = "GOMAXPROCS"
	openMPThreads = "OMP_NUM_THREADS"
	javaCount     = "-XX:ActiveProcessorCount"
)

// maxTasks is the kernel's PID_MAX_LIMIT.
const maxTasks = 1 << 22

// tasksIn counts the processes and threads of a cgroup, 0 if unknown.
func tasksIn(g cgroup.Group) int {
	if n, err := g.PIDsCurrent(); err == nil && n < maxTasks {
		return int(n)
	}
	return 0
}

// ThreadsOf returns a container's thread count, its runtime, and the settings that control how many threads or workers it starts.
func ThreadsOf(pod *facts.Pod, container facts.Container) Threads {
	p := profile.Of(pod, container)
	threads := Threads{profile: p, runtime: p.Runtime.Name, observed: p.Basis > profile.ByImage, Evidence: slices.Clone(p.Because)}
	for _, process := range p.Processes {
		threads.count = min(threads.count+process.Threads, maxTasks)
		threads.largest = max(threads.largest, process.Threads)
	}
	if g, ok := pod.QuotaGroup(container.Name); ok && tasksIn(g) > 0 {
		threads.count = tasksIn(g)
		threads.Evidence = slices.Insert(threads.Evidence, 0, pod.FileEvidence(g.File("pids.current"), "", fmt.Sprint(threads.count), "processes and threads that share the quota"))
	}
	threads.notGo = len(p.Processes) > 0 && threads.runtime != program.Go && p.Processes[0].NotGo
	for _, f := range slices.Backward(p.Flags) {
		sizes := f.Role == program.CPUs || f.Role == program.Threads || f.Role == program.Workers
		if sizes && !slices.ContainsFunc(threads.settings, func(flag profile.Flag) bool { return flag.Name == f.Name }) {
			threads.settings = append(threads.settings, f)
			threads.Evidence = append(threads.Evidence, f.Evidence)
		}
	}
	for _, e := range container.Env {
		if s, _ := program.Named(e.Name); e.ValueFrom == nil || !s.Computes {
			continue
		}
		source := "from another object"
		if field := e.ValueFrom.ResourceFieldRef; field != nil {
			source = "from " + check.Clip(field.Resource)
		}
		threads.derived = append(threads.derived, e.Name)
		threads.Evidence = append(threads.Evidence, pod.PodField(container.Field("spec")+".env["+e.Name+"]", source, "sizes the program"))
	}
	return threads
}

// settingValue returns the value of the named flag or variable, or 0 if it is not set to a number.
func (t Threads) settingValue(name string) int {
	for _, flag := range t.settings {
		if flag.Name == name {
			return int(flag.Number)
		}
	}
	return 0
}

// MaxParallel returns how many threads can run at once, or 0 if that is unknown. It is the container's thread count, capped at
// GOMAXPROCS unless other processes have threads too.
func (t Threads) MaxParallel() int {
	n := t.settingValue(goThreads)
	mayBeOneProcess := t.largest == 0 || t.count <= t.largest+1
	if n > 0 && (t.count == 0 || (n < t.count && mayBeOneProcess)) {
		return n
	}
	return t.count
}

// threadPool is a pool of compute threads that environment variables size.
type threadPool struct {
	variables []string
	// origin says where its present size comes from.
	origin string
	// condition is set if the program may not read the variable: "If it is a Go program".
	condition string
	// sizing is set for a setting from the table of programs, which need not be a variable.
	sizing *profile.Sizing
	// spins is set if its idle threads busy-wait, as those of OpenMP do. They spend any quota, so usage says nothing of the work.
	spins bool
}

// canResizePool reports whether a fix can safely resize a thread pool by setting its environment variables.
// If not, the variables may only be mentioned as advice.
func (t Threads) canResizePool(pool threadPool) bool {
	return pool.condition == "" && pool.sizing == nil && !slices.ContainsFunc(pool.variables, func(name string) bool {
		s, _ := program.Named(name)
		return !t.profile.CanSetVariable(s)
	})
}

// withOverwriteWarnings adds to a fix the warnings that setting the pool's variables may replace values from outside the pod spec.
func (t Threads) withOverwriteWarnings(fix check.Remedy, pool threadPool) check.Remedy {
	for _, name := range pool.variables {
		fix.Cautions = fix.Cautions.And(t.profile.OverwriteWarning(name))
	}
	return fix
}

// findPoolLargerThan returns a thread pool with more than n threads, from the program's settings or inferred from its runtime.
// concurrent is how many threads were seen to run at once, and cpus is how many CPUs the container can use.
func (t Threads) findPoolLargerThan(n, concurrent, cpus int) (threadPool, bool) {
	var p threadPool
	for _, flag := range t.settings {
		if flag.Computes && int(flag.Number) > n {
			p.variables = append(p.variables, flag.Name)
			p.origin = flag.String()
		}
	}
	if len(p.variables) > 0 || len(t.derived) > 0 || concurrent <= n {
		return p, len(p.variables) > 0
	}
	perCPU := cpus > n && t.largest >= cpus
	var s profile.Sizing
	known := false
	if t.profile != nil {
		s, known = t.profile.CPUSizing()
	}
	switch {
	case t.runtime == program.Go && t.observed && t.settingValue(goThreads) == 0:
		return threadPool{variables: []string{goThreads}, origin: "GOMAXPROCS is not set"}, true
	case t.runtime == program.Python && perCPU && t.settingValue(openMPThreads) == 0:
		// Python's own threads run one at a time, so those that run together are a library's. OpenBLAS and MKL read this variable too.
		return threadPool{variables: []string{openMPThreads}, origin: "native libraries start one per CPU", spins: true}, true
	case known && !s.Guess && s.DefaultsToNodeSize() && cpus > n:
		return threadPool{variables: []string{s.Name}, origin: s.OriginText(), sizing: &s}, true
	case (t.runtime == "" || !t.observed) && !t.notGo && perCPU && concurrent >= cpus/2 && len(t.settings) == 0:
		return threadPool{variables: []string{goThreads}, origin: fmt.Sprintf("the node has %d CPUs", cpus), condition: "If it is a Go program"}, true
	}
	return p, false
}

// Advice returns a phrase that says how to limit the detected runtime to n threads, followed by its current thread settings.
func (t Threads) Advice(n int) string {
	text := ""
	if t.profile != nil {
		if s, ok := t.profile.CPUSizing(); ok {
			text = setting.FitToLimit(s, uint64(n)).Clause()
		}
	}
	if text == "" && (t.notGo || (t.observed && t.runtime != "")) {
		text = "the program's number of threads or workers"
	} else if text == "" {
		text = fmt.Sprintf("GOMAXPROCS=%d for a Go program (since Go 1.25 the default follows the limit, with a minimum of 2), %s for Java, or the number of workers", n, javaCount)
	}
	var set []string
	for _, flag := range t.settings {
		set = append(set, flag.String())
	}
	if len(set) > 0 {
		text += "; it has " + strings.Join(set, " and ")
	}
	return text
}

// shorterStallsAdvice returns advice to lower the program's thread setting if more threads run at once than the limit has CPUs, or nil.
// Fewer threads shorten each stall, but do no more work and do not end the throttling.
func (t Threads) shorterStallsAdvice(concurrent int, limit float64) []check.Remedy {
	if t.profile == nil || float64(concurrent) <= math.Ceil(limit) {
		return nil
	}
	fits := uint64(max(limit, 1))
	s, known := t.profile.CPUSizing()
	if !known || !s.MayExceed(fits) {
		return nil
	}
	// It does not end the throttling, so it has no command.
	return []check.Remedy{check.Instead("For shorter stalls at the present limit, " + setting.FitToLimit(s, fits).Clause() + ".")}
}

// JavaNote returns a note on how an older JVM counts CPUs in a container without a limit, or "" if that does not matter. Before 8u352,
// 11.0.17 and 17.0.5, the JVM used the CPU request as its CPU count, unless the request was exactly 1 CPU.
func (t Threads) JavaNote(container facts.Container, cpus int) string {
	request := container.Resources.Requests.Cpu().MilliValue()
	counted := max(1, (request+999)/1000)
	if t.runtime != program.JVM || counted >= int64(cpus) || t.settingValue(javaCount) > 0 {
		return ""
	}
	sees := fmt.Sprintf("%s of %d", check.Plural(counted, "CPU"), cpus)
	if request == 1000 {
		sees = fmt.Sprintf("all %d CPUs", cpus)
	}
	return fmt.Sprintf("Java before 11.0.17 and 17.0.5 sees %s, based on requests.cpu; %s overrides that.", sees, javaCount)
}
