package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

var everyNthTrial = flag.Int("every-nth-trial", 1, "run only every Nth trial of TestEachRequestFails")

const dryRunQuery = "dryRun="

// A linkFault replaces a response. Its pattern matches the error in a report.
type linkFault struct {
	name    string
	serve   http.HandlerFunc
	pattern *regexp.Regexp
}

func statusFault(code int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		message := "injected"
		if code == http.StatusForbidden && r.URL.Query().Has("dryRun") { // any other message would be a verdict of admission
			message = `User "admin" cannot create resource "pods"`
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		fmt.Fprintf(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","code":%d,"message":%q}`, code, message)
	}
}

var linkFaults = []linkFault{
	{"403", statusFault(http.StatusForbidden), regexp.MustCompile(`(?i)forbidden|needs|needed|denies`)},
	{"503", statusFault(http.StatusServiceUnavailable), regexp.MustCompile(`503`)},
	{"reset", func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_ = conn.(*net.TCPConn).SetLinger(0)
			conn.Close()
		}
	}, regexp.MustCompile(`reset|was lost|EOF`)},
	{"hang", func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // else the server does not notice that the client is gone
		<-r.Context().Done()
	}, regexp.MustCompile(`(?i)timed out|timeout`)},
}

// A linkTrial fails one request, once or every time.
type linkTrial struct {
	request string
	fault   linkFault
	lasting bool
	// waits is called when the request hangs, from which time the plugin needs little CPU.
	waits func()
}

func (trial linkTrial) forbidsDryRun() bool {
	return trial.fault.name == "403" && strings.Contains(trial.request, dryRunQuery)
}

// linkOutcome is what a user sees, with its white space collapsed.
type linkOutcome struct {
	screen, errors string
	status         int
}

// proxyTo forwards requests to the API server, as its administrator.
func (c *cluster) proxyTo(t *testing.T) http.Handler {
	t.Helper()
	file, err := c.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", file)
	if err != nil {
		t.Fatal(err)
	}
	server, _ := url.Parse(config.Host)
	proxy := httputil.NewSingleHostReverseProxy(server)
	proxy.Transport, err = rest.TransportFor(config)
	if err != nil {
		t.Fatal(err)
	}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	return proxy
}

// kubeconfigFor is that of a server without TLS and credentials.
func kubeconfigFor(t *testing.T, server string) string {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`{"apiVersion":"v1","kind":"Config","current-context":"c","clusters":[{"name":"c","cluster":{"server":%q}}],"contexts":[{"name":"c","context":{"cluster":"c"}}]}`, server)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Error(err)
	}
	return file
}

