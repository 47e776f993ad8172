package memory

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/internal/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// program is the profile of the processes that hold most of the memory.
func (u full) program() *profile.Profile {
	if h, ok := u.holder(); ok {
		return u.OfProcess(h.processes[0].Name)
	}
	return u.Profile
}

// sizing is the setting that sizes the program by the table of programs. A heap has causes of its own.
func (u full) sizing() (profile.Sizing, bool) {
	s, ok := u.program().Memory()
	if !ok || u.podLevel || s.Role == program.HeapMax {
		return s, false
	}
	return s, s.Role != program.SharedBuffers || u.fill.largest() != anonMember
}

// orSetting names that setting as the alternative to a higher limit, "" if there is none.
func (u full) orSetting() string {
	s, ok := u.sizing()
	// GOMEMLIMIT has a warning of its own, because it does not bound live data.
	heapFilled := u.killed && u.heapFills() && u.Runtime.Name != program.Go
	heap := s.Role == program.HeapMax && !u.podLevel
	heap = heap && (u.Owner().GrowsWith != "" || heapFilled)
	if ok || heap {
		return s.Alternative(u.limit)
	}
	return ""
}

// immediate reports whether the killed run ended within seconds, before a pool could fill.
func (u full) immediate() bool { return u.life > 0 && u.life <= 5*time.Second }

// bySetting leads with a setting at the present limit, and keeps a higher limit as the alternative. A pod that completed has to be
// run again, which only the command of the higher limit does.
func (u full) bySetting(fix report.Remedy, otherwise string) []report.Remedy {
	raise := u.raise(u.more("or keep the limit. " + fix.Summary))
	if len(fix.Settings) == 0 || u.Pod.Object.Status.Phase == corev1.PodSucceeded {
		return append(raise, fix)
	}
	fix.Summary = "Keep the limit. " + fix.Summary
	return append([]report.Remedy{memsize.Warn(fix, "%s, set limits.memory to %s instead.", otherwise, u.step())}, raise...)
}

// sizedByNode: the program's default follows the node, not the container's limit. Its configuration file is not read, so that is
// never proven.
func sizedByNode(u full) (cause, bool) {
	s, ok := u.sizing()
	if byNode := ok && s.ByNode(); !byNode || !u.fill.mayBeAnon() || !u.filled() {
		return cause{}, false
	}
	why := cause{reason: reasonSizedByNode, shortFix: "set " + s.Label(), confidence: report.Likely, because: s.Because, text: s.Origin()}
	remedy, virtual := fix.AdviseSetting(s, u.limit), u.virtual()
	switch s.Follows {
	case program.NodeMemory:
		ok = !s.Guess && nodeMemory(u.Pod) > u.limit/2*3
		why.text += fmt.Sprintf(", and the node has %s", memsize.Text(nodeMemory(u.Pod)))
	case program.OpenFiles: // a usual limit on open files costs little
		ok = virtual/4 >= u.limit || (virtual == 0 && u.immediate())
		why.text += " (nofile), which some runtimes set to a billion"
	default:
		threads, counted := u.program().CPU()
		want := u.ownCPUs()
		sizesThreads := counted && threads.Name == s.Name && s.Role != program.Workers
		ok = sizesThreads && !s.Guess && u.nodeCPUs() >= 4*want
		why.reason, why.text, remedy = reasonWorkerPerCPU, fmt.Sprintf("%s, of which there are %d", why.text, u.nodeCPUs()), fix.AdviseSetting(threads, want)
	}
	if !ok {
		return cause{}, false
	}
	if s.Guess {
		why.confidence = report.Possible
	}
	if u.killed && virtual/4 >= u.limit {
		why.text += fmt.Sprintf(". %s had reserved %s", u.name(), memsize.Text(virtual))
	}
	why.remedies = u.bySetting(remedy, "If it is set already")
	return why, true
}

// virtual is the address space of the largest process of the largest program, 0 if unknown.
func (u full) virtual() uint64 {
	if h, ok := u.holder(); ok {
		return h.processes[0].Virtual
	}
	return 0
}

// ownCPUs is how many CPUs the container can count on.
func (u full) ownCPUs() uint64 {
	resources := u.Container.Resources
	return uint64(max(resources.Limits.Cpu().Value(), resources.Requests.Cpu().Value(), 1))
}

