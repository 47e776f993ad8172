package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"strings"

	"golang.org/x/tools/go/packages"
)

// compiledModules are those that CI compiles anyway. The others import the kubelet or Karpenter, which take minutes to compile.
var compiledModules = []string{".", "test/integration", "test/krew", "test/page"}

const buildTags = "-tags=bench,programs,soak"

// loadRepository returns every Go file of the repository, with the types of its imports if it is part of a compiled module.
func loadRepository(root string) ([]*packages.Package, error) {
	var all []*packages.Package
	for _, module := range compiledModules {
		loaded, err := loadModule(filepath.Join(root, module), "./...")
		if err != nil {
			return nil, err
		}
		all = append(all, loaded...)
	}
	compiled := map[string]bool{}
	for _, pkg := range all {
		for _, name := range pkg.GoFiles {
			compiled[name] = true
		}
	}
	others, err := otherFiles(root, compiled)
	if err != nil {
		return nil, err
	}
	for _, names := range others {
		pkg, err := loadWithoutImports(names)
		if err != nil {
			return nil, err
		}
		all = append(all, pkg)
	}
	return all, nil
}

func loadModule(dir string, patterns ...string) ([]*packages.Package, error) {
	loaded, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax, Dir: dir, Tests: true, BuildFlags: []string{buildTags}}, patterns...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(loaded) > 0 {
		return nil, fmt.Errorf("the module in %s does not compile", dir)
	}
	return loaded, nil
}

// otherFiles returns the Go files below root that are not compiled, by directory.
func otherFiles(root string, compiled map[string]bool) (map[string][]string, error) {
	files := map[string][]string{}
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := name != root && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (hidden || entry.Name() == "testdata" || entry.Name() == "node_modules") {
			return filepath.SkipDir
		}
		if filepath.Ext(name) == ".go" && !compiled[name] {
			dir := filepath.Dir(name)
			files[dir] = append(files[dir], name)
		}
		return nil
	})
	return files, err
}

// loadWithoutImports type-checks the files of one directory as far as that is possible without their imports.
func loadWithoutImports(names []string) (*packages.Package, error) {
	dir := filepath.Dir(names[0])
	pkg := &packages.Package{
		ID:         dir,
		PkgPath:    dir,
		Name:       filepath.Base(dir),
		Fset:       token.NewFileSet(),
		TypesInfo:  &types.Info{Defs: map[*ast.Ident]types.Object{}},
		TypesSizes: types.SizesFor("gc", "amd64"),
	}
	for _, name := range names {
		file, err := parser.ParseFile(pkg.Fset, name, nil, 0)
		if err != nil {
			return nil, err
		}
		pkg.Syntax = append(pkg.Syntax, file)
	}
	// The errors are the missing imports.
	config := types.Config{Importer: noImports{}, Error: func(error) {}}
	pkg.Types, _ = config.Check(dir, pkg.Fset, pkg.Syntax, pkg.TypesInfo)
	return pkg, nil
}

type noImports struct{}

func (noImports) Import(string) (*types.Package, error) {
	return nil, errors.New("not loaded")
}
