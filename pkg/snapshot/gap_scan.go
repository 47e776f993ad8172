package snapshot

import "bytes"

// parseGapsFast parses the usual gaps.json, which has only plain strings but can name thousands of files. If it returns false, the caller
// must use a full JSON parser.
func parseGapsFast(data []byte) ([]Gap, bool) {
	s := gapScanner{data: data}
	if !s.consume('[') {
		return nil, false
	}
	gaps := make([]Gap, 0, bytes.Count(data, []byte("{")))
	for !s.consume(']') {
		if len(gaps) > 0 && !s.consume(',') {
			return nil, false
		}
		g, ok := s.readGap()
		if !ok {
			return nil, false
		}
		gaps = append(gaps, g)
	}
	s.skipSpace()
	return gaps, len(s.data) == 0
}

type gapScanner struct {
	data []byte
	// last caches recently read strings, because most gaps repeat the same reasons.
	last [4]string
}

func (s *gapScanner) skipSpace() { s.data = bytes.TrimLeft(s.data, " \t\r\n") }

// consume skips whitespace, and consumes c if it is the next byte.
func (s *gapScanner) consume(c byte) bool {
	if len(s.data) > 0 && s.data[0] != c {
		s.skipSpace()
	}
	if len(s.data) == 0 || s.data[0] != c {
		return false
	}
	s.data = s.data[1:]
	return true
}

// readGap reads one JSON object. It returns false if the object has a key other than path, reason and detail, sets one of them again, or
// has a value that is not a plain string.
func (s *gapScanner) readGap() (Gap, bool) {
	if !s.consume('{') {
		return Gap{}, false
	}
	var g Gap
	for n := 0; !s.consume('}'); n++ {
		if n > 0 && !s.consume(',') {
			return Gap{}, false
		}
		key, ok := s.readString()
		if !ok || !s.consume(':') {
			return Gap{}, false
		}
		value, ok := s.readString()
		switch {
		case !ok:
			return Gap{}, false
		case string(key) == "path" && g.Path == "":
			g.Path = string(value)
		case string(key) == "reason" && g.Reason == "":
			g.Reason = s.intern(value)
		case string(key) == "detail" && g.Detail == "":
			g.Detail = s.intern(value)
		default:
			return Gap{}, false
		}
	}
	return g, true
}

// readString reads a JSON string of printable ASCII without escapes.
func (s *gapScanner) readString() ([]byte, bool) {
	if !s.consume('"') {
		return nil, false
	}
	end := bytes.IndexByte(s.data, '"')
	if end < 0 {
		return nil, false
	}
	text := s.data[:end]
	for _, c := range text {
		if c < ' ' || c > '~' || c == '\\' {
			return nil, false
		}
	}
	s.data = s.data[end+1:]
	return text, true
}

// intern returns text as a string, and avoids an allocation if the same text was read recently.
func (s *gapScanner) intern(text []byte) string {
	i := len(text) % len(s.last) // the length serves as a hash
	if s.last[i] != string(text) {
		s.last[i] = string(text)
	}
	return s.last[i]
}
