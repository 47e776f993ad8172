package diagnose

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// notReadyNodePods are the pods on a NotReady node that show no other problem.
type notReadyNodePods struct {
	pods      int
	workloads []report.Subject
	owners    []string
	outages   []report.DownWorkload
}

// findNotReadyNodes records since when each node has been NotReady, except for nodes that are being deleted.
func (s *scanner) findNotReadyNodes() {
	s.notReadySince = map[string]time.Time{}
	s.podsOnNotReady = map[string]*notReadyNodePods{}
	nodes, _ := s.snap.Nodes()
	for i := range nodes {
		for _, cond := range nodes[i].Status.Conditions {
			// A node that is being deleted is expected not to be ready, and has no row for that.
			if cond.Type == corev1.NodeReady && cond.Status != corev1.ConditionTrue && nodes[i].DeletionTimestamp == nil {
				s.notReadySince[nodes[i].Name] = cond.LastTransitionTime.Time
			}
		}
	}
}

// attributeToNotReadyNodes counts a group's pods on NotReady nodes toward the scan rows of those nodes, and returns a copy of the group
// without these pods.
func (s *scanner) attributeToNotReadyNodes(group *workload.Look, owner string) *workload.Look {
	rest := *group
	rest.On = map[string]int{}
	for node, pods := range group.On {
		if _, notReady := s.notReadySince[node]; !notReady {
			rest.On[node] = pods
			continue
		}
		rest.Pods -= pods
		rest.Down = max(0, rest.Down-pods)
		affected := s.podsOnNotReady[node]
		if affected == nil {
			affected = &notReadyNodePods{}
			s.podsOnNotReady[node] = affected
		}
		affected.pods += pods
		if subject := scan.SubjectOf(group.Of); !slices.Contains(affected.workloads, subject) {
			affected.workloads = append(affected.workloads, subject)
			affected.outages = append(affected.outages, s.outageOf(group.Of, owner)...)
		}
		if !slices.Contains(affected.owners, owner) {
			affected.owners = append(affected.owners, owner)
		}
	}
	return &rest
}

// scanNodes checks every node. Rows are only informational for a node with healthy conditions whose data was not read.
func (s *scanner) scanNodes() {
	nodes, err := s.snap.Nodes()
	if err != nil && !absent(err) {
		s.gaps.AddError("cluster/nodes.json", err, "which nodes are unhealthy", "")
	}
	read := s.snap.ReadNodes()
	for i := range nodes {
		node := &nodes[i]
		pool := node.Labels[karpenter.NodePoolLabel]
		if s.scope.NodePool != "" && pool != s.scope.NodePool {
			continue
		}
		s.out.Nodes.Total++
		wasRead := slices.Contains(read, node.Name)
		if wasRead {
			s.out.Nodes.Measured++
		}
		if !wasRead && conditionsHealthy(node) {
			s.noteNode(node, nodeQuestion(facts.NewNode(s.snap, node.Name, s.options.At)).Run())
			continue
		}
		s.scanNode(node)
	}
	if len(nodes) == 0 && s.scope.NodePool == "" { // the input has only node files, such as a kubelet's log
		for _, name := range read {
			s.out.Nodes.Total++
			s.out.Nodes.Measured++
			s.scanNode(&corev1.Node{Name: name})
		}
	}
}

// noteNode adds a node's warnings to the scan as informational rows.
func (s *scanner) noteNode(node *corev1.Node, found []check.Finding) {
	found = slices.DeleteFunc(found, func(f check.Finding) bool { return f.Severity == report.Info || f.Plays() != report.RoleCause })
	if found, answer := questionOf(s.snap, found).Answer(); answer != nil {
		s.results = append(s.results, scan.Judged{
			Report: report.Report{Metadata: report.Metadata{Name: node.Name}, Answer: answer, Findings: check.Output(found)},
			Owner:  node.Labels[s.scope.OwnerLabel], Pool: node.Labels[karpenter.NodePoolLabel], AsInfo: true,
		})
	}
}

