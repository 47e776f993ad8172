package removals_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var start = time.Date(2026, 12, 22, 11, 0, 0, 0, time.UTC)

const objects = `{"kind":"List","apiVersion":"v1","items":[%s]}`

// logOf reads events of the form "SECOND[-LAST] KIND/NAME[/UID] COMPONENT[@HOST] REASON MESSAGE", beside the workloads web and db.
func logOf(t *testing.T, lines ...string) *removals.Log {
	t.Helper()
	var list corev1.EventList
	for i, line := range lines {
		words := strings.SplitN(line, " ", 5)
		var times []metav1.Time
		for second := range strings.SplitSeq(words[0], "-") {
			after, err := time.ParseDuration(second + "s")
			if err != nil {
				t.Fatal(err)
			}
			times = append(times, metav1.NewTime(start.Add(after)))
		}
		object := append(strings.Split(words[1], "/"), "")
		component, host, _ := strings.Cut(words[2], "@")
		list.Items = append(list.Items, corev1.Event{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("e", i)},
			FirstTimestamp: times[0], LastTimestamp: times[len(times)-1], Count: int32(len(times)),
			InvolvedObject: corev1.ObjectReference{Kind: object[0], Namespace: "shop", Name: object[1], UID: types.UID(object[2])},
			Source:         corev1.EventSource{Component: component, Host: host}, Reason: words[3], Message: words[4]})
	}
	events, _ := json.Marshal(list.Items)
	b := snapshot.NewBuilder()
	for resource, items := range map[string]string{
		"events": strings.Trim(string(events), "[]"), "pods": "",
		"deployments":  `{"metadata":{"namespace":"shop","name":"web"}},{"metadata":{"namespace":"shop","name":"once"},"spec":{"strategy":{"type":"Recreate"}}}`,
		"statefulsets": `{"metadata":{"namespace":"shop","name":"db"},"spec":{"replicas":2}}`,
		"horizontalpodautoscalers": `{"metadata":{"namespace":"shop","name":"scaler"},"spec":{"maxReplicas":9,"scaleTargetRef":{"kind":"Deployment","name":"web"}}},
			{"metadata":{"namespace":"shop","name":"other"},"spec":{"maxReplicas":9,"scaleTargetRef":{"kind":"Deployment","name":"other"}}}`,
	} {
		if err := b.Add("cluster/"+resource+".json", fmt.Appendf(nil, objects, items)); err != nil {
			t.Fatal(err)
		}
	}
	s, err := b.Build(snapshot.Manifest{CapturedAt: start.Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	return removals.Read(s, start.Add(time.Hour))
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
		"its Job completed before":      {[]string{jobCreates, jobRuns, "60 Job/import job-controller Completed Job completed", "900" + removing}, nil},
		"a pod that may have completed": {[]string{jobCreates, jobRuns, "900" + removing}, []string{"import n1 NodeDeleted possible"}},
		"its name was reused before":    {[]string{"10 Pod/db-1/u1 - Scheduled Successfully assigned shop/db-1 to n1", "130 Pod/db-1/u2 - Scheduled Successfully assigned shop/db-1 to n2", "900" + removing}, nil},

		"a StatefulSet's rollout":  {[]string{dbStops, dbDelete, dbCreate}, []string{"db n1 StatefulSet Rollout likely"}},
		"a StatefulSet's scale-in": {[]string{strings.ReplaceAll(dbDelete, "db-1", "db-2")}, []string{"db StatefulSet ScaledIn proven"}},
		"a StatefulSet clears away a drained pod": {[]string{dbStops, dbDelete, dbCreate, "100 StatefulSet/db - RecreatingTerminatedPod StatefulSet shop/db is recreating terminated Pod db-1", "95" + cordon},
			[]string{"db n1 Drained likely"}},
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

func TestNodes(t *testing.T) {
	const (
		empty     = "300 Node/n1 karpenter DisruptionTerminating Disrupting Node: Empty"
		scaleDown = "300 Node/n1 cluster-autoscaler ScaleDown marked the node"
	)
	for name, c := range map[string]struct {
		events []string
		want   string
	}{
		"empty":                       {[]string{empty}, "n1 Karpenter Empty proven"},
		"emptied by a rollout":        {[]string{empty, stopped, deleted, "99 Deployment/web - ScalingReplicaSet Scaled up replica set web-77c9 to 1"}, "n1 Karpenter Empty Rollout proven"},
		"emptied by a drain":          {[]string{empty, "100" + cordon}, "n1 Karpenter Empty Drained proven"},
		"emptied by the handler":      {[]string{empty, "100" + cordon, "95 Node/n1 karpenter SpotRebalanceRecommendation risk"}, "n1 Karpenter Empty RebalanceRecommendation proven"},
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
