package facts

import (
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// finalizerOwners are the controllers that remove well-known finalizers from pods and nodes.
var finalizerOwners = []struct {
	name lazyregexp.Regexp
	who  string
}{
	{lazyregexp.New(`^batch\.kubernetes\.io/job-tracking$`), "the Job controller of kube-controller-manager"},
	{lazyregexp.New(`^(?:foregroundDeletion|orphan)$`), "the garbage collector, once its dependents are deleted"},
	{lazyregexp.New(`^karpenter\.sh/`), "Karpenter"},
	{lazyregexp.New(`^workflows\.argoproj\.io/`), "Argo's workflow controller"},
	{lazyregexp.New(`cattle\.io/`), "Rancher"},
	{lazyregexp.New(`^kueue\.x-k8s\.io/`), "Kueue"},
	{lazyregexp.New(`^chains\.tekton\.dev`), "Tekton Chains"},
	{lazyregexp.New(`(?i)kubevirt`), "KubeVirt"},
	{lazyregexp.New(`^prow\.x-k8s\.io/`), "Prow's reporter (crier)"},
	{lazyregexp.New(`^flyte\.`), "Flyte's propeller"},
	{lazyregexp.New(`^kopf\.`), "an operator that is built with kopf"},
	{lazyregexp.New(`cluster\.x-k8s\.io|machine\.openshift\.io|metal3\.io`), "Cluster API's controllers"},
	{lazyregexp.New(`\.k8s\.aws|vpc\.amazonaws\.com`), "a controller of AWS"},
}

// FinalizerOwner returns the controller that removes a finalizer, "" if it is unknown.
func FinalizerOwner(finalizer string) string {
	for _, o := range finalizerOwners {
		if o.name().MatchString(finalizer) {
			return o.who
		}
	}
	return ""
}
