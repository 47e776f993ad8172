package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// topOptions are shared by the tables of pods and nodes.
type topOptions struct {
	sourceOptions
	outputOptions
	selector string
	labels   labels.Selector
	watch    watchOptions
	genericiooptions.IOStreams
}

// NewCmdTop compares pods or nodes: `top pods`, `top nodes`.
func NewCmdTop(streams genericiooptions.IOStreams) *cobra.Command {
	o := &topOptions{IOStreams: streams}
	o.cluster = &clusterOptions{}
	cmd := &cobra.Command{
		Use:   "top (nodepools | workloads | namespaces | nodes | pods | cgroups)",
		Short: "Show where the capacity goes, and who uses it",
		Long: templates.LongDesc(`
			For pods and nodes, usage comes from the kubelets (get nodes/proxy), or else from
			metrics.k8s.io, which has no throttling. Rates need two samples, and so --watch.

			With --access=node, debug pods on up to 8 nodes read the cgroups, which adds OOM kills and
			non-reclaimable memory. On a Karpenter node, each one restarts consolidateAfter.`),
		Example: templates.Examples(`
			# Watch throttling in the current namespace
			kubectl noderes top pods --watch

			# Why is the cluster full?
			kubectl noderes top nodepools

			# Read one node's cgroups every second
			kubectl noderes top pods --node worker-1 --access node -w --interval 1s

			# Try the built-in recording
			kubectl noderes top pods --from demo`),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return usageErrorf(cmd, "%q is not a known type: use nodepools, workloads, namespaces, nodes, pods or cgroups", args[0])
			}
			return cmd.Help()
		},
	}
	o.addFromFlag(cmd)
	o.addFilenameFlag(cmd)
	o.cluster.addConnectionFlags(cmd)
	cmd.Flag("timeout").Usage += ". If not set, top workloads --since gets 10m"
	o.cluster.access.addTableFlags(cmd, completeAgents(o.cluster))
	o.watch.addFlags(cmd)
	o.outputOptions.addTableFlags(cmd)
	cmd.PersistentFlags().StringVarP(&o.selector, "selector", "l", "", "Label selector for pods or nodes")
	mustRegisterCompletion(cmd, "selector", cobra.NoFileCompletions)
	cmd.AddCommand(newCmdTopPods(NewTopPodsOptions(o)), newCmdTopNodes(NewTopNodesOptions(o)), newCmdTopCgroups(streams))
	cmd.AddCommand(newCmdTopNodePools(o), newCmdTopWorkloads(o), newCmdTopNamespaces(o))
	return cmd
}

func (o *topOptions) validate(names []string) error {
	if err := o.outputOptions.validate(); err != nil {
		return err
	}
	o.cluster.output = o.outputOptions
	if o.selector != "" && len(names) > 0 {
		return errors.New("specify names or a selector, not both")
	}
	var err error
	if o.labels, err = parseSelector(o.selector); err != nil {
		return err
	}
	if err := o.watch.validate(o.from); err != nil {
		return err
	}
	return o.sourceOptions.validate()
}

// addSortFlag offers the columns, the default first.
func addSortFlag(cmd *cobra.Command, sortBy *string, columns []string) {
	cmd.Flags().StringVar(sortBy, "sort-by", columns[0], "Sort by this column, largest value first: "+strings.Join(columns, ", "))
	mustRegisterCompletion(cmd, "sort-by", cobra.FixedCompletions(columns, cobra.ShellCompDirectiveNoFileComp))
}

func validateColumn(sortBy string, columns []string) error {
	if !slices.Contains(columns, sortBy) {
		return fmt.Errorf("--sort-by=%q must be one of: %s", sortBy, strings.Join(columns, ", "))
	}
	return nil
}

// A topQuery is what one table answers: how it is made of a snapshot, and what is
// read of a cluster for it.
type topQuery struct {
	of    top.Options
	table func(*snapshot.Snapshot, top.Options) (report.Top, error)
	want  collect.TopRequest
	// allNamespaces were asked for.
	allNamespaces bool
	// unread: a kubelet did not answer.
	unread bool
	// isLaterSample is set for the tables of --watch after the first.
	isLaterSample bool
}

// top shows one table of a bundle, or of a cluster again and again.
func (o *topOptions) top(ctx context.Context, q topQuery) error {
	if o.from == "" {
		err := o.live(ctx, q)
		if errors.Is(err, syscall.EPIPE) { // who reads has enough
			return nil
		}
		return err
	}
	s, err := o.open()
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if o.isHTML() {
		s = redactSnapshot(s)
	}
	return o.show(s, q)
}

func (o *topOptions) table(q topQuery) render.TopOptions {
	return render.TopOptions{Headers: !o.noHeaders, Wide: o.output == formatWide, SortedBy: q.of.SortBy, Namespaces: q.allNamespaces}
}

