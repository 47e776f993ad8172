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

// verdicts are the titles of an upgrade, in the order in which they lead. The state is that of a drain with the same harm.
var verdicts = []struct {
	outcome           report.UpgradeOutcome
	like              report.DrainOutcome
	certain, possible string
}{
	{report.UpgradeBlocked, report.DrainBlocked, "Upgrade would hang", "Upgrade may hang"},
	{report.UpgradeLost, report.DrainLost, "Upgrade would lose pods or data", "Upgrade may lose pods or data"},
	{report.UpgradeDown, report.DrainPending, "Upgrade would cause an outage", "Upgrade may cause an outage"},
	{report.UpgradeUnknown, report.DrainUnknown, "Upgrade not checked", "Upgrade not checked"},
}

// newUpgradeFinding returns a finding with the verdict on some effects, which stand in the way.
func newUpgradeFinding(subject report.Subject, effects []drains.Effect, headline string) check.Finding {
	for _, verdict := range verdicts {
		if !slices.ContainsFunc(effects, is(verdict.outcome)) {
			continue
		}
		isCertain := func(effect drains.Effect) bool {
			return !effect.Possible && effect.Outcome.Severity() == verdict.outcome.Severity()
		}
		f := newFinding(subject, verdict.like, !slices.ContainsFunc(effects, isCertain), headline)
		f.Title = verdict.possible
		if slices.ContainsFunc(effects, func(effect drains.Effect) bool { return effect.Outcome == verdict.outcome && !effect.Possible }) {
			f.Title = verdict.certain
		}
		return f
	}
	f := newFinding(subject, report.DrainMoves, false, headline)
	f.Title = "Upgrade would finish"
	return f
}

// findings has one for each obstacle and risk. Unless one obstacle says it all, a summary leads.
func (r *repairs) findings() (findings []check.Finding) {
	isReported := map[string]bool{} // what was not read concerns many workloads alike
	for i, o := range r.obstacles {
		if o.effects[0].Outcome == report.UpgradeUnknown && isReported[o.cause.Why] {
			continue
		}
		isReported[o.cause.Why] = true
		f := r.obstacleFinding(o)
		f.Harm = float64(len(r.obstacles) - i)
		findings = append(findings, f)
	}
	if len(findings) != 1 || len(r.spares) > 0 {
		findings = append(findings, r.summaryFinding(findings))
	} else if fix := &findings[0].Remedies[0]; fix.Check != nil {
		fix.Check.Effect = r.outlook()
	}
	lead := findings[len(findings)-1]
	return append(findings, r.riskFindings(lead.Confidence)...)
}

func (r *repairs) obstacleFinding(o *obstacle) check.Finding {
	first := o.effects[0]
	subject := o.subject()
	f := newUpgradeFinding(subjectOf(subject), o.effects, cmp.Or(o.missingText(), o.cause.Why))
	f.Summary = fmt.Sprintf("%s %s is %s: %s.", subject.Kind, strings.TrimPrefix(subject.Namespace+"/"+subject.Name, "/"), o.outcomes(), o.cause.Why)
	if len(first.Nodes) > 0 {
		f.Summary += " In the simulated orders, that happens on " + check.JoinFirstFew(first.Nodes) + "."
	}
	f.Reason = first.Cause.Reason
	f.Key = nameOf(subject)
	if first.Cause.Pod != nil {
		f.Because = evidenceOf(first.Cause)
	}
	f.Remedies = append([]check.Remedy{r.chosenFix(o).Remedy}, o.alternatives()...)
	var values []string
	for _, effect := range o.effects {
		values = appendNew(values, acceptValue(effect))
	}
	if first.Outcome == report.UpgradeLost || first.Outcome == report.UpgradeDown {
		f.Remedies = append(f.Remedies, check.Instead("If that is acceptable, add --accept "+strings.Join(values, ",")+"."))
	}
	return f
}

func (o *obstacle) alternatives() (remedies []check.Remedy) {
	for _, other := range o.fixes[1:] {
		other.Alternative = true
		remedies = append(remedies, other.Remedy)
	}
	return remedies
}

// chosenFix returns the fix of an obstacle, with what the simulation of all fixes shows about it.
func (r *repairs) chosenFix(o *obstacle) scaledown.FixOption {
	fix := o.fixes[0]
	if needsSpare(o.cause) {
		if i := r.spareFor(o.cause, r.spares); i >= 0 {
			fix.Action = "add " + check.Plural(r.spares[i].Count, "node")
			fix.Summary = "First " + fix.Action + " " + placeText(r.spares[i]) + ". Other workloads can share that room."
		}
	}
	if !o.isSimulated() || r.after == r.before {
		return fix
	}
	fix.Check = &report.Check{Outcome: report.Clears, Detail: "Simulated with all other fixes: the change removes this cause."}
	if r.remains(o) {
		fix.Check = &report.Check{Outcome: report.NotChecked, Reason: "NotEnough", Detail: "Simulated with all other fixes: the change is not enough."}
	}
	return fix
}

