package scaledowntest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// workers is group "a" of Cluster Autoscaler, with one small StatefulSet on each of five nodes.
func workers(edit ...func(*corev1.Pod)) *world {
	w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler")
	for i := range 5 {
		name := fmt.Sprint("n", i)
		w.node("", name, inGroup("a")).pod(name, "app-"+name+"-0", append([]func(*corev1.Pod){ownedBy("StatefulSet", "app-"+name)}, edit...)...)
	}
	return w.status(group("a", 5, 1))
}

func (w *world) plan(t *testing.T) report.Report {
	t.Helper()
	return must[report.Report](t)(diagnose.Plan(w.open(t), diagnose.PlanOptions{}, diagnose.Options{}))
}

func (w *world) finding(t *testing.T, node string, code report.Code) report.Finding {
	t.Helper()
	found := w.read(t).Node(node)
	i := slices.IndexFunc(found, func(f report.Finding) bool { return f.Code == code })
	if i < 0 {
		t.Fatalf("no %s in %v", code, spelled(found))
	}
	return found[i]
}

// switchesOf are the settings that a remedy has the user change.
func switchesOf(r report.Remedy) (out []string) {
	for _, step := range r.Steps {
		if step.Sets != nil {
			out = append(out, step.Sets.Field+"="+step.Sets.New)
		}
	}
	return out
}

// Only the rules know the fix for a nodeSelector.
func TestPlanTriesTheFixesOfRules(t *testing.T) {
	w := workers(func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: p.Spec.NodeName} })
	plan := w.plan(t).Plan
	if len(plan.Steps) == 0 || !strings.Contains(string(plan.Steps[0].Edits[0].Patch), "nodeSelector") {
		t.Fatalf("steps %+v", plan.Steps)
	}
	if left := plan.Steps[len(plan.Steps)-1].After.Nodes; left != 1 {
		t.Errorf("%d nodes are left", left)
	}
	checkAgreement(t, 0, w)
}

// A simulation ends at the first pod without a place.
func TestConstraintsOfSeveralWorkloadsAreLiftedTogether(t *testing.T) {
	for pinned := 1; pinned <= 3; pinned++ {
		w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler").status(group("a", 2, 1))
		w.node("", "x", inGroup("a")).node("", "y", inGroup("a")).pod("y", "large", cpus("3"))
		for i := range pinned {
			name := fmt.Sprint("app", i)
			w.pod("x", name+"-0", ownedBy("StatefulSet", name), cpus("100m"), func(p *corev1.Pod) { p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: "x"} })
		}
		r := w.explain(t, "x")
		if !slices.Contains(fixCheck(r).Frees, "x") || len(r.Answer.Fix.Edits) != pinned {
			t.Errorf("%d pinned workloads: the node's fix is %+v", pinned, r.Answer.Fix)
		}
		if steps := w.plan(t).Plan.Steps; len(steps) != 1 || len(steps[0].Edits) != pinned {
			t.Errorf("%d pinned workloads: the plan has the steps %+v", pinned, steps)
		}
	}
}

func TestPlanNamesWhatItLeavesOut(t *testing.T) {
	w := workers(bare)
	last := len(w.Pods) - 1
	w.Pods[last] = workers(annotateToo(autoscaler.SafeToEvict, "false")).Pods[last]
	r := w.plan(t)
	named := slices.ContainsFunc(r.Gaps, func(g report.Gap) bool { return strings.Contains(g.Costs, "n1") })
	if len(r.Plan.Steps) != 1 || !named {
		t.Errorf("steps %+v, gaps %+v", r.Plan.Steps, r.Gaps)
	}
}

func TestPlanHasNoCommandThatLosesAPod(t *testing.T) {
	steps := workers(bare).plan(t).Plan.Steps
	if len(steps) == 0 || slices.ContainsFunc(steps, func(s report.PlanStep) bool { return s.Command != "" || len(s.Manual) == 0 || !s.NeedsOwner }) {
		t.Errorf("%+v", steps)
	}
}

func TestTwoInjectorsShareOneList(t *testing.T) {
	w := workers(func(p *corev1.Pod) {
		p.Annotations = map[string]string{"sidecar.istio.io/status": "{}", "linkerd.io/proxy-version": "2"}
		p.Spec.Volumes = []corev1.Volume{{Name: "linkerd-identity", VolumeSource: emptyDir}, {Name: "istio-data", VolumeSource: emptyDir}}
	})
	if set := switchesOf(w.finding(t, "n0", report.CALocalStorage).Remedies[0]); len(set) != 1 || !strings.HasSuffix(set[0], "=istio-data,linkerd-identity") {
		t.Errorf("the injector gets %v", set)
	}
}

