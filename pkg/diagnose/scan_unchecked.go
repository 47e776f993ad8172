package diagnose

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file has what a scan shows of a partial input, and what keeps it from giving an all-clear.

// scanPartialScaleDown adds the blockers of the autoscaled nodes whose pool is not among the scanned ones. It counts the nodes without a
// known blocker as not checked, if the input lacks a list that decides. It returns those lists if an autoscaler manages such a node.
func (s *scanner) scanPartialScaleDown(scannedPools []string) (unsaved []string) {
	cluster := s.options.Removal.Cluster
	// A provider's Cluster Autoscaler shows only in its status. A bundle of some nodes is not meant to have that.
	mayHideAutoscaler := snapshot.Reason(cluster.Autoscaler().StatusErr) == snapshot.ReasonNotCollected &&
		len(scannedPools) == 0 && (len(s.snap.ReadNodes()) == 0 || s.scope.Pods == nil)
	for _, state := range cluster.Nodes {
		pool, _ := state.NodePool()
		if state.Node == nil || (s.scope.NodePool != "" && pool != s.scope.NodePool) {
			continue
		}
		node := cluster.NodeOf(state)
		isKarpenters := !node.NotKarpenters()
		lists := scaledown.UnsavedLists(cluster, isKarpenters)
		switch {
		case !isKarpenters && node.Considered() == nil:
			if mayHideAutoscaler {
				s.out.Nodes.NotChecked++
			}
		case len(lists) > 0 || mayHideAutoscaler:
			hasPoolReport := slices.Contains(scannedPools, pool) || (!isKarpenters && len(scannedPools) > 0)
			blockers := s.blockersOf(state.Node.Name)
			if hasPoolReport { // its notes get no row
				blockers = slices.DeleteFunc(blockers, func(f check.Finding) bool { return !f.Matters() })
			}
			if len(blockers) == 0 {
				s.out.Nodes.NotChecked++
				unsaved = append(unsaved, lists...)
			} else if !hasPoolReport {
				s.addBlockedNode(state.Node, blockers)
			}
		}
	}
	if nodes := s.out.Nodes; nodes.NotChecked > 0 {
		s.out.NotChecked = &report.ScanGap{
			What:    fmt.Sprintf("scale-down of %d of %s", nodes.NotChecked, check.Plural(nodes.Total, "node")),
			Advice:  topic.Cluster().Purpose,
			Command: scaledown.SaveCommand().String(),
		}
	}
	slices.Sort(unsaved)
	return slices.Compact(unsaved)
}

// blockersOf returns the findings that keep a node.
func (s *scanner) blockersOf(node string) []check.Finding {
	return slices.DeleteFunc(s.options.Removal.explainer.DiagnoseNode(node), func(f check.Finding) bool { return !scaledown.BlocksRemoval(f) })
}

func (s *scanner) addBlockedNode(node *corev1.Node, blockers []check.Finding) {
	question := questionOf(s.snap, blockers)
	question.Tiers = func(r check.Ranking) []check.Tier { return answers.NodeTiers(r, nil, false) }
	found, answer := question.Answer()
	s.results = append(s.results, scan.Judged{
		Report: report.Report{Kind: report.NodeReport, Metadata: report.Metadata{Name: node.Name}, Answer: answer, Findings: check.Output(found)},
		Owner:  node.Labels[s.scope.OwnerLabel], Pool: s.poolOf(node.Name), AsInfo: s.poolOf(node.Name) == "",
	})
}

// unsavedReads returns the lists as a failed read if only the nodes are scanned, so that --fail-on does not pass a check that did not run.
func (s *scanner) unsavedReads(lists []string) []report.FailedRead {
	if len(lists) == 0 || s.scope.Pods != nil {
		return nil
	}
	return []report.FailedRead{{Request: "list all " + check.Join(lists), Reason: report.FailureNotCollected, Error: "not in the input"}}
}

// requireAllNodes keeps a saved scan from passing a gate if the default of --max-nodes has cut it short.
func (s *scanner) requireAllNodes(census *workload.Census, pods []corev1.Pod) {
	if !s.scope.AllNodes {
		return
	}
	read := s.snap.ReadNodes()
	request := ""
	if left := census.NodesBeyondDefault; left != nil && *left > 0 {
		request = "read " + check.Plural(*left, "more node")
	} else if left == nil && census.Of != "" && len(read) == workload.DefaultMaxNodes {
		isUnread := func(pod corev1.Pod) bool {
			return pod.Status.Phase == corev1.PodRunning && s.inScope(&pod) && !slices.Contains(read, pod.Spec.NodeName)
		}
		if census.Pods > len(pods) || slices.ContainsFunc(pods, isUnread) {
			request = "read the other nodes"
		}
	}
	if request != "" {
		why := "the saved scan stopped at " + check.Plural(len(read), "node") + "; save it with --fail-on, or pass --max-nodes to accept that"
		s.invalid = append(s.invalid, report.FailedRead{Request: request, Reason: report.FailureNotCollected, Error: why})
	}
}

// noteExcerpt says what to give instead of a log, or of parts of pods.
func (s *scanner) noteExcerpt() {
	node, isLog := s.snap.OnlyLog()
	pods, _ := s.snap.Pods()
	switch {
	case s.out.NotChecked != nil:
		return
	case isLog && len(s.out.Rows) == 0:
		next := insteadOfLog(s.snap, node)
		s.out.NotChecked = &report.ScanGap{What: coverage.UnknownLog, Advice: next.Purpose, Command: next.Steps.String()}
	case s.scope.Pods != nil && slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return coverage.IsExcerpt(&pod) }):
		s.out.NotChecked = &report.ScanGap{What: "the settings of pods that the input shows only in part", Advice: coverage.InsteadOfExcerpt}
		s.out.Pods.AtLeast = s.out.Pods.AtLeast || s.out.Pods.Total > 0 // of a table, only the failed pods are read
	}
}

// insteadOfLog returns the command for a log in which no rule found anything.
func insteadOfLog(s *snapshot.Snapshot, node string) topic.Next {
	log, _ := s.Node(node).File("kubelet.log") // a kernel's log has no other topic
	return topic.Of(log)
}
