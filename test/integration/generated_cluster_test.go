package main

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// Labels of a namespace that select its admission policies and what the webhook does. The first three have a memory size.
const (
	capsPods      = "caps-pods"
	capsWorkloads = "caps-workloads"
	clampsLimit   = "clamps-limit"
	demandsEqual  = "demands-equal"
	raisesRequest = "raises-request"
	addsSidecar   = "adds-sidecar"
)

// guarded is an API server with admission policies and a mutating webhook, and without controllers.
type guarded struct {
	cluster
	transport http.RoundTripper
	shell     terminal
}

func startGuarded(t *testing.T) *guarded {
	t.Helper()
	programs, err := plane.Find("binaries")
	noError(t, err)
	starting, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	p, err := plane.StartStill(starting, programs)
	noError(t, err)
	t.Cleanup(p.Stop)
	g := &guarded{Plane: p, plugin: live.plugin}
	g.admin, err = g.client("admin", "system:masters")
	noError(t, err)
	g.shell = g.terminalOf(t, "admin", "system:masters")
	config, err := clientcmd.BuildConfigFromFlags("", g.shell.kubeconfig)
	noError(t, err)
	g.transport, err = rest.TransportFor(config)
	noError(t, err)

	g.addWebhook(t)
	below := func(containers, label string) string {
		return fmt.Sprintf(`%s.all(c, !has(c.resources.limits) || !('memory' in c.resources.limits) || !quantity(c.resources.limits.memory).isGreaterThan(quantity(namespaceObject.metadata.labels['%s'])))`, containers, label)
	}
	addPolicy(t, &g.cluster, demandsEqual, "", "pods", `object.spec.containers[0].resources.limits.memory == object.spec.containers[0].resources.requests.memory`)
	addPolicy(t, &g.cluster, capsWorkloads, "apps", "deployments,statefulsets,daemonsets", below("object.spec.template.spec.containers", capsWorkloads))
	addPolicy(t, &g.cluster, capsPods, "", "pods", below("object.spec.containers", capsPods))
	g.addNamespace(t, "probe", map[string]string{capsPods: "1Mi"})
	awaitDenial(t, &g.cluster, "probe", "2Mi")
	return g
}

func (g *guarded) addNamespace(t *testing.T, name string, labels map[string]string) {
	t.Helper()
	_, err := g.admin.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{Name: name, Labels: labels}, metav1.CreateOptions{})
	noError(t, err)
	_, err = g.admin.CoreV1().ServiceAccounts(name).Create(t.Context(), &corev1.ServiceAccount{Name: "default"}, metav1.CreateOptions{})
	noError(t, err)
}

// addNode is for one workload: simultaneous kills on a node would look like a shortage of its memory.
func (g *guarded) addNode(t *testing.T, name string) {
	t.Helper()
	size := corev1.ResourceList{"cpu": resource.MustParse("16"), "memory": resource.MustParse("64Gi"), "pods": resource.MustParse("110")}
	_, err := g.admin.CoreV1().Nodes().Create(t.Context(), &corev1.Node{Name: name,
		Status: corev1.NodeStatus{Capacity: size, Allocatable: size, Conditions: nodeReady(), NodeInfo: corev1.NodeSystemInfo{KubeletVersion: "v1.37.0", OperatingSystem: "linux"}}}, metav1.CreateOptions{})
	noError(t, err)
	_, err = g.admin.CoreV1().Nodes().Patch(t.Context(), name, "application/merge-patch+json", []byte(`{"spec":{"taints":null}}`), metav1.PatchOptions{})
	noError(t, err)
}

func (g *guarded) addWebhook(t *testing.T) {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(g.mutate))
	t.Cleanup(server.Close)
	_, err := g.admin.AdmissionregistrationV1().MutatingWebhookConfigurations().Create(t.Context(), &registrationv1.MutatingWebhookConfiguration{
		Name: "sizer",
		Webhooks: []registrationv1.MutatingWebhook{{
			Name: "sizer.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(registrationv1.SideEffectClassNone), TimeoutSeconds: ptr.To[int32](30),
			ClientConfig: registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
			Rules: []registrationv1.RuleWithOperations{{Operations: []registrationv1.OperationType{registrationv1.Create},
				APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}}},
		}},
	}, metav1.CreateOptions{})
	noError(t, err)
}

