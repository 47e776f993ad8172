package cli

import (
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// completions has the completion function of each *pflag.Flag. cobra has such a map too, but never deletes from it, so it would keep
// the options, the snapshot and the output of every command that a Go program has run.
var completions sync.Map

// mustRegisterCompletion registers a flag's completion function. It panics if the flag does not exist, which no input can cause.
func mustRegisterCompletion(cmd *cobra.Command, name string, f cobra.CompletionFunc) {
	flag := cmd.Flag(name)
	err := cmd.RegisterFlagCompletionFunc(name, func(cmd *cobra.Command, args []string, toComplete string) ([]cobra.Completion, cobra.ShellCompDirective) {
		f, _ := completions.Load(flag)
		return f.(cobra.CompletionFunc)(cmd, args, toComplete)
	})
	if err != nil {
		panic(err)
	}
	completions.Store(flag, f)
}

// releaseCommand drops a finished command's completion functions and flag values, so that the garbage collector can free it.
func releaseCommand(cmd *cobra.Command) {
	forget := func(flag *pflag.Flag) {
		if _, registered := completions.LoadAndDelete(flag); registered {
			flag.Value = nil // it points into the options
		}
	}
	cmd.Flags().VisitAll(forget)
	cmd.PersistentFlags().VisitAll(forget)
	for _, sub := range cmd.Commands() {
		releaseCommand(sub)
	}
}
