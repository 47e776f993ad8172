package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

var plantEvery = flag.Int("plant-every", 12, "plant secrets and flags in one of so many cases")

// plantedCase is a question of a case, and the files of its bundle.
type plantedCase struct {
	name  string
	args  []string
	files map[string][]byte
}

func filesOf(t *testing.T, s *snapshot.Snapshot) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	if err := s.WriteArchiveOf(io.Discard, func(name string, data []byte) []byte { files[name] = data; return nil }); err != nil {
		t.Fatal(err)
	}
	return files
}

// plantedCases are the first questions of a sample of the cases. Recordings of whole nodes would take most of the time.
func plantedCases(t *testing.T) (planted []plantedCase) {
	for _, c := range cases.All() {
		if crc32.ChecksumIEEE([]byte(c.Name))%uint32(*plantEvery) != 0 { // a new case leaves the others in the sample
			continue
		}
		bundle, args := c.Runs[0].Bundle()
		if bundle == "" || slices.Contains(args, "-f") {
			continue
		}
		s, err := snapshot.Open(cases.Path(t, bundle))
		if err != nil {
			t.Fatal(err)
		}
		if files := filesOf(t, s); len(files) < 400 {
			planted = append(planted, plantedCase{c.Name, slices.Clip(args), files})
		}
	}
	if len(planted) < 10 {
		t.Fatalf("only %d cases", len(planted))
	}
	return planted
}