// scanUngroupedNodes notes what blocks the removal of the nodes that are in none of the pools. Only explain checks their fixes.
func (s *scanner) scanUngroupedNodes(pools []string) {
	listed := map[string]bool{} // by scanPartialScaleDown
	for i := range s.results {
		if r := &s.results[i].Report; r.Kind == report.NodeReport {
			listed[r.Metadata.Name] = true
		}
	}
	const maxNodes = 100 // the rules of one node visit all others
	cluster := s.options.Removal.Cluster
	checked := 0
	skipped := 0
	for _, state := range cluster.Nodes {
		name := state.Name()
		pool, _ := state.NodePool()
		inScope := s.scope.NodePool == "" || pool == s.scope.NodePool
		if state.Node == nil || !inScope || listed[name] || slices.Contains(pools, pool) {
			continue
		}
		membership := cluster.NodeOf(state).Considered()
		inGroup := membership != nil && membership.Group != nil
		mayBeRemoved := pool != "" || membership != nil || state.Node.Spec.Unschedulable || state.Node.DeletionTimestamp != nil
		if inGroup {
			continue
		}
		if isLeftOut := checked == maxNodes || (!mayBeRemoved && len(cluster.Nodes) > maxNodes); isLeftOut {
			skipped++
			continue
		}
		checked++
		question := s.options.Removal.explainer.AskNode(name, nil)
		found := question.Findings()
		for j := range found {
			found[j].Remedies = []check.Remedy{{Summary: "Explain the node to get a fix that covers all its blockers.", Steps: change.ExplainNode(name)}}
		}
		s.noteNode(state.Node, question.Combine(found))
	}
	if skipped > 0 {
		what := "what blocks a drain of " + check.Plural(skipped, "node")
		s.gaps.AddText("nodes of no known pool or group", "the cluster has over "+check.Plural(maxNodes, "node"), what, "plan --drain-each")
		s.out.Skipped = append(s.out.Skipped, report.ScanGap{
			What: what, Advice: "Above " + check.Plural(maxNodes, "node") + ", simulate each drain instead.", Command: change.Plugin("plan", "--drain-each").String(),
		})
	}
}

// scanNode runs the rules on one node, of which only the name may be known, and adds the result to the scan.
func (s *scanner) scanNode(node *corev1.Node) {
	since := firstUnhealthyTransition(node)
	found, answer := nodeQuestion(s.cachedHost(node.Name).Node).Answer() // scanPools reports its scale-down blockers
	if len(found) == 0 {
		return
	}
	if s.lacksPodsOf(node.Name) {
		// The pods get no rows of their own, so the node's memory findings are the only sign of their problems.
		for i := range found {
			if f := &found[i]; f.Severity == report.Info && f.Plays() == report.RoleCause && f.Code.Group() == report.GroupMemory {
				f.Severity = report.Warning
			}
		}
	}
	s.results = append(s.results, scan.Judged{
		Report: report.Report{Metadata: report.Metadata{Name: node.Name}, Answer: answer, Findings: check.Output(found)},
		Owner:  node.Labels[s.scope.OwnerLabel], Pool: node.Labels[karpenter.NodePoolLabel], Since: since,
	})
	if affected := s.podsOnNotReady[node.Name]; affected != nil { // the row of a NotReady node also counts its pods
		result := &s.results[len(s.results)-1]
		result.Pods = affected.pods
		result.Down = affected.pods
		result.Nodes = 1
		result.Workloads = affected.workloads
		result.Owners = affected.owners
		result.Outages = affected.outages
	}
}

// firstUnhealthyTransition returns the earliest time at which one of a node's conditions became unhealthy, or the zero time.
func firstUnhealthyTransition(node *corev1.Node) time.Time {
	var since time.Time
	for _, cond := range node.Status.Conditions {
		// Ready should be True, and no other condition should be.
		unhealthy := (cond.Type == corev1.NodeReady) != (cond.Status == corev1.ConditionTrue)
		if unhealthy {
			since = earliest(since, cond.LastTransitionTime.Time)
		}
	}
	return since
}

// conditionsHealthy reports whether a node is Ready and none of its other conditions is True.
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

// scanPools adds to the scan what blocks the scale-down of each selected NodePool and node group. It returns the names of all pools and
// groups.
func (s *scanner) scanPools() (names []string) {
	if s.options.Removal == nil {
		s.options.Removal = ReadRemoval(s.snap, s.options)
	}
	names = s.options.Removal.NodePools()
	groups := s.options.Removal.NodeGroups()
	names = append(names, groups...)
	for _, name := range slices.Concat(names, s.options.Removal.explainer.PoolsKnownByEvents()) {
		if s.scope.NodePool != "" && name != s.scope.NodePool {
			continue
		}
		reports, err := nodePoolReports(s.snap, name, s.options)
		if err != nil {
			s.gaps.AddError("NodePool "+name, err, "what blocks its scale-down", "")
		}
		for _, r := range reports {
			if len(r.Findings) > 0 {
				findings := check.FromReport(r.Findings)
				check.Mark(findings, r.LeadIndex()) // the pool's screen lists its causes in a table, but here each needs a row
				r.Findings = check.Output(findings)
			}
			s.results = append(s.results, scan.Judged{Report: r, Pool: name, IsNodeGroup: slices.Contains(groups, name)})
		}
	}
	if unrendered := s.snap.UnrenderedNodePools(); len(unrendered) > 0 {
		s.out.Skipped = append(s.out.Skipped, report.ScanGap{
			What:   check.Noun(len(unrendered), "NodePool") + " " + screen.FirstNames(unrendered) + ", because of an unrendered variable",
			Advice: "Render it first, for example with flux envsubst.",
		})
	}
	return names
}

// lacksPodsOf reports whether the input has no pod data for the node: either the pod list is missing, or the input is pasted text that
// contains no pod on that node.
func (s *scanner) lacksPodsOf(node string) bool {
	pods, err := s.snap.Pods()
	if err != nil || s.snap.Manifest().Tool != snapshot.PastedText {
		return err != nil
	}
	return !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == node })
}
