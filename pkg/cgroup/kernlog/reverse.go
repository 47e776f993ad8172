package kernlog

import (
	"bytes"
	"cmp"
	"slices"
)

// orderSampleBytes is how much of a log is sampled to detect its order: a few reports.
const orderSampleBytes = 16 << 10

// newestFirst reports whether a log begins with its newest line, as journalctl -r and log stores print it. It compares timestamps, and
// within one second the order of a report's lines. It needs two steps back, because one may be a reboot or a new year.
func newestFirst(start []byte) bool {
	var previous Stamp
	var previousKind kind
	back := 0
	forward := 0
	for line := range bytes.Lines(start) {
		h, text := headOf(bytes.TrimRight(line, "\r\n"))
		if !h.timed() {
			continue
		}
		at := h.stamp()
		k, _ := kindOf(text)
		switch {
		case h.delta != nil:
			return false
		case !within(at, previous, 0):
			back++
		case !within(previous, at, 0), previousKind == kindUsage && k == kindSwapUsage, previousKind == kindInvoked && k == kindTrace:
			forward++
		case previousKind == kindSwapUsage && k == kindUsage, previousKind == kindTrace && k == kindInvoked, previousKind == kindChosen && k == kindTaskRow:
			back += 2
		}
		previous = at
		previousKind = k
	}
	return back >= 2 && back > 4*forward
}

func headOf(line []byte) (head, []byte) {
	text, _ := unquote(line)
	return splitHead(text)
}

// maxReversed bounds what is held of such a log to read it from its end. What is older counts as cut off.
const maxReversed = 16 << 20

// parseReversed parses a newest-first log from its end. Continuation lines stay after their record's first line.
func (p *parser) parseReversed(in *lines) {
	const perLine = 32 // bytes of overhead for each buffered line
	type numbered struct {
		number int
		text   []byte
	}
	var buffered []numbered
	size := 0
	for line, ok := in.next(); ok; line, ok = in.next() {
		size += len(line) + perLine
		if size > maxReversed {
			p.log.Sifted = true
			continue
		}
		buffered = append(buffered, numbered{in.number, bytes.Clone(line)})
	}
	// A log store that sorts by whole seconds keeps the lines within one second in forward order.
	continues := make([]bool, len(buffered))
	sameTime := make([]bool, len(buffered))
	var previous Stamp
	var previousKind kind
	forward := 0
	for i, numbered := range buffered {
		h, text := headOf(numbered.text)
		continues[i] = !h.known
		if continues[i] {
			continue
		}
		at := h.stamp()
		k, _ := kindOf(text)
		sameTime[i] = within(at, previous, 0)
		if k == kindOther || k > kindGlobalVictim {
			k = previousKind
		}
		if sameTime[i] && previousKind != kindOther {
			forward += cmp.Compare(k, previousKind) // kinds are numbered roughly in the order of an OOM report
		}
		previous = at
		previousKind = k
	}
	end := len(buffered)
	for i := range slices.Backward(buffered) {
		staysWithPrevious := continues[i] || (sameTime[i] && forward > 0)
		if i > 0 && staysWithPrevious {
			continue
		}
		for _, numbered := range buffered[i:end] {
			p.parseLine(numbered.number, numbered.text)
		}
		end = i
	}
}
