package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhatBreaksAScript(t *testing.T) {
	const (
		document = `{"answer":{"state":"ok","summary":"A."},"findings":[{"code":"oom","key":"web"},{"code":"idle"}]}`
		patch    = "# Raise it.\nmemory: 1Gi\n"
	)
	for _, test := range []struct {
		format, text, from, to string
		status                 int
		want                   string
	}{
		{"json", document, "A.", "B.", 0, ""},
		{"json", document, `[`, `[{"code":"new"},`, 0, ""},
		{"json", document, `"ok"`, `"failing"`, 0, "answer.state ok -> failing"},
		{"json", document, "web", "api", 0, "key web -> api"},
		{"json", document, `,{"code":"idle"}`, "", 0, "code idle -> none"},
		{"fail-on-info", "", "", "", 2, "fail-on-info exits 0 -> 2"},
		{"patch", patch, "Raise", "Increase", 0, ""},
		{"patch", patch, "1Gi", "2Gi", 0, "patch becomes " + editsOf("patch", "memory: 2Gi\n")},
		{"json", document, `"summary"`, `"text"`, 0, "lost json .answer.summary"},
		{"json", document, `"A."`, `["A."]`, 0, "json .answer.summary: string -> list"},
		{"csv", "code,name\n", ",name", "", 0, "lost csv .name"},
		{"csv", "code,name\n", "name", "name,age", 0, ""},
		{"prometheus", "# TYPE pods gauge\n", "pods", "pod_count", 0, "lost prometheus .pods"},
		{"text-no-headers", "web  1  2Gi\n", "  2Gi", "", 0, "text-no-headers .row: 3 columns -> 2 columns"},
		{"text-no-headers", "web  1  2Gi\n", "1  2Gi", "2Gi   1", 0, "text-no-headers .row: another order of columns"},
		{"text-no-headers", "web  1  2Gi\n", "2Gi", "3Gi", 0, ""},
		{"diff", "+a\n", "+a\n", "", 0, "diff becomes empty"},
	} {
		now := output{Stdout: strings.Replace(test.text, test.from, test.to, 1), Status: test.status}
		if got := breaksOf([]pair{{test.format, output{Stdout: test.text}, now}}); got != test.want {
			t.Errorf("%s, %s to %s: got %q, want %q", test.format, test.from, test.to, got, test.want)
		}
	}
}

func TestACorrectionAcceptsOnlyItsOwnChange(t *testing.T) {
	file := filepath.Join(t.TempDir(), "corrections")
	os.WriteFile(file, []byte("# A header.\n\ncase:3: json exits 0 -> 2\n"), 0o600)
	if _, err := readCorrections(file); err == nil {
		t.Error("a correction without a reason is accepted")
	}
	os.WriteFile(file, []byte("# A reason.\ncase:3: json exits 0 -> 2\n"), 0o600)
	accepted, err := readCorrections(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		run, breaks string
		want        bool
	}{
		{"case:3", "json exits 0 -> 2", true},
		{"case:3", "json exits 0 -> 1", false},
		{"case:3", "", false},
		{"case:9", "json exits 0 -> 2", false},
		{"case:9", "", true},
	} {
		if got := checkBreaks(io.Discard, map[string]string{test.run: test.breaks}, accepted); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
