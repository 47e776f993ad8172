package kernlog

import (
	"bytes"
	"strings"
)

// report is a Kill in the making.
type report struct {
	Kill
	timed      int  // how near Time is to the victim's end
	hasHeader  bool // "invoked oom-killer"
	hasBody    bool // a line of what stands between that and the verdict
	hasOOMKill bool // "oom-kill:…"
	anyVictim  bool // the next victim is this one's, whatever its PID
	settled    bool // a victim is known, or that there is none
	noKillable bool
	dropped    bool
	guessed    bool       // begun at the log's first line, which may be amid a report
	atStart    bool       // that was so
	traced     Constraint // what ran out by the call trace
	inKiller   bool       // the call trace has come to the OOM killer
	stray      *report    // a victim without a report, printed where this one's was due

	lastKill     Stamp // of the last victim
	lastKillLine int
	lastVerdict  Constraint

	byPID   map[int64]int  // index of each victim, by PID and TID
	bySizes map[Victim]int // the same by name and amounts
	tasks   *taskIndex     // of Tasks, once needed
}

// How near a line is to the victim's end.
const (
	timedStart = iota + 1
	timedChosen
	timedKilled
)

func (r *report) setTime(near int, number int, s Stamp) {
	if near > r.timed {
		r.timed, r.Line, r.Time = near, number, s
	}
}

// setConstraint sets what the beginning of a verdict says of the cause.
func (r *report) setConstraint(c Constraint) {
	switch {
	case c == ConstraintMemcg && r.Constraint == ConstraintUnknown:
		r.Constraint = ConstraintMemcg
	case c == ConstraintNone && r.Constraint != ConstraintMemcg:
		r.Global, r.OOMMemcg = true, ""
	}
}

// awaitsVictim says whether the line that must follow is missing.
func (r *report) awaitsVictim() bool { return r.hasOOMKill && !r.settled }

// header begins a report.
func (p *parser) header(number int, h *head, text []byte) {
	comm, _ := parseHeader(text)
	p.open = p.newReport()
	p.open.hasHeader = true
	p.open.InvokedBy = comm
	p.open.setTime(timedStart, number, p.stampOf(h))
	p.section, p.columns = sectionNone, nil
	p.lastEvent = nil
}

// statsTitle reads "PATH:" or, of old kernels, "PATH: cache:0KB …".
func (p *parser) statsTitle(number int, at Stamp, text []byte) {
	i := bytes.Index(text, []byte(": cache:"))
	if r := p.open; r != nil && !r.hasHeader && r.OOMMemcg != "" && r.TaskMemcg == "" && (i < 0 || !within(r.Time, at, groupGap)) {
		p.open = nil // the rest of that report was filtered out
	}
	r := p.current()
	r.setTime(timedStart, number, at)
	p.section = sectionStats
	if i >= 0 {
		r.Stats.addOldStats(text[i+1:])
		text = text[:i+1]
	}
	path, whole := bytes.CutSuffix(text, []byte(":"))
	if r.OOMMemcg == "" && (whole || len(wholePath(path)) == len(path)) {
		r.OOMMemcg = string(path)
	}
	// Old kernels list each group below the one whose limit was met, and a paste may begin amid them.
	for whole && r.Truncated && r.TaskMemcg == "" && !strings.HasPrefix(string(path)+"/", r.OOMMemcg+"/") && r.OOMMemcg != "" {
		r.OOMMemcg = r.OOMMemcg[:max(strings.LastIndexByte(r.OOMMemcg, '/'), 0)]
	}
}

// frame reads a line of a call trace, which tells what ran out where a paste ends before the verdict. Frames with a question
// mark are leftovers on the stack.
func (p *parser) frame(number int, h *head, text []byte) bool {
	name, _, ok := bytes.Cut(text, []byte("+0x"))
	if !ok || bytes.IndexByte(name, '?') >= 0 {
		return false
	}
	name, _, _ = bytes.Cut(name[bytes.LastIndexByte(name, ' ')+1:], []byte("."))
	if string(name) == "oom_kill_process" && (p.open != nil || len(p.reports) == 1 && p.reports[0].guessed) {
		if first := p.reports[0]; p.open == nil {
			p.current().InvokedBy, p.current().InvokedIn = first.InvokedBy, first.InvokedIn
		}
		p.current().inKiller = true
		p.open.setTime(timedStart, number, p.stampOf(h))
		return true
	}
	switch r := p.open; {
	case r == nil || !r.inKiller || r.traced != ConstraintUnknown:
		return false
	case bytes.HasPrefix(name, []byte("mem_cgroup_o")):
		r.traced = ConstraintMemcg
	case bytes.HasPrefix(name, []byte("__alloc_")):
		r.traced = ConstraintNone
	}
	return true
}

