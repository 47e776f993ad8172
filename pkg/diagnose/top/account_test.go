package top

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const gpu = "example.com/gpu"

func snapshotOfLists(t *testing.T, lists map[string]any, gaps ...snapshot.Gap) *snapshot.Snapshot {
	t.Helper()
	builder := snapshot.NewBuilder()
	for name, items := range lists {
		data, err := json.Marshal(map[string]any{"kind": "List", "items": items})
		if err := errors.Join(err, builder.Add("cluster/"+name+".json", data)); err != nil {
			t.Fatal(err)
		}
	}
	for _, missing := range gaps {
		builder.Gap(missing)
	}
	s, err := builder.Build(snapshot.Manifest{CapturedAt: time.Date(2026, 7, 14, 12, 0, 0, 0, time.UTC)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func amountsOf(milliCPU, mebibytes int64) corev1.ResourceList {
	return corev1.ResourceList{"cpu": *resource.NewMilliQuantity(milliCPU, resource.DecimalSI), "memory": *resource.NewQuantity(mebibytes<<20, resource.BinarySI)}
}

func requesting(name string, milliCPU, mebibytes int64) corev1.Container {
	return corev1.Container{Name: name, Resources: corev1.ResourceRequirements{Requests: amountsOf(milliCPU, mebibytes)}}
}

// generatedCluster is a random cluster. cpu has its totals, which are calculated as it is generated.
type generatedCluster struct {
	*rand.Rand
	nodes   []corev1.Node
	pods    []corev1.Pod
	metrics []any
	cpu     struct{ requested, daemonSets, used, idle, above, stranded, free int64 }
	room    report.Room
}

func (g *generatedCluster) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generatedCluster) addNode(name string) {
	const allocatable = 4000 // millicores and Mi
	const maxPods = 6
	node := corev1.Node{Name: name, Labels: map[string]string{"agentpool": []string{"", "a", "b"}[g.IntN(3)]}}
	node.Spec.Unschedulable = g.oneIn(8)
	notReady := g.oneIn(8)
	if notReady {
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
	}
	node.Status.Capacity = amountsOf(allocatable+g.Int64N(500), allocatable+g.Int64N(500))
	node.Status.Allocatable = amountsOf(allocatable, allocatable)
	node.Status.Allocatable["pods"] = *resource.NewQuantity(maxPods, resource.DecimalSI)
	node.Status.Allocatable[gpu] = *resource.NewQuantity(g.Int64N(3), resource.DecimalSI)
	taint := generatedTaints[g.IntN(len(generatedTaints))]
	node.Spec.Taints = taint.taints
	g.nodes = append(g.nodes, node)

	aboveBefore := g.cpu.above
	var cpu, memory int64
	pods := 1 + g.IntN(maxPods)
	for range pods {
		mebibytes := g.Int64N(1800)
		memory += mebibytes
		cpu += g.addPod(name, mebibytes)
	}
	if notReady || node.Spec.Unschedulable || pods == maxPods || 10*memory >= 9*allocatable {
		g.cpu.stranded += max(0, allocatable-cpu)
	} else {
		g.cpu.free += max(0, allocatable-cpu)
		g.divideFree(max(0, allocatable-cpu), g.cpu.above-aboveBefore, taint)
	}
	if !notReady && !node.Spec.Unschedulable && pods < maxPods && !taint.repels {
		g.room.LargestRequest = max(g.room.LargestRequest, allocatable-cpu)
	}
	// Neither a finished nor an unscheduled pod holds anything.
	other := *g.pods[len(g.pods)-1].DeepCopy()
	other.Name += "-other"
	if g.oneIn(2) {
		other.Status.Phase = corev1.PodSucceeded
	} else {
		other.Spec.NodeName = ""
	}
	g.pods = append(g.pods, other)
}

// generatedTaint is the taints of a node, with their effect on a pod without tolerations.
type generatedTaint struct {
	taints         []corev1.Taint
	repels, closes bool
}

var generatedTaints = []generatedTaint{
	{}, {}, {},
	{[]corev1.Taint{{Key: "DeletionCandidateOfClusterAutoscaler", Effect: corev1.TaintEffectPreferNoSchedule}}, false, false},
	{[]corev1.Taint{{Key: "node-role.kubernetes.io/control-plane", Effect: corev1.TaintEffectPreferNoSchedule}}, false, false},
	{[]corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoExecute}}, true, false},
	{[]corev1.Taint{{Key: "node-role.kubernetes.io/control-plane", Effect: corev1.TaintEffectNoSchedule}}, true, true},
	{[]corev1.Taint{{Key: corev1.TaintNodeDiskPressure, Effect: corev1.TaintEffectNoSchedule}}, true, true},
	{[]corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}, {Key: karpenter.DisruptedTaint, Effect: corev1.TaintEffectNoSchedule}}, true, true},
}

