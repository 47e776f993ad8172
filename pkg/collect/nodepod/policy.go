package nodepod

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// policyPreamble ends where the API server starts to quote a policy. The names of webhooks and bindings say little about the rule.
var policyPreamble = lazyregexp.New(`^.*?denied (?:the )?request:?`)

// policyFiller matches the parts of a denial that would leave no room for the policy's own message, such as the image that it allows.
var policyFiller = lazyregexp.New(`^pods "[^"]*" is forbidden: | with binding '[^']*'`)

const exemptNamespaceAdvice = "try --node-pod-namespace with an exempt namespace"

// policyAdvice maps an admission policy's message to a workaround. The first match wins, and host mounts come first because only
// --via avoids them.
var policyAdvice = []struct {
	objection lazyregexp.Regexp
	advice    string
}{
	{lazyregexp.New(`host[ _-]?path|host[ _-]?filesystem|volume[ _-]?type`), "use --via with a pod that mounts the host, or --node-pod-namespace with an exempt namespace"},
	{lazyregexp.New(`pull[ _-]?policy`), "set --node-pod-pull-policy"},
	{lazyregexp.New(`pull[ _-]?secret`), "set --node-pod-pull-secret"},
	{lazyregexp.New(`\blabels?\b`), "add the label with --node-pod-labels=KEY=VALUE"},
	{lazyregexp.New(`\bannotations?\b`), "add the annotation with --node-pod-annotations=KEY=VALUE"},
	{lazyregexp.New(`\bimages?\b|\bregistr(?:y|ies)\b|\brepos?\b`), "set an allowed image with --node-pod-image"},
	{lazyregexp.New(`priority[ _-]?class`), "set --node-pod-priority-class"},
}

// policyReason returns an admission policy's own message, without the API server's "denied the request" prefix.
func policyReason(message string) string {
	if reason := strings.TrimSpace(policyPreamble().ReplaceAllString(message, "")); reason != "" {
		return reason
	}
	return message
}

// adviceOnPolicy suggests the flag that gets a debug pod past the admission policy that rejected it.
func adviceOnPolicy(o Options, message string) string {
	reason := strings.ToLower(policyReason(message))
	for _, p := range policyAdvice {
		if p.objection().MatchString(reason) {
			return p.advice
		}
	}
	if o.Privileged && strings.Contains(reason, "privileged") {
		return "run without --privileged"
	}
	return exemptNamespaceAdvice
}
