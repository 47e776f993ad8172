// Package unwrap finds the data in a text that was copied from a terminal, an issue or a chat. It removes Markdown fences, HTML tags
// such as <details>, shell prompts, kubectl's own log lines, quote marks, colors and no-break spaces, and separates prose from data.
package unwrap

import (
	"bytes"
	"errors"
	"fmt"
)

// ErrUnrelated is what a parser wraps for a block that holds some other kind of data. [Parse] skips such a block.
var ErrUnrelated = errors.New("unrelated text")

// Parse returns the result of parsing the whole text if that succeeds, and otherwise one result for each block of data in it. A block's
// error other than [ErrUnrelated] fails the whole call, so that no mistake is skipped. On success there is at least one result.
func Parse[T any](data []byte, parse func(text []byte) (T, error)) ([]T, error) {
	text, err := Clean(data)
	if err != nil {
		return nil, err
	}
	whole, wholeErr := parse(text)
	if wholeErr == nil && !Misleading(text) {
		return []T{whole}, nil
	}
	blocks := Blocks(text)
	var results []T
	for _, b := range blocks {
		if b.Prose {
			continue
		}
		switch result, err := parse(b.Text); {
		case err == nil:
			results = append(results, result)
		case errors.Is(err, ErrUnrelated):
			wholeErr = err
		case b.Line > 1:
			return nil, fmt.Errorf("the block at line %d: %w", b.Line, err)
		default:
			return nil, err
		}
	}
	if len(results) > 0 {
		return results, nil
	}
	if wholeErr != nil {
		return nil, wholeErr
	}
	// The text only looked misleading: it has no block of data, and it parsed as a whole.
	return []T{whole}, nil
}

// Unrelated marks an error as [ErrUnrelated] and keeps its message.
func Unrelated(err error) error { return unrelated{err} }

type unrelated struct{ error }

func (u unrelated) Unwrap() []error { return []error{u.error, ErrUnrelated} }

// Clean removes the byte order marks that remain at the start of lines when files are joined. It fails if the data is not text.
func Clean(data []byte) ([]byte, error) {
	text := bytes.ReplaceAll(data, []byte("\n\ufeff"), []byte("\n"))
	if bytes.IndexByte(text, 0) >= 0 {
		return text, errors.New("not text: it contains a NUL byte")
	}
	return text, nil
}

// Misleading reports whether a parser could accept the text but misread it. That is so if it starts with a Jira fence or <pre>, which is
// valid YAML, if its lines end in CR alone, or if it is mostly indented with no-break spaces, which YAML reads as part of the key.
func Misleading(text []byte) bool {
	if bytes.HasPrefix(text, []byte("{code")) || bytes.HasPrefix(text, []byte("{noformat}")) || bytes.HasPrefix(text, []byte("<pre")) {
		return true
	}
	if bytes.Count(text, []byte("\r")) > 2*bytes.Count(text, []byte("\n"))+1 {
		return true
	}
	if !bytes.Contains(text, []byte(noBreakSpace)) {
		return false
	}
	indented := 0
	noBreak := 0
	for line := range bytes.Lines(text) {
		indent := line[:len(line)-len(bytes.TrimLeft(line, " "+noBreakSpace))]
		if len(indent) > 0 {
			indented++
		}
		if bytes.Contains(indent, []byte(noBreakSpace)) {
			noBreak++
		}
	}
	return 2*noBreak > indented
}
