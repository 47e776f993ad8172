package drain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// row is a line of an upgrade's table.
type row struct {
	// subjects are several if they share the line.
	subjects     []workload.Subject
	outcome, fix string
	// key is that of the findings with its fixes, or "".
	key  string
	rank rowRank
}

// rowRank orders the rows.
type rowRank int

const (
	inTheWay rowRank = iota
	notRead
	avoidableOutage
	waitsForDeadline
	losesData
	possibleOutage
	// The rest needs no change.
	outageWithVolume
	outage
	otherEffect
	losesScratch
)

// table has a row for each subject that does more than move. Beside an obstacle, the screen only counts those that need no change.
func (r *repairs) table() *screen.Table {
	rows := slices.Concat(r.obstacleRows(), r.unreadRows(), r.harmlessRows())
	slices.SortStableFunc(rows, func(left, right row) int { return cmp.Compare(left.rank, right.rank) })
	table := newWorkloadTable()
	table.Columns = slices.Insert(table.Columns, 1, screen.Column{Head: "OWNER"})
	notable := 0
	for _, one := range rows {
		table.Add(one.name(), r.ownersOf(one), one.outcome, one.fix)
		table.Keys = append(table.Keys, one.key)
		if one.rank < outageWithVolume {
			notable++
		}
		if len(one.subjects) > 1 {
			table.Noun = "row"
		}
	}
	if r.OwnerLabel == "" {
		table.Drop("OWNER")
	}
	if !slices.ContainsFunc(rows, func(one row) bool { return one.fix != "" }) {
		table.Drop("FIX")
	} else if len(r.obstacles) > 0 {
		table.MaxLines = min(table.MaxLines, notable+1)
	}
	return table
}

// ownersOf names the owner of a row's subjects, or counts them if they differ. JSON has each.
func (r *repairs) ownersOf(one row) string {
	var owners []string
	for _, subject := range one.subjects {
		if owner := r.ownerOf(subject); owner != "" {
			owners = appendNew(owners, owner)
		}
	}
	if len(owners) > 1 {
		return check.Plural(len(owners), "owner")
	}
	return cmp.Or(strings.Join(owners, ""), "<none>")
}

// name counts the workloads of a shared row or, without any, its nodes or NodePools.
func (r row) name() string {
	subjects := slices.DeleteFunc(slices.Clone(r.subjects), func(subject workload.Subject) bool { return subject.Namespace == "" })
	noun := "workload"
	if len(subjects) == 0 {
		subjects = r.subjects
		noun = subjects[0].Kind
	}
	if len(subjects) == 1 {
		return nameOf(subjects[0])
	}
	return check.Plural(len(subjects), noun)
}

func (o *obstacle) isUnread() bool { return o.cause.Reason == drains.NotRead }

// missingText names the list whose absence is the obstacle, or returns "".
func (o *obstacle) missingText() string {
	switch {
	case !o.isUnread() || o.cause.Missing == "":
		return ""
	case o.cause.Missing == "Pods":
		return "nodes or pods were not read in full"
	}
	return o.cause.Missing + " were not read"
}

func (r *repairs) obstacleRows() (rows []row) {
	for _, first := range r.obstacles {
		subject := first.subject()
		obstacles := slices.DeleteFunc(slices.Clone(r.obstaclesOf[subject]), (*obstacle).isUnread)
		if len(obstacles) == 0 || obstacles[0] != first {
			continue
		}
		var outcomes, fixes []string
		for _, o := range obstacles {
			outcomes = append(outcomes, o.outcomes()+": "+shortCause(o.cause))
			fixes = appendNew(fixes, r.chosenFix(o).Action)
		}
		if len(fixes) > 1 { // the column does not wrap
			fixes[0] += fmt.Sprintf(" (%d more)", len(fixes)-1)
		}
		if dir := lostDataDir(r.before.effects[subject]); dir != "" {
			outcomes = append(outcomes, "emptyDir "+dir+" is lost")
		}
		rows = append(rows, row{subjects: []workload.Subject{subject}, outcome: strings.Join(outcomes, "; "), fix: fixes[0], key: nameOf(subject), rank: inTheWay})
	}
	return rows
}

// outcomes names those of an obstacle. That a lost or blocked workload is also down goes without saying.
func (o *obstacle) outcomes() string {
	var words []string
	for i, effect := range o.effects {
		word := string(effect.Outcome)
		if effect.Possible {
			word = "possibly " + word
		}
		if i == 0 || effect.Outcome != report.UpgradeDown {
			words = appendNew(words, word)
		}
	}
	return strings.Join(words, ", ")
}

