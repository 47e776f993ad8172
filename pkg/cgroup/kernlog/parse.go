package kernlog

import (
	"bytes"
	"io"
	"slices"
	"time"
)

// maxMessage bounds what is read of one message. The kernel's own are below
// 2 KiB.
const maxMessage = 4096

// What is kept of a log is bounded: a log may be a forgery made of nothing but
// the shortest lines.
const (
	maxReports = 50000
	maxVictims = 1 << 18
	maxTasks   = 1 << 19
)

// groupGap is the longest pause between the kills of one group, printed one
// after another by the same CPU.
const groupGap = 2 * time.Second

// Parse reads a kernel log. What it does not understand is counted; whatever the
// input, there is a result, and an error only where r has one.
func Parse(r io.Reader, clock Clock) (Log, error) {
	p := parser{placer: placer{clock: clock}, pending: map[int64]*report{}, owner: map[int64]*report{}}
	p.begin()
	in := newLines(r)
	if start, _ := in.in.Peek(orderSampleBytes); newestFirst(start) {
		p.parseReversed(in)
	}
	for {
		line, ok := in.next()
		if !ok {
			break
		}
		if !p.entry.read(in, in.withoutMargin(line)) {
			p.parseLine(in.number, line)
			continue
		}
		if p.entry.done {
			h, text := p.entry.record()
			p.record(p.entry.line, h, text)
			p.prior.store(h, 0)
			p.entry = p.entry.next()
		}
	}
	if h, text := p.entry.record(); len(text) > 0 { // the log breaks off in it
		p.record(p.entry.line, h, text)
	}
	p.log.Lines, p.log.Cut = in.number, in.unterminated
	p.finish()
	return p.log, in.err
}

// parser keeps the reports that are being read. The kernel prints them one at
// a time, but other messages come in between, and the beginning of the log may
// fall into one.
type parser struct {
	placer
	log     Log
	reports []*report

	open    *report // being printed: its oom-kill line has not come yet
	section section
	columns taskColumns

	pending map[int64]*report // oom-kill line read, victim's end awaited, by PID
	owner   map[int64]*report // of each victim

	last       *report // to which the last "Killed process" belongs
	lastJoined bool    // it joined as a member of the group killed
	lastEvent  *report // whose oom-kill line or victim was the last of all

	victims, tasks int // kept so far
	messages       int // read so far

	entry entry
	prior prior
	// minute is what dmesg -H printed last and the time since, which it counts from
	// line to line.
	minute      Stamp
	started     bool   // First is known
	oomUnit     string // systemd's unit of which the kernel killed a process, until systemd ends it
	zoneHasRoom *Stamp // when a dump of memory last had a large zone that was not used up
	quoted      int    // lines of others that speak of kills
}

type section int

const (
	sectionNone  section = iota
	sectionStats         // lines of memory.stat
	sectionTasks         // rows of the task table
)

func (p *parser) newReport() *report {
	r := &report{}
	if len(p.reports) == maxReports {
		p.log.Skipped++
		r.dropped = true
		return r
	}
	p.reports = append(p.reports, r)
	return r
}

// begin assumes that the log starts amid a report: the next lines tell.
func (p *parser) begin() {
	p.open = p.newReport()
	p.open.guessed, p.open.atStart, p.open.Truncated = true, true, true
	p.section = sectionStats
}

// current is the report being printed; a line of one whose beginning is lost
// begins it.
func (p *parser) current() *report {
	if p.open == nil {
		p.open = p.newReport()
		p.open.Truncated = true
	}
	p.open.guessed = false
	return p.open
}

// record reads one record of the log, whose message may be of several lines.
func (p *parser) record(number int, h head, text []byte) {
	p.time(&h)
	if p.log.Host == "" && !h.foreign && isHostName(h.host) { // "Hardware name: …" looks like a host and another writer
		p.log.Host = string(h.host)
	}
	if k, ok := parseUserKill(&h, text); ok {
		p.addUserKill(number, &h, k)
		return
	}
	p.parseUnitOOM(number, &h, text)
	if h.foreign {
		p.others(&h, text)
		return
	}
	if p.log.Release == "" {
		p.log.Release = releaseOf(text)
	}
	if h.kmsg {
		text = unescape(text[:min(len(text), 4*maxMessage)])
	}
	p.learnTime(&h, text)
	first, _, several := bytes.Cut(text, []byte("\n"))
	if _, _, isStat := parseStat(first); several && !isStat {
		k, _ := kindOf(first)
		several = k == kindStats
	}
	if !several {
		p.message(number, &h, text)
		return
	}
	for line := range bytes.SplitSeq(text, []byte("\n")) {
		p.message(number, &h, line)
	}
}

// time keeps account of the log's clock.
func (p *parser) time(h *head) {
	switch {
	case h.layout == layoutMinute:
		p.minute = h.stamp()
	case h.delta != nil:
		since, _ := parseSeconds(h.delta[1:])
		if h.delta[0] == '-' { // written by two CPUs at once
			since = -since
		}
		p.minute.Local = p.minute.Local.Add(since)
	case !h.timed():
		return
	}
	if !p.started {
		p.log.First, p.started = p.stampOf(h), true
	}
}

// stampOf is when a record was written, by the clocks that it shows.
func (p *parser) stampOf(h *head) Stamp {
	if h.delta != nil {
		return p.minute
	}
	return h.stamp()
}

