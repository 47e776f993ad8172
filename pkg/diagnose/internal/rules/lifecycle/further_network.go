package lifecycle

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// networksAnnotation names the networks that Multus attaches to a pod in addition to the cluster network.
const networksAnnotation = "k8s.v1.cni.cncf.io/networks"

// additionalNetwork explains a pod that got the default network but not its additional ones. Multus emits an event for each interface that it
// adds, eth0 first.
func additionalNetwork(pod *facts.Pod, w Wait) (headline string, r check.Remedy, because []report.Evidence, ok bool) {
	networks := strings.TrimSpace(pod.Object.Annotations[networksAnnotation])
	added := pod.PodEvents("AddedInterface")
	i := slices.IndexFunc(added, func(e corev1.Event) bool { return strings.HasPrefix(e.Message, "Add eth0 ") })
	if networks == "" || i < 0 || !networkError().MatchString(w.message) {
		return "", r, nil, false
	}
	name := "that it requests"
	resourceType := "network-attachment-definitions"
	if isList := strings.ContainsAny(networks, ",[{ "); isList {
		r.Steps = change.Inspect(pod.Object.Namespace, "get", resourceType, "-o", "yaml")
	} else {
		name = networks
		namespace, networkName := parseNetworkReference(networks, pod.Object.Namespace)
		r.Steps = change.InspectNamed(namespace, "get", []string{resourceType, networkName}, "-o", "yaml")
	}
	r.Summary = "The cluster's own network is fine. Check whether the node has the device or interface that the NetworkAttachmentDefinition names, and whether its plugin is in /opt/cni/bin."
	return check.Headline(fmt.Sprintf("the further network %s cannot be given to it", name)), r,
		[]report.Evidence{pod.PodField("metadata.annotations["+networksAnnotation+"]", networks, "its networks besides the cluster's"), facts.EventEvidence(added[i], "the cluster's network was there")}, true
}

// parseNetworkReference parses a Multus network reference of the form [NAMESPACE/]NAME[@INTERFACE].
func parseNetworkReference(reference, defaultNamespace string) (namespace, name string) {
	namespace, name, hasNamespace := strings.Cut(reference, "/")
	if !hasNamespace {
		namespace = defaultNamespace
		name = reference
	}
	name, _, _ = strings.Cut(name, "@")
	return namespace, name
}
