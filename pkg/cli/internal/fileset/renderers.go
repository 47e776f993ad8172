package fileset

import (
	"path/filepath"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/manifest"
)

// renderAdvice returns a sentence that tells the user to run command and pipe its output to -f.
func renderAdvice(command string) string {
	return "render it with `" + command + "`, and pass the output to -f -"
}

// terraformCommand prints the manifests of a saved plan, for the resources of both providers.
const terraformCommand = `terraform show -json PLAN | jq -r '.resource_changes[].change.after | .manifest // .yaml_body // empty | "---", .'`

// renderCommandForFile returns the command that renders a template file into manifests, judging by its name, or "" if none is known.
func renderCommandForFile(name string) string {
	base := filepath.Base(name)
	switch extension := filepath.Ext(base); {
	case strings.HasPrefix(base, "helmfile"):
		return "helmfile template"
	case base == "Chart.yaml", strings.HasPrefix(base, "values"):
		return "helm template CHART -f VALUES"
	case extension == ".jsonnet", extension == ".libsonnet":
		return "jsonnet -y FILE"
	case extension == ".cue":
		return "cue export --out yaml FILE"
	case extension == ".j2":
		return "jinja2 FILE DATA"
	case extension == ".tftpl", extension == ".hcl", extension == ".tfvars":
		return terraformCommand
	}
	return ""
}

// objectRenderers are by group and kind.
var objectRenderers = map[[2]string]string{
	{"kustomize.config.k8s.io", "Kustomization"}:     "kubectl kustomize DIRECTORY",
	{"kustomize.toolkit.fluxcd.io", "Kustomization"}: "flux build kustomization NAME --path DIRECTORY",
	{"helm.toolkit.fluxcd.io", "HelmRelease"}:        "helm template CHART -f VALUES",
	{"helm.cattle.io", "HelmChart"}:                  "helm template CHART -f VALUES",
	{"argoproj.io", "Application"}:                   "argocd app manifests NAME --revision COMMIT",
	{"argoproj.io", "ApplicationSet"}:                "argocd app manifests NAME --revision COMMIT",
	{"kubernetes.crossplane.io", "Object"}:           "yq .spec.forProvider.manifest FILE",
	{"apiextensions.crossplane.io", "Composition"}:   "crossplane render XR COMPOSITION FUNCTIONS",
	{"template.openshift.io", "Template"}:            "oc process --local -f FILE",
}

// renderCommandForObject returns the command that renders an object that generates others, such as a HelmRelease, or else "".
func renderCommandForObject(o manifest.Object) string {
	group, _, _ := strings.Cut(o.APIVersion, "/")
	return objectRenderers[[2]string{group, o.Kind}]
}
