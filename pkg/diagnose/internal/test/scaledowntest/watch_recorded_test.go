package scaledowntest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/test/cases"
)

// recordedWatch is a run of verify on a pool or a node, from the recorded cases.
type recordedWatch struct {
	files   fstest.MapFS
	options diagnose.NodeWatchOptions
}

func recordedWatches(t *testing.T) map[string]recordedWatch {
	t.Helper()
	watches := map[string]recordedWatch{}
	for _, run := range cases.Runs() {
		bundle, args := run.Bundle()
		if bundle == "" || args[0] != "verify" || watchedSubject(args[1]).Kind == "" || run.MayFail() {
			continue
		}
		watch := recordedWatch{fstest.MapFS{}, diagnose.NodeWatchOptions{Of: watchedSubject(args[1])}}
		if i := slices.Index(args, "--target"); i >= 0 {
			watch.options.Target = args[i+1]
		}
		for name, data := range must[map[string][]byte](t)(cases.Files(bundle)) {
			watch.files[name] = &fstest.MapFile{Data: data}
		}
		watches[run.Name()] = watch
	}
	if len(watches) < 8 {
		t.Fatalf("only %d recorded watches", len(watches))
	}
	return watches
}

func (w recordedWatch) open(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	return must[*snapshot.Snapshot](t)(snapshot.FromFS(w.files))
}

func (w recordedWatch) verify(t *testing.T) report.Report {
	t.Helper()
	return must[report.Report](t)(diagnose.WatchedNodes(w.open(t), w.options))
}

// appendItems adds objects to a list of a bundle, if it has that list.
func appendItems[T any](t *testing.T, files fstest.MapFS, resource string, items []T) {
	t.Helper()
	file := files["cluster/"+resource+".json"]
	if file == nil {
		return
	}
	var stored struct{ Items []any }
	if err := json.Unmarshal(file.Data, &stored); err != nil {
		t.Fatal(err)
	}
	for _, item := range items {
		stored.Items = append(stored.Items, item)
	}
	list(t, files, resource, stored.Items)
}

// troubledPool returns the pool "other", whose pods were evicted at some of the given times, and are now Pending or crash.
func troubledPool(random *rand.Rand, byKarpenter bool, times []time.Time) *world {
	const name = "other"
	selector := map[string]string{"tenant": name}
	taints := []corev1.Taint{{Key: "tenant", Effect: corev1.TaintEffectNoSchedule}}
	dedicated := func(node *corev1.Node, _ *karpenter.NodeClaim) {
		maps.Copy(node.Labels, selector)
		node.Spec.Taints = taints
	}
	w := newWorld()
	if byKarpenter {
		w.node(name, "other-node", dedicated).pool(name, func(pool *karpenter.NodePool) {
			pool.Spec.Template.Metadata.Labels = selector
			pool.Spec.Template.Spec.Taints = taints
		})
	} else {
		w.node("", "other-node", dedicated, inGroup(name))
	}
	for i := range 2 + random.IntN(3) {
		ago := now.Sub(times[random.IntN(len(times))])
		set := fmt.Sprint("tenant", i)
		w.pod("", set+"-0", owned("apps/v1", "StatefulSet"), startingFor(ago-time.Second, corev1.PodPending), func(pod *corev1.Pod) {
			pod.Labels = selector
			pod.OwnerReferences[0].Name = set
			pod.Spec.NodeSelector = selector
			pod.Spec.Tolerations = []corev1.Toleration{{Key: "tenant", Operator: corev1.TolerationOpExists}}
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable}}
			if i%2 == 1 {
				pod.Spec.NodeName = "other-node"
				crashing(ago - time.Second)(pod)
			}
		})
		event := &w.event("Pod", set+"-0", "Evicted", "Evicted pod: Underutilized", ago).Events[i]
		event.Namespace = "shop"
		event.InvolvedObject.Namespace = "shop"
		event.InvolvedObject.UID = types.UID("evicted-" + set)
		if !byKarpenter {
			event.Reason = "ScaleDown"
			event.Message = "deleting pod for node scale down"
			event.Source.Component = autoscaler.EventSource
		}
	}
	return w
}

