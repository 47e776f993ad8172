// Command fleethistory gives demo/fleet its constructed history: 14 days of usage, the requests at both ends of them, and a weekend.
// It replaces the history in the packed bundle that it is given, and derives all figures from the bundle's pods.
package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing/fstest"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func main() {
	if err := run(os.Args[len(os.Args)-1]); err != nil {
		fmt.Fprintln(os.Stderr, "fleethistory:", err)
		os.Exit(1)
	}
}

func run(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	fleet, err := snapshot.ReadPacked(data)
	if err != nil {
		return err
	}
	files, err := filesWithoutHistory(fleet)
	if err != nil {
		return err
	}
	if err := addHistory(files, fleet); err != nil {
		return err
	}
	fleet, err = snapshot.FromFS(files)
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := fleet.WritePacked(&packed); err != nil {
		return err
	}
	return os.WriteFile(path, packed.Bytes(), 0o644)
}

func filesWithoutHistory(s *snapshot.Snapshot) (fstest.MapFS, error) {
	var archive bytes.Buffer
	if err := s.WriteArchive(&archive); err != nil {
		return nil, err
	}
	unzipped, err := gzip.NewReader(&archive)
	if err != nil {
		return nil, err
	}
	files := fstest.MapFS{}
	for entries := tar.NewReader(unzipped); ; {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(entries)
		if err != nil {
			return nil, err
		}
		if header.Typeflag == tar.TypeReg && !strings.HasPrefix(header.Name, prometheus.Folder) {
			files[header.Name] = &fstest.MapFile{Data: data}
		}
	}
}
