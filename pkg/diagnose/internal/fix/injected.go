package fix

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// injector is a webhook that adds containers to new pods. They are not in the workload's template, so their resources are set elsewhere.
type injector struct {
	container        string // name or name prefix of its containers
	annotationPrefix string // prefix of an annotation on the pods that it mutated
	// initContainers are further containers that can get the same resources. Older versions size them elsewhere.
	initContainers []string
	// requests and limits are the annotations of the pod's template for them.
	requests, limits map[corev1.ResourceName]string
	// configLocation names the place to edit for an injector that reads no annotations.
	configLocation string
	// dropsDefaults is set if, once any annotation is set, the container loses the default values that have no annotation.
	dropsDefaults bool
}

var injectors = []injector{
	{container: "istio-proxy", initContainers: []string{"istio-init", "istio-validation"}, annotationPrefix: "sidecar.istio.io/status", dropsDefaults: true,
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "sidecar.istio.io/proxyCPU", corev1.ResourceMemory: "sidecar.istio.io/proxyMemory"},
		limits:   map[corev1.ResourceName]string{corev1.ResourceCPU: "sidecar.istio.io/proxyCPULimit", corev1.ResourceMemory: "sidecar.istio.io/proxyMemoryLimit"}},
	{container: "linkerd-proxy", initContainers: []string{"linkerd-init", "linkerd-network-validator"}, annotationPrefix: "linkerd.io/proxy-version",
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "config.linkerd.io/proxy-cpu-request", corev1.ResourceMemory: "config.linkerd.io/proxy-memory-request",
			corev1.ResourceEphemeralStorage: "config.linkerd.io/proxy-ephemeral-storage-request"},
		limits: map[corev1.ResourceName]string{corev1.ResourceCPU: "config.linkerd.io/proxy-cpu-limit", corev1.ResourceMemory: "config.linkerd.io/proxy-memory-limit",
			corev1.ResourceEphemeralStorage: "config.linkerd.io/proxy-ephemeral-storage-limit"}},
	{container: "vault-agent", annotationPrefix: "vault.hashicorp.com/agent-inject",
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "vault.hashicorp.com/agent-requests-cpu", corev1.ResourceMemory: "vault.hashicorp.com/agent-requests-mem",
			corev1.ResourceEphemeralStorage: "vault.hashicorp.com/agent-requests-ephemeral"},
		limits: map[corev1.ResourceName]string{corev1.ResourceCPU: "vault.hashicorp.com/agent-limits-cpu", corev1.ResourceMemory: "vault.hashicorp.com/agent-limits-mem",
			corev1.ResourceEphemeralStorage: "vault.hashicorp.com/agent-limits-ephemeral"}},
	{container: "daprd", annotationPrefix: "dapr.io/enabled",
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "dapr.io/sidecar-cpu-request", corev1.ResourceMemory: "dapr.io/sidecar-memory-request"},
		limits:   map[corev1.ResourceName]string{corev1.ResourceCPU: "dapr.io/sidecar-cpu-limit", corev1.ResourceMemory: "dapr.io/sidecar-memory-limit"}},
	{container: "opentelemetry-auto-instrumentation", annotationPrefix: "instrumentation.opentelemetry.io/inject-",
		configLocation: "resourceRequirements of the language in the OpenTelemetry Operator's Instrumentation object"},
}

// injectorOf returns the webhook that added a container, if any.
func injectorOf(pod *corev1.Pod, container string) (injector, bool) {
	hasAnnotation := func(prefix string) bool {
		for key := range pod.Annotations {
			if strings.HasPrefix(key, prefix) {
				return true
			}
		}
		return false
	}
	for _, i := range injectors {
		followsProxy := slices.Contains(i.initContainers, container) &&
			equality.Semantic.DeepEqual(facts.ResourcesIn(&pod.Spec, container), facts.ResourcesIn(&pod.Spec, i.container))
		if (strings.HasPrefix(container, i.container) || followsProxy) && hasAnnotation(i.annotationPrefix) {
			return i, true
		}
	}
	return injector{}, false
}

// IsSizedByAnnotations reports whether a known webhook adds a container, with the resources that the pod's annotations give.
func IsSizedByAnnotations(pod *facts.Pod, container string) bool {
	webhook, injected := injectorOf(pod.Object, container)
	return injected && webhook.configLocation == "" && facts.WorkloadOf(pod) != nil
}

// resourcesFromAnnotations returns an injected container's resources: before, overridden by the values in the injector's annotations.
func (webhook injector) resourcesFromAnnotations(before corev1.ResourceRequirements, annotations map[string]string) corev1.ResourceRequirements {
	read := func(keys map[corev1.ResourceName]string, amounts corev1.ResourceList) corev1.ResourceList {
		amounts = facts.MergeResourceLists(amounts, nil) // a copy that is safe to change
		for name, key := range keys {
			if q, err := resource.ParseQuantity(annotations[key]); err == nil {
				amounts[name] = q
			}
		}
		return amounts
	}
	return corev1.ResourceRequirements{Requests: read(webhook.requests, before.Requests), Limits: read(webhook.limits, before.Limits)}
}

