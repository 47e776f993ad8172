package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// topAccountOptions are those of the tables that group pods: top nodepools, top workloads and top namespaces.
type topAccountOptions struct {
	*topOptions
	karpenter     karpenterOptions
	history       historyOptions
	sortBy        string
	namespaceFlag string
	allNamespaces bool
	ownerLabel    string
	lowerLimits   bool
}

func newCmdTopNodePools(shared *topOptions) *cobra.Command {
	o := &topAccountOptions{topOptions: shared}
	cmd := &cobra.Command{
		Use:     "nodepools [NAME...]",
		Aliases: []string{"nodepool", "pools", "pool", "nodegroups", "nodegroup"},
		Short:   "Show where the capacity of the cluster or of a pool goes",
		Long: templates.LongDesc(`
			The marked rows add up to the capacity. Idle is requested, but unused in one sample. Stranded
			is the unrequested part of a node that is cordoned, not Ready or out of pod slots, or that has
			90% of another resource requested. Closed is that of a node that ordinary pods cannot use.
			Percentages are of allocatable.

			A pool is a NodePool, a node group or a provider's pool. The command only reads.`),
		Example: templates.Examples(`
			# Why is the cluster full? (built-in recording)
			kubectl noderes top nodepools --from demo/fleet

			# Show the account of one zone
			kubectl noderes top nodepools -l topology.kubernetes.io/zone=zone-a`),
		ValidArgsFunction: completeNodePools(&o.sourceOptions),
		RunE: func(cmd *cobra.Command, args []string) error {
			names, err := resourceNames(kindNodePool, args)
			if err != nil {
				return err
			}
			return o.run(cmd.Context(), top.NodePoolColumns(), topQuery{of: top.Options{Names: names}, table: top.NodePools, want: collect.TopRequest{OfPools: true, Names: names}})
		},
	}
	addSortFlag(cmd, &o.sortBy, top.NodePoolColumns())
	o.karpenter.addPriceFlags(cmd)
	return cmd
}

func newCmdTopWorkloads(shared *topOptions) *cobra.Command {
	o := &topAccountOptions{topOptions: shared}
	cmd := &cobra.Command{
		Use:     "workloads [NAME... | TYPE/NAME...]",
		Aliases: []string{"workload", "deployments", "deployment", "deploy", "statefulsets", "statefulset", "sts", "daemonsets", "daemonset", "ds", "jobs", "job"},
		Short:   "Compare workloads by requests, usage and the nodes that they keep",
		Long: templates.LongDesc(`
			Requests are as the scheduler counts them, and USED is one sample. BLOCKS counts the nodes that
			a workload keeps from scale-down. It says "protected on" if their autoscaler is not known.

			-o wide adds idle requests, limits, and what init containers add. An alias such as deploy
			shows only that kind. The command only reads, and needs only the permission to list pods.

			With --since, it reviews each container's requests against its history, and offers edits.`),
		Example: templates.Examples(`
			# Who requests the most? (built-in recording)
			kubectl noderes top workloads --from demo/fleet

			# Who keeps the most nodes?
			kubectl noderes top workloads -A --sort-by blocks

			# Which requests should change?
			kubectl noderes top workloads -n shop --since 14d --from demo/fleet`),
		ValidArgsFunction: completeTypes(&o.sourceOptions, &o.namespaceFlag, workloadTypes()...),
		RunE: func(cmd *cobra.Command, args []string) error {
			of, err := o.selectWorkloads(cmd.CalledAs(), args)
			if err != nil {
				return err
			}
			if err := o.history.complete(o.cluster); err != nil {
				return err
			}
			if o.history.since > 0 {
				return o.review(cmd, of)
			}
			if err := o.rejectReviewFlags(cmd); err != nil {
				return err
			}
			return o.run(cmd.Context(), top.OwnerColumns(), topQuery{of: of, table: top.Workloads, want: collect.TopRequest{OfOwners: true}})
		},
	}
	addNamespaceFlag(cmd, &o.namespaceFlag)
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	cmd.Flags().BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "Show all namespaces, as --from does")
	addSortFlag(cmd, &o.sortBy, top.OwnerColumns())
	o.karpenter.addFlags(cmd)
	o.karpenter.addPriceFlags(cmd)
	o.history.addFlags(cmd)
	o.addReviewFlags(cmd)
	return cmd
}

