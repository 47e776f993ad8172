package removals_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals/removalstest"
)

// logOf reads a scene beside the workloads web, once and db, unless it has them itself.
func logOf(t *testing.T, lines ...string) *removals.Log {
	t.Helper()
	for _, object := range []string{"Deployment/web {}", "Deployment/once {spec: {strategy: {type: Recreate}}}", "StatefulSet/db {spec: {replicas: 2}}",
		"HorizontalPodAutoscaler/scaler {spec: {maxReplicas: 9, scaleTargetRef: {kind: Deployment, name: web}}}",
		"HorizontalPodAutoscaler/other {spec: {maxReplicas: 9, scaleTargetRef: {kind: StatefulSet, name: db}}}"} {
		name := strings.Fields(object)[0] + " "
		if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, name) }) {
			lines = append(slices.Clip(lines), object)
		}
	}
	return removals.Read(removalstest.Snapshot(t, lines...), removalstest.Now)
}

// running is a pod that has run on n1 since before the scene.
func running(name, owner string) string {
	return fmt.Sprintf("Pod/%s {metadata: {creationTimestamp: @-999, labels: {app: %[1]s}, owner: %s}, spec: {nodeName: n1}, status: {phase: Running}}", name, owner)
}

func replicaSet(name string, revision, created int) string {
	return fmt.Sprintf(`ReplicaSet/%s {metadata: {creationTimestamp: @%d, annotations: {deployment.kubernetes.io/revision: "%d"}, owner: Deployment/web}}`, name, created, revision)
}

func revisionOfDB(number, created int) string {
	return fmt.Sprintf("ControllerRevision/db-r%d {revision: %[1]d, metadata: {creationTimestamp: @%d, owner: StatefulSet/db}}", number, created)
}

func spell(r removals.Record) string {
	return strings.Join(strings.Fields(fmt.Sprintln(r.Workload.Name, r.Node, r.Actor, r.Cause, r.EmptiedBy, r.Confidence)), " ")
}

const (
	pod        = "Pod/web-5d8f-bbbbb/u1"
	scheduled  = "10 " + pod + " - Scheduled Successfully assigned shop/web to n1"
	jobCreates = "10 Job/import - SuccessfulCreate Created pod: import-bbbbb"
	jobRuns    = "10 Pod/import-bbbbb/u1 - Scheduled Successfully assigned shop/import-bbbbb to n1"
	stopped    = "100 " + pod + " kubelet@n1 Killing Stopping container app"
	deleted    = "100 ReplicaSet/web-5d8f - SuccessfulDelete Deleted pod: web-5d8f-bbbbb"
	down       = "100 Deployment/web - ScalingReplicaSet Scaled down replica set web-5d8f from 3 to 2"
	cordon     = " Node/n1 kubelet@n1 NodeNotSchedulable cordoned"
	removing   = " Node/n1 node-controller RemovingNode gone"
	dbStops    = "100 Pod/db-1/u1 kubelet@n1 Killing Stopping container db"
	dbDelete   = "100 StatefulSet/db - SuccessfulDelete delete Pod db-1 in StatefulSet db successful"
	dbCreate   = "130 StatefulSet/db - SuccessfulCreate create Pod db-1 in StatefulSet db successful"
	dbBack     = "130 Pod/db-1/u2 - Scheduled Successfully assigned shop/db-1 to n2"

	// replaced is the scheduler's event for a pod that replaces the stopped one.
	replaced = "101 Pod/web-5d8f-ccccc/u2 - Scheduled Successfully assigned shop/web-5d8f-ccccc to n2"
	// spent and ownerSpent use up the events that client-go lets the ReplicaSet and the Deployment write.
	spent      = "1-9x25 ReplicaSet/web-5d8f - SuccessfulCreate (combined from similar events): Created pod: web-5d8f-zzzzz"
	ownerSpent = "1-9x25 Deployment/web - ScalingReplicaSet (combined from similar events): Scaled up replica set web-5d8f from 29 to 30"
	otherStops = "101 Pod/db-0/u9 kubelet@n1 Killing Stopping container db"
	noPDBs     = "PodDisruptionBudget"
)

