package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// joinTypeAndNames converts TYPE NAME... to TYPE/NAME..., because kubectl accepts both.
func joinTypeAndNames(args []string) []string {
	if len(args) < 2 || !isResourceType(args[0]) {
		return args
	}
	var out []string
	for _, name := range args[1:] {
		if first, _, ok := strings.Cut(name, "/"); ok && isResourceType(first) {
			return args // the caller rejects this mix of forms
		}
		out = append(out, args[0]+"/"+name)
	}
	return out
}

// isResourceType reports whether word names a supported type, such as pod, deploy or nodeclaim.
func isResourceType(word string) bool {
	return resourceKind(word) != "" || isWorkload(word) || isNodeClaimType(word)
}

// cutNamespaces strips the namespace from NAMESPACE/NAME and TYPE/NAMESPACE/NAME arguments, the forms that reports print.
// It stores the namespace in *namespace, and fails if that already holds a different one. TYPE/NAME is left unchanged.
func cutNamespaces(args []string, namespace *string) ([]string, error) {
	out := slices.Clone(args)
	for i, arg := range args {
		var argNamespace string
		switch parts := strings.Split(arg, "/"); {
		case slices.Contains(parts, ""):
			continue
		case len(parts) == 2 && !isResourceType(parts[0]):
			argNamespace = parts[0]
			out[i] = parts[1]
		case len(parts) == 3 && (resourceKind(parts[0]) == kindPod || isWorkload(parts[0])):
			argNamespace = parts[1]
			out[i] = parts[0] + "/" + parts[2]
		default:
			continue
		}
		if *namespace != "" && *namespace != argNamespace {
			return nil, fmt.Errorf("%q is not in namespace %q: all names must be in one namespace", arg, *namespace)
		}
		*namespace = argNamespace
	}
	return out, nil
}

// refuseSeparateDryRunValue refuses "--dry-run VALUE". The flag needs no value, as in kubectl, so VALUE would be taken for a name.
func refuseSeparateDryRunValue(args []string) error {
	for i := 1; i < len(args) && args[0] != cobra.ShellCompRequestCmd; i++ {
		if value := args[i]; args[i-1] == "--dry-run" && slices.Contains(dryRunValues, value) {
			return fmt.Errorf("use --dry-run=%s, with an equals sign; if %q is a name, put it before the flag", value, value)
		}
	}
	return nil
}

// missingFlagHints has hints for kubectl flags that a command does not have.
var missingFlagHints = []struct{ command, flags, hint string }{
	{"explain node", "l selector A all-namespaces field-selector", "explain node takes node names: use top nodes -l SELECTOR or scan --nodes to find them"},
	{"explain nodepool", "l selector A all-namespaces field-selector", "without a name, all NodePools are explained"},
	{"explain", "w watch", "to watch pods, use top pods --watch"},
	{"collect", "f filename", "use -o FILE to name the bundle"},
	{"collect", "A all-namespaces", "node/NAME collects a node and its pods in all namespaces"},
	{"collect", "from f filename", "collect reads a cluster; for a redacted copy of a saved file, use scan -A --from FILE -o html"},
	{"explain", "since until", sinceHint},
	{"top nodes", "since until", sinceHint},
	{"top workloads", "since until", "top workloads shows the present; for history, use top pods --since=12h"},
	{"top nodepools", "since until", "top nodepools shows the present; for history, use explain nodepool --since=12h"},
	{"top nodes", "A all-namespaces", "top nodes always counts the pods of all namespaces"},
	{"top", "at", "top shows the present, or the time at which its input was saved"},
	{"placement", "l selector", "placement takes node names: use top nodes -l SELECTOR to find them"},
}

var excludesNamespace = lazyregexp.New(`^(?:(?:exclude|excluded|ignore|skip|not)-(?:namespaces?|ns)|exclude)$`)

// withFlagHint extends the error for an unknown flag with advice on what to use instead, or with the most similar flag.
func withFlagHint(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return usageErrorf(cmd, "%w", err)
	}
	lines := []error{err}
	name := unknown.GetSpecifiedName()
	path := strings.TrimPrefix(cmd.CommandPath(), commandName+" ")
	for _, entry := range missingFlagHints {
		if (path == entry.command || strings.HasPrefix(path, entry.command+" ")) && slices.Contains(strings.Fields(entry.flags), name) {
			return errors.Join(err, errors.New(entry.hint), seeHelp(cmd.CommandPath()))
		}
	}
	if excludesNamespace().MatchString(name) {
		hint := "to leave out a namespace, use scan -A --field-selector metadata.namespace!=NAME"
		return errors.Join(err, errors.New(hint), seeHelp(cmd.CommandPath()))
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if near := workload.Nearest(names, name); len(name) > 1 && len(near) > 0 {
		lines = append(lines, didYouMean("--"+near[0]))
	}
	return errors.Join(append(lines, seeHelp(cmd.CommandPath()))...)
}

// maskToken returns a copy of args with the value of --token replaced by a placeholder, so that it is never printed.
func maskToken(args []string) []string {
	out := slices.Clone(args)
	for i, arg := range args {
		if strings.HasPrefix(arg, "--token=") {
			out[i] = "--token=TOKEN"
		} else if i > 0 && args[i-1] == "--token" {
			out[i] = "TOKEN"
		}
	}
	return out
}

func didYouMean(what string) error { return fmt.Errorf("did you mean %s?", what) }

// seeHelp returns kubectl's usual "See '... --help'" line as an error, to be joined to another error.
func seeHelp(command string) error {
	//lint:ignore ST1005 it is a line of its own
	return fmt.Errorf("See '%s --help' for usage and examples", command)
}
