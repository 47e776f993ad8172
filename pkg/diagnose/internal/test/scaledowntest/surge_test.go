package scaledowntest

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A live run reads no ReplicaSets for a pool, so only the set that shrinks afterwards tells a single rollout from a scale-out.
func TestSurgeOfASingleRolloutIsFoundInEvents(t *testing.T) {
	const newSet = "worker-9vmhprcrjl"
	const oldSet = "worker-8jxmjbd56v"
	for shrunk, wantSurges := range map[string]int{oldSet: 1, newSet: 0} {
		files := maps.Clone(must[map[string]string](t)(bundletest.ArchiveFiles("scale-down/rollout-surge-launches-a-node/bundle")))
		delete(files, "cluster/replicasets.json")
		events := must[[]corev1.Event](t)(bundletest.ItemsOf[corev1.Event](files["cluster/events.json"]))
		i := slices.IndexFunc(events, func(e corev1.Event) bool { return e.Message == "Scaled up replica set "+newSet+" from 0 to 1" })
		scaleUp := events[i]
		events = slices.DeleteFunc(events, func(e corev1.Event) bool { return e.LastTimestamp.Before(&scaleUp.LastTimestamp) })

		scaleDown := scaleUp
		scaleDown.ObjectMeta = metav1.ObjectMeta{Namespace: scaleUp.Namespace, Name: "scale-down"}
		scaleDown.Message = "Scaled down replica set " + shrunk + " from 1 to 0"
		scaleDown.FirstTimestamp = metav1.NewTime(scaleUp.LastTimestamp.Add(90 * time.Second))
		scaleDown.LastTimestamp = scaleDown.FirstTimestamp
		files["cluster/events.json"] = string(must[[]byte](t)(json.Marshal(map[string]any{"kind": "List", "items": append(events, scaleDown)})))

		bundle := &bundletest.Bundle{T: t, Files: files}
		pool := must[report.Report](t)(diagnose.NodePool(bundle.Open(), "default", diagnose.Options{})).Pool
		if got := pool.Turnover.Surges; len(got) != wantSurges {
			t.Errorf("%s shrank: got the surges %v, want %d", shrunk, got, wantSurges)
		}
	}
}
