package history

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/pkg/collect/history"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past/kills"
)

func week() history.Ask {
	return history.Ask{
		Metrics: prometheus.Metrics(), Window: prometheus.NewWindow(live.now, 7*24*time.Hour), Pods: []prometheus.PresentPod{{Namespace: "shop", Name: "web-0", UID: uid}},
		Subjects: []prometheus.Subject{{Namespace: "shop", Pods: "web-0"}},
	}
}

// The server that the project's other tests ask answers as a real one does.
func TestTruthAnswersAlike(t *testing.T) {
	server, err := history.AtURL(live.address, history.Credentials{})
	if err != nil {
		t.Fatal(err)
	}
	ask := week()
	real, err := history.Read(t.Context(), server, ask)
	if err != nil {
		t.Fatal(err)
	}
	ours, err := history.Read(t.Context(), history.Server{Get: live.truth.Get}, ask)
	if err != nil {
		t.Fatal(err)
	}
	if len(real.Failed) > 0 || len(real.Files) < 50 || len(real.Files) != len(ours.Files) {
		t.Fatalf("%d files and %d, failed: %v", len(real.Files), len(ours.Files), real.Failed)
	}
	for name, data := range real.Files {
		if name == "queries.json" {
			continue
		}
		got, err := prometheus.ParseAnswer(data)
		if err != nil {
			t.Fatal(err)
		}
		want, err := prometheus.ParseAnswer(ours.Files[name])
		if err != nil {
			t.Fatal(err)
		}
		byKey := func(all []prometheus.Series) map[string][]prometheus.Point {
			out := map[string][]prometheus.Point{}
			for _, s := range all {
				out[s.Labels["id"]+s.Labels["resource"]+s.Labels["reason"]] = s.Points
			}
			return out
		}
		if !reflect.DeepEqual(byKey(got), byKey(want)) {
			t.Errorf("%s differs", name)
		}
	}
}

// The number of kills depends neither on the step nor on the minute of asking.
func TestKills(t *testing.T) {
	server, err := history.AtURL(live.address, history.Credentials{})
	if err == nil {
		err = kills.Check(t.Context(), server, live.ago(1), 0, 4, 8, 12)
	}
	if err != nil {
		t.Error(err)
	}
}

