package main

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
)

// All nodes of a cluster have one kubelet, which serves empty logs. verify does not say Fixed if it fails to read one.
const (
	logsHostOfHub   = "192.0.2.10"
	logsHostOfSpoke = "192.0.2.11"
	logsPort        = "10250"
)

// supportVerify serves the usage and the logs that verify needs to say Fixed. It adds two users with the documented roles: sre may read
// the objects of Argo CD and Flux, and developer may not.
func (h *hungry) supportVerify(t *testing.T, logsHost string) {
	t.Helper()
	admin := h.terminalOf(t, "admin", "system:masters")
	h.serveMetricsAPI(t)
	noError(t, h.ServeKubelet(logsHost, logsPort, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	roles, err := filepath.Abs("../../docs/rbac")
	noError(t, err)
	for _, role := range []string{"read-only", "gitops"} {
		admin.must(t, fmt.Sprintf("kubectl apply -f '%s/%s.yaml' && kubectl create clusterrolebinding %[2]s --clusterrole noderes-%[2]s --user sre", roles, role))
	}
	admin.must(t, "kubectl create clusterrolebinding developer --clusterrole noderes-read-only --user developer")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { wait.UntilWithContext(t.Context(), h.reportSteadyUsage, 15*time.Second) })
}

// addNodeWithLogs adds a permanent node whose kubelet is that of supportVerify.
func (h *hungry) addNodeWithLogs(t *testing.T, name, namespace, logsHost string) {
	t.Helper()
	h.addPermanentNode(t, name, namespace, "16Gi")
	h.serveLogsOf(t, name, logsHost)
}

func (h *hungry) serveLogsOf(t *testing.T, node, logsHost string) {
	t.Helper()
	_, err := h.admin.CoreV1().Nodes().PatchStatus(t.Context(), node, fmt.Appendf(nil,
		`{"status":{"addresses":[{"type":"InternalIP","address":%q}],"daemonEndpoints":{"kubeletEndpoint":{"Port":%s}}}}`, logsHost, logsPort))
	noError(t, err)
}

// reportSteadyUsage plays the metrics server. A failed request is repeated at the next tick.
func (h *hungry) reportSteadyUsage(ctx context.Context) {
	list, err := h.admin.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return
	}
	for _, pod := range slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool { return !isReady(&pod) }) {
		metrics := fmt.Appendf(nil, `{"apiVersion":"metrics.k8s.io/v1beta1","kind":"PodMetrics","metadata":{"name":%q,"labels":{"app":%q}},
			"timestamp":%q,"window":"15s","containers":[{"name":"app","usage":{"cpu":"5m","memory":"240Mi"}}]}`, pod.Name, pod.Labels["app"], time.Now().UTC().Format(time.RFC3339))
		_ = h.admin.CoreV1().RESTClient().Patch(types.ApplyPatchType).AbsPath(podMetricsPath(pod.Namespace), pod.Name).Param("fieldManager", "load").Body(metrics).Do(ctx).Error()
	}
}

// runFor runs a command that may take long, such as verify, and returns its standard output.
func (terminal terminal) runFor(ctx context.Context, limit time.Duration, command string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/bin/bash", "-e", "-o", "pipefail", "-c", command)
	cmd.Dir = terminal.dir
	cmd.Env = terminal.env
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", command, err, &stderr)
	}
	return string(out), err
}
