package scaledowntest

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

var (
	mixedSeed     = flag.Uint64("mixed.seed", 1, "seed of TestOneResultBehindEveryCommand")
	mixedClusters = flag.Int("mixed.clusters", 9, "its clusters for each autoscaler; every tenth has more than 50 nodes")
)

// mixed has one or two pools of either autoscaler, and Deployments with every kind of protection and scheduling constraint.
func mixed(r *rand.Rand, byKarpenter bool, nodes int) (w *world, pools []string) {
	w = newWorld()
	pools = []string{"a", "b"}[:1+r.IntN(2)]
	sizes := map[string]int{}
	for i := range nodes {
		name := fmt.Sprint("n", i)
		pool := pools[i%len(pools)]
		sizes[pool]++
		if byKarpenter {
			w.node(pool, name, func(n *corev1.Node, _ *karpenter.NodeClaim) { n.Labels["eks-node-viewer/instance-price"] = "0.2" })
		} else {
			w.node("", name, inGroup(pool))
		}
	}
	var groups []string
	for _, pool := range pools {
		groups = append(groups, group(pool, sizes[pool], r.IntN(2)))
		if byKarpenter {
			w.pool(pool, func(p *karpenter.NodePool) {
				p.Spec.Disruption.Budgets = []karpenter.Budget{{Nodes: []string{"0", "1", "10%", "100%", "100%"}[r.IntN(5)]}}
				if r.IntN(4) == 0 {
					p.Spec.Disruption.ConsolidationPolicy = karpenter.WhenEmpty
				}
			})
		}
	}
	if !byKarpenter {
		w.autoscaler("v1.36.1", "./cluster-autoscaler").status(groups...)
	}
	used := make([]int, nodes) // in millicores
	for i := range nodes {
		w.mixedDeployment(r, fmt.Sprint("app", i), byKarpenter, used)
	}
	return w, pools
}

// mixedDeployment adds up to three replicas on different nodes that have room. One in four Deployments is paused.
func (w *world) mixedDeployment(r *rand.Rand, name string, byKarpenter bool, used []int) {
	labels := map[string]string{"app": name}
	request := []int{200, 500, 900, 1400}[r.IntN(4)]
	selector := &metav1.LabelSelector{MatchLabels: labels}
	kind := r.IntN(9)
	constrain := func(p *corev1.Pod) {
		p.Labels = map[string]string{"app": name, appsv1.DefaultDeploymentUniqueLabelKey: "5d8f7c9b6"}
		switch {
		case kind == 0 && byKarpenter:
			p.Annotations = map[string]string{karpenter.DoNotDisruptAnnotation: "true"}
		case kind == 0:
			p.Annotations = map[string]string{autoscaler.SafeToEvict: "false"}
		case kind == 1:
			p.Spec.Volumes = []corev1.Volume{{Name: "tmp", VolumeSource: emptyDir}}
		case kind == 2:
			p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: selector}}
		case kind == 3:
			p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: p.Spec.NodeName}
		}
	}
	wanted := int32(1 + r.IntN(3))
	replicas := int32(0)
	if kind == 3 {
		wanted = 1
	}
	for _, node := range r.Perm(len(used)) {
		if replicas < wanted && used[node]+request <= 4000 {
			w.pod(fmt.Sprint("n", node), fmt.Sprint(name, "-5d8f7c9b6-", replicas), ownedBy("ReplicaSet", name+"-5d8f7c9b6"), cpus(fmt.Sprint(request, "m")), constrain)
			used[node] += request
			replicas++
		}
	}
	if replicas == 0 {
		return
	}
	d := newDeployment(name)
	pod := w.Pods[len(w.Pods)-1].DeepCopy()
	pod.Spec.NodeName = ""
	d.Spec = appsv1.DeploymentSpec{Replicas: &replicas, Selector: selector, Paused: r.IntN(4) == 0,
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels, Annotations: pod.Annotations}, Spec: pod.Spec}}
	w.Deployments = append(w.Deployments, d)
	if kind == 4 {
		w.pdb(name, status(replicas, replicas, replicas, 0), func(b *policyv1.PodDisruptionBudget) {
			b.Spec.Selector = selector
			b.Spec.MinAvailable = new(intstr.FromInt32(replicas))
		})
	}
}

// Every node and pool is asked about. The answers agree with each other and with plan, and none contradicts its own fix.
func TestOneResultBehindEveryCommand(t *testing.T) {
	for _, byKarpenter := range []bool{true, false} {
		t.Run(fmt.Sprint("karpenter=", byKarpenter), func(t *testing.T) {
			t.Parallel()
			questions := 0
			fixes := 0
			for i := range *mixedClusters {
				r := rand.New(rand.NewPCG(*mixedSeed, uint64(i)))
				nodes := 2 + r.IntN(8)
				if i%10 == 9 {
					nodes += 49
				}
				w, pools := mixed(r, byKarpenter, nodes)
				questions = questions + nodes + len(pools)
				fixes += checkOneResult(t, fmt.Sprint("cluster ", i), w, pools)
			}
			t.Logf("%d of %d answers have a fix that frees a node", fixes, questions)
			if fixes == 0 {
				t.Fail()
			}
		})
	}
}

// checkOneResult returns how many answers have a fix that frees a node.
func checkOneResult(t *testing.T, cluster string, w *world, pools []string) (fixes int) {
	t.Helper()
	s := w.open(t)
	plan := must[report.Report](t)(diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})).Plan
	stays := len(plan.Steps) == 0 && len(plan.Later) == 0 && plan.Settled.Nodes >= plan.Now.Nodes
	for _, step := range plan.Steps {
		checkResumed(t, cluster+", plan", w, step.Edits)
	}
	frees := func(name string, r report.Report) []string {
		freed := fixCheck(r).Frees
		if len(freed) == 0 {
			return nil
		}
		fixes++
		checkResumed(t, cluster+", "+name, w, r.Answer.Fix.Edits)
		if stays {
			t.Errorf("%s: the fix of %s frees %v, and plan has no step", cluster, name, freed)
		}
		if r.Answer.Title == report.TitleNeeded {
			t.Errorf("%s: %s is %q above a fix that frees %v", cluster, name, r.Answer.Title, freed)
		}
		return freed
	}
	freed := map[string]bool{}
	for _, n := range w.Nodes {
		freed[n.Name] = slices.Contains(frees(n.Name, must[report.Report](t)(diagnose.Node(s, n.Name, diagnose.Options{}))), n.Name)
	}
	for _, pool := range pools {
		for _, node := range frees(pool, must[report.Report](t)(diagnose.NodePool(s, pool, diagnose.Options{}))) {
			if !freed[node] {
				t.Errorf("%s: the fix of pool %s frees %s, and that of the node does not", cluster, pool, node)
			}
		}
	}
	return fixes
}

// checkResumed fails for a change of a paused Deployment's pod spec that would reach no pod.
func checkResumed(t *testing.T, where string, w *world, edits []change.Edit) {
	t.Helper()
	for _, d := range w.Deployments {
		patches := func(part string) bool {
			return slices.ContainsFunc(edits, func(e change.Edit) bool { return e.Name == d.Name && strings.Contains(string(e.Patch), part) })
		}
		if d.Spec.Paused && patches(`"template":{"spec"`) && !patches(`"paused"`) {
			t.Errorf("%s: the paused Deployment %s is patched, but not resumed", where, d.Name)
		}
	}
}
