package kernlog

import (
	"bytes"
	"strings"
)

// head is what stands before the message of a record: when it was written and by
// whom. The slices are parts of the line.
type head struct {
	uptime []byte // "68.908424", seconds since boot
	usec   []byte // "68908424", microseconds since boot
	wall   []byte // a date in the form of layout
	layout layout
	zone   []byte // behind the date: "UTC", "+09", "KST"
	delta  []byte // "+0.000123", seconds since the line before, of dmesg -H

	// known: there was a head at all.
	known bool
	host  []byte
	// foreign: the message is not the kernel's, whatever it says, but that of
	// writer, if the log names one.
	foreign bool
	writer  []byte
	// kmsg: a record of /dev/kmsg, with escapes; lines that begin with a space
	// are its dictionary.
	kmsg bool
}

// timed says whether the head has a time, or the time since the line before.
func (h *head) timed() bool {
	return h.uptime != nil || h.usec != nil || h.wall != nil || h.delta != nil
}

// splitHead takes a line apart. A line without a head known is all message.
func splitHead(line []byte) (head, []byte) {
	var h head
	rest := line
	if facility, after, ok := cutDecoded(rest); ok {
		h.known, h.foreign, rest = true, string(facility) != "kern", after
	}
	if priority, after, ok := cutPriority(rest); ok {
		h.known, h.foreign, rest = true, priority>>3 != 0, after
		if version, ok := bytes.CutPrefix(rest, []byte("1 ")); ok {
			if text, ok := h.cutSyslog5424(version); ok {
				return h, text
			}
		}
	}
	if len(rest) == 0 {
		return h, rest
	}
	if rest[0] == '[' {
		return h.cutStamps(rest)
	}
	if isDigit(rest[0]) {
		if text, ok := h.cutKmsg(rest); ok {
			return h, text
		}
	}
	if text, ok := bytes.CutPrefix(rest, []byte("kernel: ")); ok { // a paste without date and host
		h.known = true
		return h.cutStamps(text)
	}
	if end := bytes.IndexByte(rest[:min(len(rest), 20)], ']'); end > 0 && isSeconds(rest[:end]) {
		// A paste begins within the stamp, of which digits may be lost: it tells no time.
		h.known = true
		return h, bytes.TrimPrefix(rest[end+1:], []byte(" "))
	}
	after, ok := h.cutDate(rest)
	if !ok {
		return h, rest
	}
	h.known = true
	if h.layout == layoutISO && bytes.IndexByte(h.wall, ',') >= 0 { // dmesg, which tells no host
		return h.cutStamps(after)
	}
	return h.cutWriter(after)
}

// cutPriority takes "<6>" off, the priority of a raw record.
func cutPriority(b []byte) (priority int, rest []byte, ok bool) {
	if len(b) < 3 || b[0] != '<' {
		return 0, b, false
	}
	i := 1
	for ; i < len(b) && i < 5 && isDigit(b[i]); i++ {
		priority = priority*10 + int(b[i]-'0')
	}
	if i == 1 || i == len(b) || b[i] != '>' {
		return 0, b, false
	}
	return priority, b[i+1:], true
}

// facilities are those that dmesg -x and Talos name.
var facilities = func() map[string]bool {
	names := map[string]bool{}
	for name := range strings.FieldsSeq("kern user mail daemon auth syslog lpr news uucp cron authpriv ftp " +
		"local0 local1 local2 local3 local4 local5 local6 local7") {
		names[name] = true
	}
	return names
}()

// cutDecoded takes "kern  :warn  : " off, as dmesg -x prints it, and "kern:
// warning: " of talosctl dmesg, before which the node may stand: "192.0.2.1: ".
func cutDecoded(b []byte) (facility, rest []byte, ok bool) {
	facility, rest, ok = cutColon(b, 8)
	if !ok || !facilities[string(facility)] {
		if _, rest, ok = cutColon(b, 256); !ok {
			return nil, b, false
		}
		if facility, rest, ok = cutColon(rest, 8); !ok || !facilities[string(facility)] {
			return nil, b, false
		}
	}
	if _, rest, ok = cutColon(rest, 16); !ok {
		return nil, b, false
	}
	return facility, rest, true
}

// cutColon takes "word  : " off, of at most so many bytes.
func cutColon(b []byte, most int) (word, rest []byte, ok bool) {
	b = bytes.TrimLeft(b, " ")
	i := bytes.IndexByte(b[:min(len(b), most+1)], ':')
	if i <= 0 {
		return nil, b, false
	}
	word = bytes.TrimRight(b[:i], " ")
	if bytes.ContainsAny(word, " []<>") {
		return nil, b, false
	}
	return word, bytes.TrimPrefix(b[i+1:], []byte(" ")), true
}

