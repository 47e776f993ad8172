//go:build bench

package main

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// TestLatencyAmongEvents compares how many events the API server reads from etcd for explain deploy and for kubectl describe deploy.
func TestLatencyAmongEvents(t *testing.T) {
	const (
		events = 50_000
		bound  = 1.2
	)
	cluster := startAPIServer(t)
	addCrashingDeployment(t, cluster, 2)
	storeUnrelatedEvents(t, cluster, events)
	kubeconfig, err := cluster.Kubeconfig("admin", "system:masters")
	noError(t, err)
	shell := newTerminal(t, live.plugin, kubeconfig, "")

	before := eventsReadFromEtcd(t, cluster)
	shell.must(t, "kubectl describe deploy web -n "+incidentNamespace)
	byKubectl := eventsReadFromEtcd(t, cluster) - before
	if byKubectl < events {
		t.Fatalf("the API server counts %.0f events for kubectl, want at least %d", byKubectl, events)
	}
	out := expectOOMKilled(t, shell, "kubectl-noderes explain deploy/web --access=api -n "+incidentNamespace)
	if strings.Contains(out, "list events") {
		t.Errorf("want an answer with all events, got:\n%s", out)
	}
	byPlugin := eventsReadFromEtcd(t, cluster) - before - byKubectl
	ratio := byPlugin / byKubectl
	t.Logf("RATIO %.2f, %.0f events for explain deploy, %.0f for kubectl describe deploy", ratio, byPlugin, byKubectl)
	if ratio > bound {
		t.Errorf("the API server reads %.2f times as many events as for kubectl, want at most %.1f", ratio, bound)
	}
}

// storeUnrelatedEvents writes the events of short-lived pods of another workload into etcd.
func storeUnrelatedEvents(t *testing.T, cluster *still, count int) {
	t.Helper()
	lifetime := []struct{ component, reason, message string }{
		{"default-scheduler", "Scheduled", "Successfully assigned shop/POD to node-b"},
		{"kubelet", "Pulled", `Container image "app.invalid/runner" already present on machine`},
		{"kubelet", "Created", "Created container: runner"},
		{"kubelet", "Started", "Started container runner"},
		{"kubelet", "Killing", "Stopping container runner"},
	}
	encoder := protobuf.NewSerializer(scheme.Scheme, scheme.Scheme)
	now := metav1.Now()
	records := make([]plane.Record, count)
	for i := range records {
		pod := fmt.Sprintf("runner-%06d", i/len(lifetime))
		step := lifetime[i%len(lifetime)]
		event := &corev1.Event{
			APIVersion: "v1", Kind: "Event",
			Namespace: incidentNamespace, Name: fmt.Sprintf("%s.%x", pod, i), UID: types.UID(strconv.Itoa(i)), CreationTimestamp: now,
			InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: incidentNamespace, Name: pod, UID: types.UID(pod)},
			Source:         corev1.EventSource{Component: step.component},
			Type:           corev1.EventTypeNormal, Reason: step.reason, Message: strings.Replace(step.message, "POD", pod, 1),
			Count: 1, FirstTimestamp: now, LastTimestamp: now,
		}
		var value bytes.Buffer
		noError(t, encoder.Encode(event, &value))
		records[i] = plane.Record{Key: []byte("/registry/events/" + incidentNamespace + "/" + event.Name), Value: value.Bytes()}
	}
	for transaction := range slices.Chunk(records, 100) {
		noError(t, cluster.Store(t.Context(), transaction))
	}
}

var fetchedEvents = regexp.MustCompile(`(?m)^apiserver_storage_list_fetched_objects_total\{[^}]*resource="events"[^}]*\} (\S+)$`)

// eventsReadFromEtcd returns the API server's own count of the events that it has read for lists.
func eventsReadFromEtcd(t *testing.T, cluster *still) (total float64) {
	t.Helper()
	metrics, err := cluster.admin.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	noError(t, err)
	for _, match := range fetchedEvents.FindAllSubmatch(metrics, -1) {
		count, err := strconv.ParseFloat(string(match[1]), 64)
		noError(t, err)
		total += count
	}
	return total
}
