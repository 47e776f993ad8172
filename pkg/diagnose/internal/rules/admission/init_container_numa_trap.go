package admission

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// initTrap: the CPUs of an init container have to be used again, so that only
// sets with their NUMA nodes remain for the containers after it; without the
// init container the pod would get in (found by running it).
func (n *nodeView) initTrap(a *admissionReplay, container string, subject report.Subject) []check.Finding {
	_, reusable := a.freeCPUs()
	if container == "" || reusable.IsEmpty() || a.container(container).CPUs == 0 {
		return nil
	}
	p := a.pod.DeepCopy()
	var kept []corev1.Container
	var dropped []string
	for _, c := range p.Spec.InitContainers {
		k := a.container(c.Name)
		if k.Kind == alloc.Init && k.CPUs > 0 {
			dropped = append(dropped, c.Name)
			continue
		}
		kept = append(kept, c)
	}
	p.Spec.InitContainers = kept
	if !admits(a.from, node.Pod{Pod: p, Devices: a.pod.Devices}) {
		return nil
	}
	var nodes []int
	for _, m := range a.from.Config.Topology.NUMANodes {
		if !m.CPUs.Intersection(reusable).IsEmpty() {
			nodes = append(nodes, m.ID)
		}
	}
	free, _ := a.freeCPUs()
	here := 0
	for _, id := range nodes {
		m, _ := a.from.Config.Topology.NUMANode(id)
		here += m.CPUs.Intersection(free.Union(reusable)).Size()
	}
	need := a.container(container).CPUs
	f := n.refusal(a, report.InitContainerNUMATrap, subject,
		fmt.Sprintf("Init container %s got CPUs %s on NUMA node %s, and container %s must reuse them. That restricts it to sets that include NUMA node %s, where %d of the %d CPUs it needs are available.",
			check.Join(dropped), reusable, ids(nodes), container, ids(nodes), here, need),
		a.requestEvidence(container, corev1.ResourceCPU, fmt.Sprint(need)),
		a.requestEvidence(dropped[0], corev1.ResourceCPU, fmt.Sprint(a.container(dropped[0]).CPUs)),
		n.ConfigEvidence("topologyManagerScope", a.from.Config.Kubelet.TopologyManagerScope, "container scope: the init container is placed without regard to later containers"))
	f.Explains = []report.Code{report.TopologyAffinityRefused}
	f.Headline = fmt.Sprintf("init container %s ties the pod to NUMA %s, which has too few CPUs", check.Join(dropped), ids(nodes))
	f.Figures = a.figures(a.cpuWish(need), report.FigureCause.Row(fmt.Sprintf("container %s must reuse the CPUs of %s, and needs %d", container, check.Join(dropped), need)))
	f.Arithmetic = fmt.Sprintf("NUMA node %s: %d free or reusable < %d", ids(nodes), here, need)
	if len(dropped) == 1 {
		f.Remedies = a.changeRequestFixes(n, dropped[0], corev1.ResourceCPU, cpuQuantity(need))
		f.Remedies = append(f.Remedies, a.changeRequestFixes(n, dropped[0], corev1.ResourceCPU, milliQuantity(int64(a.container(dropped[0]).CPUs)*1000-1))...)
	}
	f.Remedies = append(f.Remedies, a.topologyPolicyFixes(n)...)
	return []check.Finding{f}
}
