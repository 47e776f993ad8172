package pullrequest_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// These tests put one question to the drain model, an upgrade, plan -f, the scale-down simulator and a Pending pod. Each may leave it open,
// but none may contradict the expected answer, and at least two have to give it.

type reply string

const (
	yes     reply = "yes"
	no      reply = "no"
	unknown reply = "unknown"
)

func replyOf(isSo, isOpen bool) reply {
	if isOpen {
		return unknown
	}
	if isSo {
		return yes
	}
	return no
}

func expectAgreement(t *testing.T, want reply, replies map[string]reply) {
	t.Helper()
	decided := slices.DeleteFunc(slices.Collect(maps.Values(replies)), func(one reply) bool { return one == unknown })
	if len(decided) < 2 || slices.ContainsFunc(decided, func(one reply) bool { return one != want }) {
		t.Errorf("want %s, got %v", want, replies)
	}
}

// jsonFields turns the fields of a YAML flow mapping into those of a JSON object.
func jsonFields(t *testing.T, fields string) string {
	t.Helper()
	object, err := yaml.YAMLToJSON([]byte("{" + fields + "}"))
	if err != nil {
		t.Fatal(err)
	}
	return string(object[1 : len(object)-1])
}

const nodePoolsFile = "nodepools.karpenter.sh.json"

