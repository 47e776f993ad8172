package report

import "strings"

// CheckName identifies one check of the pod that a fix produces.
type CheckName string

// Checks, in the order in which a new pod meets them.
const (
	CheckLimitRanges    CheckName = "limitRanges"
	CheckResourceQuotas CheckName = "resourceQuotas"
	// CheckScheduler covers resources, node affinity, taints, host ports, and anti-affinity with the pods of the same node.
	CheckScheduler CheckName = "scheduler"
	// CheckKubeletManagers is the replay of the CPU, Memory and Topology Manager.
	CheckKubeletManagers CheckName = "kubeletManagers"
)

var checkTexts = map[CheckName]string{
	CheckLimitRanges:     "LimitRanges",
	CheckResourceQuotas:  "ResourceQuotas",
	CheckScheduler:       "the scheduler's node filters",
	CheckKubeletManagers: "the kubelet's managers",
}

// PassedText names the checks in a sentence. It is empty if there are none.
func PassedText(passed []CheckName) string {
	if len(passed) == 0 {
		return ""
	}
	texts := make([]string, len(passed))
	for i, name := range passed {
		texts[i] = checkTexts[name]
	}
	list := texts[len(texts)-1]
	if len(texts) > 1 {
		list = strings.Join(texts[:len(texts)-1], ", ") + " and " + list
	}
	return "The new pod passes " + list + "."
}
