package cli

import (
	"context"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// PlacementOptions are those of `placement`.
type PlacementOptions struct {
	explainOptions

	names []string
}

// NewCmdPlacement maps who holds which CPUs and memory of a node.
func NewCmdPlacement(streams genericiooptions.IOStreams) *cobra.Command {
	o := &PlacementOptions{explainOptions: explainOptions{IOStreams: streams}}
	o.cluster = &clusterOptions{}
	cmd := &cobra.Command{
		Use:   "placement (NODE... | node/NODE...)",
		Short: "Show which containers hold a node's CPUs and NUMA memory",
		Long: templates.LongDesc(`
			The map shows the node's sockets, NUMA nodes, caches, cores and threads, and whether each
			CPU is exclusive, reserved or shared.

			The plugin replays the kubelet's CPU, Memory and Topology Manager for the node's pods and
			compares the result with the checkpoints. If they differ, it reports whether deleted pods
			can explain the difference.

			The name is optional if a bundle has only one node.`),
		Example: templates.Examples(`
			# Show the node of the built-in recording
			kubectl noderes placement --from demo

			# Read a bundle and print JSON
			kubectl noderes placement worker-1 --from ./bundle -o json`),
		ValidArgsFunction: completeNodes(&o.sourceOptions),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Complete(args); err != nil {
				return err
			}
			if err := o.Validate(cmd); err != nil {
				return err
			}
			return o.Run(cmd.Context())
		},
	}
	o.sourceOptions.addFlags(cmd)
	o.cluster.addFlags(cmd)
	o.outputOptions.addFlags(cmd)
	return cmd
}

// Complete fills what arguments and flags imply.
func (o *PlacementOptions) Complete(args []string) error {
	if err := o.explainOptions.complete(); err != nil {
		return err
	}
	names, err := resourceNames(kindNode, args)
	o.names = names
	return err
}

// Validate refuses options that cannot be answered.
func (o *PlacementOptions) Validate(cmd *cobra.Command) error {
	if err := o.explainOptions.validate(); err != nil {
		return err
	}
	if len(o.names) == 0 && o.from == "" {
		return usageErrorf(cmd, "specify a node")
	}
	return nil
}

// Run maps each node.
func (o *PlacementOptions) Run(ctx context.Context) error {
	if len(o.names) == 0 {
		name, err := o.defaultNode()
		if err != nil {
			return err
		}
		o.names = []string{name}
	}
	o.readsOnce()
	return o.explain(ctx, report.PlacementReport, o.names, collect.Request{Nodes: o.names}, func(s *snapshot.Snapshot, name string) (report.Report, error) {
		return diagnose.Placement(s, name, diagnose.Options{At: o.at})
	})
}