// withTroubledPool returns the watch with another pool, whose evictions coincide with the recorded ones.
func (w recordedWatch) withTroubledPool(t *testing.T, random *rand.Rand) recordedWatch {
	t.Helper()
	s := w.open(t)
	times := []time.Time{s.Manifest().CapturedAt.Add(-minutes(1 + random.IntN(50)))}
	for _, event := range s.EventsFor("Evicted", "ScaleDown") {
		times = append(times, facts.LastSeen(*event))
	}
	w.files = maps.Clone(w.files)
	status := w.files[scaledown.StatusFile]
	other := troubledPool(random, status == nil, times)
	appendItems(t, w.files, "nodepools.karpenter.sh", other.Pools)
	appendItems(t, w.files, "nodeclaims.karpenter.sh", other.Claims)
	appendItems(t, w.files, "nodes", other.Nodes)
	appendItems(t, w.files, "pods", other.Pods)
	appendItems(t, w.files, "events", other.Events)
	if status != nil {
		w.files[scaledown.StatusFile] = &fstest.MapFile{Data: withOtherGroup(t, status.Data)}
	}
	return w
}

func withOtherGroup(t *testing.T, status []byte) []byte {
	t.Helper()
	var fields map[string]any
	var other []any
	if err := errors.Join(yaml.Unmarshal(status, &fields), yaml.Unmarshal([]byte(group("other", 1, 1)), &other)); err != nil {
		t.Fatal(err)
	}
	fields["nodeGroups"] = append(fields["nodeGroups"].([]any), other...)
	return must[[]byte](t)(yaml.Marshal(fields))
}

func TestSweepUnrelatedPoolChangesNoVerdict(t *testing.T) {
	verdictOf := func(r report.Report) string {
		nodes := r.Verification.Nodes
		return fmt.Sprintln(r.Answer.State, r.Answer.Reason, r.Answer.Action, nodes.ReadyPods, nodes.WaitingPods)
	}
	for name, watch := range recordedWatches(t) {
		want := verdictOf(watch.verify(t))
		for seed := range uint64(4) {
			busy := watch.withTroubledPool(t, rand.New(rand.NewPCG(seed, 2044)))
			if got := verdictOf(busy.verify(t)); got != want {
				t.Errorf("%s, seed %d: %swant %s", name, seed, got, want)
			}
			busy.options = diagnose.NodeWatchOptions{Of: watchedSubject("nodepool/other"), Target: "nodes=1"}
			if answer := busy.verify(t).Answer; answer.Action == report.ActionOK {
				t.Errorf("%s, seed %d: the other pool's own answer is OK", name, seed)
			}
		}
	}
}

// replacesEvictedPod reports whether a Ready pod was created as one of the same controller was evicted.
func replacesEvictedPod(s *snapshot.Snapshot, pod *corev1.Pod) bool {
	return scaledown.HasReadyStatus(pod, corev1.ConditionTrue) && slices.ContainsFunc(s.EventsFor("Evicted", "ScaleDown"), func(event *corev1.Event) bool {
		sameController := strings.HasPrefix(event.InvolvedObject.Name, scaledown.ControllerOf(pod).Name+"-")
		return sameController && pod.CreationTimestamp.Sub(facts.LastSeen(*event)).Abs() < 5*time.Second
	})
}

func TestSweepBrokenMovedPodIsNeverFixed(t *testing.T) {
	broken := 0
	for name, watch := range recordedWatches(t) {
		if watch.verify(t).Answer.State != report.StateFixed {
			continue
		}
		cluster := diagnose.ReadRemoval(watch.open(t), diagnose.Options{}).Cluster
		for i := range cluster.Pods {
			pod := &cluster.Pods[i]
			if scaledown.PoolOf(cluster, pod.Spec.NodeName) != watch.options.Of.Name || !disruption.IsReschedulable(pod) || !replacesEvictedPod(cluster.Snap, pod) {
				continue
			}
			age := now.Sub(pod.CreationTimestamp.Time)
			unscheduled := func(pod *corev1.Pod) {
				startingFor(age, corev1.PodPending)(pod)
				pod.Spec.NodeName = ""
			}
			for way, damage := range []func(*corev1.Pod){crashing(age), startingFor(age, corev1.PodRunning), unscheduled} {
				pods := slices.Clone(cluster.Pods)
				damage(&pods[i])
				damaged := recordedWatch{maps.Clone(watch.files), watch.options}
				list(t, damaged.files, "pods", pods)
				broken++
				if damaged.withTroubledPool(t, rand.New(rand.NewPCG(uint64(i), 2042))).verify(t).Answer.State == report.StateFixed {
					t.Errorf("%s: fixed, with %s broken in way %d", name, pod.Name, way)
				}
			}
		}
	}
	if broken < 9 {
		t.Errorf("only %d pods were broken", broken)
	}
}
