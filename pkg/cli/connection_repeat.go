package cli

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/collect"
)

// flagsToRepeat returns this run's connection flags, to be added to the commands that the plugin suggests. If no flag selects a
// cluster, the result has the context that the bundle recorded. A token or a proxy's password is never included.
func (o *clusterOptions) flagsToRepeat() (c change.Connection) {
	f := o.configFlags()
	add := func(name string, values ...string) {
		for _, value := range values {
			if value != "" {
				c.Flags = append(c.Flags, change.Flag{Name: name, Value: value})
			}
		}
	}
	valueOf := func(flag *string) string { return ptr.Deref(flag, "") }
	context := valueOf(f.Context)
	hasContextFlag := context != "" || (o.contextFlag != nil && o.contextFlag.Changed) // as in kubectl, an empty one is the current context
	if !hasContextFlag && !o.overridesCluster() && isSafeContextName(o.recordedContext) {
		context = o.recordedContext
	}
	add("kubeconfig", valueOf(f.KubeConfig))
	add("context", context)
	add("cluster", valueOf(f.ClusterName))
	add("server", withoutUserinfo(valueOf(f.APIServer)))
	if proxy := valueOf(f.ProxyURL); strings.Contains(proxy, "@") {
		c.Secrets = append(c.Secrets, "proxy-url")
	} else {
		add("proxy-url", proxy)
	}
	add("user", valueOf(f.AuthInfoName))
	add("as", valueOf(f.Impersonate))
	add("as-uid", valueOf(f.ImpersonateUID))
	add("as-group", ptr.Deref(f.ImpersonateGroup, nil)...)
	add("as-user-extra", ptr.Deref(f.ImpersonateUserExtra, nil)...)
	add("certificate-authority", valueOf(f.CAFile))
	add("client-certificate", valueOf(f.CertFile))
	add("client-key", valueOf(f.KeyFile))
	add("tls-server-name", valueOf(f.TLSServerName))
	if ptr.Deref(f.Insecure, false) {
		add("insecure-skip-tls-verify", "true")
	}
	add("access", o.access.restrictedAccessLevel())
	if o.check.mode != checkAuto {
		add("check", o.check.mode)
	}
	if valueOf(f.BearerToken) != "" {
		c.Secrets = append(c.Secrets, "token")
	}
	c.History = o.prometheusFlags
	return c
}

// flagsToRepeat returns the flags that select this run's Prometheus. It returns none if one of them may hold a credential, because the
// others alone could select another tenant's data.
func (o *historyOptions) flagsToRepeat() (flags []change.Flag) {
	if o.url == noPrometheus {
		return nil
	}
	flags = []change.Flag{
		{Name: "prometheus", Value: o.url},
		{Name: "prometheus-token-file", Value: o.credentials.TokenFile},
		{Name: "prometheus-basic-auth-file", Value: o.credentials.BasicFile},
		{Name: "prometheus-ca-file", Value: o.credentials.CAFile},
	}
	for _, pair := range o.match {
		flags = append(flags, change.Flag{Name: "prometheus-match", Value: pair})
	}
	for _, pair := range o.headers {
		flags = append(flags, change.Flag{Name: "prometheus-header", Value: pair})
	}
	if slices.ContainsFunc(flags, mayHoldCredential) {
		return nil
	}
	return slices.DeleteFunc(flags, func(flag change.Flag) bool { return flag.Value == "" })
}

// mayHoldCredential reports whether a flag is a header for Prometheus, or its URL with a user, a query or a fragment.
func mayHoldCredential(flag change.Flag) bool {
	return flag.Name == "prometheus-header" || (flag.Name == "prometheus" && strings.ContainsAny(flag.Value, "@?#"))
}

// restrictedAccessLevel returns the access level if the user explicitly chose one that creates no debug pod, and otherwise "". Suggested
// commands repeat it, so that they create no debug pod either.
func (o *accessOptions) restrictedAccessLevel() string {
	if o.forwardAccess == string(collect.AccessAPI) {
		return o.forwardAccess
	}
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
