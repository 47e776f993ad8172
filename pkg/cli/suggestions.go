package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/dump"
	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

// withSuggestion adds to the error of a command line the command that the user probably needs. cmd is the command that args selected.
func withSuggestion(err error, cmd *cobra.Command, args []string) error {
	readsOnlyFiles := slices.Contains([]string{"explain", "scan", "budgets", "top"}, topCommandOf(cmd))
	if corrected := withFileFlags(args, cmd.Flags().Args()); readsOnlyFiles && len(corrected) > len(args) {
		return errors.Join(err, suggest("to read the file", corrected...))
	}
	if corrected := withSavedClusterAsSource(cmd, args); corrected != nil {
		return errors.Join(err, suggest("to read that file instead of a cluster", corrected...))
	}
	if errors.Is(err, topic.ErrUnsaved) {
		return withLines(err, saveAdvice())
	}
	if errors.As(err, new(unreachedError)) {
		return errors.Join(err, suggest("to check the file alone", append(slices.Clone(args), "--local")...))
	}
	if errors.Is(err, errNoCluster) {
		return errors.Join(err, suggest("to try a recording", strings.Fields(demoQuestion(topCommandOf(cmd)))...))
	}
	return withCommandHint(err, cmd.Root(), args)
}

// suggest returns a line of an error that ends with a command of the plugin.
func suggest(purpose string, args ...string) error {
	return fmt.Errorf("%s, run: %s", purpose, change.Plugin().Flags(maskToken(args)...))
}

// topCommandOf returns the first word after the plugin's name, such as explain for explain pod.
func topCommandOf(cmd *cobra.Command) string {
	for cmd.HasParent() && cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	return cmd.Name()
}

// withFileFlags returns args with -f before each of the positional arguments that is a file. A folder may be named after a workload.
func withFileFlags(args, positional []string) (corrected []string) {
	for _, arg := range args {
		if slices.Contains(positional, arg) && (arg == "-" || isFile(arg)) {
			corrected = append(corrected, "-f")
		}
		corrected = append(corrected, arg)
	}
	return corrected
}

// withSavedClusterAsSource returns args with --from before saved output that was given as an argument, or with an -f that is meant for
// manifests. It returns nil if there is no such file.
func withSavedClusterAsSource(cmd *cobra.Command, args []string) []string {
	if !slices.Contains([]string{"plan", "budgets", "placement", "whatif", "verify"}, topCommandOf(cmd)) || cmd.Flags().Changed("from") {
		return nil
	}
	for i, arg := range args {
		start := i
		if i > 0 && slices.Contains([]string{"-f", "--filename"}, args[i-1]) {
			start--
		} else if !slices.Contains(cmd.Flags().Args(), arg) {
			continue
		}
		if isSavedCluster(arg) {
			return slices.Concat(args[:start], []string{"--from"}, args[i:])
		}
	}
	return nil
}

func isSavedCluster(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return false
	}
	s, summary, err := dump.Open(path, time.Time{})
	return err == nil && (len(s.NodeNames()) > 0 || summary.IsDescribed())
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// demoQuestion returns the arguments with which a command answers from a recording.
func demoQuestion(command string) string {
	switch command {
	case "plan", "budgets":
		return command + " --from demo/" + demo.Priced
	case "explain":
		return "explain deploy/checkout --from demo/" + demo.Shop
	case "verify":
		return "verify deploy/search --from demo/" + demo.ShopFixed
	case "placement", "whatif":
		return command + " pod/excl-a --from demo"
	case "top":
		return "top pods --from demo/" + demo.Shop
	}
	return "scan --from demo/" + demo.Shop
}

// rejectRecordingName is the argument check of demo, which takes none.
func rejectRecordingName(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := errors.New("demo takes no arguments")
	name := strings.TrimPrefix(args[0], "demo/")
	if _, unknown := demo.Find(name); unknown != nil {
		return errors.Join(err, suggest("to list the recordings", "demo"))
	}
	return errors.Join(err, suggest("to see the problems of that recording", "scan", "--from", "demo/"+name))
}

// commandOnSameSource formats a command of the plugin for the same cluster or input.
func (o *sourceOptions) commandOnSameSource(words ...string) string {
	if o.from != "" {
		return change.Plugin(words...).Flags(o.fromArgs()...).String()
	}
	return o.cluster.formatCommand(change.Plugin(words...))
}
