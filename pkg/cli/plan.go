package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/input/revision"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

type planOptions struct {
	explainOptions

	names     []string
	windows   []string
	history   historyOptions
	manifests manifestOptions
	change    changeOptions
	drain     drainOptions
	// printed is set once the report is being written.
	printed bool
	// namespaceFlag is the default for objects in the files that have no namespace.
	namespaceFlag string
}

// NewCmdPlan returns the plan command, which simulates consolidation and lists the changes that free nodes.
func NewCmdPlan(streams genericiooptions.IOStreams) *cobra.Command {
	o := &planOptions{IOStreams: streams}
	o.cluster = &clusterOptions{}
	cmd := &cobra.Command{
		Use:   "plan [NODEPOOL... | nodepool/NODEPOOL...]",
		Short: "Simulate consolidation, a change, a drain or an upgrade",
		Long: templates.LongDesc(`
			The plan shows where each NodePool or node group settles if nobody acts, which changes free
			the most nodes, and what each saves and risks. It only reads.

			With -f, it compares your files with --base, or else with the cluster, and simulates only what
			differs. For --fail-on, a saving is info. A change is a warning if it drifts or deletes
			nodes, raises the cost, leaves pods Pending, or adds a problem such as a blocker or a limit
			below usage. What could not be checked exits with 1. --accept lets any of these pass. A drain or
			an upgrade is a warning if it would hang, leave a workload Pending, or lose pods or data.`),
		Example: templates.Examples(`
			# What would free nodes, and what would it save? (built-in recording)
			kubectl noderes plan --from demo/fleet

			# Before an upgrade: what stands in its way?
			kubectl noderes plan --upgrade --from demo/fleet

			# Check a pull request, and write the comment for it
			kubectl noderes plan -k overlays/prod --base ../main/overlays/prod --fail-on warning -o markdown`),
		ValidArgsFunction: completeNodePools(&o.sourceOptions),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := o.completeAndValidate(args)
			if err == nil && o.drain.isAsked() {
				return o.runDrain(cmd.Context())
			}
			if err == nil {
				err = o.run(cmd.Context())
			}
			if needsComment := err != nil && !o.printed && o.output == formatMarkdown && len(o.manifests.files) > 0; needsComment {
				_ = render.ErrorComment(o.Out, err) // the first error is the one to report
			}
			return err
		},
	}
	o.sourceOptions.addFlags(cmd)
	o.values.addFlag(cmd)
	o.repo.addFlag(cmd)
	o.cluster.addConnectionFlags(cmd) // no debug pod flags, because plan reads no node files
	o.addFailOnFlag(cmd)
	o.addFormatFlags(cmd, "text, wide (with the commands), markdown, html, patch, kustomize, values, diff, prices (a file for --prices), json, yaml",
		formatText, formatWide, formatMarkdown, formatHTML, formatPatch, formatKustomize, formatValues, formatDiff, formatPrices, formatJSON, formatYAML, formatJSONPath)
	o.karpenter.addFlags(cmd)
	o.karpenter.addPriceFlags(cmd)
	o.manifests.addFlags(cmd, "string", "Manifests to check before they are applied: NodePools, NodeClasses, PodDisruptionBudgets, workloads and HPAs")
	o.change.addFlags(cmd)
	o.drain.addFlags(cmd, &o.sourceOptions)
	o.history.addFlags(cmd)
	o.cluster.access.addForwardFlag(cmd)
	cmd.Flags().StringArrayVar(&o.windows, "window", nil, "Schedule of the disruption budget to open if windows block a NodePool at all times, such as '0 20 * * *'. Default: the shortest. Can be repeated")
	mustRegisterCompletion(cmd, "window", cobra.NoFileCompletions)
	addNamespaceFlag(cmd, &o.namespaceFlag)
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	return cmd
}

func (o *planOptions) completeAndValidate(args []string) (err error) {
	if err := errors.Join(o.explainOptions.complete(), o.history.complete(o.cluster), o.cluster.access.validateForwardFlag()); err != nil {
		return err
	}
	if len(o.manifests.files) > 0 && (o.repo.dir != "" || o.output == formatDiff) {
		return errors.New("--filename and --kustomize check your own change: they take no --repo and no -o diff")
	}
	if upgrade := &o.drain.upgrade; upgrade.question.OwnerLabel != "" && !upgrade.isAsked() {
		return errors.New("--owner-label needs --upgrade")
	}
	if o.drain.isAsked() {
		return errors.Join(o.validateDrain(args), o.explainOptions.validate(), o.values.validate(), o.karpenter.validate())
	}
	o.names, err = resourceNames(kindNodePool, args)
	if err != nil {
		return err
	}
	if err := errors.Join(o.explainOptions.validate(), o.manifests.validate(o.inputs()), o.values.validate(o.manifests.files...), o.karpenter.validate()); err != nil {
		return err
	}
	if err := o.change.validate(o.manifests.files, o.inputs()); err != nil {
		return err
	}
	hasSearchOptions := len(o.names) > 0 || o.output == formatPatch || o.output == formatKustomize || len(o.windows) > 0
	if len(o.manifests.files) > 0 && hasSearchOptions {
		return errors.New("--filename simulates the files and searches for no changes: it takes no NodePool names, no --window and no -o patch or kustomize")
	}
	return nil
}

