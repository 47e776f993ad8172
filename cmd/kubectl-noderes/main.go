// Command kubectl-noderes explains what a node does to its pods.
package main

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	_ "time/tzdata" // schedules name time zones; not every machine has the data

	"k8s.io/cli-runtime/pkg/genericiooptions"

	_ "github.com/noderes/kubectl-noderes/cmd/kubectl-noderes/internal/lategc" // for a faster start
	"github.com/noderes/kubectl-noderes/cmd/kubectl-noderes/internal/notmux"
	_ "github.com/noderes/kubectl-noderes/cmd/kubectl-noderes/internal/untranslated" // for a faster start
	"github.com/noderes/kubectl-noderes/pkg/cli"
)

func main() {
	defer exitOnPanic()
	notmux.Restore()
	// A signal ends the process at once: there is nothing to put in order.
	os.Exit(cli.Main(context.Background(), cli.Words(os.Args), genericiooptions.IOStreams{In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr}))
}

// exitOnPanic keeps a crash from ending with Go's status 2, which scripts take for a finding.
func exitOnPanic() {
	if r := recover(); r != nil {
		fmt.Fprintf(os.Stderr, "panic: %q\n\n%s", fmt.Sprint(r), debug.Stack())
		os.Exit(cli.ExitError)
	}
}
