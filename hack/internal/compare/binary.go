package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// binary is a build of the plugin, with the directory that caches its output.
type binary struct{ path, outputs string }

type output struct {
	Stdout, Stderr string
	Status         int
}

// rejectsFlag reports whether the binary does not know a flag of the command, so that no script can depend on its result.
func (o output) rejectsFlag() bool {
	return o.Status != 0 && strings.HasPrefix(o.Stderr, "error: unknown flag: ")
}

// prepareCache removes old entries, and returns a new directory on the same file system.
func (o options) prepareCache() (work string, err error) {
	const keep = 3 * 24 * time.Hour
	if err := os.MkdirAll(o.cache, 0o755); err != nil {
		return "", err
	}
	entries, _ := filepath.Glob(filepath.Join(o.cache, "compare-*"))
	for _, entry := range entries {
		if info, err := os.Stat(entry); err == nil && time.Since(info.ModTime()) > keep {
			os.RemoveAll(entry)
		}
	}
	return os.MkdirTemp(o.cache, "compare-work-")
}

// build puts a binary, a revision or, for "", the working tree into dir.
func (o options) build(name, dir string) (binary, error) {
	path := filepath.Join(dir, "kubectl-noderes")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return binary{}, err
	}
	data, err := os.ReadFile(name)
	if err == nil {
		err = os.WriteFile(path, data, 0o755) // a copy, because the original may be rebuilt meanwhile
	} else if err = o.compile(name, path); err == nil {
		data, err = os.ReadFile(path)
	}
	if err != nil {
		return binary{}, err
	}
	b := binary{path, filepath.Join(o.cache, "compare-output-"+hash(string(data)))}
	return b, os.MkdirAll(b.outputs, 0o755)
}

func (o options) compile(revision, path string) error {
	source := o.root
	if revision != "" {
		source = filepath.Dir(path)
		if err := command(o.root, "git", "archive", "-o", path+".tar", revision, "cmd", "docs", "go.mod", "go.sum", "pkg"); err != nil {
			return err
		}
		if err := command(source, "tar", "-xf", path+".tar"); err != nil {
			return err
		}
	}
	// Without a build ID, the same code gives the same binary and finds its cached output.
	return command(source, "go", "build", "-ldflags=-s -w -buildid=", "-o", path, "./cmd/kubectl-noderes")
}

func command(dir string, argv ...string) error {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(argv, " "), err, out)
	}
	return nil
}

func hash(parts ...string) string {
	h := sha256.New()
	for _, part := range parts {
		fmt.Fprint(h, len(part), ":", part)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:12])
}

func (b binary) cacheFile(r run, inputHash, format string) string {
	return filepath.Join(b.outputs, hash(append([]string{inputHash}, r.argsFor(format)...)...))
}

// freshOutput runs the binary, and caches the result.
func (b binary) freshOutput(r run, inputHash, format string) (output, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, b.path, r.argsFor(format)...)
	cmd.Dir = r.dir
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	// A fixed environment makes output repeatable. The Go settings save CPU time in a process this short.
	cmd.Env = []string{"KUBECONFIG=" + os.DevNull, "LANG=C.UTF-8", "TZ=UTC", "GOGC=off", "GOMEMLIMIT=1GiB", "GOMAXPROCS=1"}
	if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
		return output{}, err
	}
	out := output{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
	return out, store(b.cacheFile(r, inputHash, format), out)
}

func load(file string) (out output, err error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return out, err
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return out, err
	}
	err = gob.NewDecoder(unzipped).Decode(&out)
	return out, err
}

// store need not be atomic: load fails on a partial file, and the command runs again.
func store(file string, out output) error {
	var data bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&data, gzip.BestSpeed)
	if err != nil {
		return err
	}
	if err := errors.Join(gob.NewEncoder(zipped).Encode(out), zipped.Close()); err != nil {
		return err
	}
	return os.WriteFile(file, data.Bytes(), 0o644)
}
