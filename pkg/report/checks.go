package report

import (
	"slices"
	"strings"
)

// CheckName identifies one check of the pod that a fix produces.
type CheckName string

// Checks, in the order in which a new pod meets them.
const (
	// CheckAPIServer is a dry run of the pod, which passes every admission policy and webhook.
	CheckAPIServer CheckName = "apiServer"
	// CheckAdmissionPolicies is a dry run that only a ResourceQuota denied, with figures that show that the pod fits once the old one is gone.
	CheckAdmissionPolicies CheckName = "admissionPolicies"
	CheckLimitRanges       CheckName = "limitRanges"
	CheckResourceQuotas    CheckName = "resourceQuotas"
	// CheckScheduler covers resources, node affinity, taints, host ports, and anti-affinity with the pods of the same node.
	CheckScheduler CheckName = "scheduler"
	// CheckKubeletManagers is the replay of the CPU, Memory and Topology Manager.
	CheckKubeletManagers CheckName = "kubeletManagers"
)

var checkTexts = map[CheckName]string{
	CheckAPIServer:         "API server dry run as your user",
	CheckAdmissionPolicies: "admission policies in a dry run as your user",
	CheckLimitRanges:       "LimitRanges",
	CheckResourceQuotas:    "quotas",
	CheckScheduler:         "node fit",
	CheckKubeletManagers:   "the kubelet's managers",
}

// ByServer reports whether the API server has checked the pod, whatever else could not be checked.
func (c Check) ByServer() bool {
	return slices.Contains(c.Passed, CheckAPIServer) || slices.Contains(c.Passed, CheckAdmissionPolicies)
}

// PassedText returns a sentence that lists the checks that passed, or "" if there are none.
func PassedText(passed []CheckName) string {
	if len(passed) == 0 {
		return ""
	}
	texts := make([]string, len(passed))
	for i, name := range passed {
		texts[i] = checkTexts[name]
	}
	list := strings.Join(texts, ", ") + "."
	return strings.ToUpper(list[:1]) + list[1:]
}
