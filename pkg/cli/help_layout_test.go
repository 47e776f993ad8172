package cli

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

const mostHelpLines = 73

func TestHelpFits(t *testing.T) {
	streams, _, _, _ := genericiooptions.NewTestIOStreams()
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		if cmd.Name() == "completion" || cmd.Name() == "options" {
			return
		}
		var out bytes.Buffer
		cmd.SetOut(&out)
		printHelp(cmd, nil)
		if _, rest, _ := strings.Cut(out.String(), "\n\n"); !strings.HasPrefix(rest, "Examples:\n") {
			t.Errorf("%s: help does not start with examples", cmd.CommandPath())
		}
		if lines := strings.Count(out.String(), "\n"); lines > mostHelpLines {
			t.Errorf("%s: %d lines", cmd.CommandPath(), lines)
		}
		for line := range strings.Lines(out.String()) {
			isExampleCommand := strings.Contains(cmd.Example+"\n", line) && !strings.HasPrefix(line, "  #")
			if len(line) > 81 && !isExampleCommand {
				t.Errorf("%s: %d columns: %s", cmd.CommandPath(), len(line)-1, line)
			}
		}
		for _, width := range []int{40, 80} {
			if laidOut := wrapParagraphs(cmd.Long, width); !slices.Equal(strings.Fields(cmd.Long), strings.Fields(laidOut)) {
				t.Errorf("%s: words are broken or lost at width %d:\n%s", cmd.CommandPath(), width, laidOut)
			}
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(NewCmdNoderes(streams))
}

// Each flag is described in its command's help or in options.
func TestNoFlagIsUndocumented(t *testing.T) {
	options, _ := run(t, ExitReport, "options")
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		own, _ := run(t, ExitReport, append(strings.Fields(strings.TrimPrefix(cmd.CommandPath(), commandName)), "--help")...)
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if row := regexp.MustCompile(`(?m)^ +(-\w, )?--` + f.Name + ` `); !f.Hidden && !row.MatchString(own+options) {
				t.Errorf("%s: --%s", cmd.CommandPath(), f.Name)
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(NewCmdNoderes(genericiooptions.NewTestIOStreamsDiscard()))
}

func TestEveryReasonHasCodes(t *testing.T) {
	names := report.KubernetesReasons()
	if !slices.Contains(names, "OOMKilled") {
		t.Errorf("the reasons lack OOMKilled: %v", names)
	}
	for _, reason := range append(names, "CPU throttled", "Scale-down blocked", "Init:OOMKilled") {
		entries := report.Explaining(reason)
		if len(entries) == 0 || slices.ContainsFunc(entries, func(e report.Entry) bool { return e.Code == "" }) {
			t.Errorf("%s: %v", reason, entries)
		}
	}
}
