package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// CollectOptions are those of `collect`.
type CollectOptions struct {
	clusterOptions
	genericiooptions.IOStreams

	namespaceFlag string
	selector      string
	allNamespaces bool
	output        string
	maxPods       int
	history       historyOptions

	want     collect.Request
	pools    []string
	allPools bool
}

// NewCmdCollect writes a bundle of a live cluster.
func NewCmdCollect(streams genericiooptions.IOStreams) *cobra.Command {
	o := &CollectOptions{IOStreams: streams}
	cmd := &cobra.Command{
		Use:   "collect (NODE... | -l SELECTOR | node/NAME... | pod/NAME... | WORKLOAD/NAME... | nodepool/NAME... | pods) -o FILE",
		Short: "Save the data behind a report to a bundle for offline analysis",
		Long: templates.LongDesc(`
			With --from, a bundle gives the same report as the cluster would have given. A type without a
			name selects all nodes, all NodePools, or the pods in the namespace.

			A bundle omits Secrets, ConfigMaps, environment variable values and container arguments,
			except numbers that size a runtime and the autoscaler's settings.`),
		Example: templates.Examples(`
			# Save the least healthy pods of a Deployment, with their nodes
			kubectl noderes collect deploy/web -n shop -o web.tar.gz

			# Save two nodes, or all nodes with a label
			kubectl noderes collect worker-1 worker-2 -o nodes.tar.gz
			kubectl noderes collect -l pool=pinned -o pinned.tar.gz --timeout 5m

			# Save a NodePool and everything that can block its consolidation
			kubectl noderes collect nodepool/default -o default.tar.gz`),
		ValidArgsFunction: o.completeSubjects,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Complete(args); err != nil {
				return err
			}
			if err := o.Validate(cmd); err != nil {
				return err
			}
			return o.Run(cmd.Context())
		},
	}
	o.addFlags(cmd)
	o.check.addFlag(cmd)
	addNamespaceFlag(cmd, &o.namespaceFlag)
	addMaxPodsFlag(cmd, &o.maxPods)
	o.history.addFlags(cmd)
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&sourceOptions{cluster: &o.clusterOptions}))
	cmd.Flags().StringVarP(&o.selector, "selector", "l", "", "Label selector for nodes, or for pods in \"collect pods\"")
	cmd.Flags().BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "With \"collect pods\", select pods in all namespaces")
	mustRegisterCompletion(cmd, "selector", cobra.NoFileCompletions)
	cmd.Flags().StringVarP(&o.output, "output", "o", "", "File to write the bundle to; only a bundle or an empty file is replaced")
	return cmd
}

// completeSubjects offers nodes, or what a TYPE before the word names.
func (o *CollectOptions) completeSubjects(cmd *cobra.Command, args []string, toComplete string) ([]cobra.Completion, cobra.ShellCompDirective) {
	usual := collect.Nodes
	if len(args) > 0 {
		if resource := args[0]; resourceKind(resource) != "" || isWorkload(resource) {
			usual = resource
		}
	}
	return completeOne(&sourceOptions{cluster: &o.clusterOptions}, &o.namespaceFlag, usual)(cmd, args, toComplete)
}

// Complete takes the subjects.
func (o *CollectOptions) Complete(args []string) error {
	if err := o.history.complete(&o.clusterOptions); err != nil {
		return err
	}
	var err error
	if o.want.History, err = o.history.request(); err != nil {
		return err
	}
	if history := o.want.History; history != nil {
		defer func() {
			history.Usage = o.want.Plan
			history.Growth = o.want.Plan
		}()
	}
	if len(args) == 1 && !strings.Contains(args[0], "/") && (resourceKind(args[0]) != "" || isWorkload(args[0])) {
		return o.completeType(args[0])
	}
	if o.allNamespaces {
		return errors.New("--all-namespaces applies only to pods without a name: collect pods -A -o FILE")
	}
	for _, arg := range joinTypeAndNames(args) {
		resource, name, ok := strings.Cut(arg, "/")
		if kind, isWorkload := workload.Selectable(resource); ok && isWorkload && name != "" && !strings.Contains(name, "/") {
			namespace, err := o.namespace(o.namespaceFlag)
			if err != nil {
				return err
			}
			if o.want.Select == nil {
				o.want.Select = &workload.Selection{Namespace: namespace}
			}
			o.want.Select.Workloads = append(o.want.Select.Workloads, workload.Ref{Kind: kind, Namespace: namespace, Name: name})
			continue
		}
		if !ok {
			resource, name = string(kindNode), arg
		}
		kind := resourceKind(resource)
		switch {
		case name == "" || strings.Contains(name, "/") || kind == "":
			return fmt.Errorf("%q must be NODE, node/NAME, pod/NAME, WORKLOAD/NAME or nodepool/NAME", arg)
		case kind == kindNode:
			o.want.Nodes = append(o.want.Nodes, name)
			o.want.Removal = collect.WholeCluster
		case kind == kindNodePool:
			o.pools = append(o.pools, name)
			o.wantAllForPlan()
		default:
			namespace, err := o.namespace(o.namespaceFlag)
			if err != nil {
				return err
			}
			o.want.Pods = append(o.want.Pods, types.NamespacedName{Namespace: namespace, Name: name})
		}
	}
	if o.want.NodeLabels, err = parseSelector(o.selector); o.want.NodeLabels != nil {
		o.want.Removal = collect.WholeCluster
	}
	return err
}

