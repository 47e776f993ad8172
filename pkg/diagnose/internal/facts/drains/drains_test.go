package drains_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Each case drains node a. The recordings have the causes that a cluster at rest and without an autoscaler can show.
func TestOutcomes(t *testing.T) {
	const spent = "observedGeneration: 1, expectedPods: 2, currentHealthy: 1, desiredHealthy: 1, disruptionsAllowed: 0"
	const syncFailed = `conditions: [{type: DisruptionAllowed, status: "False", reason: SyncFailed}]`
	oneZone := []object{node("a", "zone: one"), node("b", "zone: one"), node("c", "zone: one"), claim("data"), disk("data", "zone", "one")}
	migration := pod("Job", "web-migrate", "b", "1").finished()
	secondWeb := pod("ReplicaSet", "web-2", "a", "1")
	large := pod("ReplicaSet", "big-0", "b", "4")
	updated := pod("StatefulSet", "db-1", "b", "1").with("hash: old", "hash: new")
	fullPool := []object{node("a", inPool), node("b", inPool), pod("ReplicaSet", "web-0", "a", "3"), pod("ReplicaSet", "web-1", "b", "3")}
	for _, test := range []struct {
		name        string
		base, added []object
		want        string
	}{
		{"a PDB waits for a pod that is starting", twoNodes, []object{web, pod("ReplicaSet", "web-1", "b", "1").starting(), pdb("maxUnavailable: 1", spent)},
			"web-0 moves"},
		{"a PDB waits for a pod that fails", twoNodes, []object{web, pod("ReplicaSet", "web-1", "b", "1").unready(), pdb("maxUnavailable: 1", spent)},
			"web-0 blocked PDBAllowsNone"},
		{"a PDB without a status is counted", twoNodes, []object{web, pod("ReplicaSet", "web-1", "b", "1"), pdb("maxUnavailable: 1", "")}, "web-0 moves"},
		{"a PDB without a status blocks", twoNodes, []object{web, pdb("minAvailable: 1", "")}, "web-0 blocked PDBAllowsNone"},
		{"kubectl ignores do-not-disrupt", twoNodes,
			[]object{web.with("labels:", `annotations: {karpenter.sh/do-not-disrupt: "true"}, labels:`), pod("ReplicaSet", "web-1", "b", "1")}, "web-0 moves"},
		{"a pod is stuck in Terminating", twoNodes, []object{web.with("labels:", `deletionTimestamp: "2026-07-01T11:00:00Z", labels:`)},
			"web-0 blocked StuckTerminating"},

		{"a StatefulSet uses its new template", twoNodes,
			[]object{pod("StatefulSet", "db-0", "a", "1"), pod("StatefulSet", "db-1", "b", "2"), grownStatefulSet("")}, "db-0 pending Unschedulable"},
		{"a partition keeps the old template", twoNodes,
			[]object{pod("StatefulSet", "db-0", "a", "1"), pod("StatefulSet", "db-1", "b", "2"), grownStatefulSet("updateStrategy: {rollingUpdate: {partition: 1}},")},
			"db-0 moves"},
		{"OrderedReady waits for a lower ordinal", twoNodes,
			[]object{pod("StatefulSet", "db-1", "a", "1"), pod("StatefulSet", "db-0", "b", "1").unready(), grownStatefulSet("")}, "db-1 pending NotCreated"},
		{"a newer LimitRange refuses the replacement", twoNodes,
			[]object{web, {"limitranges", `{metadata: {namespace: shop, name: caps}, spec: {limits: [{type: Container, min: {cpu: "2"}}]}}`}}, "web-0 pending NotCreated"},

		{"a Job has a retry left", twoNodes, []object{pod("Job", "task-0", "a", "1"), job("backoffLimit: 2", 1)}, "task-0 interrupted JobRestarts"},
		{"a Job has used its retries", twoNodes, []object{pod("Job", "task-0", "a", "1"), job("backoffLimit: 2", 2)}, "task-0 lost JobFails"},
		{"an exit code fails a Job", twoNodes,
			[]object{pod("Job", "task-0", "a", "1"), job("podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: NotIn, values: [3]}}]}", 0)},
			"task-0 lost JobFails"},
		{"a Job was not read", twoNodes, []object{pod("Job", "task-0", "a", "1")}, "task-0 unknown NotRead"},
		{"a claim was not read", twoNodes, []object{web.with("containers:", "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}], containers:")},
			"web-0 unknown NotRead"},

		{"the order decides", twoNodes,
			[]object{node("c", ""), web, pod("ReplicaSet", "big-0", "a", "3"), pod("ReplicaSet", "big-1", "b", "1"), pod("ReplicaSet", "web-1", "c", "2")},
			"big-0 pending Unschedulable, in some orders, web-0 moves"},

		{"the PDBs were not read", twoNodes, []object{web, otherWeb, unreadPDBs}, "web-0 unknown NotRead"},
		{"an only replica", twoNodes, []object{web}, "web-0 interrupted NoReadyPod"},
		{"an emptyDir", twoNodes, []object{web.withVolume("emptyDir: {}"), otherWeb}, "web-0 interrupted EmptyDirLost"},
		{"a data directory in an emptyDir", twoNodes, []object{pod("StatefulSet", "db-0", "a", "1").withVolume("emptyDir: {}")}, "db-0 lost DataDirLost"},
		{"a data directory in a hostPath", twoNodes, []object{pod("StatefulSet", "db-0", "a", "1").withVolume("hostPath: {path: /srv/orders}")}, "db-0 interrupted NoReadyPod"},
		{"a bare pod", twoNodes, []object{web.bare()}, "web-0 lost NoController"},
		{"a DaemonSet", twoNodes, []object{web.with("ReplicaSet", "DaemonSet")}, "web-0 stays"},
		{"a pod tolerates the cordon", twoNodes, []object{web.tolerant(), otherWeb}, "web-0 moves Returns"},
		{"a silent node", nil, []object{node("a", "").with("True", "Unknown"), node("b", ""), web}, "web-0 blocked NodeSilent"},
		{"two PDBs", twoNodes, []object{web, otherWeb, pdb("minAvailable: 1", ""), pdb("minAvailable: 1", "").with("name: web", "name: copy")}, "web-0 blocked SeveralPDBs"},
		{"a PDB waits for a Pending replacement", twoNodes, []object{web, secondWeb, large, pdb("maxUnavailable: 1", "")},
			"web-0 pending Unschedulable, web-2 blocked ReplacementPending"},
		{"a PDB waits for a failing replacement", twoNodes, []object{web, secondWeb.unready(), pdb("maxUnavailable: 1", "")},
			"in some orders, web-0 blocked ReplacementUnready, web-2 moves"},
		{"a finished Job elsewhere fails the sync", twoNodes, []object{web, otherWeb, migration, pdb("maxUnavailable: 1", syncFailed)}, "web-0 blocked PDBAllowsNone"},
		{"the drain deletes that Job's pod", twoNodes,
			[]object{web, otherWeb, migration.with("nodeName: b", "nodeName: a"), pdb("maxUnavailable: 1", syncFailed)}, "web-0 moves"},
		{"the sync fails for another reason", twoNodes, []object{web, otherWeb, pdb("maxUnavailable: 1", syncFailed)}, "web-0 blocked PDBAllowsNone"},
		{"a finalizer keeps a finished pod", twoNodes, []object{web.finished().deleted("11:00").withMeta("finalizers: [example.com/keep]")}, "web-0 blocked StuckTerminating"},
		{"a long grace period", twoNodes, []object{web.deleted("14:00")}, "web-0 moves Ending"},
		{"a pod that ends frees its room", twoNodes, []object{web, large.deleted("12:01")}, "web-0 interrupted NoReadyPod"},
		{"a pod that ends much later does not", twoNodes, []object{web, large.deleted("14:00")}, "web-0 pending Unschedulable"},
		{"a StatefulSet needs that room again", twoNodes, []object{web, large.with("ReplicaSet", "StatefulSet").deleted("12:01")}, "web-0 pending Unschedulable"},
		{"replicas share a disk", oneZone, []object{web.mounting("data"), secondWeb.mounting("data")}, "web-0 interrupted NoReadyPod, web-2 pending DiskInUse"},
		{"they can only go to one node", slices.Delete(slices.Clone(oneZone), 2, 3), []object{web.mounting("data"), secondWeb.mounting("data")},
			"web-0 interrupted NoReadyPod, web-2 interrupted NoReadyPod"},
		{"the new revision fails", twoNodes, []object{pod("StatefulSet", "db-0", "a", "1"), updated.unready(), grownStatefulSet("")}, "db-0 pending RevisionFails"},
		{"the new revision runs", twoNodes, []object{pod("StatefulSet", "db-0", "a", "1"), updated, grownStatefulSet("")}, "db-0 moves"},
		{"a resized pod keeps the selector from admission", nil, []object{
			node("a", "team: shop"), node("b", ""), web.withMeta("generation: 2").withSpec("nodeSelector: {team: shop}"),
			{"replicasets", "{metadata: {namespace: shop, name: web}, spec: {template: {spec: {containers: [{name: app}]}}}}"},
		}, "web-0 pending Unschedulable"},
		{"a StatefulSet's pod comes last", twoNodes, []object{web, pod("StatefulSet", "db-0", "a", "3"), otherWeb}, "db-0 pending Unschedulable, web-0 moves"},
		{"an empty NodePool does not copy a GPU", nil, []object{
			node("a", "").with("allocatable: {", `allocatable: {nvidia.com/gpu: "1", `), web.with("requests: {", `requests: {nvidia.com/gpu: "1", `),
			nodePool("99", "four").with("node.kubernetes.io/instance-type", "size"),
		}, "web-0 unknown NotRead"},
		{"a NodePool adds a node", fullPool, []object{nodePool("12", "four")}, "new node in general, web-0 moves OnNewNode"},
		{"a NodePool is at its limit", fullPool, []object{nodePool("8", "four")}, "web-0 pending Unschedulable"},
		{"a limit leaves less than the only instance type", fullPool, []object{nodePool("11", "four")}, "web-0 pending Unschedulable"},
		{"a NodePool was not read", fullPool, nil, "web-0 unknown NotRead"},
		{"the first new node uses up the limit", fullPool,
			[]object{nodePool("12", "four"), pod("ReplicaSet", "web-2", "a", "3").with("nodeName: a", "priority: -1, nodeName: a")},
			"new node in general, web-0 moves OnNewNode, web-2 pending Unschedulable"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := summaryOf(drains.Of(sceneOf(t, slices.Concat(test.base, test.added))).Simulate(drains.Request{Nodes: []string{"a"}})); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func summaryOf(result drains.Result) string {
	var parts []string
	for _, pod := range result.Pods {
		parts = append(parts, strings.TrimSpace(fmt.Sprint(pod.Pod.Name, " ", pod.Outcome, " ", pod.Reason)))
	}
	for _, pool := range result.NewNodes {
		parts = append(parts, "new node in "+pool)
	}
	if result.DependsOnOrder {
		parts = append(parts, "in some orders")
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

func TestOnlyGKEsProfilePacksNodes(t *testing.T) {
	for scheduler, want := range map[string]string{"default-scheduler": "c", "gke.io/optimize-utilization-scheduler": "b"} {
		result := drainOfA(t, node("a", ""), node("b", ""), node("c", ""), web.withSpec("schedulerName: "+scheduler), pod("ReplicaSet", "big-0", "b", "2"))
		if got := result.Pods[0].To; got != want {
			t.Errorf("%s chooses %s, want %s", scheduler, got, want)
		}
	}
}

func TestWarnings(t *testing.T) {
	guaranteed := web.with("phase:", "qosClass: Guaranteed, phase:").with("requests: {", `limits: {cpu: "1", memory: 1Gi}, requests: {memory: 1Gi, `)
	for _, test := range []struct {
		added []object
		kind  report.CautionKind
		term  string
	}{
		{[]object{web, pdb("minAvailable: 1", "")}, report.CautionAvailability, "hang"},
		{[]object{web, pod("ReplicaSet", "big-0", "b", "4")}, report.CautionAvailability, "1 CPU"},
		{[]object{web}, report.CautionAvailability, "Ready"},
		{[]object{web.bare()}, report.CautionDataLoss, "--force"},
		{[]object{pod("Job", "task-0", "a", "1"), job("backoffLimit: 0", 0)}, report.CautionDataLoss, "Job"},
		{[]object{pod("Job", "task-0", "a", "1"), job("", 0)}, report.CautionRestart, "shop/task"},
		{[]object{web.withVolume("emptyDir: {}"), otherWeb}, report.CautionDataLoss, "emptyDir"},
		{[]object{web.withVolume("ephemeral: {}"), otherWeb}, report.CautionDataLoss, "ephemeral"},
		{[]object{web.withVolume("hostPath: {path: /data}"), otherWeb}, report.CautionDataLoss, "hostPath"},
		{[]object{guaranteed, otherWeb}, report.CautionPrecondition, "kubelet"},
		{[]object{web, otherWeb, unreadPDBs}, report.CautionPrecondition, "PodDisruptionBudgets"},
		{nil, report.CautionPrecondition, "not read"},
		{[]object{pod("StatefulSet", "db-0", "a", "1"), pod("StatefulSet", "db-1", "b", "1"), grownStatefulSet("")}, report.CautionRestart, "revision"},
		{[]object{primary, standby, primaryPDB}, report.CautionRestart, "CloudNativePG"},
	} {
		warnings := drainOfA(t, slices.Concat(twoNodes, test.added)...).Warnings()
		if len(warnings) != 1 || warnings[0].Kind != test.kind || !strings.Contains(warnings[0].Text, test.term) {
			t.Errorf("got %#v, want one warning of kind %s about %s", warnings, test.kind, test.term)
		}
	}
}

func TestOnlyAManagedUpgradeDeletesLocalVolumes(t *testing.T) {
	for labels, want := range map[string]int{"": 0, onEKS: 1} {
		result := drainOfA(t, node("a", labels), web.mounting("data"), claim("data"), disk("data", corev1.LabelHostname, "a"))
		if got := result.UpgradeLosses(); len(got) != want {
			t.Errorf("with labels %q: %v", labels, got)
		}
	}
}

func TestRemaining(t *testing.T) {
	returned := web.tolerant().with("06-30T12:00", "07-01T11:58")
	other := pod("ReplicaSet", "api-0", "a", "1")
	stop := object{"events", `{metadata: {name: stop}, reason: Killing, message: Stopping container app, source: {host: a}, lastTimestamp: "2026-07-01T11:59:00Z"}`}
	for name, test := range map[string]struct {
		added []object
		// want counts the stuck, ending, returned, held and untouched pods.
		want       [5]int
		showsDrain bool
	}{
		"only a cordon":               {[]object{web}, [5]int{4: 1}, false},
		"a recent eviction":           {[]object{web, stop}, [5]int{4: 1}, true},
		"stuck":                       {[]object{web.deleted("11:30")}, [5]int{0: 1}, true},
		"ending":                      {[]object{web.deleted("14:00")}, [5]int{1: 1}, true},
		"returned":                    {[]object{returned}, [5]int{2: 1}, true},
		"scheduled beside older pods": {[]object{returned, other}, [5]int{4: 2}, false},
		"only a refused pod is left":  {[]object{web, pdb("minAvailable: 1", "")}, [5]int{3: 1}, true},
		"no eviction was tried":       {[]object{web, other, pdb("minAvailable: 1", "")}, [5]int{3: 1, 4: 1}, false},
	} {
		s := sceneOf(t, append(test.added, node("a", "").cordoned("11:00"), node("b", "")))
		left := drains.RemainingOn(s, facts.SchedulerView(s).Host("a").Node, noon)
		got := [5]int{len(left.Stuck), len(left.Ending), len(left.Returned), len(left.Held), len(left.Untouched)}
		if got != test.want || left.ShowsDrain() != test.showsDrain {
			t.Errorf("%s: got %v, and ShowsDrain is %t", name, got, left.ShowsDrain())
		}
	}
}