// run runs the plugin with the trial's fault, and returns the requests that it made.
func (trial linkTrial) run(t *testing.T, proxy http.Handler, args []string) (linkOutcome, []string) {
	var mu sync.Mutex
	seen := map[string]bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request := r.URL.RequestURI()
		mu.Lock()
		fails := request == trial.request && (trial.lasting || !seen[request])
		seen[request] = true
		mu.Unlock()
		w.Header().Set("Connection", "close") // Go's transport would hide a reset of a reused connection
		if fails {
			if trial.fault.name == "hang" {
				trial.waits()
			}
			trial.fault.serve(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfigFor(t, server.URL), args...)
	server.Close()
	collapse := func(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }
	return linkOutcome{collapse(out), collapse(errs), exitStatus(err)}, slices.Sorted(maps.Keys(seen))
}

var (
	allClearWords = regexp.MustCompile(`No problems found|Nothing to scan|^Healthy|^Fixed`)
	// The time that a run takes is the only part of an answer that may differ.
	elapsedTime = regexp.MustCompile(`\b\d+ ?s\b|\b\d+(m\d+s|m|h\d*m?| min)\b`)
)

// readPattern matches the name of a request in a report.
func readPattern(request string) *regexp.Regexp {
	path, _, _ := strings.Cut(request, "?")
	name := regexp.MustCompile(`^/(?:api|apis/[^/]+)/[^/]+/(?:namespaces/[^/]+/)?([^/]+)`).FindStringSubmatch(path)
	switch {
	case strings.Contains(request, dryRunQuery):
		return regexp.MustCompile(`dry run`)
	case strings.Contains(path, "/proxy/"):
		return regexp.MustCompile(`proxy|kubelet|metrics|sample`)
	case strings.HasSuffix(path, "/log"):
		return regexp.MustCompile(`pods/log|container log`)
	case name == nil:
		return regexp.MustCompile(`karpenter|version`)
	}
	return regexp.MustCompile(`(?i)` + name[1])
}

// judge returns what is wrong with the outcome of a trial, or "".
func (trial linkTrial) judge(truth, got linkOutcome) string {
	more := func(pattern *regexp.Regexp) bool {
		count := func(text string) int { return len(pattern.FindAllString(text, -1)) }
		return count(got.screen) > count(truth.screen) || count(got.errors) > count(truth.errors)
	}
	switch {
	case got.status == truth.status && elapsedTime.ReplaceAllString(got.screen, "") == elapsedTime.ReplaceAllString(truth.screen, ""):
		return ""
	case got.status == 0 && truth.status != 0, more(allClearWords):
		return "better verdict"
	case !trial.lasting:
		return "changed by one failure"
	case trial.fault.name == "hang" && got.status == 1 && strings.HasPrefix(got.errors, "error: the request to the API server timed out"):
		return "" // the only request hangs, so the error is about the server as a whole
	case !more(trial.fault.pattern) || !readPattern(trial.request).MatchString(got.screen+" "+got.errors):
		return "changed without naming the read and its error"
	}
	return ""
}

// addRejectedDeployment creates in namespace down a Deployment whose pods a quota rejects. No controller changes its event.
func (s *still) addRejectedDeployment(t *testing.T, at time.Time) {
	t.Helper()
	const namespace = "down"
	ctx := t.Context()
	app := map[string]string{"app": "api"}
	_, err := s.admin.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{Name: namespace}, metav1.CreateOptions{})
	noError(t, err)
	selector := &metav1.LabelSelector{MatchLabels: app}
	template := corev1.PodTemplateSpec{Labels: app, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app.invalid/app"}}}}
	deployment, err := s.admin.AppsV1().Deployments(namespace).Create(ctx, &appsv1.Deployment{
		Name: "api", Spec: appsv1.DeploymentSpec{Selector: selector, Template: template},
	}, metav1.CreateOptions{})
	noError(t, err)
	owner := metav1.NewControllerRef(deployment, appsv1.SchemeGroupVersion.WithKind("Deployment"))
	set, err := s.admin.AppsV1().ReplicaSets(namespace).Create(ctx, &appsv1.ReplicaSet{
		Name: "api-1", Labels: app, OwnerReferences: []metav1.OwnerReference{*owner}, Spec: appsv1.ReplicaSetSpec{Selector: selector, Template: template},
	}, metav1.CreateOptions{})
	noError(t, err)
	_, err = s.admin.CoreV1().Events(namespace).Create(ctx, &corev1.Event{
		Name: "api-1.1", Type: corev1.EventTypeWarning, Reason: "FailedCreate", LastTimestamp: metav1.NewTime(at),
		InvolvedObject: corev1.ObjectReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Namespace: namespace, Name: set.Name, UID: set.UID},
		Message:        `Error creating: pods "api-1-x" is forbidden: exceeded quota: team, requested: pods=1, used: pods=0, limited: pods=0`,
	}, metav1.CreateOptions{})
	noError(t, err)
}

// trialsOf fails each request by each fault. A 403 is always lasting, because it is a decision and not retried.
func trialsOf(requests []string) (trials []linkTrial) {
	for _, request := range requests {
		for _, fault := range linkFaults {
			trials = append(trials, linkTrial{request: request, fault: fault, lasting: true})
			if fault.name != "403" {
				trials = append(trials, linkTrial{request: request, fault: fault})
			}
		}
	}
	return trials
}

