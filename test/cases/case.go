// Package cases loads the test cases in its testdata directory, and checks their assertions. CONTRIBUTING.md describes the format.
package cases

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

// Case is one txtar file: why its answers are right, the commands with their assertions, and the input.
type Case struct {
	// Name is the file's path without the extension, such as "memory/python-leak".
	Name string
	Why  string
	Runs []Run

	file   string
	inline []txtar.File
	// archives are the inputs that are too large to read. Their paths are relative to the directory of file.
	archives []string
}

// Run is one command of a case.
type Run struct {
	Case *Case
	Line int
	// Args follow "kubectl noderes". Their paths are relative to the directory that [Case.Extract] fills.
	Args       []string
	Assertions []Assertion
}

// Parse reads a case. It rejects whatever a runner could only ignore.
func Parse(name string, data []byte) (*Case, error) {
	archive := txtar.Parse(data)
	c := &Case{Name: name, inline: archive.Files}
	for i, line := range strings.Split(string(archive.Comment), "\n") {
		if err := c.addLine(i+1, strings.TrimSpace(line)); err != nil {
			return nil, fmt.Errorf("%s%s:%d: %w", name, Extension, i+1, err)
		}
	}
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("%s%s: %w", name, Extension, err)
	}
	return c, nil
}

func (c *Case) addLine(number int, line string) error {
	if comment, ok := strings.CutPrefix(line, "#"); ok {
		if len(c.Runs) == 0 {
			c.Why = strings.TrimSpace(c.Why + comment)
		}
		return nil
	}
	words, err := splitWords(line)
	if err != nil || len(words) == 0 {
		return err
	}
	switch {
	case words[0] == "archive" && len(words) == 2:
		c.archives = append(c.archives, words[1])
	case words[0] == "noderes" && len(words) > 1:
		c.Runs = append(c.Runs, Run{Case: c, Line: number, Args: words[1:]})
	case len(c.Runs) == 0:
		return fmt.Errorf("%q comes before the first command", words[0])
	default:
		assertion, err := parseAssertion(number, words)
		if err != nil {
			return err
		}
		run := &c.Runs[len(c.Runs)-1]
		run.Assertions = append(run.Assertions, assertion)
	}
	return nil
}

func (c *Case) validate() error {
	if c.Why == "" {
		return errors.New("start the case with a comment that says why its answer is right")
	}
	if len(c.Runs) == 0 {
		return errors.New("the case has no command")
	}
	for _, run := range c.Runs {
		if len(run.Assertions) == 0 {
			return fmt.Errorf("the command in line %d has no assertion", run.Line)
		}
	}
	seen := map[string]bool{}
	for _, name := range c.fileNames() {
		if !fs.ValidPath(name) || seen[name] {
			return fmt.Errorf("the file name %q is invalid or repeated", name)
		}
		seen[name] = true
	}
	return nil
}

// fileNames returns the paths that [Case.Extract] writes.
func (c *Case) fileNames() []string {
	var names []string
	for _, file := range c.inline {
		names = append(names, file.Name)
	}
	for _, archive := range c.archives {
		names = append(names, path.Base(archive))
	}
	return names
}

// splitWords splits a line at spaces, as testscript does: single quotes keep spaces, and a doubled one within them is a quote.
func splitWords(line string) ([]string, error) {
	var words []string
	for line != "" {
		match := nextWord.FindStringSubmatch(line)
		if match == nil {
			return nil, fmt.Errorf("misplaced or empty quotes in %q", line)
		}
		words = append(words, match[1]+strings.ReplaceAll(match[2], "''", "'"))
		line = line[len(match[0]):]
	}
	return words, nil
}

var nextWord = regexp.MustCompile(`^(?:([^' ]+)|'((?:[^']|'')+)')(?: +|$)`)

// NamesCode reports whether an assertion of the case expects or forbids a finding's code.
func (c *Case) NamesCode(code string) bool {
	for _, run := range c.Runs {
		for _, assertion := range run.Assertions {
			if slices.Contains(assertion.Codes(), code) {
				return true
			}
		}
	}
	return false
}

// Name identifies the run among those of all cases.
func (r Run) Name() string { return fmt.Sprintf("%s:%d", r.Case.Name, r.Line) }

// Bundle returns the name of the bundle that the run reads, as [Files] takes it, and the other arguments. The name is empty if the run
// reads anything else with --from.
func (r Run) Bundle() (name string, question []string) {
	i := slices.Index(r.Args[:len(r.Args)-1], "--from")
	if i < 0 {
		return "", r.Args
	}
	name = r.Case.Name + "/" + strings.TrimSuffix(r.Args[i+1], archiveExtension)
	question = slices.Concat(r.Args[:i], r.Args[i+2:])
	if slices.Contains(question, "--from") || !slices.Contains(r.Case.Bundles(), name) {
		return "", r.Args
	}
	return name, question
}