// cutStamps takes off what dmesg prints in brackets: one or several times, and
// the task or CPU that printed, of kernels with CONFIG_PRINTK_CALLER.
func (h head) cutStamps(b []byte) (head, []byte) {
	for len(b) > 0 && b[0] == '[' {
		end := bytes.IndexByte(b[:min(len(b), 64)], ']')
		if end < 0 {
			break
		}
		inside, after := b[1:end], b[end+1:]
		if !h.setStamp(inside) && !(h.known && isCaller(inside)) {
			break
		}
		h.known = true
		after = bytes.TrimPrefix(after, []byte(":")) // Talos
		b = bytes.TrimPrefix(after, []byte(" "))
	}
	if h.uptime != nil && h.writer == nil && !h.foreign {
		return h.cutMonotonicWriter(b)
	}
	return h, b
}

// cutMonotonicWriter takes "host kernel: " off, which journalctl -o
// short-monotonic has behind a stamp that looks like dmesg's, and "host
// app[77]: ". A process that wrote to the kernel's log itself is "app[77]: ".
func (h head) cutMonotonicWriter(b []byte) (head, []byte) {
	first, after, ok := cutWord(b)
	if !ok {
		return h, b
	}
	if name, ok := cutProcessID(first); ok {
		h.foreign, h.writer = true, name
		return h, after
	}
	if bytes.HasSuffix(first, []byte(":")) {
		return h, b
	}
	second, text, ok := cutWord(after)
	if !ok {
		second, text = after, nil
	}
	if string(second) == "kernel:" {
		h.host = first
		return h, text
	}
	if name, ok := cutProcessID(second); ok {
		h.host, h.foreign, h.writer = first, true, name
		return h, text
	}
	return h, b
}

// cutProcessID reads the name in "app[77]:".
func cutProcessID(word []byte) (name []byte, ok bool) {
	name, ok = bytes.CutSuffix(word, []byte("]:"))
	if !ok {
		return nil, false
	}
	i := bytes.LastIndexByte(name, '[')
	if i <= 0 {
		return nil, false
	}
	_, ok = parseUint(name[i+1:])
	return name[:i], ok
}

// setStamp reads what stands in brackets: "   68.908424", "Mon Nov 30 02:46:02
// 2026", "Nov30 02:46" and then "  +0.000123", or a date of ISO 8601. With dmesg
// -d the time since the line before follows, "<    0.000123>", or stands alone.
func (h *head) setStamp(inside []byte) bool {
	if i := bytes.IndexByte(inside, '<'); i >= 0 {
		if inside = bytes.TrimRight(inside[:i], " "); len(inside) == 0 {
			return true
		}
	}
	text := bytes.TrimSpace(inside)
	if len(text) == 0 {
		return false
	}
	if (text[0] == '+' || text[0] == '-') && isSeconds(text[1:]) {
		h.delta = text
		return true
	}
	if isSeconds(text) {
		h.uptime = text
		return true
	}
	if form := layoutOf(text); form != 0 && h.wall == nil {
		h.wall, h.layout = text, form
		return true
	}
	return false
}

// isSeconds says whether text is "68.908424".
func isSeconds(text []byte) bool {
	point := -1
	for i, c := range text {
		switch {
		case c == '.' && point < 0:
			point = i
		case !isDigit(c):
			return false
		}
	}
	return point > 0 && point < len(text)-1
}

// isCaller says whether text is "  T290" or "    C1".
func isCaller(text []byte) bool {
	text = bytes.TrimLeft(text, " ")
	if len(text) < 2 || text[0] != 'T' && text[0] != 'C' {
		return false
	}
	for _, c := range text[1:] {
		if !isDigit(c) {
			return false
		}
	}
	return true
}

