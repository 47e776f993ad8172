package cli

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/klog/v2"
)

// addConnectionFlags adds kubectl's connection flags, without those of the debug pod.
func (o *clusterOptions) addConnectionFlags(cmd *cobra.Command) {
	flags := cmd.PersistentFlags()
	var connection pflag.FlagSet
	o.configFlags().AddFlags(&connection)
	connection.VisitAll(func(f *pflag.Flag) { setFlagGroup(&connection, connectionFlags, f.Name) })
	flags.AddFlagSet(&connection)
	o.contextFlag = flags.Lookup("context")
	flags.Lookup("cache-dir").Usage = "Accepted for compatibility with kubectl; the plugin caches nothing"
	flags.DurationVar(&o.timeout, "timeout", 30*time.Second, "Time limit for reading the cluster")
	mustRegisterCompletion(cmd, "as-user-extra", cobra.NoFileCompletions)
	mustRegisterCompletion(cmd, "timeout", cobra.NoFileCompletions)
	for name, entries := range map[string]func(*clientcmdapi.Config) []string{
		"context": func(c *clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(c.Contexts)) },
		"cluster": func(c *clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(c.Clusters)) },
		"user":    func(c *clientcmdapi.Config) []string { return slices.Sorted(maps.Keys(c.AuthInfos)) },
	} {
		mustRegisterCompletion(cmd, name, func(_ *cobra.Command, _ []string, toComplete string) ([]cobra.Completion, cobra.ShellCompDirective) {
			config, err := o.kubeconfigLoader().RawConfig()
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return withPrefix(entries(&config), toComplete), cobra.ShellCompDirectiveNoFileComp
		})
	}
	addVerbosityFlag(cmd)
	setFlagGroup(flags, connectionFlags, "v")
	o.errOut = cmd.ErrOrStderr
}

// acceptKubectlFlags adds each kubectl global flag that a command lacks as a hidden flag without effect. This lets a shell alias pass
// flags such as --context or --namespace to every command, as in kubectl.
func acceptKubectlFlags(root *cobra.Command) {
	var flags pflag.FlagSet
	genericclioptions.NewConfigFlags(false).AddFlags(&flags)
	flags.IntP("v", "v", 0, "")
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		flags.VisitAll(func(f *pflag.Flag) {
			f.Hidden = true
			if cmd.Flag(f.Name) == nil {
				cmd.Flags().AddFlag(f)
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(root)
}

// configFlags returns kubectl's connection flags. It creates them on first use, because several commands share these options and Go
// callers can use the options without a cobra command.
func (o *clusterOptions) configFlags() *genericclioptions.ConfigFlags {
	if o.connection == nil {
		o.connection = genericclioptions.NewConfigFlags(false)
		o.connection.Namespace = nil
		o.connection.CacheDir = new(string) // the default is below the home directory, which does not belong in generated docs
	}
	return o.connection
}

func (o *clusterOptions) kubeconfigLoader() clientcmd.ClientConfig {
	return o.configFlags().ToRawKubeConfigLoader()
}

// restConfig loads the client config as kubectl does, except that a missing kubeconfig is an error instead of a request to
// localhost:8080.
func (o *clusterOptions) restConfig() (*rest.Config, error) {
	for _, pair := range *o.configFlags().ImpersonateUserExtra {
		// ConfigFlags drops such a value, and the request would be made as a different user.
		if key, _, ok := strings.Cut(pair, "="); !ok || key == "" {
			return nil, fmt.Errorf("--as-user-extra=%q is not KEY=VALUE", pair)
		}
	}
	loader := o.kubeconfigLoader()
	config, err := loader.ClientConfig()
	if err != nil {
		return nil, configured(err)
	}
	if config.Host != clientcmd.ClusterDefaults.Server || *o.connection.APIServer != "" {
		return config, nil
	}
	// The host is client-go's fallback, localhost:8080. Accept it only if the kubeconfig really names a server.
	raw, err := loader.RawConfig()
	if err != nil {
		return nil, err
	}
	name := *o.connection.ClusterName
	if current := raw.Contexts[cmp.Or(*o.connection.Context, raw.CurrentContext)]; name == "" && current != nil {
		name = current.Cluster
	}
	if cluster := raw.Clusters[name]; cluster == nil || cluster.Server == "" {
		return nil, errNoCluster
	}
	return config, nil
}

// addVerbosityFlag adds kubectl's -v flag. At level 6 and above, client-go logs each request.
func addVerbosityFlag(cmd *cobra.Command) {
	var klogFlags flag.FlagSet
	klog.InitFlags(&klogFlags)
	level := klogFlags.Lookup("v")
	cmd.PersistentFlags().VarP(&verbosityFlag{level.Value}, "v", "v", "Log API requests to standard error: 6 logs URLs, 8 also logs bodies")
	mustRegisterCompletion(cmd, "v", cobra.NoFileCompletions)
}

// verbosityFlag adapts klog's -v to pflag, with the type name that kubectl shows.
type verbosityFlag struct{ flag.Value }

func (verbosityFlag) Type() string { return "Level" }
