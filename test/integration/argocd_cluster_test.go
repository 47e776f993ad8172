package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// argoCRDs are those of the version that .ci/tools.sh installs. The Makefile downloads the module, because the test has no network.
var argoCRDs = upstreamCRD{"github.com/argoproj/argo-cd/v3@v3.4.3", "h1:JiVWV6WfA0SlLhN+9ppMMutKDBEnf283YLmZEQq1ivc=", "manifests/crds"}

const argoSettings = `
{apiVersion: v1, kind: ConfigMap, metadata: {name: argocd-cm, labels: {app.kubernetes.io/part-of: argocd}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: argocd-secret, labels: {app.kubernetes.io/part-of: argocd}}, stringData: {server.secretkey: test}}
---
{apiVersion: argoproj.io/v1alpha1, kind: AppProject, metadata: {name: default}, spec: {sourceRepos: ['*'], destinations: [{server: '*', namespace: '*'}]}}
`

// argoPatience allows for a slow machine on which all set-ups sync at once.
const argoPatience = 8 * time.Minute

// withArgoCD is a hungry control plane with a real Argo CD, and a Helm repository that has the chart web.
type withArgoCD struct {
	*hungry
	// hub runs Argo CD. It is the same control plane, unless this one is a spoke.
	hub              *withArgoCD
	charts, logsHost string
}

func startArgoCD(t *testing.T) *withArgoCD {
	t.Helper()
	if err := plane.CheckIsolated(); err != nil {
		prerequisite.Missing(t, "%v: run make integration-argocd", err)
	}
	a := startDestination(t, logsHostOfHub)
	a.hub = a
	admin := a.terminalWithTools(t, "admin", "system:masters")
	for _, kind := range []string{"application", "applicationset", "appproject"} {
		admin.installCRD(t, filepath.Join(argoCRDs.file(t), kind+"-crd.yaml"))
	}
	admin.write(t, "settings.yaml", "---"+argoSettings)
	admin.must(t, "kubectl create namespace argocd && kubectl -n argocd create -f settings.yaml")
	server := httptest.NewServer(http.FileServer(http.Dir(filepath.Join(admin.dir, "charts"))))
	t.Cleanup(server.Close)
	a.charts = server.URL
	writeTree(t, admin.dir, webChart("web"))
	admin.must(t, "helm package web -d charts && helm repo index charts --url "+a.charts)
	noError(t, a.StartArgoCD())
	return a
}

// startDestination starts a cluster for workloads.
func startDestination(t *testing.T, logsHost string) *withArgoCD {
	t.Helper()
	a := &withArgoCD{hungry: startHungry(t), logsHost: logsHost}
	a.supportVerify(t, logsHost)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(a.Logs())
		}
	})
	return a
}

