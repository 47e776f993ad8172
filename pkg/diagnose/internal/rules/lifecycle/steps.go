package lifecycle

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// signatureSteps are the commands that this package's signatures can name, in addition to those on a node.
var signatureSteps = map[string]func(*facts.Pod) change.Steps{
	"CheckAPIServer":        inCluster("get", "--raw", "/readyz?verbose"),
	"DescribeAttachments":   inCluster("describe", "volumeattachments"),
	"DescribeClaims":        describeClaims,
	"ListAllPods":           listAllPods,
	"ListClaims":            listClaims,
	"ListControllerManager": inCluster("-n", "kube-system", "get", "pods", "-l", "component=kube-controller-manager"),
	"ListDeviceClasses":     inCluster("get", "deviceclasses"),
	"ListDevices":           inCluster("get", "resourceslices,resourceclaims", "-A"),
	"ListElasticQuotas":     inNamespace("get", "elasticquotas"),
	"ListFilteringEvents":   listFilteringEvents,
	"ListLabels":            listLabels,
	"ListNUMANodes":         inCluster("get", "noderesourcetopologies", "-o", "yaml"),
	"ListNodes":             listNodes,
	"ListPodGroups":         inNamespace("get", "podgroups"),
	"ListProviderIDs":       inCluster("get", "nodes", "-o", "custom-columns=NODE:.metadata.name,MACHINE:.spec.providerID"),
	"ListResourceClaims":    inNamespace("get", "resourceclaimtemplates,resourceclaims"),
	"ListSnapshots":         inNamespace("get", "volumesnapshots"),
	"ListStorageClasses":    inCluster("get", "storageclasses"),
	"ListSystemPods":        inCluster("-n", "kube-system", "get", "pods"),
	"ListTaints":            inCluster("get", "nodes", "-o", "custom-columns=NODE:.metadata.name,TAINTS:.spec.taints[*].key"),
	"ListWebhooks":          listWebhooks,
	"TopNodes":              func(*facts.Pod) change.Steps { return change.Plugin("top", "nodes") },
	"UntaintControlPlane":   untaintControlPlane,
}

var (
	describeClaims = inNamespace("describe", "persistentvolumeclaims")
	listAllPods    = inCluster("get", "pods", "-A", "-o", "wide")
	listClaims     = inNamespace("get", "persistentvolumeclaims", "-o", "wide")
	listNodes      = inCluster("get", "nodes")
	listWebhooks   = inCluster("get", "mutatingwebhookconfigurations,validatingwebhookconfigurations")
)

func inCluster(args ...string) func(*facts.Pod) change.Steps {
	return func(*facts.Pod) change.Steps { return change.Inspect("", args...) }
}

func inNamespace(args ...string) func(*facts.Pod) change.Steps {
	return func(pod *facts.Pod) change.Steps { return change.Inspect(pod.Object.Namespace, args...) }
}

func listFilteringEvents(pod *facts.Pod) change.Steps {
	return change.Inspect(pod.Object.Namespace, "get", "events", "--field-selector", "reason=FilteringFailed,involvedObject.name="+pod.Object.Name)
}

// listLabels shows the node labels that the pod selects or spreads over.
func listLabels(pod *facts.Pod) change.Steps {
	keys := selectorKeys(pod.Object)
	for _, s := range pod.Object.Spec.TopologySpreadConstraints {
		keys = append(keys, s.TopologyKey)
	}
	if len(keys) == 0 {
		return change.Inspect("", "get", "nodes", "--show-labels")
	}
	return change.Inspect("", "get", "nodes", "-L", strings.Join(keys, ","))
}

// untaintControlPlane opens the first tainted control plane node to workloads.
func untaintControlPlane(pod *facts.Pod) change.Steps {
	nodes, _ := pod.Snap.Nodes()
	for i := range nodes {
		for _, t := range nodes[i].Spec.Taints {
			if slices.Contains(platform.ControlPlaneRoles, t.Key) {
				return change.RemoveTaint(&nodes[i], t.Key, t.Effect)
			}
		}
	}
	return listNodes(pod)
}

// deletePodFix is a fix that works by making a controller recreate a pod.
func deletePodFix(p *corev1.Pod, summary string) check.Remedy {
	cautions := report.Warn(report.CautionAvailability, "The pod is unavailable until its controller has recreated it.")
	if metav1.GetControllerOfNoCopy(p) == nil {
		cautions = report.Warn(report.CautionDataLoss, "No controller recreates this pod: save its manifest first.")
	}
	return check.Remedy{Summary: summary, Steps: change.Delete(change.Pod(p.Namespace, p.Name)), Cautions: cautions}
}
