package facts

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Denial is the API server's rejection of a pod or a workload.
type Denial struct {
	// DeniedBy names the policy, and Message is its message, on one line.
	DeniedBy, Message     string
	ByQuota, ByLimitRange bool
	// Permanent is true if the same request will be rejected again until the policy changes.
	Permanent bool
	// MayDependOnUser is true if the policy can distinguish a person from a controller, so it may deny only one of them.
	MayDependOnUser bool
	// Requested, Used and Limited are the figures in a quota's denial, for the keys that are exceeded.
	Requested, Used, Limited string
	// Quota names that quota.
	Quota string
	// Reason and Fix are those of a known message, and empty for any other.
	Reason report.Reason
	Fix    string
}

// resourceWords matches the words of a policy about requests or limits.
var resourceWords = lazyregexp.New(`(?i)memory|cpu|limit|resources|\bqos\b|\bsize|[0-9][MG]i\b`)

// ConcernsResources reports whether the API server rejected the pod because of its requests or limits.
func (d Denial) ConcernsResources() bool {
	freeFormMessage := d.Reason == "" || d.Reason == "InvalidPodTemplate" || d.Reason == "AdmissionPolicyDenied" || d.Reason == "WebhookDenied"
	return d.ByQuota || d.ByLimitRange || d.Reason == "QuotaRequiresResources" || (freeFormMessage && resourceWords().MatchString(d.Message))
}

// controllerOnlyWords matches the words of a policy that lets only controllers create pods.
var controllerOnlyWords = lazyregexp.New(`(?i)only .{0,40}\bcontrollers?\b.{0,20}\b(may|can|allowed)\b|\b(created|managed|owned) (only )?by .{0,20}\bcontrollers?\b|\b(bare|naked|standalone) pods?\b|\bpods?\b.{0,30}\bdirectly\b`)

// RequiresController reports whether a policy says that it denies the pod because no controller creates it.
func (d Denial) RequiresController() bool {
	return d.MayDependOnUser && !d.ConcernsResources() && controllerOnlyWords().MatchString(d.Message)
}

// WebhookDown reports whether the API server could not call a webhook that must admit the request.
func (d Denial) WebhookDown() bool {
	return slices.Contains([]report.Reason{"WebhookServiceNotFound", "WebhookCertificateInvalid", "WebhookUnavailable"}, d.Reason)
}

// CreationErrors are the reasons for which the API server rejects a pod.
var CreationErrors = signatures.Load("pod-creation")

// denialPrefix is what a controller and the API server put before a policy's own words.
var denialPrefix = lazyregexp.New(`^.{0,1000}?denied (?:the )?request: ?|^.{0,700}?" is (?:forbidden|invalid): `)

// ParseDenial extracts who rejected a request and why from an API server error, or from a controller's event that quotes such an error.
func ParseDenial(message string) Denial {
	message = strings.Join(strings.Fields(message), " ")
	d := Denial{DeniedBy: "the API server", Message: cmp.Or(denialPrefix().ReplaceAllString(message, ""), message)}
	// Match the prefix first, because a policy's text can resemble any other cause.
	m, ok := CreationErrors.Match(strings.TrimSuffix(message, d.Message))
	if !ok {
		m, _ = CreationErrors.Match(message)
	}
	d.Reason = m.Reason
	d.Fix = m.Fix
	d.MayDependOnUser = slices.Contains([]report.Reason{"", "AdmissionPolicyDenied", "WebhookDenied", "SCCViolation", "PodSecurityPolicyViolation", "ControllerForbidden"}, m.Reason)
	switch m.Reason {
	case "AdmissionPolicyDenied":
		d.DeniedBy = "ValidatingAdmissionPolicy " + m.Key
		d.Permanent = true
	case "WebhookDenied":
		d.DeniedBy = "webhook " + m.Key
		d.Permanent = true
	case "ExceededQuota":
		d.DeniedBy = "ResourceQuota " + m.Key
		d.ByQuota = true
		d.Quota = m.Key
		d.Requested = m.Groups[2]
		d.Used = m.Groups[3]
		d.Limited = m.Groups[4]
	case "LimitRangeViolated":
		d.DeniedBy = "a LimitRange"
		d.ByLimitRange = true
		d.Permanent = true
	case "QuotaRequiresResources", "QuotaScopeMissing", "PodSecurityViolation", "SCCViolation", "InvalidPodTemplate":
		d.Permanent = true
	}
	return d
}
