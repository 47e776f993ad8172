package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
)

// TopPodsOptions are those of `top pods`.
type TopPodsOptions struct {
	*topOptions
	namespaceFlag string
	allNamespaces bool
	node          string
	containers    bool
	sortBy        string
	history       historyOptions

	namespace string
	names     []string
}

// NewTopPodsOptions are the defaults.
func NewTopPodsOptions(shared *topOptions) *TopPodsOptions {
	return &TopPodsOptions{topOptions: shared}
}

func newCmdTopPods(o *TopPodsOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "pods [NAME... | pod/NAME...]",
		Aliases: []string{"pod", "po"},
		Short:   "Compare pods or containers by throttling, memory and OOM kills",
		Long: templates.LongDesc(`
			A pod's row shows its worst container. THROTTLED is the share of CFS periods that were
			throttled, and WAIT the share of time in which a thread waited for CPU. MEM/LIMIT is the share
			of the limit in use, and NONRECLAIMABLE the share that cannot be freed without swap. OOM-KILLS counts
			the processes killed since the pod's cgroup was created.

			? is unknown, - has no limit, and >= is a lower bound. Without two samples, a value is marked
			(lifetime), (avg10) or (kubelet). (pod) marks the pod's own quota.`),
		Example: templates.Examples(`
			# Which pods are throttled most? (built-in recording)
			kubectl noderes top pods --from demo

			# Which containers are closest to their memory limit?
			kubectl noderes top pods -n shop --containers --sort-by memory%

			# Which pods had the most OOM kills in the last week?
			kubectl noderes top pods -A --since 7d --sort-by oom`),
		ValidArgsFunction: completePods(&o.sourceOptions, &o.namespaceFlag),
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
	flags := cmd.Flags()
	addNamespaceFlag(cmd, &o.namespaceFlag)
	flags.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "Show all namespaces, as --from and --node do")
	flags.StringVar(&o.node, "node", "", "Show only pods on this node")
	flags.BoolVar(&o.containers, "containers", false, "Show one row per container")
	addSortFlag(cmd, &o.sortBy, top.PodColumns())
	o.history.addFlags(cmd)
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	mustRegisterCompletion(cmd, "node", completeNodes(&o.sourceOptions))
	return cmd
}

// Complete fills what arguments and flags imply.
func (o *TopPodsOptions) Complete(_ *cobra.Command, args []string) error {
	if refs, _, _ := workloadNames(args); len(refs) > 0 {
		words := append([]string{"explain", refs[0].Argument()}, nonEmptyFlags("-n", o.namespaceFlag)...)
		return fmt.Errorf("top pods takes pod names or -l SELECTOR; for a workload, run: %s", o.commandOnSameSource(words...))
	}
	args, err := cutNamespaces(args, &o.namespaceFlag)
	if err != nil {
		return err
	}
	if !o.allNamespaces {
		o.namespace = o.namespaceFlag
	}
	names, err := resourceNames(kindPod, args)
	o.names = names
	return errors.Join(err, o.history.complete(o.cluster))
}

// Validate refuses options that cannot be answered.
func (o *TopPodsOptions) Validate() error {
	if err := validateColumn(o.sortBy, top.PodColumns()); err != nil {
		return err
	}
	if o.from == "" && o.allNamespaces && len(o.names) > 0 {
		return errors.New("a resource cannot be retrieved by name across all namespaces")
	}
	if o.history.since > 0 {
		switch {
		case o.watch.on:
			return errors.New("--watch cannot be used with --since")
		case o.node != "" || o.selector != "":
			return errors.New("--since cannot be used with --node or --selector")
		}
	}
	return o.topOptions.validate(o.names)
}

// Run shows the table.
func (o *TopPodsOptions) Run(ctx context.Context) error {
	// A node is asked about with all that is on it.
	if o.from == "" && !o.allNamespaces && (o.node == "" || o.namespaceFlag != "" || len(o.names) > 0) {
		namespace, err := o.cluster.namespace(o.namespaceFlag)
		if err != nil {
			return err
		}
		o.namespace = namespace
	}
	if o.history.since > 0 {
		return o.printHistory(ctx)
	}
	return o.top(ctx, topQuery{
		of:    top.Options{Names: o.names, Namespace: o.namespace, Node: o.node, Labels: o.labels, Containers: o.containers, SortBy: o.sortBy},
		table: top.Pods, allNamespaces: o.allNamespaces,
		want: collect.TopRequest{Namespace: o.namespace, Node: o.node, Labels: o.labels, Names: o.names},
	})
}
