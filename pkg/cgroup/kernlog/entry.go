package kernlog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// entry is a record of a log that names its fields: journalctl -o json,
// json-pretty, json-sse and export, and dmesg --json.
type entry struct {
	form entryForm
	line int // of the last field
	done bool
	// startsNext is true if the next entry begins on the line that ends this one.
	startsNext bool

	message                          []byte
	transport, writer, host          string
	priority, realtime, monotonic    string
	sourceRealtime, sourceMonotonic  string
	seconds                          string // since boot, of dmesg
	hasMessage, hasSender, fromDmesg bool
}

type entryForm int

const (
	noEntry     entryForm = iota
	jsonEntry             // a field a line
	exportEntry           // KEY=value
)

// read consumes a line, and reports whether it belongs to a structured record in JSON or in the journal's export format.
func (e *entry) read(in *lines, line []byte) bool {
	switch text := bytes.TrimSpace(line); {
	case e.form == exportEntry && len(line) == 0:
		e.done = true
	case e.form == exportEntry && isFieldName(line):
		e.readExport(in, line)
	case e.form == jsonEntry && bytes.HasPrefix(text, []byte("}")):
		e.done = true
		e.startsNext = bytes.HasSuffix(text, []byte("{"))
	case e.form == jsonEntry && (len(text) == 0 || bytes.IndexByte([]byte(`"{[]`), text[0]) >= 0):
		e.readJSONField(in.number, text)
	default:
		*e = entry{}
		return e.begin(in, line)
	}
	return true
}

// next returns the initial state of the following entry, which the last line of e may already have opened.
func (e *entry) next() entry {
	if e.startsNext {
		return entry{form: jsonEntry}
	}
	return entry{}
}

// isFieldName reports whether a line begins with a journal field name, alone or before "=".
func isFieldName(line []byte) bool {
	for i, c := range line {
		switch {
		case c >= 'A' && c <= 'Z', c == '_', isDigit(c) && i > 0:
			continue
		default:
			return c == '=' && i > 0
		}
	}
	return len(line) > 0
}

// begin starts an entry at the given line, and reports whether the line belongs to a structured log. A JSON object on one line is parsed
// completely.
func (e *entry) begin(in *lines, line []byte) bool {
	if bytes.HasPrefix(line, []byte("__CURSOR=")) {
		e.form = exportEntry
		return true
	}
	// journalctl puts a record separator before each entry with -o json-seq, and "data: " with -o json-sse.
	text := bytes.TrimPrefix(bytes.TrimPrefix(line, []byte("\x1e")), []byte("data: "))
	text = bytes.TrimSpace(text)
	text, opensObject := bytes.CutSuffix(text, []byte("{"))
	switch {
	case opensObject && (len(text) == 0 || string(text) == "["):
		e.form = jsonEntry
		return true
	case string(text) == "}", string(text) == "]", string(text) == "[":
		return true // a bracket that encloses the records
	case len(text) < 2 || text[0] != '{':
		return false
	}
	return e.readJSONObject(in.number, bytes.TrimSuffix(text, []byte(",")))
}

// readJSONObject completes the entry from a JSON object on one line, and reports whether the text is such an object.
func (e *entry) readJSONObject(number int, text []byte) bool {
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil {
		return false
	}
	e.done = true
	e.line = number
	for key, value := range fields {
		e.set(key, jsonText(value))
	}
	return true
}

// readJSONField stores the field on one line of a multi-line JSON entry, such as `"MESSAGE" : "text",`. number is the line number.
func (e *entry) readJSONField(number int, text []byte) {
	afterQuote, ok := bytes.CutPrefix(text, []byte(`"`))
	if !ok {
		return
	}
	key, afterKey, ok := bytes.Cut(afterQuote, []byte(`"`))
	value, isField := bytes.CutPrefix(bytes.TrimSpace(afterKey), []byte(":"))
	if !ok || !isField {
		return
	}
	e.line = max(e.line, number)
	e.set(string(key), jsonText(bytes.TrimSpace(bytes.TrimSuffix(value, []byte(",")))))
}

// readExport reads one field of the journal's export format: either KEY=value, or a name that is followed by a binary value.
func (e *entry) readExport(in *lines, line []byte) {
	e.line = in.number
	if key, value, ok := bytes.Cut(line, []byte("=")); ok {
		e.set(string(key), bytes.Clone(value))
		return
	}
	name := string(line)
	e.set(name, in.readBinaryField())
}

// jsonText returns the text of a journal field in JSON, which is a string, a number or an array of bytes. For a field with several values
// it returns the first.
func jsonText(value []byte) []byte {
	if len(value) == 0 {
		return nil
	}
	switch value[0] {
	case '"':
		var text string
		if json.Unmarshal(value, &text) != nil {
			return nil
		}
		return []byte(text)
	case '[':
		var text []byte
		if json.Unmarshal(value, &text) == nil {
			return text
		}
		var several []json.RawMessage
		if json.Unmarshal(value, &several) == nil && len(several) > 0 && several[0][0] != '[' {
			return jsonText(several[0])
		}
		return nil
	}
	return bytes.Clone(value)
}

func (e *entry) set(key string, value []byte) {
	switch key {
	case "MESSAGE", "msg":
		e.message = value
		e.hasMessage = true
		e.fromDmesg = key == "msg"
	case "_TRANSPORT":
		e.transport = string(value)
		e.hasSender = true
	case "SYSLOG_IDENTIFIER":
		e.writer = string(value)
		e.hasSender = true
	case "_HOSTNAME":
		e.host = string(value)
	case "pri":
		e.priority = string(value)
	case "time":
		e.seconds = strings.TrimSpace(string(value))
	case "__REALTIME_TIMESTAMP":
		e.realtime = string(value)
	case "_SOURCE_REALTIME_TIMESTAMP":
		e.sourceRealtime = string(value)
	case "__MONOTONIC_TIMESTAMP":
		e.monotonic = string(value)
	case "_SOURCE_MONOTONIC_TIMESTAMP":
		e.sourceMonotonic = string(value)
	}
}

// record converts the entry to the header and message that a plain text line would have.
func (e *entry) record() (head, []byte) {
	h := head{known: e.hasMessage}
	if e.host != "" {
		h.host = []byte(e.host)
	}
	fromKernel := e.transport == "kernel" || (e.transport == "" && e.writer == "kernel")
	if e.hasSender && !fromKernel {
		h.foreign = true
		h.writer = []byte(e.writer)
	}
	if e.fromDmesg {
		if n, ok := parseUint([]byte(e.priority)); ok {
			h.foreign = n>>3 != 0 // the bits above the level are the syslog facility, which is 0 for the kernel
		}
		if isSeconds([]byte(e.seconds)) {
			h.uptime = []byte(e.seconds)
		}
		return h, e.message
	}
	e.setJournalTimes(&h)
	return h, e.message
}

// setJournalTimes copies the uptime and the wall-clock time of a journal entry to h. It prefers the times at the message's source to
// those at which the journal received it.
func (e *entry) setJournalTimes(h *head) {
	for _, usec := range []string{e.sourceMonotonic, e.monotonic} {
		if h.usec == nil && usec != "" {
			h.usec = []byte(usec)
		}
	}
	for _, usec := range []string{e.sourceRealtime, e.realtime} {
		if n, ok := parseUint([]byte(usec)); ok && h.wall == nil {
			h.wall = fmt.Appendf(nil, "%d.%06d", n/1e6, n%1e6)
			h.layout = layoutUnix
		}
	}
}