func (g *generatedCluster) divideFree(free, aboveRequests int64, taint generatedTaint) {
	if taint.closes {
		g.room.Closed += free
		return
	}
	available := max(0, free-aboveRequests)
	g.room.InUse += free - available
	g.room.Available += available
	if taint.repels {
		g.room.Tainted += available
	}
}

// addPod returns the new pod's CPU request.
func (g *generatedCluster) addPod(node string, mebibytes int64) int64 {
	request := g.Int64N(1000)
	kind := []string{"DaemonSet", "Node", "StatefulSet", "ReplicaSet"}[g.IntN(4)]
	pod := corev1.Pod{
		Namespace: fmt.Sprint("ns-", g.IntN(3)), Name: fmt.Sprint("pod-", len(g.pods)), Labels: map[string]string{"team": []string{"", "blue"}[g.IntN(2)]},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: fmt.Sprint("app-", g.IntN(2)), Controller: new(true)}}}
	if kind == "Node" {
		pod.OwnerReferences[0].APIVersion = "v1"
	}
	pod.Spec = corev1.PodSpec{NodeName: node, Containers: []corev1.Container{requesting("app", request, mebibytes)}}
	pod.Status.Phase = corev1.PodRunning
	if g.oneIn(6) {
		pod.Spec.Containers[0].Resources.Requests[gpu] = resource.MustParse("1")
	}
	usage := g.Int64N(1200)
	samples := []any{map[string]any{"name": "app", "usage": amountsOf(usage, g.Int64N(2000))}}
	measured := true
	if g.oneIn(3) {
		sidecar := requesting("proxy", 100, 0)
		sidecar.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
		pod.Spec.InitContainers = []corev1.Container{sidecar}
		request += 100
		measured = g.oneIn(2)
		if measured {
			samples = append(samples, map[string]any{"name": "proxy", "usage": amountsOf(7, 1)})
			usage += 7
		}
	}
	if g.oneIn(4) {
		pod.Spec.InitContainers = slices.Insert(pod.Spec.InitContainers, 0, requesting("init", 700, 0))
		request = max(request, 700)
	}
	if g.oneIn(5) {
		pod.Spec.Overhead = amountsOf(50, 0)
		request += 50
	}
	g.pods = append(g.pods, pod)
	g.metrics = append(g.metrics, map[string]any{"metadata": pod.ObjectMeta, "containers": samples})

	g.cpu.requested += request
	if measured {
		g.cpu.above += max(0, usage-request)
	}
	if kind == "DaemonSet" || kind == "Node" {
		g.cpu.daemonSets += request
	} else if measured {
		g.cpu.used += min(usage, request)
		g.cpu.idle += max(0, request-usage)
	}
	return request
}

func generateCluster(t *testing.T, seed uint64, gaps ...snapshot.Gap) (*generatedCluster, *snapshot.Snapshot) {
	g := &generatedCluster{Rand: rand.New(rand.NewPCG(seed, 112))}
	for i := range 1 + g.IntN(6) {
		g.addNode(fmt.Sprint("node-", i))
	}
	return g, snapshotOfLists(t, map[string]any{"nodes": g.nodes, "pods": g.pods, kubeletstats.PodMetrics: g.metrics}, gaps...)
}

