package scaledowntest

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify/nodes"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// watchOf parses a printed verify command.
func watchOf(t *testing.T, command string) diagnose.NodeWatchOptions {
	t.Helper()
	var subject, target, duration string
	if _, err := fmt.Sscanf(command, "kubectl noderes verify %s --target %s --for %s", &subject, &target, &duration); err != nil {
		t.Fatalf("%q: %v", command, err)
	}
	return diagnose.NodeWatchOptions{Of: watchedSubject(subject), Target: target, For: must[time.Duration](t)(time.ParseDuration(duration))}
}

func watchedSubject(argument string) report.Subject {
	resource, name, _ := strings.Cut(argument, "/")
	return report.Subject{Kind: map[string]string{"node": "Node", "nodepool": "NodePool"}[resource], Name: name}
}

// withoutNodes returns a copy of the world in which the nodes and their pods are gone.
func (w *world) withoutNodes(names ...string) *world {
	after := *w
	after.Nodes = slices.DeleteFunc(slices.Clone(w.Nodes), func(node corev1.Node) bool { return slices.Contains(names, node.Name) })
	after.Claims = slices.DeleteFunc(slices.Clone(w.Claims), func(claim karpenter.NodeClaim) bool { return slices.Contains(names, claim.Status.NodeName) })
	after.Pods = slices.DeleteFunc(slices.Clone(w.Pods), func(pod corev1.Pod) bool { return slices.Contains(names, pod.Spec.NodeName) })
	return &after
}

func verdictAfter(t *testing.T, o diagnose.NodeWatchOptions, clusters ...*scaledown.Cluster) nodes.Verdict {
	t.Helper()
	watch := must[*nodes.Watch](t)(nodes.New(o.Of, o.Target, o.For))
	for _, cluster := range clusters {
		if err := watch.Observe(answers.NewCluster(cluster)); err != nil {
			t.Fatal(err)
		}
	}
	return watch.Judge()
}

// Every fix that frees nodes prints a verify command. That fails without the fix, waits with it, and is fixed once the nodes are gone,
// whether or not it saw them go.
func TestPrintedVerifyFollowsItsFix(t *testing.T) {
	fixes := map[string]int{}
	for seed := range uint64(40) {
		byKarpenter := seed%2 == 0
		w := wasteful(rand.New(rand.NewPCG(seed, 7)), byKarpenter, 3+int(seed%5))
		s := w.open(t)
		for _, r := range []report.Report{must[report.Report](t)(diagnose.NodePool(s, "a", diagnose.Options{})), must[report.Report](t)(diagnose.Node(s, "n0", diagnose.Options{}))} {
			outcome := fixCheck(r)
			promisesNothing := len(outcome.Frees) == 0 || (outcome.MayStay && outcome.ShrinksAnyway)
			if !promisesNothing {
				fixes[fmt.Sprint(r.Kind, byKarpenter)]++
				t.Run(fmt.Sprint(r.Kind, seed), func(t *testing.T) { checkPrintedVerify(t, w, r.Answer.Fix) })
			}
		}
	}
	if len(fixes) < 4 {
		t.Errorf("not every question had a fix under both autoscalers: %v", fixes)
	}
}

func checkPrintedVerify(t *testing.T, w *world, fix *report.Fix) {
	o := watchOf(t, fix.Verify)
	before := diagnose.ReadRemoval(w.open(t), diagnose.Options{}).Cluster
	control := must[report.Report](t)(diagnose.WatchedNodes(before.Snap, o))
	atRest := len(before.Settlement().Removes) == 0
	if state := control.Answer.State; state == report.StateFixed || (atRest && state != report.StateFailing) {
		t.Errorf("%s without the fix: %s, %s", fix.Verify, state, control.Answer.Reason)
	}
	edited := must[*scaledown.Cluster](t)(before.After(fix.Edits))
	if v := verdictAfter(t, o, edited); v.Reason != nodes.InProgress {
		t.Errorf("%s with the fix: %s", fix.Verify, v.Reason)
	}
	var removed []string
	for name := range edited.Settlement().Removes {
		removed = append(removed, name)
	}
	settled := diagnose.ReadRemoval(w.withoutNodes(removed...).open(t), diagnose.Options{}).Cluster
	for _, seen := range [][]*scaledown.Cluster{{before, settled}, {settled}} {
		if v := verdictAfter(t, o, seen...); v.Reason != nodes.NodesWent {
			t.Errorf("%s without %v, after %d readings: %s", fix.Verify, removed, len(seen), v.Reason)
		}
	}
}

// threeThinNodes has one small pod on each node.
func threeThinNodes(edits ...func(*corev1.Pod)) *world {
	w := newWorld()
	w.pool("a")
	for i := range 3 {
		w.node("a", fmt.Sprint("n", i)).pod(fmt.Sprint("n", i), fmt.Sprint("web-", i), edits...)
	}
	return w
}

func startingFor(age time.Duration, phase corev1.PodPhase) func(*corev1.Pod) {
	return func(pod *corev1.Pod) {
		pod.CreationTimestamp = metav1.NewTime(now.Add(-age))
		pod.Status = corev1.PodStatus{Phase: phase}
	}
}

