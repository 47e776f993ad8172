package diagnose

import (
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/admission"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/nodes"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/placement"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Node explains one node, or who removed it. Errors: *NotFoundError.
func Node(s *snapshot.Snapshot, name string, o Options) (report.Report, error) {
	if names := s.NodeNames(); len(names) == 1 {
		if _, isLog := s.OnlyLog(); (isLog && s.Unnamed()) || fragment.IsUnknown(names[0]) { // the input does not contradict any name
			name = names[0]
		}
	}
	if known := s.NodeNames(); !slices.Contains(known, name) {
		if r, ok := explainDeletedNode(s, name, o); ok {
			return r, nil
		}
		return report.Report{}, &facts.NotFoundError{What: "nodes", Name: name, Known: known}
	}
	n := facts.NewNode(s, name, o.At)
	q := nodeQuestion(n)
	found, versions, supposed := q.Run(), n.Versions(), len(o.Set) > 0
	preview := &admission.Preview{Node: n}
	if supposed {
		var err error
		if preview, err = simulator.Restart(n, o.Set, found); err != nil {
			return report.Report{}, err
		}
		found, versions.Replay = preview.Findings, preview.Node.Versions().Replay
	}
	removal := o.scaleDownState(s, n.Gaps)
	scaleDown := removal.explainer.AskNode(name, found)
	versions.Karpenter = removal.Version()
	if removal.Managed(name) {
		versions.Replay += "; " + removal.RulesName()
	}

	var gaps []report.Gap
	gapsListed := false
	pods := sync.OnceValue(func() nodePods {
		if !gapsListed { // what the rules of its pods lack is no gap of this report
			return diagnosePods(facts.NewNode(s, name, o.At), o)
		}
		return diagnosePods(n, o)
	})
	q.Run, q.Try, q.CheckFixes = scaleDown.Findings, scaleDown.Try, scaleDown.CheckFixes
	q.Combine = append(q.Combine, scaleDown.Combine, func(findings []check.Finding) []check.Finding { return demoteMinorFinding(pods, findings) })
	if removal.Restarts(name) || removal.Removed(name) {
		q.Combine = append(q.Combine, nodes.ExpectNotReady)
	}
	q.Tiers = func(r check.Ranking) []check.Tier {
		return raiseRejectionAtRestart(pods, r, raiseRemovals(r, scaleDown.Tiers(r, supposed)))
	}
	var placed *report.Placement
	var resources []report.NodeResource
	q.Describe = func(findings []check.Finding, lead int, d *check.Draft) {
		describeNode(n, d)
		scaleDown.Describe(findings, lead, d)
		placed = kubelet.Of(n).Placement(n.Pods)
		gaps = n.Gaps.List()
		gapsListed = true
		if !supposed && shouldShowPodProblems(findings[lead]) {
			describePodProblems(n, pods(), d)
		}
		if !supposed { // other settings may reserve other amounts
			resources = capacity.Of(n)
			describeCapacity(n, resources, d)
		}
		if !supposed && n.Object == nil {
			placement.DescribePastedCheckpoints(n, d)
		}
		placement.NoteEditedCheckpoints(n, d)
		preview.Describe(findings, d)
		describeVersion(n, d)
		describeOutages(n, d)
	}
	q.Warnings = nodeWarnings(n)
	assumed := diagnosis.AssumedFor(preview.Node)
	if n.UnknownSettings() != nil {
		resources = nil // they would show the default reservation
	}
	findings, answer := withFinalizedFixes(removal, assumed.Apply(q)).Answer()
	r := report.Report{
		APIVersion:    report.APIVersion,
		Kind:          report.NodeReport,
		Metadata:      nodeMetadata(n),
		ObservedAt:    metav1.NewTime(n.At),
		Versions:      versions,
		Answer:        answer,
		Findings:      check.Output(findings),
		Placement:     placed,
		Restart:       preview.Restart,
		Consolidation: scaleDown.Verdict(findings),
		NodeResources: resources,
		Gaps:          assumed.Gaps(gaps),
		Assumptions:   assumed.Report,
	}
	return withBudgetMistakes(s, withFailedReads(s, withoutPlaceholderNames(r)), o), nil
}

// nodeQuestion asks what is wrong with a node itself, for explain and for scan.
func nodeQuestion(n *facts.Node) check.Question {
	return check.Question{
		Run: func() []check.Finding {
			found := check.Apply(nodeRules, n)
			diagnosis.CapConfigFileConfidence(n, found)
			return found
		},
		Combine:    check.Combiners(n, nodeCombiners),
		CheckFixes: func(findings []check.Finding) { finalizeFixes(n.Snap, findings) },
		Tiers:      func(r check.Ranking) []check.Tier { return answers.NodeTiers(r, nil, false) },
	}
}

// describeVersion adds to the evidence of an answer that rests on the kubelet's rules that they are those of another version.
func describeVersion(n *facts.Node, d *check.Draft) {
	replayed := []report.Group{report.GroupCPU, report.GroupMemory, report.GroupPlacement, report.GroupAdmission}
	if note := n.UnknownVersion(); note != "" && (d.Role == report.RoleHealthy || d.Code.Has(report.StopsKubelet) || slices.Contains(replayed, d.Code.Group())) {
		d.Proof = strings.TrimPrefix(d.Proof+"; "+note, "; ")
	}
}

func nodeMetadata(n *facts.Node) report.Metadata {
	if n.Object == nil {
		return report.Metadata{Name: n.Name}
	}
	return report.Metadata{Name: n.Name, UID: string(n.Object.UID)}
}

// describeNode words the answer with the node as its subject.
func describeNode(n *facts.Node, d *check.Draft) {
	d.Gaps = n.Gaps.List()
	if fragment.IsUnknown(n.Name) || (n.Name == snapshot.UnnamedNode && n.Snap.Unnamed()) {
		d.SubjectText = "the node"
	} else {
		d.RerunCommand = change.ExplainNode(n.Name)
	}
	if _, isLog := n.Snap.OnlyLog(); isLog && d.Code.Has(report.Coverage) {
		d.Headline = coverage.UnknownLog
		next := insteadOfLog(n.Snap, n.Name)
		d.Remedies = []check.Remedy{check.Next(next.Purpose, next.Steps)}
	}
	_, up, known := n.Ready()
	switch scaleDown := d.Code.Group() == report.GroupShrinking; {
	case scaleDown && d.Code.Has(report.Minor) && up: // it leads because the node was not checked
	case scaleDown && d.Confidence != report.Proven:
		d.Gaps = gap.OfCluster(d.Gaps) // no file on the node explains why it stays
	case scaleDown, known && !up, !known && !d.Code.Has(report.Coverage):
		d.Gaps = nil // a node that is not ready runs no debug pod
	}
}