// run reads the cluster or the bundle, simulates consolidation, and prints the plan. Its error sets the exit status.
func (o *planOptions) run(ctx context.Context) (err error) {
	defer o.withUnsaved(&err)
	// All pods stay in memory, and each simulation leaves garbage.
	defer collectGarbageSooner()()
	line := newProgressLine(o.ErrOut)
	options := diagnose.PlanOptions{NodePools: o.names, Since: o.history.since, Until: o.history.until, Windows: o.windows, Progress: func(simulations int) error {
		line.say(fmt.Sprintf("simulating consolidation: run %d", simulations))
		return ctx.Err()
	}}
	var revisions *revision.Request
	if len(o.manifests.files) > 0 {
		revisions, err = o.readRevisions()
		if err != nil {
			return err
		}
		options.Files = revisions
	}
	want, err := o.collectRequest(revisions)
	if err != nil {
		return err
	}
	s, failed, err := o.read(ctx, want)
	if err = errors.Join(err, failed[collect.NodePools]); err != nil {
		return err
	}
	o.data = s
	o.live = o.from == ""
	if o.output == formatPrices {
		return o.printPriceFile(s)
	}
	line.say("simulating consolidation")
	r, err := o.repo.ask(s, func(s *snapshot.Snapshot) (report.Report, error) {
		return diagnose.Plan(s, options, diagnose.Options{At: o.at, Shrink: o.karpenter.options()})
	})
	line.clear()
	if err == nil {
		err = o.addDiff(s, &r, append([]string{"plan"}, o.names...))
	}
	if err != nil {
		return err
	}
	o.karpenter.noteOverriddenPrices(o.ErrOut, s)
	o.addressCommands(&r, o.output)
	o.printed = true
	if err := o.document(o.Out, r, func(w io.Writer) error { return o.printPlan(w, r) }); err != nil {
		return err
	}
	return o.exitForPlan(r)
}

// collectRequest returns what plan has to read: the whole cluster, the objects that the files of -f are compared with, and the history
// of usage. revisions is nil without -f.
func (o *planOptions) collectRequest(revisions *revision.Request) (want collect.Request, err error) {
	want = collect.Request{Removal: collect.WholeCluster, Plan: true, UsageKubelets: defaultMaxNodes}
	if revisions != nil {
		requestComparedKinds(&want, revisions)
	}
	needsHistory := o.history.since > 0 || (revisions == nil && o.output != formatPrices)
	if o.from != "" || !needsHistory {
		return want, nil
	}
	want.History, err = o.history.request()
	if want.History != nil {
		want.History.Usage = true
	}
	return want, err
}

// exitForPlan returns the error that sets the exit status for a printed plan. A missing forecast is an error if the files of -f need a
// simulation or, without -f, if --fail-on is set.
func (o *planOptions) exitForPlan(r report.Report) error {
	needsForecast := o.failOn != ""
	if r.Plan.Applied != nil {
		needsForecast = r.Plan.Applied.Simulated
	}
	if r.Plan.Settled == nil && needsForecast { // a check that did not run has not passed
		return errors.Join(o.noForecastError(r), o.checkComplete([]report.Report{r}, false))
	}
	return o.exitFor([]report.Report{r}, o.failsOn(r.Plan.Severity))
}

// noForecastError returns the error for a plan without a forecast. If the input lacks objects, it leads to the command that saves them.
func (o *planOptions) noForecastError(r report.Report) error {
	const text = "too little was read to simulate consolidation"
	isUnsaved := func(gap report.Gap) bool { return gap.Failure == report.FailureNotCollected }
	if o.from != "" && slices.ContainsFunc(r.Gaps, isUnsaved) {
		return topic.Unsaved(text)
	}
	return errors.New(text)
}

func (o *planOptions) printPriceFile(s *snapshot.Snapshot) error {
	file, err := diagnose.PriceFile(s, diagnose.Options{At: o.at, Shrink: o.karpenter.options()})
	if err == nil {
		_, err = io.WriteString(o.Out, file)
	}
	return err
}

func (o *planOptions) printPlan(w io.Writer, r report.Report) error {
	switch o.output {
	case formatMarkdown:
		return render.PlanMarkdown(w, r)
	case formatHTML:
		o.asked = o.argsOfPlan()
		return o.writeHTML(w, []report.Report{r}, nil)
	case formatDiff:
		return o.writeDiff(w, []report.Report{r})
	case formatValues:
		return o.writeValues(w, []report.Report{r})
	case formatPatch, formatKustomize:
		return o.writePatches(w, []report.Report{r})
	}
	return render.Plan(w, r, o.style(w), o.output == formatWide)
}

// argsOfPlan returns the arguments that reproduce this plan from a bundle.
func (o *planOptions) argsOfPlan() []string {
	args := slices.Concat([]string{"plan"}, o.names, nonEmptyFlags("--at", o.atFlag, "--since", o.history.sinceFlag, "--until", o.history.untilFlag, "--karpenter-version", o.karpenter.version, "--autoscaler-args", o.karpenter.autoscalerArgs, "--prices", o.karpenter.pricesFile))
	for _, schedule := range o.windows {
		args = append(args, "--window", schedule)
	}
	for _, file := range o.manifests.files {
		args = append(args, "-f", file)
	}
	if len(o.manifests.files) > 0 {
		args = append(args, nonEmptyFlags("-n", o.namespaceFlag)...)
	}
	for _, base := range o.change.bases {
		args = append(args, "--base", base)
	}
	args = append(args, nonEmptyFlags("--accept", strings.Join(o.change.accept, ","))...)
	if o.manifests.recursive {
		args = append(args, "-R")
	}
	return args
}
