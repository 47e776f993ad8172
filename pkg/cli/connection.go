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
	o.flags().AddFlags(&connection)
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
	addVerbosity(cmd)
	setFlagGroup(flags, connectionFlags, "v")
	o.errOut = cmd.ErrOrStderr
}

// acceptKubectlFlags adds to every command the kubectl global flags that it does not use, hidden and without effect. As in kubectl,
// a shell alias can then select a cluster or a namespace for all commands.
func acceptKubectlFlags(root *cobra.Command) {
	var flags pflag.FlagSet
	genericclioptions.NewConfigFlags(false).AddFlags(&flags)
	flags.IntP("v", "v", 0, "")
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		flags.VisitAll(func(f *pflag.Flag) {
			if f.Hidden = true; cmd.Flag(f.Name) == nil {
				cmd.Flags().AddFlag(f)
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(root)
}

// flags returns the kubectl connection flags. They are created on first use, because several commands share the options and Go
// callers can run them without a command.
func (o *clusterOptions) flags() *genericclioptions.ConfigFlags {
	if o.connection == nil {
		o.connection = genericclioptions.NewConfigFlags(false)
		o.connection.Namespace = nil
		o.connection.CacheDir = new(string) // the default is below the home directory, which does not belong in generated docs
	}
	return o.connection
}

func (o *clusterOptions) kubeconfigLoader() clientcmd.ClientConfig {
	return o.flags().ToRawKubeConfigLoader()
}

// restConfig loads the client config as kubectl does, except that a missing kubeconfig is an error instead of a request to
// localhost:8080.
func (o *clusterOptions) restConfig() (*rest.Config, error) {
	for _, pair := range *o.flags().ImpersonateUserExtra {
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

// addVerbosity adds kubectl's -v: from 6 on client-go logs each request.
func addVerbosity(cmd *cobra.Command) {
	var of flag.FlagSet
	klog.InitFlags(&of)
	level := of.Lookup("v")
	cmd.PersistentFlags().VarP(&verbosityFlag{level.Value}, "v", "v", "Log API requests to standard error: 6 logs URLs, 8 also logs bodies")
	mustRegisterCompletion(cmd, "v", cobra.NoFileCompletions)
}

// verbosityFlag adapts klog's -v to pflag, with the type name that kubectl shows.
type verbosityFlag struct{ flag.Value }

func (verbosityFlag) Type() string { return "Level" }