// show shows one table. Names that were not found do not keep the others from
// being shown.
func (o *topOptions) show(s *snapshot.Snapshot, q topQuery) error {
	top, err := q.table(s, q.of)
	rows := countRows(top)
	if err != nil && rows == 0 {
		return err
	}
	if q.unread && !o.forPrograms() && isRunning(top) && !hasUsage(top) {
		err = errors.Join(o.errNoUsage(q), err)
		if o.noHeaders && !q.isAccount() { // that form has no requests, so it would hold only question marks
			return err
		}
	}
	errWrite := o.document(o.Out, top, func(w io.Writer) error {
		if rows == 0 && o.output != formatCSV {
			printMessage(o.ErrOut, noResourcesMessage(q.of.Namespace))
			return nil
		}
		if o.isHTML() {
			return o.writeCgroupsPage(w, s, top)
		}
		return o.writeTable(w, top, q)
	})
	if errWrite != nil {
		return errWrite
	}
	o.noteUnusedInputs(report.Report{Kind: top.Kind})
	if hint := o.unseenKills(top, q); hint != "" {
		printMessage(o.ErrOut, hint)
	}
	if o.from != "" && !o.forPrograms() {
		o.noteUnsavedPods(s, top)
	}
	return err
}

// writeTable writes a table as CSV, or as text with its legend.
func (o *topOptions) writeTable(w io.Writer, top report.Top, q topQuery) error {
	if o.output == formatCSV {
		return render.TopCSV(w, top, !o.noHeaders && !q.isLaterSample)
	}
	table := o.table(q)
	style := o.tableStyle(o.Out)
	table.Legend = style.Width > 0 // a script has neither a terminal nor COLUMNS
	return render.Top(w, top, table, style)
}

// noteUnsavedPods says how to save all pods, if the requests of nodes or pools lack some.
func (o *topOptions) noteUnsavedPods(s *snapshot.Snapshot, top report.Top) {
	lacksPods := func(row report.TopNode) bool { return row.Account == nil || row.Account.AtLeast }
	lacksNodes := top.Nodes != nil && len(s.NodeNames()) == 0
	isPartial := lacksNodes || slices.ContainsFunc(top.Nodes, lacksPods) || (top.Account != nil && top.Account.AtLeast)
	_, err := s.Pods()
	if !isPartial || snapshot.Reason(cmp.Or(err, s.Partial(podsFile))) != snapshot.ReasonNotCollected {
		return
	}
	note := "the input may lack pods or nodes"
	if err != nil {
		note = "the input has no pods, so requests are unknown"
	}
	for _, line := range append([]string{hinted + note}, saveAdvice()...) {
		printMessage(o.ErrOut, line)
	}
}

// hinted begins what is said beside a table and is no warning.
const hinted = "note: "

// errNoUsage follows a table that has only requests. The warnings before it give the reasons.
func (o *topOptions) errNoUsage(q topQuery) error {
	errs := []error{errors.New("no usage could be read from the kubelets or the Metrics API")}
	if !q.want.OfNodes && q.want.Access == collect.AccessAPI {
		errs = append(errs, errors.New("if you may create pods/exec, --access=exec reads it in the containers"))
	}
	scope := []string{"-A"}
	if q.of.Namespace != "" {
		scope = []string{"-n", q.of.Namespace}
	}
	return errors.Join(append(errs, fmt.Errorf("to find problems by their status, run: %s", o.cluster.formatCommand(change.Plugin("scan").Flags(scope...))))...)
}

func countRows(t report.Top) int {
	return len(t.Pods) + len(t.Nodes) + len(t.Cgroups) + len(t.NodePools) + len(t.Workloads) + len(t.Namespaces)
}

// isAccount reports whether the table groups pods. Its usage is one sample of the Metrics API.
func (q *topQuery) isAccount() bool { return q.want.OfPools || q.want.OfOwners }

func isRunning(t report.Top) bool {
	return len(t.Nodes) > 0 || slices.ContainsFunc(t.Pods, func(r report.TopPod) bool { return r.Phase == string(corev1.PodRunning) })
}

func hasUsage(t report.Top) bool {
	return slices.ContainsFunc(t.Pods, func(r report.TopPod) bool {
		return r.CPU.Used != nil || (r.CPU.Throttled != nil && !r.CPU.Throttled.Unlimited) || r.Memory.Current != nil
	}) ||
		slices.ContainsFunc(t.Nodes, func(r report.TopNode) bool { return r.CPU.Used != nil || r.Memory.WorkingSet != nil })
}

// unseenKills says how to see the kills where no row has an exact count. A user who cannot read the kubelets is unlikely to be allowed
// a debug pod, and has a warning that matters more.
func (o *topOptions) unseenKills(t report.Top, q topQuery) string {
	switch {
	case o.forPrograms(), !isRunning(t), q.unread, q.want.Access == collect.AccessNode,
		slices.ContainsFunc(t.Pods, func(r report.TopPod) bool { return r.OOMKills != nil && !r.OOMKillsAtLeast }),
		slices.ContainsFunc(t.Nodes, func(r report.TopNode) bool { return r.OOMKills != nil }):
		return ""
	case o.from == "":
		return hinted + "kubelets do not report OOM-KILLS: use --access=node to read them from the cgroups"
	case !hasUsage(t):
		return hinted + "the input has no usage data; a bundle from " + commandName + " collect NODE includes it"
	}
	return hinted + "the bundle has no OOM-KILLS; a bundle from " + commandName + " collect NODE includes them"
}
