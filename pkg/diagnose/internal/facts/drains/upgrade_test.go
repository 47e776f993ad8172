package drains_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const onEKS = "eks.amazonaws.com/nodegroup: main"

// upgradeOf upgrades all nodes. With hasDeadline, their NodeClaims have a terminationGracePeriod.
func upgradeOf(t *testing.T, s *snapshot.Snapshot, hasDeadline bool) drains.Effects {
	t.Helper()
	return upgradeBy(t, s, "", hasDeadline)
}

func upgradeBy(t *testing.T, s *snapshot.Snapshot, strategy report.UpgradeStrategy, hasDeadline bool) drains.Effects {
	t.Helper()
	request := drains.UpgradeRequest{Karpenter: &disruption.Cluster{}, Strategy: strategy}
	for _, host := range facts.SchedulerView(s).Hosts {
		state := &disruption.Node{Node: host.Node, Pods: host.Pods}
		if hasDeadline {
			state.NodeClaim = &karpenter.NodeClaim{}
			state.NodeClaim.Name = host.Node.Name
			state.NodeClaim.Spec.TerminationGracePeriod = &metav1.Duration{Duration: time.Hour}
		}
		request.Karpenter.Nodes = append(request.Karpenter.Nodes, state)
		request.Nodes = append(request.Nodes, host.Node.Name)
	}
	effects, err := drains.Of(s).Upgrade(request)
	require(t, err)
	return effects
}