func TestNameAloneIsNoOperator(t *testing.T) {
	for label, patched := range map[string]bool{"app": true, "spilo-role": false} {
		w := newWorld().pool("a").node("a", "n1").node("a", "n2").pod("n1", "db-1", func(p *corev1.Pod) { p.Labels[label] = "master" }).
			pdb("postgres-db-pdb", status(1, 1, 1, 0), func(b *policyv1.PodDisruptionBudget) {
				b.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{label: "master"}}
			})
		remedies := w.finding(t, "n1", report.PDBBlocks).Remedies
		if got := slices.ContainsFunc(remedies, func(r report.Remedy) bool { return len(r.Edits) > 0 }); got != patched {
			t.Errorf("with the label %s: %+v", label, remedies)
		}
	}
}

func TestInjectedVolumesAreOneCause(t *testing.T) {
	istio := func(p *corev1.Pod) {
		p.Annotations = map[string]string{"sidecar.istio.io/status": "{}"}
		p.Spec.Volumes = []corev1.Volume{{Name: "istio-data", VolumeSource: emptyDir}}
	}
	w := workers(istio)
	pool := must[report.Report](t)(diagnose.NodePool(w.open(t), "a", diagnose.Options{}))
	if len(pool.Pool.Causes) != 1 || len(fixCheck(pool).Frees) != 4 {
		t.Errorf("causes %+v, check %+v", pool.Pool.Causes, fixCheck(pool))
	}
	set := switchesOf(w.finding(t, "n0", report.CALocalStorage).Remedies[0])
	if len(set) != 1 || !strings.HasSuffix(set[0], "=istio-data") {
		t.Errorf("the injector gets %v", set)
	}
	if steps := w.plan(t).Plan.Steps; len(steps) != 1 || len(steps[0].Manual) != 1 {
		t.Errorf("the plan lacks the injector's setting: %+v", steps)
	}

	// A volume of the workload's own stays protected.
	w.Pods[1].Spec.Volumes = append(w.Pods[1].Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: emptyDir})
	if own := switchesOf(w.finding(t, "n0", report.CALocalStorage).Remedies[0]); own != nil {
		t.Errorf("the fix for a pod with its own data sets %v", own)
	}
	if command := w.finding(t, "n0", report.CALocalStorage).Remedies[0].Command; !strings.Contains(command, autoscaler.SafeToEvict+"=true") {
		t.Errorf("the injector would replace the list of %s", command)
	}
	if other := switchesOf(w.finding(t, "n1", report.CALocalStorage).Remedies[0]); !slices.Equal(other, set) {
		t.Errorf("the injector gets %v", other)
	}
}

