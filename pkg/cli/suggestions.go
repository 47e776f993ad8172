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
	return withCommandHint(err, args)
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

// suggestForTopic suggests the commands for a command line that starts with a topic, such as cost. It returns nil for any other.
func suggestForTopic(args []string) error {
	if len(args) == 0 {
		return nil
	}
	var allFlags, flags []string
	if i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }); i >= 0 {
		allFlags = args[i:]
		flags = slices.DeleteFunc(slices.Clone(allFlags), func(arg string) bool { return arg == "-A" || arg == "--all-namespaces" })
	}
	pools := append([]string{"top", "nodepools"}, flags...)
	switch args[0] {
	case "cost", "costs", "price", "prices", "savings":
		return errors.Join(suggest("to see what each pool costs", pools...), suggest("to see what each namespace costs", append([]string{"top", "namespaces"}, flags...)...),
			suggest("to find savings", append([]string{"plan"}, flags...)...))
	case "recommend", "recommendation", "recommendations", "rightsize", "optimize":
		return errors.Join(suggest("to see which workloads request more than they use", append([]string{"top", "workloads", "--sort-by", "idle"}, allFlags...)...),
			suggest("to find the requests and settings that would free nodes", append([]string{"plan"}, flags...)...))
	case "oom", "ooms", "throttled", "throttling":
		return errors.Join(suggest("to find the affected workloads", append([]string{"scan"}, allFlags...)...),
			suggest("to list the possible causes", "explain", "finding", args[0]))
	case "auth", "can-i", "rbac", "permissions":
		return errors.Join(errors.New("a report names each permission that it lacks; to list yours, run: kubectl auth can-i --list"),
			suggest("to see what the debug pod needs", "explain", "POD", "--dry-run"))
	case "status", "health", "events", "logs", "describe", "diagnose", "problems", "check":
		if hasSubject := len(args) > len(allFlags)+1 || slices.Contains(args, "-f"); !hasSubject {
			return suggest("to list the problems", append([]string{"scan"}, allFlags...)...)
		}
	case "drain", "upgrade":
		return suggestSimulation(args)
	case "capacity", "usage", "utilization", "requests", "overview", "summary":
		return suggest("to see where the capacity goes", pools...)
	}
	return nil
}

// suggestExplain suggests explain for a command line that starts with a file, an object, or a verb that the plugin does not have.
func suggestExplain(args []string) error {
	words := args
	if i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }); i >= 0 {
		words = args[:i]
	}
	if len(words) == 1 && findingHint(words[0]) != nil {
		return findingHint(words[0])
	}
	hasOtherSubject := len(words) > 1 || (len(words) == 1 && slices.Contains(args, "-f"))
	if hasOtherSubject && !isResourceType(words[0]) && !strings.Contains(words[0], "/") && !isFile(words[0]) {
		args = args[1:]
	}
	return suggest("to explain it", append([]string{"explain"}, withFileFlags(args, words)...)...)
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
