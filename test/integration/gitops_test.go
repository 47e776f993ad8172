package main

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// upstreamCRD is a file in a Go module, which is downloaded but not compiled.
type upstreamCRD struct{ module, sum, path string }

var (
	applicationCRD = upstreamCRD{"github.com/argoproj/argo-cd/v3@v3.1.0", "h1:2+gPskQKCyPC9DzRSWQ1AvmS3WiIlRR7bKz/FO3DozI=", "manifests/crds/application-crd.yaml"}
	helmReleaseCRD = upstreamCRD{"github.com/fluxcd/helm-controller@v1.4.0", "h1:rkm8rmB6Na7eNc4pJOnvtXEaJ19iKluRtayHKjBxcUM=", "config/crd/bases/helm.toolkit.fluxcd.io_helmreleases.yaml"}
	prometheusCRD  = upstreamCRD{"github.com/prometheus-operator/prometheus-operator@v0.85.0", "h1:M5xLCLEoaW2IJfnuCwFzzpL+jSVQu3KGT84Pye+fW8s=",
		"example/prometheus-operator-crd/monitoring.coreos.com_prometheuses.yaml"}
)

// file downloads the module. env is added to the environment of the go command.
func (c upstreamCRD) file(t *testing.T) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", c.module)
	cmd.Dir = t.TempDir()
	out, err := cmd.Output()
	if err != nil {
		prerequisite.Missing(t, "%s cannot be downloaded: %s", c.module, out)
	}
	downloaded := mustJSON[struct{ Dir, Sum string }](t, out)
	if downloaded.Sum != c.sum {
		t.Fatalf("%s has the checksum %s", c.module, downloaded.Sum)
	}
	return filepath.Join(downloaded.Dir, c.path)
}

func (terminal terminal) installCRD(t *testing.T, file string) {
	t.Helper()
	// kubectl wait fails while the new object has no conditions.
	terminal.must(t, "kubectl create -f '"+file+"' && until kubectl wait --for=condition=Established -f '"+file+"'; do :; done")
}

// TestInlineValues edits a real Application and HelmRelease as the fix says. No controller runs: the test renders their values with Helm.
func TestInlineValues(t *testing.T) {
	h := startHungry(t)
	const inline = `{nodeSelector: {for: NAMESPACE}, api: {password: ` + plantedSecret + `, resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 256Mi}}}}`
	for namespace, c := range map[string]struct {
		crd                             upstreamCRD
		object, resource, marker, field string
	}{
		"argocd": {crd: applicationCRD, resource: "applications.argoproj.io", field: "spec.source.helm.valuesObject", marker: "annotate deploy --all argocd.argoproj.io/instance=store",
			object: `{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: store}, spec: {project: default, destination: {name: in-cluster},
 source: {repoURL: "https://charts.invalid", chart: store, targetRevision: 1.4.2, helm: {valuesObject: ` + inline + `}}}}`},
		"flux": {crd: helmReleaseCRD, resource: "helmreleases.helm.toolkit.fluxcd.io", field: "spec.values", marker: "label deploy --all helm.toolkit.fluxcd.io/name=store helm.toolkit.fluxcd.io/namespace=flux",
			object: `{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: store}, spec: {interval: 5m,
 chart: {spec: {chart: store, sourceRef: {kind: HelmRepository, name: charts}}}, values: ` + inline + `}}`},
	} {
		t.Run(namespace, func(t *testing.T) {
			terminal := h.withHelm(t, namespace)
			kubectl := "kubectl -n " + namespace + " "
			terminal.installCRD(t, c.crd.file(t))
			terminal.write(t, "object.yaml", "---\n"+strings.ReplaceAll(c.object, "NAMESPACE", namespace))
			terminal.must(t, kubectl+"apply -f object.yaml")
			sync := func() {
				terminal.must(t, kubectl+"get "+c.resource+" store -o jsonpath={."+c.field+"} | helm template store CHART -f - | "+kubectl+"apply -f - && "+kubectl+c.marker+" --overwrite")
			}
			merge := func(values string) {
				var patch any
				if err := yaml.Unmarshal([]byte(values), &patch); err != nil {
					t.Fatal(err)
				}
				for _, key := range slices.Backward(strings.Split(c.field, ".")) {
					patch = map[string]any{key: patch}
				}
				data, _ := json.Marshal(patch)
				terminal.must(t, kubectl+"patch "+c.resource+" store --type=merge -p '"+string(data)+"'")
				sync()
			}
			sync()
			explain := "kubectl noderes explain pod " + h.killedPod(t, namespace, "api") + " -n " + namespace + " --access=api"
			before := h.containers(t, namespace)
			fix := terminal.fixOf(t, explain+" --save-bundle bundle.tar.gz")
			t.Log(terminal.withoutSecret(t, explain))
			if fix.Values.Field != c.field || fix.Command+fix.lastCommand() != "" {
				t.Fatalf("%+v, want the field %s and no command", fix, c.field)
			}
			terminal.wantNoSecretIn(t, "bundle.tar.gz")

			terminal.must(t, kubectl+"create role pods --verb=get,list --resource=pods,deployments,replicasets && "+kubectl+"create rolebinding pods --role=pods --user=viewer")
			if denied := h.terminalOf(t, "viewer").fixOf(t, explain); denied.Values.YAML != "" || !strings.Contains(denied.Steps[0].Manual, c.resource) {
				t.Errorf("without the permission: %+v", denied)
			}

			merge(fix.Values.YAML)
			wantOnlyRaised(t, "store-api", before, h.containers(t, namespace))
			terminal.wantNoFailure(t, fix)
			merge(fix.Values.Undo)
			if !equality.Semantic.DeepEqual(h.containers(t, namespace), before) {
				t.Errorf("after the undo: %v", h.containers(t, namespace))
			}
		})
	}
}