// startSpoke starts a cluster without Argo CD. The hub knows it twice, by two addresses, as the clusters of both environments.
func (a *withArgoCD) startSpoke(t *testing.T, name string) *withArgoCD {
	t.Helper()
	spoke := startDestination(t, logsHostOfSpoke)
	spoke.hub = a
	kubeconfig, err := spoke.Kubeconfig("argocd", "system:masters")
	noError(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	noError(t, err)
	noError(t, rest.LoadTLSFiles(config))
	access, err := json.Marshal(map[string]any{"tlsClientConfig": map[string]any{"serverName": "127.0.0.1", "caData": config.CAData, "certData": config.CertData, "keyData": config.KeyData}})
	noError(t, err)
	for cluster, server := range map[string]string{name: config.Host, name + "-dev": strings.Replace(config.Host, "127.0.0.1", "localhost", 1)} {
		secret := &corev1.Secret{
			Name: cluster, Labels: map[string]string{"argocd.argoproj.io/secret-type": "cluster", "scene": name},
			StringData: map[string]string{"name": cluster, "server": server, "config": string(access)},
		}
		_, err := a.admin.CoreV1().Secrets("argocd").Create(t.Context(), secret, metav1.CreateOptions{})
		noError(t, err)
	}
	return spoke
}

// terminalWithTools returns a terminal that also has the programs with which a user changes a repository.
func (a *withArgoCD) terminalWithTools(t *testing.T, user string, groups ...string) terminal {
	t.Helper()
	for _, name := range []string{"argocd", "redis-server", "kustomize", "helm", "git"} {
		if _, err := exec.LookPath(name); err != nil {
			prerequisite.Missing(t, "there is no %s", name)
		}
	}
	shell := a.terminalOf(t, user, groups...)
	shell.env = append(slices.Clone(shell.env), "PATH="+filepath.Join(shell.dir, "programs")+":"+os.Getenv("PATH"),
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com")
	return shell
}

// writeTree writes files below dir. One in flow style is written as people write YAML.
func writeTree(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		data := []byte(text)
		if strings.HasPrefix(text, "{") {
			var document any
			noError(t, yaml.Unmarshal(data, &document))
			var err error
			data, err = yaml.Marshal(document)
			noError(t, err)
		}
		noError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		noError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
}

// argoScene is one set-up in a cluster. It has its own repository, whose folder apps a root Application syncs.
type argoScene struct {
	*withArgoCD
	argoSetup
	t *testing.T
	// operator may change the cluster and has the checkout. reader has only the documented roles.
	operator, reader terminal
	// onHub is kubectl for the namespace of Argo CD.
	onHub string
	// namespace has the failing workload, and otherNamespace another environment.
	namespace, otherNamespace, checkout string
}

func (a *withArgoCD) deploy(t *testing.T, namespace string, setup argoSetup) *argoScene {
	t.Helper()
	if setup.hasHub {
		a = a.startSpoke(t, namespace)
	}
	s := &argoScene{withArgoCD: a, argoSetup: setup, t: t, namespace: namespace, otherNamespace: namespace + "-dev",
		operator: a.terminalWithTools(t, "admin", "system:masters"), reader: a.terminalWithTools(t, cmp.Or(setup.user, "sre"))}
	kubeconfig, err := a.hub.Kubeconfig("admin-"+namespace, "system:masters")
	noError(t, err)
	s.onHub = "kubectl --kubeconfig '" + kubeconfig + "' -n argocd "
	s.checkout = filepath.Join(s.operator.dir, "gitops")
	// The pods of other set-ups run there too, and verify would see them replaced if the node were deleted.
	a.addNodeWithLogs(t, namespace, namespace, a.logsHost)
	a.ensureNamespace(t.Context(), t, s.namespace)
	a.ensureNamespace(t.Context(), t, s.otherNamespace)
	s.shell("git init -q --bare -b main " + s.namespace + ".git && git init -q -b main gitops && git -C gitops remote add origin " + s.expand("REPO"))
	s.write(setup.files)
	s.shell("cd gitops && git add . && git commit -qm 'Deploy' && git tag v1.0.0 && git branch production && git push -qu origin main production v1.0.0")
	s.operator.write(t, "root.yaml", "---\n"+s.expand(argoApplication("NAMESPACE-root", "argocd", inGit("apps", ""), automatedSync)))
	s.shell(s.onHub + "create -f root.yaml")
	return s
}

func (s *argoScene) expand(text string) string {
	return strings.NewReplacer("NAMESPACE", s.namespace, "REPO", "file://"+filepath.Join(s.operator.dir, s.namespace+".git"), "CHARTS", s.charts).Replace(text)
}

// write writes files to the checkout.
func (s *argoScene) write(files map[string]string) {
	s.t.Helper()
	for name, text := range files {
		writeTree(s.t, s.checkout, map[string]string{s.expand(name): s.expand(text)})
	}
}

func (s *argoScene) read(name string) string {
	s.t.Helper()
	data, err := os.ReadFile(filepath.Join(s.checkout, name))
	noError(s.t, err)
	return string(data)
}

// try runs a command that may take long, and returns its standard output.
func (s *argoScene) try(user terminal, command string) (string, error) {
	return user.runFor(s.t.Context(), 2*argoPatience, command)
}

// shell runs a command as the operator.
func (s *argoScene) shell(command string) string {
	s.t.Helper()
	out, err := s.try(s.operator, command)
	noError(s.t, err)
	return out
}

// push commits the checkout, and has Argo CD fetch it as a webhook would.
func (s *argoScene) push() {
	s.t.Helper()
	s.shell("cd gitops && git add . && git commit -q --allow-empty -m 'Change' && git push -q origin HEAD")
	s.shell(s.onHub + "annotate applications --overwrite -l scene=" + s.namespace + " argocd.argoproj.io/refresh=normal")
}

func (s *argoScene) patchApplication(patch string) {
	s.t.Helper()
	s.shell("kubectl -n argocd patch application " + s.namespace + " --type=merge -p '" + patch + "'")
}

// syncByHand starts a sync of the Application, once that has fetched the last commit.
func (s *argoScene) syncByHand() {
	s.t.Helper()
	s.shell(fmt.Sprintf("kubectl -n argocd wait application/%s --for=create --timeout=%s", s.namespace, argoPatience))
	s.shell(fmt.Sprintf("kubectl -n argocd wait application/%s --for=jsonpath={.status.sync.revision}=$(git -C gitops rev-parse HEAD) --timeout=%s", s.namespace, argoPatience))
	s.patchApplication(`{"operation":{"sync":{}}}`)
}

func (s *argoScene) awaitPods(namespace, what string, done func([]corev1.Pod) bool) {
	s.t.Helper()
	err := wait.PollUntilContextTimeout(s.t.Context(), 3*time.Second, argoPatience, true, func(ctx context.Context) (bool, error) {
		list, err := s.admin.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{})
		return err == nil && done(list.Items), nil
	})
	if err != nil {
		s.t.Fatalf("waiting until %s: %v\n%s", what, err, s.shell(s.onHub+"get applications -o yaml -l scene="+s.namespace))
	}
}

// otherWorkloads returns the generations of the workloads in the other environment.
func (s *argoScene) otherWorkloads() string {
	s.t.Helper()
	return s.shell("kubectl -n " + s.otherNamespace + " get deployments,statefulsets -o custom-columns=NAME:.metadata.name,GENERATION:.metadata.generation")
}
