package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// ExplainNodePoolOptions are those of `explain nodepool`.
type ExplainNodePoolOptions struct {
	*explainOptions

	names   []string
	history historyOptions
}

// NewExplainNodePoolOptions are the defaults.
func NewExplainNodePoolOptions(shared *explainOptions) *ExplainNodePoolOptions {
	return &ExplainNodePoolOptions{explainOptions: shared}
}

func newCmdExplainNodePool(o *ExplainNodePoolOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "nodepool [NAME... | nodepool/NAME...]",
		Aliases: []string{"nodepools", "nodepools.karpenter.sh", "nodegroup", "nodegroups"},
		Short:   "Explain a NodePool's blocked consolidation or high turnover",
		Long: templates.LongDesc(`
			The report gives the size and cost of a NodePool or Cluster Autoscaler node group, where it
			settles, and what keeps its nodes or replaces them too often. Without a name, all are
			explained. No debug pod is started.`),
		Example: templates.Examples(`
			# Why does this NodePool not scale down?
			kubectl noderes explain nodepool default

			# Why are its nodes replaced so often? Events alone cover one hour
			kubectl noderes explain nodepool default --since 24h

			# Try the built-in recording
			kubectl noderes explain nodepool --from demo/karpenter`),
		ValidArgsFunction: completeNodePools(&o.sourceOptions),
		RunE:              o.execute,
	}
	o.karpenter.addFlags(cmd)
	o.karpenter.addPriceFlags(cmd)
	o.karpenter.addZoneFlag(cmd)
	o.history.addFlags(cmd)
	return cmd
}

func (o *ExplainNodePoolOptions) execute(cmd *cobra.Command, args []string) error {
	if err := o.Complete(cmd, args); err != nil {
		return err
	}
	if err := o.Validate(cmd); err != nil {
		return err
	}
	return o.Run(cmd.Context())
}

// Complete fills what arguments and flags imply.
func (o *ExplainNodePoolOptions) Complete(_ *cobra.Command, args []string) error {
	if err := errors.Join(o.explainOptions.complete(), o.history.complete(o.cluster)); err != nil {
		return err
	}
	var err error
	o.names, err = resourceNames(kindNodePool, args)
	return err
}

// Validate refuses options that cannot be answered.
func (o *ExplainNodePoolOptions) Validate(cmd *cobra.Command) error {
	if err := o.explainOptions.validate(); err != nil {
		return err
	}
	if f := cmd.Flags().Lookup("container"); f != nil && f.Changed {
		return usageErrorf(cmd, "--container applies only to pods")
	}
	return o.karpenter.validate()
}

// Run explains each NodePool.
func (o *ExplainNodePoolOptions) Run(ctx context.Context) (err error) {
	defer collectGarbageSooner()() // as plan does: each simulation leaves garbage as large as the cluster
	defer o.withUnsaved(&err)
	want := collect.Request{Removal: collect.WholeCluster, NodeUsage: true, Plan: true}
	if o.from == "" && o.history.since > 0 {
		if want.History, err = o.history.request(); err != nil {
			return err
		}
		if want.History != nil {
			want.History.NodePools = true
		}
	}
	s, failed, err := o.read(ctx, want)
	if err != nil {
		return err
	}
	if err := failed[collect.NodePools]; err != nil {
		return err
	}
	options := diagnose.Options{At: o.at, Shrink: o.karpenter.options()}
	options.Shrink.Since, options.Shrink.Until = o.history.since, o.history.until
	o.describePoolFiles(s, &options.Shrink)
	options.Removal = diagnose.ReadRemoval(s, options)
	if len(o.names) == 0 {
		if o.names, err = allNodePools(s, options); err != nil {
			return err
		}
	}
	return o.explainIn(ctx, s, report.NodePoolReport, o.names, want, failed, func(s *snapshot.Snapshot, name string) (report.Report, error) {
		return diagnose.NodePool(s, name, options)
	})
}
