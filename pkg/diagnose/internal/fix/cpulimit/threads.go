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

// tasksIn counts the processes and threads of a cgroup, 0 if unknown.
func tasksIn(g cgroup.Group) int {
	if n, err := g.PIDsCurrent(); err == nil && n < 1<<22 {
		return int(n)
	}
	return 0
}

// ThreadsOf counts a container's threads, and finds what starts them.
func ThreadsOf(c *facts.Pod, k facts.Container) Threads {
	p := profile.Of(c, k)
	r := Threads{profile: p, runtime: p.Runtime.Name, observed: p.Basis > profile.ByImage, Evidence: slices.Clone(p.Because)}
	for _, process := range p.Processes {
		r.count, r.largest = min(r.count+process.Threads, 1<<22), max(r.largest, process.Threads)
	}
	if g, ok := c.QuotaGroup(k.Name); ok && tasksIn(g) > 0 {
		r.count = tasksIn(g)
		r.Evidence = slices.Insert(r.Evidence, 0, c.FileEvidence(g.File("pids.current"), "", fmt.Sprint(r.count), "processes and threads that share the quota"))
	}
	r.notGo = len(p.Processes) > 0 && r.runtime != program.Go && p.Processes[0].NotGo
	for _, f := range slices.Backward(p.Flags) {
		sizes := f.Role == program.CPUs || f.Role == program.Threads || f.Role == program.Workers
		if sizes && !slices.ContainsFunc(r.settings, func(s profile.Flag) bool { return s.Name == f.Name }) {
			r.settings, r.Evidence = append(r.settings, f), append(r.Evidence, f.Evidence)
		}
	}
	for _, e := range k.Env {
		if s, _ := program.Named(e.Name); e.ValueFrom == nil || !s.Computes {
			continue
		}
		source := "from another object"
		if field := e.ValueFrom.ResourceFieldRef; field != nil {
			source = "from " + check.Clip(field.Resource)
		}
		r.derived, r.Evidence = append(r.derived, e.Name), append(r.Evidence, c.PodField(k.Field("spec")+".env["+e.Name+"]", source, "sizes the program"))
	}
	return r
}

// setting is the value of a flag or variable, 0 if it is not set to a number.
func (r Threads) setting(name string) int {
	for _, s := range r.settings {
		if s.Name == name {
			return int(s.Number)
		}
	}
	return 0
}

// Parallel is how many threads can run at once, 0 where not known: all there are, and of a Go program no more than GOMAXPROCS.
func (r Threads) Parallel() int {
	if n := r.setting(goThreads); n > 0 && (r.count == 0 || n < r.count && r.count <= r.largest+1 || r.largest == 0 && n < r.count) {
		return n
	}
	return r.count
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

// canSet reports whether a command may size the pool. Otherwise its variables are only advice.
func (r Threads) canSet(pool threadPool) bool {
	return pool.condition == "" && pool.sizing == nil && !slices.ContainsFunc(pool.variables, func(name string) bool {
		s, _ := program.Named(name)
		return !r.profile.CanSet(s)
	})
}

// warned adds the risk of setting the pool's variables.
func (r Threads) warned(fix check.Remedy, pool threadPool) check.Remedy {
	for _, name := range pool.variables {
		fix.Cautions = fix.Cautions.And(r.profile.OverwriteWarning(name))
	}
	return fix
}

// poolAbove finds a pool of more than n threads, given that atOnce threads ran in parallel. cpus is the node's CPU count.
func (r Threads) poolAbove(n, atOnce, cpus int) (threadPool, bool) {
	var p threadPool
	for _, s := range r.settings {
		if s.Computes && int(s.Number) > n {
			p.variables, p.origin = append(p.variables, s.Name), s.String()
		}
	}
	if len(p.variables) > 0 || len(r.derived) > 0 || atOnce <= n {
		return p, len(p.variables) > 0
	}
	perCPU := cpus > n && r.largest >= cpus
	var s profile.Sizing
	known := false
	if r.profile != nil {
		s, known = r.profile.CPU()
	}
	switch {
	case r.runtime == program.Go && r.observed && r.setting(goThreads) == 0:
		return threadPool{variables: []string{goThreads}, origin: "GOMAXPROCS is not set"}, true
	case r.runtime == program.Python && perCPU && r.setting(openMPThreads) == 0:
		// Python's own threads run one at a time, so those that run together are a library's. OpenBLAS and MKL read this variable too.
		return threadPool{variables: []string{openMPThreads}, origin: "native libraries start one per CPU", spins: true}, true
	case known && !s.Guess && s.DefaultsToNodeSize() && cpus > n:
		return threadPool{variables: []string{s.Name}, origin: s.OriginText(), sizing: &s}, true
	case (r.runtime == "" || !r.observed) && !r.notGo && perCPU && atOnce >= cpus/2 && len(r.settings) == 0:
		return threadPool{variables: []string{goThreads}, origin: fmt.Sprintf("the node has %d CPUs", cpus), condition: "If it is a Go program"}, true
	}
	return p, false
}

// Advice says how to set the number of threads to n in the detected runtime.
func (r Threads) Advice(n int) string {
	text := ""
	if r.profile != nil {
		if s, ok := r.profile.CPU(); ok {
			text = setting.Fit(s, uint64(n)).Clause()
		}
	}
	if text == "" && (r.notGo || r.observed && r.runtime != "") {
		text = "the program's number of threads or workers"
	} else if text == "" {
		text = fmt.Sprintf("GOMAXPROCS=%d for a Go program (since Go 1.25 the default follows the limit, with a minimum of 2), %s for Java, or the number of workers", n, javaCount)
	}
	var set []string
	for _, s := range r.settings {
		set = append(set, s.String())
	}
	if len(set) > 0 {
		text += "; it has " + strings.Join(set, " and ")
	}
	return text
}

// smoothing names the setting for fewer threads where more of them run at once than the limit has CPUs, but fewer would not do more work.
func (r Threads) smoothing(atOnce int, limit float64) []check.Remedy {
	if r.profile == nil || float64(atOnce) <= math.Ceil(limit) {
		return nil
	}
	fits := uint64(max(limit, 1))
	s, known := r.profile.CPU()
	if !known || !s.MayExceed(fits) {
		return nil
	}
	// It does not end the throttling, so it has no command.
	return []check.Remedy{check.Instead("For shorter stalls at the present limit, " + setting.Fit(s, fits).Clause() + ".")}
}

// JavaNote says how an older JVM counts CPUs in a container without a limit, "" if that is no concern. Until 8u352, 11.0.17 and
// 17.0.5 it took the request for the number of CPUs, except that it ignored a request of exactly 1 CPU.
func (r Threads) JavaNote(k facts.Container, cpus int) string {
	request := k.Resources.Requests.Cpu().MilliValue()
	counted := max(1, (request+999)/1000)
	if r.runtime != program.JVM || counted >= int64(cpus) || r.setting(javaCount) > 0 {
		return ""
	}
	sees := fmt.Sprintf("%s of %d", check.Plural(counted, "CPU"), cpus)
	if request == 1000 {
		sees = fmt.Sprintf("all %d CPUs", cpus)
	}
	return fmt.Sprintf("Java before 11.0.17 and 17.0.5 sees %s, based on requests.cpu; %s overrides that.", sees, javaCount)
}
