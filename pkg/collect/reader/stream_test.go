package reader

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

var noon = time.Date(2026, 7, 14, 12, 0, 0, 0, time.UTC)

func atNoon() time.Time { return noon }

var marked = Options{Root: "/host", Scope: Whole, Mark: 0xc0ffee}

// wire is what a script writes: each frame is its name, a newline and what follows.
func wire(frames ...string) string {
	var b strings.Builder
	b.WriteString("noderes 2 " + marked.mark() + "/host\n")
	for _, frame := range frames {
		name, content, _ := strings.Cut(frame, "\n")
		switch {
		case strings.HasPrefix(name, "/"):
			name = "/host" + name
			b.WriteString("\n")
		case name == KernelLog:
			b.WriteString("\n")
		}
		b.WriteString("==> " + marked.mark() + name + " <==\n" + content)
	}
	return b.String()
}

func readString(text string) (Reading, error) {
	return Read(iotest.OneByteReader(strings.NewReader(text)), marked, atNoon)
}

// message is one of busybox's.
func message(path, text string) string {
	return "head: " + marked.mark() + "/host" + path + ": " + text + "\n"
}

var whole = wire(
	"once", "/proc/cmdline\n", "/proc/cpuinfo\n==> /proc/stat <==\n1", "/proc/version\n",
	"errors\n"+message("/proc/version", "Permission denied"),
	"kernel.log\n==> "+Options{Mark: 1}.mark()+"once <==\n\n", "done",
	"sample 0", "clock 1784030400.5 100.25", "/proc/stat\nab\n", "clock 1784030401 100.75", "done",
	"sample 1", "clock 1784030406 105.25", "/proc/stat\nc", "clock 1784030407 -", "/sys/fs/cgroup/cpu.weight\n1", "done",
	"once", "/proc/7/status\n", "/proc/8/status\nName: x\n", "errors\n"+message("/proc/7/status", "No such process"), "done",
	"end",
)

func TestRead(t *testing.T) {
	r, err := readString(whole)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%q %q %q %v", r.Once, r.Samples[0].Files, r.Samples[1].Files, r.Failed)
	want := `[{"proc/cmdline" ""} {"proc/cpuinfo" "==> /proc/stat <==\n1"} {"kernel.log" "==> //////////////////////////////./once <==\n\n"} {"proc/8/status" "Name: x\n"}]` +
		` [{"proc/stat" "ab\n"}] [{"proc/stat" "c"} {"sys/fs/cgroup/cpu.weight" "1"}] [{-1 proc/version Permission denied false}]`
	if want = strings.Replace(want, "//////////////////////////////./", Options{Mark: 1}.mark(), 1); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	begin, end := r.Samples[0].Begin, r.Samples[1].End
	if begin != (Clock{time.Date(2026, 7, 14, 12, 0, 0, 5e8, time.UTC), 100250 * time.Millisecond, true, noon}) || end.HasUptime {
		t.Errorf("clocks %v, %v", begin, end)
	}
	if !r.Samples[0].Whole || !r.Samples[1].Whole || !r.OnceWhole {
		t.Error("a section is not whole")
	}
	// Wherever it is cut, files are there as they were sent, and it is said.
	sent := map[string]bool{}
	for _, files := range [][]File{r.Once, r.Samples[0].Files, r.Samples[1].Files} {
		for _, f := range files {
			sent[fmt.Sprint(f)] = true
		}
	}
	for i := range whole {
		r, err := readString(whole[:i])
		if !errors.Is(err, ErrEnd) {
			t.Fatalf("cut at %d: %v", i, err)
		}
		files := r.Once
		for k, s := range r.Samples {
			files = append(files, s.Files...)
			if after := strings.Index(whole, fmt.Sprintf("sample %d <==", k)); s.Whole != strings.Contains(whole[after:i], "done <==\n") {
				t.Errorf("cut at %d: sample %d is taken for whole: %v", i, k, s.Whole)
			}
		}
		for _, f := range files {
			if !sent[fmt.Sprint(f)] {
				t.Errorf("cut at %d: %q was not sent", i, f)
			}
		}
	}
	broken := errors.New("connection lost")
	if _, err := Read(io.MultiReader(strings.NewReader(whole[:50]), iotest.ErrReader(broken)), marked, atNoon); !errors.Is(err, ErrEnd) {
		t.Errorf("%v", err)
	}
}

