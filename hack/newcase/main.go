// Command newcase turns a small bundle into a test case, to which its author adds the reason and the assertions.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/tools/txtar"

	"github.com/noderes/kubectl-noderes/test/cases"
)

// maxInlineBytes is about what a reviewer can still read.
const maxInlineBytes = 100 << 10

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "Usage: go run ./hack/newcase QUESTION/NAME BUNDLE.tar.gz")
		os.Exit(2)
	}
	if err := create(cases.Dir, os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	fmt.Printf("Add the reason, the command and its assertions to test/cases/testdata/%s%s\n", os.Args[1], cases.Extension)
}

func create(dir, name, bundle string) error {
	if _, err := os.Stat(filepath.Join(dir, name+cases.Extension)); err == nil {
		return errors.New("the case exists already")
	}
	files, err := cases.Unpack(bundle)
	if err != nil {
		return fmt.Errorf("%s: %w", bundle, err)
	}
	if text, ok := inline(files); ok {
		return cases.WriteFiles(dir, map[string][]byte{name + cases.Extension: text})
	}
	packed, err := os.ReadFile(bundle)
	if err != nil {
		return err
	}
	text := fmt.Appendf(nil, "#\n\narchive %s/bundle.tar.gz\n\nnoderes explain --from bundle.tar.gz\n", filepath.Base(name))
	return cases.WriteFiles(dir, map[string][]byte{name + cases.Extension: text, name + "/bundle.tar.gz": packed})
}

// inline returns a case that contains the files, and whether they are small enough and survive that form.
func inline(files map[string][]byte) ([]byte, bool) {
	archive := &txtar.Archive{Comment: []byte("#\n\nnoderes explain --from bundle\n\n")}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		data := files[name]
		var indented bytes.Buffer
		if strings.HasSuffix(name, ".json") && json.Indent(&indented, data, "", "  ") == nil {
			data = indented.Bytes()
		}
		archive.Files = append(archive.Files, txtar.File{Name: "bundle/" + name, Data: data})
	}
	text := txtar.Format(archive)
	isText := utf8.Valid(text) && !bytes.ContainsRune(text, 0)
	hasSameFiles := len(txtar.Parse(text).Files) == len(files)
	return text, isText && hasSameFiles && len(text) <= maxInlineBytes
}
