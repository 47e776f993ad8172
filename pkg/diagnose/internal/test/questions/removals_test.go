package questions

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// removalScenes have what removed the pods of each recorded scene's workload, and its node if that is gone, as "actor cause".
var removalScenes = []struct{ id, workload, pods, node, ofNode string }{
	{"preempted", "orders", "Scheduler Preempted", "", ""},
	{"node-unreachable", "catalog", "TaintManager Tainted", "", ""},
	{"node-deleted", "gateway", " NodeDeleted", "worker-54a", " NodeDeleted"},
	{"scaled-in", "profile", "Deployment ScaledIn", "", ""},
	{"replaced-by-a-rollout", "basket", "Deployment Rollout", "", ""},
	{"deleted-by-hand", "invoice", " Unknown", "", ""},
	{"statefulset-pod-returns-under-its-name", "ledger", "Scheduler Preempted", "", ""},
	{"evicted-for-node-pressure", "render", "Kubelet NodePressure", "", ""},
	{"node-shutdown", "tracker", "Kubelet Shutdown", "ip-10-0-63-11.ec2.internal", "Kubelet Shutdown"},
	{"karpenter-consolidation", "web", "Karpenter Underutilized", "node-64b", "Karpenter Underutilized"},
	{"karpenter-expiry", "web", "Karpenter Expired", "node-66a", "Karpenter Expired"},
	{"karpenter-spot-interruption", "pricing", "Karpenter Interrupted", "ip-10-0-67-11.ec2.internal", "Karpenter Interrupted"},
	{"karpenter-node-repair", "reviews", "Karpenter Unhealthy", "ip-10-0-68-11.ec2.internal", "Karpenter Unhealthy"},
	{"descheduled", "coupons", "Descheduler Descheduled", "", ""},
	{"termination-handler-spot-interruption", "tiles", "TerminationHandler Interrupted", "ip-10-0-72-11.ec2.internal", "TerminationHandler Interrupted"},
	{"kured-reboot", "router", "Kured Rebooted", "", ""},
	{"eks-node-group-upgrade", "portal", "EKS Upgraded", "ip-10-0-74-11.ec2.internal", "EKS Upgraded"},
	{"rollout-beside-a-spot-interruption", "booking", "Deployment Rollout", "ip-10-0-86-12.ec2.internal", "Karpenter Interrupted"},
	{"rollout-after-a-rejected-eviction", "quotes", "Deployment Rollout", "", ""},
}

func openScene(t *testing.T, id string) *snapshot.Snapshot {
	t.Helper()
	return bundletest.OpenCase(t, "removals/"+id+"/bundle")
}