func (r *repairs) summaryFinding(others []check.Finding) check.Finding {
	f := newUpgradeFinding(report.Subject{Kind: "Node", Name: r.Nodes[0].Name}, r.before.where(r.standsInTheWay), r.countText())
	f.Harm = float64(len(r.obstacles) + 1)
	if len(others) == 0 {
		f.Remedies = []check.Remedy{r.lastAdvice()}
		if len(r.before.where(is(report.UpgradeBlocked))) > 0 {
			f.Title = "Blockers accepted"
		}
		if r.before.stallingNode() != "" { // the node may recover, so no gate fails
			f.Title = "Upgrade would wait"
		}
		return f
	}
	f.Reason = others[0].Reason
	if f.Role == report.RoleUnknown {
		f.Remedies = others[0].Remedies
		return f
	}
	summary := r.changesText()
	var spares []string
	for _, spare := range r.spares {
		spares = append(spares, check.Plural(spare.Count, "node")+" "+placeText(spare))
	}
	if len(spares) > 0 {
		summary = "Add " + check.Join(spares) + "."
		if slices.ContainsFunc(r.obstacles, func(o *obstacle) bool { return !needsSpare(o.cause) }) {
			summary += " Make the other changes too."
		}
	}
	summary = check.Sentences(summary, r.outlook())
	f.Remedies = []check.Remedy{{Summary: summary, Cautions: r.warnings()}}
	return f
}

// changesText asks for the fixes of the obstacles. Their rows come first, and the table may have further ones whose fix is optional.
func (r *repairs) changesText() string {
	rows := len(r.obstacleRows()) + len(r.unreadRows())
	switch {
	case len(r.harmlessRows()) == 0:
		return "Make these changes."
	case rows == 1:
		return "Make the changes in the first row."
	}
	return fmt.Sprintf("Make the changes in the first %d rows.", rows)
}

// warnings names the workloads whose fix trades a blocked drain for an outage.
func (r *repairs) warnings() report.Cautions {
	var names []string
	for _, o := range r.obstacles {
		if o.fixes[0].Risk == report.Downtime {
			names = appendNew(names, nameOf(o.subject()))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return report.Warn(report.CautionAvailability, "The only replica of "+screen.FirstNames(names)+" is then down while it moves.")
}

// outlook says what the upgrade does after the fixes.
func (r *repairs) outlook() string {
	if left := r.leftOver(); len(left) > 0 {
		return "That is not enough for " + nameOf(left[0].Cause.Workload) + ", so then run this again."
	}
	if node := r.after.stallingNode(); node != "" && r.finishes() {
		return "The upgrade then still waits for node " + node + "."
	}
	if r.finishes() {
		return "The upgrade then finishes."
	}
	return "Then run this again."
}

func (r *repairs) proof() string {
	if r.after != r.before && len(r.obstacles)+len(r.spares) > 1 {
		return "a simulation; fixes simulated together"
	}
	return "a simulation"
}

func (r *repairs) output() *report.Upgrade {
	out := &report.Upgrade{Workloads: []report.UpgradeSubject{}, NodesToAdd: r.spares, FinishesAfterFixes: r.finishes()}
	out.Context = r.Snap.Manifest().Context
	out.NodePools = r.nodePools()
	request := r.request()
	for _, node := range r.Nodes {
		out.Nodes = append(out.Nodes, report.UpgradeNode{Name: node.Name, Strategy: request.StrategyOf(node)})
	}
	for _, effect := range r.before.where(func(effect drains.Effect) bool { return !r.accepts(effect) }) {
		out.Undecided = out.Undecided || effect.Outcome == report.UpgradeUnknown
		if effect.Outcome.Severity().Rank() < out.Severity.Rank() {
			out.Severity = effect.Outcome.Severity()
		}
	}
	for _, subject := range r.before.subjects {
		if subject.Namespace == "" {
			out.Blockers = append(out.Blockers, r.outputOf(subject))
		} else {
			out.Workloads = append(out.Workloads, r.outputOf(subject))
		}
	}
	return out
}

func (r *repairs) outputOf(subject workload.Subject) report.UpgradeSubject {
	effects := r.before.effects[subject]
	out := report.UpgradeSubject{Namespace: subject.Namespace, Kind: subject.Kind, Name: subject.Name, Outcome: worstOutcome(effects)}
	out.Owner = r.ownerOf(subject)
	out.MayLoseAllReplicas = r.isUnguarded[subject]
	for _, effect := range effects {
		out.Effects = append(out.Effects, report.UpgradeEffect{
			Outcome: effect.Outcome, Reason: effect.Cause.Reason, Detail: effect.Cause.Why, Nodes: effect.Nodes,
			Confidence: confidenceOf(effect.Possible), Accepted: r.accepts(effect),
		})
	}
	return out
}
