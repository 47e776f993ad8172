package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// valuesToAccept returns the values of --accept that a failing scan prints.
func valuesToAccept(t *testing.T, args ...string) []string {
	t.Helper()
	_, errOut := run(t, ExitFinding, args...)
	match := regexp.MustCompile(`--accept=(\S+)`).FindStringSubmatch(errOut)
	if match == nil {
		t.Fatalf("%v: no values in %q", args, errOut)
	}
	return strings.Split(match[1], ",")
}

func TestEachPrintedValueIsNeededToPass(t *testing.T) {
	for _, demo := range []string{"demo/shop", "demo/fleet"} {
		gate := []string{"scan", "--from", demo, "--fail-on", "warning"}
		accepting := func(values []string, more ...string) []string {
			return slices.Concat(gate, []string{"--accept", strings.Join(values, ",")}, more)
		}
		values := valuesToAccept(t, gate...)
		if len(values) < 2 {
			t.Fatalf("%s: got %v, want several values", demo, values)
		}
		run(t, ExitReport, accepting(values)...)
		run(t, ExitReport, accepting(values, "-o", "json")...)
		for i, value := range values {
			others := slices.Delete(slices.Clone(values), i, i+1)
			if got := valuesToAccept(t, accepting(others)...); !slices.Equal(got, []string{value}) {
				t.Errorf("%s without %s: got %v", demo, value, got)
			}
		}
	}
}

func TestAcceptNamesTheObjectToChange(t *testing.T) {
	values := valuesToAccept(t, "scan", "--from", "demo/fleet", "--fail-on", "warning")
	for _, want := range []string{"pdb-blocks@data/postgres", "pod-do-not-disrupt@data/redis", "budget-zero-always@general"} {
		if !slices.Contains(values, want) {
			t.Errorf("%v lacks %s", values, want)
		}
	}
}

func TestAcceptRejectsAMalformedValue(t *testing.T) {
	for _, value := range []string{"pdb-blocks@", "pdb-blocks@a/", "pdb-blocks@a/b/c", "OOMKilled@a/b"} {
		run(t, ExitError, "scan", "--from", "demo/shop", "--accept", value)
	}
}