// reservedByNode is a hint for a program outside the table. Language runtimes reserve a few Gi that they never use, so it needs far
// more than that, and a kill within seconds.
func (u full) reservedByNode() (string, bool) {
	const beyondRuntimes = 4 * memsize.Gi
	virtual := u.virtual()
	farBeyondLimit := virtual >= beyondRuntimes && virtual/16 >= u.limit
	if u.program().Runtime.Name != "" || !u.immediate() || !farBeyondLimit {
		return "", false
	}
	return fmt.Sprintf("It had reserved %s, so it may size itself by the node's memory or open-file limit", memsize.Text(virtual)), true
}

// poolTooLarge: the program fills a pool or buffer by design, and its size is unlimited, in a file that is not read, or leaves too
// little for the rest. Growth toward that size is no leak.
func poolTooLarge(u full) (cause, bool) {
	s, ok := u.sizing()
	h, named := u.holder()
	// Redis and PostgreSQL have causes of their own, and a kill at once came before any pool was full.
	own := s.Role == program.Workers || s.Role == program.SharedBuffers || u.program().Runtime.Name == program.Redis
	if !ok || own || s.Guess {
		return cause{}, false
	}
	if otherMemory := (len(u.processes) > 0 && !named) || u.fill.largest() == fileMember; otherMemory || !u.filled() || u.immediate() {
		return cause{}, false
	}
	why := cause{reason: reasonCacheExceedsLimit, shortFix: "lower " + s.Label(), confidence: report.Likely, because: s.Because}
	// Without a configuration file, a command line without the setting means its default.
	runsWithDefault := u.CommandLineRead && u.program().RowWith(s.Setting).File.Name == ""
	defaultFits := s.FixedSize() > 0 && s.FixedSize() <= u.limit/5*3 && runsWithDefault
	fixedPool := s.Fills && s.Follows != program.Limit && s.Unit > 0
	switch _, fits := s.Fit(u.limit); {
	case s.Flag != nil && s.Flag.Bytes > u.limit/5*3 && fits:
		why.text = memsize.Source(*s.Flag) + " leaves too little of the limit for the rest of the program"
	case s.Flag == nil && s.Follows == program.Unbounded && s.Unit > 0:
		why.reason, why.shortFix, why.text = reasonUnboundedCache, "set "+s.Label(), s.Origin()+", so it most likely fills any limit"
	case s.Flag == nil && fixedPool && !defaultFits:
		why.text = fmt.Sprintf("Most likely %s's %s is too large for the limit", s.Program, s.Label())
	default:
		return cause{}, false
	}
	if named {
		why.text += fmt.Sprintf(": %s holds %s", h.name(), memsize.Text(min(h.bytes, u.limit)))
	}
	why.remedies = u.bySetting(fix.AdviseSetting(s, u.limit), "If it is that small already, or the program needs more")
	return why, true
}

// sessionMemory: a database's sessions each have memory of their own for sorts and hashes, beside the shared pool.
func sessionMemory(u full) (cause, bool) {
	const usual = 4 * memsize.Mi // PostgreSQL's default
	p := u.program()
	s, ok := p.Runtime.Setting(program.WorkMemory)
	h, named := u.holder()
	if isPostgres := ok && p.Runtime.Name == program.PostgreSQL; !isPostgres || !named || u.fill.largest() != anonMember {
		return cause{}, false
	}
	largest := slices.MaxFunc(h.processes, func(a, b profile.Process) int { return cmp.Compare(a.Private(), b.Private()) })
	why := cause{reason: reasonSessionMemory, shortFix: "raise the memory limit", confidence: report.Likely, because: u.Because,
		text: fmt.Sprintf("%s holds %s outside the shared pool, and each sort or hash may use %s", h.name(), memsize.Text(u.fill.anon), s.Name)}
	if !largest.HasParts || largest.Private() < 6*usual {
		why.remedies = u.raise(u.more(fmt.Sprintf("or keep the limit, and lower max_connections or %s.", s.Name)))
		return why, true
	}
	why.shortFix = "lower " + s.Name
	why.remedies = u.bySetting(memsize.Set(p, memsize.Sized(s, usual)).Remedy("Let large sorts use the disk.", 0), "If it is that small already")
	return why, true
}

// filled reports whether the container was killed, or its usage was measured.
func (u full) filled() bool { return u.killed || u.fill.total > 0 }
