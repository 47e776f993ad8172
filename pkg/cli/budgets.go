package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/input/manifest"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// BudgetsOptions are those of `budgets`.
type BudgetsOptions struct {
	explainOptions

	names     []string
	manifests manifestOptions
	ahead     string
	horizon   time.Duration
	suggest   bool
	local     bool
	wish      windowOptions

	shrink diagnose.RemovalOptions
	// unreached is set if the files need a cluster that cannot be reached.
	unreached bool
}

// NewCmdBudgets tells what the disruption budgets of NodePools allow.
func NewCmdBudgets(streams genericiooptions.IOStreams) *cobra.Command {
	o := &BudgetsOptions{explainOptions: explainOptions{IOStreams: streams}}
	o.cluster = &clusterOptions{}
	cmd := &cobra.Command{
		Use:   "budgets [NODEPOOL... | nodepool/NODEPOOL...]",
		Short: "Show the week of Karpenter's disruption budgets, or write them",
		Long: templates.LongDesc(`
			Shows how many nodes Karpenter may disrupt at once at each time of the week, and finds
			mistakes in the budgets. --block and --allow-only write the budgets for the hours that you
			name, and change nothing else. With -f, the cluster only adds the number of nodes.`),
		Example: templates.Examples(`
			# Show the week of all NodePools
			kubectl noderes budgets

			# Write budgets that evict no pods in office hours
			kubectl noderes budgets service --block 'weekdays 9am-6pm' --timezone Asia/Seoul

			# Check a NodePool in CI before you apply it
			kubectl noderes budgets -f nodepool.yaml --local --fail-on warning`),
		ValidArgsFunction: completeNodePools(&o.sourceOptions),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.calendar = cmd.Flags().Changed("for")
			if cmd.Flags().Changed("reasons") && !o.wish.hasWindows() {
				return errors.New("--reasons requires --block or --allow-only")
			}
			if err := o.Complete(args); err != nil {
				return err
			}
			if err := o.Validate(); err != nil {
				return err
			}
			return o.Run(cmd.Context())
		},
	}
	o.sourceOptions.addFlags(cmd)
	o.cluster.addConnectionFlags(cmd) // reads no node
	o.outputOptions.addFlags(cmd)
	o.karpenter.addFlags(cmd)
	o.karpenter.addZoneFlag(cmd)
	flags := cmd.Flags()
	o.manifests.addFlags(cmd, "string", "NodePools, or bare budgets or disruption blocks, to check before you apply them; each replaces the NodePool of the same name")
	o.wish.addFlags(cmd)
	flags.StringVar(&o.ahead, "for", "24h", "Length of the calendar, such as 7d, up to 31d. The text has a calendar only if you set this flag")
	flags.BoolVar(&o.suggest, "suggest", false, "Print the smallest patch that keeps the schedules and allows the removal of empty nodes")
	flags.BoolVar(&o.local, "local", false, "Check the files alone, without contacting a cluster")
	mustRegisterCompletion(cmd, "for", cobra.FixedCompletions([]string{"24h", "7d"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// Complete fills what arguments and flags imply.
func (o *BudgetsOptions) Complete(args []string) error {
	if err := o.explainOptions.complete(); err != nil {
		return err
	}
	var err error
	if o.names, err = resourceNames(kindNodePool, args); err != nil {
		return err
	}
	o.horizon, err = parseDurationFlag("--for", o.ahead)
	return err
}

// Validate refuses options that cannot be answered.
func (o *BudgetsOptions) Validate() error {
	if err := errors.Join(o.explainOptions.validate(), o.manifests.validate(o.inputs())); err != nil {
		return err
	}
	if err := o.karpenter.validate(); err != nil {
		return err
	}
	o.shrink = o.karpenter.options()
	if o.shrink.Ahead = o.horizon; !o.calendar && o.output == formatHTML {
		o.shrink.Ahead = 7 * 24 * time.Hour // the page draws the week
	}
	if o.local && (len(o.manifests.files) == 0 || o.from != "" || o.saved != "") {
		return errors.New("--local requires -f or -k, and cannot be used with --from or --save-bundle")
	}
	if o.suggest && o.wish.hasWindows() {
		return errors.New("--suggest cannot be used with --block or --allow-only")
	}
	question := &o.shrink.Budgets
	question.Files, question.SingleFixes, question.LoadZone = o.manifests.files, o.suggest, time.LoadLocation
	var err error
	question.Wish, err = o.wish.parse()
	return err
}

// Run tells the budgets of each NodePool.
func (o *BudgetsOptions) Run(ctx context.Context) (err error) {
	defer o.withUnsaved(&err)
	defer o.offerLocalCheck(&err)
	sets, unread, err := o.statedPools()
	if err != nil {
		return err
	}
	// A name is asked once for each overlay that has it.
	var names []string
	var ofSet []int
	for i, set := range sets {
		for _, pool := range set.pools {
			if len(o.names) == 0 || (i > 0 && slices.Contains(o.names, pool.Name)) {
				names, ofSet = append(names, pool.Name), append(ofSet, i)
			}
		}
	}
	names, ofSet = slices.Concat(o.names, names), slices.Concat(make([]int, len(o.names)), ofSet)
	o.shrink.NodePools = sets[0].pools
	s, err := o.readBudgets(ctx, slices.Compact(slices.Sorted(slices.Values(names))))
	if err != nil {
		return err
	}
	options := make([]diagnose.Options, len(sets))
	for i, set := range sets {
		options[i] = diagnose.Options{At: o.at, Shrink: o.shrink}
		options[i].Shrink.NodePools, options[i].Shrink.Budgets.Sources = set.pools, set.sources
		options[i].Removal = diagnose.ReadRemoval(s, options[i])
	}
	if len(names) == 0 {
		if names, err = allNodePools(s, options[0]); err != nil {
			return err
		}
		ofSet = make([]int, len(names))
	}
	// one is called for each of the names in turn. The last report also has what was not read.
	one := func(s *snapshot.Snapshot, name string) (report.Report, error) {
		r, err := diagnose.Budgets(s, name, options[ofSet[0]])
		if ofSet = ofSet[1:]; len(ofSet) == 0 {
			r.Incomplete = append(r.Incomplete, unread...)
		}
		return r, err
	}
	if o.suggest && o.output == formatText {
		o.noteDemo()
		return o.patches(ctx, s, names, one)
	}
	return o.explainIn(ctx, s, report.BudgetReport, names, collect.Request{}, nil, one)
}

// statedPools are the NodePools that do not come from the cluster, in at least one set. A block without a name takes the one that is
// given.
func (o *BudgetsOptions) statedPools() (sets []poolSet, unread []report.FailedRead, err error) {
	if len(o.manifests.files) > 0 {
		sets, unread, err = o.readNodePools()
		if len(sets) == 1 && len(sets[0].pools) == 1 && len(o.names) == 1 && sets[0].pools[0].Name == manifest.Unnamed {
			sets[0].pools[0].Name, sets[0].sources[o.names[0]] = o.names[0], sets[0].sources[manifest.Unnamed]
		}
		return sets, unread, err
	}
	if !o.wish.hasWindows() || len(o.names) > 0 {
		return []poolSet{{}}, nil, nil
	}
	printMessage(o.ErrOut, "note: starting from Karpenter's default budget; name a NodePool or pass -f to start from yours")
	pool, err := defaultNodePool(o.karpenter.version)
	return []poolSet{{pools: []karpenter.NodePool{pool}, sources: map[string]diagnose.BudgetSource{pool.Name: {Default: true}}}}, nil, err
}

var errNoNodePool = errors.New("no Karpenter NodePools found in the cluster")

// allNodePools are those that are meant where none is named.
func allNodePools(s *snapshot.Snapshot, options diagnose.Options) ([]string, error) {
	names, err := diagnose.NodePools(s, options)
	if err == nil && len(names) == 0 {
		err = errNoNodePool
	}
	return names, err
}

// readBudgets reads what the budgets of these pools, or of all, are counted
// over. A NodePool that was given can do without.
func (o *BudgetsOptions) readBudgets(ctx context.Context, names []string) (*snapshot.Snapshot, error) {
	if o.from == "" && o.saved == "" && len(o.shrink.NodePools) > 0 && slices.Equal(names, []string{manifest.Unnamed}) {
		return nothing("not read, because no NodePool is named")
	}
	if o.local {
		return nothing("not read, because of --local")
	}
	s, failed, err := o.read(ctx, collect.Request{Removal: collect.BudgetsOnly, NodePools: names})
	switch {
	case len(o.shrink.NodePools) == 0:
		return s, errors.Join(err, failed[collect.NodePools])
	case errors.Is(err, errNoCluster):
		printMessage(o.ErrOut, "note: no cluster is configured, so the budgets are evaluated without nodes")
		return nothing("no cluster is configured")
	}
	if why := cmp.Or(err, failed[collect.NodePools]); collect.IsUnreachable(why) && o.saved == "" {
		if !o.needsCluster() {
			printMessage(o.ErrOut, "note: the current context cannot be reached, so only the file is checked: "+why.Error())
			return nothing("the cluster cannot be reached")
		}
		o.unreached = true
	}
	if err == nil && failed[collect.NodePools] != nil {
		printMessage(o.ErrOut, "note: the cluster was only partly read: "+failed[collect.NodePools].Error())
	}
	return s, err
}

// unreachedError is that of a cluster which --local would do without.
type unreachedError struct{ error }

func (e unreachedError) Unwrap() []error { return joined(e.error) }

// needsCluster reports whether the user named the cluster, or a gate would pass on less than it usually checks without it.
func (o *BudgetsOptions) needsCluster() bool {
	flags := o.cluster.configFlags()
	return o.failOn != "" || o.cluster.overridesCluster() || *flags.Context != "" || *flags.KubeConfig != ""
}

// offerLocalCheck names --local after a run that could not reach the cluster which it needed.
func (o *BudgetsOptions) offerLocalCheck(err *error) {
	if !o.unreached {
		return
	}
	if *err == nil || errors.Is(*err, errFinding) {
		printMessage(o.ErrOut, "note: to check the file alone, add --local")
	} else {
		*err = unreachedError{*err}
	}
}

// nothing is known of a cluster that was not read.
func nothing(why string) (*snapshot.Snapshot, error) {
	b := snapshot.NewBuilder()
	b.Gap(snapshot.Gap{Path: "cluster", Reason: snapshot.ReasonRefused, Detail: why})
	return b.Build(snapshot.Manifest{CapturedAt: time.Now().UTC().Truncate(time.Second)})
}

// patches writes the suggested edits alone, ready for a shell.
func (o *BudgetsOptions) patches(ctx context.Context, s *snapshot.Snapshot, names []string, one func(*snapshot.Snapshot, string) (report.Report, error)) error {
	for _, name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		r, err := one(s, name)
		if err != nil {
			return err
		}
		found := false
		for _, f := range r.Findings {
			for _, remedy := range f.Remedies {
				if f.Code == report.BudgetWithoutReasons && len(remedy.Edits) > 0 && !remedy.Alternative {
					found = true
					command := cmp.Or(remedy.Command, o.commandOnceApplied(name, remedy), "# "+remedy.Cautions.String()+" Add -o patch for the change as YAML.")
					fmt.Fprintf(o.Out, "# NodePool %s: %s\n# %s\n%s\n", render.Escape(name), render.Escape(remedy.Summary), render.Escape(remedy.Effect), render.Escape(command))
				}
			}
		}
		if !found {
			fmt.Fprintf(o.Out, "# NodePool %s: no schedule blocks Empty, or changing its reasons would not help\n", render.Escape(name))
		}
	}
	return nil
}

// commandOnceApplied is the patch for a NodePool from a file, to run after the file is applied. It is empty for any other.
func (o *BudgetsOptions) commandOnceApplied(name string, remedy report.Remedy) string {
	var ops []change.Op
	stated := slices.ContainsFunc(o.shrink.NodePools, func(p karpenter.NodePool) bool { return p.Name == name })
	if !stated || json.Unmarshal(remedy.Edits[0].Patch, &ops) != nil {
		return ""
	}
	return change.JSONPatch(change.NodePool(name), ops...).String()
}
