package drain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Simulation is what plan --drain and plan --drain-each ask.
type Simulation struct {
	*scaledown.Cluster
	Nodes []string
	// Selector is set if it chose the nodes.
	Selector string
	// Accept are the outcomes that do not count as harm.
	Accept []report.DrainOutcome
}

// Simulated is the result of a [Simulation] or an [Upgrade].
type Simulated struct {
	// Nodes are those that are drained or upgraded.
	Nodes    []string
	Findings []check.Finding
	// One of Drain and Upgrade is set.
	Drain   *report.Drain
	Upgrade *report.Upgrade
	// Proof names the simulation, and Accepted has the values of --accept.
	Proof    string
	Accepted []string
	// Describe turns the leading finding into the answer about the whole drain.
	Describe func(*check.Draft)
}

// maxFindings bounds the workloads or causes that get a finding. The table and the JSON have all.
const maxFindings = 10

// wordings are the state and the title of each outcome, and its word in a table.
var wordings = map[report.DrainOutcome]struct{ state, title, short string }{
	report.DrainBlocked:     {"would hang", "Drain would hang", "hangs"},
	report.DrainPending:     {"would leave pods pending", "Pods would stay Pending", "Pending"},
	report.DrainLost:        {"would lose pods", "Pods would be lost", "lost"},
	report.DrainUnknown:     {"not known", "Drain not checked", "not known"},
	report.DrainInterrupted: {"would finish", "Drain would finish", "interrupts"},
	report.DrainMoves:       {"would finish", "Drain would finish", "finishes"},
	report.DrainStays:       {"would finish", "Drain would finish", "finishes"},
}

// Together simulates one drain of all nodes.
func (s Simulation) Together() Simulated {
	result := s.simulate(s.Nodes, nil)
	groups := byWorkload(result)
	out := s.newSimulated()
	out.Describe = func(d *check.Draft) { s.describeDrain(result, groups, d) }
	s.addRun(out.Drain, s.Nodes, result)
	for i, group := range groups {
		if s.isObstacle(group.outcome()) && len(out.Findings) < maxFindings {
			f := s.obstacleFinding(group)
			if len(out.Findings) == 0 || len(result.Pods) <= drains.ManyPods { // each fix costs another drain
				f.Remedies = s.tried(group, f.Remedies)
			}
			f.Remedies[0].Cautions = f.Remedies[0].Cautions.And(result.UpgradeLosses())
			f.Harm = float64(len(groups) - i)
			out.Findings = append(out.Findings, f)
		}
	}
	if len(out.Findings) == 0 {
		out.Findings = []check.Finding{s.finishingFinding(result)}
	}
	return out
}

func (s Simulation) simulate(nodes []string, edited *drains.Edited) drains.Result {
	return drains.Of(s.Snap).Simulate(drains.Request{
		Nodes: nodes, At: s.At, Edited: edited, Autoscaler: &s.Autoscaler().Settings, AcceptsLoss: slices.Contains(s.Accept, report.DrainLost),
	})
}

// isObstacle reports whether an outcome withholds the command. A drain that hangs has none, even if that is accepted.
func (s Simulation) isObstacle(outcome report.DrainOutcome) bool {
	return outcome == report.DrainBlocked || (outcome.Rank() <= report.DrainUnknown.Rank() && !slices.Contains(s.Accept, outcome))
}

func (s Simulation) newSimulated() Simulated {
	return Simulated{Drain: &report.Drain{Accepted: s.Accept}, Proof: "a simulation of kubectl drain", Accepted: s.accepted()}
}

// addRun adds a drain to the report, and to what --fail-on compares.
func (s Simulation) addRun(drain *report.Drain, nodes []string, result drains.Result) {
	run := report.DrainRun{Nodes: nodes, Outcome: result.Outcome(), DependsOnOrder: result.DependsOnOrder, NewNodes: result.NewNodes}
	if result.PodsUnread && run.Outcome == report.DrainUnknown {
		s.countForGate(drain, run.Outcome, drains.NotRead)
	}
	for _, pod := range result.Pods {
		s.countForGate(drain, pod.Outcome, pod.Reason)
		if drain.Each && pod.Outcome.Rank() >= report.DrainMoves.Rank() {
			continue
		}
		run.Pods = append(run.Pods, report.DrainPod{
			Namespace: pod.Pod.Namespace, Name: pod.Pod.Name, Node: pod.Pod.Spec.NodeName, Workload: subjectOf(pod.Workload),
			Outcome: pod.Outcome, Reason: pod.Reason, Detail: pod.Why, PDBs: pdbNames(pod.PDBs), To: pod.To, NotReplayed: pod.NotReplayed,
		})
	}
	drain.Runs = append(drain.Runs, run)
}

