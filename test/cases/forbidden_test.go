package cases

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// productText returns the string literals and the tables of the plugin.
func productText(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	err := filepath.WalkDir(filepath.Join(Root, "pkg"), func(file string, entry fs.DirEntry, err error) error {
		isProduct := slices.Contains([]string{".go", ".yaml"}, filepath.Ext(file)) && !strings.HasSuffix(file, "_test.go")
		switch {
		case err != nil:
			return err
		case entry.Name() == "testdata":
			return fs.SkipDir
		case !isProduct:
			return nil
		}
		data, err := os.ReadFile(file)
		if filepath.Ext(file) == ".go" {
			writeLiterals(&text, data)
		} else {
			text.Write(data)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func writeLiterals(text *strings.Builder, source []byte) {
	var tokens scanner.Scanner
	tokens.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	for {
		_, kind, literal := tokens.Scan()
		if kind == token.EOF {
			return
		}
		if kind == token.STRING {
			text.WriteString(literal + "\n")
		}
	}
}

// An assertion cannot fail if it forbids a sentence that is neither in the plugin nor in the input.
func TestForbiddenSentencesCanBePrinted(t *testing.T) {
	isSentence := regexp.MustCompile(`^[A-Za-z][a-z']*( [a-z']+){2,}$`).MatchString
	product := productText(t)
	isPrintable := map[string]bool{}
	for _, c := range All() {
		for _, run := range c.Runs {
			for _, assertion := range run.Assertions {
				for _, value := range assertion.Values {
					if !assertion.Not || !isSentence(value) || isPrintable[value] {
						continue
					}
					isPrintable[value] = strings.Contains(product, value)
					isInFile := func(file txtar.File) bool { return strings.Contains(string(file.Data), value) }
					if !isPrintable[value] && !slices.ContainsFunc(c.inline, isInFile) {
						t.Errorf("%s:%d: no string of the plugin has %q; forbid a code, reason, actor or cause instead", c.Name, assertion.Line, value)
					}
				}
			}
		}
	}
}