func tableOf(t *testing.T, table func(*snapshot.Snapshot, Options) (report.Top, error), s *snapshot.Snapshot, o Options) report.Top {
	t.Helper()
	result, err := table(s, o)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// checkedRequests checks that the parts of each account add up, and returns the requests of all.
func checkedRequests(t *testing.T, accounts ...report.Account) map[string]int64 {
	t.Helper()
	requests := map[string]int64{gpu: 0}
	for _, account := range accounts {
		for name, own := range account.Resources {
			ofPods := own.DaemonSets + own.Used + own.Idle + own.Unmeasured
			least := min(own.Reserved, own.Used, own.Idle, own.Unmeasured, *own.Stranded, *own.Free, own.Overbooked)
			if least < 0 || ofPods != own.Requested || own.Reserved+ofPods+*own.Stranded+*own.Free-own.Overbooked != own.Capacity {
				t.Errorf("%s does not add up: %+v", name, own)
			}
			if room := own.Room; room.Closed+room.InUse+room.Available != *own.Free || room.Tainted > room.Available {
				t.Errorf("%s: %+v does not divide %d", name, room, *own.Free)
			}
			requests[name] += own.Requested
		}
	}
	return requests
}

func requestsOfOwners(rows []report.TopOwner) map[string]int64 {
	requests := map[string]int64{gpu: 0}
	for _, row := range rows {
		for name, own := range row.Resources {
			requests[name] += own.Requested
		}
	}
	return requests
}

func TestAccountAddsUpInEveryView(t *testing.T) {
	reasons := map[report.StrandedReason]int{}
	closed := map[report.ClosedReason]int{}
	var overbooked, inUse, tainted int64
	for seed := range uint64(200) {
		g, s := generateCluster(t, seed)
		pools := tableOf(t, NodePools, s, Options{})
		cpu := pools.Account.Resources["cpu"]
		got := []int64{cpu.Requested, cpu.DaemonSets, cpu.Used, cpu.Idle, cpu.AboveRequests, *cpu.Stranded, *cpu.Free}
		if !slices.Equal(got, []int64{g.cpu.requested, g.cpu.daemonSets, g.cpu.used, g.cpu.idle, g.cpu.above, g.cpu.stranded, g.cpu.free}) {
			t.Errorf("got %v, want %+v", got, g.cpu)
		}
		room := *cpu.Room
		maps.Copy(closed, room.ClosedNodes)
		room.ClosedNodes = nil
		if !reflect.DeepEqual(room, g.room) {
			t.Errorf("got %+v, want %+v", room, g.room)
		}
		inUse += room.InUse
		tainted += room.Tainted
		maps.Copy(reasons, cpu.StrandedNodes)
		overbooked += cpu.Overbooked

		var ofPools, ofNodes []report.Account
		for _, row := range pools.NodePools {
			ofPools = append(ofPools, *tableOf(t, NodePools, s, Options{Names: []string{cmp.Or(row.Name, noPool)}}).Account)
		}
		for _, row := range tableOf(t, Nodes, s, Options{}).Nodes {
			ofNodes = append(ofNodes, *row.Account)
		}
		want := checkedRequests(t, *pools.Account)
		ofPods := map[string]int64{gpu: want[gpu]}
		for _, row := range tableOf(t, Pods, s, Options{}).Pods {
			ofPods["cpu"] += row.Requests.CPU
			ofPods["memory"] += row.Requests.Memory
			ofPods["pods"]++
		}
		for view, requests := range map[string]map[string]int64{
			"pools": checkedRequests(t, ofPools...), "nodes": checkedRequests(t, ofNodes...), "pods": ofPods,
			"workloads":  requestsOfOwners(tableOf(t, Workloads, s, Options{}).Workloads),
			"namespaces": requestsOfOwners(tableOf(t, Namespaces, s, Options{}).Namespaces),
			"teams":      requestsOfOwners(tableOf(t, Namespaces, s, Options{OwnerLabel: "team"}).Namespaces),
		} {
			if !maps.Equal(requests, want) {
				t.Errorf("%s request %v, want %v", view, requests, want)
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
	if len(reasons) != 4 || len(closed) != 3 || min(overbooked, inUse, tainted) == 0 {
		t.Errorf("the clusters are too alike: stranded by %v, closed by %v, %d overbooked, %d in use, %d tainted", reasons, closed, overbooked, inUse, tainted)
	}
}

func TestNothingIsFreeWithoutAllPods(t *testing.T) {
	for _, path := range []string{podsFile, "nodes/node-0/pods.json"} {
		_, s := generateCluster(t, 1, snapshot.Gap{Path: path, Reason: snapshot.ReasonForbidden})
		pools := tableOf(t, NodePools, s, Options{})
		if cpu := pools.Account.Resources["cpu"]; !pools.Account.AtLeast || cpu.Free != nil || cpu.Stranded != nil || len(pools.Gaps) == 0 {
			t.Errorf("%s: got %+v and the gaps %v", path, cpu, pools.Gaps)
		}
	}
}

func TestWorkloadKeepsOnlyAutoscaledNodes(t *testing.T) {
	var pods []corev1.Pod
	for i, node := range []string{"a", "a", "b"} {
		pods = append(pods, corev1.Pod{Spec: corev1.PodSpec{NodeName: node},
			Namespace: "shop", Name: fmt.Sprint("db-", i), Annotations: map[string]string{karpenter.DoNotDisruptAnnotation: "true"},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", Controller: new(true)}}})
	}
	nodes := func(labelsOfA map[string]string) []corev1.Node {
		return []corev1.Node{{Name: "a", Labels: labelsOfA}, {Name: "b"}}
	}
	inPool := nodes(map[string]string{karpenter.NodePoolLabel: "main"})
	pools := json.RawMessage(`[{"apiVersion":"karpenter.sh/v1","kind":"NodePool","metadata":{"name":"main"},"spec":{}}]`)
	for name, test := range map[string]struct {
		lists     map[string]any
		nodes     int
		confirmed bool
	}{
		"only pods":       {map[string]any{"pods": pods}, 2, false},
		"no autoscaler":   {map[string]any{"pods": pods, "nodes": nodes(nil)}, 0, false},
		"unread NodePool": {map[string]any{"pods": pods, "nodes": inPool}, 1, false},
		"Karpenter":       {map[string]any{"pods": pods, "nodes": inPool, "nodepools.karpenter.sh": pools}, 1, true},
	} {
		got := ptr.Deref(tableOf(t, Workloads, snapshotOfLists(t, test.lists), Options{}).Workloads[0].Blocks, report.KeptNodes{})
		if got.Nodes != test.nodes || got.Confirmed != test.confirmed {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestJobsOfACronJobShareARow(t *testing.T) {
	created := time.Date(2026, 7, 14, 11, 0, 0, 0, time.UTC)
	first := fmt.Sprint("report-", created.Unix()/60)
	var pods []corev1.Pod
	for _, job := range []string{first, fmt.Sprint("report-", created.Unix()/60-5), "backup-20260714"} {
		pods = append(pods, corev1.Pod{Spec: corev1.PodSpec{NodeName: "a"},
			Namespace: "shop", Name: job + "-x7k2p", CreationTimestamp: metav1.NewTime(created),
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: job, Controller: new(true)}}})
	}
	s := snapshotOfLists(t, map[string]any{"pods": pods})
	for name, test := range map[string]struct {
		options Options
		kinds   []string
	}{
		"joined":      {Options{JoinJobs: true}, []string{"Job", "CronJob"}},
		"for scripts": {Options{}, []string{"Job", "Job", "Job"}},
		"only Jobs":   {Options{JoinJobs: true, Kind: "Job"}, []string{"Job", "Job", "Job"}},
		"one run":     {Options{JoinJobs: true, Names: []string{first}}, []string{"Job"}},
		"its name":    {Options{JoinJobs: true, Names: []string{"cronjob/report"}}, []string{"CronJob"}},
	} {
		var kinds []string
		for _, row := range tableOf(t, Workloads, s, test.options).Workloads {
			kinds = append(kinds, row.Kind)
		}
		if !slices.Equal(kinds, test.kinds) {
			t.Errorf("%s: got %v, want %v", name, kinds, test.kinds)
		}
	}
}
