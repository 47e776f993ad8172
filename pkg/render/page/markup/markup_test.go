package markup

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"testing"
	"unicode"
)

// bodyOf is what a writer writes between the tags of the body.
func bodyOf(t testing.TB, write func(*Writer)) string {
	t.Helper()
	var out bytes.Buffer
	w := New(&out, "title", "")
	write(w)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	_, body, _ := strings.Cut(out.String(), "<body>")
	body, _, ok := strings.Cut(body, "</body>")
	if !ok {
		t.Fatal("the body does not end")
	}
	return body
}

// FuzzText puts any text wherever text can stand, and reads it back: no element and no
// attribute comes of it.
func FuzzText(f *testing.F) {
	for _, text := range []string{"</p><script>alert(1)</script>", `" onload="x`, `' x='`, "&lt;&#60;&amp", "a\u202eb\x00\x1b[31m\n\r\t\x80", "<!--", "]]>", "\ufeff\ufffe\uffff"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		body := bodyOf(t, func(w *Writer) {
			w.Open(Div, Class.Is(text), Label.Is(text), To(text))
			w.Text(text)
			w.Shut()
			w.Open(Pre)
			w.Lines(text)
			w.Shut()
		})
		for _, r := range body {
			if r != '\n' && (unicode.IsControl(r) || (r >= 0x202a && r <= 0x202e) || (r >= 0x2066 && r <= 0x2069)) {
				t.Fatalf("%U in %q", r, body)
			}
		}
		var names []string
		for tokens := xml.NewDecoder(strings.NewReader(strings.NewReplacer("\ufffe", "", "\uffff", "").Replace(body))); ; {
			token, err := tokens.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("%v: %q", err, body)
			}
			switch e := token.(type) {
			case xml.StartElement:
				names = append(names, e.Name.Local)
				for _, a := range e.Attr {
					names = append(names, a.Name.Local)
				}
			case xml.Comment, xml.Directive, xml.ProcInst:
				t.Fatalf("%T in %q", e, body)
			}
		}
		if got := strings.Join(names, " "); got != "div class aria-label href pre" {
			t.Errorf("%s from %q", got, text)
		}
	})
}

func TestCloseEndsWhatIsOpen(t *testing.T) {
	got := bodyOf(t, func(w *Writer) {
		w.Shut() // of nothing
		w.Open(Section)
		w.Open(P)
		w.Text("a")
	})
	if want := "\n\n<section>\n<p>a</p></section>\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestNamesAreComplete(t *testing.T) {
	for e := Div; e <= SVGText; e++ {
		if e.name() == "" {
			t.Errorf("element %d has no name", e)
		}
	}
	for n := Class; n <= Anchor; n++ {
		if n.name() == "" || strings.HasPrefix(n.name(), "on") || n.name() == "style" || n.name() == "src" {
			t.Errorf("attribute %d is called %q", n, n.name())
		}
	}
}

type full struct{}

func (full) Write([]byte) (int, error) { return 0, io.ErrShortWrite }

func TestFullDisk(t *testing.T) {
	w := New(full{}, "", "")
	w.Attachment("a", "b", bytes.Repeat([]byte("x"), 1<<20))
	if err := w.Close(); !errors.Is(err, io.ErrShortWrite) {
		t.Error(err)
	}
}
