package diagnose

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/alloc/trace"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// nodeHistory runs the kubelet's managers while pods come and go, and remembers what each pod met.
type nodeHistory struct {
	t       *testing.T
	random  *rand.Rand
	kubelet *node.Node
	minute  int
	running []corev1.Pod
	ended   []corev1.Pod
	met     map[string][]trace.Choice
}

func (h *nodeHistory) add() {
	h.minute++
	pod := bundletest.GuaranteedPod(fmt.Sprint("p", h.minute), h.minute, fmt.Sprint(2+2*h.random.IntN(4)))
	var record trace.Trace
	result, err := h.kubelet.Admit(node.Pod{Pod: pod.DeepCopy()}, &record)
	if err := errors.Join(err, h.kubelet.Collect()); err != nil {
		h.t.Fatal(err)
	}
	if result.Admit {
		h.running = append(h.running, pod)
		h.met[pod.Name] = record.Choices()
	}
}

func (h *nodeHistory) remove(staysListed bool) {
	h.minute++
	i := h.random.IntN(len(h.running))
	pod := h.running[i]
	h.running = slices.Delete(h.running, i, i+1)
	h.kubelet.Remove(string(pod.UID))
	if err := h.kubelet.Collect(); err != nil {
		h.t.Fatal(err)
	}
	if staysListed {
		end := &corev1.ContainerStateTerminated{StartedAt: *pod.Status.StartTime, FinishedAt: bundletest.GuaranteedPod("", h.minute, "1").CreationTimestamp}
		pod.Status.Phase = corev1.PodSucceeded
		pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: end}
		h.ended = append(h.ended, pod)
	}
}

// generateHistory starts six pods, and then replaces one to five of them.
func generateHistory(t *testing.T, seed uint64, staysListed bool) (*nodeHistory, *snapshot.Snapshot) {
	h := &nodeHistory{t: t, random: rand.New(rand.NewPCG(seed, 0)), met: map[string][]trace.Choice{}}
	machine := bundletest.AdjacentThreads(32+16*h.random.IntN(2), 2, 16, 16)
	settings := map[string]any{"reservedSystemCPUs": "0-1", "topologyManagerPolicy": []string{"single-numa-node", "best-effort", "none"}[h.random.IntN(3)]}
	config, err := kubelet.Of(facts.NewNode(bundletest.OnMachine(machine, settings, "", nil)(t).Open(), "n1", time.Time{})).ManagerConfig()
	if err == nil {
		h.kubelet, err = node.Start(config, node.State{})
	}
	if err != nil {
		t.Fatal(err)
	}
	for range 6 {
		h.add()
	}
	for range 1 + h.random.IntN(5) {
		surges := h.random.IntN(2) == 0
		if surges {
			h.add()
		}
		h.remove(staysListed)
		if !surges {
			h.add()
		}
	}
	state := h.kubelet.CPU.State
	entries := map[string]map[string]string{}
	for uid, containers := range state.Entries {
		entries[uid] = map[string]string{"app": containers["app"].String()}
	}
	return h, bundletest.OnMachine(machine, settings, state.Default.String(), entries, slices.Concat(h.running, h.ended)...)(t).Open()
}

// tableCounts sorts pods by what their table of the admission is.
type tableCounts struct{ facts, trueReplays, falseReplays, none int }

func countTables(t *testing.T, histories uint64, staysListed bool) (counts tableCounts) {
	for seed := range histories {
		h, s := generateHistory(t, seed, staysListed)
		n := facts.NewNode(s, "n1", time.Time{})
		for i, pod := range h.running {
			_, _, decision := answerWithDecision(facts.NewPod(n, &h.running[i]), Options{Placement: true})
			isTrue := decision != nil && reflect.DeepEqual(decision.Choices, h.met[pod.Name])
			switch {
			case decision == nil:
				counts.none++
			case decision.Basis == report.BasisReplayed && isTrue:
				counts.trueReplays++
			case decision.Basis == report.BasisReplayed:
				counts.falseReplays++
			case isTrue:
				counts.facts++
			default:
				t.Errorf("seed %d, %s: %s shows %+v, but the pod met %+v", seed, pod.Name, decision.Basis, decision.Choices, h.met[pod.Name])
			}
		}
	}
	t.Logf("%+v", counts)
	return counts
}

func TestSweepPastIsAFactOnlyIfItIsTrue(t *testing.T) {
	if counts := countTables(t, 200, false); counts.facts == 0 || counts.falseReplays == 0 {
		t.Errorf("the histories do not test the difference between a fact and a replay: %+v", counts)
	}
}

func TestPastCountsListedPods(t *testing.T) {
	if counts := countTables(t, 50, true); counts.falseReplays+counts.none > 0 {
		t.Errorf("no pod was deleted, but not every table is true: %+v", counts)
	}
}
