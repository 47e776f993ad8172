package fileset

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// This file tells a path that the change adds from a base revision that is not there.

// countInputs counts what there is to compare with. An invalid or skipped file is not, because it may be the message of a failed renderer.
func (s *session) countInputs(files *Files) int {
	count := s.configurations + len(files.Objects)
	for i := range files.Unread {
		if files.Unread[i].Kind != Invalid {
			count++
		}
	}
	return count
}

// isNewInHead reports whether an argument of the base has no input because the change adds it. It must then be the counterpart of one
// of the head's arguments, in a checkout that exists. A file never is, because a renderer that fails leaves one.
func isNewInHead(name string, head *Files) bool {
	_, err := os.Stat(name)
	exists := err == nil
	if name == "-" || (exists && !isDir(name)) {
		return false
	}
	return slices.ContainsFunc(head.arguments, func(argument string) bool {
		baseRoot, headRoot := trimCommonSuffix(name, argument)
		if exists {
			return isCheckout(baseRoot)
		}
		return isOtherRevision(baseRoot, headRoot)
	})
}

// trimCommonSuffix returns two paths as absolute ones, without the last elements that they share below their checkouts.
func trimCommonSuffix(base, head string) (baseRoot, headRoot string) {
	baseRoot, _ = filepath.Abs(base) // without a working directory, it is "", which does not exist
	headRoot, _ = filepath.Abs(head)
	for filepath.Base(baseRoot) == filepath.Base(headRoot) && baseRoot != filepath.Dir(baseRoot) && !isCheckout(headRoot) {
		baseRoot = filepath.Dir(baseRoot)
		headRoot = filepath.Dir(headRoot)
	}
	return baseRoot, headRoot
}

// isOtherRevision reports whether a directory can be the base revision of another one. That of a Git checkout has an entry in common
// with it. Elsewhere the root is not known, so any separate directory with content counts.
func isOtherRevision(base, head string) bool {
	entries, _ := os.ReadDir(base)
	if !isCheckout(checkoutOf(head)) {
		return len(entries) > 0 && !isInDir(head, base)
	}
	return slices.ContainsFunc(entries, func(entry fs.DirEntry) bool { return hasEntry(head, entry.Name()) })
}

func isCheckout(dir string) bool { return hasEntry(dir, ".git") }

func hasEntry(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}
