//go:build unix

package e2e

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/machine"
)

// storeManifest has a program that writes its file once, and needs 70Mi for each query. A query is a file that the test creates.
const storeManifest = `
metadata: {name: store}
spec:
  volumes: [{name: pgdata, emptyDir: {}}]
  containers:
    - name: app
      command:
        - sh
        - -c
        - |
          cd /var/lib/postgresql/data
          while sleep 1; do
            if rm query 2>/dev/null; then dd if=/dev/zero of=/dev/null bs=70M count=1 || exit 137; touch answered; fi
          done
      volumeMounts: [{name: pgdata, mountPath: /var/lib/postgresql/data}]
      resources:
        requests: {cpu: 100m, memory: 48Mi}
        limits: {memory: 48Mi}
`

// TestFixKeepsData follows the fix of an OOMKilled program whose only copy of a file is in an emptyDir.
func TestFixKeepsData(t *testing.T) {
	const (
		subject = "deploy/store"
		inStore = "kubectl exec " + subject + " -- "
		data    = " /var/lib/postgresql/data/"
	)
	lab := bootNUMALab(t, machine.TwoCPUs)
	lab.defaultFlags = true
	deployReady(t, deploymentOf(t, []byte(storeManifest)))
	defer saveBundleOnFailure(t, subject)
	lab.sh(t, inStore+"touch"+data+"orders")
	killed := stageKill(t, "store", func() { lab.sh(t, inStore+"touch"+data+"query") })

	early := askByDefault(t, "explain", subject)[0].Answer
	if early.Action == noderesreport.ActionFix && slices.ContainsFunc(early.Fix.Edits, change.Edit.RollsOut) {
		t.Fatalf("right after the kill, the fix replaces the pod: %s", early.Fix.Command)
	}

	// Some kubelets miss the resize of a container that keeps dying, so the plugin waits for a run that has outlasted the killed one.
	status := killed.Status.ContainerStatuses[0]
	end := status.LastTerminationState.Terminated
	time.Sleep(time.Until(status.State.Running.StartedAt.Add(2*end.FinishedAt.Sub(end.StartedAt.Time) + 70*time.Second)))
	fix := lab.firstFix(t, subject, noderesreport.ContainerMemoryLimitOOM)
	if !slices.ContainsFunc(fix.Edits, func(edit change.Edit) bool { return edit.Subresource == "resize" }) {
		t.Fatalf("the fix resizes no pod: %s", fix.Summary)
	}
	lab.follow(t, fix)
	awaitPod(t, "store", func(pod corev1.Pod) bool {
		applied := pod.Status.ContainerStatuses[0].Resources
		return applied != nil && applied.Limits.Memory().Cmp(*killed.Spec.Containers[0].Resources.Limits.Memory()) > 0
	})

	lab.sh(t, inStore+"test ! -e"+data+"answered")
	lab.sh(t, inStore+"touch"+data+"query")
	lab.sh(t, inStore+"timeout 120 sh -c 'until test -e"+data+"answered; do sleep 1; done'")
	lab.sh(t, inStore+"test -e"+data+"orders")
	if now := podsOfApp(t, "store"); len(now) != 1 || now[0].UID != killed.UID || now[0].Status.ContainerStatuses[0].RestartCount != status.RestartCount {
		t.Errorf("the pod was replaced, or killed again: %+v", now)
	}
	t.Log("verify says " + wantVerified(t, fix))
}

// stageKill returns the pod of an app once it runs again, and its status shows the OOM kill. A starved kubelet can count a restart without
// the last state, so the kill is repeated in that case.
func stageKill(t *testing.T, app string, kill func()) corev1.Pod {
	t.Helper()
	for range 3 {
		before := podsOfApp(t, app)[0].Status.ContainerStatuses[0].RestartCount
		kill()
		awaitPod(t, app, func(pod corev1.Pod) bool {
			return isServing(pod) && pod.Status.ContainerStatuses[0].RestartCount > before
		})
		pod := podsOfApp(t, app)[0]
		status := pod.Status.ContainerStatuses[0]
		t.Logf("from %d restarts to %d, after %v", before, status.RestartCount, status.LastTerminationState.Terminated)
		if end := status.LastTerminationState.Terminated; end != nil && end.Reason == "OOMKilled" && status.State.Running != nil {
			return pod
		}
	}
	t.Fatal("the status shows no OOM kill")
	return corev1.Pod{}
}
