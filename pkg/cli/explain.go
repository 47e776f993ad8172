package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// explainOptions are shared by everything that can be explained.
type explainOptions struct {
	sourceOptions
	outputOptions
	genericiooptions.IOStreams

	karpenter karpenterOptions // for nodes and NodePools
}

func (o *explainOptions) complete() error {
	o.cluster.output = o.outputOptions
	return o.sourceOptions.complete()
}

func (o *explainOptions) validate() error {
	if err := o.outputOptions.validate(); err != nil {
		return err
	}
	o.cluster.output = o.outputOptions
	if err := errors.Join(o.sourceOptions.validate(), o.rejectHTMLOnTerminal(o.Out)); err != nil {
		return err
	}
	return o.repo.open(o.output)
}

// explain reports each of the subjects named. Those that cannot be explained do
// not keep the others from being reported.
func (o *explainOptions) explain(ctx context.Context, kind report.Kind, names []string, want collect.Request, one func(*snapshot.Snapshot, string) (report.Report, error)) (err error) {
	defer o.withUnsaved(&err)
	s, failed, err := o.read(ctx, want)
	if err != nil {
		return err
	}
	if node, ok := s.OnlyLog(); ok && kind == report.PodReport {
		return o.explainLog(ctx, s, node)
	}
	return o.explainIn(ctx, s, kind, names, want, failed, one)
}

// explainLog answers a question about pods with the report that a log supports.
func (o *explainOptions) explainLog(ctx context.Context, s *snapshot.Snapshot, node string) error {
	o.printHint(o.ErrOut, "the input is a log without pods, so this is the report of its node")
	return o.explainIn(ctx, s, report.NodeReport, []string{node}, collect.Request{}, nil, func(s *snapshot.Snapshot, name string) (report.Report, error) {
		return diagnose.Node(s, name, diagnose.Options{At: o.at})
	})
}

