package cases

import (
	"slices"
	"testing"
)

const header = "# A reason.\nnoderes explain pod web\n"

func TestMalformedCasesAreRejected(t *testing.T) {
	for name, text := range map[string]string{
		"no reason":                  "noderes scan\nexit 0\n",
		"no command":                 "# A reason.\n",
		"no assertion":               header,
		"second run asserts nothing": header + "exit 0\nnoderes scan\n",
		"unknown assertion":          header + "exit 0\nscren web\n",
		"no value":                   header + "! screen\n",
		"empty value":                header + "screen ''\n",
		"open quote":                 header + "screen 'web\n",
		"assertion before a command": "# A reason.\nexit 0\n" + header + "exit 0\n",
		"file outside the case":      header + "exit 0\n-- ../pod.yaml --\n",
		"repeated file":              header + "exit 0\n-- pod.yaml --\n-- pod.yaml --\n",
	} {
		if _, err := Parse(name, []byte(text)); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func check(t *testing.T, assertion string, command func([]string) Output) error {
	t.Helper()
	c, err := Parse("example", []byte(header+assertion))
	if err != nil {
		t.Fatal(err)
	}
	return c.Runs[0].Check(command)
}

func TestEveryAssertionCanFail(t *testing.T) {
	command := func(args []string) Output {
		if !slices.Contains(args, "json") {
			return Output{Stdout: "web's limit\n  is 2 GiB\n", Stderr: "a warning", Status: 2}
		}
		return Output{Stdout: `{"items": [{"findings": [{"code": "oom"}, {"code": "slow", "subject": {"container": "app"}}], "kills": 14,
			"removals": [{"actor": "Karpenter", "cause": "Drifted"}],
			"answer": {"state": "killed", "reason": "Leak", "fix": {"command": "memory=4Gi", "undo": "memory=2Gi"}}}]}`}
	}
	values := map[string]struct{ right, wrong string }{
		"code":     {"slow@app", "slow@proxy"},
		"first":    {"oom", "slow"},
		"state":    {"killed", "ok"},
		"reason":   {"Leak", "Spike"},
		"actor":    {"Karpenter", "Drifted"},
		"cause":    {"Drifted", "Karpenter"},
		"report":   {"14", "1"},
		"answer":   {"killed", "14"},
		"fix":      {"4Gi", "2Gi"},
		"screen":   {"'web''s limit is 2Gi'", "warning"},
		"stderr":   {"warning", "limit"},
		"exit":     {"2", "0"},
		"max-rows": {"2", "1"},
	}
	for kind := range matchers {
		right := " " + values[kind].right
		wrong := " " + values[kind].wrong
		for assertion, holds := range map[string]bool{
			kind + right: true, kind + wrong: false, kind + wrong + right: true, "! " + kind + wrong: true, "! " + kind + wrong + right: false,
		} {
			if err := check(t, assertion, command); (err == nil) != holds {
				t.Errorf("%s: %v", assertion, err)
			}
		}
	}
}

func TestAnErrorSatisfiesNoNegation(t *testing.T) {
	for _, assertion := range []string{"! code oom", "! report oom", "! screen oom"} {
		if check(t, assertion, func([]string) Output { return Output{Status: 1} }) == nil {
			t.Errorf("%s holds without an answer", assertion)
		}
	}
}

func TestTextMatchesAsAWhole(t *testing.T) {
	for text, want := range map[string]bool{
		"14": true, "CPU 14.": true, "14.00": true, "140, 14": true, "140": false, "13-14": false, "14,16": false, "14.5": false, "14 %": false, "14Mi": false,
	} {
		if got := containsWhole(text, "14"); got != want {
			t.Errorf("14 in %q: %t", text, got)
		}
	}
}
