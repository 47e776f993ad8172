package reader

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

var shown = wire(
	"sample 0", "clock 1784030400 100.25", "/proc/stat\na\n", "errors\n"+message("/proc/meminfo", "Permission denied"), "clock 1784030400 100.5", "done",
	"sample 1", "clock 1784030410 110.25", "/proc/stat\nb\n", "clock 1784030410 110.5", "done",
)

var table = Options{Root: marked.Root, Mark: marked.Mark, Scope: Table}

func TestSamples(t *testing.T) {
	var asked strings.Builder
	s, err := NewSamples(strings.NewReader(shown), &asked, table, atNoon)
	if err != nil || asked.Len() > 0 {
		t.Fatal(err, asked.String())
	}
	for n, want := range []string{`[{"proc/stat" "a\n"}] [{0 proc/meminfo Permission denied false}]`, `[{"proc/stat" "b\n"}] []`} {
		r, err := s.Next([]string{"00000000-aaaa-bbbb-cccc-00000000000" + fmt.Sprint(n), "0123456789abcdef0123456789abcdef", "\n", "a b"})
		if err != nil || len(r.Samples) != 1 || !r.Samples[0].Whole || fmt.Sprintf("%q %v", r.Samples[0].Files, r.Failed) != want {
			t.Errorf("sample %d: %+v, %v", n, r, err)
		}
	}
	if want := "000000000000 0123456789abcdef0123456789abcdef\n000000000001 0123456789abcdef0123456789abcdef\n"; asked.String() != want {
		t.Errorf("asked %q", asked.String())
	}
	if _, err := s.Next(nil); !errors.Is(err, ErrEnd) {
		t.Error(err)
	}
}

func TestSamplesHostile(t *testing.T) {
	if _, err := NewSamples(strings.NewReader("hello\n"), io.Discard, table, atNoon); err == nil {
		t.Error("another stream was taken")
	}
	for text, want := range map[string]string{
		wire("sample 1"):                       "out of turn",
		wire("end"):                            "an end in the middle",
		wire("sample 0", "clock 1 1", "done"):  "without an end",
		wire("once"):                           "not the sample",
		wire("/proc/stat\na"):                  "outside of a section",
		wire("sample 0", "/etc/shadow\na\n"):   "not asked for",
		wire("sample 0", "/proc/cpuinfo\na\n"): "not asked for",
		wire("sample 0", "/proc/stat\na\n"):    "ended early",
	} {
		s, err := NewSamples(strings.NewReader(text), io.Discard, table, atNoon)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := s.Next(nil); err == nil || !strings.Contains(err.Error(), want) || len(r.Samples) > 0 {
			t.Errorf("%q: %+v, %v", text, r, err)
		}
	}
}

// Two samples that are held take no more than one reading.
func TestSamplesBounds(t *testing.T) {
	n := 0
	files := readerFunc(func(p []byte) (int, error) {
		n++
		return copy(p, fmt.Sprintf("\n==> %s/host/sys/fs/cgroup/%d/cpu.stat <==\n", table.mark(), n)), nil
	})
	more := strings.TrimPrefix(wire("sample 2"), wire())
	s, err := NewSamples(io.MultiReader(strings.NewReader(shown+more), files), io.Discard, table, atNoon)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := s.Next(nil); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Next(nil); !errors.Is(err, errLimit) || n > maxFiles/2+2 {
		t.Errorf("%v after %d files", err, n)
	}
}

func FuzzSamples(f *testing.F) {
	f.Add([]byte(shown))
	f.Add([]byte(whole))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := NewSamples(strings.NewReader(string(data)), io.Discard, table, atNoon)
		total := 0
		for err == nil {
			var r Reading
			if r, err = s.Next(nil); err != nil {
				break
			}
			if len(r.Samples) != 1 || !r.Samples[0].Whole || r.Once != nil {
				t.Fatalf("%+v", r)
			}
			for _, file := range r.Samples[0].Files {
				total += len(file.Data)
			}
		}
		if total > len(data) {
			t.Errorf("%d bytes of %d", total, len(data))
		}
	})
}
