package cases

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path"
	"strings"
)

const archiveExtension = ".tar.gz"

// Unpack returns the regular files of a tar.gz archive, by path.
func Unpack(name string) (map[string][]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for r := tar.NewReader(unzipped); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return withoutTopFolder(files), nil
		}
		if err != nil {
			return nil, err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		data, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		files[path.Clean(h.Name)] = data
	}
}

// withoutTopFolder removes the leading folder from all paths if the bundle was packed inside a folder.
func withoutTopFolder(files map[string][]byte) map[string][]byte {
	for name := range files {
		if folder, rest, _ := strings.Cut(name, "/"); rest == bundleManifest {
			out := map[string][]byte{}
			for name, data := range files {
				out[strings.TrimPrefix(name, folder+"/")] = data
			}
			return out
		}
	}
	return files
}