// TestOperatorPatch runs the printed patch and its undo on a real Prometheus resource. The test creates the operator's StatefulSet.
func TestOperatorPatch(t *testing.T) {
	h := startHungry(t)
	terminal := h.withHelm(t, "monitoring")
	kubectl := "kubectl -n monitoring "
	terminal.installCRD(t, prometheusCRD.file(t))
	const block = `{requests: {cpu: 100m}, limits: {memory: 256Mi}}`
	terminal.write(t, "object.yaml", "---\n{apiVersion: monitoring.coreos.com/v1, kind: Prometheus, metadata: {name: main}, spec: {externalLabels: {token: "+plantedSecret+"}, resources: "+block+"}}")
	terminal.must(t, kubectl+"apply -f object.yaml")
	get := func(path string) string {
		return terminal.withoutSecret(t, kubectl+"get prometheus main -o jsonpath={"+path+"}")
	}
	owner := "ownerReferences: [{apiVersion: monitoring.coreos.com/v1, kind: Prometheus, name: main, controller: true, uid: " + get(".metadata.uid") + "}],"
	terminal.write(t, "set.yaml", "---\n"+strings.ReplaceAll(apps("StatefulSet", owner, "", block), "NAMESPACE", "monitoring"))
	terminal.must(t, kubectl+"create -f set.yaml")

	explain := "kubectl noderes explain pod " + h.killedPod(t, "monitoring", "web") + " -n monitoring --access=api"
	before := get(".spec.resources")
	fix := terminal.fixOf(t, explain+" --save-bundle bundle.tar.gz")
	t.Log(terminal.withoutSecret(t, explain))
	if !slices.Equal(fix.Values.Keys, []string{"spec.resources"}) || fix.Verify == "" {
		t.Fatalf("%+v", fix)
	}
	terminal.wantNoSecretIn(t, "bundle.tar.gz")
	terminal.must(t, fix.Command)
	memory := get(".spec.resources.limits.memory")
	cpu := get(".spec.resources.requests.cpu")
	if memory != "1Gi" || cpu != "100m" {
		t.Errorf("after the fix: %s", get(".spec.resources"))
	}
	// As the operator does, and then the fix's manual step.
	terminal.must(t, kubectl+`patch sts web --type=json -p '[{"op":"replace","path":"/spec/template/spec/containers/0/resources","value":`+get(".spec.resources")+`}]'`)
	terminal.must(t, kubectl+"delete pod --all --wait=false")
	terminal.wantNoFailure(t, fix)
	terminal.must(t, fix.Undo.Command)
	if get(".spec.resources") != before {
		t.Errorf("after the undo: %s, want %s", get(".spec.resources"), before)
	}
}

// TestKustomizePatch adds -o kustomize to the patches of a kustomization as it is, whether the base or the overlay sets the namespace.
func TestKustomizePatch(t *testing.T) {
	h := startHungry(t)
	for namespace, c := range map[string]struct{ metadata, overlay string }{
		"in-base":    {"namespace: in-base,", ""},
		"in-overlay": {"", "namespace: in-overlay\n"},
	} {
		t.Run(namespace, func(t *testing.T) {
			terminal := h.withHelm(t, namespace)
			terminal.write(t, "web.yaml", "---\n"+strings.ReplaceAll(apps("Deployment", c.metadata+" labels: {kustomize.toolkit.fluxcd.io/name: apps},", "", usual), "NAMESPACE", namespace))
			const apply = "kubectl kustomize . | kubectl apply -f -"
			terminal.write(t, "kustomization.yaml", c.overlay+"resources: [web.yaml]")
			terminal.must(t, apply)
			explain := "kubectl noderes explain pod " + h.killedPod(t, namespace, "web") + " -n " + namespace + " --access=api"
			before := h.containers(t, namespace)
			fix := terminal.fixOf(t, explain)
			if fix.Command != "" || !strings.Contains(fix.Steps[0].Manual, "Flux Kustomization apps") {
				t.Errorf("%+v", fix)
			}
			item, err := yaml.YAMLToJSON([]byte(terminal.withoutSecret(t, explain+" -o kustomize")))
			noError(t, err)
			terminal.write(t, "kustomization.yaml", c.overlay+"resources: [web.yaml]\npatches: ["+string(item)+"]")
			terminal.must(t, apply)
			wantOnlyRaised(t, "web", before, h.containers(t, namespace))
			terminal.wantNoFailure(t, fix)
			terminal.write(t, "kustomization.yaml", c.overlay+"resources: [web.yaml]")
			terminal.must(t, apply)
			if !equality.Semantic.DeepEqual(h.containers(t, namespace), before) {
				t.Errorf("without the patch: %v", h.containers(t, namespace))
			}
		})
	}
}