// drainFindsNode drains one of the two full nodes.
func (s scene) drainFindsNode(t *testing.T) reply {
	result, err := diagnose.Drain(s.snapshot(t), diagnose.DrainOptions{Nodes: []string{"ip-10-0-1-10.ec2.internal"}}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	outcome := result.Drain.Runs[0].Outcome
	return replyOf(outcome == report.DrainMoves, outcome == report.DrainUnknown)
}

func (s scene) upgradeFinishes(t *testing.T) reply {
	result, err := diagnose.Upgrade(s.snapshot(t), diagnose.UpgradeOptions{}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return replyOf(result.Upgrade.Severity != report.Warning, result.Upgrade.Undecided)
}

// pendingPodFindsPool asks the owner of explain's answer about a replica that has no node.
func (s scene) pendingPodFindsPool(t *testing.T) reply {
	cluster := s.snapshot(t)
	pods, _ := cluster.Pods()
	pending := pods[slices.IndexFunc(pods, func(pod corev1.Pod) bool { return strings.HasPrefix(pod.Name, "web-") })].DeepCopy()
	pending.Name = "web-pending"
	pending.Spec.NodeName = ""
	now, _ := cluster.Now()
	return replyOf(slices.ContainsFunc(supply.WaitOf(cluster, pending, now).Fits, supply.Fit.OK), false)
}

// changeFindsNode adds a third replica.
func (s scene) changeFindsNode(t *testing.T, podSpec string) reply {
	s.base = []string{web(2, "3", podSpec)}
	s.head = []string{web(3, "3", podSpec)}
	failed := failures(s.check(t))
	return replyOf(!strings.Contains(failed, "pending"), failed == "unknown")
}

// forecastReplacesNodes marks both nodes as drifted.
func (s scene) forecastReplacesNodes(t *testing.T) reply {
	s.edits = maps.Clone(s.edits)
	s.edits["nodeclaims.karpenter.sh.json"] = []string{`"conditions":[`, `"conditions":[{"type":"Drifted","status":"True","reason":"AMIDrift","lastTransitionTime":"2026-12-15T09:00:00Z"},`}
	result, err := diagnose.Plan(s.snapshot(t), diagnose.PlanOptions{}, diagnose.Options{})
	if err != nil {
		t.Fatal(err)
	}
	replaces := slices.ContainsFunc(result.Plan.Forecast, func(step report.ForecastStep) bool { return step.Method == "Drift" })
	hasDoubt := slices.ContainsFunc(result.Plan.Kept, func(kept report.PlanKept) bool { return kept.Reason == "NotSimulated" })
	return replyOf(replaces, !replaces && hasDoubt)
}

func TestCommandsAgreeOnSelectors(t *testing.T) {
	const (
		autoMode = "eks.amazonaws.com"
		azure    = "karpenter.azure.com"
		ofGroup  = "{key: eks.amazonaws.com/nodegroup, operator: Exists}"
	)
	selecting := func(label string) string { return "nodeSelector: {" + label + "}" }
	anyOf := func(expressions ...string) string {
		terms := "{matchExpressions: [" + strings.Join(expressions, "]}, {matchExpressions: [") + "]}"
		return "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [" + terms + "]}}}"
	}
	for name, test := range map[string]struct {
		provider, podSpec string
		launches          reply
	}{
		"its NodePool":             {"", selecting("karpenter.sh/nodepool: general"), yes},
		"its NodeClass":            {"", selecting("karpenter.k8s.aws/ec2nodeclass: default"), yes},
		"a label of the instance":  {"", selecting("karpenter.k8s.aws/instance-category: m"), yes},
		"a disk driver's zone":     {"", anyOf("{key: topology.ebs.csi.aws.com/zone, operator: NotIn, values: [other]}"), yes},
		"a deprecated label":       {"", selecting("beta.kubernetes.io/arch: amd64"), yes},
		"an excluded value":        {"", selecting("karpenter.sh/capacity-type: spot"), no},
		"an undefined label":       {"", selecting("team: tools"), no},
		"a role":                   {"", selecting("node-role.kubernetes.io/infra: infra"), no},
		"another operating system": {"", selecting("kubernetes.io/os: windows"), no},
		"a managed node group":     {"", selecting("eks.amazonaws.com/nodegroup: tools"), no},
		"any managed node group":   {"", anyOf(ofGroup), no},
		"no managed node group":    {"", anyOf("{key: eks.amazonaws.com/nodegroup, operator: DoesNotExist}"), yes},
		"a second term that fits":  {"", anyOf(ofGroup, "{key: karpenter.sh/nodepool, operator: Exists}"), yes},
		"two terms that do not":    {"", anyOf(ofGroup, "{key: team, operator: Exists}"), no},
		"Auto Mode elsewhere":      {"", selecting("eks.amazonaws.com/compute-type: auto"), no},
		"Auto Mode":                {autoMode, selecting("eks.amazonaws.com/compute-type: auto"), yes},
		"Fargate on Auto Mode":     {autoMode, selecting("eks.amazonaws.com/compute-type: fargate"), no},
		"anything but Auto Mode":   {autoMode, anyOf("{key: eks.amazonaws.com/compute-type, operator: NotIn, values: [auto]}"), no},
		"another provider's label": {autoMode, selecting("karpenter.k8s.aws/instance-category: m"), no},
		"a mode of AKS":            {azure, selecting("kubernetes.azure.com/mode: user"), yes},
		"an agent pool of AKS":     {azure, selecting("kubernetes.azure.com/agentpool: tools"), no},
	} {
		t.Run(name, func(t *testing.T) {
			selects := []string{`"restartPolicy"`, jsonFields(t, test.podSpec) + `,"restartPolicy"`}
			s := scene{pods: selects, edits: map[string][]string{
				"deployments.json": selects, "replicasets.json": selects,
				nodePoolsFile: {`"group":"karpenter.k8s.aws"`, jsonFields(t, "group: "+cmp.Or(test.provider, "karpenter.k8s.aws"))},
			}}
			expectAgreement(t, test.launches, map[string]reply{
				"drain": s.drainFindsNode(t), "plan -f": s.changeFindsNode(t, test.podSpec), "scale-down": s.forecastReplacesNodes(t),
				"upgrade": s.upgradeFinishes(t), "Pending pod": s.pendingPodFindsPool(t),
			})
		})
	}
}

// Karpenter validates the requirements of a Pending pod, but not those of the pods on a drifted node.
func TestCommandsAgreeOnIgnoredPods(t *testing.T) {
	requiring := func(expression string) string {
		return "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [" + expression + "]}]}}}"
	}
	for name, podSpec := range map[string]string{
		"an initialized node": `nodeSelector: {karpenter.sh/initialized: "true"}`,
		"no Provisioner":      requiring("{key: karpenter.sh/provisioner-name, operator: DoesNotExist}"),
		"another host":        requiring("{key: kubernetes.io/hostname, operator: NotIn, values: [old]}"),
	} {
		t.Run(name, func(t *testing.T) {
			selects := []string{`"restartPolicy"`, jsonFields(t, podSpec) + `,"restartPolicy"`}
			s := scene{pods: selects, edits: map[string][]string{"deployments.json": selects, "replicasets.json": selects}}
			want := map[string]reply{"drain": no, "plan -f": no, "Pending pod": no, "upgrade": unknown, "scale-down": yes}
			got := map[string]reply{
				"drain": s.drainFindsNode(t), "plan -f": s.changeFindsNode(t, podSpec), "Pending pod": s.pendingPodFindsPool(t),
				"upgrade": s.upgradeFinishes(t), "scale-down": s.forecastReplacesNodes(t),
			}
			if !maps.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func TestCommandsAgreeOnLimitsAndBudgets(t *testing.T) {
	const driftAtNight = `[{nodes: "10%"}, {nodes: "0", reasons: [Drifted], schedule: "0 4 * * *", duration: 22h}]`
	for name, test := range map[string]struct {
		limits, budgets string
		grows, replaces reply
	}{
		"room for a node":       {"cpu: 12", defaultBudgets, yes, yes},
		"room for half a node":  {"cpu: 10", defaultBudgets, no, yes},
		"at the limit":          {"cpu: 8", defaultBudgets, no, yes},
		"at the limit of nodes": {"nodes: 2", defaultBudgets, no, yes},
		"above the limit":       {"cpu: 6", defaultBudgets, no, no},
		"a closed window":       {"cpu: 99", officeFreeze, yes, yes},
		"a window for drift":    {"cpu: 99", driftAtNight, yes, yes},
		"no drift at any time":  {"cpu: 99", onlyEmpty, yes, no},
	} {
		t.Run(name, func(t *testing.T) {
			limits := "limits: {" + test.limits + "}"
			s := scene{edits: map[string][]string{nodePoolsFile: {
				`"budgets":` + defaultBudgets, jsonFields(t, "budgets: "+test.budgets),
				`"disruption"`, jsonFields(t, limits) + `,"disruption"`,
			}}}
			expectAgreement(t, test.grows, map[string]reply{"drain": s.drainFindsNode(t), "plan -f": s.changeFindsNode(t, ""), "Pending pod": s.pendingPodFindsPool(t)})

			upgraded := s.upgradeFinishes(t)
			expiring := func(after string) []string {
				return []string{strings.Replace(nodePool(test.budgets, "", "expireAfter: "+after), "disruption:", limits+", disruption:", 1)}
			}
			s.base = expiring("720h")
			s.head = expiring("360h")
			expectAgreement(t, test.replaces, map[string]reply{
				"upgrade":    upgraded,
				"plan -f":    replyOf(s.check(t).Plan.Applied.Drift[0].Remaining == 0, false),
				"scale-down": s.forecastReplacesNodes(t),
			})
		})
	}
}
