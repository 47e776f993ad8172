package main

import (
	"maps"
	"strings"
	"testing"
)

func TestDifferencesAreGroupedByKind(t *testing.T) {
	const document = `{"answer":{"code":"oom","confidence":"proven","fix":{"edits":[{"patch":{"limits":{"memory":"1Gi"}}}]}},"findings":[{"code":"oom","summary":"A."}]}`
	text := pair{"text", output{Stdout: "a"}, output{Stdout: "b"}}
	for _, c := range []struct {
		from, to string
		status   int
		want     []difference
	}{
		{"", "", 1, []difference{{exitStatus, "0 -> 1 "}}},
		{"proven", "likely", 0, []difference{{lead, "oom proven -> oom likely"}}},
		{"1Gi", "2Gi", 0, []difference{{fixEdits, "oom: limits.memory=1Gi -> limits.memory=2Gi"}}},
		{`"A."`, `"B.","key":"k"`, 0, []difference{{otherJSON, "~findings[].summary"}, {otherJSON, "+findings[].key"}, {textOnly, "text"}}},
		{`"findings":[`, `"findings":[{"code":"new"},`, 0, []difference{{otherJSON, "+findings[].code=new"}, {otherJSON, "+findings" + orderField}, {textOnly, "text"}}},
		{`{"answer"`, `{ "answer"`, 0, []difference{{textOnly, "json"}, {textOnly, "text"}}},
	} {
		got := summary{}
		want := summary{}
		got.add("run", []pair{{"json", output{Stdout: document}, output{Stdout: strings.Replace(document, c.from, c.to, 1), Status: c.status}}, text})
		for _, d := range c.want {
			want[d] = nil
		}
		if !maps.EqualFunc(got, want, func(names, _ []string) bool { return len(names) == 1 }) {
			t.Errorf("%s to %s: %v, want %v", c.from, c.to, got, c.want)
		}
	}
}

func TestALostFixIsReportedWhateverTheLead(t *testing.T) {
	const was = `{"answer":{"code":"oom","fix":{"command":"kubectl","edits":[{"type":"merge"}]}}}`
	for now, want := range map[string]string{
		`{"answer":{"code":"oom","fix":{"edits":[{"type":"merge"}]}}}`: "command: oom -> oom",
		`{"answer":{"code":"healthy"}}`:                                "edits: oom -> healthy",
	} {
		got := summary{}
		got.add("run", []pair{{"json", output{Stdout: was}, output{Stdout: now}}})
		if got[difference{lostFix, want}] == nil {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}