// Each tool has its own words for what it could not read.
func TestReadErrors(t *testing.T) {
	const pod = "/sys/fs/cgroup/kubepods/pod1/"
	at := marked.mark() + "/host"
	for _, c := range []struct{ lines, want string }{
		{"head: " + at + "/proc/stat: Permission denied", "[{0 proc/stat Permission denied false}]"},
		{"head: cannot open '" + at + "/proc/stat' for reading: Permission denied", "[{0 proc/stat Permission denied false}]"},
		{"head: error reading '" + at + pod + "cpu.max': Operation not supported", "[{0 sys/fs/cgroup/kubepods/pod1/cpu.max Operation not supported false}]"},
		{"cat: " + at + pod + "a: b/cpu.max: Permission denied", "[{0 sys/fs/cgroup/kubepods/pod1/a: b/cpu.max Permission denied false}]"},
		{"head: cannot open '" + at + pod + `it'\''s/cpu.max' for reading: Permission denied`, "[{0 sys/fs/cgroup/kubepods/pod1 Permission denied false}]"},
		{"head: " + at + pod + "memory.max: No such file or directory\nhead: " + at + pod + "cpu.max: No such device", "[]"},
		// busybox says no more than this. Of a cgroup that is gone nothing is read after it.
		{"head: " + at + pod + "pids.max: Input/output error", "[]"},
		{"head: " + at + pod + "cpu.pressure: Input/output error", "[{0 sys/fs/cgroup/kubepods/pod1/cpu.pressure Input/output error false}]"},
	} {
		r, err := readString(wire("sample 0", "clock 1 1", pod+"cpu.max\n", pod+"cpu.pressure\n", pod+"memory.max\n1\n", pod+"pids.max\n", "errors\n"+c.lines+"\n", "clock 1 1", "done", "end"))
		if got := fmt.Sprint(r.Failed); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%.200q: %.300s, %v", c.lines, got, err)
		}
		for _, f := range r.Samples[0].Files {
			if strings.Contains(c.lines, at+"/"+f.Path+":") || strings.Contains(c.lines, at+"/"+f.Path+"':") {
				t.Errorf("%.200q: %s is empty", c.lines, f.Path)
			}
		}
	}
}

// Where it is not known what could not be read, nothing follows from what is not there.
func TestReadUnclear(t *testing.T) {
	for lines, want := range map[string]string{
		"sh: xargs: out of memory\n":                                          "out of memory",
		strings.Repeat(message("/proc/stat", "Permission denied"), maxErrors): "more files",
	} {
		r, err := readString(wire("sample 0", "clock 1 1", "/proc/meminfo\nx", "errors\n"+lines, "clock 1 1", "done", "end"))
		if err == nil || !strings.Contains(err.Error(), want) || r.Samples[0].Whole || len(r.Samples[0].Files) != 1 {
			t.Errorf("%+v, %v", r.Samples, err)
		}
	}
}

