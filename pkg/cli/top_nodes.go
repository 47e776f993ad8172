package cli

import (
	"context"

	"github.com/spf13/cobra"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
)

// TopNodesOptions are those of `top nodes`.
type TopNodesOptions struct {
	*topOptions
	sortBy string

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
			CPU is the average usage during the sample, then the number of online CPUs. PSI is the
			share of time in which some task waited for CPU, memory or I/O, during the sample or
			(avg10) the last 10 seconds. PSI-CPU includes throttled containers, even on an idle node.

			MEMORY is the working set, and AVAILABLE is the kubelet's memory.available. OOM-KILLS
			counts the killed processes of all pods since their parent cgroup was created, so it can
			exceed the kills that explain finds in the kernel log. CPUS are the exclusive CPUs, and
			SHARED-CPUS is the shared pool.

			CPU-REQ and MEM-REQ are the requested share of allocatable. ? is unknown, and a column
			without any value is left out.`),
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
	if err := validateColumn(o.sortBy, top.NodeColumns()); err != nil {
		return err
	}
	return o.topOptions.validate(o.names)
}

// Run shows the table.
func (o *TopNodesOptions) Run(ctx context.Context) error {
	return o.top(ctx, topQuery{
		of:    top.Options{Names: o.names, Labels: o.labels, SortBy: o.sortBy},
		table: top.Nodes,
		want:  collect.TopRequest{OfNodes: true, Labels: o.labels, Names: o.names},
	})
}