// removalsOf asks by a present pod of the workload, by each pod that this names, and by the node. The keys say which question it was.
func removalsOf(t *testing.T, s *snapshot.Snapshot, workload, node string) map[string]string {
	t.Helper()
	out := map[string]string{}
	add := func(question string, r report.Report) (names []string) {
		for _, f := range r.Findings {
			for _, removal := range f.Removals {
				if question != "node" || removal.Subject.Kind == "Node" {
					out[question+" "+removal.Subject.Name] = removal.Actor + " " + string(removal.Cause)
					names = append(names, removal.Subject.Name)
				}
			}
		}
		return names
	}
	pods, _ := s.Pods()
	i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Labels["app"] == workload })
	if i < 0 {
		t.Fatalf("no pod of %s", workload)
	}
	r, err := diagnose.Pod(s, pods[i].Namespace, pods[i].Name, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range add("workload", r) {
		r, err = diagnose.Pod(s, pods[i].Namespace, name, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		add("pod", r)
	}
	if node != "" {
		r, err = diagnose.Node(s, node, diagnose.Options{})
		if err != nil {
			t.Fatal(err)
		}
		add("node", r)
	}
	return out
}

func TestRemovalsOfRecordedScenes(t *testing.T) {
	for _, scene := range removalScenes {
		got := removalsOf(t, openScene(t, scene.id), scene.workload, scene.node)
		if len(got) < 2 {
			t.Errorf("%s: %v", scene.id, got)
		}
		for question, verdict := range got {
			if want := map[bool]string{false: scene.pods, true: scene.ofNode}[strings.HasPrefix(question, "node ")]; verdict != want {
				t.Errorf("%s, %s: %q, want %q", scene.id, question, verdict, want)
			}
		}
	}
}

// harmless are events about the scene's own pods and nodes that remove nothing.
var harmless = []corev1.Event{
	{InvolvedObject: corev1.ObjectReference{Kind: "Pod"}, Reason: "EvictionFailed", Action: "Descheduled", Message: "pod eviction from other node by sigs.k8s.io/descheduler failed"},
	{InvolvedObject: corev1.ObjectReference{Kind: "Pod"}, Reason: "TaintManagerEviction", Message: "Cancelling deletion of Pod"},
	{InvolvedObject: corev1.ObjectReference{Kind: "Pod"}, Reason: "Killing", Message: "Container app failed liveness probe, will be restarted"},
	{InvolvedObject: corev1.ObjectReference{Kind: "Pod"}, Reason: "Nominated", Source: corev1.EventSource{Component: "karpenter"}, Message: "Pod should schedule on: nodeclaim/general-bbbbb"},
	{InvolvedObject: corev1.ObjectReference{Kind: "Node"}, Reason: "DisruptionBlocked", Source: corev1.EventSource{Component: "karpenter"}, Message: "Pdb prevents pod evictions"},
	{InvolvedObject: corev1.ObjectReference{Kind: "Node"}, Reason: "ConsolidationCandidate", Source: corev1.EventSource{Component: "karpenter"}, Message: "Consolidation candidate: delete"},
	{InvolvedObject: corev1.ObjectReference{Kind: "Node"}, Reason: "EvictionThresholdMet", Source: corev1.EventSource{Component: "kubelet"}, Message: "Attempting to reclaim memory"},
}

// transplanted are the events of another scene, moved to the same namespace and time. Its workloads get names that start with the
// scene's own.
func transplanted(t *testing.T, from *snapshot.Snapshot, names *strings.Replacer, namespace string, shift time.Duration) (out []corev1.Event) {
	t.Helper()
	events, _ := from.Events()
	data, _ := json.Marshal(events)
	if err := json.Unmarshal([]byte(names.Replace(string(data))), &out); err != nil {
		t.Fatal(err)
	}
	for i := range out {
		e := &out[i]
		if e.InvolvedObject.Kind != "Node" && e.InvolvedObject.Namespace != "" {
			e.Namespace = namespace
			e.InvolvedObject.Namespace = namespace
		}
		for _, at := range []*time.Time{&e.FirstTimestamp.Time, &e.LastTimestamp.Time, &e.EventTime.Time} {
			if !at.IsZero() {
				*at = at.Add(shift)
			}
		}
	}
	return out
}

func withEvents(t *testing.T, s *snapshot.Snapshot, events []corev1.Event) *snapshot.Snapshot {
	t.Helper()
	b := snapshot.NewBuilder()
	data, _ := json.Marshal(corev1.EventList{APIVersion: "v1", Kind: "EventList", Items: events})
	err := b.Add("cluster/events.json", data)
	for _, resource := range []string{"pods", "nodes", "deployments", "replicasets", "statefulsets", "nodepools.karpenter.sh", "nodeclaims.karpenter.sh"} {
		if data, absent := s.File("cluster/" + resource + ".json"); absent == nil {
			err = errors.Join(err, b.Add("cluster/"+resource+".json", data))
		}
	}
	mixed, failed := b.Build(s.Manifest())
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	return mixed
}

func firstRemoval(t *testing.T, s *snapshot.Snapshot) time.Time {
	t.Helper()
	all := s.EventsFor("Killing", "Evicted", "RemovingNode")
	return slices.MinFunc(all, func(left, right *corev1.Event) int { return left.LastTimestamp.Compare(right.LastTimestamp.Time) }).LastTimestamp.Time
}

func TestUnrelatedEventsAddNoActor(t *testing.T) {
	const rounds = 8
	random := rand.New(rand.NewPCG(75, 1))
	scenes := make([]*snapshot.Snapshot, len(removalScenes))
	for i, scene := range removalScenes {
		scenes[i] = openScene(t, scene.id)
	}
	for i, scene := range removalScenes {
		s := scenes[i]
		own, _ := s.Events()
		pods, _ := s.Pods()
		namespace := pods[slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Labels["app"] == scene.workload })].Namespace
		want := removalsOf(t, s, scene.workload, scene.node)
		for round := range rounds {
			events := slices.Clone(own)
			for n := range 1 + random.IntN(3) {
				j := random.IntN(len(scenes))
				other := fmt.Sprintf("other%d", n)
				renames := []string{"worker-", other + "-w", "ip-10", other + "-ip", "node-6", other + "-n", "general-", other + "-"}
				into := "elsewhere" // where even the same names are those of other objects
				if random.IntN(4) > 0 {
					into = namespace
					renames = append(renames, removalScenes[j].workload, scene.workload+"-"+other)
				}
				shift := firstRemoval(t, s).Sub(firstRemoval(t, scenes[j])) - time.Duration(random.IntN(3)*random.IntN(20))*time.Second
				events = append(events, transplanted(t, scenes[j], strings.NewReplacer(renames...), into, shift)...)
			}
			for range 6 {
				e := harmless[random.IntN(len(harmless))]
				target := own[random.IntN(len(own))]
				if e.InvolvedObject.Kind == target.InvolvedObject.Kind {
					e.InvolvedObject = target.InvolvedObject
					e.Namespace = target.Namespace
					e.LastTimestamp = metav1.NewTime(firstRemoval(t, s).Add(-time.Duration(random.IntN(30)) * time.Second))
					events = append(events, e)
				}
			}
			random.Shuffle(len(events), func(a, b int) { events[a], events[b] = events[b], events[a] })
			for n := range events {
				events[n].Name = fmt.Sprint("event-", n)
			}
			got := removalsOf(t, withEvents(t, s, events), scene.workload, scene.node)
			for question, verdict := range got {
				// Another NodeClaim that ends at the same time makes it unknown which of the two had expired.
				if lessSpecific := want[question] == "Karpenter Expired" && verdict == "Karpenter Deleted"; verdict != want[question] && !lessSpecific {
					t.Errorf("%s, round %d, %s: %q, want %q", scene.id, round, question, verdict, want[question])
				}
			}
			if len(got) != len(want) {
				t.Errorf("%s, round %d: %v, want %v", scene.id, round, got, want)
			}
		}
	}
}

