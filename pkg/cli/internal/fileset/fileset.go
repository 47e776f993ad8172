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
	// Head is set when the names are the base revision of other files. A base may be missing or empty, and a named file that is
	// invalid becomes an [Unread] entry.
	Head *Files
}

// Files are the objects that were read, and the places whose objects only another tool can render.
type Files struct {
	Objects []Object
	Unread  []Unread
	Skipped []Skipped
}

// Object is a manifest with information about where it came from. An unknown value stays in its JSON, as a string or key that
// contains ${...}.
type Object struct {
	manifest.Object
	// Overlay is the directory of the kustomization that built it.
	Overlay string
	// Source is the same for the same object in another checkout: its file, overlay or Terraform address, relative to the argument.
	Source string
	// Unknown are the paths of the fields that depend on a Terraform expression. JSON lacks them.
	Unknown [][]string
	// Unrendered is true for an object that stands for others, such as a HelmRelease. Advice then says how to render them.
	Unrendered bool
	Advice     string
}

// Manifests returns the plain manifests of all objects, without their kustomize and Terraform details.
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

// Read reads the objects in all the files, directories and glob patterns of o.Names. A directory with a kustomization is built.
func Read(o Options) (*Files, error) {
	r := &reader{Options: o}
	for i, name := range o.Names {
		if name == "-" && slices.Contains(o.Names[:i], "-") {
			return nil, errors.New("standard input can be read only once")
		}
		if err := r.readPath(name); err != nil {
			return nil, err
		}
	}
	return &r.Files, nil
}

// readPath reads one -f argument: a directory, a glob pattern, a kustomization, a file, or "-" for standard input.
func (r *reader) readPath(name string) error {
	info, err := os.Stat(name)
	if name != "-" && err == nil && info.IsDir() {
		return r.readDir(name)
	}
	if matches, _ := filepath.Glob(name); errors.Is(err, fs.ErrNotExist) && len(matches) > 0 {
		return r.readPaths(matches)
	}
	if isKustomization(name) && err == nil {
		return r.buildKustomization(filepath.Dir(name))
	}
	return r.readManifestFile(name)
}

// readPaths reads the files that a glob pattern or a directory yielded. Files in or below a kustomization's directory are not read
// directly; the top-level kustomizations are built instead.
func (r *reader) readPaths(paths []string) error {
	var dirs []string
	for _, path := range paths {
		if isKustomization(path) {
			dirs = append(dirs, filepath.Dir(path))
		}
	}
	for _, path := range paths {
		if slices.ContainsFunc(dirs, func(dir string) bool { return isInDir(path, dir) }) {
			continue
		}
		if err := r.readPath(path); err != nil && !errors.Is(err, manifest.ErrEmpty) {
			return err
		}
	}
	for _, dir := range topLevelOverlays(dirs) {
		if err := r.buildKustomization(dir); err != nil {
			return err
		}
	}
	return nil
}

// isInDir reports whether path is dir or lies below it.
func isInDir(path, dir string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

var extensions = []string{".json", ".yaml", ".yml", ".tf"}

// readDir reads the manifests, Terraform files and kustomizations in a directory, and in its subdirectories if r.Recursive is set.
// A Helm chart is an error that says how to render it.
func (r *reader) readDir(dir string) error {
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
			return fmt.Errorf("%s is a Helm chart: %s", filepath.Dir(path), renderAdvice("helm template "+filepath.Dir(path)))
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
	return r.readPaths(paths)
}

// readManifestFile reads a YAML, JSON or Terraform file. If the file's name suggests a template, an error says how to render it.
func (r *reader) readManifestFile(name string) error {
	if filepath.Ext(name) == ".tf" {
		return r.readTerraformFile(name)
	}
	read := manifest.Read
	if r.Budgets {
		read = manifest.ReadWithBudgets
	}
	objects, err := read(r.In, []string{name}, false)
	if command := renderCommandForFile(name); err != nil && command != "" && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; %s", err, renderAdvice(command))
	}
	if err != nil {
		return err
	}
	return r.add(objects, Object{})
}

// add appends manifests to the result, each with the overlay and unknown fields of origin.
// It also records the objects that another tool must render, such as a HelmRelease.
func (r *reader) add(objects []manifest.Object, origin Object) error {
	for _, o := range objects {
		command := renderCommandForObject(o)
		origin.Unrendered = command != ""
		if origin.Unrendered {
			origin.Advice = renderAdvice(command)
		}
		origin.Source = o.File
		origin.Object = o
		r.Objects = append(r.Objects, origin)
		if len(r.Objects) > maxObjects {
			return fmt.Errorf("%s: more than %d objects", o.File, maxObjects)
		}
	}
	return nil
}

// readFile reads a file, and fails if it is larger than maxFile.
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
