package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagGroupAnnotation marks the flags that `options` describes instead of each command's help. Its value is the flag's group.
const flagGroupAnnotation = "noderes_general"

// The flag groups of `options`. A command's help names its flags from the first four.
const (
	inputFlags      = "Input"
	outputFlags     = "Output"
	historyFlags    = "History"
	autoscalerFlags = "Autoscalers"
	debugPodFlags   = "Debug pod"
	connectionFlags = "Connection"
)

var flagGroups = []string{inputFlags, outputFlags, historyFlags, autoscalerFlags, debugPodFlags, connectionFlags}

// flagGroupOf returns the group under which the options command lists a flag, or "" if it has none.
func flagGroupOf(f *pflag.Flag) string { return strings.Join(f.Annotations[flagGroupAnnotation], "") }

// setFlagGroup moves flags from the command's help to a group in the output of the options command.
func setFlagGroup(flags *pflag.FlagSet, group string, names ...string) {
	for _, name := range names {
		flags.Lookup(name).Annotations = map[string][]string{flagGroupAnnotation: {group}}
	}
}

// printHelp prints a command's help. The examples come before the description, because they answer most questions.
func printHelp(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	width := helpWidth(w)
	fmt.Fprintln(w, wrapText("", "", cmd.Short, width))
	if cmd.HasExample() {
		fmt.Fprintf(w, "Examples:\n%s\n\n", strings.ReplaceAll(cmd.Example, "\n  \n", "\n\n"))
	}
	if cmd.Long != "" {
		fmt.Fprintln(w, wrapParagraphs(cmd.Long, width))
	}
	writeUsage(w, cmd)
}

func printUsage(cmd *cobra.Command) error {
	writeUsage(cmd.OutOrStderr(), cmd)
	return nil
}

// flagUsages lists flags without the "[=true|false]" that pflag adds to each boolean, which narrows every description.
func flagUsages(flags *pflag.FlagSet, width int) string {
	listed := pflag.NewFlagSet("", pflag.ContinueOnError)
	listed.SortFlags = flags.SortFlags
	flags.VisitAll(func(flag *pflag.Flag) {
		shown := *flag
		if flag.Value.Type() == "bool" {
			shown.Value = plainSwitch{flag.Value}
		}
		listed.AddFlag(&shown)
	})
	return listed.FlagUsagesWrapped(width)
}

// plainSwitch is a boolean value of the type that pflag lists by its name alone.
type plainSwitch struct{ pflag.Value }

func (plainSwitch) Type() string     { return "boolfunc" }
func (plainSwitch) IsBoolFlag() bool { return true }

// writeUsage prints the usage part of a command's help: subcommands, flags, syntax, and a pointer to the shared flags.
func writeUsage(w io.Writer, cmd *cobra.Command) {
	width := helpWidth(w)
	writeSubcommands(w, cmd)
	own, sharedFlags, hasConnectionFlags := classifyHelpFlags(cmd)
	if own.HasFlags() {
		fmt.Fprintf(w, "Flags:\n%s\n", flagUsages(own, width))
	}
	fmt.Fprintln(w, "Usage:")
	if cmd.Runnable() {
		fmt.Fprint(w, wrapText("  ", "    ", cmd.UseLine(), width))
	}
	if len(cmd.Aliases) > 0 {
		fmt.Fprint(w, wrapText("  Aliases: ", "    ", strings.Join(cmd.Aliases, ", "), width))
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "  %s COMMAND\n\n", cmd.CommandPath())
		fmt.Fprint(w, wrapText("", "", fmt.Sprintf("Use \"%s COMMAND --help\" for more about a command.", cmd.CommandPath()), width))
	}
	if hasConnectionFlags {
		sharedFlagList := strings.TrimPrefix(strings.Join(sharedFlags, ", ")+" and ", " and ")
		fmt.Fprint(w, "\n"+wrapText("", "", fmt.Sprintf("Use \"%s options\" for %sthe connection flags.", commandName, sharedFlagList), width))
	}
}

// classifyHelpFlags divides a command's visible flags into those that its help describes, and the shared ones that it only names.
// Connection and debug pod flags are not even named, so the result only says whether there are any.
func classifyHelpFlags(cmd *cobra.Command) (own *pflag.FlagSet, sharedFlags []string, hasConnectionFlags bool) {
	own = pflag.NewFlagSet("", pflag.ContinueOnError)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch group := flagGroupOf(f); {
		case f.Hidden:
			return
		case group == "":
			own.AddFlag(f)
		case group == connectionFlags, group == debugPodFlags:
			hasConnectionFlags = true
		case !strings.HasPrefix(f.Name, "prometheus-"): // --prometheus represents these flags
			sharedFlags = append(sharedFlags, "--"+f.Name)
		}
	})
	return own, sharedFlags, hasConnectionFlags
}

// newCmdOptions lists the flags that several commands share.
func newCmdOptions(out io.Writer) *cobra.Command {
	return &cobra.Command{
		Use:   "options",
		Short: "List the shared flags: input, output, debug pod and connection",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var sections []string
			for _, group := range flagGroups {
				flags := pflag.NewFlagSet("", pflag.ContinueOnError)
				addFlagsOfGroup(flags, cmd.Root(), group)
				sections = append(sections, group+":\n"+flagUsages(flags, helpWidth(out)))
			}
			_, err := fmt.Fprintf(out, "Flags that several commands share. A command's help names those it takes.\n\n%s", strings.Join(sections, "\n"))
			return err
		},
	}
}

// addFlagsOfGroup adds to dst every visible flag of cmd and its subcommands that belongs to the given help group.
func addFlagsOfGroup(dst *pflag.FlagSet, cmd *cobra.Command, group string) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if flagGroupOf(f) == group && !f.Hidden && dst.Lookup(f.Name) == nil {
			dst.AddFlag(f)
		}
	})
	for _, sub := range cmd.Commands() {
		addFlagsOfGroup(dst, sub, group)
	}
}
