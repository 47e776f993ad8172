package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// allNodes is the value of --drain-each without a selector.
const allNodes = "all"

// drainOptions are the flags that make plan simulate a drain or an upgrade.
type drainOptions struct {
	nodes    []string
	each     string
	eachFlag *pflag.Flag

	question diagnose.DrainOptions
	upgrade  upgradeOptions
}

func (o *drainOptions) addFlags(cmd *cobra.Command, source *sourceOptions) {
	cmd.Flags().StringArrayVar(&o.nodes, "drain", nil, "Simulate kubectl drain of these nodes together: names separated by commas, or a label selector")
	cmd.Flags().StringVar(&o.each, "drain-each", "", "Simulate the drain of each node alone, or of each that matches --drain-each=SELECTOR")
	o.eachFlag = cmd.Flags().Lookup("drain-each")
	o.eachFlag.NoOptDefVal = allNodes
	mustRegisterCompletion(cmd, "drain", completeNodes(source))
	mustRegisterCompletion(cmd, "drain-each", cobra.NoFileCompletions)
	o.upgrade.addFlag(cmd)
}

func (o *drainOptions) isAsked() bool {
	return len(o.nodes) > 0 || o.eachFlag.Changed || o.upgrade.isAsked()
}

// acceptableOutcomes are the values of --accept for a drain.
var acceptableOutcomes = []string{
	string(report.DrainBlocked), string(report.DrainPending), string(report.DrainLost), string(report.DrainInterrupted), string(report.DrainUnknown),
}

// complete turns the flags into the question. accept has the values of --accept.
func (o *drainOptions) complete(accept []string) (err error) {
	for _, name := range accept {
		if !slices.Contains(acceptableOutcomes, name) {
			return fmt.Errorf("for a drain, --accept %.80q must be one of: %s", name, strings.Join(acceptableOutcomes, ", "))
		}
		o.question.Accept = append(o.question.Accept, report.DrainOutcome(name))
	}
	o.question.Each = o.eachFlag.Changed
	switch value := strings.Join(o.nodes, ","); {
	case o.question.Each && len(o.nodes) > 0:
		return errors.New("--drain and --drain-each cannot be used together")
	case o.question.Each && o.each == allNodes:
		return nil
	case o.question.Each:
		o.question.Selector, err = parseNodeSelector("--drain-each", o.each)
	case isNodeSelector(value):
		o.question.Selector, err = parseNodeSelector("--drain", value)
	default:
		o.question.Nodes, err = parseNodeNames(value)
	}
	return err
}

// isNodeSelector reports whether a value has a character that no node's name has.
func isNodeSelector(value string) bool {
	return strings.ContainsAny(strings.NewReplacer("node/", "", "nodes/", "").Replace(value), "=!(/<>")
}

func parseNodeSelector(flag, value string) (labels.Selector, error) {
	selector, err := labels.Parse(value)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	if selector.Empty() { // an unset variable must not select every node
		return nil, errors.New(flag + " has an empty selector")
	}
	return selector, nil
}

func parseNodeNames(value string) (names []string, err error) {
	for name := range strings.SplitSeq(value, ",") {
		name = strings.TrimSpace(name[strings.IndexByte(name, '/')+1:])
		if name == "" {
			return nil, errors.New("--drain needs node names, separated by commas, or a label selector")
		}
		names = append(names, name)
	}
	return names, nil
}

// validateDrain refuses the flags of plan that a drain does not have.
func (o *planOptions) validateDrain(args []string) error {
	switch {
	case o.drain.upgrade.isAsked():
		return o.validateUpgrade(args)
	case len(o.manifests.files)+len(o.change.bases) > 0:
		return errors.New("--drain and --drain-each simulate the cluster as it is: they take no --filename, --kustomize or --base")
	case len(args) > 0:
		return fmt.Errorf("unexpected argument %.80q: write --drain NODE,NODE or --drain-each=SELECTOR", args[0])
	case len(o.windows) > 0, o.history.since > 0, o.output == formatPrices:
		return errors.New("--drain and --drain-each take no --window, --since or -o prices")
	}
	return o.drain.complete(o.change.accept)
}

// runDrain reads the cluster or the bundle, simulates the drain, and prints it. Its error sets the exit status.
func (o *planOptions) runDrain(ctx context.Context) (err error) {
	defer o.withUnsaved(&err)
	defer collectGarbageSooner()()
	s, _, err := o.read(ctx, collect.Request{Removal: collect.WholeCluster, Plan: true, Drain: true})
	if err != nil {
		return err
	}
	o.data = s
	o.live = o.from == ""
	if o.drain.upgrade.isAsked() && o.namespaceFlag != "" {
		printMessage(o.ErrOut, "note: -n does not narrow an upgrade, which evicts the pods of all namespaces")
	}
	line := newProgressLine(o.ErrOut)
	progress := func(done, of int) error {
		line.say(fmt.Sprintf("simulating drains: %d of %d", done, of))
		return ctx.Err()
	}
	r, err := o.repo.ask(s, func(s *snapshot.Snapshot) (report.Report, error) {
		return o.drain.simulate(s, progress, diagnose.Options{At: o.at, Shrink: o.karpenter.options()})
	})
	line.clear()
	if err == nil {
		err = o.addDiff(s, &r, append([]string{"plan"}, o.drain.upgrade.question.Pools...))
	}
	if err != nil {
		return err
	}
	o.addressCommands(&r, o.output)
	o.asked = o.argsOfDrain()
	reports := []report.Report{r}
	if err := o.write(o.Out, r.Kind, reports, false); err != nil {
		return err
	}
	severity, isUndecided := o.verdictOfDrain(r)
	if err := o.exitFor(reports, o.failsOn(severity)); err != nil {
		return err
	}
	if isUndecided && o.failOn != "" { // a check that did not run has not passed
		return errors.New("--fail-on needs the outcome of every pod; add --accept unknown to pass without it")
	}
	return nil
}

func (o *drainOptions) simulate(s *snapshot.Snapshot, progress func(done, of int) error, options diagnose.Options) (report.Report, error) {
	if o.upgrade.isAsked() {
		o.upgrade.question.Progress = progress
		return diagnose.Upgrade(s, o.upgrade.question, options)
	}
	o.question.Progress = progress
	return diagnose.Drain(s, o.question, options)
}

// verdictOfDrain returns what --fail-on looks at.
func (o *planOptions) verdictOfDrain(r report.Report) (severity report.Severity, isUndecided bool) {
	if r.Upgrade != nil {
		return r.Upgrade.Severity, r.Upgrade.Undecided
	}
	passesEitherWay := r.Drain.OperatorDecides && !o.failsOn(report.DrainBlocked.Severity())
	return r.Drain.Severity, r.Drain.Undecided && !passesEitherWay
}

// argsOfDrain returns the arguments that reproduce this drain from a bundle.
func (o *planOptions) argsOfDrain() []string {
	args := []string{"plan", "--drain", strings.Join(o.drain.nodes, ",")}
	if o.drain.question.Each {
		args = []string{"plan", "--drain-each=" + o.drain.each}
	}
	if upgrade := &o.drain.upgrade; upgrade.isAsked() {
		args = append([]string{"plan", "--upgrade=" + upgrade.strategy}, upgrade.question.Pools...)
	}
	return append(args, nonEmptyFlags("--at", o.atFlag, "--accept", strings.Join(o.change.accept, ","), "--owner-label", o.drain.upgrade.question.OwnerLabel)...)
}
