package removals_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// startsAt and stopsAt take the pod as NAME/UID.
func startsAt(second int, instance string) string {
	return fmt.Sprintf("%d Pod/%s - Scheduled Successfully assigned shop/pod to n2", second, instance)
}

func stopsAt(second int, instance string) string {
	return fmt.Sprintf("%d Pod/%s kubelet@n2 Killing Stopping container app", second, instance)
}

// causeIn returns why the pod with the UID u1 was removed.
func causeIn(t *testing.T, scene ...[]string) report.Reason {
	t.Helper()
	for _, r := range logOf(t, slices.Concat(scene...)...).PodRemovals() {
		if r.UID == "u1" {
			return r.Cause
		}
	}
	return ""
}

func TestARolloutJustBeforeADrain(t *testing.T) {
	const sibling = "web-5d8f-ddddd/u3"
	const fresh = "web-5d8f-fffff/u4"
	drain := []string{stopped, spent, otherStops, "103" + cordon}
	sets := []string{replicaSet("web-5d8f", 1, 0), replicaSet("web-77c9", 2, 98)}
	for name, c := range map[string]struct {
		sets, events []string
		want         report.Reason
	}{
		"an earlier pod was replaced":  {sets, []string{stopsAt(95, sibling), startsAt(96, fresh)}, trace.Rollout},
		"both were replaced":           {sets, []string{stopsAt(95, sibling), startsAt(96, fresh), replaced}, trace.Drained},
		"its stop was reported late":   {sets, []string{startsAt(96, fresh)}, trace.Drained},
		"one of two pods was replaced": {sets, []string{stopsAt(100, sibling), replaced}, trace.Unknown},
		"the cordon came first":        {sets, []string{stopsAt(100, sibling), replaced, "90" + cordon}, trace.Drained},
		"another ReplicaSet grew": {nil, []string{startsAt(99, "web-77c9-bbbbb/u5"), stopsAt(103, "web-77c9-bbbbb/u5"), startsAt(103, "web-77c9-ccccc/u6")},
			trace.Rollout},
		"it only replaced a pod": {nil, []string{stopsAt(102, "web-77c9-bbbbb/u5"), startsAt(99, "web-77c9-ccccc/u6")}, trace.Drained},
	} {
		if got := causeIn(t, drain, c.sets, c.events); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAStatefulSetRollsOutFromItsHighestOrdinal(t *testing.T) {
	const outdated = "db-3/u5"
	const updated = "db-3/u6"
	scene := []string{dbStops, dbBack, revisionOfDB(1, -9999), revisionOfDB(2, 50),
		"1-9x25 StatefulSet/db - SuccessfulCreate (combined from similar events): create Pod db-0 in StatefulSet db successful"}
	for name, c := range map[string]struct {
		events []string
		want   report.Reason
	}{
		"was updated before":     {[]string{stopsAt(60, outdated), startsAt(70, updated)}, trace.Rollout},
		"was updated later":      {[]string{stopsAt(160, outdated), startsAt(170, updated)}, trace.Unknown},
		"is still outdated":      {[]string{running("db-3", "StatefulSet/db")}, trace.Unknown},
		"was not back yet":       {[]string{stopsAt(60, outdated), startsAt(170, updated)}, trace.Unknown},
		"was lost with its node": {[]string{startsAt(10, outdated), startsAt(170, updated)}, trace.Unknown},
		"had been scaled in":     {[]string{stopsAt(20, outdated), startsAt(170, updated)}, trace.Rollout},
		"was in the same batch": {[]string{stopsAt(100, outdated), startsAt(130, updated),
			"StatefulSet/db {spec: {replicas: 4, updateStrategy: {rollingUpdate: {maxUnavailable: 50%}}}}"}, trace.Rollout},
	} {
		if got := causeIn(t, scene, c.events); got != c.want {
			t.Errorf("a higher pod %s: got %q, want %q", name, got, c.want)
		}
	}
}

// A StatefulSet also deletes the pod of a deleted node, while the higher pods keep running as in a rollout.
func TestNoRolloutWithoutANewRevision(t *testing.T) {
	scene := []string{dbStops, dbDelete, startsAt(101, "db-1/u2"), running("db-2", "StatefulSet/db"), revisionOfDB(1, -9999)}
	if got := causeIn(t, scene, nil); got != trace.DeletedByOwner {
		t.Errorf("with one revision: got %q, want %q", got, trace.DeletedByOwner)
	}
	if got := causeIn(t, scene, []string{revisionOfDB(2, 50)}); got != trace.Rollout {
		t.Errorf("after a change: got %q, want %q", got, trace.Rollout)
	}
}

// The StatefulSet's event has only the name, which the deleted pod and its replacement share.
func TestARolloutSoonAfterADeletion(t *testing.T) {
	const replacement = "db-1/u2"
	for name, c := range map[string]struct {
		events  []string
		rollout int
		want    report.Reason
	}{
		"the replacement ran for seconds":   {[]string{startsAt(101, replacement), stopsAt(104, replacement)}, 104, trace.Rollout},
		"its stop was reported late":        {[]string{startsAt(101, replacement), stopsAt(106, replacement)}, 102, trace.Rollout},
		"its stop was not reported":         {[]string{startsAt(101, replacement)}, 104, trace.Rollout},
		"it was created in the same second": {[]string{startsAt(100, replacement), stopsAt(104, replacement)}, 104, trace.Rollout},
		// Times have whole seconds, so they do not show that this pod is older than the revision.
		"it was deleted as it started": {[]string{startsAt(104, replacement), stopsAt(104, replacement)}, 104, trace.DeletedByOwner},
	} {
		rollout := []string{revisionOfDB(1, -9999), revisionOfDB(2, c.rollout), fmt.Sprint(c.rollout, dbDelete[3:]), startsAt(107, "db-1/u3")}
		causes := map[types.UID]report.Reason{}
		for _, r := range logOf(t, slices.Concat([]string{dbStops}, c.events, rollout)...).PodRemovals() {
			causes[r.UID] = r.Cause
		}
		want := map[types.UID]report.Reason{"u1": trace.Unknown, "u2": c.want}
		if !maps.Equal(causes, want) {
			t.Errorf("%s: got %v, want %v", name, causes, want)
		}
	}
}

func TestAReplacementOnTheSameNodePrecedesTheCordon(t *testing.T) {
	const (
		back       = "101 Pod/db-1/u2 - Scheduled Successfully assigned shop/db-1 to n1"
		stopsAgain = " Pod/db-1/u2 kubelet@n1 Killing Stopping container db"
	)
	scene := []string{dbStops, "103" + cordon, "200 Node/n1 kubelet@n1 NodeSchedulable uncordoned", "103 Pod/web-5d8f-bbbbb/u7 kubelet@n1 Killing Stopping container app",
		revisionOfDB(1, -9999), "1-9x25 StatefulSet/db - SuccessfulCreate (combined from similar events): create Pod db-0 in StatefulSet db successful"}
	for name, c := range map[string]struct {
		events []string
		want   report.Reason
	}{
		"in a rollout":           {[]string{back, "104" + stopsAgain, revisionOfDB(2, 50)}, trace.Rollout},
		"without one":            {[]string{back, "104" + stopsAgain}, trace.Unknown},
		"on another node":        {[]string{startsAt(101, "db-1/u2"), stopsAt(104, "db-1/u2")}, trace.Drained},
		"it outlasts the cordon": {[]string{back, "900" + stopsAgain}, trace.Drained},
	} {
		if got := causeIn(t, scene, c.events); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// The scale-in deleted one pod. If no kubelet reported its stop, another pod's stop makes the numbers match.
func TestAStopSoonAfterAScaleIn(t *testing.T) {
	const scaleIn = " Deployment/web - ScalingReplicaSet Scaled down replica set web-5d8f from 3 to 2"
	for name, c := range map[string]struct {
		events []string
		want   report.Reason
	}{
		"at once, and a pod was added": {[]string{"99" + scaleIn, replaced}, trace.ScaledIn},
		"later":                        {[]string{"88" + scaleIn}, trace.ScaledIn},
		"later, and it was replaced":   {[]string{"88" + scaleIn, replaced}, trace.Unknown},
		"later, in a drain":            {[]string{"88" + scaleIn, replaced, otherStops, "101" + cordon}, trace.Drained},
	} {
		if got := causeIn(t, []string{stopped, spent}, c.events); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
