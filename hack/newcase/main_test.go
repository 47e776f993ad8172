package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/noderes/kubectl-noderes/test/cases"
)

func TestOnlySmallTextIsInlined(t *testing.T) {
	for data, want := range map[string]bool{
		"max 100000\n": true, "java\x00-Xmx1g": false, "a\n-- b --\n": false, string(bytes.Repeat([]byte("a"), maxInlineBytes)): false,
	} {
		if _, got := inline(map[string][]byte{"file": []byte(data)}); got != want {
			t.Errorf("%.20q: inlined is %t", data, got)
		}
	}
}

func TestNewCaseLoadsOnceItIsCompleted(t *testing.T) {
	dir := t.TempDir()
	bundle := cases.Path(t, "recordings/smt2-k612/bundle")
	if err := create(dir, "memory/new", bundle); err != nil {
		t.Fatal(err)
	}
	if create(dir, "memory/new", bundle) == nil {
		t.Error("the case was overwritten")
	}
	if _, err := cases.Load(dir); err == nil {
		t.Error("a case without a reason was loaded")
	}
	file := filepath.Join(dir, "memory", "new.txtar")
	text, _ := os.ReadFile(file)
	os.WriteFile(file, []byte("# A reason.\n"+string(text)+"exit 0\n"), 0o644)
	all, err := cases.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cases.Unpack(filepath.Join(all[0].TempDir(t), "bundle.tar.gz")); err != nil {
		t.Error(err)
	}
}