// completeType takes a type without a name, which is all of it.
func (o *CollectOptions) completeType(resource string) error {
	selector, err := parseSelector(o.selector)
	if err != nil {
		return err
	}
	kind := resourceKind(resource)
	switch {
	case o.allNamespaces && kind != kindPod:
		return fmt.Errorf("--all-namespaces applies only to pods, not to %s", resource)
	case kind == kindPod:
		o.want.Select = &workload.Selection{Labels: selector}
		if !o.allNamespaces {
			o.want.Select.Namespace, err = o.namespace(o.namespaceFlag)
		}
		return err
	case kind == kindNode && selector == nil:
		selector = labels.Everything()
	case kind == kindNodePool && selector != nil:
		return errors.New("--selector applies only to nodes and pods: specify NodePools by name")
	case kind == kindNodePool:
		o.allPools = true
		o.wantAllForPlan()
	case kind == "":
		return fmt.Errorf("specify a name: %s NAME, or \"pods\" for the least healthy pods in the namespace", resource)
	}
	o.want.NodeLabels, o.want.Removal = selector, collect.WholeCluster
	return nil
}

// wantAllForPlan asks for what plan reads, with or without -f.
func (o *CollectOptions) wantAllForPlan() {
	o.want.Removal = collect.WholeCluster
	o.want.Plan = true
	o.want.NodeClasses = true
	o.want.Compared = []string{}
}

// parseSelector is what --selector says, nil where it is not given.
func parseSelector(selector string) (labels.Selector, error) {
	if selector == "" {
		return nil, nil
	}
	parsed, err := labels.Parse(selector)
	if err != nil {
		return nil, fmt.Errorf("--selector: %w", err)
	}
	return parsed, nil
}

// Validate refuses options that cannot be answered.
func (o *CollectOptions) Validate(cmd *cobra.Command) error {
	switch {
	case len(o.want.Nodes)+len(o.want.Pods)+len(o.pools) == 0 && !o.allPools && o.want.Select == nil && o.want.NodeLabels == nil:
		return usageErrorf(cmd, "specify the nodes, pods or NodePools to collect, or \"pods\" for the least healthy pods in the namespace")
	case o.output == "":
		return usageErrorf(cmd, "specify the file to write the bundle to: -o FILE")
	}
	if o.want.Select != nil {
		o.want.Select.Most = o.maxPods
		if err := validateMaxPods(o.maxPods); err != nil {
			return err
		}
	}
	return errors.Join(o.check.validate(), validateBundlePath(o.output))
}

// Run reads the cluster and writes the bundle, of all subjects or not at all.
func (o *CollectOptions) Run(ctx context.Context) error {
	o.want.Whole, o.want.Bundle = true, true
	var mu sync.Mutex
	without := map[string][]string{} // nodes by why
	o.want.Without = func(node, why string) {
		mu.Lock()
		defer mu.Unlock()
		without[why] = append(without[why], node)
	}
	s, failed, client, err := o.read(ctx, o.want)
	if err != nil {
		return err
	}
	if err := o.findPools(s, failed); err != nil {
		return err
	}
	o.check.reports = podReportsFunc(o.want, diagnose.Options{}, o.history.read)
	s = o.checkFixes(ctx, client, s)
	if err := writeBundle(s, o.output); err != nil {
		return err
	}
	if slices.Contains([]string{formatText, formatWide, formatJSON, formatYAML, formatName}, strings.ToLower(o.output)) {
		fmt.Fprintf(o.ErrOut, "note: -o names a file, not a format: %s is a .tar.gz bundle\n", o.output)
	}
	for _, read := range s.FailedReads() { // these have an Incomplete line
		delete(without, read.Detail)
	}
	for _, why := range slices.Sorted(maps.Keys(without)) {
		slices.Sort(without[why])
		printMessage(o.ErrOut, fmt.Sprintf("warning: could not read the files of node %s: %s", strings.Join(without[why], ", "), why))
	}
	for _, line := range render.Incomplete(diagnose.FailedReads(s), true) {
		printMessage(o.ErrOut, "warning: "+line)
	}
	if note := o.leftPods(s); note != "" {
		printMessage(o.ErrOut, note)
	}
	requests, bytes := client.Cost()
	_, err = fmt.Fprintf(o.ErrOut, "%s: read %d bytes with %d requests\n", o.output, bytes, requests)
	return err
}

// leftPods says of how many pods of a selection no node was read for them.
func (o *CollectOptions) leftPods(s *snapshot.Snapshot) string {
	if o.want.Select == nil {
		return ""
	}
	found, err := diagnose.Select(s, *o.want.Select)
	if err != nil || len(found.Pods) <= o.maxPods {
		return ""
	}
	return fmt.Sprintf("note: %d pods match; node data was read for the %d least healthy (--max-pods)", len(found.Pods), o.maxPods)
}

// findPools is the error of those NodePools that are not there.
func (o *CollectOptions) findPools(s *snapshot.Snapshot, failed map[string]error) error {
	if len(o.pools) == 0 && !o.allPools {
		return nil
	}
	if err := failed[collect.NodePools]; err != nil {
		return err
	}
	known, err := diagnose.NodePools(s, diagnose.Options{})
	if err == nil && len(known) == 0 && o.allPools {
		err = errNoNodePool
	}
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range o.pools {
		if !slices.Contains(known, name) {
			errs = append(errs, &diagnose.NotFoundError{What: collect.NodePools, Name: name, In: "the cluster", Known: known})
		}
	}
	return errors.Join(errs...)
}
