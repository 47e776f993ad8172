package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	"github.com/noderes/kubectl-noderes/pkg/render"
)

// CleanupOptions are those of `cleanup`.
type CleanupOptions struct {
	clusterOptions
	genericiooptions.IOStreams

	namespace string
	all       bool
	dryRun    string
}

// NewCmdCleanup deletes node pods that were left behind.
func NewCmdCleanup(streams genericiooptions.IOStreams) *cobra.Command {
	o := &CleanupOptions{IOStreams: streams}
	var namespace string
	cmd := &cobra.Command{
		Use:   "cleanup",
		Short: "Delete leftover noderes debug pods",
		Long: templates.LongDesc(`
			Every run deletes its own debug pods, and each pod exits within five minutes. A run that
			is killed can leave a completed pod behind.

			This command deletes only pods that have the name, labels and annotation of a noderes
			debug pod. A run in progress loses its pod and reports what it has read.`),
		Example: templates.Examples(`
			# List leftover debug pods
			kubectl noderes cleanup -A --dry-run

			# Delete those in one namespace
			kubectl noderes cleanup --node-pod-namespace node-debug`),
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.namespace = debugPodNamespace(cmd.Flags().Lookup("node-pod-namespace"))
			if namespace != "" && !cmd.Flags().Changed("node-pod-namespace") {
				o.namespace = namespace
			}
			return o.Run(cmd.Context())
		},
	}
	o.addConnectionFlags(cmd)
	flags := cmd.Flags()
	flags.StringVar(&o.namespace, "node-pod-namespace", nodepod.DefaultNamespace, "Namespace to search for debug pods. $"+namespaceVariable+" overrides the default")
	flags.StringVarP(&namespace, "namespace", "n", "", "Same as --node-pod-namespace")
	flags.BoolVarP(&o.all, "all-namespaces", "A", false, "Search all namespaces")
	flags.StringVar(&o.dryRun, "dry-run", "none", "Only print the pods that would be deleted. One of: none, client")
	flags.Lookup("dry-run").NoOptDefVal = "client"
	mustRegisterCompletion(cmd, "dry-run", cobra.FixedCompletions([]string{"none", "client"}, cobra.ShellCompDirectiveNoFileComp))
	mustRegisterCompletion(cmd, "node-pod-namespace", cobra.NoFileCompletions)
	mustRegisterCompletion(cmd, "namespace", cobra.NoFileCompletions)
	return cmd
}

// Run finds and deletes.
func (o *CleanupOptions) Run(ctx context.Context) error {
	if o.dryRun != "none" && o.dryRun != "client" {
		return fmt.Errorf("--dry-run=%q must be one of: none, client", o.dryRun)
	}
	dry := o.dryRun == "client"
	client, err := o.client()
	if err != nil {
		return err
	}
	namespace := o.namespace
	if o.all {
		namespace = ""
	}
	ctx, stop := untilSignal(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	found, err := collect.Leftovers(ctx, client, namespace, !dry)
	var errs []error
	for _, left := range found {
		what := fmt.Sprintf("pod %s/%s on node %s, %s, %s old", left.Namespace, left.Name, left.Node, left.Phase, duration.HumanDuration(left.Age.Truncate(time.Second)))
		switch {
		case left.Err != nil:
			errs = append(errs, fmt.Errorf("%s: %w", what, left.Err))
			continue
		case dry:
			what += " (not deleted: --dry-run)"
		default:
			what += ": deleted"
		}
		fmt.Fprintln(o.Out, render.Escape(what))
	}
	if err == nil && len(found) == 0 {
		where := "any namespace"
		if !o.all {
			where = "namespace " + namespace
		}
		fmt.Fprintln(o.ErrOut, "No leftover debug pods found in "+render.Escape(where))
	}
	return errors.Join(append(errs, err)...)
}
