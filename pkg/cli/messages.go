package cli

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
)

// printMessage writes an error, a warning or a note, which may quote untrusted text. In a pipe it is one line, so that grep finds it.
func printMessage(w io.Writer, text string) {
	fmt.Fprint(w, wrapMessage(render.Escape(text), terminalWidth(w)))
}

// unbroken matches what stays on one line, so that it can be pasted: a command with the rest of the message, a path with spaces up to its
// colon, quoted text, and a word with the flags that follow it.
var unbroken = regexp.MustCompile(`kubectl (?:noderes |-).*|(?:--[\w-]+=)?[~.]*/[^:"]*: |(?:"[^"]*"|\B'[^']*'|\S)+(?: --?\w\S*)*`)

// wrapMessage wraps between words, and ends the line. Width 0 wraps nothing.
func wrapMessage(text string, width int) string {
	if width == 0 || len(text) <= width {
		return text + "\n"
	}
	words := unbroken.FindAllString(text, -1)
	for i, word := range words {
		words[i] = strings.TrimSpace(word)
	}
	return wrapWords("", "  ", words, width)
}

// noResourcesMessage is kubectl's message for an empty list.
func noResourcesMessage(namespace string) string {
	if namespace == "" {
		return "No resources found"
	}
	return "No resources found in " + namespace + " namespace."
}
