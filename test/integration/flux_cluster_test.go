package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// fluxCRDs are those of the versions in binaries/flux/go.mod.
var fluxCRDs = []upstreamCRD{
	{"github.com/fluxcd/helm-controller@v1.7.3", "h1:lx3PgLabewFetS3j37GSX6pIb1GI4QZtG5Pg5Tg3XRo=", "config/crd/bases/helm.toolkit.fluxcd.io_helmreleases.yaml"},
	{"github.com/fluxcd/kustomize-controller@v1.10.3", "h1:fim8R1+MotzZUl55qOku8DXIWaslIS1W4Yjfm33E6TM=", "config/crd/bases/kustomize.toolkit.fluxcd.io_kustomizations.yaml"},
}

// sourceKinds are the kinds of source-controller with their plurals. The test plays that controller, which only publishes archives.
var sourceKinds = map[string]string{
	"GitRepository": "gitrepositories", "OCIRepository": "ocirepositories", "Bucket": "buckets", "HelmChart": "helmcharts", "ExternalArtifact": "externalartifacts",
}

// withFlux is a hungry control plane with the real helm-controller and kustomize-controller.
type withFlux struct {
	*hungry
	server   *httptest.Server
	archives sync.Map // by their path
}

func startFlux(t *testing.T) *withFlux {
	t.Helper()
	if _, err := plane.Find("binaries", plane.Flux); err != nil {
		prerequisite.Missing(t, "%v: run make integration-flux", err)
	}
	f := &withFlux{hungry: startHungry(t, plane.Flux)}
	admin := f.terminalOf(t, "admin", "system:masters")
	for _, crd := range fluxCRDs {
		admin.installCRD(t, crd.file(t))
	}
	for kind, plural := range sourceKinds {
		admin.write(t, "crd.yaml", fmt.Sprintf(`---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %s.source.toolkit.fluxcd.io},
 spec: {group: source.toolkit.fluxcd.io, scope: Namespaced, names: {kind: %s, plural: %[1]s}, versions: [{name: v1, served: true, storage: true,
 subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`, plural, kind))
		admin.installCRD(t, "crd.yaml")
	}
	f.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		stored, _ := f.archives.Load(r.URL.Path)
		archive, _ := stored.([]byte)
		_, _ = w.Write(archive)
	}))
	t.Cleanup(f.server.Close)
	noError(t, f.StartFlux())
	return f
}

// fluxScene is a namespace with a workload named web, which Flux deploys from a chart named shop or from a repository named git.
type fluxScene struct {
	*withFlux
	terminal
	t         *testing.T
	namespace string
	// git is the content of the repository.
	git map[string]string
}

func (f *withFlux) scene(t *testing.T, namespace string) *fluxScene {
	t.Helper()
	f.addNode(t, namespace, namespace, "16Gi")
	f.ensureNamespace(t.Context(), t, namespace)
	s := &fluxScene{withFlux: f, terminal: f.terminalOf(t, "admin", "system:masters"), t: t, namespace: namespace, git: map[string]string{}}
	s.env = append(slices.Clone(s.env), "NAMESPACE="+namespace)
	s.linkProgram("helm")
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := exec.Command("kubectl", "--kubeconfig", s.kubeconfig, "get", "helmreleases,kustomizations,pods", "-n", namespace).CombinedOutput()
			t.Logf("%s", out)
		}
	})
	return s
}

// linkProgram lets the scene's terminal run a program of this machine.
func (s *fluxScene) linkProgram(name string) {
	s.t.Helper()
	program, err := exec.LookPath(name)
	if err != nil {
		prerequisite.Missing(s.t, "there is no %s", name)
	}
	noError(s.t, os.Symlink(program, filepath.Join(s.dir, "programs", name)))
}

func (s *fluxScene) apply(manifest string) {
	s.t.Helper()
	s.write(s.t, "manifest.yaml", "---\n"+s.inNamespace(manifest))
	s.must(s.t, "kubectl apply -f manifest.yaml")
}

func (s *fluxScene) inNamespace(text string) string {
	return strings.ReplaceAll(text, "NAMESPACE", s.namespace)
}

