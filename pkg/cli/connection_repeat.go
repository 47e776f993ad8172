package cli

import (
	"cmp"
	"net/url"
	"strings"
	"unicode"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// flagsToRepeat returns the connection flags to repeat in printed commands. If no flag selects a cluster, it uses the context recorded in
// the bundle.
func (o *clusterOptions) flagsToRepeat() (c change.Connection) {
	f := o.flags()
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
	if text(f.BearerToken) != "" {
		c.Secrets = append(c.Secrets, "token")
	}
	return c
}

// formatCommand formats a suggested command, with the connection flags of this run.
func (o *clusterOptions) formatCommand(steps change.Steps) string {
	return o.flagsToRepeat().Apply(steps.String())
}

// addConnectionTo adds the connection flags of this run to the commands in the reports.
func (o *clusterOptions) addConnectionTo(reports []report.Report) {
	c := o.flagsToRepeat()
	for i := range reports {
		reports[i].Connect(c)
	}
}

// overridesCluster reports whether a flag replaces the cluster of the context.
func (o *clusterOptions) overridesCluster() bool {
	return ptr.Deref(o.flags().APIServer, "") != "" || ptr.Deref(o.flags().ClusterName, "") != ""
}

// contextName is the context for a bundle to record, or "" if none identifies the cluster.
func (o *clusterOptions) contextName() string {
	raw, err := o.kubeconfigLoader().RawConfig()
	if err != nil || o.overridesCluster() {
		return ""
	}
	return cmp.Or(ptr.Deref(o.flags().Context, ""), raw.CurrentContext)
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