// unreadRows has one for each missing input.
func (r *repairs) unreadRows() (rows []row) {
	index := map[string]int{}
	for _, o := range r.obstacles {
		if !o.isUnread() {
			continue
		}
		text := cmp.Or(o.missingText(), o.cause.Why)
		if _, known := index[text]; !known {
			index[text] = len(rows)
			rows = append(rows, row{outcome: "unknown: " + text, fix: o.fixes[0].Action, key: nameOf(o.subject()), rank: notRead})
		}
		shared := &rows[index[text]]
		shared.subjects = append(shared.subjects, o.subject())
	}
	return rows
}

// harmlessRows are those of the workloads without an obstacle. All that only lose scratch space share one.
func (r *repairs) harmlessRows() (rows []row) {
	scratch := row{outcome: "interrupted: a scratch emptyDir is lost", rank: losesScratch}
	for _, subject := range r.before.subjects {
		onlyMoves := len(r.before.effects[subject]) == 0 && !r.isUnguarded[subject]
		if onlyMoves || len(r.obstaclesOf[subject]) > 0 {
			continue
		}
		if own := r.harmlessRow(subject); own.rank == losesScratch {
			scratch.subjects = append(scratch.subjects, subject)
		} else {
			rows = append(rows, own)
		}
	}
	if len(scratch.subjects) > 0 {
		rows = append(rows, scratch)
	}
	return rows
}

// harmlessRow has the rank and the fix of the clause that matters most.
func (r *repairs) harmlessRow(subject workload.Subject) row {
	clauses := r.clausesOf(subject)
	if len(clauses) == 0 {
		return row{rank: losesScratch}
	}
	var texts []string
	for _, clause := range clauses {
		texts = appendNew(texts, clause.outcome)
	}
	effects := r.before.effects[subject]
	own := slices.MinFunc(clauses, func(left, right row) int { return cmp.Compare(left.rank, right.rank) })
	for _, clause := range clauses {
		own.fix = cmp.Or(own.fix, clause.fix)
		own.key = cmp.Or(own.key, clause.key)
	}
	own.subjects = []workload.Subject{subject}
	own.outcome = string(worstOutcome(effects)) + ": " + strings.Join(texts, "; ")
	if len(effects) > 0 && r.accepts(effects[0]) {
		own.outcome += " (" + shortAccepted + ")"
	}
	if r.acceptsInterruption(subject) {
		return row{subjects: own.subjects, outcome: own.outcome, rank: otherEffect}
	}
	return own
}

// clausesOf has a workload's first effect, and any other that costs uptime, data or time.
func (r *repairs) clausesOf(subject workload.Subject) (clauses []row) {
	effects := r.before.effects[subject]
	isUnguarded := r.isUnguarded[subject]
	guard := func(verb string, rank rowRank) row {
		return row{outcome: "all replicas " + verb + " together", fix: "add a PDB", key: unguardedKey, rank: rank}
	}
	for _, effect := range effects {
		cause := effect.Cause
		clause := row{outcome: shortCause(cause.Root()), rank: otherEffect}
		switch reason := cause.Reason; {
		case reason == drains.Forced:
			clause = r.forcedClause(cause)
		case reason == drains.NoReadyPod && isUnguarded:
			clause = guard("leave", avoidableOutage)
		case reason == drains.NoReadyPod && len(podfit.ClaimNames(cause.Pod)) > 0:
			clause.rank = outageWithVolume
		case reason == drains.NoReadyPod:
			clause.rank = outage
		case reason == drains.EmptyDirLost, len(clauses) > 0 && reason != drains.RareHarm:
			continue
		}
		clauses = append(clauses, clause)
	}
	if isUnguarded && !slices.ContainsFunc(effects, hasReason(drains.NoReadyPod)) {
		clauses = append(clauses, guard("may leave", possibleOutage))
	}
	if dir := lostDataDir(effects); dir != "" {
		clauses = append(clauses, row{outcome: "emptyDir " + dir + " is lost", rank: losesData})
	}
	return clauses
}

func (r *repairs) forcedClause(cause drains.Pod) row {
	clause := row{outcome: shortCause(cause.Blocker.Root()) + ", deleted after " + check.FormatDuration(cause.Deadline), rank: waitsForDeadline}
	if o := r.forcedOf[cause.Workload]; o != nil {
		clause.fix = o.fixes[0].Action
		clause.key = cause.Name()
	}
	return clause
}

func lostDataDir(effects []drains.Effect) string {
	if i := slices.IndexFunc(effects, hasReason(drains.EmptyDirLost)); i >= 0 {
		return drains.UnknownDirNamedAsData(effects[i].Cause.Pod)
	}
	return ""
}