// countForGate adds an outcome to what --fail-on compares. An operator can at worst block the drain, so accepting that accepts the doubt.
func (s Simulation) countForGate(drain *report.Drain, outcome report.DrainOutcome, reason report.Reason) {
	operatorDecides := outcome == report.DrainUnknown && (reason == drains.OperatorActs || reason == drains.VirtualMachine)
	if slices.Contains(s.Accept, outcome) || (operatorDecides && slices.Contains(s.Accept, report.DrainBlocked)) {
		return
	}
	if outcome == report.DrainUnknown {
		drain.OperatorDecides = operatorDecides && (drain.OperatorDecides || !drain.Undecided)
		drain.Undecided = true
	}
	if outcome.Severity().Rank() < drain.Severity.Rank() {
		drain.Severity = outcome.Severity()
	}
}

func subjectOf(owner workload.Subject) report.Subject {
	return report.Subject{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name}
}

// workloadPods are the pods of one workload, the worst first.
type workloadPods []drains.Pod

func (w workloadPods) outcome() report.DrainOutcome { return w[0].Outcome }

// byWorkload groups the pods that leave their node. Certain harm comes before harm that depends on the order, and then the worst.
func byWorkload(result drains.Result) (groups []workloadPods) {
	pods := slices.DeleteFunc(slices.Clone(result.Pods), func(pod drains.Pod) bool { return pod.Outcome == report.DrainStays })
	rank := func(pod drains.Pod) int {
		if pod.IsHarmed() && !pod.Possible {
			return pod.Outcome.Rank() - report.DrainStays.Rank()
		}
		return pod.Outcome.Rank()
	}
	slices.SortStableFunc(pods, func(left, right drains.Pod) int {
		byName := cmp.Or(strings.Compare(left.Workload.Namespace, right.Workload.Namespace), strings.Compare(left.Workload.Name, right.Workload.Name))
		return cmp.Or(rank(left)-rank(right), urgency(right)-urgency(left), byName)
	})
	index := map[workload.Subject]int{}
	for _, pod := range pods {
		if _, known := index[pod.Workload]; !known {
			index[pod.Workload] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[pod.Workload]] = append(groups[index[pod.Workload]], pod)
	}
	return groups
}

// urgency orders pods with the same outcome. An outage matters more than a replica that waits, and a pod that delays the drain more than
// one that just moves.
func urgency(pod drains.Pod) int {
	if pod.IsDown || pod.Returns || pod.Reason == drains.Ending {
		return 1
	}
	return 0
}

func confidenceOf(possible bool) report.Confidence {
	if possible {
		return report.Possible
	}
	return report.Likely
}

// newFinding returns a finding about an outcome.
func newFinding(subject report.Subject, outcome report.DrainOutcome, possible bool, headline string) check.Finding {
	words := wordings[outcome]
	f := check.NewFinding(report.DrainSimulated, confidenceOf(possible), subject, check.Capitalize(headline)+".")
	f.State = words.state
	f.Title = words.title
	f.Headline = headline
	if outcome.Severity() != report.Warning {
		f.Severity = report.Info
		f.Role = report.RoleHealthy
	}
	if outcome == report.DrainUnknown {
		f.Role = report.RoleUnknown
	}
	return f
}

// newFinding also applies --accept.
func (s Simulation) newFinding(subject report.Subject, outcome report.DrainOutcome, possible bool, headline string) check.Finding {
	f := newFinding(subject, outcome, possible, headline)
	if slices.Contains(s.Accept, outcome) {
		f.Severity = report.Info
		if outcome == report.DrainBlocked {
			f.Title = "Blockers accepted"
		}
	}
	return f
}

func (s Simulation) subject() report.Subject {
	return report.Subject{Kind: "Node", Name: s.Nodes[0]}
}

func (s Simulation) obstacleFinding(group workloadPods) check.Finding {
	pod := group[0]
	f := s.newFinding(s.subject(), pod.Outcome, pod.Possible, causeOf(pod))
	f.Summary = fmt.Sprintf("%s %s: %s.", pod.Workload.Kind, pod.Name(), outcomeText(group))
	if pod.LosesOnlyData() {
		f.Title = "Data would be lost"
	}
	f.Reason = pod.Reason
	f.Key = pod.Name()
	f.Because = evidenceOf(pod)
	f.Remedies = s.remediesFor(group)
	return f
}

func evidenceOf(pod drains.Pod) []report.Evidence {
	because := []report.Evidence{scaledown.PodFieldEvidence(pod.Pod, "spec.nodeName", pod.Pod.Spec.NodeName, pod.Why)}
	for _, pdb := range pod.PDBs[:min(len(pod.PDBs), scaledown.MaxNamed)] {
		because = append(because, scaledown.PDBEvidence(pdb)...)
	}
	if room := pod.Root().Room; room != nil && room.Closest.Host != nil {
		because = append(because, report.Evidence{
			Source: "api:nodes/" + room.Closest.Host.Node.Name, Field: "filter", Value: string(room.Closest.Reason().Predicate),
			Means: "the closest node " + room.Closest.Reason().String(),
		})
	}
	return because
}

