package cli

import (
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/kubectl/pkg/util/templates"
)

const commandName = "kubectl noderes"

// NewCmdNoderes is the root command.
func NewCmdNoderes(streams genericiooptions.IOStreams) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "kubectl-noderes",
		Short: "Explain OOM kills, CPU throttling, NUMA placement and blocked scale-down",
		Long: templates.LongDesc(`
			Find out why a pod is OOMKilled, CPU throttled or rejected with TopologyAffinityError,
			and why Karpenter or Cluster Autoscaler does not scale down a node. Each report gives the
			cause, the evidence and a fix. The plugin never applies a fix.

			Exit status: 0 for a report, 1 for an error, 2 if --fail-on matches a finding or
			verify does not answer fixed.`),
		Example: templates.Examples(`
			# Try it without a cluster
			kubectl noderes explain deploy/checkout -n shop --from demo/shop

			# List the problems in a namespace, worst first
			kubectl noderes scan -n shop

			# Why is this workload OOMKilled or throttled?
			kubectl noderes explain deploy/web -n shop

			# Why is this node not scaled down?
			kubectl noderes explain node worker-1`),
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: commandName},
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	cmd.Version = versionInfo().Version
	cmd.Flags().Bool("version", false, "Print the plugin's version") // cobra's own would be -v too, which is kubectl's for more log
	cmd.SetIn(streams.In)
	cmd.SetOut(streams.Out)
	cmd.SetErr(streams.ErrOut)
	cmd.AddCommand(
		NewCmdExplain(streams),
		NewCmdVerify(streams),
		newCmdHelmDiff(streams),
		NewCmdScan(streams),
		NewCmdPlan(streams),
		NewCmdBudgets(streams),
		NewCmdPlacement(streams),
		NewCmdWhatIf(streams),
		NewCmdTop(streams),
		NewCmdCollect(streams),
		NewCmdCleanup(streams),
		NewCmdDemo(streams),
		NewCmdVersion(streams),
		newCmdOptions(streams.Out),
	)
	cmd.SetUsageFunc(printUsage)
	cmd.SetHelpFunc(printHelp)
	cmd.SetFlagErrorFunc(withFlagHint)
	addCompletion(cmd)
	acceptKubectlFlags(cmd)
	return cmd
}