// explainIn is explain for a snapshot that is open, with the subjects that it
// failed to give.
func (o *explainOptions) explainIn(ctx context.Context, s *snapshot.Snapshot, kind report.Kind, names []string, want collect.Request, failed map[string]error, one func(*snapshot.Snapshot, string) (report.Report, error)) error {
	o.data, o.live = s, o.from == ""
	o.karpenter.noteOverriddenPrices(o.ErrOut, s)
	var reports []report.Report
	var errs []error
	for i, name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		subject := name
		if len(want.Pods) > 0 {
			subject = want.Pods[i].String()
		}
		lost := failed[subject]
		isGone := collect.IsNodeGone(lost) || (len(want.Pods) > 0 && collect.IsGone(lost))
		if lost != nil && !isGone { // events would explain it as deleted
			errs = append(errs, lost)
			continue
		}
		r, err := o.repo.ask(s, func(s *snapshot.Snapshot) (report.Report, error) { return one(s, name) })
		if lost != nil && err != nil { // nor does the past know it, or an event
			err = lost
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		reports = append(reports, r)
	}
	if err := o.values.checkOneRelease(reports); err != nil {
		return err
	}
	if len(reports) > 0 {
		if err := o.addDiffs(s, reports, nil); err != nil {
			return err
		}
		o.addressCommandsOfAll(reports, o.output)
		if err := o.write(o.Out, kind, reports, len(names) > 1); err != nil {
			return err
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	return o.checkFailOn(reports)
}

// NewCmdExplain explains a pod, a node or a NodePool: `explain TYPE NAME` by its
// subcommands, `explain TYPE/NAME` by itself.
func NewCmdExplain(streams genericiooptions.IOStreams) *cobra.Command {
	shared := &explainOptions{IOStreams: streams}
	shared.cluster = &clusterOptions{}
	shared.pasted.isRead = true
	pod, node, pool := NewExplainPodOptions(shared), NewExplainNodeOptions(shared), NewExplainNodePoolOptions(shared)
	cmd := &cobra.Command{
		SuggestFor: []string{"describe", "why", "debug"},
		Use:        "explain (NAME | TYPE NAME | TYPE/NAME | -f FILE)",
		Short:      "Explain a pod, workload, node, NodePool or finding",
		Long: templates.LongDesc(`
			The type is pod, node, nodeclaim, nodepool, a workload such as deploy or cronjob, or the kind
			of any other controller of pods. For a workload, the least healthy pods are explained.
			A name without a type is a pod, or else the one workload of that name.

			Before you apply a fix, save its undo from -o wide.`),
		Example: templates.Examples(`
			# Why was this pod OOMKilled? (built-in recording)
			kubectl noderes explain deploy/checkout -n shop --from demo/shop

			# What is wrong with the pods of a Deployment?
			kubectl noderes explain deploy/web -n shop

			# Why is this node not scaled down?
			kubectl noderes explain node/worker-1`),
		ValidArgsFunction: completeTypes(&shared.sourceOptions, &pod.namespaceFlag, append([]cobra.Completion{"pod/", "node/", "nodepool/"}, workloadTypes()...)...),
		RunE: func(cmd *cobra.Command, args []string) error {
			selects := pod.selector != "" || pod.fieldSelector != "" || pod.allNamespaces
			if len(args) == 0 && selects {
				return pod.execute(cmd, args)
			}
			if len(args) == 0 {
				if shared.from == "" {
					return cmd.Help()
				}
				var err error
				if args, err = pod.impliedArgs(cmd); err != nil {
					return err
				} else if len(args) == 0 {
					return pod.execute(cmd, nil)
				}
			}
			args = joinTypeAndNames(args)
			resource, _, ok := strings.Cut(args[0], "/")
			kind := resourceKind(resource)
			if isNodeClaimType(resource) {
				kind = kindNode
			}
			switch {
			case strings.EqualFold(resource, "finding") && ok:
				return explainFindings(streams, args, shared.output)
			case kind != kindNode && kind != kindNodePool && ok:
				for _, name := range []string{"karpenter-version", "autoscaler-args"} {
					if cmd.Flags().Changed(name) {
						return usageErrorf(cmd, "--%s applies only to nodes and nodepools", name)
					}
				}
				if len(args) == 1 && !isResourceType(resource) {
					return pod.explainBareName(cmd, args[0])
				}
				return pod.execute(cmd, args)
			case selects && ok:
				return usageErrorf(cmd, "-l, -A and --field-selector select pods, and cannot be used with %s", args[0])
			case ok && cmd.Flags().Changed("wait"):
				return usageErrorf(cmd, "--wait applies only to pods and workloads")
			case kind == kindNode && ok:
				node.history = pod.history
				return node.execute(cmd, args)
			case kind == kindNodePool && ok:
				pool.history = pod.history
				return pool.execute(cmd, args)
			case isWorkload(resource) || kind != "":
				return fmt.Errorf("specify a name: %s NAME", args[0])
			case len(args) == 1: // as in kubectl logs
				return pod.explainBareName(cmd, args[0])
			case len(args) == 2 && isUnsupportedType(resource):
				unsupported := &unsupportedTypeError{resource: resource, name: args[1], namespace: pod.namespaceFlag}
				return errors.Join(unsupported, pod.hintForUnsupportedType(cmd.Context(), unsupported))
			default:
				return errors.Join(fmt.Errorf("%q is not a known type: use pod NAME, node NAME, nodepool NAME or TYPE/NAME", args[0]), suggestType(args[0], args[1]))
			}
		},
	}
	shared.sourceOptions.addFlags(cmd)
	shared.addFilenameFlag(cmd)
	shared.values.addFlag(cmd)
	shared.repo.addFlag(cmd)
	shared.cluster.addFlags(cmd)
	shared.cluster.check.addFlag(cmd)
	shared.outputOptions.addFlags(cmd)
	pod.addFlags(cmd)
	pod.addSelectFlags(cmd)
	shared.karpenter.addFlags(cmd)
	cmd.AddCommand(newCmdExplainPod(pod), newCmdExplainNode(node), newCmdExplainNodePool(pool), newCmdExplainFinding(shared))
	return cmd
}

type resourceType string

const (
	kindPod      resourceType = "pod"
	kindNode     resourceType = "node"
	kindNodePool resourceType = "nodepool"
)

// resourceKind knows the names and short names the API has for a type.
func resourceKind(name string) resourceType {
	switch strings.ToLower(name) {
	case "po", "pod", "pods":
		return kindPod
	case "no", "node", "nodes":
		return kindNode
	case "nodepool", "nodepools", "nodepool.karpenter.sh", "nodepools.karpenter.sh", "nodegroup", "nodegroups":
		return kindNodePool
	}
	return ""
}

// resourceNames takes NAME and TYPE/NAME arguments of one type.
func resourceNames(kind resourceType, args []string) ([]string, error) {
	var names []string
	for _, arg := range args {
		resource, name, ok := strings.Cut(arg, "/")
		if kind == kindNodePool && resourceKind(resource) == "" && strings.Contains(name, "/") {
			names = append(names, arg) // a node group of Cluster API or GKE
			continue
		}
		if !ok {
			name = arg
		} else if resourceKind(resource) != kind {
			return nil, fmt.Errorf("%q is not a %s: this command accepts only that type", arg, kind)
		}
		if name == "" || (kind != kindNodePool && strings.Contains(name, "/")) {
			return nil, fmt.Errorf("%q is not a valid %s name", arg, kind)
		}
		names = append(names, name)
	}
	return names, nil
}

func usageErrorf(cmd *cobra.Command, format string, args ...any) error {
	return errors.Join(fmt.Errorf(format, args...), seeHelp(cmd.CommandPath()))
}
