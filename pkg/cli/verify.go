package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

type verifyOptions struct {
	explainOptions
	namespace string
	forFlag   string
	interval  time.Duration
	history   historyOptions

	watch diagnose.WatchOptions
	nodes diagnose.NodeWatchOptions
	// after is time.After, except in tests.
	after func(time.Duration) <-chan time.Time
}

const (
	// defaultRolloutTimeout is the default progressDeadlineSeconds of a Deployment.
	defaultRolloutTimeout = 10 * time.Minute
	// defaultRolloutLimit bounds the wait for a rollout that makes progress, unless --rollout-timeout is set.
	defaultRolloutLimit = 30 * time.Minute
)

// NewCmdVerify returns the verify command, which checks whether a fix worked.
func NewCmdVerify(streams genericiooptions.IOStreams) *cobra.Command {
	return newCmdVerify(streams, time.After)
}

// newCmdVerify builds the verify command. after is time.After, except in tests.
func newCmdVerify(streams genericiooptions.IOStreams, after func(time.Duration) <-chan time.Time) *cobra.Command {
	o := &verifyOptions{after: after}
	o.IOStreams = streams
	o.cluster = &clusterOptions{}
	cmd := &cobra.Command{
		Use:   "verify TYPE/NAME [--for DURATION]",
		Short: "Watch a workload, pool or node, and tell whether a fix worked",
		Long: templates.LongDesc(`
			Run this after you apply a fix. It waits for the rollout, samples the new pods, and changes
			nothing. The answer is fixed, failing, worse or too-early, each with the next step. The exit
			status is 0 for fixed, 2 for the other answers, and 1 for an error.

			By default it watches twice as long as the failure used to take, from 2 to 30 minutes, and a
			Job until it completes. It states its time limit at the start, and Ctrl-C prints what is known
			so far. It does not see whether requests succeed. For an operator's kind, such as
			database/main, run it after the operator has replaced the pods.

			With --target and without --for, it answers as soon as the rollout ends.

			For nodepool/NAME or node/NAME, it waits until the nodes are gone and the pods that moved
			are Ready. It starts no debug pod.`),
		Example: templates.Examples(`
			# Did the fix for a Deployment work?
			kubectl noderes verify deploy/web -n shop

			# Do its pods have exclusive CPUs now?
			kubectl noderes verify deploy/upf --target pinned

			# Did the NodePool shrink to 3 nodes?
			kubectl noderes verify nodepool/default --target nodes=3

			# In a pipeline
			kubectl rollout status deploy/web && kubectl noderes verify deploy/web

			# Has it worked since yesterday?
			kubectl noderes verify sts/db --for 12h --since 24h`),
		ValidArgsFunction: completeTypes(&o.sourceOptions, &o.namespace, append([]cobra.Completion{"pod/", "node/", "nodepool/"}, workloadTypes()...)...),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Complete(cmd, args); err != nil {
				return err
			}
			if err := o.Validate(); err != nil {
				return err
			}
			err := o.Run(cmd.Context())
			if ref, ok := o.customKindWithSameName(err); ok {
				o.watch.Of = ref
				err = o.Run(cmd.Context())
			}
			return o.withTypeHint(err)
		},
	}
	flags := cmd.Flags()
	addNamespaceFlag(cmd, &o.namespace)
	flags.StringVar(&o.forFlag, "for", "", "How long to watch after the rollout, such as 10m")
	flags.DurationVar(&o.interval, "interval", defaultInterval, "Longest time between samples")
	flags.DurationVar(&o.watch.RolloutTimeout, "rollout-timeout", defaultRolloutTimeout, "How long to wait for the rollout. If not set, a rollout that makes progress gets up to 30m")
	flags.StringVar(&o.nodes.Target, "target", "", "What the fix promised: admitted, pinned[=CONTAINER] or aligned for pods; nodes=N, cpus=N, cost=N, drifted=N or quiet=10m for a pool; gone for a node")
	flags.StringVar(&o.watch.ChangedFrom, "changed-from", "", "First wait until a field no longer has this value, such as app:limits.memory=256Mi")
	for _, name := range []string{"for", "target", "changed-from", "interval", "rollout-timeout"} {
		mustRegisterCompletion(cmd, name, cobra.NoFileCompletions)
	}
	o.addFromFlag(cmd)
	o.addSaveFlag(cmd)
	o.values.addFlag(cmd)
	o.cluster.addFlags(cmd)
	o.cluster.check.addFlag(cmd)
	o.addReportFlags(cmd)
	o.karpenter.addFlags(cmd)
	o.karpenter.addPriceFlags(cmd)
	o.karpenter.addZoneFlag(cmd)
	o.history.addFlags(cmd)
	_ = flags.MarkHidden("until") // the history must extend to the start of the watch
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	return cmd
}

// Complete derives the watch options from the arguments and flags.
func (o *verifyOptions) Complete(cmd *cobra.Command, args []string) error {
	var err error
	args = joinTypeAndNames(args)
	o.nodes.Of, err = parseNodeSubject(args)
	if err == nil && !o.watchesNodes() {
		o.watch.Of, err = o.parseSubject(cmd, args)
		o.watch.Target = o.nodes.Target
	}
	if err != nil {
		return err
	}
	if !cmd.Flags().Changed("rollout-timeout") {
		o.watch.RolloutLimit = defaultRolloutLimit
	}
	if o.forFlag != "" {
		o.watch.For, err = parseDurationFlag("--for", o.forFlag)
		if err != nil {
			return err
		}
	}
	return errors.Join(o.history.complete(o.cluster), o.explainOptions.complete())
}