// As quick as Prometheus' own tool with the same queries, which is all that takes time.
func TestSpeed(t *testing.T) {
	server, err := history.AtURL(live.address, history.Credentials{})
	if err != nil {
		t.Fatal(err)
	}
	ask := week()
	answers, err := history.Read(t.Context(), server, ask)
	if err != nil {
		t.Fatal(err)
	}
	var index prometheus.Index
	if err := json.Unmarshal(answers.Files["queries.json"], &index); err != nil {
		t.Fatal(err)
	}
	tool := func() time.Duration {
		begin := time.Now()
		for _, q := range index.Queries {
			start, end := q.Range()
			from := strconv.FormatInt(start.Unix(), 10)
			to := strconv.FormatInt(end.Unix(), 10)
			args := []string{"query", "range", "--start=" + from, "--end=" + to, "--step=" + strconv.Itoa(q.StepSeconds) + "s"}
			if from == to { // promtool rejects a range of one step
				args = []string{"query", "instant", "--time=" + to}
			}
			cmd := exec.CommandContext(t.Context(), live.promtool, append(args, "--format=json", live.address, q.Query)...)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
		return time.Since(begin)
	}
	ours := func() time.Duration {
		begin := time.Now()
		answers, err := history.Read(t.Context(), server, ask)
		if err == nil {
			_, err = prometheus.Read(func(path string) ([]byte, error) { return answers.Files[filepath.Base(path)], nil }, 0, time.Time{})
		}
		if err != nil {
			t.Fatal(err)
		}
		return time.Since(begin)
	}
	duration := min(ours(), ours(), ours())
	length := tool()
	t.Logf("a week of one pod: %s, promtool with the same %d queries %s: %.2f", duration, len(index.Queries), length, duration.Seconds()/length.Seconds())
	if duration > length*3/2 {
		t.Errorf("%s, which is more than one and a half times %s", duration, length)
	}
}

// admin makes the objects that a cluster with a Prometheus has.
func admin(t *testing.T) kubernetes.Interface {
	t.Helper()
	file, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", file)
	if err != nil {
		t.Fatal(err)
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func TestThroughTheCluster(t *testing.T) {
	ctx := t.Context()
	client := admin(t)
	for _, name := range []string{"shop", "monitoring"} {
		if _, err := client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{Name: name}, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := client.CoreV1().ServiceAccounts(name).Create(ctx, &corev1.ServiceAccount{Name: "default"}, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	node := &corev1.Node{Name: "n1", Status: corev1.NodeStatus{
		Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "10.9.1.1"}}, DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: 10250}},
	}}
	if _, err := client.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	to, err := url.Parse(live.address)
	if err != nil {
		t.Fatal(err)
	}
	if err := live.ServeKubelet("10.9.1.1", "10250", forwarder(to)); err != nil {
		t.Fatal(err)
	}
	server := &corev1.Pod{Name: "prometheus-0", Labels: map[string]string{"app": "prometheus"}, Spec: corev1.PodSpec{NodeName: "n1", Containers: []corev1.Container{{Name: "prometheus", Image: "prometheus"}}}}
	server, err = client.CoreV1().Pods("monitoring").Create(ctx, server, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	const (
		address = "10.9.0.1"
		port    = 9090
	)
	server.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIP: address, PodIPs: []corev1.PodIP{{IP: address}}}
	if _, err := client.CoreV1().Pods("monitoring").UpdateStatus(ctx, server, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	service := &corev1.Service{
		Name: "prometheus-operated", Labels: map[string]string{"operated-prometheus": "true"},
		Spec: corev1.ServiceSpec{
			ClusterIP: corev1.ClusterIPNone, Ports: []corev1.ServicePort{{Name: "http-web", Port: port}}, Selector: map[string]string{"app": "prometheus"},
		},
	}
	if _, err := client.CoreV1().Services("monitoring").Create(ctx, service, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	name := "http-web"
	number := int32(port)
	ready := true
	slice := &discoveryv1.EndpointSlice{
		Name: "prometheus-operated-1", Labels: map[string]string{discoveryv1.LabelServiceName: service.Name},
		AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{address}, Conditions: discoveryv1.EndpointConditions{Ready: &ready},
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: "monitoring", Name: server.Name, UID: server.UID}}},
		Ports: []discoveryv1.EndpointPort{{Name: &name, Port: &number}},
	}
	if _, err := client.DiscoveryV1().EndpointSlices("monitoring").Create(ctx, slice, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := live.ServePod(address, strconv.Itoa(port), live.proxy()); err != nil {
		t.Fatal(err)
	}
	pod := &corev1.Pod{
		Name: "web-0",
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app", Resources: corev1.ResourceRequirements{
			Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi"), corev1.ResourceCPU: resource.MustParse("500m")},
		}}}},
	}
	if _, err := client.CoreV1().Pods("shop").Create(ctx, pod, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	// It stays pending, and would take room in a later test's plan.
	t.Cleanup(func() {
		_ = client.CoreV1().Pods("shop").Delete(context.WithoutCancel(ctx), pod.Name, metav1.DeleteOptions{})
	})
	may := func(user string, rules ...rbacv1.PolicyRule) string {
		role := &rbacv1.ClusterRole{Name: user, Rules: append(rules, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods", "events", "nodes"}, Verbs: []string{"get", "list"}})}
		binding := &rbacv1.ClusterRoleBinding{
			Name: user, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: user},
			Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, APIGroup: rbacv1.GroupName, Name: user}},
		}
		if _, err := client.RbacV1().ClusterRoles().Create(ctx, role, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := client.RbacV1().ClusterRoleBindings().Create(ctx, binding, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		file, err := live.Kubeconfig(user)
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	list := rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"services"}, Verbs: []string{"list"}}
	proxy := rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"services/proxy"}, Verbs: []string{"get"}}

	whole := may("whole", list, proxy)
	bundle := filepath.Join(t.TempDir(), "web.tar.gz")
	out, said := explain(t, whole, "--since=12h", "--save-bundle="+bundle)
	if got := out.Findings[0]; got.Code != report.ContainerMemoryLimitOOM || !strings.HasPrefix(got.Headline, "3 kills since ") {
		t.Errorf("%s: %s; gaps: %v", got.Code, got.Headline, out.Gaps)
	}
	if !strings.Contains(said, "service monitoring/prometheus-operated, through the API server") {
		t.Errorf("does not say who told of the past: %s", said)
	}
	again, _, err := plane.Noderes(ctx, live.plugin, t.TempDir(), "", "explain", "pod", "web-0", "--since=12h", "--from="+bundle, "-o=json")
	if err != nil {
		t.Fatal(err)
	}
	first, _, err := plane.Noderes(ctx, live.plugin, t.TempDir(), "", "explain", "pod", "web-0", "--from="+bundle, "-o=json")
	if err != nil || !bytes.Equal(first, again) {
		t.Errorf("the bundle gives another report with --since: %v", err)
	}

	// Where the API server does not let requests through, a port-forward does, but not with --access=api.
	forward := rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods/portforward"}, Verbs: []string{"create", "get"}}
	file := may("forwards", list, forward)
	for access, want := range map[string]string{"exec": "pod monitoring/prometheus-0, by a port-forward", "api": ""} {
		text, said, err := plane.Noderes(ctx, live.plugin, t.TempDir(), file, "explain", "pod", "web-0", "-n=shop", "--access="+access, "--since=12h")
		if err != nil || !strings.Contains(string(said), want) || strings.Contains(string(text), "3 kills since") != (want != "") {
			t.Errorf("--access=%s: %v\n%s%s", access, err, said, text)
		}
	}

	for user, c := range map[string]struct {
		rules []rbacv1.PolicyRule
		want  string
	}{
		"lists":   {[]rbacv1.PolicyRule{list}, "needs get services/proxy in namespace monitoring"},
		"nothing": {nil, "list services of all namespaces"},
	} {
		out, _ := explain(t, may(user, c.rules...), "--since=12h")
		text, _ := json.Marshal(out.Gaps)
		if !strings.Contains(string(text), c.want) {
			t.Errorf("%s: the gaps do not name the right %q: %s", user, c.want, text)
		}
	}
}

