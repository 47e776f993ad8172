package repo

import (
	"slices"
	"strings"
	"testing"
)

func TestIgnoresWhatGitIgnores(t *testing.T) {
	checkout := files{
		".gitignore":      "# output\ndist/\n/top.yaml\n*.gen.y[a]ml\n!keep.gen.yaml\nout/*\n!out/kept.yaml\na/**/z.yaml\n!dist/api.yaml\n",
		"apps/.gitignore": "/local\n!b.gen.yaml\n",
	}
	for name := range strings.FieldsSeq(`dist/api.yaml apps/dist/api.yaml dist/tracked.yaml district/api.yaml top.yaml apps/top.yaml a.gen.yaml keep.gen.yaml
		apps/b.gen.yaml out/api.yaml out/kept.yaml a/z.yaml a/b/c/z.yaml apps/local/api.yaml local/api.yaml`) {
		checkout[name] = ""
	}
	dir := checkout.save(t)
	git(t, dir, "", "init")
	git(t, dir, "", "add", "--force", "dist/tracked.yaml")
	ignored := strings.Fields(git(t, dir, "", "ls-files", "--others", "--ignored", "--exclude-standard"))
	for name := range checkout {
		if got := readGit(dir).ignores(name); got != slices.Contains(ignored, name) {
			t.Errorf("%s: ignored is %t, but Git ignores %q", name, got, ignored)
		}
	}
}
