package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// ScanOptions are the options of `scan`.
type ScanOptions struct {
	sourceOptions
	outputOptions
	genericiooptions.IOStreams

	namespaceFlag string
	allNamespaces bool
	selector      string
	fieldSelector string
	nodes         bool
	maxNodes      int
	maxNodesFlag  *pflag.Flag
	resume        string
	ownerLabel    string
	filter        scan.Filter
	severity      string
	codes         []string
	accept        []string
	sortBy        string
	karpenter     karpenterOptions
	history       historyOptions

	scope diagnose.Scope
	// namespaceInferred is true if the namespace comes from NAMESPACE/NAME, which could also be an unknown TYPE/NAME.
	namespaceInferred bool

	lastScanned *snapshot.Snapshot
	lastReport  report.Report
	lastErr     error
}

// NewScanOptions returns the default options.
func NewScanOptions(streams genericiooptions.IOStreams) *ScanOptions {
	o := &ScanOptions{IOStreams: streams}
	o.cluster = &clusterOptions{}
	return o
}

// NewCmdScan returns the scan command, which ranks the problems in a cluster.
func NewCmdScan(streams genericiooptions.IOStreams) *cobra.Command {
	o := NewScanOptions(streams)
	cmd := &cobra.Command{
		SuggestFor: []string{"get", "list", "ls"},
		Use:        "scan [NAME... | nodepool/NAME]",
		Short:      "List the problems of many pods and nodes, worst first",
		Long: templates.LongDesc(`
			Workloads without a Ready pod come first. The table has one row per cause and workload; (+N)
			marks a cause that N others share. AGE is the time since the first sign of the problem. To see
			a row's evidence and fix, pass its NAME to scan or explain.`),
		Example: templates.Examples(`
			# Scan the current namespace, or the whole cluster with its nodes
			kubectl noderes scan
			kubectl noderes scan -A

			# Add what went wrong over the weekend, and what is about to
			kubectl noderes scan -A --since=3d

			# Leave out a namespace
			kubectl noderes scan -A --field-selector metadata.namespace!=staging

			# Show the rows of one workload in full
			kubectl noderes scan deploy/web -n shop

			# Try the built-in recording
			kubectl noderes scan --from demo`),
		ValidArgsFunction: completeTypes(&o.sourceOptions, &o.namespaceFlag, append([]cobra.Completion{"pod/", "node/", "nodepool/"}, workloadTypes()...)...),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.Complete(cmd, args); err != nil {
				return err
			}
			if err := o.Validate(cmd); err != nil {
				return err
			}
			return o.Run(cmd.Context())
		},
	}
	o.sourceOptions.addFlags(cmd)
	o.addFilenameFlag(cmd)
	o.cluster.addConnectionFlags(cmd)
	useLongTimeout(cmd)
	o.cluster.access.addTableFlags(cmd, completeAgents(o.cluster))
	o.cluster.access.addInspectFlag(cmd)
	o.addFailOnFlag(cmd)
	o.addFormatFlags(cmd, "text, wide (each row in full), markdown, html, csv, jsonl, prometheus, junit, name, patch, kustomize, json, yaml",
		formatText, formatWide, formatMarkdown, formatHTML, formatCSV, formatJSONL, formatMetrics, formatJUnit, formatName, formatPatch, formatKustomize, formatJSON, formatYAML, formatJSONPath)
	o.karpenter.addFlags(cmd)
	o.history.addFlags(cmd)
	cmd.Flags().Lookup("since").Usage = "Add the OOM kills, throttling, evictions, node turnover and memory growth of a period from Prometheus, such as 3d"
	cmd.Flags().Lookup("prometheus").Usage = "With --since, a Prometheus-compatible URL. Default: $" + prometheusVariable + ", then auto-discovery"
	addNamespaceFlag(cmd, &o.namespaceFlag)
	flags := cmd.Flags()
	flags.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "Scan all namespaces and the nodes, as --from does")
	flags.StringVarP(&o.selector, "selector", "l", "", "Label selector for pods, such as app=web")
	flags.StringVar(&o.fieldSelector, "field-selector", "", "Selector for namespaces, such as metadata.namespace!=staging")
	flags.BoolVar(&o.nodes, "nodes", false, "Scan only nodes and their scale-down blockers")
	flags.IntVar(&o.maxNodes, "max-nodes", workload.DefaultMaxNodes, "Most nodes to read usage from, worst first; 8 with --access=node, and all with --fail-on")
	o.maxNodesFlag = flags.Lookup("max-nodes")
	flags.StringVar(&o.resume, "resume", "", "Continue the scan in this bundle with other nodes, or create the bundle")
	flags.StringVar(&o.ownerLabel, "owner-label", "", "Label that names the owner, such as team, instead of the namespace")
	flags.StringVar(&o.filter.Owner, "owner", "", "Show only rows with this owner")
	flags.StringSliceVar(&o.codes, "code", nil, "Show only rows with these finding codes")
	flags.StringSliceVar(&o.accept, "accept", nil, "Let these findings pass --fail-on: CODE, or CODE@NAMESPACE/NAME for one object")
	mustRegisterCompletion(cmd, "accept", cobra.FixedCompletions(findingCodes(), cobra.ShellCompDirectiveNoFileComp))
	flags.StringVar(&o.severity, "severity", "", "Show only rows with at least this severity: critical, warning or info")
	flags.StringVar(&o.sortBy, "sort-by", scanOrders[0], "Sort the rows by one of: "+strings.Join(scanOrders, ", "))
	mustRegisterCompletion(cmd, "sort-by", cobra.FixedCompletions(scanOrders, cobra.ShellCompDirectiveNoFileComp))
	mustRegisterCompletion(cmd, "namespace", completeNamespaces(&o.sourceOptions))
	for _, name := range []string{"selector", "field-selector", "owner-label", "owner"} {
		mustRegisterCompletion(cmd, name, cobra.NoFileCompletions)
	}
	mustRegisterCompletion(cmd, "code", cobra.FixedCompletions(findingCodes(), cobra.ShellCompDirectiveNoFileComp))
	mustRegisterCompletion(cmd, "severity", cobra.FixedCompletions(severityNames(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// Complete derives the scope and filter from the arguments and flags.
func (o *ScanOptions) Complete(_ *cobra.Command, args []string) error {
	if err := errors.Join(o.sourceOptions.complete(), o.history.complete(o.cluster)); err != nil {
		return err
	}
	o.scope.Since = o.history.since
	o.scope.Until = o.history.until
	owners, args, err := o.cutCustomControllers(o.normalizeArgs(args), o.namespaceFlag)
	if err != nil {
		return err
	}
	for _, ref := range owners {
		o.filter.Names = append(o.filter.Names, scan.Name{Kind: ref.Kind.Kind, Name: ref.Name})
	}
	requestedNamespace := o.namespaceFlag
	args, err = cutNamespaces(args, &o.namespaceFlag)
	if err != nil {
		return err
	}
	o.namespaceInferred = o.namespaceFlag != requestedNamespace
	for _, arg := range args {
		if err := o.addNameArgument(arg); err != nil {
			return err
		}
	}
	o.filter.Codes, err = parseCodes("--code", o.codes)
	if err != nil {
		return err
	}
	if err := validateAccepted(o.accept); err != nil {
		return err
	}
	o.filter.Severity = report.Severity(o.severity)
	o.scope.OwnerLabel = o.ownerLabel
	o.scope.Sought = o.filter.Sought(o.ownerLabel)
	return nil
}

// addNameArgument narrows the scan by one argument: nodepool/NAME sets the scope, and NAME or TYPE/NAME filters the rows.
func (o *ScanOptions) addNameArgument(arg string) error {
	resource, name, typed := strings.Cut(arg, "/")
	switch {
	case typed && resourceKind(resource) == kindNodePool && name != "":
		if o.scope.NodePool != "" {
			return errors.New("specify only one NodePool")
		}
		o.scope.NodePool = name
	case !typed:
		o.filter.Names = append(o.filter.Names, scan.Name{Name: arg})
	default:
		kind := string(resourceKind(resource))
		if k, ok := workload.Selectable(resource); ok {
			kind = k.Kind
		} else if slices.Contains([]string{"pdb", "poddisruptionbudget", "poddisruptionbudgets"}, strings.ToLower(resource)) {
			kind = scan.PDBKind
		}
		if kind == "" || name == "" || strings.Contains(name, "/") {
			return fmt.Errorf("%q is not a valid name of a workload, pod, node or NodePool", arg)
		}
		o.filter.Names = append(o.filter.Names, scan.Name{Kind: kind, Name: name})
		if kind == string(kindNode) && o.from == "" && o.namespaceFlag == "" { // the context's namespace has no nodes
			o.allNamespaces = true
		}
	}
	return nil
}

// normalizeArgs converts TYPE NAME to TYPE/NAME. It consumes a lone type, such as "pods" or "nodes", and sets --nodes unless the type
// is pod. Without this, the type would be taken for a name and match no row.
func (o *ScanOptions) normalizeArgs(args []string) []string {
	if len(args) != 1 || resourceKind(args[0]) == "" {
		return joinTypeAndNames(args)
	}
	o.nodes = o.nodes || resourceKind(args[0]) != kindPod
	return nil
}

// Validate rejects invalid combinations of options.
func (o *ScanOptions) Validate(cmd *cobra.Command) error {
	if err := o.outputOptions.validate(); err != nil {
		return err
	}
	o.cluster.output = o.outputOptions
	if err := o.karpenter.validate(); err != nil {
		return err
	}
	if err := validateColumn(cmp.Or(o.sortBy, scanOrders[0]), scanOrders); err != nil {
		return err
	}
	if o.severity != "" && o.filter.Severity.Rank() == len(report.Severities()) { // an unknown severity ranks after all others
		return fmt.Errorf("--severity=%q must be one of: %s", o.severity, strings.Join(severityNames(), ", "))
	}
	if o.nodes && (o.selector != "" || o.namespaceFlag != "") {
		return usageErrorf(cmd, "--nodes cannot be used with --selector or --namespace")
	}
	if o.nodes && o.fieldSelector != "" {
		return usageErrorf(cmd, "--nodes cannot be used with --field-selector; use -A instead")
	}
	if o.maxNodes < 0 || o.maxNodes > maxScannedNodes {
		return fmt.Errorf("--max-nodes=%d must be between 0 and %d", o.maxNodes, maxScannedNodes)
	}
	if o.resume != "" {
		if o.from != "" || o.saved != "" {
			return errors.New("--resume reads and writes its own bundle and cannot be used with --from or --save-bundle")
		}
		o.saved = o.resume
	}
	return errors.Join(o.sourceOptions.validate(), o.rejectHTMLOnTerminal(o.Out))
}

const (
	// maxScannedNodes bounds the nodes that one run reads.
	maxScannedNodes = 500
	// defaultDebugPodNodes is the default of --max-nodes with --access=node: as many debug pods as run concurrently.
	defaultDebugPodNodes = 8
)

// useLongTimeout raises the default of --timeout: a large cluster takes a minute to list.
func useLongTimeout(cmd *cobra.Command) {
	flag := cmd.PersistentFlags().Lookup("timeout")
	flag.DefValue = "2m0s"
	_ = flag.Value.Set(flag.DefValue)
}

// openResumeBundle opens the bundle that --resume names. It returns nil if the flag is unset or the file is missing or empty.
func (o *ScanOptions) openResumeBundle() (*snapshot.Snapshot, error) {
	if o.resume == "" {
		return nil, nil
	}
	info, err := os.Stat(o.resume)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && info.Size() == 0) {
		return nil, nil
	}
	return snapshot.Open(o.resume)
}

// argsToReproduce returns the arguments that repeat this scan, without the flags that select the input.
func (o *ScanOptions) argsToReproduce() []string {
	words := []string{"scan"}
	for _, n := range o.filter.Names {
		words = append(words, strings.TrimPrefix(strings.ToLower(n.Kind)+"/"+n.Name, "/"))
	}
	if o.scope.NodePool != "" {
		words = append(words, "nodepool/"+o.scope.NodePool)
	}
	if o.nodes {
		words = append(words, "--nodes")
	}
	if o.sortBy != scanOrders[0] {
		words = append(words, nonEmptyFlags("--sort-by", o.sortBy)...)
	}
	namespace := ""
	if o.scope.Pods != nil {
		namespace = o.scope.Pods.Namespace
	}
	return append(words, nonEmptyFlags("-n", namespace, "-l", o.selector, "--field-selector", o.fieldSelector,
		"--owner-label", o.ownerLabel, "--owner", o.filter.Owner, "--severity", o.severity,
		"--code", strings.Join(o.codes, ","), "--accept", strings.Join(o.accept, ","), "--at", o.atFlag, "--since", o.history.sinceFlag, "--until", o.history.untilFlag)...)
}

// printText prints the table, or each row in full with -o wide or if rows are named.
func (o *ScanOptions) printText(w io.Writer, r report.Report) error {
	namedRows := len(o.filter.Names) > 0 && !o.noHeaders
	if o.output == formatWide || namedRows {
		return render.Scan(w, r, true, o.style(w))
	}
	liveNodePool := o.from == "" && o.scope.NodePool != ""
	table := render.ScanOptions{Namespaces: o.allNamespaces || liveNodePool, Unfolded: cmp.Or(o.sortBy, scanOrders[0]) != scanOrders[0]}
	table.Columns, _ = strconv.Atoi(os.Getenv("COLUMNS")) // 0 unless it is a number
	if o.noHeaders {
		table.Summary = o.ErrOut
	}
	return render.ScanTable(w, r, table, o.style(w))
}

// Run scans the cluster or the input of --from, and prints the problems in the selected format.
func (o *ScanOptions) Run(ctx context.Context) (err error) {
	defer o.withUnsaved(&err)
	// Each page of a list becomes garbage as soon as it is counted.
	defer collectGarbageSooner()()
	if o.from != "" { // all pods stay in memory: collect garbage earlier as they near 1 GB
		defer limitMemory(750 << 20)()
	}
	if err := o.completeScope(); err != nil {
		return err
	}
	want, err := o.censusRequest()
	if err != nil {
		return err
	}
	if o.from == "" {
		o.cluster.check = checkOptions{noDryRun: true, reports: func(s *snapshot.Snapshot) []report.Report {
			r, _ := o.scanOnce(s) // the error is returned below
			return []report.Report{r}
		}}
	}
	s, _, err := o.read(ctx, want)
	if err != nil {
		return err
	}
	if o.summary.OnlyMachine {
		return errors.New("the input describes a machine, and has no pods to scan: use explain, or placement -f with manifests")
	}
	o.data = s
	o.live = o.from == ""
	o.asked = o.argsToReproduce()
	o.scanned = o.scope.Pods
	r, err := o.scanOnce(s)
	if err != nil {
		return err
	}
	foundObjects := r.Scan.Pods.Total+r.Scan.Manifests+len(r.Scan.Rows) > 0 || o.scope.Nodes
	if !foundObjects && o.namespaceInferred {
		return fmt.Errorf("%q is neither a type that scan supports nor a namespace with pods", o.namespaceFlag)
	}
	scan.Keep(&r, o.filter)
	scan.AcceptObjects(r.Scan, o.accept)
	sortScan(&r, o.sortBy)
	o.addressCommands(&r, o.output)
	if err := o.document(o.Out, r, func(w io.Writer) error { return o.printScan(w, r) }); err != nil {
		return err
	}
	// An incomplete scan may have objects that could not be read.
	if isEmpty := !foundObjects && !r.Scan.Incomplete && len(r.Scan.Protected) == 0; isEmpty && !o.forPrograms() {
		printMessage(o.ErrOut, noResourcesMessage(o.scope.Pods.Namespace))
	}
	failing := o.failingRows(r)
	o.printHowToAccept(failing)
	return o.exitFor([]report.Report{r}, len(failing) > 0)
}

// scanOnce returns the report of a snapshot, and reuses the last one if the snapshot is the same.
func (o *ScanOptions) scanOnce(s *snapshot.Snapshot) (report.Report, error) {
	if s != o.lastScanned {
		o.lastScanned = s
		mayNameJob := slices.ContainsFunc(o.filter.Names, func(name scan.Name) bool { return !strings.EqualFold(name.Kind, workload.CronJob.Kind) })
		o.scope.JoinJobs = !o.forPrograms() && !mayNameJob
		o.lastReport, o.lastErr = diagnose.Scan(s, o.scope, diagnose.Options{At: o.at, Shrink: o.karpenter.options()})
	}
	return o.lastReport, o.lastErr
}

// printScan prints a scan report in the selected output format.
func (o *ScanOptions) printScan(w io.Writer, r report.Report) error {
	switch o.output {
	case formatCSV:
		return render.ScanCSV(w, r)
	case formatJSONL:
		return render.ScanLines(w, r)
	case formatMetrics:
		return render.ScanMetrics(w, r)
	case formatMarkdown:
		return render.ScanMarkdown(w, r)
	case formatName:
		return render.ScanNames(w, r)
	case formatText, formatWide:
		return o.printText(w, r)
	}
	return o.reports(w, []report.Report{r})
}

// censusRequest returns what the scan has to read from the cluster. With --resume, it includes the bundle of the earlier scan.
func (o *ScanOptions) censusRequest() (want collect.Request, err error) {
	want = collect.Request{Census: &collect.Census{Pods: o.scope.Pods, Nodes: o.scope.Nodes, NodePool: o.scope.NodePool, MostNodes: o.maxNodes}}
	want.Census.Sought = o.scope.Sought
	if o.scope.Nodes {
		want.Removal = collect.WholeCluster
	}
	want.Census.LimitIsDefault = !o.maxNodesFlag.Changed
	if o.cluster.access.access == string(collect.AccessNode) && want.Census.LimitIsDefault {
		want.Census.MostNodes = defaultDebugPodNodes
	}
	if o.scope.AllNodes { // the default then limits only the debug pods
		want.Census.MostDebugPods = want.Census.MostNodes
		want.Census.MostNodes = math.MaxInt
	}
	if o.from == "" && o.history.since > 0 {
		want.History, err = o.history.request()
		if err != nil {
			return want, err
		}
	}
	want.Census.Earlier, err = o.openResumeBundle()
	if err != nil {
		return want, fmt.Errorf("--resume: %w", err)
	}
	return want, nil
}

// completeScope sets which pods the scan covers, and whether it covers nodes. A live scan without -A or a NodePool is limited to the
// namespace of -n or of the current context.
func (o *ScanOptions) completeScope() (err error) {
	if !o.nodes {
		sel := &workload.Selection{Namespace: o.namespaceFlag}
		sel.Labels, err = parseSelector(o.selector)
		if err != nil {
			return err
		}
		sel.Fields, err = workload.ParseNamespaceSelector(o.fieldSelector)
		if err != nil {
			return fmt.Errorf("--field-selector=%q: %w", o.fieldSelector, err)
		}
		if o.from == "" && !o.allNamespaces && o.scope.NodePool == "" {
			sel.Namespace, err = o.cluster.namespace(o.namespaceFlag)
			if err != nil {
				return err
			}
		}
		o.scope.Pods = sel
	}
	o.scope.Nodes = o.includesNodes()
	o.scope.Protected = !o.scope.Nodes || o.filter.Owner != "" || len(o.filter.Names) > 0 // otherwise the blockers have rows
	o.scope.Gate = o.failOn != ""
	o.scope.AllNodes = o.scope.Gate && !o.maxNodesFlag.Changed
	o.aboutMachine = o.nodes
	o.showsUnreadFiles = !o.nodes && !o.forPrograms()
	return nil
}

// includesNodes reports whether the scan covers nodes: with --nodes, for a NodePool, or when it covers all pods of the cluster except
// those of some namespaces.
func (o *ScanOptions) includesNodes() bool {
	if o.nodes || o.scope.NodePool != "" {
		return true
	}
	return o.scope.Pods.Namespace == "" && o.selector == "" && o.scope.Pods.FieldsAllow("")
}