// with returns the archive of the bundle after edit has seen each string of its lists and gaps, and logLine each line of its logs.
func (c plantedCase) with(t *testing.T, edit func(path, value string) string, logLine func(string) string) []byte {
	t.Helper()
	b := snapshot.NewBuilder()
	for name, data := range c.files {
		var value any
		in := json.NewDecoder(bytes.NewReader(data))
		in.UseNumber()
		switch {
		case name == "bundle.json", name == "gaps.json":
			continue
		case filepath.Dir(name) == "cluster" && in.Decode(&value) == nil:
			data, _ = json.Marshal(editStrings(value, name, edit))
		case strings.HasSuffix(name, ".log"):
			data = regexp.MustCompile(`(?m)^.+$`).ReplaceAllFunc(data, func(line []byte) []byte { return []byte(logLine(string(line))) })
		}
		if err := b.Add(name, data); err != nil {
			t.Fatal(err)
		}
	}
	for _, folder := range []string{"cluster", "nodes"} {
		b.Gap(snapshot.Gap{Path: folder, Reason: snapshot.ReasonUnreadable, Detail: edit("gaps.json.detail", "failed")})
	}
	var manifest snapshot.Manifest
	_ = json.Unmarshal(c.files["bundle.json"], &manifest)
	s, err := b.Build(manifest)
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := s.WriteArchive(&archive); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

func editStrings(value any, path string, edit func(path, value string) string) any {
	switch v := value.(type) {
	case string:
		return edit(path, v)
	case []any:
		for i := range v {
			v[i] = editStrings(v[i], path, edit)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			v[key] = editStrings(v[key], path+"."+key, edit)
		}
	}
	return value
}

// askBundle returns what a command prints, whether it succeeds or not.
func askBundle(t *testing.T, archive []byte, format string, args ...string) (out, errOut string) {
	var buf, stderr bytes.Buffer
	Main(t.Context(), slices.Concat(args, []string{"--from=-", "-o", format}), genericiooptions.IOStreams{In: bytes.NewReader(archive), Out: &buf, ErrOut: &stderr})
	return buf.String(), stderr.String()
}

// No format, and no bundle in a page, shows a secret from any field of free text.
func TestSweepPlantedSecrets(t *testing.T) {
	const secret = "h0u1s2h3"
	forms := []string{"password=%s", "DB_PASS=%s", "api_key: %s", "postgres://app:%s@db", `{"clientSecret": "%s"}`, "--auth-token %s", "https://a.example/?k=%s"}
	freeText := regexp.MustCompile(`\.(message|detail|note)$|\.annotations\.`)
	// In these nothing marks a secret, so reports may not quote them.
	unquoted := regexp.MustCompile(`\.(command|args|env\.value|httpHeaders\.value)$`)
	random := rand.New(rand.NewPCG(1, 2))
	plant := func(text string) string { return text + " " + fmt.Sprintf(forms[random.IntN(len(forms))], secret) }
	masked := 0
	for _, c := range plantedCases(t) {
		archive := c.with(t, func(path, value string) string {
			switch {
			case freeText.MatchString(path):
				return plant(value)
			case strings.HasPrefix(value, "--nodes="): // it ends with the name of a node group, which reports show
				return value
			case unquoted.MatchString(path):
				return value + " -p" + secret
			case strings.HasSuffix(path, ".httpGet.path"):
				return value + "?k=" + secret
			}
			return value
		}, plant)
		for _, ask := range []struct{ args, formats []string }{
			{c.args, []string{formatText, formatWide, formatJSON, formatYAML, formatMarkdown, formatPatch, formatKustomize, formatJUnit, formatHTML}},
			{[]string{"scan"}, []string{formatJSON}},
		} {
			for _, format := range ask.formats {
				out, errOut := askBundle(t, archive, format, ask.args...)
				if page, err := snapshot.Read(strings.NewReader(out), "page"); format == formatHTML && err == nil {
					out += string(bytes.Join(slices.Collect(maps.Values(filesOf(t, page))), nil))
				}
				if before, _, found := strings.Cut(out+errOut, secret); found {
					t.Errorf("%s: %v -o %s shows the secret after %q", c.name, ask.args, format, before[max(0, len(before)-150):])
					break
				}
				if format == formatJSON && strings.Contains(out, "xxxxx") {
					masked++
				}
			}
		}
	}
	if masked < 10 {
		t.Errorf("only %d reports quote a planted text", masked)
	}
}

// No string of an object becomes a flag of a printed command.
func TestSweepPlantedFlags(t *testing.T) {
	const planted = "--planted"
	asFlag := regexp.MustCompile(`"command": "(?:[^"\\]|\\.)* '?` + planted)
	tried := 0
	for _, c := range plantedCases(t) {
		same := func(line string) string { return line }
		paths := map[string][]string{}
		out, _ := askBundle(t, c.with(t, func(path, value string) string {
			if !slices.Contains(paths[value], path) {
				paths[value] = append(paths[value], path)
			}
			return value
		}, same), formatJSON, c.args...)
		// Only a field whose value is a word of some command can become a flag.
		fields := map[string]bool{}
		for _, command := range regexp.MustCompile(`"command": "(.*)"`).FindAllStringSubmatch(out, -1) {
			for _, word := range regexp.MustCompile(`\\n|[ =:']`).Split(command[1], -1) {
				for _, path := range paths[word] {
					fields[path] = word != ""
				}
			}
		}
		for field, inCommand := range fields {
			if !inCommand {
				continue
			}
			tried++
			archive := c.with(t, func(path, value string) string {
				if path == field {
					return planted + value
				}
				return value
			}, same)
			if out, _ := askBundle(t, archive, formatJSON, c.args...); asFlag.MatchString(out) {
				t.Errorf("%s: %s: %s", c.name, field, asFlag.FindString(out))
			}
		}
	}
	if tried < 30 {
		t.Errorf("only %d fields were tried", tried)
	}
}

// The node files of other collectors' dumps reach the rules.
func TestNodeFilesInDumps(t *testing.T) {
	const dumps = "testdata/dumps/"
	if out := outputOf(t, "explain", "pod", "web-84bbfd468c-n4k9n", "-n", "shop", "--from", dumps+"must-gather.tar.gz", "-o", "json"); !strings.Contains(out, `"kernel:log"`) {
		t.Errorf("the kernel log is no evidence:\n%s", out)
	}
	if code := outputOf(t, "explain", "node", "worker-1", "--from", dumps+"sosreport.tar.gz", "-o", "jsonpath={.answer.code}"); strings.TrimSpace(code) != "kubelet-checkpoint-invalid" {
		t.Errorf("the answer is %q", code)
	}
}

// The kubelet never sees 1.5Gi, which its Memory Manager could not use: the API server stores 1536Mi.
func TestManifestQuantitiesAreNormalized(t *testing.T) {
	file := filepath.Join(t.TempDir(), "pod.yaml")
	answer := func(memory string) string {
		write(t, file, "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, resources: {limits: {cpu: 500m, memory: "+memory+"}}}]}}")
		return outputOf(t, "whatif", "-f", file, "--from", "demo", "-o", "json")
	}
	got := answer("1.5Gi")
	want := answer("1536Mi")
	if got != want || !strings.Contains(got, "would-be-admitted-now") {
		t.Errorf("first difference:\n%s", firstDifference(want, got))
	}
}
