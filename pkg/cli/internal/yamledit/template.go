package yamledit

import (
	"bytes"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

var templateAction = lazyregexp.New(`(?s)\{\{.*?\}\}|\{%.*?%\}`)

// ParseTemplate is like [Parse] for a text that may have the actions of a template. It reads the literal parts of all branches.
func ParseTemplate(text []byte) (*File, error) {
	if f, err := Parse(text); err == nil {
		return f, nil
	}
	literal := bytes.Clone(text)
	for _, span := range templateAction().FindAllIndex(text, -1) {
		filler := byte('_')
		before := bytes.TrimSpace(literal[bytes.LastIndexByte(literal[:span[0]], '\n')+1 : span[0]])
		isKey := bytes.HasPrefix(text[span[1]:], []byte(":"))
		if !isKey && (len(before) == 0 || bytes.Contains(text[span[0]:span[1]], []byte("indent"))) { // it controls or adds whole lines
			filler = ' '
		}
		for i := span[0]; i < span[1]; i++ {
			if literal[i] == '\n' || literal[i] == '\r' {
				filler = ' '
			} else {
				literal[i] = filler
			}
		}
	}
	f, err := Parse(literal)
	if err == nil {
		f.source = text
	}
	return f, err
}
