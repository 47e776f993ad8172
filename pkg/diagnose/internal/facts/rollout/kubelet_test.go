package rollout_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
)

// askAbout replaces the replicas of the bundle's first pod by pods with this many CPUs.
func askAbout(b *bundletest.Bundle, cpus int) rollout.Admission {
	s := b.Open()
	pod := facts.NewPodWithoutCgroups(facts.NewNode(s, b.Node, time.Time{}), b.Pod())
	next := b.Pod().DeepCopy()
	next.Spec = bundletest.GuaranteedPod("", 0, strconv.Itoa(cpus)).Spec
	question := rollout.Rollout{Cluster: facts.SchedulerView(s), Strategy: rollout.StrategyOf(pod.Workload()), Old: facts.ReplicasOf(pod), New: next, NewRevision: true}
	return question.AskKubelets(rollout.ReadKubelets(s))
}

// The scheduler counts the free CPUs of both NUMA nodes, and the kubelet those of each.
func TestKubeletObstacleFollowsFromFreeCPUs(t *testing.T) {
	random := rand.New(rand.NewPCG(110, 3))
	seen := map[[2]bool]int{}
	for range 150 {
		scene, held := randomScene(random, "new")
		surges := random.IntN(4) > 0
		if !surges {
			scene.strategy.Type = appsv1.RecreateDeploymentStrategyType
		}
		rejects := func(released int) bool {
			return scene.cpus <= scene.free(0)+scene.free(1)+released && scene.cpus > max(scene.free(0), scene.free(1)+released)
		}
		want := [2]bool{rejects(held), surges && !rejects(held) && rejects(0)}
		seen[want]++

		b := scene.bundle(t)
		unread := *b.Object().DeepCopy()
		unread.Name = "n2"
		b.Nodes = append(b.Nodes, unread)
		admission := askAbout(b, scene.cpus)
		obstacle := admission.Obstacle
		got := [2]bool{obstacle != nil && !obstacle.OfSurge, obstacle != nil && obstacle.OfSurge}
		if got != want || !slices.Equal(admission.Unread, []string{"n2"}) {
			t.Errorf("%d CPUs for %d, with %v used: lasting and surge obstacle %v, want %v; unread %v", scene.cpus, held, scene.used, got, want, admission.Unread)
		}
	}
	if len(seen) != 3 {
		t.Errorf("not every outcome was generated: %v", seen)
	}
}

func TestAnotherNodeWithRoomThatRejects(t *testing.T) {
	for _, cordoned := range []bool{false, true} {
		scene := &numaScene{cpus: 6}
		scene.run("new", 6, 1)
		b := scene.bundle(t)
		small := bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-7", nil)(t)
		for name, content := range small.Files {
			b.Files[strings.Replace(name, "/n1/", "/n2/", 1)] = content
		}
		small.Object().Name = "n2"
		small.Object().Spec.Unschedulable = cordoned
		b.Nodes = append(b.Nodes, *small.Object())
		if obstacle := askAbout(b, 6).Obstacle; (obstacle == nil) != cordoned || (obstacle != nil && !obstacle.Elsewhere) {
			t.Errorf("cordoned %t: %+v", cordoned, obstacle)
		}
	}
}

// The first two replicas take one NUMA node each, and leave 2 and 3 CPUs for the third.
func TestEveryReplicaOfANodeIsAdmitted(t *testing.T) {
	scene := &numaScene{cpus: 1, replicas: 3}
	for range 3 {
		scene.run("new", 1, 1)
	}
	for cpus, rejected := range map[int]bool{3: false, 5: true} {
		if obstacle := askAbout(scene.bundle(t), cpus).Obstacle; (obstacle != nil) != rejected {
			t.Errorf("%d CPUs: %+v", cpus, obstacle)
		}
	}
}
