// Command plaingo reports five habits that make Go code hard to read, and code that go fix would modernize. Run it in the root of the
// repository.
package main

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/checker"
	"golang.org/x/tools/go/analysis/passes/modernize"
	"golang.org/x/tools/go/packages"
)

var analyzers = []*analysis.Analyzer{tupleAnalyzer, headerAnalyzer, emptyCaseAnalyzer, mixedLogicAnalyzer, letterAnalyzer}

// modernizers are the analyzers of go fix, without inline and omitzero. One that needs facts would have to parse every dependency.
var modernizers = slices.DeleteFunc(slices.Clone(modernize.Suite), func(a *analysis.Analyzer) bool { return len(a.FactTypes) > 0 })

//go:embed older.txt
var olderList string

func main() {
	problems, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(2)
	}
	for _, problem := range problems {
		fmt.Println(problem)
	}
	if len(problems) > 0 {
		os.Exit(1)
	}
}

// run checks the packages of the main module that match the patterns, or the whole repository if there are none.
func run(patterns []string) ([]string, error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	older, err := olderFiles(root)
	if err != nil {
		return nil, err
	}
	var loaded []*packages.Package
	if len(patterns) > 0 {
		loaded, err = loadModule(root, patterns...)
	} else {
		loaded, err = loadRepository(root)
	}
	if err != nil {
		return nil, err
	}
	return check(loaded, root, older)
}

// olderFiles returns the files that the checks skip. A name without a file is an error, because new code could take that name.
func olderFiles(root string) (map[string]bool, error) {
	files := map[string]bool{}
	for line := range strings.Lines(olderList) {
		name := strings.TrimSpace(line)
		if strings.HasPrefix(name, "#") {
			continue
		}
		if _, err := os.Stat(filepath.Join(root, name)); err != nil {
			return nil, fmt.Errorf("hack/plaingo/older.txt: %w", err)
		}
		files[name] = true
	}
	return files, nil
}

// check returns the diagnostics outside the older files, sorted and without the repetitions of a package's test variant.
func check(loaded []*packages.Package, root string, older map[string]bool) ([]string, error) {
	graph, err := checker.Analyze(analyzers, loaded, nil)
	if err != nil {
		return nil, err
	}
	// The modernizers need the types of all imports.
	compiled := slices.DeleteFunc(slices.Clone(loaded), func(pkg *packages.Package) bool { return len(pkg.GoFiles) == 0 })
	modernized, err := checker.Analyze(modernizers, compiled, nil)
	if err != nil {
		return nil, err
	}
	var problems []string
	for _, action := range slices.Concat(graph.Roots, modernized.Roots) {
		if action.Err != nil {
			return nil, action.Err
		}
		for _, diagnostic := range action.Diagnostics {
			position := action.Package.Fset.Position(diagnostic.Pos)
			name, inRepository := strings.CutPrefix(filepath.ToSlash(position.Filename), filepath.ToSlash(root)+"/")
			if inRepository && !older[name] {
				problems = append(problems, fmt.Sprintf("%s:%d:%d: %s (%s)", name, position.Line, position.Column, diagnostic.Message, action.Analyzer.Name))
			}
		}
	}
	slices.Sort(problems)
	return slices.Compact(problems), nil
}
