package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// An entrypoint is the shell command of an image. The pod spec does not show it.
type entrypoint struct {
	program string
	flags   []string // each a flag with its value, as written in the shell
	args    string
	// line is the syntax of a setting, such as "NAME = VALUE", if the flags are the quoted lines of a configuration file.
	line string
}

// configured writes lines to /tmp/conf, and then runs a command.
func configured(line, command string, lines ...string) entrypoint {
	return entrypoint{program: `printf '%s\n'`, flags: quoted(lines), args: "> /tmp/conf; " + command, line: line}
}

func quoted(lines []string) []string {
	var flags []string
	for _, line := range lines {
		flags = append(flags, "'"+line+"'")
	}
	return flags
}

func (e entrypoint) String() string {
	return strings.TrimSpace(strings.Join(slices.Concat([]string{e.program}, e.flags, []string{e.args}), " "))
}

// with returns the entrypoint with one setting replaced or added, as a user would edit a Dockerfile.
func (e entrypoint) with(s setting) entrypoint {
	flag := s.Argument
	switch {
	case s.isVariable():
		e.program = fmt.Sprintf("export %s='%s'; %s", s.Name, s.Value, e.program)
		return e
	case e.line != "":
		flag = "'" + strings.NewReplacer("NAME", strings.TrimLeft(s.Name, "-"), "VALUE", s.Value).Replace(e.line) + "'"
	}
	e.flags = slices.Clone(e.flags)
	if i := slices.IndexFunc(e.flags, func(old string) bool { return sets(old, s.Name) }); i >= 0 {
		e.flags[i] = flag
	} else {
		e.flags = append(e.flags, flag)
	}
	return e
}

// sets reports whether a flag gives a value to the setting of that name.
func sets(flag, name string) bool {
	bare := func(s string) string {
		return strings.ReplaceAll(strings.TrimLeft(strings.TrimPrefix(strings.TrimPrefix(s, "-c "), "-d "), "'-"), "_", "-")
	}
	value, ok := strings.CutPrefix(bare(flag), bare(name))
	return ok && value != "" && strings.ContainsAny(value[:1], " =0123456789")
}

// An image is the lab's layers with an entrypoint.
type image struct {
	name string
	entrypoint
}

func imageName(name string, version int) string { return fmt.Sprintf("shop/%s:%d", name, version) }

// imagesOf returns the first version of every image that the incidents run.
func imagesOf(incidents []incident) []image {
	var images []image
	for _, in := range incidents {
		images = append(images, image{imageName(in.name, 1), in.entrypoint})
		if in.client != "" {
			images = append(images, image{imageName(in.name+"-client", 1), entrypoint{program: in.client}})
		}
		if in.neighbor != nil {
			images = append(images, imagesOf([]incident{*in.neighbor})...)
		}
	}
	return images
}

// pushMissing pushes the images that an earlier run on the same node has not left there.
func (l *lab) pushMissing(ctx context.Context, images []image) error {
	out, err := l.onNode(ctx, nil, "ctr -n k8s.io images list --quiet")
	if err != nil {
		return err
	}
	images = slices.DeleteFunc(images, func(i image) bool { return strings.Contains(string(out), "/"+i.name+"\n") })
	if len(images) == 0 {
		return nil
	}
	return l.push(ctx, images...)
}

// push makes images available on the node.
func (l *lab) push(ctx context.Context, images ...image) error {
	var built []machine.Image
	for _, i := range images {
		built = append(built, machine.Image{Names: []string{i.name}, Layers: l.layers, Config: machine.ImageConfig{
			Env: []string{"PATH=/usr/sbin:/usr/bin"}, WorkingDir: "/app", Entrypoint: []string{"/bin/sh", "-c", i.String()},
		}})
	}
	archive, err := machine.Archive(built...)
	if err == nil {
		// By length, so that nothing waits for the end of standard input to arrive.
		_, err = l.onNode(ctx, archive, fmt.Sprintf(`f=$(mktemp -p /node) && head -c %d > "$f" && %s "$f" < /dev/null && rm "$f"`, len(archive), machine.ImportImages))
	}
	return err
}

// layers compiles the programs in dir and returns the two layers of every image: the marker of node/images.sh, and /app.
func layers(ctx context.Context, dir string) ([][]byte, error) {
	if err := os.CopyFS(dir, files); err != nil {
		return nil, err
	}
	app := filepath.Join(dir, "app")
	for _, args := range [][]string{
		// Inline concatenation saves seconds of every start under emulation.
		{"javac", "--release", "17", "-XDstringConcat=inline", filepath.Join(app, "Service.java")},
		{"go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Join(app, "server"), "./programs/goserver"},
	} {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", args[0], err, out)
		}
	}
	programs, err := readDir(os.DirFS(dir), "app", "app/")
	if err != nil {
		return nil, err
	}
	base, err := machine.Layer(map[string][]byte{".base": nil})
	if err != nil {
		return nil, err
	}
	top, err := machine.Layer(programs)
	return [][]byte{base, top}, err
}
