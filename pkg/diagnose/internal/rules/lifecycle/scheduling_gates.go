package lifecycle

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// knownGate is a well-known scheduling gate.
type knownGate struct {
	// name is the full name, or a prefix that ends in a slash.
	name     string
	message  string // a clause of its own
	fix      string
	resource string // the objects to inspect in the pod's namespace
}

var knownGates = []knownGate{
	{"kueue.x-k8s.io/admission", "Kueue has not admitted it yet", "Check its Workload. Usually it waits for ClusterQueue quota, or its LocalQueue is missing or stopped.", "workloads.kueue.x-k8s.io,localqueues.kueue.x-k8s.io"},
	{"kueue.x-k8s.io/", "Kueue has not assigned it nodes yet", "Check what its Workload is waiting for.", "workloads.kueue.x-k8s.io"},
	{"multiarch.openshift.io/", "the Multiarch Tuning Operator has not looked at its images yet", "Check whether the operator's pods run, and reach the registry of the images.", ""},
	{"grove.io/", "Grove has not created all pods of its group yet", "Check which pods of the PodGang are missing.", "podgangs"},
	{"kai.scheduler/", "the KAI scheduler has not put it into a group yet", "Check whether its pod-grouper runs, and whether the queue in the pod's label exists.", "podgroups"},
	{"networking.gke.io/", "GKE has not prepared its network yet", "Check the pod's events.", ""},
}

// explainSchedulingGate names the controller behind a scheduling gate, and where to see its reason.
func explainSchedulingGate(pod *facts.Pod, name string) (message string, remedy check.Remedy) {
	for _, g := range knownGates {
		matchesPrefix := strings.HasSuffix(g.name, "/") && strings.HasPrefix(name, g.name)
		if name != g.name && !matchesPrefix {
			continue
		}
		if queue := pod.Object.Labels["kueue.x-k8s.io/queue-name"]; queue != "" && strings.HasPrefix(name, "kueue.") {
			g.message += " (queue " + queue + ")"
		}
		remedy = check.Remedy{Summary: g.fix}
		if g.resource != "" {
			remedy.Steps = change.Inspect(pod.Object.Namespace, "describe", g.resource)
		}
		return g.message, remedy
	}
	domain, _, _ := strings.Cut(name, "/")
	return "scheduling gate " + name + " is not removed",
		check.Remedy{Action: report.ActionNext, Summary: fmt.Sprintf("Check whether the controller of %s runs, and what it waits for: the controller that sets a gate must remove it.", cmp.Or(domain, name))}
}