// others counts what is not the kernel's and speaks of kills all the same.
func (p *parser) others(h *head, text []byte) {
	switch {
	case !mentionsKill(text):
	case h.writer == nil:
		p.log.Missed++
	default:
		p.quoted++
	}
}

// message takes up one message of the kernel's.
func (p *parser) message(number int, h *head, text []byte) {
	if len(text) == 0 {
		return
	}
	p.messages++
	text = text[:min(len(text), maxMessage)]
	kind, rest := kindOf(text)
	if kind >= kindStats && kind <= kindGlobalVictim && kind != kindTaskRow {
		p.closeStale(h, kind)
	}
	if p.open != nil && kind >= firstOfBody && kind <= lastOfBody {
		p.open.hasBody = true
	}
	switch kind {
	case kindInvoked:
		p.header(number, h, rest)
	case kindStats:
		p.statsTitle(number, p.stampOf(h), rest)
	case kindUsage:
		p.usage(rest)
	case kindSwapUsage:
		p.swapUsage(rest)
	case kindKernelUsage:
		p.kernelUsage(rest)
	case kindTotalSwap:
		p.totalSwap(rest)
	case kindTasks:
		p.current()
		p.section, p.columns = sectionTasks, nil
	case kindTaskRow:
		if !p.taskRow(text) && !p.frame(number, h, text) {
			p.inReport(text)
		}
	case kindChosen:
		p.oomKill(number, h, parseOOMKill(rest))
	case kindVictim:
		p.verdict(number, h, rest, ConstraintUnknown)
	case kindMemcgVictim:
		p.verdict(number, h, rest, ConstraintMemcg)
	case kindGlobalVictim:
		p.verdict(number, h, rest, ConstraintNone)
	case kindNoKillable:
		p.nothingKillable(number, h)
	case kindGroup:
		p.group(number, h, rest)
	case kindOldLimit:
		p.oldLimit(number, h, rest)
	case kindReaped, kindUnreaped:
		p.reaped(number, h, rest, kind == kindReaped)
	case kindPanic, kindMemoryFailure, kindPeriodScaled, kindForkRejected, kindCPUHot, kindCPUStuck, kindRealTime, kindSlabRefused:
		p.note(kind, number, h, text)
	default:
		if !p.frame(number, h, text) && !p.parseMemInfo(number, h, text) {
			p.inReport(text)
		}
	}
}

// reportTakes is longer than a report takes up to its task table. That can take longer on a serial console.
const reportTakes = time.Minute

// closeStale ends a report that was cut off, so that the lines of a later one do not join it.
func (p *parser) closeStale(h *head, next kind) {
	const perRow = 20 * time.Millisecond
	r := p.open
	if r == nil || next == kindChosen && r.OOMMemcg != "" { // the cgroups tell better
		return
	}
	if next == kindGlobalVictim && r.HasLimit || !within(r.Time, p.stampOf(h), reportTakes+time.Duration(len(r.Tasks))*perRow) {
		p.open, p.section = nil, sectionNone
	}
}

// inReport reads what belongs to a report by its place alone.
func (p *parser) inReport(text []byte) {
	if p.pages(text) || p.invoker(text) {
		return
	}
	if mentionsKill(text) {
		p.log.Missed++
		return
	}
	if p.open == nil || p.section != sectionStats {
		return
	}
	if key, value, ok := parseStat(text); ok {
		p.open.addStat(key, value)
		return
	}
	// The log does not start amid a report after all. Its first line may be
	// the end of one.
	if p.open.guessed && p.messages > 1 {
		p.open.dropped = true
		p.open = nil
	}
}

// noteKinds are the notes that messages make, with what the message must hold
// besides its beginning.
var noteKinds = map[kind]struct {
	kind NoteKind
	has  string
}{
	kindPanic:         {PanicOnOOM, "panic_on_oom is enabled"},
	kindMemoryFailure: {MemoryFailure, ""},
	kindPeriodScaled:  {PeriodScaled, "period too short, scaling up"},
	kindForkRejected:  {ForkRejected, ""},
	kindCPUHot:        {CPUHot, "cpu clock"},
	kindCPUStuck:      {CPUStuck, "hard LOCKUP"},
	kindRealTime:      {RealTime, ""},
	kindSlabRefused:   {SlabRefused, ""},
}

func (p *parser) note(k kind, number int, h *head, text []byte) {
	note := noteKinds[k]
	if !bytes.Contains(text, []byte(note.has)) && !(k == kindCPUStuck && bytes.Contains(text, []byte("soft lockup"))) {
		return
	}
	p.addNote(note.kind, number, h, text)
}

func (p *parser) addNote(kind NoteKind, number int, h *head, text []byte) {
	next := Note{Kind: kind, Time: p.stampOf(h), Line: number, Text: string(text[:min(len(text), maxNote)]), Times: 1}
	if next.Kind >= CPUHot {
		// The kernel repeats these for as long as it goes on: the last one tells all.
		if i := slices.IndexFunc(p.log.Notes, func(n Note) bool { return n.Kind == next.Kind }); i >= 0 {
			next.Times += p.log.Notes[i].Times
			p.log.Notes[i] = next
			return
		}
	}
	if len(p.log.Notes) < MaxNotes {
		p.log.Notes = append(p.log.Notes, next)
	}
}
