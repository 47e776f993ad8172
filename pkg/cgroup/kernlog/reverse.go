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
	var before Stamp
	var beforeKind kind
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
		case !within(at, before, 0):
			back++
		case !within(before, at, 0), beforeKind == kindUsage && k == kindSwapUsage, beforeKind == kindInvoked && k == kindTrace:
			forward++
		case beforeKind == kindSwapUsage && k == kindUsage, beforeKind == kindTrace && k == kindInvoked, beforeKind == kindChosen && k == kindTaskRow:
			back += 2
		}
		before = at
		beforeKind = k
	}
	return back >= 2 && back > 4*forward
}

func headOf(line []byte) (head, []byte) {
	text, _ := unquote(line)
	return splitHead(text)
}

// maxReversed bounds what is held of such a log to read it from its end. What is older counts as cut off.
const maxReversed = 16 << 20

// backwards parses all lines, the last record first. Continuation lines stay after their record's first line.
func (p *parser) backwards(in *lines) {
	const perLine = 32 // bytes of overhead for each buffered line
	type numbered struct {
		number int
		text   []byte
	}
	var held []numbered
	size := 0
	for line, ok := in.next(); ok; line, ok = in.next() {
		size += len(line) + perLine
		if size > maxReversed {
			p.log.Sifted = true
			continue
		}
		held = append(held, numbered{in.number, bytes.Clone(line)})
	}
	// A log store that sorts by whole seconds keeps the lines within one second in forward order.
	continues := make([]bool, len(held))
	sameTime := make([]bool, len(held))
	var before Stamp
	var beforeKind kind
	forward := 0
	for i, numbered := range held {
		h, text := headOf(numbered.text)
		continues[i] = !h.known
		if continues[i] {
			continue
		}
		at := h.stamp()
		k, _ := kindOf(text)
		sameTime[i] = within(at, before, 0)
		if k == kindOther || k > kindGlobalVictim {
			k = beforeKind
		}
		if sameTime[i] && beforeKind != kindOther {
			forward += cmp.Compare(k, beforeKind) // kinds are numbered roughly in the order of an OOM report
		}
		before = at
		beforeKind = k
	}
	end := len(held)
	for i := range slices.Backward(held) {
		staysWithPrevious := continues[i] || (sameTime[i] && forward > 0)
		if i > 0 && staysWithPrevious {
			continue
		}
		for _, numbered := range held[i:end] {
			p.line(numbered.number, numbered.text)
		}
		end = i
	}
}