// invoker reads "eat cpuset=NAME mems_allowed=0".
func (p *parser) invoker(text []byte) bool {
	if p.open == nil || p.open.hasBody {
		return false
	}
	comm, rest, _ := bytes.Cut(text, []byte(" cpuset="))
	group, _, ok := bytes.Cut(rest, []byte(" mems_allowed="))
	if ok = ok && (string(comm) == p.open.InvokedBy || p.open.guessed && len(comm) <= maxComm); ok {
		p.open.InvokedBy, p.open.InvokedIn = string(comm), string(group)
	}
	return ok
}

// inferConstraint takes what ran out from the body of a report that lacks the lines which say it.
func (r *report) inferConstraint() {
	switch {
	case r.Global || r.Constraint != ConstraintUnknown:
	case r.HasLimit || r.OOMMemcg != "":
		r.Constraint = ConstraintMemcg
	default:
		r.setConstraint(r.traced)
	}
}

// usage reads "65540kB, limit 65536kB, failcnt 51".
func (p *parser) usage(text []byte) {
	if usage, limit, ok := parseUsage(text); ok {
		r := p.current()
		r.UsageKB, r.LimitKB, r.HasLimit = usage, limit, true
		p.section = sectionStats
	}
}

func (p *parser) swapUsage(text []byte) {
	if usage, limit, ok := parseUsage(text); ok && p.open != nil {
		r := p.current()
		r.SwapUsageKB, r.SwapLimitKB, r.HasSwap = usage, limit, true
	}
}

func (p *parser) kernelUsage(text []byte) {
	if usage, _, ok := parseUsage(text); ok && p.open != nil {
		p.current().KernelUsageKB = usage
	}
}

// oldLimit reads "PATH killed as a result of limit of PATH".
func (p *parser) oldLimit(number int, h *head, text []byte) {
	if task, limit, ok := bytes.Cut(text, []byte(" killed as a result of limit of ")); ok {
		r := p.current()
		r.TaskMemcg, r.OOMMemcg, r.Constraint = string(task), string(limit), ConstraintMemcg
		r.setTime(timedStart, number, p.stampOf(h))
	}
}

func (r *report) addStat(key []byte, value uint64) {
	if len(r.Stats) == maxStats {
		return
	}
	if r.Stats == nil {
		r.Stats = make(Stats, 0, 80)
	}
	r.Stats = append(r.Stats, Stat{Key: internKey(key), Value: value})
}

// pages reads "262014 pages RAM" and "14154 pages reserved", which stand in other
// dumps of the kernel's too: only those of a report that has begun count.
func (p *parser) pages(text []byte) bool {
	if p.open == nil || p.open.guessed || len(text) > 64 {
		return false
	}
	if digits, ok := bytes.CutSuffix(text, []byte(" pages RAM")); ok {
		n, ok := parseUint(digits)
		p.open.RAMPages, p.open.HasRAM = n, ok
		return true
	}
	if digits, ok := bytes.CutSuffix(text, []byte(" pages HighMem/MovableOnly")); ok {
		p.open.HighMemPages, _ = parseUint(digits)
		return true
	}
	if digits, ok := bytes.CutSuffix(text, []byte(" pages reserved")); ok {
		p.open.ReservedPages, _ = parseUint(digits)
		return true
	}
	return false
}

func (p *parser) totalSwap(text []byte) {
	if p.open != nil && !p.open.guessed {
		p.open.TotalSwapKB, _ = parseUint(bytes.TrimSuffix(text, []byte("kB")))
	}
}

// taskRow reads a row of the task table, or the names of its columns.
func (p *parser) taskRow(text []byte) bool {
	if columns, ok := parseTaskHeader(text); ok {
		p.current()
		p.section, p.columns = sectionTasks, columns
		return true
	}
	if p.open == nil || p.section != sectionTasks || p.columns == nil {
		return false
	}
	if task, ok := p.columns.parseRow(text); ok {
		p.addTask(task)
	}
	return true
}

func (p *parser) addTask(t Task) {
	if p.tasks == maxTasks {
		p.open.Truncated = true
		return
	}
	p.tasks++
	p.open.Tasks = append(p.open.Tasks, t)
}

// oomKill ends a report: the victim's end comes next.
func (p *parser) oomKill(number int, h *head, k oomKill) {
	// Either path may have lost its end.
	if r := p.open; r != nil && r.OOMMemcg != "" && (k.global || !strings.HasPrefix(r.OOMMemcg, k.oomMemcg) && !strings.HasPrefix(k.oomMemcg, r.OOMMemcg)) {
		p.open = nil // that is the beginning of another report
	}
	r := p.current()
	p.open, p.section = nil, sectionNone
	r.hasOOMKill = true
	r.Constraint, r.Nodemask, r.MemsAllowed, r.Global = k.constraint, k.nodemask, k.memsAllowed, k.global
	if k.constraint == ConstraintCpuset {
		r.InvokedIn = k.cpuset
	}
	if k.taskMemcg != "" {
		r.TaskMemcg = k.taskMemcg
	}
	if r.Global || k.oomMemcg != "" {
		r.OOMMemcg = k.oomMemcg
	}
	r.setTime(timedChosen, number, p.stampOf(h))
	p.lastEvent = r
	if !k.complete {
		r.Truncated, r.anyVictim = true, true
		return
	}
	r.Task, r.PID, r.UID, r.HasUID = k.task, k.pid, k.uid, true
	if !r.dropped {
		p.pending[k.pid] = r
	}
}