func TestOrdinaryRemovalsAreInfo(t *testing.T) {
	r, err := diagnose.Pod(openScene(t, "karpenter-consolidation"), "default", "web-696bbfc7bf-29gmc", diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if f := r.Findings[r.LeadIndex()]; f.Code != report.WorkloadEvicted || f.Severity != report.Info || len(f.Course.Spans) != 3 {
		t.Errorf("%+v", f)
	}
	// A rollout does not hide that nothing was measured.
	r, err = diagnose.Pod(openScene(t, "replaced-by-a-rollout"), "shop-57", "basket-6f5d559f4d-frmb6", diagnose.Options{})
	if err != nil || r.Answer.Role != report.RoleUnknown || !bundletest.HasCode(r.Findings, report.WorkloadEvicted) {
		t.Errorf("%v, %+v", err, r.Answer)
	}
}

func TestGoneNodeClaim(t *testing.T) {
	s := openScene(t, "karpenter-spot-interruption")
	r, ok := diagnose.GoneNodeClaim(s, "general-n8299", diagnose.Options{})
	if !ok || r.Answer.Reason != "Interrupted" || !slices.ContainsFunc(r.Findings[0].Removals, func(r report.Removal) bool { return r.Subject.Name == "pricing-5bf95dcd66-qwsng" }) {
		t.Errorf("%t, %+v", ok, r.Findings)
	}
	if _, ok := diagnose.GoneNodeClaim(s, "general-other", diagnose.Options{}); ok {
		t.Error("an answer without a trace")
	}
}
