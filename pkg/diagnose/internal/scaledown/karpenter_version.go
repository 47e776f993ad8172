package scaledown

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/price"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Release is which Karpenter's rules apply, and how that is known.
type Release struct {
	Text  string // as told; "" where nothing tells it
	Rules karpenter.Rules
	// Exact: the rules are those of this very minor version.
	Exact bool
	// Evidence is what told it; zero where nothing did.
	Evidence report.Evidence
}

// readVersion finds Karpenter's version: the image tag of its controller, the
// build_info of its metrics, what the question supposes, or else the default.
func readVersion(c *Cluster, supposed string) Release {
	for _, told := range append(controllerImages(c), buildInfo(c), report.Evidence{Source: "flag:--karpenter-version", Value: supposed}) {
		text := told.Value
		if told.Field == "image" {
			text = ImageTag(told.Value)
		}
		if text == "" {
			continue
		}
		rules, exact, err := karpenter.RulesFor(text)
		if err != nil {
			continue
		}
		told.Means = "Karpenter's version"
		return Release{Text: text, Rules: rules, Exact: exact, Evidence: told}
	}
	return Release{Rules: karpenter.DefaultRules(), Exact: true}
}

// controllers are those of pods first. They are looked for once.
func (c *Cluster) controllers() []Controller {
	if c.karpenterControllers == nil {
		c.karpenterControllers = c.findControllers()
	}
	return c.karpenterControllers
}

func (c *Cluster) findControllers() []Controller {
	out := []Controller{}
	for i := range c.Pods {
		p := &c.Pods[i]
		if k, ok := controllerContainer(p.Labels, p.Spec.Containers); ok && p.DeletionTimestamp == nil {
			out = append(out, Controller{Source: "api:pods/" + p.Namespace + "/" + p.Name, Container: k})
		}
	}
	deployments, err := c.Snap.Deployments()
	if err != nil {
		return out
	}
	for i := range deployments {
		d := &deployments[i]
		if k, ok := controllerContainer(d.Spec.Template.Labels, d.Spec.Template.Spec.Containers); ok {
			out = append(out, Controller{Source: "api:deployments/" + d.Namespace + "/" + d.Name, Container: k})
		}
	}
	return out
}

// controllerImages are the images of Karpenter's controllers.
func controllerImages(c *Cluster) []report.Evidence {
	var out []report.Evidence
	for _, k := range c.controllers() {
		if k.Container.Image != "" && !providerOnly(k.Container.Image) {
			out = append(out, report.Evidence{Source: k.Source, Field: "image", Value: k.Container.Image})
		}
	}
	return out
}

// providerOnly: the image is tagged with the version of a cloud provider's own
// release, which is another one than that of the Karpenter in it.
func providerOnly(image string) bool {
	name, _, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")
	return strings.HasPrefix(name, "karpenter-provider-")
}

// controllerContainer is the container that is Karpenter's controller, as its
// chart labels and names it.
func controllerContainer(labels map[string]string, containers []corev1.Container) (corev1.Container, bool) {
	if labels["app.kubernetes.io/name"] != "karpenter" && labels["k8s-app"] != "karpenter" && labels["app"] != "karpenter" {
		return corev1.Container{}, false
	}
	for _, k := range containers {
		if k.Name == "controller" || strings.Contains(k.Image, "karpenter") {
			return k, true
		}
	}
	return corev1.Container{}, false
}

// buildInfo is the version that Karpenter's metrics tell.
func buildInfo(c *Cluster) report.Evidence {
	released := func(k Controller) bool { return providerOnly(k.Container.Image) }
	if c.Metrics.Version == "" || slices.ContainsFunc(c.controllers(), released) {
		return report.Evidence{}
	}
	return report.Evidence{Source: MetricsSource, Field: price.BuildInfo, Value: c.Metrics.Version}
}