// cutWriter takes off what follows a date: "host kernel: ", of which the host
// may be missing, and the kernel's own stamp behind it that syslog daemons keep. A
// console or a container's log has that stamp alone, and a store of logs the
// message alone. Under any other name the message is foreign.
func (h head) cutWriter(b []byte) (head, []byte) {
	cell := bytes.TrimLeft(b, cellSeparators)
	if bytes.HasSuffix(b[:len(b)-len(cell)], []byte(`"`)) {
		cell = bytes.TrimSuffix(cell, []byte(`"`))
	}
	b = cell
	if len(b) > 0 && b[0] == '[' {
		if inner, text := h.cutStamps(b); inner.uptime != nil {
			return inner, text
		}
	}
	if k, _ := kindOf(b); k != kindOther && k != kindInvoked && k != kindCPUHot { // these two may begin like a host's name
		return h, b
	}
	rest := b
	for words := range 3 {
		word, after, ok := cutWord(rest)
		if !ok {
			word, after = rest, nil
		}
		name, isLast := bytes.CutSuffix(word, []byte(":"))
		switch {
		case isLast && string(name) == "kernel":
			return h.cutStamps(after)
		case isLast:
			if process, ok := cutProcessID(word); ok {
				name = process
			}
			h.foreign, h.writer = true, name
			return h, after
		case words == 0:
			h.host = word
		case words == 1 && !isPriority(word):
			h.host = nil
			return h, b
		}
		rest = after
	}
	h.host = nil
	return h, b
}

// isPriority says whether a word is "kern.warn", which BusyBox's syslogd prints
// before the writer.
func isPriority(word []byte) bool {
	facility, _, ok := bytes.Cut(word, []byte("."))
	return ok && facilities[string(facility)]
}

// cutSyslog5424 takes "2026-11-30T02:46:02.123456+00:00 host kernel - - - " off.
func (h *head) cutSyslog5424(b []byte) (text []byte, ok bool) {
	after, ok := h.cutDate(b)
	if !ok {
		return nil, false
	}
	var fields [4][]byte // host, writer, process, message ID
	for i := range fields {
		if fields[i], after, ok = cutWord(after); !ok {
			return nil, false
		}
	}
	// Then come structured data, "-" or "[id name="value"]…", and the message.
	for len(after) > 0 && after[0] == '[' {
		end := bytes.Index(after, []byte(`"]`))
		if end < 0 {
			return nil, false
		}
		after = after[end+2:]
	}
	after = bytes.TrimPrefix(bytes.TrimPrefix(after, []byte("-")), []byte(" "))
	h.known, h.host = true, fields[0]
	if string(fields[1]) != "kernel" {
		h.foreign, h.writer = true, fields[1]
	}
	inner, text := h.cutStamps(bytes.TrimPrefix(after, []byte("\ufeff")))
	*h = inner
	return text, true
}

// cutKmsg takes "6,1234,68908424,-,caller=T290;" off.
func (h *head) cutKmsg(b []byte) (text []byte, ok bool) {
	end := bytes.IndexByte(b[:min(len(b), 128)], ';')
	if end < 0 {
		return nil, false
	}
	var fields [3][]byte // priority, number, microseconds; then come flags
	rest := b[:end]
	for i := range fields {
		if fields[i], rest, ok = bytes.Cut(rest, []byte(",")); !ok || !isNumber(fields[i]) {
			return nil, false
		}
	}
	priority, ok := parseUint(fields[0])
	h.usec, h.foreign, h.kmsg, h.known = fields[2], !ok || priority>>3 != 0, true, true
	return b[end+1:], true
}

// cutWord cuts at the first space, which has to be near.
func cutWord(b []byte) (word, rest []byte, ok bool) {
	i := bytes.IndexByte(b[:min(len(b), 256)], ' ')
	if i < 0 {
		return nil, b, false
	}
	return b[:i], b[i+1:], true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isNumber(text []byte) bool {
	for _, c := range text {
		if !isDigit(c) {
			return false
		}
	}
	return len(text) > 0
}

// unescape resolves the \xNN of a record of /dev/kmsg.
func unescape(b []byte) []byte {
	if bytes.IndexByte(b, '\\') < 0 {
		return b
	}
	out := make([]byte, 0, len(b))
	for i := 0; i < len(b); i++ {
		if b[i] == '\\' && i+3 < len(b) && b[i+1] == 'x' {
			high, ok1 := hexDigit(b[i+2])
			low, ok2 := hexDigit(b[i+3])
			if ok1 && ok2 {
				out = append(out, high<<4|low)
				i += 3
				continue
			}
		}
		out = append(out, b[i])
	}
	return out
}

func hexDigit(c byte) (byte, bool) {
	switch {
	case isDigit(c):
		return c - '0', true
	case c >= 'a' && c <= 'f':
		return c - 'a' + 10, true
	case c >= 'A' && c <= 'F':
		return c - 'A' + 10, true
	}
	return 0, false
}
