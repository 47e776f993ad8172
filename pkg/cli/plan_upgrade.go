package cli

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// platformStrategy is the value of --upgrade without a strategy.
const platformStrategy = "auto"

// upgradeOptions are the flags that make plan simulate an upgrade.
type upgradeOptions struct {
	strategy string
	flag     *pflag.Flag
	question diagnose.UpgradeOptions
}

func (o *upgradeOptions) addFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.strategy, "upgrade", "", "Simulate an upgrade of the nodes in turn: in-place, surge, or as their platform does it")
	o.flag = cmd.Flags().Lookup("upgrade")
	o.flag.NoOptDefVal = platformStrategy
	strategies := []string{string(report.UpgradeInPlace), string(report.UpgradeSurge)}
	mustRegisterCompletion(cmd, "upgrade", cobra.FixedCompletions(strategies, cobra.ShellCompDirectiveNoFileComp))
	cmd.Flags().StringVar(&o.question.OwnerLabel, "owner-label", "", "Label that names the owner, such as team, instead of the namespace")
	mustRegisterCompletion(cmd, "owner-label", cobra.NoFileCompletions)
}

func (o *upgradeOptions) isAsked() bool { return o.flag.Changed }

// validateUpgrade refuses the flags of plan that an upgrade does not have, and turns the others into the question.
func (o *planOptions) validateUpgrade(args []string) (err error) {
	upgrade := &o.drain.upgrade
	switch {
	case len(o.drain.nodes) > 0, o.drain.eachFlag.Changed:
		return errors.New("--upgrade cannot be used with --drain or --drain-each: to upgrade only some nodes, name their pool")
	case len(o.manifests.files)+len(o.change.bases) > 0:
		return errors.New("--upgrade simulates the cluster as it is: it takes no --filename, --kustomize or --base. Give saved objects to --from")
	case len(o.windows) > 0, o.history.since > 0, o.output == formatPrices:
		return errors.New("--upgrade takes no --window, --since or -o prices")
	case upgrade.strategy == "":
		return errors.New("--upgrade has an empty strategy: write --upgrade=in-place or --upgrade=surge")
	}
	if upgrade.strategy != platformStrategy {
		upgrade.question.Strategy = report.UpgradeStrategy(upgrade.strategy)
	}
	upgrade.question.Accept = o.change.accept
	upgrade.question.Pools, err = resourceNames(kindNodePool, args)
	return errors.Join(err, upgrade.question.Validate())
}

// suggestSimulation answers a command line that starts with drain or upgrade. It keeps the names and the source, but no flag of kubectl drain.
func suggestSimulation(args []string) error {
	var names, source []string
	afterFlag := false
	for i, arg := range args[1:] {
		flag, _, hasValue := strings.Cut(arg, "=")
		afterFlag = afterFlag || strings.HasPrefix(arg, "-")
		isSource := slices.Contains([]string{"--from", "--context", "--kubeconfig"}, flag)
		switch {
		case !afterFlag:
			names = append(names, arg)
		case isSource && hasValue:
			source = append(source, arg)
		case isSource && i+2 < len(args):
			source = append(source, arg, args[i+2])
		}
	}
	if args[0] == "upgrade" {
		names = slices.DeleteFunc(names, isVersion) // the simulation is the same for any
		return suggest("to see what stands in the way of an upgrade", slices.Concat([]string{"plan"}, names, []string{"--upgrade"}, source)...)
	}
	return suggest("to simulate a drain", append([]string{"plan", "--drain", cmp.Or(strings.Join(names, ","), "NODE")}, source...)...)
}

func isVersion(word string) bool {
	_, err := utilversion.ParseGeneric(word)
	return err == nil
}