func TestReadHostile(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"hello\n", "begins with"},
		{"noderes 2 /host\n", "begins with"},
		{wire("end"), "an end in the middle"},
		{wire("X"), "no frame"},
		{wire("/proc/stat\na"), "outside of a section"},
		{wire("done"), "no section"},
		{wire("sample 1"), "out of turn"},
		{wire("sample 0", "once"), "before the end"},
		{wire("sample 0", "clock 1 1", "done"), "without an end"},
		{wire("sample 0", "clock 1 1", "clock 1 1", "done", "sample 0"), "out of turn"},
		{wire("sample 0", "clock 1 1", "clock 1 1", "done", "sample 1", "clock 1 1", "clock 1 1", "done", "sample 2"), "out of turn"},
		{wire("once", "clock 1 1"), "outside of a sample"},
		{wire("sample 0", "clock 1 1", "clock 1 1", "clock 1 1"), "more than two clocks"},
		{wire("sample 0", "clock x 1"), "no time"},
		{wire("sample 0", "clock 9999999999 1"), "no time"},
		{wire("sample 0", "clock -1 1"), "no time"},
		{wire("once", "/proc/stat\na\n", "/proc/stat\na\n"), "twice"},
		{wire("once", "/proc/1/cmdline\na\n"), "not asked for"},
		{wire("once", "/proc/1/environ\na\n"), "not asked for"},
		{wire("once", "/etc/shadow\na\n"), "not asked for"},
		{wire("once", "/var/lib/kubelet/pki/x\na\n"), "not asked for"},
		{wire("once", "/sys/fs/cgroup/memory.reclaim\na\n"), "not asked for"},
		{strings.Replace(wire("once", "/proc/stat\na\n"), "\n\n==>", "\n==>", 1), "in the middle of a line"},
		{strings.Replace(wire("once", "/proc/stat\na\n"), "/host/proc", "/guest/proc", 1), "not asked for"},
		{wire("sample 0", "/sys/fs/cgroup/"+strings.Repeat("a", 5000)+"/cpu.stat\na"), "a line of more than"},
		{wire("sample 0", "/sys/fs/cgroup/../../../etc/shadow/cpu.stat\na"), "ended early"},
	} {
		r, err := readString(c.text)
		if err == nil || !strings.Contains(err.Error(), c.want) || len(err.Error()) > 400 || strings.ContainsAny(err.Error(), "\x1b\n") {
			t.Errorf("%.80q: %v", c.text, err)
		}
		if len(r.Samples) > 2 {
			t.Errorf("%.80q: %d samples", c.text, len(r.Samples))
		}
	}
}

// A stream without end ends, and so does a file.
func TestReadBounds(t *testing.T) {
	n := 0
	files := readerFunc(func(p []byte) (int, error) {
		n++
		return copy(p, fmt.Sprintf("\n==> %s/host/sys/fs/cgroup/%d/cpu.stat <==\n", marked.mark(), n)), nil
	})
	r, err := Read(io.MultiReader(strings.NewReader(wire("sample 0")), files), marked, atNoon)
	if !errors.Is(err, errLimit) || n != maxFiles+1 || len(r.Samples[0].Files) > 0 {
		t.Errorf("%v after %d files, of which %d were kept", err, n, len(r.Samples[0].Files))
	}
	endless := readerFunc(func(p []byte) (int, error) { return copy(p, strings.Repeat("a", len(p))), nil })
	for _, begin := range []string{"", wire("once", "/proc/stat\n")} {
		if _, err := Read(io.MultiReader(strings.NewReader(begin), endless), marked, atNoon); !errors.Is(err, errLimit) {
			t.Errorf("after %q: %v", begin, err)
		}
	}
	for _, size := range []int{maxFileBytes, maxFileBytes + 1, 3 * maxFileBytes} {
		for _, last := range []string{"a", "\n"} {
			text := wire("once", "/proc/stat\n"+strings.Repeat(last, size), "/proc/version\nx", "done", "sample 0", "clock 1 1", "clock 1 1", "done", "end")
			r, err := Read(strings.NewReader(text), marked, atNoon)
			want := "[]"
			if size > maxFileBytes {
				want = "[{-1 proc/stat it has more than 4 MiB true}]"
			}
			if fmt.Sprint(r.Failed) != want || err != nil || len(r.Once) != 2-len(r.Failed) || r.Once[len(r.Once)-1].Path != "proc/version" {
				t.Errorf("of %d bytes: %v, %v, %d files", size, r.Failed, err, len(r.Once))
			}
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func FuzzRead(f *testing.F) {
	f.Add([]byte(whole))
	f.Add([]byte(wire("sample 0", "clock 1 1", "/proc/stat\na", "errors\n"+message("/proc/stat", "x"), "clock 1 1", "done", "end")))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := Read(strings.NewReader(string(data)), marked, atNoon)
		total := 0
		for _, s := range r.Samples {
			for _, f := range s.Files {
				total += len(f.Data)
			}
		}
		if total > len(data) {
			t.Errorf("%d bytes of %d", total, len(data))
		}
		if err == nil && len(r.Samples) == 0 {
			t.Error("nothing, without an error")
		}
	})
}
