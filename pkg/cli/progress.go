package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/render"
)

// A progressLine is the last line of a terminal, which says how far the reading of
// a cluster is. Elsewhere it is nothing.
type progressLine struct {
	w          io.Writer
	isTerminal bool

	mu    sync.Mutex
	read  int
	of    int
	done  string // how many nodes
	shown string
	// awaited names the slow reads, which replace the text that was said last.
	awaited, said string
	// early is a preliminary answer above the line, which the report replaces.
	early string
}

func newProgressLine(w io.Writer) *progressLine {
	return &progressLine{w: w, isTerminal: terminalWidth(w) > 0}
}

// nodes tells how many have been read; what comes late is left out.
func (p *progressLine) nodes(read, of int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.of = of; !p.isTerminal || read < p.read || of == 0 {
		return
	}
	p.read, p.done = read, fmt.Sprintf("%d of %d nodes done", read, of)
	p.show(p.done)
}

// nodeCount is how many nodes are read in all, 0 before that is known.
func (p *progressLine) nodeCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.of
}

// phase tells what is done on one of the nodes.
func (p *progressLine) phase(node, what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !p.isTerminal:
	case p.of == 1:
		p.show(fmt.Sprintf("node %s: %s", node, what))
	default:
		p.show(fmt.Sprintf("%s, %s: %s", p.done, node, what))
	}
}

// say is for what has no steps.
func (p *progressLine) say(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isTerminal {
		p.show(text)
	}
}

// await names the reads that are slow, or none with "".
func (p *progressLine) await(what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if what != p.awaited {
		p.awaited = what
		p.show(p.said)
	}
}

// show cuts what would take a second line, which could not be erased.
func (p *progressLine) show(text string) {
	if p.said = text; p.awaited != "" {
		text = "waiting for " + p.awaited
	}
	text = render.Escape(text)
	if room := terminalWidth(p.w) - len("^C "); room > 0 && utf8.RuneCountInString(text) > room { // the terminal echoes Ctrl-C
		text = string([]rune(text)[:room])
	}
	p.shown = text
	fmt.Fprint(p.w, "\r"+clearEnd+text)
}

// above writes a line that stays.
func (p *progressLine) above(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprint(p.w, p.erasure()+wrapMessage(text, terminalWidth(p.w))+p.early+p.shown)
}

// meanwhile shows a preliminary answer until the line is cleared.
func (p *progressLine) meanwhile(paragraphs ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	erasure := p.erasure()
	p.early = ""
	for _, text := range paragraphs {
		p.early += wrapMessage(render.Escape(text), terminalWidth(p.w))
	}
	fmt.Fprint(p.w, erasure+p.early+p.shown)
}

// keep leaves the preliminary answer on the screen, because no report follows.
func (p *progressLine) keep() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.early = ""
}

func (p *progressLine) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if erasure := p.erasure(); erasure != "" {
		fmt.Fprint(p.w, erasure)
	}
	p.shown, p.early, p.awaited, p.said = "", "", "", ""
}

// erasure is the control sequence that removes the line and the preliminary answer.
func (p *progressLine) erasure() string {
	if p.shown == "" && p.early == "" {
		return ""
	}
	rows, width := 0, terminalWidth(p.w)
	for line := range strings.Lines(p.early) {
		if rows++; width > 0 { // the terminal wraps a word that is longer than a row
			rows += (utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) - 1) / width
		}
	}
	return "\r" + clearEnd + strings.Repeat(lineUp+clearEnd, rows)
}
