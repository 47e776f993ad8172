package dump

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// layout is the adapter of one collector.
type layout struct {
	name  string
	rules []rule
	// finish is called after the last file.
	finish func(*reading)
	// nested says that a dump holds several trees of this layout, so that only the top folder distinguishes dumps.
	nested bool
}

// rule reads the files that a pattern matches.
type rule struct {
	// pattern is matched folder by folder as by path.Match, below at most maxPrefix other folders. A last ** is one name or more.
	pattern string
	// wants narrows the pattern, if it is set.
	wants func(parts []string) bool
	read  func(*reading, file) error
	// common says that other inputs have such paths too: the file does not identify the layout.
	common bool
}

// file is a wanted file. A read from it fails if it is a link or cannot be opened.
type file struct {
	io.Reader
	path string
	// root are the folders above the pattern, and parts the names that it matches.
	root  string
	parts []string
}

// collectors are the layouts that can be recognized by their paths.
var collectors = []*layout{&troubleshoot, &mustGather, &insights, &sosreport}

// beginsLayout reports whether a layout has a top folder of this name.
func beginsLayout(folder string) bool {
	return slices.ContainsFunc(collectors, func(l *layout) bool {
		return slices.ContainsFunc(l.rules, func(r rule) bool { return strings.HasPrefix(r.pattern, folder+"/") })
	})
}

// match returns how many folders stand above the pattern in a path.
func (r rule) match(parts []string) (above int, ok bool) {
	for above := range min(maxPrefix+1, len(parts)) {
		if matches(r.pattern, parts[above:]) && (r.wants == nil || r.wants(parts[above:])) {
			return above, true
		}
	}
	return 0, false
}

func matches(pattern string, parts []string) bool {
	for _, part := range parts {
		var first string
		if first, pattern, _ = strings.Cut(pattern, "/"); first == "**" {
			return true
		}
		if ok, _ := path.Match(first, part); !ok {
			return false
		}
	}
	return pattern == ""
}

const manifestName = "bundle.json"

// bundleError says that the input is a bundle, or holds one.
type bundleError struct{ folder string }

func (e *bundleError) Error() string {
	return fmt.Sprintf("the bundle is one folder down, in %q", e.folder)
}

// readFiles reads the files of a collector's layout or, if there are none, saved objects.
func readFiles(walk func(visitor) error) (*snapshot.Snapshot, Summary, error) {
	for _, layouts := range [][]*layout{collectors, {&savedFiles}} {
		r := newReading()
		if err := walk(func(e entry) error { return r.visit(layouts, e) }); err != nil {
			return nil, Summary{}, err
		}
		if r.layout != nil {
			r.summary.Layout = r.layout.name
			r.layout.finish(r)
			return r.build()
		}
	}
	return nil, Summary{}, fmt.Errorf("%w: it has no %s and no file of a known layout", ErrUnknown, manifestName)
}

func (r *reading) visit(layouts []*layout, e entry) error {
	parts := strings.Split(e.path, "/")
	base := parts[len(parts)-1]
	switch {
	case base == manifestName && len(parts) <= 2 && r.layout == nil:
		return &bundleError{path.Dir(e.path)}
	case errors.Is(e.err, errUnlisted):
		r.warn(e.path, e.err)
		return nil
	case strings.HasPrefix(base, "._"), parts[0] == "..": // the former are macOS' extended attributes
		layouts = nil
	}
	for _, l := range layouts {
		for _, rule := range l.rules {
			if above, ok := rule.match(parts); ok && !(rule.common && e.err != nil) {
				return r.read(l, rule, e, file{path: e.path, root: path.Join(parts[:above]...), parts: parts[above:]})
			}
		}
	}
	if errors.Is(e.err, snapshot.ErrLink) {
		r.summary.Links++
	} else {
		r.summary.Skipped++
	}
	return nil
}

func (r *reading) read(l *layout, rule rule, e entry, f file) error {
	if !rule.common {
		if err := r.settle(l, f.root); err != nil {
			return err
		}
	}
	in, err := io.ReadCloser(nil), e.err
	if err == nil {
		in, err = e.open()
	}
	if err != nil {
		f.Reader = unopened{err}
	} else {
		defer in.Close()
		f.Reader = in
	}
	r.summary.Files++
	err = rule.read(r, f)
	var skipped skipError
	switch {
	case errors.As(err, &skipped):
		r.summary.Files--
		r.warn(f.path, skipped.error)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return snapshot.ErrTruncated
	case err != nil:
		return fmt.Errorf("%.200q: %w", f.path, err)
	}
	return nil
}

// settle takes a layout for that of the input. Two dumps are not merged: they may be of different clusters or times.
func (r *reading) settle(l *layout, root string) error {
	if l == &savedFiles {
		root = ""
	} else if top, _, deep := strings.Cut(root, "/"); l.nested && deep {
		root = top
	} else if l.nested {
		root = r.root
	}
	sameRoot := root == r.root || (l.nested && r.root == "")
	if r.layout != nil && (r.layout != l || !sameRoot) {
		return fmt.Errorf("it holds more than one dump: %s in %q and %s in %q; name one of them", r.layout.name, "./"+r.root, l.name, "./"+root)
	}
	r.layout, r.root = l, root
	return nil
}

// skipError costs only the file that it is about.
type skipError struct{ error }

// unopened is the content of a file that could not be opened.
type unopened struct{ err error }

func (u unopened) Read([]byte) (int, error) { return 0, skipError{u.err} }
