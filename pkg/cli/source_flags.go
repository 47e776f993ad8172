package cli

import (
	"slices"

	"github.com/spf13/cobra"
)

// addFromFlag is for what does not depend on the moment.
func (o *sourceOptions) addFromFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().Var(inputFlag{o}, "from",
		"Read a bundle, kubectl output or a support dump instead of a cluster; - is standard input, and demo[/NAME] a built-in recording. Can be repeated")
	mustRegisterCompletion(cmd, "from", completeFrom)
	o.input = cmd.InOrStdin
	o.errOut = cmd.ErrOrStderr
}

// addFilenameFlag adds -f as another name of --from, for a command that proposes no manifests.
func (o *sourceOptions) addFilenameFlag(cmd *cobra.Command) {
	cmd.PersistentFlags().VarP(inputFlag{o}, "filename", "f", "The same as --from")
}

// inputs returns the values of --from, in their order.
func (o *sourceOptions) inputs() []string {
	if o.from == "" {
		return nil
	}
	return append(slices.Clone(o.earlierInputs), o.from)
}

func (o *sourceOptions) readsStdin() bool { return slices.Contains(o.inputs(), "-") }

// fromArgs returns the flags with which another command reads the same input.
func (o *sourceOptions) fromArgs() (args []string) {
	for _, path := range o.inputs() {
		args = append(args, "--from", path)
	}
	return args
}

// inputFlag is --from. An empty value selects the cluster again.
type inputFlag struct{ source *sourceOptions }

func (f inputFlag) Type() string { return "string" }

func (f inputFlag) String() string { return f.source.from }

func (f inputFlag) Set(path string) error {
	f.source.earlierInputs = slices.DeleteFunc(f.source.inputs(), func(earlier string) bool { return earlier == path })
	f.source.from = path
	return nil
}