func TestOperatorAdviceHasConditions(t *testing.T) {
	const (
		brokers  = "spec.kafka.template.podDisruptionBudget.maxUnavailable=1"
		longhorn = "kubernetes-cluster-autoscaler-enabled=true"
	)
	cleaner := func(deny string) func(*world) {
		return func(w *world) {
			w.pod("n2", "cleaner", func(p *corev1.Pod) {
				p.Labels = map[string]string{"app": "strimzi-drain-cleaner"}
				p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "STRIMZI_DENY_EVICTION", Value: deny}}
			})
		}
	}
	instance := func(p *corev1.Pod) { p.Labels["cnpg.io/cluster"] = "db" }
	inLonghorn := func(w *world) {
		w.Pods[0].Namespace = "longhorn-system"
		w.PDBs[0].Namespace = "longhorn-system"
	}
	for _, c := range []struct {
		name, pdb, owner string
		edit             func(*world)
		want             []string
	}{
		{"Strimzi", "bus-kafka", "kafka.strimzi.io/v1", cleaner("true"), []string{brokers}},
		{"legacy Drain Cleaner", "bus-kafka", "kafka.strimzi.io/v1", cleaner("false"), []string{"env STRIMZI_DENY_EVICTION=true", brokers}},
		{"maxUnavailable is 1 already", "bus-kafka", "kafka.strimzi.io/v1", func(w *world) { status(2, 2, 3, 0)(&w.PDBs[0]) }, nil},
		{"one instance", "db-primary", "postgresql.cnpg.io/v1", func(*world) {}, []string{"spec.instances=2"}},
		{"one instance and a pooler", "db-primary", "postgresql.cnpg.io/v1", func(w *world) { w.pod("n2", "pooler", instance, ownedBy("ReplicaSet", "pooler")) }, []string{"spec.instances=2"}},
		{"two instances", "db-primary", "postgresql.cnpg.io/v1", func(w *world) { w.pod("n2", "db-2", instance) }, nil},
		{"Longhorn", "instance-manager-1", "longhorn.io/v1beta2", inLonghorn, []string{longhorn}},
		{"Longhorn's setting is on", "instance-manager-1", "longhorn.io/v1beta2", func(w *world) {
			inLonghorn(w)
			w.Pods[0].Annotations = map[string]string{autoscaler.SafeToEvict: "true"}
		}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld().pool("a").node("a", "n1").node("a", "n2").pod("n1", "db-1", instance).pdb(c.pdb, status(1, 1, 1, 0), func(b *policyv1.PodDisruptionBudget) {
				b.OwnerReferences = []metav1.OwnerReference{{APIVersion: c.owner, Kind: "Cluster", Name: "db", UID: "db"}}
			})
			c.edit(w)
			if got := switchesOf(w.finding(t, "n1", report.PDBBlocks).Remedies[0]); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestCooldownThatKeepsRestarting(t *testing.T) {
	for _, c := range []struct {
		name, grows string
		every       time.Duration
		want        string
	}{
		{"another group", "ci", 6 * time.Minute, "--scale-down-delay-type-local=true"},
		{"its own group", "workers", 6 * time.Minute, "--scale-down-delay-after-add=3m"},
		{"it ends in between", "ci", 12 * time.Minute, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld().autoscaler("v1.36.1", "./cluster-autoscaler").node("", "n0", inGroup("workers")).
				node("", "n1", inGroup("workers"), marked(autoscaler.DeletionCandidateTaint, now.Add(-50*time.Minute))).status(group("workers", 2, 1))
			for ago := time.Minute; ago < time.Hour; ago += c.every {
				w.event("Pod", "build", "TriggeredScaleUp", "pod triggered scale-up: [{"+c.grows+" 0->1 (max: 9)}]", ago)
				w.Events[len(w.Events)-1].Source.Component = autoscaler.EventSource
			}
			f := w.finding(t, "n1", report.CACooldown)
			if endless := f.Reason == "CooldownKeepsRestarting"; endless != (c.want != "") || (endless && !strings.Contains(f.Remedies[0].Summary, c.want)) {
				t.Errorf("%s: %+v", f.Reason, f.Remedies)
			}
			pool := must[report.Report](t)(diagnose.NodePool(w.open(t), "workers", diagnose.Options{}))
			warned := slices.ContainsFunc(w.plan(t).Gaps, func(g report.Gap) bool { return strings.Contains(g.Costs, f.Headline) })
			if leads := pool.Answer.Reason == "CooldownKeepsRestarting"; leads != (c.want != "") || warned != leads {
				t.Errorf("the pool's answer is %+v; the plan warns: %t", pool.Answer, warned)
			}
		})
	}
}

func TestNodeThatNeverInitializesIsDeleted(t *testing.T) {
	for _, c := range []struct {
		age           time.Duration
		pods, deleted bool
	}{{48 * time.Hour, false, true}, {48 * time.Hour, true, false}, {2 * time.Hour, false, false}} {
		w := newWorld().pool("a").node("a", "n1", uninitialized, func(n *corev1.Node, claim *karpenter.NodeClaim) {
			n.CreationTimestamp = metav1.NewTime(now.Add(-c.age))
			n.Spec.Taints = []corev1.Taint{{Key: "agent", Effect: corev1.TaintEffectNoSchedule}}
			claim.Spec.StartupTaints = n.Spec.Taints
		})
		if c.pods {
			w.pod("n1", "web")
		}
		edits := w.finding(t, "n1", report.NodeClaimNotInitialized).Remedies[0].Steps.Edits()
		if deleted := len(edits) > 0 && edits[0].Kind == "NodeClaim"; deleted != c.deleted {
			t.Errorf("%+v: edits %v", c, targets(edits))
		}
	}
}

func TestDriftingPoolSaysWhy(t *testing.T) {
	w := newWorld().pool("a")
	for i := range 3 {
		name := fmt.Sprint("n", i)
		w.node("a", name, func(n *corev1.Node, claim *karpenter.NodeClaim) {
			n.Labels["eks-node-viewer/instance-price"] = "0.2"
			claim.Status.Conditions = append(claim.Status.Conditions,
				metav1.Condition{Type: karpenter.ConditionDrifted, Status: metav1.ConditionTrue, Reason: "AMIDrift", LastTransitionTime: metav1.NewTime(now.Add(-time.Minute))})
		}).pod(name, "web-"+name, cpus("3"))
	}
	r := must[report.Report](t)(diagnose.NodePool(w.open(t), "a", diagnose.Options{}))
	if r.Answer.Code != report.DriftQueued || !strings.Contains(r.Answer.Headline, "AMIDrift") || r.Answer.Fix == nil {
		t.Errorf("%+v", r.Answer)
	}
}
