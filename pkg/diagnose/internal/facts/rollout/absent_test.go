package rollout_test

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// However many replicas run, the rollout ends only if the node has the CPUs for all that are wanted.
func TestRejectedReplicasNeedRoomToo(t *testing.T) {
	random := rand.New(rand.NewPCG(122, 4))
	seen := map[bool]int{}
	for range 60 {
		scene := &numaScene{cpus: 2, replicas: 2 + random.IntN(3)}
		scene.strategy.Type = appsv1.RecreateDeploymentStrategyType
		running := random.IntN(scene.replicas)
		scene.reject(1 + random.IntN(3))
		for range running {
			scene.run("new", scene.cpus, 1)
		}
		b := scene.bundle(t)
		s := b.Open()
		pod := facts.NewPodWithoutCgroups(facts.NewNode(s, b.Node, time.Time{}), &scene.pods[0])
		cpus := 2 + random.IntN(7)
		next := pod.Object.DeepCopy()
		next.Spec = bundletest.GuaranteedPod("", 0, strconv.Itoa(cpus)).Spec
		strategy := rollout.StrategyFor(pod)
		question := rollout.Rollout{Cluster: facts.SchedulerView(s), Strategy: strategy, Old: facts.ReplicasOf(pod), New: next, NewRevision: true}

		fits := int64(scene.replicas*cpus) <= b.Object().Status.Allocatable.Cpu().Value()
		seen[fits]++
		if obstacle := question.Check().Obstacle(); strategy.Absent != scene.replicas-running || (obstacle == nil) != fits {
			t.Errorf("%d of %d replicas run, and get %d CPUs: %d are absent, obstacle %+v", running, scene.replicas, cpus, strategy.Absent, obstacle)
		}
	}
	if len(seen) != 2 {
		t.Errorf("not every outcome was generated: %v", seen)
	}
}
