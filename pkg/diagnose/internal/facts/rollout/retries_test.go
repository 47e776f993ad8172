package rollout_test

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func (s *numaScene) retry(node string) {
	pod := s.add("new", s.cpus)
	pod.Spec.NodeName = node
	pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
}

func explainPod(t *testing.T, b *bundletest.Bundle, name string) report.Report {
	t.Helper()
	r, err := diagnose.Pod(b.Open(), "ns", name, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A list of pods can show any number of a loop's next pods, with or without a node.
func TestFixIsTheSameAtEachMomentOfALoop(t *testing.T) {
	random := rand.New(rand.NewPCG(130, 1))
	for range 12 {
		scene := &numaScene{cpus: 3 + random.IntN(3), replicas: 2}
		scene.run("new", scene.cpus, 1)
		for numa := range 2 {
			if spare := scene.free(numa) - scene.cpus + 1; spare > 0 {
				scene.run("", spare, numa)
			}
		}
		rejected := scene.reject(3)
		want := explainPod(t, scene.bundle(t), rejected).Answer.Fix.Changes
		for retries := range 3 {
			scene.retry([]string{"n1", "n1", ""}[random.IntN(3)])
			got := explainPod(t, scene.bundle(t), rejected).Answer.Fix.Changes
			if len(got) == 0 || !reflect.DeepEqual(got, want) {
				t.Errorf("%d CPUs beside %d retries: got %v, want %v", scene.cpus, retries+1, got, want)
			}
		}
	}
}

// Three replicas of 2 CPUs are rejected, beside a neighbor. With 3 CPUs each, the last new pod needs 11 beside the last retry.
func TestLastNewPodMeetsTheLastRetry(t *testing.T) {
	for free, hangs := range map[int]bool{10: true, 11: false} {
		scene := &numaScene{cpus: 2, replicas: 3}
		scene.reject(1)
		scene.retry("n1")
		scene.run("", int(scene.bundle(t).Object().Status.Allocatable.Cpu().Value())-free, 1)
		b := scene.bundle(t)
		pod := facts.NewPodWithoutCgroups(facts.NewNode(b.Open(), b.Node, time.Time{}), &scene.pods[0])
		next := pod.Object.DeepCopy()
		next.Spec = bundletest.GuaranteedPod("", 0, "3").Spec
		question := rollout.Rollout{Cluster: facts.TrialCluster(pod), Strategy: rollout.StrategyFor(pod), Old: facts.ReplicasOf(pod), New: next, NewRevision: true}
		if obstacle := question.Check().Obstacle(); obstacle.NeedsOldPodsFirst() != hangs || (obstacle != nil) != hangs {
			t.Errorf("%d free CPUs: %+v", free, obstacle)
		}
	}
}

// The node has room for five replicas of 3 CPUs, and for six of 2.
func TestSizeOfARunningPodLeavesRoomForAllReplicas(t *testing.T) {
	for replicas, want := range map[int]string{4: "3", 6: "2"} {
		scene := &numaScene{cpus: 2, replicas: replicas}
		for range replicas {
			scene.add("new", 2).Spec = bundletest.GuaranteedPod("", 0, "2200m").Spec
		}
		b := scene.bundle(t)
		for _, name := range []string{"cluster/deployments.json", "cluster/replicasets.json"} {
			b.Files[name] = strings.ReplaceAll(b.Files[name], `"cpu":"2"`, `"cpu":"2200m"`)
		}
		findings := explainPod(t, b, scene.pods[0].Name).Findings
		advised := findings[slices.IndexFunc(findings, func(f report.Finding) bool { return f.Code == report.SharedFractionalCPU })].Remedies[0]
		setsCPUs := func(c change.FieldChange) bool { return c.Field == "requests.cpu" && c.New == want }
		if advised.Command == "" || !slices.ContainsFunc(advised.Changes, setsCPUs) {
			t.Errorf("%d replicas: got %v, want %s CPUs", replicas, advised.Changes, want)
		}
	}
}

// One of three replicas runs. With 6 CPUs each, the third would lose the room that it has now.
func TestNoCommandTakesTheRoomOfAWantedReplica(t *testing.T) {
	for cpus, hasCommand := range map[string]bool{"3": true, "6": false} {
		scene := &numaScene{cpus: 2, replicas: 3}
		scene.run("new", 2, 1)
		scene.reject(1)
		scene.retry("n1")
		b := scene.bundle(t)
		pod := facts.NewPodWithoutCgroups(facts.NewNode(b.Open(), b.Node, time.Time{}), &scene.pods[0])
		size := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpus)}
		if advised := fix.CheckChange(fix.Recreate(pod, "app", "", size, size))[0]; advised.Steps.Runnable() != hasCommand {
			t.Errorf("%s CPUs: %s", cpus, advised.Summary)
		}
	}
}

// A rollout to 3 CPUs has just deleted one of four replicas. The node has room for four of 2 CPUs but not of 4, which needs no node files.
func TestWholeCoresLeaveRoomWithoutNodeFiles(t *testing.T) {
	scene := &numaScene{cpus: 3, replicas: 4}
	scene.run("", 2, 0)
	for range 3 {
		scene.run("old", 2, 1)
	}
	scene.run("old", 2, 0).DeletionTimestamp = &scene.pods[0].CreationTimestamp
	rejected := scene.add("new", 3)
	rejected.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "SMTAlignmentError", Message: "Pod was rejected: SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2"}
	b := scene.bundle(t)
	maps.DeleteFunc(b.Files, func(name, _ string) bool { return strings.HasPrefix(name, "nodes/") })
	r := explainPod(t, b, rejected.Name)
	if !strings.Contains(r.Answer.Fix.Command, "--access=node") {
		t.Errorf("want the run that reads the node's files first, got %q", r.Answer.Fix.Command)
	}
	changes := r.Findings[r.LeadIndex()].Remedies[1].Changes
	if !slices.ContainsFunc(changes, func(c change.FieldChange) bool { return c.Field == "requests.cpu" && c.New == "2" }) {
		t.Errorf("got %v", changes)
	}
}

func TestLoopOnASlowNodeAsksForMoreTime(t *testing.T) {
	scene := &numaScene{cpus: 5, replicas: 2}
	rejected := scene.reject(4)
	b := scene.bundle(t)
	maps.DeleteFunc(b.Files, func(name, _ string) bool { return strings.HasPrefix(name, "nodes/") })
	b.Files["gaps.json"] = `[{"path": "nodes/n1/root", "reason": "Timeout", "request": "read node files", "node": "n1"}]`
	if answer := explainPod(t, b, rejected).Answer; answer.Code != report.TopologyAffinityRefused || !strings.Contains(answer.Fix.Command, "--timeout") {
		t.Errorf("%s: %s", answer.Code, answer.Fix.Command)
	}
}
