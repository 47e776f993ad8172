package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"
)

func TestHelpGroupsEachCommandOnce(t *testing.T) {
	root := NewCmdNoderes(genericiooptions.NewTestIOStreamsDiscard())
	var grouped, want []string
	for _, group := range commandGroups {
		grouped = append(grouped, group.names...)
	}
	want = slices.Clone(grouped)
	for _, c := range root.Commands() {
		if c.IsAvailableCommand() && !slices.Contains(grouped, c.Name()) {
			want = append(want, c.Name())
		}
	}
	names := func(list string) (names []string) {
		for _, m := range regexp.MustCompile(`(?m)^  (\S+)`).FindAllStringSubmatch(list, -1) {
			names = append(names, m[1])
		}
		return names
	}

	// A script reads the lines up to the first empty one.
	help, _ := run(t, ExitReport, "--help")
	_, list, _ := strings.Cut(help, "\nAvailable Commands:\n")
	list, _, _ = strings.Cut(list, "\n\n")
	if got := names(list); !slices.Equal(got, want) || got[0] != "explain" {
		t.Errorf("in a pipe: %v, want %v", got, want)
	}
	want = slices.DeleteFunc(want, func(name string) bool { return name == "helm-diff" })
	for _, width := range []int{40, 80} {
		sections := strings.Split(formatSubcommands(root, width), "\n\n")
		if got := names(strings.Join(sections, "\n")); !slices.Equal(got, want) || len(sections) != len(commandGroups)+1 {
			t.Fatalf("at width %d: %q", width, sections)
		}
		for i, group := range commandGroups {
			if !strings.HasPrefix(sections[i], group.question+"\n") || !slices.Equal(names(sections[i]), group.names) || !strings.Contains(help, group.question) {
				t.Errorf("at width %d: %s", width, sections[i])
			}
		}
	}
}
