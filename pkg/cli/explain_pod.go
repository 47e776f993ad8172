package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ExplainPodOptions are those of `explain pod`.
type ExplainPodOptions struct {
	*explainOptions
	namespaceFlag string
	container     string
	// placement is set by the placement command, which asks another question about the same pods.
	placement bool

	// Instead of names: pods of workloads, or those that labels select.
	selector      string
	fieldSelector string
	allNamespaces bool
	maxPods       int
	history       historyOptions
	wait          waitOptions

	namespace string
	names     []string
	// selection is nil where pods are named.
	selection *workload.Selection
}

// NewExplainPodOptions are the defaults.
func NewExplainPodOptions(shared *explainOptions) *ExplainPodOptions {
	return &ExplainPodOptions{explainOptions: shared}
}

func (o *ExplainPodOptions) addFlags(cmd *cobra.Command) {
	o.addPodFlags(cmd)
	o.wait.addFlag(cmd)
	o.history.addFlags(cmd)
	o.karpenter.addZoneFlag(cmd)
}

// addPodFlags are those of every question about pods.
func (o *ExplainPodOptions) addPodFlags(cmd *cobra.Command) {
	addNamespaceFlag(cmd, &o.namespaceFlag)
	cmd.Flags().StringVarP(&o.container, "container", "c", "", "Report only on this container and the pod")
	addMaxPodsFlag(cmd, &o.maxPods)
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	mustRegisterCompletion(cmd, "container", completeContainers(o))
}

// addSelectFlags select pods without their names.
func (o *ExplainPodOptions) addSelectFlags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.selector, "selector", "l", "", "Label selector for pods, such as app=web")
	cmd.Flags().BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "Select pods in all namespaces")
	cmd.Flags().StringVar(&o.fieldSelector, "field-selector", "", "Field selector, such as status.phase=Failed")
	mustRegisterCompletion(cmd, "selector", cobra.NoFileCompletions)
	mustRegisterCompletion(cmd, "field-selector", cobra.NoFileCompletions)
}

func newCmdExplainPod(o *ExplainPodOptions) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "pod ([NAMESPACE/]NAME... | WORKLOAD/NAME... | -l SELECTOR | -A)",
		Aliases: []string{"pods", "po"},
		Short:   "Explain a pod's OOM kills, CPU throttling and placement",
		Long: templates.LongDesc(`
			Without a name, all pods in the namespace are selected. Of a selection or a workload, the
			least healthy pods are explained, and -o json is always a list. A bundle is searched in all
			namespaces.`),
		Example: templates.Examples(`
			# Why does this pod keep restarting? (built-in recording)
			kubectl noderes explain pod shop/oom --from demo

			# Explain the least healthy pods of a Deployment, or of a namespace
			kubectl noderes explain deploy/web -n shop
			kubectl noderes explain pods -n shop

			# Record the next run of a container in CrashLoopBackOff
			kubectl noderes explain deploy/web -n shop --wait

			# In a script: fail on a critical finding, and start no debug pod
			kubectl noderes explain pod web-0 --fail-on critical --access=api`),
		ValidArgsFunction: completePods(&o.sourceOptions, &o.namespaceFlag),
		RunE:              o.execute,
	}
	o.addFlags(cmd)
	o.addSelectFlags(cmd)
	return cmd
}

func (o *ExplainPodOptions) execute(cmd *cobra.Command, args []string) error {
	if err := o.Complete(args); err != nil {
		return err
	}
	return o.validateAndRun(cmd)
}

func (o *ExplainPodOptions) validateAndRun(cmd *cobra.Command) error {
	if err := o.Validate(cmd); err != nil {
		return err
	}
	err := o.Run(cmd.Context())
	var missing *diagnose.NotFoundError
	if o.from != "" && errors.As(err, &missing) && missing.What == "pods" {
		if hint := o.hintForWorkloads(cmd.Context(), o.namespace, missing.Name); hint != nil {
			return errors.Join(err, hint)
		}
	}
	return o.withTypeHint(o.history.withSinceHint(err, o.data, o.live))
}