// selectWorkloads returns the kind, the names and the namespace that the command line selects.
func (o *topAccountOptions) selectWorkloads(calledAs string, args []string) (of top.Options, err error) {
	if kind, known := workload.Selectable(calledAs); known {
		of.Kind = kind.Kind
	}
	args, err = cutNamespaces(args, &o.namespaceFlag)
	if err != nil {
		return of, err
	}
	refs, names, err := workloadNames(args)
	if err != nil {
		return of, err
	}
	of.Names = names
	of.JoinJobs = !o.forPrograms() && !o.noHeaders
	for _, ref := range refs {
		of.Names = append(of.Names, strings.ToLower(ref.Kind.Kind)+"/"+ref.Name)
	}
	if o.allNamespaces {
		return of, nil
	}
	of.Namespace = o.namespaceFlag
	if o.from == "" {
		of.Namespace, err = o.cluster.namespace(o.namespaceFlag)
	}
	return of, err
}

func newCmdTopNamespaces(shared *topOptions) *cobra.Command {
	o := &topAccountOptions{topOptions: shared}
	cmd := &cobra.Command{
		Use:     "namespaces [NAME...]",
		Aliases: []string{"namespace", "ns"},
		Short:   "Compare namespaces or teams in the same way as workloads",
		Long: templates.LongDesc(`
			The columns are those of top workloads. With --owner-label, a pod without that label counts for
			its namespace. With --since, CHANGE shows how the requests grew, at today's prices. That needs
			kube-state-metrics in Prometheus. The command only reads.`),
		Example: templates.Examples(`
			# Try the built-in recording
			kubectl noderes top namespaces --from demo/fleet

			# Why did the bill rise?
			kubectl noderes top namespaces --owner-label team --since 30d --sort-by change`),
		ValidArgsFunction: completeNamespaces(&o.sourceOptions),
		RunE: func(cmd *cobra.Command, args []string) error {
			of := top.Options{OwnerLabel: o.ownerLabel}
			for _, arg := range args {
				if kind, name, typed := strings.Cut(arg, "/"); typed && isNamespaceType(kind) {
					arg = name
				}
				of.Names = append(of.Names, arg)
			}
			if len(args) == 1 && o.ownerLabel == "" { // the rights of that namespace are enough
				of.Namespace = of.Names[0]
				of.Names = nil
			} else if len(args) == 0 || o.ownerLabel != "" { // as in kubectl, the names of namespaces win over the flag
				of.Namespace = o.namespaceFlag
			}
			return o.run(cmd.Context(), top.OwnerColumns(), topQuery{of: of, table: top.Namespaces, want: collect.TopRequest{OfOwners: true}})
		},
	}
	addNamespaceFlag(cmd, &o.namespaceFlag)
	cmd.Flag("namespace").Usage = "Count only the pods of this namespace"
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	cmd.Flags().StringVar(&o.ownerLabel, "owner-label", "", "Label that names the owner, such as team, instead of the namespace")
	mustRegisterCompletion(cmd, "owner-label", cobra.NoFileCompletions)
	addSortFlag(cmd, &o.sortBy, top.OwnerColumns())
	o.karpenter.addFlags(cmd)
	o.karpenter.addPriceFlags(cmd)
	o.history.addFlags(cmd)
	return cmd
}

// addGrowth makes the query ask how requests grew in the period of --since, if that is set.
func (o *topAccountOptions) addGrowth(q *topQuery) (err error) {
	switch err := o.history.complete(o.cluster); {
	case err != nil:
		return err
	case o.history.since == 0 && o.sortBy == "change":
		return errors.New("--sort-by=change requires --since, such as --since=30d")
	case o.history.since == 0:
		return nil
	case o.watch.on:
		return errors.New("--watch cannot be used with --since")
	}
	q.of.Since = o.history.since
	q.of.Until = o.history.until
	if o.from == "" {
		q.want.History, err = o.history.request()
	}
	return err
}

// run validates the options, adds them to the query, and shows its table.
func (o *topAccountOptions) run(ctx context.Context, columns []string, q topQuery) error {
	if err := errors.Join(validateColumn(o.sortBy, columns), o.karpenter.validate(), o.validate(q.of.Names), o.addGrowth(&q)); err != nil {
		return err
	}
	q.of.SortBy = o.sortBy
	q.of.Labels = o.labels
	q.of.Shrink = o.karpenter.options()
	q.want.Labels = o.labels
	q.want.Namespace = q.of.Namespace
	table := q.table
	q.table = func(s *snapshot.Snapshot, of top.Options) (report.Top, error) {
		if len(q.of.Shrink.Prices) == 0 { // for a cost, only rates come last
			o.karpenter.noteOverriddenPrices(o.ErrOut, s)
		}
		result, err := table(s, of)
		result.Next = o.addressNext(result.Next)
		return result, err
	}
	return o.top(ctx, q)
}

// addressNext makes a suggested command ask the same cluster or, in text, the same input.
func (o *topAccountOptions) addressNext(command string) string {
	if command == "" {
		return ""
	}
	if o.from != "" && !o.forPrograms() && !o.readsStdin() {
		command = o.withInputs(command)
	}
	return o.cluster.flagsToRepeat().Apply(command)
}