// finishingFinding is about a drain without an obstacle.
func (s Simulation) finishingFinding(result drains.Result) check.Finding {
	if result.PodsUnread && s.isObstacle(report.DrainUnknown) {
		f := s.newFinding(s.subject(), report.DrainUnknown, false, "the pods that it evicts were not read")
		f.Reason = drains.NotRead
		f.Remedies = []check.Remedy{readMore(s.Cluster, "Pods").Remedy}
		return f
	}
	moving := len(result.With(report.DrainMoves, report.DrainInterrupted))
	for _, pod := range result.Pods {
		if pod.LosesOnlyData() {
			moving++
		}
	}
	headline := fmt.Sprintf("%s %s", check.Plural(moving, "pod"), check.Verb(moving, "moves", "move"))
	if moving == 0 {
		headline = "no pod moves"
	}
	if added := len(result.NewNodes); added > 0 {
		headline += ", and the autoscaler adds " + check.Plural(added, "node")
	}
	f := s.newFinding(s.subject(), report.DrainMoves, result.DependsOnOrder, headline)
	f.Remedies = []check.Remedy{s.drainCommand(result)}
	return f
}

// describeDrain adds a row for each workload that does more than move.
func (s Simulation) describeDrain(result drains.Result, groups []workloadPods, d *check.Draft) {
	const maxLines = 8
	if len(s.Nodes) > 1 {
		d.SubjectText = check.Plural(len(s.Nodes), "node")
	}
	table := &screen.Table{Columns: []screen.Column{{Head: "WORKLOAD"}, {Head: "PODS", Right: true}, {Head: "OUTCOME"}}, Noun: "workload", MaxLines: maxLines, Essential: true}
	moving := 0
	for _, group := range groups {
		isNotable := func(pod drains.Pod) bool {
			return pod.Outcome != report.DrainMoves || pod.Returns || pod.Reason == drains.Ending || pod.PreemptedBy != nil
		}
		if !slices.ContainsFunc(group, isNotable) {
			moving++
			continue
		}
		table.Add(group[0].Name(), fmt.Sprint(len(group)), outcomeText(group))
	}
	if moving > 0 {
		table.Legend = fmt.Sprintf("and %s that %s", check.Plural(moving, "workload"), check.Verb(moving, "moves", "move"))
	}
	if len(table.Rows) > 0 {
		d.Table = table
	}
	if result.DependsOnOrder {
		d.Figures = []report.Figure{report.FigureNote.Row("This is the worst case. In another order, every pod moves.")}
	} else if len(groups) > 0 && groups[0][0].Possible {
		d.Figures = []report.Figure{report.FigureNote.Row("Which workload is affected depends on the order of the pods.")}
	}
}

// causeOf words the outcome of a pod for a headline.
func causeOf(pod drains.Pod) string {
	switch pod.Reason {
	case drains.PDBAllowsNone, drains.SeveralPDBs, drains.ReplacementPending, drains.ReplacementUnready:
		return pod.Why
	case drains.NodeSilent:
		return "the kubelet does not answer, so pods stay Terminating"
	default:
		return "for " + pod.Name() + ", " + pod.Why
	}
}

// outcomeText words what happens to the pods of a workload, the cause before the blocked eviction that follows from it.
func outcomeText(group workloadPods) string {
	var clauses []string
	counts := map[string]int{}
	for _, pod := range group {
		clause := clauseOf(pod)
		if counts[clause] == 0 && (pod.Outcome != report.DrainMoves || len(clauses) == 0) {
			clauses = append(clauses, clause)
		}
		counts[clause]++
	}
	if group[0].Reason == drains.ReplacementPending {
		slices.Reverse(clauses)
	}
	for i, clause := range clauses {
		if counts[clause] < len(group) {
			clauses[i] = fmt.Sprint(counts[clause], " ", clause)
		}
	}
	return strings.Join(clauses, "; ")
}

func clauseOf(pod drains.Pod) string {
	clause := "moves"
	switch {
	case pod.Reason == drains.ReplacementPending:
		clause = "blocked meanwhile by PDB " + screen.FirstNames(pdbNames(pod.PDBs))
	case pod.Reason == drains.NotCreated:
		clause = "not recreated: " + pod.Why
	case pod.Outcome == report.DrainBlocked:
		clause = "blocked: " + pod.Why
	case pod.Outcome == report.DrainInterrupted:
		clause = "interrupted: " + pod.Why
	case pod.Reason == drains.Returns, pod.Reason == drains.Ending:
		clause = "evicted, but " + pod.Why
	case pod.Outcome != report.DrainMoves:
		clause = wordings[pod.Outcome].short + ": " + pod.Why
	}
	if pod.Returns && pod.Reason != drains.Returns {
		clause += ", and it returns to the cordoned node"
	}
	if pod.PreemptedBy != nil {
		return "preempted on another node, and " + clause
	}
	return clause
}
