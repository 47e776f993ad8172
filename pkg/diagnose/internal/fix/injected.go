package fix

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// injector is a webhook that adds containers to new pods. They are not in the workload's template, so their resources are set elsewhere.
type injector struct {
	container string // name or name prefix of its containers
	mark      string // prefix of an annotation on the pods that it mutated
	// requests and limits are the annotations of the pod's template for them.
	requests, limits map[corev1.ResourceName]string
	// where names the place for those that read no annotations.
	where string
}

var injectors = []injector{
	{container: "istio-proxy", mark: "sidecar.istio.io/status",
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "sidecar.istio.io/proxyCPU", corev1.ResourceMemory: "sidecar.istio.io/proxyMemory"},
		limits:   map[corev1.ResourceName]string{corev1.ResourceCPU: "sidecar.istio.io/proxyCPULimit", corev1.ResourceMemory: "sidecar.istio.io/proxyMemoryLimit"}},
	{container: "linkerd-proxy", mark: "linkerd.io/proxy-version",
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "config.linkerd.io/proxy-cpu-request", corev1.ResourceMemory: "config.linkerd.io/proxy-memory-request"},
		limits:   map[corev1.ResourceName]string{corev1.ResourceCPU: "config.linkerd.io/proxy-cpu-limit", corev1.ResourceMemory: "config.linkerd.io/proxy-memory-limit"}},
	{container: "vault-agent", mark: "vault.hashicorp.com/agent-inject",
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "vault.hashicorp.com/agent-requests-cpu", corev1.ResourceMemory: "vault.hashicorp.com/agent-requests-mem"},
		limits:   map[corev1.ResourceName]string{corev1.ResourceCPU: "vault.hashicorp.com/agent-limits-cpu", corev1.ResourceMemory: "vault.hashicorp.com/agent-limits-mem"}},
	{container: "daprd", mark: "dapr.io/enabled",
		requests: map[corev1.ResourceName]string{corev1.ResourceCPU: "dapr.io/sidecar-cpu-request", corev1.ResourceMemory: "dapr.io/sidecar-memory-request"},
		limits:   map[corev1.ResourceName]string{corev1.ResourceCPU: "dapr.io/sidecar-cpu-limit", corev1.ResourceMemory: "dapr.io/sidecar-memory-limit"}},
	{container: "opentelemetry-auto-instrumentation", mark: "instrumentation.opentelemetry.io/inject-",
		where: "resourceRequirements of the language in the OpenTelemetry Operator's Instrumentation object"},
}

// injectorOf returns the webhook that added a container, if any.
func injectorOf(c *facts.Pod, container string) (injector, bool) {
	marked := func(mark string) bool {
		for key := range c.Object.Annotations {
			if strings.HasPrefix(key, mark) {
				return true
			}
		}
		return false
	}
	for _, i := range injectors {
		if strings.HasPrefix(container, i.container) && marked(i.mark) {
			return i, true
		}
	}
	return injector{}, false
}

// injectedBy plans a change of an injected container where its resources come from. The annotations name
// all of them: Istio drops the mesh's defaults as soon as there is one.
func (in intent) injectedBy(by injector, o *facts.Workload) plan {
	if by.where != "" {
		return plan{summary: in.setIn(by.where), delivery: fromPodSpec, applies: in.want}
	}
	if len(in.want.Env) > 0 || in.want.OfProbes() || in.want.Volume != "" { // annotations carry only requests and limits
		return plan{summary: in.setIn("the configuration of the webhook that injects container " + in.want.Container), delivery: fromPodSpec, applies: in.want}
	}
	now := facts.ResourcesIn(&in.pod.Object.Spec, in.want.Container)
	values := map[string]string{}
	annotate := func(keys map[corev1.ResourceName]string, amounts corev1.ResourceList) {
		for name, key := range keys {
			if q, ok := amounts[name]; ok {
				values[key] = q.String()
			}
		}
	}
	annotate(by.requests, facts.Merged(now.Requests, in.want.Own.Requests))
	annotate(by.limits, facts.Merged(now.Limits, in.want.Own.Limits))
	edit := change.StrategicPatch(o.Object, change.InTemplate(o.Object, change.Field(values, "metadata", "annotations")))
	where := in.pod.SourceOf(o)
	if where == "" && o.Kind == "Job" {
		where = "a new Job"
	}
	if where != "" {
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(values)) {
			pairs = append(pairs, fmt.Sprintf("%s: %q", key, values[key]))
		}
		return plan{summary: fmt.Sprintf("Set the pod annotations {%s} in %s. %s", strings.Join(pairs, ", "), where, in.summary), steps: edit.InSource(), delivery: byRollout, applies: in.want}
	}
	in.summary += " The container is injected: its resources are annotations of the pod's template."
	return in.editTemplate(o, edit)
}
