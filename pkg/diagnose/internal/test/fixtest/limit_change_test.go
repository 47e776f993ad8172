package fixtest_test

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func factsOfFirstPod(t *testing.T, objects ...string) *facts.Pod {
	t.Helper()
	node := facts.NewNode(snapshotOf(t, objects...), "a", noon)
	return facts.NewPod(node, &node.Pods[0])
}

func resizeEntry(resource string) string {
	return fmt.Sprintf(`generation: 2, managedFields: [{subresource: resize, time: %s,
		fieldsV1: {'f:spec': {'f:containers': {'k:{"name":"app"}': {'f:resources': {'f:limits': {'f:%s': {}}}}}}}}],`, ago(time.Second), resource)
}

func TestResizeIsOfOneResource(t *testing.T) {
	event := eventOfApp("ResizeCompleted", "Pod resize completed", time.Second, time.Second)
	for metadata, want := range map[string]facts.ResizeSign{"": facts.PodResized, resizeEntry("cpu"): facts.LimitResized, resizeEntry("memory"): facts.NotResized} {
		pod := oomKilled(time.Second, time.Minute, false)
		pod.metadata = metadata
		if got := changed.Limit(factsOfFirstPod(t, pod.String(), event), "app", corev1.ResourceCPU); got.Resize != want {
			t.Errorf("%s: got %+v, want %d", metadata, got, want)
		}
	}
}

func TestOnlyAResizeOfMemoryDiscountsKills(t *testing.T) {
	for metadata, fails := range map[string]bool{"generation: 2,": true, resizeEntry("cpu"): true, resizeEntry("memory"): false} {
		pod := oomKilled(time.Second, time.Minute, true)
		pod.metadata = metadata
		if state := verifyPod(t, snapshotOf(t, pod.String(), nodeWith(oldKubelet)), "web").State; (state != report.StateTooEarly) != fails {
			t.Errorf("%s: got %s", metadata, state)
		}
	}
}

func TestLimitChangeLooksPastRevisionsThatKeptTheLimit(t *testing.T) {
	const (
		ownLimit = "{nodeName: a, containers: [{name: app, image: 'app:%d', resources: {limits: {memory: %s}}}]}"
		podLimit = "{nodeName: a, containers: [{name: app, image: 'app:%d'}], resources: {limits: {memory: %s}}}"
		ownedBy  = "namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: %s, name: %s, uid: %[2]s, controller: true}]"
	)
	for _, format := range []string{ownLimit, podLimit} {
		var sets []string
		for i, limit := range []string{"64Mi", "128Mi", "512Mi", "512Mi", "512Mi"} {
			spec := fmt.Sprintf(format, i, limit)
			name := fmt.Sprint("web-", i)
			sets = append(sets, fmt.Sprintf(`{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: %s, %s, creationTimestamp: %s,
				annotations: {deployment.kubernetes.io/revision: '%d'}}, spec: {template: {spec: %s}}}`,
				name, fmt.Sprintf(ownedBy, "Deployment", "web"), ago(time.Duration(9-i)*time.Hour), i+1, spec))
			deployment := "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, uid: web, namespace: shop}, spec: {template: {spec: " + spec + "}}}"
			pod := "{apiVersion: v1, kind: Pod, metadata: {name: web, " + fmt.Sprintf(ownedBy, "ReplicaSet", name) + "}, spec: " + spec + "}"
			got := changed.Limit(factsOfFirstPod(t, append(sets, deployment, pod)...), "app", corev1.ResourceMemory)
			if isThatRaise := got.From.String() == "128Mi" && noon.Sub(got.At) == 7*time.Hour; isThatRaise != (limit == "512Mi") {
				t.Errorf("%s: from %s at %s", spec, &got.From, got.At)
			}
		}
	}
}

func TestStartupProbeStopsOnlyAYoungContainer(t *testing.T) {
	for ran, blamed := range map[time.Duration]bool{5 * time.Minute: true, 4 * time.Hour: false} {
		pod := exitedPod{reason: "Error", code: 143, ran: ran, since: time.Minute, container: "startupProbe: {tcpSocket: {port: 80}, failureThreshold: 30},"}
		if reason := pod.answer(t, oldKubelet).Reason; (reason == "StartupProbeFailed") != blamed {
			t.Errorf("after %s: got %s", ran, reason)
		}
	}
}