func TestPods(t *testing.T) {
	for name, c := range map[string]struct {
		events []string
		want   []string
	}{
		"its HPA":                    {[]string{stopped, deleted, down, "99 HorizontalPodAutoscaler/scaler - SuccessfulRescale New size: 2; reason: low"}, []string{"web n1 HorizontalPodAutoscaler ScaledIn proven"}},
		"another workload's HPA":     {[]string{stopped, deleted, down, "99 HorizontalPodAutoscaler/other - SuccessfulRescale New size: 2; reason: low"}, []string{"web n1 Deployment ScaledIn proven"}},
		"a scale-in after a rollout": {[]string{stopped, deleted, down, "10 Deployment/web - ScalingReplicaSet Scaled up replica set web-5d8f to 3"}, []string{"web n1 Deployment ScaledIn proven"}},
		"a scale-in before one":      {[]string{stopped, deleted, down, "110 Deployment/web - ScalingReplicaSet Scaled up replica set web-77c9 to 1"}, []string{"web n1 Deployment ScaledIn proven"}},
		"a rollout without a surge":  {[]string{stopped, deleted, down, "101 Deployment/web - ScalingReplicaSet Scaled up replica set web-77c9 to 1"}, []string{"web n1 Deployment Rollout proven"}},
		"Recreate": {[]string{"100 ReplicaSet/once-5d8f - SuccessfulDelete Deleted pod: once-5d8f-bbbbb", "100 Deployment/once - ScalingReplicaSet Scaled down replica set once-5d8f to 0 from 1",
			"135 Deployment/once - ScalingReplicaSet Scaled up replica set once-77c9 to 1"}, []string{"once Deployment Rollout proven"}},
		"combined events": {[]string{stopped, "99 Deployment/web - ScalingReplicaSet Scaled up replica set web-77c9 to 9", "99-130 ReplicaSet/web-5d8f - SuccessfulDelete (combined from similar events): Deleted pod: web-5d8f-ccccc"},
			[]string{"web n1 Deployment Rollout likely", "web Deployment Rollout proven"}},
		"a rollout on a cordoned node": {[]string{stopped, deleted, "99 Deployment/web - ScalingReplicaSet Scaled up replica set web-77c9 to 1", "90" + cordon}, []string{"web n1 Deployment Rollout proven"}},

		"Cluster Autoscaler": {[]string{stopped, "99 " + pod + " cluster-autoscaler ScaleDown deleting pod for node scale down"}, []string{"web n1 ClusterAutoscaler ScaleDown proven"}},
		"its failed attempt": {[]string{stopped, "10 " + pod + " cluster-autoscaler ScaleDown deleting pod", "70 " + pod + " cluster-autoscaler ScaleDownFailed failed to delete pod"}, []string{"web n1 Unknown likely"}},
		"the VPA":            {[]string{stopped, "100 " + pod + " vpa-updater EvictedByVPA Pod was evicted"}, []string{"web n1 VerticalPodAutoscaler Resized proven"}},
		"an AKS upgrade":     {[]string{stopped, "90 Node/n1 upgrader Drain Draining node: n1"}, []string{"web n1 AKS Upgraded likely"}},

		"a cordon that is reported late": {[]string{stopped, "109" + cordon}, []string{"web n1 Drained likely"}},
		"a cordon long after":            {[]string{stopped, "200" + cordon}, []string{"web n1 Unknown likely"}},
		"a cordon long before":           {[]string{"2000" + stopped[3:], "10" + cordon}, []string{"web n1 Drained possible"}},
		"a cordon that has ended":        {[]string{stopped, "10" + cordon, "50 Node/n1 kubelet@n1 NodeSchedulable uncordoned"}, []string{"web n1 Unknown likely"}},
		"a recommendation alone":         {[]string{stopped, "90 Node/n1 karpenter SpotRebalanceRecommendation risk"}, []string{"web n1 Unknown likely"}},
		"a taint after a shutdown": {[]string{stopped, "99 Node/n1 kubelet@n1 Shutdown Shutdown manager detected shutdown event", "400 Pod/web-5d8f-bbbbb - TaintManagerEviction Marking for deletion Pod"},
			[]string{"web n1 Kubelet Shutdown likely"}},
		"a dead node": {[]string{"100 " + pod + " node-controller NodeNotReady Node is not ready", "100 Node/n1 node-controller NodeNotReady not ready", "110 Node/n1 cloud DeletingNode no instance", "112" + removing},
			[]string{"web n1 CloudController NodeLost likely"}},
		"two dead nodes": {[]string{"100 " + pod + " node-controller NodeNotReady Node is not ready", "100 Node/n1 - NodeNotReady -", "100 Node/n2 - NodeNotReady -", "112" + removing}, []string{"web NodeLost possible"}},
		"only scheduled": {[]string{scheduled}, nil},

		"deleted with its node":     {[]string{scheduled, "900" + removing}, []string{"web n1 NodeDeleted likely"}},
		"scaled to zero before":     {[]string{scheduled, strings.Replace(down, "to 2", "to 0", 1), "900" + removing}, nil},
		"scaled to zero afterwards": {[]string{scheduled, strings.Replace(down, "to 2", "to 0", 1), "50" + removing}, []string{"web n1 NodeDeleted likely"}},
		"unnamed deletions before": {[]string{scheduled, "99-130 ReplicaSet/web-5d8f - SuccessfulDelete (combined from similar events): Deleted pod: web-5d8f-ccccc", "900" + removing},
			[]string{"web Deployment DeletedByOwner proven", "web n1 NodeDeleted possible"}},
		"its Job completed before":      {[]string{jobCreates, jobRuns, "60 Job/import job-controller Completed Job completed", "900" + removing}, []string{"import n1 Job Completed proven"}},
		"a pod that may have completed": {[]string{jobCreates, jobRuns, "900" + removing}, []string{"import n1 NodeDeleted possible"}},
		"its name was reused before":    {[]string{"10 Pod/db-1/u1 - Scheduled Successfully assigned shop/db-1 to n1", "130 Pod/db-1/u2 - Scheduled Successfully assigned shop/db-1 to n2", "900" + removing}, nil},

		"a StatefulSet's rollout":   {[]string{dbStops, dbDelete, dbCreate, dbBack, revisionOfDB(1, -9999), revisionOfDB(2, 99)}, []string{"db n1 StatefulSet Rollout likely"}},
		"one without its revisions": {[]string{dbStops, dbDelete, dbCreate, dbBack}, []string{"db n1 StatefulSet DeletedByOwner proven"}},
		"one that a higher pod outlasts": {[]string{dbStops, dbDelete, dbCreate, dbBack, running("db-2", "StatefulSet/db"), "StatefulSet/db {spec: {replicas: 3}}"},
			[]string{"db n1 StatefulSet Rollout likely"}},
		"a StatefulSet scales in and out": {[]string{dbStops, dbDelete, dbCreate, dbBack, revisionOfDB(1, -9999)}, []string{"db n1 StatefulSet ScaledIn likely"}},
		"its HPA scales in and out": {[]string{dbStops, dbDelete, "460" + dbCreate[3:], "460" + dbBack[3:], "100 HorizontalPodAutoscaler/other - SuccessfulRescale New size: 1; reason: low",
			"460 HorizontalPodAutoscaler/other - SuccessfulRescale New size: 2; reason: high"}, []string{"db n1 HorizontalPodAutoscaler ScaledIn proven"}},
		"a StatefulSet's pod after a shutdown": {[]string{dbStops, "103" + dbDelete[3:], dbCreate, dbBack, "99 Node/n1 kubelet@n1 Shutdown Shutdown manager detected shutdown event"},
			[]string{"db n1 Kubelet Shutdown likely"}},
		"a StatefulSet's pod on a deleted node": {[]string{dbStops, dbDelete, dbCreate, dbBack, revisionOfDB(1, -9999), "45" + removing}, []string{"db n1 NodeDeleted likely"}},
		"one without a kubelet": {[]string{"10 Pod/db-1/u1 - Scheduled Successfully assigned shop/db-1 to n1", dbDelete, dbCreate, dbBack, "45" + removing},
			[]string{"db n1 NodeDeleted likely"}},
		"one that is recreated at once": {[]string{dbStops, dbDelete, "101" + dbCreate[3:], "101" + dbBack[3:], revisionOfDB(1, -9999)}, []string{"db n1 StatefulSet DeletedByOwner proven"}},
		"a StatefulSet's rejected pod":  {[]string{"100 Pod/db-1/u1 kubelet@n1 UnexpectedAdmissionError Allocate failed", dbDelete, dbCreate, dbBack}, []string{"db n1 Kubelet Rejected proven"}},
		"a StatefulSet clears away an evicted pod": {[]string{dbStops, "100 Pod/db-1/u1 kubelet@n1 Evicted The node was low on resource: memory.", "115" + dbDelete[3:], dbBack},
			[]string{"db n1 Kubelet NodePressure proven"}},
		"a StatefulSet's scale-in": {[]string{strings.ReplaceAll(dbDelete, "db-1", "db-2")}, []string{"db StatefulSet ScaledIn proven"}},
		"a StatefulSet clears away a drained pod": {[]string{dbStops, dbDelete, dbCreate, "100 StatefulSet/db - RecreatingTerminatedPod StatefulSet shop/db is recreating terminated Pod db-1", "95" + cordon},
			[]string{"db n1 Drained likely"}},

		"a scale-in whose events were dropped": {[]string{stopped, down, spent}, []string{"web n1 Deployment ScaledIn likely"}},
		"a deletion beside it": {[]string{stopped, "85" + down[3:], spent, replaced, "85 Pod/web-5d8f-ddddd/u3 kubelet@n2 Killing Stopping container app"},
			[]string{"web n2 Deployment ScaledIn likely", "web n1 Unknown likely"}},
		"more stops than it explains":         {[]string{stopped, down, "100 Pod/web-5d8f-ddddd/u3 kubelet@n2 Killing Stopping container app"}, []string{"web n1 Unknown likely", "web n2 Unknown likely"}},
		"a rollout whose events were dropped": {[]string{stopped, spent, replicaSet("web-5d8f", 1, 0), replicaSet("web-77c9", 2, 90)}, []string{"web n1 Deployment Rollout likely"}},
		"a deletion during it":                {[]string{stopped, spent, replaced, replicaSet("web-5d8f", 1, 0), replicaSet("web-77c9", 2, 90)}, []string{"web n1 Unknown likely"}},
		"a rollback":                          {[]string{stopped, deleted, replicaSet("web-5d8f", 2, 0), replicaSet("web-77c9", 3, -999), "98 Pod/web-77c9-bbbbb/u2 - Scheduled Successfully assigned shop/web to n2"}, []string{"web n1 Deployment Rollout proven"}},
		"a scale-in before a rollback": {[]string{stopped, deleted, down, replicaSet("web-5d8f", 2, 0), replicaSet("web-77c9", 3, -999), "300 Pod/web-77c9-bbbbb/u2 - Scheduled Successfully assigned shop/web to n2"},
			[]string{"web n1 Deployment ScaledIn proven"}},
		"all events were dropped": {[]string{stopped, spent, ownerSpent}, []string{"web n1 Deployment ScaledIn possible"}},
		"a recreated Deployment":  {[]string{stopped, "90" + cordon, "Deployment/web {metadata: {creationTimestamp: @110}}"}, []string{"web n1 WorkloadDeleted likely"}},
		"a ReplicationController": {[]string{"100 ReplicationController/old - SuccessfulDelete Deleted pod: old-bbbbb"}, []string{"old ReplicationController ScaledIn proven"}},
		"KEDA scales to zero": {[]string{stopped, deleted, strings.Replace(down, "to 2", "to 0", 1), "100 ScaledObject/queue keda-operator KEDAScaleTargetDeactivated Deactivated apps/v1.Deployment shop/web from 3 to 0"},
			[]string{"web n1 KEDA ScaledIn proven"}},
		"a device taint": {[]string{stopped, "100 " + pod + " - DeviceTaintManagerEviction Marking for deletion"}, []string{"web n1 DeviceTaintManager DeviceTainted proven"}},
		"a sizeLimit":    {[]string{stopped, "100 " + pod + ` kubelet@n1 Evicted Usage of EmptyDir volume "tmp" exceeds the limit "1Gi". `}, []string{"web n1 Kubelet StorageLimit proven"}},
		"a condition": {[]string{"Pod/web-5d8f-bbbbb {metadata: {deletionTimestamp: @130, owner: ReplicaSet/web-5d8f}, spec: {nodeName: n1}, " +
			`status: {phase: Running, conditions: [{type: DisruptionTarget, status: "True", reason: EvictionByEvictionAPI, lastTransitionTime: @100}]}}`}, []string{"web n1 Evicted proven"}},
		"a stale condition": {[]string{"Pod/web-5d8f-bbbbb {metadata: {owner: ReplicaSet/web-5d8f}, spec: {nodeName: n1}, " +
			`status: {phase: Running, conditions: [{type: DisruptionTarget, status: "True", reason: EvictionByEvictionAPI, lastTransitionTime: @100}]}}`}, nil},
		"a CronJob replaces its Job": {[]string{"100 Pod/report-29976128-bbbbb/u1 kubelet@n1 Killing Stopping container app", "100 CronJob/report - SuccessfulDelete Deleted job report-29976128"},
			[]string{"report n1 CronJob Replaced likely"}},

		"a cordon that spares a pod":        {[]string{stopped, "90" + cordon, noPDBs, running("db-0", "StatefulSet/db")}, []string{"web n1 Unknown likely"}},
		"a pod whose budgets were not read": {[]string{stopped, "90" + cordon, running("db-0", "StatefulSet/db")}, []string{"web n1 Cordoned likely"}},
		"a pod that its budget holds": {[]string{stopped, "90" + cordon, running("db-0", "StatefulSet/db"), "PodDisruptionBudget/db {spec: {maxUnavailable: 0, selector: {matchLabels: {app: db-0}}}}"},
			[]string{"web n1 Cordoned likely"}},
		"a drain in progress": {[]string{stopped, otherStops, "90" + cordon, running("db-1", "StatefulSet/db")}, []string{"web n1 Drained likely", "db n1 Drained likely"}},
		"a drain after a single deletion": {[]string{stopped, "90" + cordon, "400" + otherStops[3:], "400 Pod/once-5d8f-bbbbb/u8 kubelet@n1 Killing Stopping container app"},
			[]string{"web n1 Cordoned likely", "db n1 Drained likely", "once n1 Drained likely"}},
		"a DaemonSet's pod stays":           {[]string{stopped, "90" + cordon, noPDBs, running("logs-bbbbb", "DaemonSet/logs")}, []string{"web n1 Drained likely"}},
		"a drain too short for its event":   {[]string{stopped, "108" + removing}, []string{"web n1 Drained likely"}},
		"a deletion just before the node's": {[]string{stopped, "108" + removing, "10 Pod/db-0/u9 - Scheduled Successfully assigned shop/db-0 to n1"}, []string{"web n1 Unknown likely", "db n1 NodeDeleted likely"}},
		"Karpenter drains for a reboot": {[]string{stopped, "99 Node/n1 karpenter FailedDraining 2 pods", "200 Node/n1 kubelet@n1 Rebooted boot id", "Node/n1 {}"},
			[]string{"web n1 Karpenter Rebooted likely"}},
		"kured waits for its lock": {[]string{stopped, "90" + cordon, "200 Node/n1 kubelet@n1 Rebooted boot id", "Node/n1 {metadata: {annotations: {weave.works/kured-most-recent-reboot-needed: @-7200}}}"},
			[]string{"web n1 Kured Rebooted likely"}},
		"a drain after kured's reboot": {[]string{stopped, "90" + cordon, "Node/n1 {metadata: {annotations: {weave.works/kured-most-recent-reboot-needed: @-7200}}}"}, []string{"web n1 Drained likely"}},

		"two pods of one name": {[]string{dbStops, "100 Pod/db-1/u1 - Preempted Preempted by a pod on node n1", "130 Pod/db-1/u2 - Scheduled Successfully assigned shop/db-1 to n2",
			"900 Pod/db-1 - TaintManagerEviction Marking for deletion Pod"}, []string{"db n1 Scheduler Preempted proven", "db n2 TaintManager Tainted proven"}},
		"a name that starts with the workload's": {[]string{strings.ReplaceAll(stopped, "web-", "web-api-")}, []string{"n1 Unknown likely"}},
	} {
		var got []string
		for _, r := range logOf(t, c.events...).PodRemovals() {
			got = append(got, spell(r))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// Nodes that are removed together cannot be matched with their NodeClaims, but a fix needs only the NodePool.
func TestPoolOfNodesThatWentTogether(t *testing.T) {
	const terminating = " karpenter TerminationGracePeriodExpiring All pods will be deleted"
	scene := []string{stopped, "99 Node/n1" + terminating, "99 Node/n2" + terminating, "99 NodeClaim/general-bbbbb" + terminating, "NodePool/general {}", "NodePool/gpu {}"}
	ofOtherPool := "99 NodeClaim/gpu-ccccc" + terminating
	for name, c := range map[string]struct {
		more []string
		want string
	}{
		"one pool":        {[]string{"99 NodeClaim/general-ccccc" + terminating}, "general"},
		"two pools":       {[]string{ofOtherPool}, ""},
		"a node selector": {[]string{ofOtherPool, "Deployment/web {spec: {template: {spec: {containers: [{name: app}], nodeSelector: {karpenter.sh/nodepool: gpu}}}}}"}, "gpu"},
	} {
		if got := logOf(t, slices.Concat(scene, c.more)...).PodRemovals(); len(got) != 1 || got[0].Pool != c.want {
			t.Errorf("%s: got %+v, want one record with the pool %q", name, got, c.want)
		}
	}
}

func TestNodes(t *testing.T) {
	const (
		empty     = "300 Node/n1 karpenter DisruptionTerminating Disrupting Node: Empty"
		scaleDown = "300 Node/n1 cluster-autoscaler ScaleDown marked the node"
	)
	for name, c := range map[string]struct {
		events []string
		want   string
	}{
		"empty":                  {[]string{empty}, "n1 Karpenter Empty proven"},
		"emptied by a rollout":   {[]string{empty, stopped, deleted, "99 Deployment/web - ScalingReplicaSet Scaled up replica set web-77c9 to 1"}, "n1 Karpenter Empty Rollout proven"},
		"emptied by a drain":     {[]string{empty, "100" + cordon}, "n1 Karpenter Empty Drained proven"},
		"emptied by the handler": {[]string{empty, "100" + cordon, "95 Node/n1 karpenter SpotRebalanceRecommendation risk"}, "n1 Karpenter Empty RebalanceRecommendation proven"},
		"drained by the autoscaler after a rollout": {[]string{scaleDown, stopped, deleted, "99 Deployment/web - ScalingReplicaSet Scaled up replica set web-77c9 to 1",
			"305 Pod/web-77c9-bbbbb/u2 cluster-autoscaler ScaleDown deleting pod", "305 Pod/web-77c9-bbbbb/u2 kubelet@n1 Killing Stopping container app"}, "n1 ClusterAutoscaler ScaleDown proven"},
		"cordoned, and deleted with its pods": {[]string{scheduled, "100" + cordon}, "n1 NodeDeleted proven"},
		"a spot eviction on Azure": {[]string{"299 Node/n1 karpenter PreemptionScheduled Status condition transitioned, Type: PreemptionScheduled, Status: False -> True, Reason: Spot",
			"300 Node/n1 karpenter TerminationGracePeriodExpiring All pods will be deleted"}, "n1 Karpenter Interrupted likely"},
		"the autoscaler's own cordon": {[]string{scaleDown, "303" + cordon}, "n1 ClusterAutoscaler ScaleDown proven"},
		"a scale-down that failed":    {[]string{scaleDown, "320 Node/n1 cluster-autoscaler ScaleDownFailed failed to drain"}, "n1 NodeDeleted proven"},
		"a drain, then a shutdown":    {[]string{"100" + cordon, "300 Node/n1 kubelet@n1 Shutdown Shutdown manager detected shutdown event"}, "n1 Drained likely"},
		"forceful":                    {[]string{"300 Node/n1 karpenter FailedDraining 2 pods"}, "n1 Karpenter Deleted proven"},
		"not ready only briefly":      {[]string{"300 Node/n1 karpenter FailedDraining 2 pods", "200 Node/n1 - NodeNotReady -"}, "n1 Karpenter Deleted proven"},
	} {
		r, ok := logOf(t, append(c.events, "400"+removing)...).NodeRemoval("n1")
		if !ok || spell(r) != c.want {
			t.Errorf("%s: %q, want %q", name, spell(r), c.want)
		}
	}
}