// publish makes the files the artifact of a source.
func (s *fluxScene) publish(kind, name, revision string, files map[string]string) {
	s.t.Helper()
	var archive bytes.Buffer
	compressed := gzip.NewWriter(&archive)
	w := tar.NewWriter(compressed)
	for _, file := range slices.Sorted(maps.Keys(files)) {
		text := s.inNamespace(files[file])
		noError(s.t, w.WriteHeader(&tar.Header{Name: file, Mode: 0o644, Size: int64(len(text))}))
		_, err := w.Write([]byte(text))
		noError(s.t, err)
	}
	noError(s.t, w.Close())
	noError(s.t, compressed.Close())
	digest := sha256.Sum256(archive.Bytes())
	path := fmt.Sprintf("/%x.tar.gz", digest)
	s.archives.Store(path, archive.Bytes())
	if revision == "" {
		revision = fmt.Sprintf("main@sha1:%x", digest[:20])
	}
	s.apply(fmt.Sprintf("{apiVersion: source.toolkit.fluxcd.io/v1, kind: %s, metadata: {name: %s}, spec: {interval: 1m}}", kind, name))
	status := fmt.Sprintf(`{"status": {"observedGeneration": 1, "artifact": {"url": %q, "path": %q, "revision": %q, "digest": "sha256:%x", "lastUpdateTime": %[5]q},
		"conditions": [{"type": "Ready", "status": "True", "reason": "Succeeded", "message": "stored", "observedGeneration": 1, "lastTransitionTime": %[5]q}]}}`,
		s.server.URL+path, path, revision, digest, time.Now().UTC().Format(time.RFC3339))
	s.must(s.t, fmt.Sprintf("kubectl patch %s %s --subresource=status --type=merge -p '%s'", sourceKinds[kind], name, status))
}

// commit publishes the repository with another version of a file.
func (s *fluxScene) commit(file, text string) {
	s.t.Helper()
	s.git[file] = "---\n" + text
	s.publish("GitRepository", "git", "", s.git)
}

// fluxWorkload is web, whose kind, image tag and resources are YAML or templates.
func fluxWorkload(kind, tag, resources string) string {
	return fmt.Sprintf(`apiVersion: apps/v1
kind: %s
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {%s: "true"}}
    spec:
      nodeSelector: {for: NAMESPACE}
      containers:
      - name: app
        image: app.invalid/app:%s
        resources: %s
`, kind, backsOff, tag, resources)
}

func (s *fluxScene) publishChart(kind string) {
	s.t.Helper()
	s.publish("HelmChart", "shop", "1.0.0", map[string]string{
		"shop/Chart.yaml":         "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
		"shop/values.yaml":        "image: {tag: v1}\nresources: {}\n",
		"shop/templates/web.yaml": fluxWorkload(kind, "{{ .Values.image.tag }}", "{{ toJson .Values.resources }}"),
	})
}

func helmRelease(spec string) string {
	return "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: shop, namespace: NAMESPACE}, spec: {interval: 1m, timeout: 40s, " +
		"driftDetection: {mode: enabled}, chartRef: {kind: HelmChart, name: shop}, " + spec + "}}"
}

func (s *fluxScene) applyKustomization(spec string) {
	s.t.Helper()
	s.apply("{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps}, spec: {interval: 1m, prune: true, " +
		"sourceRef: {kind: GitRepository, name: git}, " + spec + "}}")
}

// await waits for a condition of the HelmRelease or Kustomization that is about its present spec.
func (s *fluxScene) await(object, condition string) {
	s.t.Helper()
	s.must(s.t, fmt.Sprintf("kubectl wait %s --for=create --timeout=2m && kubectl wait %[1]s --for=condition=%s --timeout=3m", object, condition))
}

// starve lets the pods crash-loop once they are Ready.
func (s *fluxScene) starve() {
	s.t.Helper()
	s.until(s.t, s.namespace, "the pod is Ready", func(pods []corev1.Pod) bool { return len(pods) == 1 && isReady(&pods[0]) })
	s.starved.Store(s.namespace, true)
	s.until(s.t, s.namespace, "the pod is killed", func(pods []corev1.Pod) bool { return len(pods) == 1 && !isReady(&pods[0]) })
}

// wantCured waits until the only pod is Ready with the limit of the fix and its old image, and has that limit from its template.
func (s *fluxScene) wantCured(subject string) {
	s.t.Helper()
	s.must(s.t, "kubectl wait "+subject+" --timeout=2m --for=jsonpath={.spec.template.spec.containers[0].resources.limits.memory}=1Gi")
	s.must(s.t, "kubectl rollout status --timeout=2m "+subject)
	s.until(s.t, s.namespace, "the pod is cured", func(pods []corev1.Pod) bool {
		return len(pods) == 1 && isReady(&pods[0]) && memoryLimit(&pods[0]).String() == "1Gi" && pods[0].Spec.Containers[0].Image == "app.invalid/app:v1"
	})
}

// merged returns a manifest with YAML merged in below a path, as JSON.
func merged(t *testing.T, manifest, fragment string, path ...string) string {
	t.Helper()
	document, err := yaml.YAMLToJSON([]byte(manifest))
	noError(t, err)
	patch, err := yaml.YAMLToJSON([]byte(fragment))
	noError(t, err)
	for _, key := range slices.Backward(path) {
		patch = fmt.Appendf(nil, `{%q: %s}`, key, patch)
	}
	document, err = jsonpatch.MergePatch(document, patch)
	noError(t, err)
	return string(document)
}
