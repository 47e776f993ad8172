package facts

import "regexp"

// finalizerOwners are the controllers that remove well-known finalizers from pods and nodes.
var finalizerOwners = []struct {
	name *regexp.Regexp
	who  string
}{
	{regexp.MustCompile(`^batch\.kubernetes\.io/job-tracking$`), "the Job controller of kube-controller-manager"},
	{regexp.MustCompile(`^(?:foregroundDeletion|orphan)$`), "the garbage collector, once its dependents are deleted"},
	{regexp.MustCompile(`^karpenter\.sh/`), "Karpenter"},
	{regexp.MustCompile(`^workflows\.argoproj\.io/`), "Argo's workflow controller"},
	{regexp.MustCompile(`cattle\.io/`), "Rancher"},
	{regexp.MustCompile(`^kueue\.x-k8s\.io/`), "Kueue"},
	{regexp.MustCompile(`^chains\.tekton\.dev`), "Tekton Chains"},
	{regexp.MustCompile(`(?i)kubevirt`), "KubeVirt"},
	{regexp.MustCompile(`^prow\.x-k8s\.io/`), "Prow's reporter (crier)"},
	{regexp.MustCompile(`^flyte\.`), "Flyte's propeller"},
	{regexp.MustCompile(`^kopf\.`), "an operator that is built with kopf"},
	{regexp.MustCompile(`cluster\.x-k8s\.io|machine\.openshift\.io|metal3\.io`), "Cluster API's controllers"},
	{regexp.MustCompile(`\.k8s\.aws|vpc\.amazonaws\.com`), "a controller of AWS"},
}

// FinalizerOwner returns the controller that removes a finalizer, "" if it is unknown.
func FinalizerOwner(finalizer string) string {
	for _, o := range finalizerOwners {
		if o.name.MatchString(finalizer) {
			return o.who
		}
	}
	return ""
}
