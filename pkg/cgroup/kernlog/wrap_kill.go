package kernlog

import (
	"bytes"
	"slices"
)

// A few lines are not enough to detect the wrap width. Lines that name a victim are joined anyway, because their format is known.

// unwrapKill joins a wrapped line about an OOM victim with the following lines that complete it. It returns the line unchanged if they do
// not.
func (l *lines) unwrapKill(line []byte) []byte {
	const maxPieces = 16 // lines that a record is wrapped into
	if !mentionsVictim(line) {
		return line
	}
	l.buffer = append(l.buffer[:0], line...) // copied, because Peek may overwrite the reader's buffer
	line = l.buffer
	joined := bytes.Clone(bytes.TrimRight(line, "\r\n"))
	indent := joined[:len(joined)-len(bytes.TrimLeft(joined, " \t>"))]
	complete := []byte(nil)
	linesUsed := 0
	bytesUsed := 0
	next, _ := l.in.Peek(maxMessage)
	for n, at := 1, 0; n <= maxPieces && at < len(next); n++ {
		end := bytes.IndexByte(next[at:], '\n') + 1
		if end == 0 {
			end = len(next) - at
		}
		more := bytes.TrimPrefix(bytes.TrimRight(next[at:at+end], "\r\n "), indent)
		at += end
		if len(more) == 0 || startsRecord(more) {
			break
		}
		if wrappedAtSpace(joined, more) {
			joined = append(joined, ' ')
		}
		joined = append(joined, more...)
		if isCompleteKillLine(joined) {
			complete = slices.Clone(joined)
			linesUsed = n
			bytesUsed = at
		}
	}
	if linesUsed == 0 {
		return line
	}
	l.number += linesUsed
	_, _ = l.in.Discard(bytesUsed)
	l.buffer = append(l.buffer[:0], complete...)
	return l.buffer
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

// isCompleteKillLine reports whether a line about a kill is complete.
func isCompleteKillLine(line []byte) bool {
	if _, record, ok := bytes.Cut(line, []byte("oom-kill:constraint=")); ok {
		uid := bytes.LastIndex(record, []byte(",uid="))
		return uid > 0 && isNumber(record[uid+len(",uid="):])
	}
	start := bytes.Index(line, []byte("total-vm:"))
	if start < 0 {
		return bytes.HasSuffix(line, []byte(" or sacrifice child"))
	}
	fields := bytes.Fields(line[start:])
	last := -1
	for _, field := range fields {
		position := slices.IndexFunc(victimFields[:], func(name string) bool { return bytes.HasPrefix(field, []byte(name)) })
		if position <= last {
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
