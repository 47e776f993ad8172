package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// ExplainNodeOptions are those of `explain node`.
type ExplainNodeOptions struct {
	*explainOptions

	names []string
	// claims are NodeClaims, which stand for their nodes.
	claims []string
	// set are settings of the kubelet that the question supposes.
	set      []string
	settings diagnose.Settings
	history  historyOptions
}

// NewExplainNodeOptions are the defaults.
func NewExplainNodeOptions(shared *explainOptions) *ExplainNodeOptions {
	return &ExplainNodeOptions{explainOptions: shared}
}

func newCmdExplainNode(o *ExplainNodeOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "node (NAME... | node/NAME... | nodeclaim/NAME...)",
		Aliases: []string{"nodes", "no"},
		Short:   "Explain a node's problems and what blocks its scale-down",
		Long: templates.LongDesc(`
			The report covers the kubelet's configuration and checkpoints, and everything that stops
			Karpenter or Cluster Autoscaler from removing the node. The name is optional if a bundle has
			only one node. For a node or NodeClaim that is gone, the report says who removed it.

			On a Karpenter node, a debug pod restarts consolidateAfter. None is started there unless the
			node or one of its pods has a problem, or a flag such as --access=node or --set needs its files.`),
		Example: templates.Examples(`
			# Why is this node not scaled down? (starts no debug pod)
			kubectl noderes explain node worker-1 --access=api

			# Explain the node of the built-in recording
			kubectl noderes explain node --from demo

			# Would the checkpoints and pods survive a kubelet upgrade?
			kubectl noderes explain node worker-1 --set kubeletVersion=1.38`),
		ValidArgsFunction: completeNodes(&o.sourceOptions),
		RunE:              o.execute,
	}
	addSetFlag(cmd, &o.set)
	o.karpenter.addFlags(cmd)
	o.karpenter.addPriceFlags(cmd)
	o.karpenter.addZoneFlag(cmd)
	o.history.addFlags(cmd)
	return cmd
}

func addSetFlag(cmd *cobra.Command, set *[]string) {
	cmd.Flags().StringArrayVar(set, "set", nil, "Simulate a kubelet setting: FIELD=VALUE or FIELD.KEY=VALUE of the KubeletConfiguration, or kubeletVersion=1.MINOR. Can be repeated")
	mustRegisterCompletion(cmd, "set", completeSettings)
}

func (o *ExplainNodeOptions) execute(cmd *cobra.Command, args []string) error {
	if err := o.Complete(cmd, args); err != nil {
		return err
	}
	if err := o.Validate(cmd); err != nil {
		return err
	}
	if len(o.names) == 0 { // history has no NodeClaims
		return o.Run(cmd.Context())
	}
	err := o.Run(cmd.Context())
	return o.history.withSinceHint(err, o.data, o.live)
}

// Complete fills what arguments and flags imply.
func (o *ExplainNodeOptions) Complete(_ *cobra.Command, args []string) error {
	o.aboutMachine = true
	if err := errors.Join(o.explainOptions.complete(), o.history.complete(o.cluster)); err != nil {
		return err
	}
	var err error
	if o.settings, err = diagnose.ParseSettings(o.set); err != nil {
		return fmt.Errorf("--set: %w", err)
	}
	var nodes []string
	for _, arg := range args {
		if resource, name, _ := strings.Cut(arg, "/"); isNodeClaimType(resource) && name != "" {
			o.claims = append(o.claims, name)
		} else {
			nodes = append(nodes, arg)
		}
	}
	o.names, err = resourceNames(kindNode, nodes)
	return err
}

// Validate refuses options that cannot be answered.
func (o *ExplainNodeOptions) Validate(cmd *cobra.Command) error {
	if err := o.explainOptions.validate(); err != nil {
		return err
	}
	if f := cmd.Flags().Lookup("container"); f != nil && f.Changed {
		return usageErrorf(cmd, "--container applies only to pods")
	}
	if err := o.karpenter.validate(); err != nil {
		return err
	}
	if len(o.names)+len(o.claims) == 0 && o.from == "" {
		return usageErrorf(cmd, "specify a node; to compare nodes, run: %s", o.cluster.formatCommand(change.Plugin("top", "nodes")))
	}
	return nil
}

// needsNodeFiles reports whether a flag asks for the node's files. The form of the output never does.
func (o *ExplainNodeOptions) needsNodeFiles() bool {
	access := &o.cluster.access
	return access.accessFlag == nil || access.accessFlag.Changed || access.via != "" || access.pods.Privileged || len(o.set) > 0 || o.saved != ""
}

// Run explains each node.
func (o *ExplainNodeOptions) Run(ctx context.Context) error {
	want := collect.Request{Removal: collect.WholeCluster, Plan: true, Removals: true}
	goneClaims := map[string]error{} // by their arguments
	for _, claim := range o.claims {
		name, err := o.nodeOfClaim(ctx, claim)
		if collect.IsNodeGone(err) || errors.As(err, new(missingClaimError)) {
			name, want.GoneClaims = claimPrefix+claim, append(want.GoneClaims, claim)
			goneClaims[name] = err
		} else if err != nil {
			return err
		}
		o.names = append(o.names, name)
	}
	if len(o.names) == 0 {
		name, err := o.defaultNode()
		if err != nil {
			return err
		}
		o.names = []string{name}
	}
	want.Nodes = slices.DeleteFunc(slices.Clone(o.names), func(name string) bool { return goneClaims[name] != nil })
	if o.from == "" && o.history.since > 0 {
		var err error
		if want.History, err = o.history.request(); err != nil {
			return err
		}
	}
	o.cluster.answerFirst = true
	o.cluster.spareTimers = !o.needsNodeFiles()
	options := diagnose.Options{At: o.at, Set: o.settings, Shrink: o.karpenter.options()}
	return o.explain(ctx, report.NodeReport, o.names, want, func(s *snapshot.Snapshot, name string) (report.Report, error) {
		if err := goneClaims[name]; err != nil {
			if r, ok := diagnose.GoneNodeClaim(s, strings.TrimPrefix(name, claimPrefix), options); ok {
				return r, nil
			}
			return report.Report{}, err
		}
		if options.Removal == nil {
			options.History = o.history.read(s)
			options.Removal = diagnose.ReadRemoval(s, options)
		}
		if o.history.since > 0 && slices.Contains(s.NodeNames(), name) {
			printMessage(o.ErrOut, hinted+"node "+name+" exists, and --since applies only to one that is gone; for its pool's history, use explain nodepool")
		}
		return diagnose.Node(s, name, options)
	})
}
