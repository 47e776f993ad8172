package kernlog

import (
	"bytes"
	"slices"
)

// A few lines are not enough to detect the wrap width. Lines that name a victim are joined anyway, because their format is known.

// unwrapKill joins a wrapped line about an OOM victim with the following lines that complete it. It returns the line unchanged if they do
// not.
func (l *lines) unwrapKill(line []byte) []byte {
	if !mentionsVictim(line) {
		return line
	}
	l.buffer = append(l.buffer[:0], line...) // copied, because Peek may overwrite the reader's buffer
	following, _ := l.in.Peek(maxMessage)
	complete, linesUsed, bytesUsed := longestCompleteKillLine(l.buffer, following)
	if linesUsed == 0 {
		return l.buffer
	}
	l.number += linesUsed
	_, _ = l.in.Discard(bytesUsed)
	l.buffer = append(l.buffer[:0], complete...)
	return l.buffer
}

// longestCompleteKillLine appends the following lines to first, one at a time, until a new record starts. It returns the longest result
// that is a complete kill message, and how many lines and bytes of following it contains. linesUsed is 0 if no result is complete.
func longestCompleteKillLine(first, following []byte) (complete []byte, linesUsed, bytesUsed int) {
	const maxPieces = 16 // lines that a record is wrapped into
	joined := bytes.Clone(bytes.TrimRight(first, "\r\n"))
	indent := leadingMargin(joined)
	linesRead := 0
	bytesRead := 0
	for line := range bytes.Lines(following) {
		linesRead++
		bytesRead += len(line)
		more := bytes.TrimPrefix(bytes.TrimRight(line, "\r\n "), indent)
		if linesRead > maxPieces || len(more) == 0 || startsRecord(more) {
			break
		}
		if wrappedAtSpace(joined, more) {
			joined = append(joined, ' ')
		}
		joined = append(joined, more...)
		if isCompleteKillLine(joined) {
			complete = slices.Clone(joined)
			linesUsed = linesRead
			bytesUsed = bytesRead
		}
	}
	return complete, linesUsed, bytesUsed
}

// startsRecord reports whether a line begins a new message.
func startsRecord(line []byte) bool {
	k, _ := kindOf(line)
	return k != kindOther || mentionsVictim(line) || hasHead(line)
}

// mentionsVictim reports whether a line starts a message that names the OOM victim.
func mentionsVictim(line []byte) bool {
	for _, phrase := range [...]string{"ut of memory: ", "Killed process ", "oom-kill:constraint="} {
		if bytes.Contains(line, []byte(phrase)) {
			return true
		}
	}
	return false
}

// victimFields are the fields of "Killed process", in the kernel's order.
var victimFields = [...]string{"total-vm:", "anon-rss:", "file-rss:", "shmem-rss:", "UID:", "pgtables:", "oom_score_adj:"}

// wrappedAtSpace reports whether a kill message was wrapped between two words, so that a space belongs between line and next.
func wrappedAtSpace(line, next []byte) bool {
	line = bytes.TrimRight(line, " ")
	if bytes.HasSuffix(line, []byte(" process")) || bytes.HasSuffix(line, []byte(" memory:")) {
		return true
	}
	if next[0] == '(' && !bytes.HasSuffix(line, []byte(",")) { // the process name after the PID
		return true
	}
	begins := func(word string) bool { return bytes.HasPrefix(next, []byte(word)) }
	return slices.ContainsFunc(victimFields[:], begins) || slices.ContainsFunc([]string{"process ", "score ", "or sacrifice", "sacrifice ", "child"}, begins)
}

// isCompleteKillLine reports whether a line about a kill ends as the kernel ends it: with a UID, with "or sacrifice child", or with the
// victim's memory usage.
func isCompleteKillLine(line []byte) bool {
	if _, record, ok := bytes.Cut(line, []byte("oom-kill:constraint=")); ok {
		uid := bytes.LastIndex(record, []byte(",uid="))
		return uid > 0 && isNumber(record[uid+len(",uid="):])
	}
	start := bytes.Index(line, []byte("total-vm:"))
	if start < 0 {
		return bytes.HasSuffix(line, []byte(" or sacrifice child"))
	}
	return areCompleteVictimFields(bytes.Fields(line[start:]))
}

// areCompleteVictimFields reports whether the words are fields of a "Killed process" message, such as "anon-rss:512kB,". They must be in
// the kernel's order, have numeric values, and reach at least to file-rss.
func areCompleteVictimFields(fields [][]byte) bool {
	last := -1
	for _, field := range fields {
		position := slices.IndexFunc(victimFields[:], func(name string) bool { return bytes.HasPrefix(field, []byte(name)) })
		if position <= last { // unknown or out of order
			return false
		}
		value := bytes.TrimSuffix(bytes.TrimSuffix(field[len(victimFields[position]):], []byte(",")), []byte("kB"))
		if !isNumber(bytes.TrimPrefix(value, []byte("-"))) {
			return false
		}
		last = position
	}
	return last >= 2 // at least up to file-rss
}
