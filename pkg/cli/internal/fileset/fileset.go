// Package fileset reads the objects of -f and -k for every command: plain manifests, kustomizations and Terraform. For any other
// wrapping it names the command that renders it.
package fileset

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// Options say what to read.
type Options struct {
	// Names are files, directories and patterns; "-" is In.
	Names     []string
	In        io.Reader
	Recursive bool
	// Budgets also accepts blocks of disruption budgets, as [manifest.ReadWithBudgets] does.
	Budgets bool
}

// Files are the objects that were read, and the places whose objects only another tool can render.
type Files struct {
	Objects    []Object
	Unrendered []Unrendered
}

// Object is one object, with how it was made.
type Object struct {
	manifest.Object
	// Overlay is the directory of the kustomization that built it.
	Overlay string
	// Unknown are the paths of the fields that depend on a Terraform expression. JSON lacks them.
	Unknown [][]string
	// Unrendered is true for an object that stands for others, such as a HelmRelease.
	Unrendered bool
}

// Manifests are the objects without how they were made.
func (f *Files) Manifests() []manifest.Object {
	objects := make([]manifest.Object, len(f.Objects))
	for i, o := range f.Objects {
		objects[i] = o.Object
	}
	return objects
}

const (
	maxFile    = 4 << 20
	maxObjects = 200_000
)

type reader struct {
	Options
	Files
}

// Read reads every name. A directory with a kustomization is built.
func Read(o Options) (*Files, error) {
	r := &reader{Options: o}
	for i, name := range o.Names {
		if name == "-" && slices.Contains(o.Names[:i], "-") {
			return nil, errors.New("standard input can be read only once")
		}
		if err := r.name(name); err != nil {
			return nil, err
		}
	}
	return &r.Files, nil
}

func (r *reader) name(name string) error {
	info, err := os.Stat(name)
	if name != "-" && err == nil && info.IsDir() {
		return r.directory(name)
	}
	if matches, _ := filepath.Glob(name); errors.Is(err, fs.ErrNotExist) && len(matches) > 0 {
		return r.paths(matches)
	}
	if isKustomization(name) && err == nil {
		return r.build(filepath.Dir(name))
	}
	return r.file(name)
}

// paths reads what a pattern or a directory has. A kustomization among them stands for the files below it.
func (r *reader) paths(paths []string) error {
	var dirs []string
	for _, path := range paths {
		if isKustomization(path) {
			dirs = append(dirs, filepath.Dir(path))
		}
	}
	for _, path := range paths {
		if slices.ContainsFunc(dirs, func(dir string) bool { return isBelow(path, dir) }) {
			continue
		}
		if err := r.name(path); err != nil && !errors.Is(err, manifest.ErrEmpty) {
			return err
		}
	}
	for _, dir := range overlays(dirs) {
		if err := r.build(dir); err != nil {
			return err
		}
	}
	return nil
}

func isBelow(path, dir string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

var extensions = []string{".json", ".yaml", ".yml", ".tf"}

func (r *reader) directory(dir string) error {
	var paths []string
	root := dir + string(filepath.Separator) // follows a link
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir():
			if path != root && (!r.Recursive || entry.Name() == ".terraform") {
				return fs.SkipDir
			}
		case entry.Name() == "Chart.yaml":
			return fmt.Errorf("%s is a Helm chart: %s", filepath.Dir(path), renderWith("helm template "+filepath.Dir(path)))
		case isKustomization(path) || slices.Contains(extensions, filepath.Ext(path)):
			if info, err := os.Stat(path); err != nil || !info.IsDir() {
				paths = append(paths, path)
			}
		}
		return nil
	})
	if err == nil && len(paths) == 0 {
		err = fmt.Errorf("%s has no kustomization and no file that ends in .yaml, .yml, .json or .tf", dir)
		if !r.Recursive {
			err = fmt.Errorf("%w; use --recursive to include subdirectories", err)
		}
	}
	if err != nil {
		return err
	}
	return r.paths(paths)
}

func (r *reader) file(name string) error {
	if filepath.Ext(name) == ".tf" {
		return r.terraform(name)
	}
	read := manifest.Read
	if r.Budgets {
		read = manifest.ReadWithBudgets
	}
	objects, err := read(r.In, []string{name}, false)
	if command := rendererOfFile(name); err != nil && command != "" && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; %s", err, renderWith(command))
	}
	if err != nil {
		return err
	}
	return r.add(objects, Object{})
}

// add takes how the objects were made from like.
func (r *reader) add(objects []manifest.Object, like Object) error {
	for _, o := range objects {
		command := rendererOfObject(o)
		if like.Unrendered = command != ""; like.Unrendered {
			r.Unrendered = append(r.Unrendered, Unrendered{Name: strings.TrimSpace(o.Kind+" "+o.Name) + " in " + o.File, Command: command})
		}
		like.Object = o
		if r.Objects = append(r.Objects, like); len(r.Objects) > maxObjects {
			return fmt.Errorf("%s: more than %d objects", o.File, maxObjects)
		}
	}
	return nil
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err == nil && len(data) > maxFile {
		err = fmt.Errorf("%s: larger than %d MiB", name, maxFile>>20)
	}
	return data, errors.Join(err, f.Close())
}
