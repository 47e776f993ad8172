package fileset

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/safeyaml"
)

// This file describes inputs that are not rendered, so that two revisions of them can be compared.

func digestOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// toJSON is for values that were decoded from JSON, YAML or HCL.
func toJSON(value any) []byte {
	data, _ := json.Marshal(value)
	return data
}

// plain converts a typed value to maps, lists and scalars.
func plain(value any) any {
	var converted any
	_ = json.Unmarshal(toJSON(value), &converted)
	return converted
}

// textContent returns the keys and values of a text with one YAML or JSON document, so that comments do not count. It returns the
// digest of any other text.
func textContent(text []byte) any {
	const maxParsed = 1 << 20
	if len(text) > maxParsed || bytes.Contains(bytes.TrimSpace(text), []byte("\n---")) {
		return digestOf(text)
	}
	data, err := safeyaml.ToJSON(text)
	isCollection := err == nil && (data[0] == '{' || data[0] == '[')
	// A template can look like a comment, and its output need not be one.
	if !isCollection || bytes.Contains(text, []byte("{{")) {
		return contentWithDigest(data, text)
	}
	return json.RawMessage(data)
}

// contentWithDigest keeps the keys of a template that is also valid YAML, and adds a digest of the lines that have its actions.
func contentWithDigest(data, text []byte) any {
	var fields map[string]json.RawMessage
	if json.Unmarshal(data, &fields) != nil || fields == nil {
		return digestOf(text)
	}
	var actions []byte
	for line := range bytes.Lines(text) {
		if bytes.Contains(line, []byte("{{")) {
			actions = append(actions, line...)
		}
	}
	fields["(template actions)"] = toJSON(digestOf(actions))
	return fields
}

// fileDigest reads a file of any size.
func fileDigest(path string) string {
	if !isRegular(path) {
		return "no file"
	}
	file, err := os.Open(path)
	if err != nil {
		return "unreadable"
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return "unreadable"
	}
	return hex.EncodeToString(hash.Sum(nil))
}

// content describes a file or a directory that a file in dir refers to, and marks what it reads as used. What may not be read is
// described by its place, so it counts as changed unless both revisions refer to the very same file.
func (r *reader) content(dir, path string) any {
	path = realPath(path)
	if !r.mayRead(dir, path) {
		return outside(path)
	}
	r.used[path] = true
	r.covered[path] = true
	if isDir(path) {
		return r.directoryContent(path)
	}
	data, err := readFile(path)
	if err != nil || !isYAMLOrJSON(path) {
		return fileDigest(path)
	}
	return textContent(data)
}

func outside(path string) string { return "outside: " + digestOf([]byte(path)) }

// directoryContent describes each file below dir, by its relative path. It gives the keys of the files that have values, and a
// digest of the others. Documentation does not count.
func (r *reader) directoryContent(dir string) map[string]any {
	files := map[string]any{}
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		name := relativeTo(dir, path)
		switch {
		case err != nil:
			files[name] = "unreadable"
		case entry.IsDir() && slices.Contains(toolDirectories, entry.Name()):
			return fs.SkipDir
		case entry.IsDir() || strings.EqualFold(filepath.Ext(name), ".md"):
			return nil
		case !r.mayRead(dir, path):
			files[name] = outside(realPath(path))
		case isDir(path):
			files[name] = r.linkedContent(path)
		case strings.HasPrefix(name, "templates/"):
			files[name] = templateContent(path)
		case !strings.Contains(name, "/") || strings.Contains(name, "values"):
			files[name] = r.content(dir, path)
		default:
			files[name] = fileDigest(path)
		}
		return nil
	})
	return files
}

// linkedContent describes the target of a link to a directory once, because links can form a cycle.
func (r *reader) linkedContent(link string) any {
	target := realPath(link)
	if r.used[target] {
		return r.relative(target)
	}
	return r.content(filepath.Dir(link), target)
}

// referencedFiles describes the files that the strings in a value name, relative to dir.
func (r *reader) referencedFiles(dir string, value any) map[string]any {
	files := map[string]any{}
	visitStrings(value, func(text string) {
		if path := resolve(dir, text); !filepath.IsAbs(text) && isRegular(path) {
			files[text] = r.content(dir, path)
		}
	})
	return files
}

// visitStrings calls visit for each string value in maps and lists.
func visitStrings(value any, visit func(text string)) {
	switch value := value.(type) {
	case string:
		visit(value)
	case []any:
		for _, item := range value {
			visitStrings(item, visit)
		}
	case map[string]any:
		for _, item := range value {
			visitStrings(item, visit)
		}
	}
}
