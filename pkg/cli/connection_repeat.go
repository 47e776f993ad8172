package cli

import (
	"cmp"
	"net/url"
	"strings"
	"unicode"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// flagsToRepeat returns this run's connection flags, to be added to the commands that the plugin suggests. If no flag selects a
// cluster, the result has the context that the bundle recorded. The value of --token is never included.
func (o *clusterOptions) flagsToRepeat() (c change.Connection) {
	f := o.configFlags()
	add := func(name string, values ...string) {
		for _, value := range values {
			if value != "" {
				c.Flags = append(c.Flags, change.Flag{Name: name, Value: value})
			}
		}
	}
	text := func(flag *string) string { return ptr.Deref(flag, "") }
	context := text(f.Context)
	chosen := context != "" || (o.contextFlag != nil && o.contextFlag.Changed) // as in kubectl, an empty one is the current context
	if !chosen && !o.overridesCluster() && isSafeContextName(o.recordedContext) {
		context = o.recordedContext
	}
	add("kubeconfig", text(f.KubeConfig))
	add("context", context)
	add("cluster", text(f.ClusterName))
	add("server", withoutUserinfo(text(f.APIServer)))
	add("user", text(f.AuthInfoName))
	add("as", text(f.Impersonate))
	add("as-uid", text(f.ImpersonateUID))
	add("as-group", ptr.Deref(f.ImpersonateGroup, nil)...)
	add("as-user-extra", ptr.Deref(f.ImpersonateUserExtra, nil)...)
	add("certificate-authority", text(f.CAFile))
	add("client-certificate", text(f.CertFile))
	add("client-key", text(f.KeyFile))
	add("tls-server-name", text(f.TLSServerName))
	if ptr.Deref(f.Insecure, false) {
		add("insecure-skip-tls-verify", "true")
	}
	add("access", o.access.limitToRepeat())
	if o.check.mode != checkAuto {
		add("check", o.check.mode)
	}
	if text(f.BearerToken) != "" {
		c.Secrets = append(c.Secrets, "token")
	}
	return c
}

// limitToRepeat returns the access level if the user has chosen one without a debug pod, so that no suggested command creates one.
func (o *accessOptions) limitToRepeat() string {
	chosen := o.fromVariable || (o.accessFlag != nil && o.accessFlag.Changed)
	if !chosen || o.access == string(collect.AccessNode) {
		return ""
	}
	return o.access
}

// formatCommand formats a suggested command, with the connection flags of this run.
func (o *clusterOptions) formatCommand(steps change.Steps) string {
	return o.flagsToRepeat().Apply(steps.String())
}

// addConnectionFlagsToReports adds this run's connection flags, such as --context, to the commands that the reports suggest.
func (o *clusterOptions) addConnectionFlagsToReports(reports []report.Report) {
	c := o.flagsToRepeat()
	for i := range reports {
		reports[i].Connect(c)
	}
}

// overridesCluster reports whether a flag replaces the cluster of the context.
func (o *clusterOptions) overridesCluster() bool {
	return ptr.Deref(o.configFlags().APIServer, "") != "" || ptr.Deref(o.configFlags().ClusterName, "") != ""
}

// contextName returns the name of the kubeconfig context in use, for recording in a bundle. It returns "" if the kubeconfig cannot be
// read or a flag overrides the context's cluster.
func (o *clusterOptions) contextName() string {
	raw, err := o.kubeconfigLoader().RawConfig()
	if err != nil || o.overridesCluster() {
		return ""
	}
	return cmp.Or(ptr.Deref(o.configFlags().Context, ""), raw.CurrentContext)
}

// isSafeContextName reports whether name is printable and at most 253 bytes long, so that an untrusted bundle cannot use it to disguise a
// command.
func isSafeContextName(name string) bool {
	const maxLength = 253
	return len(name) <= maxLength && !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}

// withoutUserinfo removes the user and password from a server's address, which may lack a scheme.
func withoutUserinfo(server string) string {
	if !strings.Contains(server, "@") {
		return server
	}
	if u, err := url.Parse(server); err == nil && u.Host != "" {
		u.User = nil
		return u.String()
	}
	return server[strings.LastIndexByte(server, '@')+1:]
}