// Complete fills what arguments and flags imply.
func (o *ExplainPodOptions) Complete(args []string) error {
	if err := o.explainOptions.complete(); err != nil {
		return err
	}
	if err := errors.Join(o.history.complete(o.cluster), o.wait.complete()); err != nil {
		return err
	}
	owners, args, err := o.cutCustomControllers(args, o.namespaceFlag)
	if err != nil {
		return err
	}
	if args, err = cutNamespaces(args, &o.namespaceFlag); err != nil {
		return err
	}
	o.namespace = o.namespaceFlag
	refs, pods, err := workloadNames(args)
	if err != nil {
		return err
	}
	if o.names, err = resourceNames(kindPod, pods); err != nil {
		return err
	}
	if len(o.names) == 1 && o.typeHint == nil {
		o.typeHint = findingHint(o.names[0])
	}
	refs = append(refs, owners...)
	// Without a name the whole namespace is meant.
	if len(refs) > 0 || o.selector != "" || o.fieldSelector != "" || o.allNamespaces || len(o.names) == 0 {
		o.selection = &workload.Selection{Namespace: o.namespace, Workloads: refs, Most: o.maxPods}
	}
	if o.selector != "" {
		if o.selection.Labels, err = labels.Parse(o.selector); err != nil {
			return fmt.Errorf("--selector=%q: %w", o.selector, err)
		}
	}
	if o.fieldSelector != "" {
		if o.selection.Fields, err = workload.ParseFields(o.fieldSelector); err != nil {
			return fmt.Errorf("--field-selector=%q: %w", o.fieldSelector, err)
		}
	}
	return nil
}

// Validate refuses options that cannot be answered.
func (o *ExplainPodOptions) Validate(cmd *cobra.Command) error {
	if err := errors.Join(o.explainOptions.validate(), o.karpenter.validate()); err != nil {
		return err
	}
	if err := o.validateWait(cmd); err != nil {
		return err
	}
	if sel := o.selection; sel != nil {
		switch {
		case len(o.names) > 0 && len(sel.Workloads) > 0:
			return usageErrorf(cmd, "specify pods or workloads, not both")
		case o.selector+o.fieldSelector != "" && len(o.names)+len(sel.Workloads) > 0:
			return usageErrorf(cmd, "name cannot be provided when a selector is specified")
		case o.allNamespaces && (len(o.names) > 0 || slices.ContainsFunc(sel.Workloads, func(r workload.Ref) bool { return r.Kind.IsCustom() })):
			return usageErrorf(cmd, "a resource cannot be retrieved by name across all namespaces")
		}
		return validateMaxPods(o.maxPods)
	}
	return nil
}

// Run explains each pod.
func (o *ExplainPodOptions) Run(ctx context.Context) error {
	if o.cluster.answerFirst = !o.placement; o.wait.limit > 0 {
		o.readCluster = o.collectWithNextRun
	}
	o.explainsPods = !o.placement
	o.pasted.asked = o.askedContainers()
	if o.selection != nil {
		err := o.runSelection(ctx)
		if refs := o.selection.Workloads; len(refs) == 1 && !o.allNamespaces {
			if ref, ok := o.customKindWithSameName(err); ok {
				refs[0] = ref
				return o.runSelection(ctx)
			}
		}
		return err
	}
	want := collect.Request{Container: o.container, Placement: o.placement}
	if o.from == "" {
		var err error
		if want.History, err = o.history.request(); err != nil {
			return err
		}
		namespace, err := o.cluster.namespace(o.namespace)
		if err != nil {
			return err
		}
		o.namespace = namespace
		for _, name := range o.names {
			want.Pods = append(want.Pods, types.NamespacedName{Namespace: namespace, Name: name})
		}
	}
	options := diagnose.Options{At: o.at, Container: o.container, Placement: o.placement, Zone: o.karpenter.zone}
	o.cluster.check.reports = podReportsFunc(want, options, o.history.read)
	return o.explain(ctx, report.PodReport, o.names, want, func(s *snapshot.Snapshot, name string) (report.Report, error) {
		if options.History == nil {
			options.History = o.history.read(s)
		}
		return diagnose.Pod(s, o.namespace, cmp.Or(o.wait.replacement, name), options)
	})
}
