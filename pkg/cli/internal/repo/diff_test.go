package repo

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

var hasGNUPatch = sync.OnceValue(func() bool {
	version, err := exec.Command("patch", "--version").Output()
	return err == nil && strings.HasPrefix(string(version), "GNU patch")
})

// applyWithBothTools applies a diff with git, and requires that GNU patch gives the same files without an offset or fuzz.
func applyWithBothTools(t *testing.T, dir string, diff Diff) {
	t.Helper()
	copied := readFiles(t, dir).save(t)
	gitApply(t, dir, diff)
	t.Run("patch", func(t *testing.T) {
		if !hasGNUPatch() {
			prerequisite.Missing(t, "GNU patch is not installed")
		}
		cmd := exec.Command("patch", "-p1", "--force", "--fuzz=0", "--directory", copied)
		cmd.Stdin = strings.NewReader(diff.Patch())
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "#") { // as in "Hunk #1 succeeded at 45"
			t.Errorf("patch: %v: %s\n%s", err, out, diff.Patch())
		}
		if difference := cmp.Diff(readFiles(t, dir), readFiles(t, copied)); difference != "" {
			t.Errorf("files (-git +patch):\n%s", difference)
		}
	})
}

func readFiles(t *testing.T, dir string) files {
	t.Helper()
	texts := files{}
	noError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		texts[name] = string(text)
		return err
	}))
	return texts
}

// TestDiffAppliesAtItsOwnLine edits one of three equal blocks, in which random lines end the context.
func TestDiffAppliesAtItsOwnLine(t *testing.T) {
	const limit = "memory: 256Mi\n"
	for i := range *scenes {
		random := rand.New(rand.NewPCG(*seed, uint64(i)))
		var lines []string
		for key := range strings.SplitSeq("abcdefgh"[:1+random.IntN(8)], "") {
			lines = append(lines, key+pick(random, ": true\n", ": true\n", ": 30s\n"))
		}
		block := strings.Join(slices.Insert(lines, random.IntN(len(lines)+1), limit), "")
		blocks := []string{block, block, block}
		lineEnd := pick(random, "\n", "\n", "\r\n")
		missingEnd := pick(random, "", "", lineEnd)
		text := func() string {
			return strings.TrimSuffix(strings.ReplaceAll(strings.Join(blocks, "---\n"), "\n", lineEnd), missingEnd)
		}
		before := text()
		edit := strings.NewReplacer(limit, pick(random, "memory: 1Gi\n", limit+"cpu: 1\n", ""), "a: true", pick(random, "a: true", "a: false"))
		blocks[random.IntN(len(blocks))] = edit.Replace(block)

		hunks, _ := hunksOf([]byte(before), []byte(text()))
		diff := Diff{Files: []FileDiff{{Path: "all.yaml", Hunks: hunks}}}
		dir := files{"all.yaml": before}.save(t)
		applyWithBothTools(t, dir, diff)
		if got := readFiles(t, dir)["all.yaml"]; got != text() {
			t.Errorf("scene %d: got %q, want %q, after:\n%s", i, got, text(), diff.Patch())
		}
	}
}
