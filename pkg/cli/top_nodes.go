package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
)

// TopNodesOptions are those of `top nodes`.
type TopNodesOptions struct {
	*topOptions
	sortBy    string
	karpenter karpenterOptions

	names []string
}

// NewTopNodesOptions are the defaults.
func NewTopNodesOptions(shared *topOptions) *TopNodesOptions {
	return &TopNodesOptions{topOptions: shared}
}

func newCmdTopNodes(o *TopNodesOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "nodes [NAME... | node/NAME...]",
		Aliases: []string{"node", "no"},
		Short:   "Compare nodes by usage, requests, pressure and OOM kills",
		Long: templates.LongDesc(`
			USED, REQ and LIM are usage, requests and limits as shares of allocatable. MEMORY is the
			working set, and AVAILABLE the kubelet's memory.available. PSI is the share of time in which
			some task waited, which includes throttled containers on an idle node.

			OOM-KILLS counts the killed processes of all pods, so it can exceed the kills that are still
			in the kernel log. -o wide adds the instance type, the price, and the exclusive and shared
			CPUs. ? is unknown, and a column without any value is left out.`),
		Example: templates.Examples(`
			# Sort the nodes by working set
			kubectl noderes top nodes --sort-by memory

			# Try the built-in recording
			kubectl noderes top nodes --from demo`),
		ValidArgsFunction: completeNodes(&o.sourceOptions),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Complete(cmd, args); err != nil {
				return err
			}
			if err := o.Validate(); err != nil {
				return err
			}
			return o.Run(cmd.Context())
		},
	}
	addSortFlag(cmd, &o.sortBy, top.NodeColumns())
	o.karpenter.addPriceFlags(cmd)
	return cmd
}

// Complete fills what arguments imply.
func (o *TopNodesOptions) Complete(_ *cobra.Command, args []string) error {
	names, err := resourceNames(kindNode, args)
	o.names = names
	return err
}

// Validate refuses options that cannot be answered.
func (o *TopNodesOptions) Validate() error {
	if err := errors.Join(validateColumn(o.sortBy, top.NodeColumns()), o.karpenter.validate()); err != nil {
		return err
	}
	return o.topOptions.validate(o.names)
}

// Run shows the table.
func (o *TopNodesOptions) Run(ctx context.Context) error {
	showsPools := o.output == formatCSV || (!o.forPrograms() && !o.noHeaders)
	return o.top(ctx, topQuery{
		of:    top.Options{Names: o.names, Labels: o.labels, SortBy: o.sortBy, Shrink: o.karpenter.options()},
		table: top.Nodes,
		want:  collect.TopRequest{OfNodes: true, Labels: o.labels, Names: o.names, WithPools: showsPools, WithPrices: showsPools && o.output != formatText},
	})
}
