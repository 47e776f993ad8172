package kernlog

import (
	"bytes"
	"cmp"
	"slices"
)

// orderSampleBytes is how much of a log is sampled to detect its order: a few reports.
const orderSampleBytes = 16 << 10

// newestFirst reports whether a log begins with its newest line, as journalctl -r and log stores print it. It counts the steps back and
// forward in time between adjacent lines. For equal timestamps it uses the known order of the lines of an OOM report. It needs two steps
// back, because one may be a reboot or a new year, and over four times as many steps back as forward.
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
		isEarlier := !within(at, previous, 0)
		isLater := !within(previous, at, 0)
		switch {
		case h.delta != nil: // the line is timed relative to the one before it
			return false
		case isEarlier:
			back++
		case isLater, isNextInReport(previousKind, k):
			forward++
		case isNextInReport(k, previousKind), previousKind == kindChosen && k == kindTaskRow:
			back += 2 // neither a reboot nor a new year reverses the lines of a report
		}
		previous = at
		previousKind = k
	}
	return back >= 2 && back > 4*forward
}

// isNextInReport reports whether two kinds of lines are a pair that an OOM report prints in this order.
func isNextInReport(first, second kind) bool {
	return (first == kindUsage && second == kindSwapUsage) || (first == kindInvoked && second == kindTrace)
}

func headOf(line []byte) (head, []byte) {
	text, _ := unquote(line)
	return splitHead(text)
}

// maxReversed bounds what is held of such a log to read it from its end. What is older counts as cut off.
const maxReversed = 16 << 20

// parseReversed parses a newest-first log from its end. Continuation lines stay after their record's first line.
func (p *parser) parseReversed(in *lines) {
	buffered := p.bufferLines(in)
	staysWithPrevious := linesInForwardOrder(buffered)
	end := len(buffered)
	for i := range slices.Backward(buffered) {
		if i > 0 && staysWithPrevious[i] {
			continue
		}
		for _, line := range buffered[i:end] {
			p.parseLine(line.number, line.text)
		}
		end = i
	}
}

// bufferedLine is a copy of a log line, with its line number.
type bufferedLine struct {
	number int
	text   []byte
}

// bufferLines reads the whole log, and returns the lines that fit into maxReversed bytes. It marks the log as sifted if there are more.
func (p *parser) bufferLines(in *lines) []bufferedLine {
	const perLine = 32 // bytes of overhead for each buffered line
	var buffered []bufferedLine
	size := 0
	for line, ok := in.next(); ok; line, ok = in.next() {
		size += len(line) + perLine
		if size > maxReversed {
			p.log.Sifted = true
			continue
		}
		buffered = append(buffered, bufferedLine{in.number, bytes.Clone(line)})
	}
	return buffered
}

// linesInForwardOrder reports for each line of a newest-first log whether it was logged after the line above it. That is true for
// continuation lines. It is also true for lines with the same time if these are mostly in the order of an OOM report, because a log store
// that sorts by whole seconds keeps the lines within one second in forward order.
func linesInForwardOrder(buffered []bufferedLine) []bool {
	isForward := make([]bool, len(buffered))
	var sameTimeLines []int
	var previous Stamp
	var previousKind kind
	forwardVotes := 0
	for i, line := range buffered {
		h, text := headOf(line.text)
		if !h.known {
			isForward[i] = true
			continue
		}
		at := h.stamp()
		k, _ := kindOf(text)
		if k == kindOther || k > kindGlobalVictim {
			k = previousKind // only the lines of a report up to its victim vote
		}
		if within(at, previous, 0) {
			sameTimeLines = append(sameTimeLines, i)
			if previousKind != kindOther {
				forwardVotes += cmp.Compare(k, previousKind) // kinds are numbered roughly in the order of an OOM report
			}
		}
		previous = at
		previousKind = k
	}
	for _, i := range sameTimeLines {
		isForward[i] = forwardVotes > 0
	}
	return isForward
}
