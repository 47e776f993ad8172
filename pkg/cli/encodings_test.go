package cli

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

var (
	markedEncodings = map[string]encoding.Encoding{
		"UTF-8 with a mark": unicode.UTF8BOM,
		"UTF-16LE":          unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":          unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	}
	unmarkedUTF16 = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
)

// encodedInput is a command with its files. In args, @ stands for their folder. The file "stdin" is also the standard input.
type encodedInput struct {
	args  string
	files map[string]string
	// zipped puts the files into input.zip.
	zipped bool
}

type commandResult struct {
	status      int
	out, errOut string
}

// runIn saves the files to dir in an encoding, and runs the command.
func (in encodedInput) runIn(t *testing.T, dir string, saved encoding.Encoding) (result commandResult) {
	t.Helper()
	var archive bytes.Buffer
	members := zip.NewWriter(&archive)
	stdin := ""
	for name, text := range in.files {
		data, err := saved.NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		if name == "stdin" {
			stdin = data
		}
		if !in.zipped {
			if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
				t.Fatal(err)
			}
			write(t, filepath.Join(dir, name), data)
			continue
		}
		member, err := members.Create(name)
		if err == nil {
			_, err = member.Write([]byte(data))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := members.Close(); err != nil {
		t.Fatal(err)
	}
	if in.zipped {
		write(t, filepath.Join(dir, "input.zip"), archive.String())
	}
	args := strings.Fields(in.args)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "@/", dir+"/")
	}
	result.out, result.errOut, result.status = runWithInput(t, stdin, args...)
	return result
}

func textsBelow(t *testing.T, dir string) map[string]string {
	t.Helper()
	texts := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		texts[name] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

func inputsOfEveryKind(t *testing.T) map[string]encodedInput {
	own := textsBelow(t, "testdata/own-files")
	one := func(args, text string) encodedInput {
		return encodedInput{args: args, files: map[string]string{"stdin": text}}
	}
	const service = `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}}`
	page, _ := run(t, ExitReport, "explain", "--from", "testdata/own-files/dmesg.txt", "-o", "html")
	prices, _ := run(t, ExitReport, "plan", "--from", "demo/fleet", "-o", "prices")
	bundle := map[string]string{
		"bundle.json": `{"formatVersion": 1}`, "gaps.json": "[]", "cluster/pods.yaml": own["pod.yaml"], "nodes/a/kernel.log": own["dmesg.txt"],
	}
	folder := map[string]string{"pod.yaml": own["pod.yaml"], "a/b/c/d/deploy.yaml": own["deploy.yaml"]}
	return map[string]encodedInput{
		"kernel log":          one("explain --from @/stdin", own["dmesg.txt"]),
		"piped kernel log":    one("explain --from -", own["dmesg.txt"]),
		"kernel log with -f":  one("explain -f @/stdin", own["dmesg.txt"]),
		"log beside a pod":    one("explain pods --from testdata/own-files/describe.txt --from @/stdin", own["dmesg.txt"]),
		"JSON":                one("scan --from @/stdin", own["cluster.json"]),
		"YAML":                one("explain pods --from @/stdin", own["pod.yaml"]),
		"describe":            one("explain pods --from @/stdin", own["describe.txt"]),
		"events":              one("explain --from @/stdin", own["events.txt"]),
		"cgroup file":         one("explain -f @/stdin", own["cpu.stat"]),
		"page":                one("explain --from @/stdin", page),
		"manifest":            one("explain -f @/stdin", own["deploy.yaml"]),
		"piped NodePool":      one("budgets --at 2026-01-05T00:00:00Z -f -", own["nodepool.yaml"]),
		"values":              one("explain deploy/checkout --from demo/shop --values @/stdin", own["values.yaml"]),
		"prices":              one("plan general --from demo/fleet --prices @/stdin", prices),
		"template":            one("explain deploy/checkout --from demo/shop -o go-template-file=@/stdin", "{{.kind}}"),
		"helm-diff":           one("helm-diff", own["deploy.yaml"]+"\n"+`{"manifest": "`+strings.ReplaceAll(service, `"`, `\"`)+`"}`),
		"machine":             {args: "whatif --from @/ -f testdata/own-files/deploy.yaml", files: map[string]string{"lscpu.txt": own["lscpu.txt"], "kubelet.yaml": own["kubelet.yaml"]}},
		"folder":              {args: "scan --from @/", files: folder},
		"archive":             {args: "scan --from @/input.zip", files: folder, zipped: true},
		"bundle":              {args: "explain node a --from @/", files: bundle},
		"bundle in a zip":     {args: "explain node a --from @/input.zip", files: bundle, zipped: true},
		"kustomization":       {args: "explain -f @/prod", files: textsBelow(t, exampleRepo)},
		"folder of manifests": {args: "scan --from @/", files: textsBelow(t, exampleRepo)},
	}
}

func TestSweepEveryEncodingGivesTheSameAnswer(t *testing.T) {
	t.Parallel()
	for kind, in := range inputsOfEveryKind(t) {
		t.Run(kind, func(t *testing.T) {
			dir := t.TempDir()
			want := in.runIn(t, dir, encoding.Nop)
			if want.status == ExitError || want.out == "" {
				t.Fatalf("no answer in UTF-8: %+v", want)
			}
			for name, saved := range markedEncodings {
				if got := in.runIn(t, dir, saved); got != want {
					t.Errorf("%s:\n got %+v\nwant %+v", name, got, want)
				}
			}
			got := in.runIn(t, dir, unmarkedUTF16)
			namesCause := strings.Contains(got.errOut, "UTF-16")
			if got.status != ExitError || (len(in.files) == 1 && !namesCause) {
				t.Errorf("UTF-16 without a mark: got %+v, want an error, with the cause for a single file", got)
			}
		})
	}
}

func TestDiffFitsTheBytesOfTheCheckout(t *testing.T) {
	t.Parallel()
	in := encodedInput{args: "explain deploy/checkout --from demo/shop --repo @/ -o diff", files: textsBelow(t, exampleRepo)}
	// On one line, the mark is part of the diff.
	in.files["prod/size.yaml"] = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: checkout}, spec: {template: {spec: {containers: [" +
		"{name: app, resources: {requests: {memory: 512Mi}, limits: {memory: 512Mi}}}]}}}}\n"
	for name, saved := range markedEncodings {
		dir := t.TempDir()
		got := in.runIn(t, dir, saved)
		if saved != unicode.UTF8BOM {
			if got.status != ExitError || got.out != "" || !strings.Contains(got.errOut, "UTF-16") {
				t.Errorf("%s: got %+v, want only an error with the cause", name, got)
			}
			continue
		}
		apply := exec.CommandContext(t.Context(), "git", "-C", dir, "apply")
		apply.Stdin = strings.NewReader(got.out)
		if out, err := apply.CombinedOutput(); err != nil || !strings.Contains(got.out, "\n+\ufeff") {
			t.Errorf("%s: git apply: %v, %s; of %+v", name, err, out, got)
		}
	}
}
