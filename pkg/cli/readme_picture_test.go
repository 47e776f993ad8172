package cli

import (
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

// session is a command as typed on a cluster, with the colored output that it has for a recording.
func session(t *testing.T, command, recording string) string {
	t.Helper()
	out, _ := run(t, ExitReport, append(strings.Fields(command), "--color=always", "--from", recording)...)
	return prompt + commandName + " " + command + "\n" + out
}

const prompt = "\x1b[32m$\x1b[0m "

func TestReadmePicturesAreRealOutput(t *testing.T) {
	t.Setenv("LC_ALL", "C.UTF-8")
	keepCurrent(t, "../../docs/topology-affinity-error.svg", terminalSVG(panel{text: session(t, "explain pod reject-topology -n shop", "demo")}))

	// TestShopFixesWereApplied shows that this command lies between the two recordings.
	fix := shopReport(t, "explain", "search", "demo/shop", ExitReport).Answer.Fix.Command
	keepCurrent(t, "../../docs/explain-fix-verify.svg", terminalSVG(
		panel{"1  Explain", session(t, "explain deploy/search -n shop", "demo/shop")},
		panel{"2  Fix", prompt + fix},
		panel{"3  Verify", session(t, "verify deploy/search -n shop", "demo/shop-fixed")},
	))
}

// A panel is text with ANSI colors, below an optional title.
type panel struct{ title, text string }

// Sizes in a picture, in pixels.
const (
	cell   = 8.4
	row    = 19
	margin = 14
)

// terminalSVG draws panels as a terminal of 80 columns would.
func terminalSVG(panels ...panel) string {
	var b strings.Builder
	y := 0
	for _, p := range panels {
		if p.title != "" {
			fmt.Fprintf(&b, `<rect y="%d" width="100%%" height="%d" fill="#21262d"/>`+"\n", y, row+margin/2)
			drawLine(&b, y+margin/4, "\x1b[1m"+p.title)
			y += row + margin/2
		}
		y += margin
		for line := range strings.Lines(p.text) {
			drawLine(&b, y, strings.TrimSuffix(line, "\n"))
			y += row
		}
		y += margin
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" font-family="monospace" font-size="14" fill="#e6edf3">
<rect width="100%%" height="100%%" fill="#0d1117"/>
%s</svg>
`, 80*cell+2*margin, y, &b)
}

var (
	styledRun = regexp.MustCompile(`(?:\x1b\[([0-9;]*)m)?([^\x1b]*)`)
	svgPhrase = regexp.MustCompile(`\S+( \S+)*`)
	svgStyles = map[string]string{"1": ` font-weight="bold"`, "2": ` opacity="0.7"`, "31": ` fill="#ff7b72"`, "32": ` fill="#7ee787"`, "33": ` fill="#e3b341"`, "36": ` fill="#79c0ff"`}
)

// drawLine gives each phrase its position and length, because browsers collapse spaces and fonts differ in width.
func drawLine(b *strings.Builder, top int, line string) {
	column := 0
	for _, m := range styledRun.FindAllStringSubmatch(line, -1) {
		attributes := ""
		for code := range strings.SplitSeq(m[1], ";") {
			attributes += svgStyles[code]
		}
		for _, at := range svgPhrase.FindAllStringIndex(m[2], -1) {
			text := m[2][at[0]:at[1]]
			start := column + utf8.RuneCountInString(m[2][:at[0]])
			fmt.Fprintf(b, `<text x="%.1f" y="%d" textLength="%.1f"%s>%s</text>`+"\n",
				margin+float64(start)*cell, top+14, float64(utf8.RuneCountInString(text))*cell, attributes, html.EscapeString(text))
		}
		column += utf8.RuneCountInString(m[2])
	}
}
