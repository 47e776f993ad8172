package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// topCgroupsOptions are those of `top cgroups`. It does not share top's, because it has another default access and one more format.
type topCgroupsOptions struct {
	topOptions
	namespace string
	sortBy    string

	node string
	pods []string
}

func newCmdTopCgroups(streams genericiooptions.IOStreams) *cobra.Command {
	o := &topCgroupsOptions{IOStreams: streams}
	o.cluster = &clusterOptions{}
	cmd := &cobra.Command{
		Use:     "cgroups (NODE | pod/NAME)",
		Aliases: []string{"cgroup"},
		Short:   "Show a node's cgroup tree, or what a pod's spec became in it",
		Long: templates.LongDesc(`
			WEIGHT is cpu.weight, LIMIT is cpu.max, and MAX is memory.max. A higher OOM-ADJ makes the
			kernel kill a process sooner. EVICT is the order in which the kubelet evicts pods for
			memory. (other) is the usage that no sibling accounts for.

			? is unknown, - does not apply, and ~ is expected from the spec instead of read.`),
		Example: templates.Examples(`
			# Where did this node's memory go?
			kubectl noderes top cgroups worker-1

			# Which pod is evicted first? (built-in recording)
			kubectl noderes top cgroups --sort-by evict --from demo

			# What did this pod's requests and limits become?
			kubectl noderes top cgroups pod/burst --from demo`),
		ValidArgsFunction: o.completeSubject,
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
	o.addFromFlag(cmd)
	o.addFilenameFlag(cmd)
	o.cluster.addConnectionFlags(cmd)
	o.cluster.access.add(cmd, completeAgents(o.cluster), accessValues, collect.AccessNode,
		"api (read-only), exec (also runs a command in up to 100 pods) or node (starts a short-lived debug pod)")
	o.watch.addFlags(cmd)
	o.addFormatFlags(cmd, "text, wide (more rows and columns), html, csv, json, yaml", formatText, formatWide, formatHTML, formatCSV, formatJSON, formatYAML, formatJSONPath)
	addNamespaceFlag(cmd, &o.namespace)
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	addSortFlag(cmd, &o.sortBy, top.CgroupColumns())
	cmd.PersistentFlags().StringVarP(&o.selector, "selector", "l", "", "")
	for _, name := range []string{"selector", "max-nodes"} { // top's flags for several subjects
		cmd.Flag(name).Hidden = true
	}
	return cmd
}

func (o *topCgroupsOptions) completeSubject(cmd *cobra.Command, args []string, toComplete string) ([]cobra.Completion, cobra.ShellCompDirective) {
	switch {
	case len(args) == 1 && resourceKind(args[0]) != "":
		return completeTypes(&o.sourceOptions, &o.namespace)(cmd, args, toComplete)
	case len(args) > 0:
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names, directive := completeOne(&o.sourceOptions, &o.namespace, collect.Nodes)(cmd, args, toComplete)
	if strings.HasPrefix("pod", toComplete) {
		return append(names, "pod/"), directive | cobra.ShellCompDirectiveNoSpace
	}
	return names, directive
}

// Complete takes the subject: NODE, TYPE/NAME, TYPE NAME, or NAMESPACE/POD as the tree prints it.
func (o *topCgroupsOptions) Complete(cmd *cobra.Command, args []string) error {
	if len(args) == 2 && resourceKind(args[0]) != "" {
		args = []string{args[0] + "/" + args[1]}
	}
	if len(args) == 0 && o.from != "" {
		return nil
	}
	if len(args) != 1 {
		return usageErrorf(cmd, "specify one node, or pod/NAME")
	}
	resource, _, isTyped := strings.Cut(args[0], "/")
	if !isTyped || resourceKind(resource) == kindNode {
		nodes, err := resourceNames(kindNode, args)
		if err == nil {
			o.node = nodes[0]
		}
		return err
	}
	if isResourceType(resource) && resourceKind(resource) != kindPod {
		return fmt.Errorf("%q has no cgroup: specify a node, or pod/NAME", args[0])
	}
	args, err := cutNamespaces(args, &o.namespace)
	if err == nil {
		o.pods, err = resourceNames(kindPod, args)
	}
	return err
}

// Validate rejects options that cannot be answered.
func (o *topCgroupsOptions) Validate() error {
	switch {
	case o.selector != "":
		return errors.New("top cgroups shows one node or pod, and takes no --selector")
	case o.watch.on && o.isHTML():
		return errors.New("--watch cannot be used with -o html")
	}
	return errors.Join(validateColumn(o.sortBy, top.CgroupColumns()), o.rejectHTMLOnTerminal(o.Out), o.validate(nil))
}

// Run shows the tree.
func (o *topCgroupsOptions) Run(ctx context.Context) error {
	var err error
	switch {
	case len(o.pods) > 0 && o.from == "":
		o.namespace, err = o.cluster.namespace(o.namespace)
	case len(o.pods) == 0 && o.node == "":
		o.node, err = o.defaultNode()
	}
	if err != nil {
		return err
	}
	subject := []string{o.node}
	if len(o.pods) > 0 {
		subject = append([]string{"pod/" + o.pods[0]}, nonEmptyFlags("-n", o.namespace)...)
	} else {
		o.namespace = "" // a node has pods of all namespaces
	}
	o.asked = append([]string{"top", "cgroups"}, subject...)
	return o.top(ctx, topQuery{
		of:    top.Options{Node: o.node, Namespace: o.namespace, Names: o.pods, SortBy: o.sortBy},
		table: top.Cgroups,
		want:  collect.TopRequest{OfCgroups: true, Node: o.node, Namespace: o.namespace, Names: o.pods},
	})
}

// tableStyle fits a table to COLUMNS if there is no terminal.
func (o *outputOptions) tableStyle(w io.Writer) render.Style {
	style := o.style(w)
	if columns, _ := strconv.Atoi(os.Getenv("COLUMNS")); style.Width == 0 {
		style.Width = max(columns, 0)
	}
	return style
}

// writeCgroupsPage writes a tree as HTML. The tree shows no message of a pod, so its bundle treats none as selected.
func (o *topOptions) writeCgroupsPage(w io.Writer, s *snapshot.Snapshot, tree report.Top) error {
	var bundle *page.Bundle
	if o.embedsBundle() {
		bundle = newPageBundle(s, nil, func(string) bool { return false })
		bundle.Live = o.from == ""
		bundle.Question = commandName + " " + change.Line(append(o.asked, "--from", "report.html")...)
	}
	return page.WriteCgroups(w, tree, bundle)
}