// nothingKillable ends a report without a victim.
func (p *parser) nothingKillable(number int, h *head) {
	r := p.takeOpen()
	r.settled, r.noKillable = true, true
	r.setTime(timedKilled, number, p.stampOf(h))
	p.lastEvent = r
}

// takeOpen returns the report that a verdict without an oom-kill line ends, a
// bare one if there is none.
func (p *parser) takeOpen() *report {
	r := p.open
	if r == nil || r.guessed {
		r = p.newReport()
		r.Bare = true
		r.Truncated = p.open != nil // a guess: the log may start amid this one
	}
	p.open, p.section = nil, sectionNone
	return r
}

// finish sorts the reports into kills and others, and finds the true times.
func (p *parser) finish() {
	if p.prior.timed() {
		p.log.Last = p.stampOf(&p.prior.head)
	}
	p.log.Sifted = p.log.Sifted || p.sifted()
	p.anchorUptime()
	p.anchorKills(p.reports)
	if !p.log.Sifted {
		p.anchorEnd(p.log.Last)
	}
	p.place(&p.log.First)
	p.place(&p.log.Last)
	for i := range p.log.Notes {
		p.place(&p.log.Notes[i].Time)
	}
	for i := range p.log.UserKills {
		p.place(&p.log.UserKills[i].Time)
	}
	for _, r := range p.reports {
		p.place(&r.Time)
	}
	for _, r := range p.reports {
		// Kernel 5.0 may name one process and kill a child of it.
		if s := r.stray; s != nil && r.awaitsVictim() && !s.dropped && len(s.Victims) > 0 {
			s.dropped, r.settled = true, true
			r.Victims, r.GroupKill = s.Victims, s.GroupKill
			r.setTime(timedKilled, s.Line, s.Time)
		}
	}
	for _, r := range p.reports {
		r.inferConstraint()
		// A paste may hold the middle of a report alone. At the time of another such a piece is more likely of that one.
		middle := (len(p.log.Kills) == 0 || !within(p.log.Kills[len(p.log.Kills)-1].Time, r.Time, groupGap)) && (r.inKiller || r.OOMMemcg != "")
		switch {
		case r.dropped, r.guessed, !r.settled && !r.hasHeader && !r.hasOOMKill && !middle:
		case r.noKillable:
			p.log.NoKillable = append(p.log.NoKillable, r.Kill)
		default:
			r.Truncated = r.Truncated || !r.settled
			p.log.Kills = append(p.log.Kills, r.Kill)
		}
	}
	if len(p.log.Kills)+len(p.log.NoKillable) == 0 {
		p.log.Missed += p.quoted
	}
	p.dropOtherNodes()
	p.calibrate()
}

// reportsInRow is how many reports the kernel prints in 5 s before it leaves out
// all but the "Killed process" lines.
const reportsInRow = 10

// sifted says whether lines were taken out by what they hold, so that reports are
// without all that stands between their first line and the verdict, or without the
// first. The kernel leaves out only whole ones, after many.
func (p *parser) sifted() bool {
	whole := 0
	for _, r := range p.reports {
		switch {
		case r.dropped || r.guessed || r.atStart:
		case r.hasHeader && r.hasBody:
			whole++
		case r.hasHeader && (r.hasOOMKill || r.settled), r.hasOOMKill, whole < reportsInRow:
			return true
		}
	}
	return false
}

// internKey returns the key as a string, without a copy if it is a usual one:
// a log holds each of them many times.
func internKey(key []byte) string {
	if known, ok := usualKeys[string(key)]; ok {
		return known
	}
	return string(key)
}

var usualKeys = func() map[string]string {
	keys := map[string]string{}
	for key := range strings.FieldsSeq(`
		anon file kernel kernel_stack pagetables sec_pagetables percpu sock vmalloc shmem zswap zswapped
		file_mapped file_dirty file_writeback swapcached anon_thp file_thp shmem_thp
		inactive_anon active_anon inactive_file active_file unevictable slab_reclaimable slab_unreclaimable slab
		workingset_refault_anon workingset_refault_file workingset_activate_anon workingset_activate_file
		workingset_restore_anon workingset_restore_file workingset_nodereclaim
		pgdemote_kswapd pgdemote_direct pgdemote_khugepaged pgpromote_success pgscan pgsteal
		pgscan_kswapd pgscan_direct pgscan_khugepaged pgsteal_kswapd pgsteal_direct pgsteal_khugepaged
		pgfault pgmajfault pgrefill pgactivate pgdeactivate pglazyfree pglazyfreed swpin_zero swpout_zero
		zswpin zswpout zswpwb thp_fault_alloc thp_collapse_alloc thp_swpout thp_swpout_fallback
		numa_pages_migrated numa_pte_updates numa_hint_faults`) {
		keys[key] = key
	}
	return keys
}()
