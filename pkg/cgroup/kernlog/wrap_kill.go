package kernlog

import (
	"bytes"
	"slices"
)

// A few lines are not enough to detect the wrap width. Lines that name a victim are joined anyway, because their format is known.

// unwrapKill joins a line about a kill with those that complete it.
func (l *lines) unwrapKill(line []byte) []byte {
	const maxPieces = 16 // lines that a record is wrapped into
	if !aboutVictim(line) {
		return line
	}
	l.long = append(l.long[:0], line...) // copied, because Peek may overwrite the reader's buffer
	line = l.long
	joined := bytes.Clone(bytes.TrimRight(line, "\r\n"))
	indent := joined[:len(joined)-len(bytes.TrimLeft(joined, " \t>"))]
	whole := []byte(nil)
	taken := 0
	used := 0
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
		if beginsWord(joined, more) {
			joined = append(joined, ' ')
		}
		joined = append(joined, more...)
		if isCompleteKillLine(joined) {
			whole = slices.Clone(joined)
			taken = n
			used = at
		}
	}
	if taken == 0 {
		return line
	}
	l.number += taken
	_, _ = l.in.Discard(used)
	l.long = append(l.long[:0], whole...)
	return l.long
}

// startsRecord reports whether a line begins a new message.
func startsRecord(line []byte) bool {
	k, _ := kindOf(line)
	return k != kindOther || aboutVictim(line) || hasHead(line)
}

// aboutVictim reports whether a line starts a message that names the OOM victim.
func aboutVictim(line []byte) bool {
	for _, phrase := range [...]string{"ut of memory: ", "Killed process ", "oom-kill:constraint="} {
		if bytes.Contains(line, []byte(phrase)) {
			return true
		}
	}
	return false
}

// victimFields are the fields of "Killed process", in the kernel's order.
var victimFields = [...]string{"total-vm:", "anon-rss:", "file-rss:", "shmem-rss:", "UID:", "pgtables:", "oom_score_adj:"}

// beginsWord reports whether a line was wrapped at a space.
func beginsWord(line, next []byte) bool {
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
		place := slices.IndexFunc(victimFields[:], func(name string) bool { return bytes.HasPrefix(field, []byte(name)) })
		if place <= last {
			return false
		}
		value := bytes.TrimSuffix(bytes.TrimSuffix(field[len(victimFields[place]):], []byte(",")), []byte("kB"))
		if !isNumber(bytes.TrimPrefix(value, []byte("-"))) {
			return false
		}
		last = place
	}
	return last >= 2 // at least up to file-rss
}
