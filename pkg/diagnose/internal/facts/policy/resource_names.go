package policy

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons for which no pod is stored, so that only a manifest can have them.
const (
	UnknownResource   report.Reason = "UnknownResource"
	InvalidAmount     report.Reason = "InvalidAmount"
	RequestNeedsLimit report.Reason = "RequestNeedsLimit"
)

var standardResources = []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}

// InvalidResources returns a violation for each resource of a container whose name or amount the API server rejects
// (ValidateContainerResourceRequirements). [Violations] has the requests above their limits.
func InvalidResources(pod *corev1.Pod) (all []Violation) {
	for _, container := range allContainers(pod) {
		amounts := container.Resources.Limits.DeepCopy()
		addMissing(&amounts, container.Resources.Requests)
		for _, name := range sortedNames(amounts) {
			if reason, what := invalidResource(name, container.Resources, amounts); reason != "" {
				all = append(all, Violation{Reason: reason, Resource: name, RejectedBy: "the API server", Detail: "rejects " + what + " in container " + container.Name})
			}
		}
	}
	return all
}

// invalidResource says what is wrong with one resource, if anything. amounts has the container's limits, or else its requests.
func invalidResource(name corev1.ResourceName, resources corev1.ResourceRequirements, amounts corev1.ResourceList) (reason report.Reason, what string) {
	amount := amounts[name]
	request, hasRequest := resources.Requests[name]
	_, hasLimit := resources.Limits[name]
	pageSize, isHugePage := strings.CutPrefix(string(name), corev1.ResourceHugePagesPrefix)
	hasDomain := strings.Contains(string(name), "/")
	isExtended := hasDomain && !strings.Contains(string(name), corev1.ResourceDefaultNamespacePrefix)
	_, hasCPU := amounts[corev1.ResourceCPU]
	_, hasMemory := amounts[corev1.ResourceMemory]
	switch {
	case !hasDomain && !isHugePage && !slices.Contains(standardResources, name):
		return UnknownResource, fmt.Sprintf("the unknown resource %.63q", name)
	case amount.Sign() < 0 || request.Sign() < 0:
		return InvalidAmount, "a negative amount of " + string(name)
	case isExtended && amount.MilliValue()%1000 != 0:
		return InvalidAmount, "a fraction of " + string(name)
	case isHugePage && !isWholePages(amount, pageSize):
		return InvalidAmount, fmt.Sprintf("%s of %s, which is no whole number of pages,", &amount, name)
	case isHugePage && !hasCPU && !hasMemory:
		return InvalidAmount, string(name) + " without cpu or memory"
	case (isExtended || isHugePage) && hasRequest && (!hasLimit || request.Cmp(amount) < 0):
		return RequestNeedsLimit, fmt.Sprintf("a request of %s %s without an equal limit", &request, name)
	}
	return "", ""
}

func isWholePages(amount resource.Quantity, pageSize string) bool {
	size, err := resource.ParseQuantity(pageSize)
	return err == nil && size.Value() > 0 && amount.Value()%size.Value() == 0
}