// TestEachRequestFails fails each request of a command in turn. One failure must leave the answer unchanged. A lasting one must leave it
// unchanged or be named, and never give a better verdict.
func TestEachRequestFails(t *testing.T) {
	// More busy runs would slow each other down until reads time out. Those that wait for a hanging request do not count.
	const maxBusy = 4
	karpenter := startStill(t)
	recorded, _ := karpenter.situation(t, "recordings/karpenter-do-not-disrupt-values")
	karpenter.addRejectedDeployment(t, recorded.Manifest().CapturedAt.Add(-time.Minute))
	karpenterAt := "--at=" + recorded.Manifest().CapturedAt.Format(time.RFC3339)
	podsAt := "--at=" + live.recorded.Manifest().CapturedAt.Format(time.RFC3339)
	toKarpenter := karpenter.proxyTo(t)
	toPods := live.proxyTo(t)
	var mu sync.Mutex
	var running sync.WaitGroup
	scores := map[string]map[string]int{}
	busy := make(chan struct{}, maxBusy)
	for _, c := range []struct {
		proxy http.Handler
		// reaches is a part of a request that the command must make.
		command, reaches string
	}{
		{toPods, "explain pod oom -n shop --access=api --fail-on=warning " + podsAt, "/limitranges"},
		{toPods, "explain pod oom -n shop --access=api --check=server --fail-on=warning " + podsAt, dryRunQuery},
		{toPods, "explain pod throttled -n shop --access=api --fail-on=warning " + podsAt, "/proxy/"},
		{toPods, "scan throttled -n shop --fail-on=warning " + podsAt, "/proxy/"},
		{toPods, "verify pod/oom -n shop --access=api", "/pods"},
		{toKarpenter, "scan -n down --fail-on=warning " + karpenterAt, "/events"},
		{toKarpenter, "explain pods -n down --access=api --fail-on=warning " + karpenterAt, "/events"},
		{toKarpenter, "scan --nodes --fail-on=info " + karpenterAt, "/poddisruptionbudgets"},
		{toKarpenter, "budgets --fail-on=info " + karpenterAt, "/nodepools"},
		{toKarpenter, "plan --fail-on=info " + karpenterAt, "/poddisruptionbudgets"},
	} {
		args := append(strings.Fields(c.command), "--timeout=12s")
		truth, requests := linkTrial{}.run(t, c.proxy, args)
		if truth.status == 1 || !strings.Contains(strings.Join(requests, " "), c.reaches) || strings.Contains(truth.screen, "Incomplete") {
			t.Errorf("%s without a fault: %q, %+v", c.command, requests, truth)
			continue
		}
		if c.reaches == dryRunQuery { // its other requests are those of the command before
			requests = slices.DeleteFunc(requests, func(request string) bool { return !strings.Contains(request, dryRunQuery) })
		}
		score := map[string]int{}
		trials := trialsOf(requests)
		scores[fmt.Sprintf("%s: status %d, %d requests", c.command, truth.status, len(requests))] = score
		for i := 0; i < len(trials); i += *everyNthTrial {
			busy <- struct{}{}
			running.Go(func() {
				trial := trials[i]
				trial.waits = sync.OnceFunc(func() { <-busy })
				defer trial.waits()
				args := args
				truth := truth
				if trial.forbidsDryRun() { // the default screen only says how far the fix was checked
					args = append(slices.Clone(args), "-o=wide")
					truth, _ = linkTrial{}.run(t, c.proxy, args)
				}
				got, _ := trial.run(t, c.proxy, args)
				wrong := trial.judge(truth, got)
				if wrong != "" {
					t.Errorf("%s: %s of %s (lasting: %t): %s\n got %+v\nwant %+v", c.command, trial.fault.name, trial.request, trial.lasting, wrong, got, truth)
				}
				mu.Lock()
				defer mu.Unlock()
				score[cmp.Or(wrong, "right")]++
			})
		}
	}
	running.Wait()
	for _, command := range slices.Sorted(maps.Keys(scores)) {
		t.Logf("SCORE %s, %v", command, scores[command])
	}
}