func explain(t *testing.T, kubeconfig string, args ...string) (report.Report, string) {
	t.Helper()
	out, said, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, append([]string{"explain", "pod", "web-0", "-n=shop", "--access=api", "-o=json"}, args...)...)
	var r report.Report
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	if err != nil || len(r.Findings) == 0 {
		t.Fatalf("%v\n%s%s", err, out, said)
	}
	// A program is told nothing on standard error: who answered stands with -o text.
	_, said, err = plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, append([]string{"explain", "pod", "web-0", "-n=shop", "--access=api"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	return r, string(said)
}

// Whatever a server answers, or does not, costs the past and never the report.
func TestBadServers(t *testing.T) {
	answers := func(status int, text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, text)
		}
	}
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		want    string
	}{
		"unauthorized": {answers(401, "no org id"), "--prometheus-header X-Scope-OrgID"},
		"forbidden":    {answers(403, ""), "--prometheus-token-file"},
		"not found":    {answers(404, "404 page not found"), "404"},
		"a page":       {answers(200, "<html>Sign in</html>"), "a web page"},
		"too much":     {answers(422, `{"status":"error","errorType":"execution","error":"query processing would load too many samples into memory"}`), "a shorter --since"},
		"nothing":      {answers(200, `{"status":"success","data":[]}`), "has no data"},
	} {
		t.Run(name, func(t *testing.T) {
			port, err := plane.FreePort()
			if err != nil {
				t.Fatal(err)
			}
			server := &http.Server{Addr: "127.0.0.1:" + port, Handler: c.handler, ReadHeaderTimeout: time.Second}
			go func() { _ = server.ListenAndServe() }()
			defer server.Shutdown(context.Background())
			at, err := history.AtURL((&url.URL{Scheme: "http", Host: server.Addr}).String(), history.Credentials{})
			if err != nil {
				t.Fatal(err)
			}
			for range 50 { // until it listens
				if _, err = history.Read(t.Context(), at, week()); err == nil || !strings.Contains(err.Error(), "refused") {
					break
				}
				time.Sleep(20 * time.Millisecond)
			}
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v; wanted %q", err, c.want)
			}
		})
	}
}
