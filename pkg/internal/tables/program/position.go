package program

import (
	"slices"
	"strings"
)

// word is a part of an argument. Arguments are split because one may be a whole shell command.
type word struct {
	text         string
	first, whole bool
	// shellWord is set if a shell would start an argument with the word.
	shellWord bool
	// newCommand: it follows a semicolon or a line break.
	newCommand bool
}

// split takes arguments, each of which may be a /proc/PID/cmdline.
func split(arguments []string) []word {
	var out []word
	semicolon := false
	for argument := range strings.SplitSeq(strings.Join(arguments, "\x00"), "\x00") {
		first := len(out)
		begin := -1
		starts := true
		var quote rune
		for i, r := range argument + " " {
			isQuote := r == '"' || r == '\''
			if r > ' ' && r != ';' && !isQuote {
				if begin < 0 {
					begin = i
				}
				continue
			}
			if begin >= 0 {
				out = append(out, word{text: argument[begin:i], first: len(out) == first, shellWord: starts, newCommand: semicolon})
				begin = -1
				starts = false
				semicolon = false
			}
			semicolon = semicolon || r == ';' || r == '\n'
			switch {
			case r == quote:
				quote = 0
			case quote == 0 && isQuote:
				quote = r
			case quote == 0:
				starts = true
			}
		}
		if len(out) == first+1 {
			out[first].whole = true
		}
	}
	return out
}

// position follows the arguments of a [Launcher] up to the jar, main class or script. In doubt it stays before it.
type position struct {
	valueOptions []string
	inShell      bool
	// These are set if the next argument is the value of an option, and after a command substitution, which hides where arguments start.
	atValue, lost bool
	pastMain      bool
}

// advance takes the next word. kept is set for one that a reduced command line has too, and that may have moved there.
func (p *position) advance(w word, kept bool) {
	starts := w.first
	if p.inShell {
		starts = w.shellWord
	}
	switch {
	case p.inShell && w.first: // the script's $0; "$@" passes on the arguments after it
		p.inShell = false
	case p.pastMain || p.lost || !starts:
		return
	case p.inShell && (strings.Contains(w.text, "`") || strings.Count(w.text, "(") > strings.Count(w.text, ")")):
		p.lost = true
	case p.atValue:
		p.atValue = false
	case slices.Contains(p.valueOptions, w.text):
		p.atValue = true
	default:
		p.pastMain = !kept && mayBeMain(w.text)
	}
}

// mayBeMain is false for options, @argfiles, and variables that may expand to options.
func mayBeMain(text string) bool {
	const pathStart = "./_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	return strings.IndexByte(pathStart, text[0]) >= 0 && text != Omitted && !strings.Contains(text, "=")
}
