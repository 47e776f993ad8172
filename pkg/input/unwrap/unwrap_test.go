package unwrap

import (
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/input/unwrap/unwraptest"
)

type values = map[string]any

func parseValues(text []byte) (v values, err error) {
	if !strings.Contains(string(text), "resources:") {
		return nil, Unrelated(errors.New("no resources"))
	}
	err = yaml.UnmarshalStrict(text, &v)
	return v, err
}

const valuesText = "# limits of the app\nresources:\n  limits:\n    memory: \"128Mi\"\n\nargs:\n- --note=a > b\n- Run it now\n"

func TestEveryWrapperGivesTheCleanResult(t *testing.T) {
	want, _ := parseValues([]byte(valuesText))
	const text = valuesText + "replicas: 2\n"
	want["replicas"] = 2.0
	unwraptest.Each(text, 500, rand.New(rand.NewPCG(1, 2)).IntN, func(name, wrapped string) {
		got, err := Parse([]byte(wrapped), parseValues)
		if diff := cmp.Diff([]values{want}, got); err != nil || diff != "" {
			t.Errorf("%s: %v %s", name, err, diff)
		}
	})
}

func TestValidTextIsNotAltered(t *testing.T) {
	const note = "```\n$ kubectl get pods\n> a\u00a0“b”\n```\n"
	text := "resources:\n  limits:\n    cpu: 1\nnote: |\n  " + strings.ReplaceAll(note, "\n", "\n  ")
	if got, err := Parse([]byte(text), parseValues); err != nil || got[0]["note"] != note {
		t.Errorf("%q, %v", got, err)
	}
}

func TestSeveralBlocks(t *testing.T) {
	const issue = "Before:\n```\nresources: {a: 1}\n```\nThe log says\n```\nboom\n```\n$ cat new.yaml\nresources: {a: “2”}\n"
	got, err := Parse([]byte(issue), parseValues)
	if diff := cmp.Diff([]values{{"resources": values{"a": 1.0}}, {"resources": values{"a": "2"}}}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	if _, err := Parse([]byte(issue+"```\nresources: {\n```\n"), parseValues); err == nil || !strings.Contains(err.Error(), "line 12") {
		t.Errorf("a broken block gives %v", err)
	}
}

func TestTwoBlocksOfAChatShareALine(t *testing.T) {
	got, err := Parse([]byte("it was ```resources:\n  a: 1``` and is now ```resources:\n  a: 2```, why?\n"), parseValues)
	if diff := cmp.Diff([]values{{"resources": values{"a": 1.0}}, {"resources": values{"a": 2.0}}}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
}

// The lines before a wrapped value are valid YAML, but not the whole.
func TestWrappedLineDoesNotSplitABlock(t *testing.T) {
	if got, err := Parse([]byte("```\nresources:\n  note: a long\nText that was wrapped\n  limits: {}\n```\n"), parseValues); err == nil {
		t.Errorf("%v", got)
	}
}

func FuzzBlocks(f *testing.F) {
	unwraptest.Each(valuesText, 0, nil, func(_, wrapped string) { f.Add(wrapped) })
	f.Fuzz(func(t *testing.T, text string) {
		line := 0
		for _, b := range Blocks([]byte(text)) {
			if b.Line < line || !strings.HasSuffix(string(b.Text), "\n") {
				t.Errorf("block %q at line %d follows line %d", b.Text, b.Line, line)
			}
			line = b.Line
		}
	})
}

func TestFindNearAgreesWithThePattern(t *testing.T) {
	pattern := regexp.MustCompile(`(?m)^ *Limits:\s+(cpu|memory): [0-9]$`)
	parts := []string{"Limits:", " Limits:", "\n", "\n", "\n", " ", "cpu: 1", "memory: 2", "other"}
	rng := rand.New(rand.NewPCG(5, 6))
	for range 20_000 {
		var text []byte
		for range rng.IntN(14) {
			text = append(text, parts[rng.IntN(len(parts))]...)
		}
		got := FindNear(pattern, text, "Limits:")
		want := pattern.FindSubmatch(text)
		if !slices.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestLastLineOfAnOutputIsNoPrompt(t *testing.T) {
	for _, text := range []string{"max 100000\n$ cat cpu.stat\n", "❯ cat cpu.max\nmax 100000\n❯\n", "The node had condition: [DiskPressure]\n❯\n"} {
		if blocks := Blocks([]byte(text)); len(blocks) != 1 {
			t.Errorf("%q: got %d blocks, want the output", text, len(blocks))
		}
	}
}