// mutate is the webhook.
func (g *guarded) mutate(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	var pod corev1.Pod
	if json.NewDecoder(r.Body).Decode(&review) != nil || json.Unmarshal(review.Request.Object.Raw, &pod) != nil {
		http.Error(w, "not a review of a pod", http.StatusBadRequest)
		return
	}
	namespace, err := g.admin.CoreV1().Namespaces().Get(r.Context(), review.Request.Namespace, metav1.GetOptions{})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	own := pod.Spec.Containers[0].Resources
	if most, err := resource.ParseQuantity(namespace.Labels[clampsLimit]); err == nil {
		for _, list := range []corev1.ResourceList{own.Limits, own.Requests} {
			if list.Memory().Cmp(most) > 0 {
				list["memory"] = most
			}
		}
	}
	if namespace.Labels[raisesRequest] != "" {
		own.Requests["memory"] = own.Limits["memory"]
	}
	if namespace.Labels[addsSidecar] != "" && len(pod.Spec.Containers) == 1 {
		small := corev1.ResourceList{"cpu": resource.MustParse("50m"), "memory": resource.MustParse("64Mi")}
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "mesh", Image: "app.invalid/mesh", Resources: corev1.ResourceRequirements{Requests: small, Limits: small}})
	}
	patch, _ := json.Marshal([]any{map[string]any{"op": "replace", "path": "/spec/containers", "value": pod.Spec.Containers}})
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true, Patch: patch, PatchType: new(admissionv1.PatchTypeJSONPatch)}
	review.Request = nil
	_ = json.NewEncoder(w).Encode(review)
}

// recorder is a proxy between one run of the plugin and the API server. It also answers for the kubelet.
type recorder struct {
	kubeconfig string
	mu         sync.Mutex
	requests   []recordedRequest
	// round is the one that is being gathered. forwarded counts the requests that the API server has yet to answer, and active is
	// when a request last arrived or was answered.
	round, forwarded int
	active           time.Time
}

type recordedRequest struct {
	method, path string
	dryRun       bool
	// round is the same for requests that were held together.
	round int
}

// hold returns once the plugin can only be waiting for the held requests, and releases them together as one round. Requests that do not
// depend on each other then share a round, however slow the API server is.
func (r *recorder) hold() (round int) {
	const quiet = 700 * time.Millisecond
	r.mu.Lock()
	defer r.mu.Unlock()
	round = r.round
	r.active = time.Now()
	for r.round == round {
		if r.forwarded == 0 && time.Since(r.active) >= quiet {
			r.round++
			break
		}
		r.mu.Unlock()
		time.Sleep(10 * time.Millisecond)
		r.mu.Lock()
	}
	return round
}

// forward notes a request that is passed on. The caller calls answered after the response.
func (r *recorder) forward(seen recordedRequest) (answered func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests = append(r.requests, seen)
	r.forwarded++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.forwarded--
		r.active = time.Now()
	}
}

// record starts the proxy. A slow one holds the requests of the check, so that their sequence shows. cadvisor is the kubelet's metrics.
func (g *guarded) record(t *testing.T, slow bool, cadvisor func() string) *recorder {
	t.Helper()
	target, err := url.Parse(g.Server)
	noError(t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }, Transport: g.transport}
	rec := &recorder{kubeconfig: filepath.Join(t.TempDir(), "config")}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen := recordedRequest{method: r.Method, path: r.URL.Path, dryRun: r.URL.Query().Get("dryRun") == metav1.DryRunAll}
		if slow && (seen.dryRun || strings.HasSuffix(seen.path, "/web")) {
			seen.round = rec.hold()
		}
		defer rec.forward(seen)()
		switch {
		case strings.HasSuffix(seen.path, "/proxy/metrics/cadvisor"):
			fmt.Fprint(w, cadvisor())
		case strings.Contains(seen.path, "/proxy/"):
			http.NotFound(w, r)
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	noError(t, os.WriteFile(rec.kubeconfig, fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config", "current-context": "integration",
		"clusters": [{"name": "proxy", "cluster": {"server": %q}}], "contexts": [{"name": "integration", "context": {"cluster": "proxy"}}]}`, server.URL), 0o600))
	return rec
}

// summary has the requests that could store something, the number of dry runs, and the number of rounds of the check.
func (r *recorder) summary() (writes []string, dryRuns, sequential int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	rounds := map[int]bool{}
	var reread *recordedRequest
	for _, one := range r.requests {
		switch {
		case one.dryRun:
			rounds[one.round] = true
			dryRuns++
		case one.method == http.MethodGet && strings.HasSuffix(one.path, "/web"):
			reread = &one
		case one.method != http.MethodGet && !strings.HasPrefix(one.path, "/apis/authorization.k8s.io/"): // a review is not stored
			writes = append(writes, one.method+" "+one.path)
		}
	}
	if dryRuns > 0 && reread != nil {
		rounds[reread.round] = true
	}
	return writes, dryRuns, len(rounds)
}
