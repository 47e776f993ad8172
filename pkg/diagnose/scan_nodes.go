package diagnose

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// notReadyNodePods are the pods on a NotReady node that show no other problem.
type notReadyNodePods struct {
	pods      int
	workloads []report.Subject
	owners    []string
}

// findNotReadyNodes records since when each node has been NotReady, except for nodes that are being deleted.
func (c *scanner) findNotReadyNodes() {
	c.silent, c.unreached = map[string]time.Time{}, map[string]*notReadyNodePods{}
	nodes, _ := c.s.Nodes()
	for i := range nodes {
		for _, cond := range nodes[i].Status.Conditions {
			// A node that is being deleted is expected not to be ready, and has no row for that.
			if cond.Type == corev1.NodeReady && cond.Status != corev1.ConditionTrue && nodes[i].DeletionTimestamp == nil {
				c.silent[nodes[i].Name] = cond.LastTransitionTime.Time
			}
		}
	}
}

// attributeToNotReadyNodes attributes a group's pods on NotReady nodes to those nodes, and returns the group without them.
func (c *scanner) attributeToNotReadyNodes(look *workload.Look, owner string) *workload.Look {
	rest := *look
	rest.On = map[string]int{}
	for node, pods := range look.On {
		if _, silent := c.silent[node]; !silent {
			rest.On[node] = pods
			continue
		}
		rest.Pods, rest.Down = rest.Pods-pods, max(0, rest.Down-pods)
		u := c.unreached[node]
		if u == nil {
			u = &notReadyNodePods{}
			c.unreached[node] = u
		}
		u.pods += pods
		if of := scan.SubjectOf(look.Of); !slices.Contains(u.workloads, of) {
			u.workloads = append(u.workloads, of)
		}
		if !slices.Contains(u.owners, owner) {
			u.owners = append(u.owners, owner)
		}
	}
	return &rest
}

// scanNodes checks the nodes that have an unhealthy condition, and those whose data was read.
func (c *scanner) scanNodes() {
	nodes, err := c.s.Nodes()
	if err != nil && !absent(err) {
		c.gaps.AddError("cluster/nodes.json", err, "which nodes are unhealthy", "")
	}
	read := c.s.ReadNodes()
	for i := range nodes {
		node := &nodes[i]
		pool := node.Labels[karpenter.NodePoolLabel]
		if c.scope.NodePool != "" && pool != c.scope.NodePool {
			continue
		}
		c.out.Nodes.Total++
		known := slices.Contains(read, node.Name)
		if known {
			c.out.Nodes.Measured++
		}
		if !known && conditionsHealthy(node) {
			continue
		}
		c.scanNode(node)
	}
	if len(nodes) == 0 && c.scope.NodePool == "" { // of which there are only files, such as a kubelet's log
		for _, name := range read {
			c.out.Nodes.Total++
			c.out.Nodes.Measured++
			c.scanNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}})
		}
	}
}

// scanNode runs the rules on one node, of which only the name may be known, and adds the result to the scan.
func (c *scanner) scanNode(node *corev1.Node) {
	var since time.Time
	for _, cond := range node.Status.Conditions {
		if (cond.Type == corev1.NodeReady) != (cond.Status == corev1.ConditionTrue) {
			since = earliest(since, cond.LastTransitionTime.Time)
		}
	}
	found, answer := nodeQuestion(c.cachedHost(node.Name).Node).Answer() // the rows of its pool say what keeps it
	if len(found) == 0 {
		return
	}
	if c.lacksPodsOf(node.Name) { // what is otherwise a note beside the pods' own rows is all that is known of them
		for i := range found {
			if f := &found[i]; f.Severity == report.Info && f.Plays() == report.RoleCause && f.Code.Group() == report.GroupMemory {
				f.Severity = report.Warning
			}
		}
	}
	c.judged = append(c.judged, scan.Judged{
		Report: report.Report{Metadata: report.Metadata{Name: node.Name}, Answer: answer, Findings: check.Output(found)},
		Owner:  node.Labels[c.scope.OwnerLabel], Pool: node.Labels[karpenter.NodePoolLabel], Since: since,
	})
	if of := c.unreached[node.Name]; of != nil {
		j := &c.judged[len(c.judged)-1]
		j.Pods, j.Down, j.Nodes, j.Workloads, j.Owners = of.pods, of.pods, 1, of.workloads, of.owners
	}
}

// conditionsHealthy reports whether no condition of a node shows a problem.
func conditionsHealthy(node *corev1.Node) bool {
	isReady := false
	for _, cond := range node.Status.Conditions {
		switch {
		case cond.Type == corev1.NodeReady:
			isReady = cond.Status == corev1.ConditionTrue
		case cond.Status == corev1.ConditionTrue:
			return false
		}
	}
	return isReady
}

// scanPools checks what blocks the scale-down of NodePools and node groups, and returns their names.
func (c *scanner) scanPools() (names []string) {
	if c.options.Removal == nil {
		c.options.Removal = ReadRemoval(c.s, c.options)
	}
	scaledown.SharePodMetrics(c.options.Removal.Cluster, c.metrics)
	names = c.options.Removal.NodePools()
	names = append(names, c.options.Removal.NodeGroups()...)
	for _, name := range names {
		if c.scope.NodePool != "" && name != c.scope.NodePool {
			continue
		}
		r, err := NodePool(c.s, name, c.options)
		if err != nil {
			c.gaps.AddError("NodePool "+name, err, "what blocks its scale-down", "")
			continue
		}
		if len(r.Findings) > 0 {
			findings := check.FromReport(r.Findings)
			check.Mark(findings, r.LeadIndex()) // the pool's screen lists its causes in a table, but here each needs a row
			r.Findings = check.Output(findings)
		}
		c.judged = append(c.judged, scan.Judged{Report: r, Pool: name})
	}
	return names
}

// lacksPodsOf reports whether the input has no list of pods, or is a pasted text without a pod of this node.
func (c *scanner) lacksPodsOf(node string) bool {
	pods, err := c.s.Pods()
	if err != nil || c.s.Manifest().Tool != snapshot.PastedText {
		return err != nil
	}
	return !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == node })
}
