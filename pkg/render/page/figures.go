package page

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// figures writes one row per figure: its name, a bar or marks, and its text.
func (w *writer) figures(figures []report.Figure) {
	if len(figures) == 0 {
		return
	}
	cells := 0 // that all rows of marks have, so that they stand beneath each other
	for _, f := range figures {
		cells = max(cells, utf8.RuneCountInString(f.Marks))
	}
	w.Open(markup.DL, markup.Class.Is("figures"))
	for _, f := range figures {
		w.Open(markup.Div)
		w.Put(markup.DT, f.Label())
		w.Open(markup.DD)
		if f.Share != nil {
			w.bar(*f.Share, "bar")
		}
		if f.Marks != "" {
			w.marks(f.Marks, cells)
		}
		if f.Text != "" {
			w.Put(markup.Span, strings.ReplaceAll(f.Text, "#", "■"), markup.Class.Is("says"))
		}
		w.Shut()
		w.Shut()
	}
	w.Shut()
}

// bar is a part of a whole.
func (w *writer) bar(share float64, class string) {
	if math.IsNaN(share) {
		share = 0
	}
	share = min(max(share, 0), 1)
	w.Open(markup.SVG, markup.Class.Is(class), markup.Role.Is("img"), markup.Label.Is(percent(share)))
	w.Put(markup.Rect, "", markup.Class.Is("whole"), markup.Width.Part(1), markup.Height.Part(1))
	w.Put(markup.Rect, "", markup.Class.Is("part"), markup.Width.Part(share), markup.Height.Part(1))
	w.Shut()
}

// percent rounds down, so that only the whole is 100%.
func percent(share float64) string {
	n := math.Floor(share*100 + 1e-9)
	if n == 0 && share > 0 {
		return "less than 1%"
	}
	return strconv.Itoa(int(n)) + "%"
}

// cellWidth is that of a mark where there is room; on a narrow screen all shrink.
const cellWidth = 10

// marks draws a strip of time or a row of a map, a cell for each character.
func (w *writer) marks(marks string, cells int) {
	cell := 1 / float64(cells)
	w.Open(markup.SVG, markup.Class.Is("marks"), markup.Role.Is("img"), markup.Label.Is(marks), markup.Width.Of(float64(cells*cellWidth)), markup.Height.Of(16))
	at := 0
	for _, run := range runs(marks) {
		x := float64(at) * cell
		switch run.mark {
		case ' ':
		case '#':
			w.Put(markup.Rect, "", markup.Class.Is("full"), markup.X.Part(x), markup.Width.Part(float64(run.cells)*cell), markup.Height.Part(1))
		default:
			for i := range run.cells {
				w.Put(markup.SVGText, string(run.mark), markup.X.Part(x+(float64(i)+0.5)*cell), markup.Y.Of(12), markup.Anchor.Is("middle"))
			}
		}
		at += run.cells
	}
	w.Shut()
}

type run struct {
	mark  rune
	cells int
}

// runs are equal marks side by side.
func runs(marks string) []run {
	var out []run
	for _, r := range marks {
		if n := len(out); n > 0 && out[n-1].mark == r {
			out[n-1].cells++
			continue
		}
		out = append(out, run{r, 1})
	}
	return out
}