// effectsText has all harm of each workload, or else its first effect.
func effectsText(all drains.Effects) string {
	var parts []string
	for owner, effects := range all {
		for i, effect := range effects {
			text := fmt.Sprint(owner.Name, " ", effect.Outcome, " ", effect.Cause.Reason)
			if effect.Possible {
				text += "?"
			}
			if i == 0 || effect.Outcome.Rank() <= report.UpgradeUnknown.Rank() {
				parts = append(parts, text)
			}
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

func TestUpgradeOutcomes(t *testing.T) {
	zones := func(labels string) []object {
		return []object{node("a", "zone: one, lvm.example.com/node: a, "+labels), node("b", "zone: two, "+labels)}
	}
	inPlace := zones("")
	surge := zones(onEKS)
	byKarpenter := append(zones(inPool), nodePool("99", "four"))
	zonal := []object{web.mounting("data"), claim("data"), disk("data", "zone", "one")}
	ring := []object{
		web.mounting("one"), claim("one"), disk("one", "lvm.example.com/node", "a"),
		otherWeb.mounting("two"), claim("two"), disk("two", corev1.LabelHostname, "b"), pdb("maxUnavailable: 1", ""),
	}
	pinned := web.withSpec("nodeSelector: {kubernetes.io/hostname: a}")
	protected := web.withMeta(`annotations: {karpenter.sh/do-not-disrupt: "true"}`)
	postgres := []object{primary, standby, primaryPDB}
	for name, test := range map[string]struct {
		base, added []object
		want        string
	}{
		"replicas move":                {inPlace, []object{web, otherWeb, pdb("maxUnavailable: 1", "")}, ""},
		"an only replica restarts":     {surge, []object{web}, "web interrupted NoReadyPod"},
		"an emptyDir":                  {surge, []object{web.withVolume("emptyDir: {}"), otherWeb}, "web interrupted EmptyDirLost"},
		"a hostPath":                   {surge, []object{web.withVolume("hostPath: {path: /var/log}")}, "web interrupted HostPathLeft"},
		"an ephemeral volume":          {surge, []object{web.withVolume("ephemeral: {}"), otherWeb}, "web interrupted EphemeralVolumeLost"},
		"a pending revision":           {surge, []object{pod("StatefulSet", "db-0", "a", "1"), pod("StatefulSet", "db-1", "b", "1"), grownStatefulSet("")}, "db interrupted NewRevision"},
		"a zonal disk in place":        {inPlace, zonal, "web down Unschedulable"},
		"a zonal disk with surge":      {surge, zonal, "web interrupted NoReadyPod"},
		"local volumes in place":       {inPlace, ring, "web waits Unschedulable"},
		"local volumes with surge":     {surge, ring, "web blocked ReplacementPending, web down Unschedulable, web down VolumeLost, web lost VolumeLost"},
		"a local volume without a pod": {surge, append([]object{otherWeb.finished()}, ring[1:3]...), "one lost VolumeLost"},
		"a host name with surge":       {surge, []object{pinned, otherWeb}, "web down Unschedulable"},
		"a pod that was not Ready":     {inPlace, []object{pinned.unready()}, "web waits Unschedulable"},
		"one run finds every obstacle": {
			surge, []object{web, pdb("minAvailable: 1", ""), pod("Job", "task-0", "b", "1"), job("backoffLimit: 0", 0), pod("Job", "tool-0", "a", "1").bare()},
			"task lost JobFails, tool-0 lost NoController, web blocked PDBAllowsNone",
		},
		"the second drain uses up a Job": {inPlace, []object{pod("Job", "task-0", "a", "1"), job("backoffLimit: 1", 0)}, "task lost JobFails?"},
		"a loss hides no gap":            {surge, []object{web.bare(), unreadPDBs}, "web-0 lost NoController, web-0 unknown NotRead"},
		"a pod returns on EKS":           {surge, []object{web.tolerant(), otherWeb}, "web blocked Returns"},
		"a pod returns on GKE":           {zones("cloud.google.com/gke-nodepool: main"), []object{web.tolerant(), otherWeb, pdb("maxUnavailable: 1", "")}, ""},
		"a finalizer":                    {surge, []object{web.finished().deleted("11:00")}, "web blocked StuckTerminating"},
		"an upgrade that has begun": {
			[]object{node("a", ""), node("b", "").cordoned("11:00")},
			[]object{pinned, otherWeb.unready().with("nodeName: b", "nodeSelector: {kubernetes.io/hostname: b}"), pdb("maxUnavailable: 1", "")}, "web waits Unschedulable",
		},
		"an operator switches at each node": {inPlace, postgres, "db interrupted OperatorActs"},
		"a VM was not read":                 {surge, []object{launcher}, "vm unknown VirtualMachine"},
		"Karpenter checks PDBs first":       {byKarpenter, postgres, "db blocked PDBAllowsNone"},
		"Karpenter honors do-not-disrupt":   {byKarpenter, []object{protected, pdb("minAvailable: 1", "")}, "web blocked DoNotDisrupt, web blocked PDBAllowsNone"},
		"EKS ignores do-not-disrupt":        {surge, []object{protected, otherWeb}, ""},
		"a NodePool at its limit":           {append(zones(inPool), nodePool("8", "four")), zonal, "web interrupted NoReadyPod"},
		"a NodePool above its limit":        {append(zones(inPool), nodePool("7", "four")), zonal, "web blocked Unschedulable"},
	} {
		if got := effectsText(upgradeOf(t, sceneOf(t, slices.Concat(test.base, test.added)), false)); got != test.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, test.want)
		}
	}
	if got := effectsText(upgradeOf(t, sceneOf(t, append(byKarpenter, protected)), true)); got != "web interrupted Forced" {
		t.Errorf("with a terminationGracePeriod: %s", got)
	}
}

// recordedUpgrade is a generated cluster on Kubernetes 1.34, whose nodes kubectl drained in several orders. Its labels give the strategy.
type recordedUpgrade struct {
	recording
	// Outcomes has those of all runs, by namespace/kind/name.
	Outcomes map[string][]report.UpgradeOutcome
}

func TestRecordedUpgrades(t *testing.T) {
	isHarm := func(outcome report.UpgradeOutcome) bool { return outcome.Severity() == report.Warning }
	isNamed := func(effect drains.Effect) bool {
		return isHarm(effect.Outcome) || effect.Cause.Reason == drains.RareHarm
	}
	for _, recorded := range readRecordings[recordedUpgrade](t, "upgrades", 10) {
		s := snapshotOf(t, recorded.Cluster, recorded.CapturedAt)
		effects := upgradeBy(t, s, drains.UpgradeRequest{}.StrategyOf(facts.SchedulerView(s).Hosts[0].Node), false)
		if len(effects) != len(recorded.Outcomes) {
			t.Errorf("%s: %d workloads, want %d", recorded.ID, len(effects), len(recorded.Outcomes))
		}
		for owner, own := range effects {
			worst := append(own, drains.Effect{Outcome: report.UpgradeMoves})[0]
			seen := recorded.Outcomes[owner.Namespace+"/"+owner.Kind+"/"+owner.Name]
			if !slices.Contains(seen, worst.Outcome) || (slices.ContainsFunc(seen, isHarm) && !slices.ContainsFunc(own, isNamed)) {
				t.Errorf("%s: %v is %s, but was %v", recorded.ID, owner, worst.Outcome, seen)
			}
		}
	}
}

// The API server lists pods by name, so a new name is a new place in that list.
func TestNamesChangeNoVerdict(t *testing.T) {
	for _, recorded := range readRecordings[recordedUpgrade](t, "upgrades", 10) {
		verdicts := func() (all []string) {
			s := snapshotOf(t, recorded.Cluster, recorded.CapturedAt)
			for _, host := range facts.SchedulerView(s).Hosts {
				all = append(all, string(drains.Of(s).Simulate(drains.Request{Nodes: []string{host.Node.Name}}).Outcome()))
			}
			return append(all, effectsText(upgradeOf(t, s, false)))
		}
		before := verdicts()
		slices.Reverse(recorded.Cluster["pods"])
		for i, pod := range recorded.Cluster["pods"] {
			var renamed corev1.Pod
			require(t, json.Unmarshal(pod, &renamed))
			if len(renamed.OwnerReferences) > 0 {
				recorded.Cluster["pods"][i] = bytes.ReplaceAll(pod, []byte(`"`+renamed.Name+`"`), fmt.Appendf(nil, `"p%03d-%s"`, i, renamed.Name))
			}
		}
		if after := verdicts(); !slices.Equal(before, after) {
			t.Errorf("%s:\nbefore %v\nafter  %v", recorded.ID, before, after)
		}
	}
}
