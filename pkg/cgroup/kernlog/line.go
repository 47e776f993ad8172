package kernlog

import "bytes"

// prior is the head of the record that was read last, to which lines without one
// belong.
type prior struct {
	head
	indent int // of its line
	text   []byte
}

// store saves a header and its indentation. It copies the timestamps, because they point into the line's buffer, which is reused.
func (p *prior) store(h head, indent int) {
	p.text = p.text[:0]
	for _, part := range [...]*[]byte{&h.uptime, &h.usec, &h.wall, &h.zone, &h.delta} {
		if *part != nil {
			p.text = append(p.text, *part...)
			*part = p.text[len(p.text)-len(*part):]
		}
	}
	h.host = nil
	h.writer = nil
	p.head = h
	p.indent = indent
}

// parseLine parses one line of a plain text log, either as a new record or as a continuation of the previous one.
func (p *parser) parseLine(number int, line []byte) {
	text, indent := unquote(cutVMwarePrefix(cutKlog(line)))
	if len(text) == 0 {
		return
	}
	h, message := splitHead(text)
	if !h.known {
		h, message = splitPrefixed(text)
	}
	indented := p.prior.known && indent > p.prior.indent
	if indented && (!h.known || p.prior.foreign) {
		// An indented line continues a multi-line message, or holds the key-value pairs of a /dev/kmsg record.
		switch {
		case p.prior.foreign: // the message is from a program, not from the kernel
			p.others(&p.prior.head, text)
		case !p.prior.kmsg:
			p.message(number, &p.prior.head, text)
		}
		return
	}
	if h.known {
		p.record(number, h, message)
		p.prior.store(h, indent)
		return
	}
	if k, _ := kindOf(message); k == kindOther {
		p.log.Unread++
	}
	p.record(number, h, message)
}

// cutKlog removes a klog header such as "I0601 23:23:10.446437 13604 utils.go:240] > ", which minikube puts before each line that it quotes
// from a node's log.
func cutKlog(line []byte) []byte {
	if !hasKlogHeader(line) {
		return line
	}
	if i := bytes.Index(line[:min(len(line), 128)], []byte("] ")); i > 0 {
		if rest, quoted := bytes.CutPrefix(line[i+2:], []byte("> ")); quoted {
			return rest
		}
	}
	return line
}

func hasKlogHeader(line []byte) bool {
	if len(line) < len("I0601 23:23:10.446437 ") {
		return false
	}
	hasSeverityAndDate := bytes.IndexByte([]byte("IWEF"), line[0]) >= 0 && isNumber(line[1:5])
	return hasSeverityAndDate && line[5] == ' ' && line[8] == ':'
}

// cutVMwarePrefix removes the prefix that vmware.log puts before each line of a guest's log. The time in that prefix is only when the line
// was copied.
func cutVMwarePrefix(line []byte) []byte {
	const mark = " Guest: "
	if i := bytes.Index(line[:min(len(line), 64)], []byte(mark)); i > 0 && bytes.Contains(line[:i], []byte(" vcpu-")) {
		return line[i+len(mark):]
	}
	return line
}

// unquote removes the indentation and quoting of a pasted line: "> ", "| ", a bullet, or surrounding quotation marks. It also returns the
// number of blanks removed.
func unquote(line []byte) (text []byte, indent int) {
	text = line
	for len(text) > 0 {
		switch c := text[0]; {
		case c == ' ' || c == '\t':
			indent++
			text = text[1:]
		case c == '>':
			text = bytes.TrimPrefix(text[1:], []byte(" "))
		case c == '|':
			text = bytes.TrimRight(bytes.TrimPrefix(text[1:], []byte(" ")), "| \t")
		case startsWithBullet(text):
			text = text[2:]
		case c == '"' || c == '\'' || c == '`':
			text = bytes.TrimRight(bytes.TrimRight(text[1:], ","), string(c))
		default:
			return text, indent
		}
	}
	return text, indent
}

func startsWithBullet(text []byte) bool {
	return len(text) > 1 && text[1] == ' ' && bytes.IndexByte([]byte("-*#"), text[0]) >= 0
}

// maxPrefixes bounds the positions at which a line is searched for a head.
const maxPrefixes = 8

// splitPrefixed splits a line into header and message after skipping a prefix that another tool added: a line number, a file name from
// grep, or a name in brackets. It looks for a header with a timestamp after each separator. If there is none, it returns an empty header
// and the line, from which it removes only a line number.
func splitPrefixed(line []byte) (head, []byte) {
	const separators = ":-\t ]"
	tries := 0
	onlyDigits := true // whether the line has had only digits so far
	for i, c := range line[:min(len(line), 256)] {
		switch {
		case isDigit(c):
			continue
		case c == ' ' && !onlyDigits && line[0] != '[': // only a line number or a name in brackets may be followed by a space
			return head{}, line
		case i > 0 && bytes.IndexByte([]byte(separators), c) >= 0:
			rest := bytes.TrimLeft(line[i+1:], " ")
			if h, text := splitHead(rest); h.known && h.timed() {
				return h, text
			}
			afterLineNumber := onlyDigits && c != ' ' && !hasShape(line, "00:00") // "12:34" is a time, not line 12
			if afterLineNumber {
				return head{}, rest
			}
			tries++
			if tries == maxPrefixes {
				return head{}, line
			}
		}
		onlyDigits = false
	}
	return head{}, line
}

// isHostName reports whether a word can be a host name, as opposed to a placeholder such as **, ... or <host>.
func isHostName(word []byte) bool {
	const hostBytes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-"
	return len(bytes.Trim(word, ".-")) > 0 && len(bytes.Trim(word, hostBytes)) == 0
}