func TestVerdictsOnNodes(t *testing.T) {
	kept := func() *world { return threeThinNodes(protected("true")) }
	closed := threeThinNodes()
	inBlockingWindow(closed)
	closedAndKept := kept()
	inBlockingWindow(closedAndKept)
	for name, c := range map[string]struct {
		subject, target string
		now             *world
		want            report.Reason
	}{
		"another blocker keeps the rest":   {"nodepool/a", "nodes=2", kept().withoutNodes("n0"), nodes.NodesWent},
		"at rest within the range":         {"nodepool/a", "nodes=1-2", kept().withoutNodes("n0"), nodes.NodesWent},
		"still moving within the range":    {"nodepool/a", "nodes=1-2", threeThinNodes().withoutNodes("n0"), nodes.InProgress},
		"at rest above the target":         {"nodepool/a", "nodes=1", kept().withoutNodes("n0"), nodes.StillKept},
		"no target, and a node went":       {"nodepool/a", "", kept().withoutNodes("n0"), nodes.NodesWent},
		"no target, and none went":         {"nodepool/a", "", kept(), nodes.StillKept},
		"no price to compare":              {"nodepool/a", "cost=100", kept(), nodes.NotForecast},
		"the fix is being rolled out":      {"nodepool/a", "nodes=1", kept().pod("n0", "web-new", startingFor(time.Second, corev1.PodPending)), nodes.PodsChanging},
		"a closed window":                  {"nodepool/a", "nodes=1", closed, nodes.NotDueYet},
		"a blocker that outlasts a window": {"node/n0", "gone", closedAndKept, nodes.StillKept},
		"a moved pod starts":               {"node/n0", "", kept().withoutNodes("n0").pod("", "web-new", startingFor(time.Second, corev1.PodPending)), nodes.PodsNotReady},
		"a moved pod stays Pending":        {"node/n0", "", kept().withoutNodes("n0").pod("", "web-new", startingFor(3*time.Minute, corev1.PodPending)), nodes.PodsPending},
		"a pod was Pending before":         {"node/n0", "", kept().withoutNodes("n0").pod("", "web-new", startingFor(time.Hour, corev1.PodPending)), nodes.NodesWent},
	} {
		o := diagnose.NodeWatchOptions{Of: watchedSubject(c.subject), Target: c.target}
		start := diagnose.ReadRemoval(kept().open(t), diagnose.Options{At: now.Add(-5 * time.Minute)}).Cluster
		record := must[[]byte](t)(json.Marshal(verdictAfter(t, o, start).Record))
		last := must[*snapshot.Snapshot](t)(c.now.open(t).WithFile(workload.WatchFile, record))
		r := must[report.Report](t)(diagnose.WatchedNodes(last, o))
		if faults := bundletest.GrammarFaults(r); r.Answer.Reason != c.want || len(faults) > 0 {
			t.Errorf("%s: %s, want %s; %v", name, r.Answer.Reason, c.want, faults)
		}
	}
}

func TestNodesThatWentAreNoFixWhilePodsAreMissing(t *testing.T) {
	for existing, want := range map[int32]report.Reason{2: nodes.PodsMissing, 3: nodes.NodesWent} {
		w := threeThinNodes(ofDeployment).withTemplate(nil)
		w.Deployments[0].Spec.Replicas = new(int32(3))
		w.Deployments[0].Status.Replicas = existing
		o := diagnose.NodeWatchOptions{Of: watchedSubject("node/n0")}
		if got := verdictAfter(t, o, w.read(t).Cluster, w.withoutNodes("n0").read(t).Cluster).Reason; got != want {
			t.Errorf("%d of 3 pods exist: %s, want %s", existing, got, want)
		}
	}
}

func TestUnidentifiedNodesDoNotCountAsGone(t *testing.T) {
	w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler")
	for i := range 4 {
		w.node("", fmt.Sprint("n", i))
	}
	w.status(group("blue", 2, 0), group("green", 2, 0))
	o := diagnose.NodeWatchOptions{Of: watchedSubject("nodepool/blue"), Target: "nodes=1"}
	if got := verdictAfter(t, o, w.read(t).Cluster).Reason; got != nodes.NotForecast {
		t.Errorf("got %s, want %s", got, nodes.NotForecast)
	}
}

func TestNodeClaimDoesNotCountAsAGoneNode(t *testing.T) {
	w := threeThinNodes()
	o := diagnose.NodeWatchOptions{Of: watchedSubject("node/" + w.Claims[0].Name), Target: "gone"}
	if r, err := diagnose.WatchedNodes(w.open(t), o); err == nil {
		t.Errorf("got %s, want an error", r.Answer.State)
	}
}

func TestUnreadPDBsDoNotMakeAPoolFixed(t *testing.T) {
	w := threeThinNodes().lived(50, "", 20, "Underutilized")
	w.PDBs = nil
	v := verdictAfter(t, diagnose.NodeWatchOptions{Of: watchedSubject("nodepool/a")}, w.read(t).Cluster)
	if left := v.Verification().Nodes.Left; v.Reason != nodes.NotForecast || left != 1 {
		t.Errorf("got %s after %d nodes left, want %s after 1", v.Reason, left, nodes.NotForecast)
	}
}
