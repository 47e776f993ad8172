package cases

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

func TestEveryArchiveIsNamedByACase(t *testing.T) {
	named := map[string]bool{}
	for _, c := range All() {
		named[c.file] = true
		for _, archive := range c.Archives() {
			named[archive] = true
		}
	}
	for _, dir := range []string{Dir, filepath.Join(Root, "pkg")} {
		err := filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || named[file] {
				return err
			}
			if dir == Dir || strings.Contains(entry.Name(), ".tar.") {
				t.Errorf("no case names %s", file)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
