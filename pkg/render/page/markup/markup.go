// Package markup writes an HTML document that holds nothing but what this package
// names: elements and attributes are constants of it, and all else is text, which is
// always escaped. There is no script element, no style attribute, no handler of an event and no
// address of another document among them, so that nothing a cluster says can become one. The only script is the fixed one that adds the
// copy buttons, and the document's policy allows no other.
package markup

import (
	"bufio"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"io"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Writer writes one document. The first error of the output is kept for Close.
type Writer struct {
	out  *bufio.Writer
	open []Element
	// preDepth is the number of open <pre> elements, inside which no line break may be added.
	preDepth int
}

// copyButtons adds a button to each command. Where it does not run, a click on a command still selects it.
//
//go:embed copy.js
var copyButtons string

// policy forbids every script but copyButtons and every resource from elsewhere, also in a page whose markup was changed later.
func policy() string {
	digest := sha256.Sum256([]byte(copyButtons))
	return "default-src 'none'; script-src 'sha256-" + base64.StdEncoding.EncodeToString(digest[:]) + "'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'"
}

// New returns a Writer that has written the head of an HTML document. sheet is not escaped, so it must not come from input.
func New(w io.Writer, title string, sheet Sheet) *Writer {
	out := &Writer{out: bufio.NewWriterSize(w, 1<<16)}
	out.raw("<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n" +
		"<meta http-equiv=\"Content-Security-Policy\" content=\"" + policy() + "\">\n" +
		"<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n" +
		"<meta name=\"color-scheme\" content=\"light dark\">\n" +
		"<meta name=\"referrer\" content=\"no-referrer\">\n<title>")
	out.Text(title)
	out.raw("</title>\n<style>\n" + string(sheet) + "</style>\n<script type=\"module\">" + copyButtons + "</script>\n</head>\n<body>\n")
	return out
}

// Sheet is a style sheet. Only an untyped constant or embedded text is to become one.
type Sheet string

// Open writes the start tag of an element, and remembers the element until it is closed.
func (w *Writer) Open(e Element, attributes ...Attribute) {
	if !e.inline() && w.preDepth == 0 {
		w.raw("\n")
	}
	w.raw("<" + e.name())
	for _, a := range attributes {
		if a.name != "" {
			w.raw(" " + a.name + `="` + escape(a.value) + `"`)
		}
	}
	w.raw(">")
	w.open = append(w.open, e)
	if e == Pre {
		w.preDepth++
	}
}

// Shut writes the end tag of the innermost open element.
func (w *Writer) Shut() {
	if len(w.open) == 0 {
		return
	}
	e := w.open[len(w.open)-1]
	w.open = w.open[:len(w.open)-1]
	if e == Pre {
		w.preDepth--
	}
	w.raw("</" + e.name() + ">")
}

// Put writes a complete element that contains only text.
func (w *Writer) Put(e Element, text string, attributes ...Attribute) {
	w.Open(e, attributes...)
	w.Text(text)
	w.Shut()
}

// Text writes text as it is read: what acts on markup stands for itself, and what acts on
// a terminal, or hides, is shown as [render.Escape] does.
func (w *Writer) Text(text string) { w.raw(escape(text)) }

// Lines writes escaped text and keeps its line breaks, for use inside a <pre> element.
func (w *Writer) Lines(text string) {
	for i, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		if i > 0 {
			w.raw("\n")
		}
		w.Text(line)
	}
}

// Attachment writes a download link that embeds a gzip archive as a base64 data URL.
func (w *Writer) Attachment(name, text string, archive []byte) {
	w.raw(`<a class="attachment" download="` + escape(name) + `" href="` + snapshot.PageLink)
	writer := base64.NewEncoder(base64.StdEncoding, &lineWrapper{out: w.out})
	_, _ = writer.Write(archive) // the buffer keeps its first error
	_ = writer.Close()
	w.raw(`">`)
	w.Text(text)
	w.raw("</a>")
}

// lineWrapper wraps base64 at a length that mail and editors accept. Browsers ignore line breaks in a URL.
type lineWrapper struct {
	out    *bufio.Writer
	column int
}

func (l *lineWrapper) Write(data []byte) (int, error) {
	const maxLineBytes = 900
	for _, c := range data {
		if l.column == maxLineBytes {
			l.column = 0
			_ = l.out.WriteByte('\n')
		}
		l.column++
		if err := l.out.WriteByte(c); err != nil {
			return 0, err
		}
	}
	return len(data), nil
}

// Close closes all open elements, ends the document, and flushes it.
func (w *Writer) Close() error {
	for len(w.open) > 0 {
		w.Shut()
	}
	w.raw("\n</body>\n</html>\n")
	return w.out.Flush()
}

func (w *Writer) raw(markup string) { _, _ = w.out.WriteString(markup) }

// escaper names the characters with a meaning in markup, those of attributes too. A text
// can so stand anywhere.
var escaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;", "'", "&#39;")

func escape(text string) string { return escaper.Replace(render.Escape(text)) }

// Attribute is a name that this package knows and a value that it escapes.
type Attribute struct{ name, value string }

// Is gives an attribute a text.
func (n Name) Is(value string) Attribute { return Attribute{n.name(), value} }

// Of gives an attribute a number.
func (n Name) Of(value float64) Attribute {
	return Attribute{n.name(), strconv.FormatFloat(value, 'f', -1, 64)}
}

// Part gives an attribute a part of the whole width or height, from 0 to 1.
func (n Name) Part(share float64) Attribute {
	return Attribute{n.name(), strconv.FormatFloat(share*100, 'f', 3, 64) + "%"}
}

// To is a link to an element of the same document.
func To(id string) Attribute { return Attribute{"href", "#" + id} }