// addInjectedContainers adds to a spec the containers that known webhooks added to an earlier pod.
func addInjectedContainers(spec *corev1.PodSpec, annotations map[string]string, earlier *corev1.Pod) {
	for _, container := range slices.Concat(earlier.Spec.InitContainers, earlier.Spec.Containers) {
		if webhook, injected := injectorOf(earlier, container.Name); injected && !slices.Contains(webhook.initContainers, container.Name) && facts.ContainerIn(spec, container.Name) == nil {
			spec.Containers = append(spec.Containers, corev1.Container{Name: container.Name, Resources: webhook.resourcesFromAnnotations(container.Resources, annotations)})
		}
	}
}

// annotationsFor converts requests and limits to the injector's annotations. It omits values for which the injector has no annotation.
func (webhook injector) annotationsFor(amounts corev1.ResourceRequirements) map[string]string {
	values := map[string]string{}
	annotate := func(keys map[corev1.ResourceName]string, amounts corev1.ResourceList) {
		for name, key := range keys {
			if q, ok := amounts[name]; ok {
				values[key] = q.String()
			}
		}
	}
	annotate(webhook.requests, amounts.Requests)
	annotate(webhook.limits, amounts.Limits)
	return values
}

// planInjectedContainer plans a change of an injected container's resources: in annotations, or else in the injector's configuration.
func (in intent) planInjectedContainer(webhook injector, owner *facts.Workload) plan {
	if webhook.configLocation != "" {
		return plan{summary: in.summaryWithPlaceAndValues(webhook.configLocation), delivery: deliverFromPodSpec, overrides: in.want}
	}
	want := in.want.Own
	values := webhook.annotationsFor(in.want.Own)
	onlyResources := len(in.want.Env) == 0 && !in.want.OfProbes() && in.want.Volume == "" && in.want.NoLimit == ""
	allHaveAnnotations := len(values) >= len(want.Requests)+len(want.Limits)
	if !onlyResources || !allHaveAnnotations {
		return plan{summary: in.summaryWithPlaceAndValues("the configuration of the webhook that injects container " + in.want.Container), delivery: deliverFromPodSpec, overrides: in.want}
	}
	old := *facts.ResourcesIn(&in.pod.Object.Spec, in.want.Container)
	inTemplate := old
	if owner.Template != nil {
		inTemplate = webhook.resourcesFromAnnotations(old, owner.Template.Annotations)
	}
	if annotationsAlreadyRaise(inTemplate, old, want) {
		p := planNotRolledOut(in.pod, owner, fmt.Sprintf("%s already has annotations that give container %s %s.", owner.Title(), in.want.Container, change.Resources{Own: inTemplate}))
		p.alreadyInTemplate = true
		return p
	}
	if webhook.dropsDefaults { // Annotate the unchanged values too, or the container would lose them.
		values = webhook.annotationsFor(corev1.ResourceRequirements{Requests: facts.MergeResourceLists(inTemplate.Requests, want.Requests), Limits: facts.MergeResourceLists(inTemplate.Limits, want.Limits)})
	}
	for _, other := range in.want.Others {
		if otherWebhook, injected := injectorOf(in.pod.Object, other.Container); injected && otherWebhook.container != webhook.container {
			maps.Copy(values, otherWebhook.annotationsFor(other.Own))
		}
	}
	edit := change.StrategicPatch(owner.Object, change.InTemplate(owner.Object, change.Field(values, "metadata", "annotations")))
	in.summary += " Annotations size the injected container."
	var plain []change.Resources
	for _, other := range in.want.Others {
		if _, injected := injectorOf(in.pod.Object, other.Container); !injected {
			plain = append(plain, other)
		}
	}
	if len(plain) > 0 {
		edit = edit.Then(change.SetResources(owner.Object, joinContainers(plain)))
	}
	if owner.Kind == "Job" {
		where := cmp.Or(in.pod.SourceOf(owner), "a new Job")
		return plan{summary: in.summary, steps: edit.InSource().In(where), delivery: deliverByRollout, overrides: in.want}
	}
	return in.planRollout(owner, edit)
}

// annotationsAlreadyRaise reports whether the resources from the template's annotations exceed the running ones, and are at least what the
// fix wants. The wanted requests are compared only if the fix sets no limit.
func annotationsAlreadyRaise(inTemplate, running, want corev1.ResourceRequirements) bool {
	raised := len(facts.ResourcesAbove(inTemplate.Limits, running.Limits))+len(facts.ResourcesAbove(inTemplate.Requests, running.Requests)) > 0
	coversLimits := facts.CoversResources(inTemplate.Limits, want.Limits)
	return raised && coversLimits && (len(want.Limits) > 0 || facts.CoversResources(inTemplate.Requests, want.Requests))
}