// parseSubject returns the pod or workload that the arguments name.
func (o *verifyOptions) parseSubject(cmd *cobra.Command, args []string) (workload.Ref, error) {
	if len(args) != 1 {
		return workload.Ref{}, usageErrorf(cmd, "specify one pod, workload, nodepool or node, such as deploy/web")
	}
	owners, args, err := o.cutCustomControllers(args, o.namespace)
	if len(owners) > 0 {
		return owners[0], nil
	}
	if err == nil {
		args, err = cutNamespaces(args, &o.namespace)
	}
	if err != nil {
		return workload.Ref{}, err
	}
	refs, _, err := workloadNames(args)
	resource, _, typed := strings.Cut(args[0], "/")
	switch {
	case err != nil:
		return workload.Ref{}, err
	case len(refs) > 0:
		return refs[0], nil
	case typed && isResourceType(resource) && resourceKind(resource) != kindPod:
		return workload.Ref{}, fmt.Errorf("cannot verify %q: only pods, workloads, pools and nodes are watched; to see whether its problem remains, run: %s", args[0], o.cluster.formatCommand(change.Plugin("explain").Flags(args...)))
	case isResourceType(args[0]):
		return workload.Ref{}, usageErrorf(cmd, "cannot verify %q: specify TYPE/NAME of a pod, deploy, sts, ds, rs, job, cronjob, nodepool or node", args[0])
	}
	pods, err := resourceNames(kindPod, args)
	if err != nil {
		return workload.Ref{}, err
	}
	return workload.Ref{Kind: workload.Pod, Name: pods[0]}, nil
}

// Validate rejects invalid combinations of options.
func (o *verifyOptions) Validate() error {
	switch {
	case o.interval < leastInterval || o.interval > mostInterval:
		return fmt.Errorf("--interval=%s must be between %s and %s", o.interval, leastInterval, mostInterval)
	case o.watch.RolloutTimeout <= 0:
		return fmt.Errorf("--rollout-timeout=%s must be greater than 0", o.watch.RolloutTimeout)
	case o.cluster.timeout <= 0 && o.from == "":
		return fmt.Errorf("--timeout=%s must be greater than 0", o.cluster.timeout)
	case o.history.untilFlag != "":
		return errors.New("--until cannot be used with verify: the history has to reach the present")
	}
	return errors.Join(o.validateNodeFlags(), o.explainOptions.validate())
}

// dryRunNextFix sends a server-side dry run of the fix that verify will suggest next, and returns the snapshot with the result added.
func (o *verifyOptions) dryRunNextFix(ctx context.Context, s *snapshot.Snapshot) *snapshot.Snapshot {
	client, err := o.cluster.client()
	if err != nil {
		return s
	}
	o.cluster.check.reports = func(s *snapshot.Snapshot) []report.Report {
		r, _ := diagnose.Watched(s, o.watch) // after an error, the empty report requests no dry run
		return []report.Report{r}
	}
	return o.cluster.checkFixes(ctx, client, s)
}

// verifyPods watches a pod or a workload, or loads a recording, and returns the report with its snapshot.
func (o *verifyOptions) verifyPods(ctx context.Context) (r report.Report, s *snapshot.Snapshot, err error) {
	o.watch.Of.Namespace = o.namespace
	if o.from != "" {
		s, _, err = o.read(ctx, collect.Request{})
	} else {
		s, err = o.watchCluster(ctx)
		if err == nil {
			s = o.dryRunNextFix(ctx, o.values.addToSnapshot(s))
		}
	}
	if err == nil {
		r, err = diagnose.Watched(s, o.watch)
	}
	o.asked = []string{"verify", o.watch.Of.Argument(), "-n", r.Metadata.Namespace}
	o.asked = append(o.asked, nonEmptyFlags("--target", o.watch.Target)...)
	o.asked = append(o.asked, nonEmptyFlags("--changed-from", o.watch.ChangedFrom)...)
	return r, s, err
}

// Run watches the subject, or loads a recorded watch with --from, and prints whether the fix worked.
func (o *verifyOptions) Run(ctx context.Context) (err error) {
	defer o.withUnsaved(&err)
	if err := o.readValues(); err != nil {
		return err
	}
	verify := o.verifyPods
	if o.watchesNodes() {
		verify = o.verifyNodes
	}
	r, s, err := verify(ctx)
	o.data = s
	o.live = o.from == ""
	if s != nil && o.live && o.saved != "" {
		o.unsaved = writeBundle(s, o.saved)
	}
	if err != nil {
		return err
	}
	r.Connect(o.cluster.flagsToRepeat())
	o.noteDemo()
	if err := o.write(o.Out, r.Kind, []report.Report{r}, false); err != nil {
		return err
	}
	return o.exitFor([]report.Report{r}, r.Answer.State != report.StateFixed)
}
