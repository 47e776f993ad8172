package cli

import (
	"cmp"
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// withCommandHint rewrites cobra's error for an unknown command. If the words are recognized, it adds the command that the user probably
// needs.
func withCommandHint(err error, root *cobra.Command, args []string) error {
	text, suggestions, _ := strings.Cut(err.Error(), "\n")
	if !strings.HasPrefix(text, "unknown command ") {
		return err
	}
	var hint error
	if _, names, ok := strings.Cut(suggestions, "this?"); ok {
		hint = didYouMean(strings.Join(strings.Fields(names), " or "))
	}
	line := newUnknownLine(root, args)
	if len(line.words) > 0 && strings.HasSuffix(text, strconv.Quote(commandName)) {
		hint = cmp.Or(line.suggestForTopic(), line.suggestForSubject(), hint, line.suggestForQuestion())
	}
	return errors.Join(errors.New(text), hint, seeHelp(commandName))
}

// unknownLine is a command line whose first word is no command of the plugin.
type unknownLine struct {
	root *cobra.Command
	args []string
	// words are the arguments before the first flag.
	words []string
}

func newUnknownLine(root *cobra.Command, args []string) unknownLine {
	line := unknownLine{root: root, args: args, words: args}
	if i := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }); i >= 0 {
		line.words = args[:i]
	}
	return line
}

// suggestForTopic suggests the commands for a line that starts with a topic, such as cost. It returns nil for any other.
func (line unknownLine) suggestForTopic() error {
	switch topic := line.words[0]; topic {
	case "cost", "costs", "price", "prices", "savings":
		return errors.Join(line.suggest("to see what each pool costs", "top", "nodepools"), line.suggest("to see what each namespace costs", "top", "namespaces"),
			line.suggest("to find savings", "plan"))
	case "recommend", "recommendation", "recommendations", "rightsize", "optimize":
		return errors.Join(line.suggest("to see which workloads request more than they use", "top", "workloads", "--sort-by", "idle"),
			line.suggest("to find the requests and settings that would free nodes", "plan"))
	case "oom", "ooms":
		return errors.Join(line.suggest("to find the affected workloads", "scan"), suggest("to list the possible causes", "explain", "finding", "oom"))
	case "throttled", "throttling":
		return errors.Join(line.suggest("to find the affected workloads", "scan"), suggest("to list the possible causes", "explain", "finding", "throttled"))
	case "auth", "can-i", "rbac", "permissions":
		return errors.Join(errors.New("a report names each permission that it lacks; to list yours, run: kubectl auth can-i --list"),
			suggest("to see what the debug pod needs", "explain", "pod", "POD", "--dry-run"))
	case "drain", "upgrade":
		return suggestSimulation(line.args)
	case "capacity", "usage", "utilization", "requests", "overview", "summary":
		return line.suggest("to see where the capacity goes", "top", "nodepools")
	}
	if len(line.words) == 1 && (asksAboutHealth(line.words[0]) || isResourceType(line.words[0])) {
		return line.suggest("to list the problems", "scan")
	}
	return nil
}

// asksAboutHealth reports whether a verb of another tool asks what scan and explain answer.
func asksAboutHealth(verb string) bool {
	return slices.Contains([]string{"status", "health", "events", "logs", "describe", "diagnose", "problems", "check", "fix"}, verb)
}

// suggestForSubject suggests explain for a line that lacks only that word, because it names an object, a finding or a file.
func (line unknownLine) suggestForSubject() error {
	if hint := findingHint(line.words[0]); hint != nil && len(line.words) == 1 {
		return hint
	}
	return line.suggestExplain(line.words)
}

// suggestForQuestion suggests explain for a line such as "status deploy/web" or "logs web-0".
func (line unknownLine) suggestForQuestion() error {
	subject := line.words[1:]
	switch {
	case !asksAboutHealth(line.words[0]) || len(subject) == 0:
		return nil
	case len(subject) == 1 && isResourceType(subject[0]):
		return line.suggest("to list the problems", "scan")
	case len(subject) == 1 && !strings.Contains(subject[0], "/") && !isFile(subject[0]):
		return line.suggest("to explain it", "explain", subject[0])
	}
	return line.suggestExplain(subject)
}

// suggestExplain suggests explain for words that name objects with their type, or a file. It returns nil for other words.
func (line unknownLine) suggestExplain(subject []string) error {
	resourceType, _, hasName := strings.Cut(subject[0], "/")
	namesObject := isResourceType(resourceType) && (hasName || len(subject) > 1)
	if !namesObject && !isFile(subject[0]) {
		return nil
	}
	return line.suggest("to explain it", append([]string{"explain"}, withFileFlags(subject, subject)...)...)
}

// suggest returns a hint with a command of the plugin, followed by those of the line's flags that it needs to ask about the same objects.
func (line unknownLine) suggest(purpose string, command ...string) error {
	target, _, _ := line.root.Find(command) // the command exists
	// The line was meant for another tool, so any other flag may not exist here, or may mean something else.
	shared := pflag.NewFlagSet(commandName, pflag.ContinueOnError)
	shared.SetOutput(io.Discard)
	shared.ParseErrorsAllowlist.UnknownFlags = true
	share := func(flag *pflag.Flag) {
		isOfKubectl := line.root.Flags().Lookup(flag.Name) != nil
		if isOfKubectl || slices.Contains([]string{"from", "filename", "all-namespaces", "selector", "since"}, flag.Name) {
			shared.AddFlag(flag)
		}
	}
	target.LocalFlags().VisitAll(share)
	target.InheritedFlags().VisitAll(share)
	_ = shared.ParseAll(line.args, func(flag *pflag.Flag, value string) error { // the flags before an error are kept
		if _, err := os.Stat(value); flag.Name != "filename" || err == nil { // the -f of kubectl logs takes no file
			command = append(command, flagArgs(flag, value)...)
		}
		return nil
	})
	return suggest(purpose, command...)
}

// flagArgs returns the shortest arguments that set a flag to a value.
func flagArgs(flag *pflag.Flag, value string) []string {
	name := "--" + flag.Name
	if flag.Shorthand != "" {
		name = "-" + flag.Shorthand
	}
	switch flag.NoOptDefVal {
	case "":
		return []string{name, value}
	case value:
		return []string{name}
	}
	return []string{name + "=" + value}
}
