package kernlog

import (
	"bytes"
	"slices"
)

// A few lines do not show the width at which they were wrapped. Those that name a victim
// are joined all the same, for it is known how they go on.

// unwrapKill joins a line about a kill with those that complete it.
func (l *lines) unwrapKill(line []byte) []byte {
	const maxLines = 16 // lines that a record is wrapped into
	if !aboutVictim(line) {
		return line
	}
	l.long = append(l.long[:0], line...) // what comes next may take its place in the buffer
	line = l.long
	joined := bytes.Clone(bytes.TrimRight(line, "\r\n"))
	indent := joined[:len(joined)-len(bytes.TrimLeft(joined, " \t>"))]
	whole, taken, used := []byte(nil), 0, 0
	next, _ := l.in.Peek(maxMessage)
	for n, at := 1, 0; n <= maxLines && at < len(next); n++ {
		end := bytes.IndexByte(next[at:], '\n') + 1
		if end == 0 {
			end = len(next) - at
		}
		more := bytes.TrimPrefix(bytes.TrimRight(next[at:at+end], "\r\n "), indent)
		at += end
		if len(more) == 0 || beginsRecord(more) {
			break
		}
		if beginsWord(joined, more) {
			joined = append(joined, ' ')
		}
		joined = append(joined, more...)
		if namesVictim(joined) {
			whole, taken, used = slices.Clone(joined), n, at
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

// aboutVictim says whether a line begins to name whom the kernel kills.
func aboutVictim(line []byte) bool {
	for _, phrase := range [...]string{"ut of memory: ", "Killed process ", "oom-kill:constraint="} {
		if bytes.Contains(line, []byte(phrase)) {
			return true
		}
	}
	return false
}

func beginsRecord(line []byte) bool {
	k, _ := kindOf(line)
	return k != kindOther || aboutVictim(line) || hasHead(line)
}

// victimFields are what the kernel says of a victim, in its order.
var victimFields = [...]string{"total-vm:", "anon-rss:", "file-rss:", "shmem-rss:", "UID:", "pgtables:", "oom_score_adj:"}

// beginsWord says whether a line was wrapped at a blank.
func beginsWord(line, next []byte) bool {
	line = bytes.TrimRight(line, " ")
	beginsTaskName := next[0] == '(' && !bytes.HasSuffix(line, []byte(","))
	if bytes.HasSuffix(line, []byte(" process")) || bytes.HasSuffix(line, []byte(" memory:")) || beginsTaskName {
		return true
	}
	begins := func(word string) bool { return bytes.HasPrefix(next, []byte(word)) }
	return slices.ContainsFunc(victimFields[:], begins) || slices.ContainsFunc([]string{"process ", "score ", "or sacrifice", "sacrifice ", "child"}, begins)
}

// namesVictim says whether a line about a kill is there to its end.
func namesVictim(line []byte) bool {
	if _, record, ok := bytes.Cut(line, []byte("oom-kill:constraint=")); ok {
		uid := bytes.LastIndex(record, []byte(",uid="))
		return uid > 0 && isNumber(record[uid+len(",uid="):])
	}
	start := bytes.Index(line, []byte("total-vm:"))
	if start < 0 {
		return bytes.HasSuffix(line, []byte(" or sacrifice child"))
	}
	fields, last := bytes.Fields(line[start:]), -1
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
	return last >= 2
}
