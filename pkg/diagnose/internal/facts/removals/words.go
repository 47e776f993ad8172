package removals

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ActorName names the actor in a sentence. It is "" if no trace shows one.
func (r Record) ActorName() string {
	if actor, listed := trace.Actors[r.Actor]; listed || r.Actor == "" {
		return actor.Name
	}
	return "its " + check.Truncate(r.Actor, 30) // the workload's controller
}

// Words says who removed the subject and why, and how certain that is.
func (r Record) Words() string {
	phrase := r.Row().Node
	if r.Subject.Kind == "Pod" {
		phrase = r.Row().Pod
	}
	switch {
	case phrase.Verb == "" && (r.Unread != "" || r.FromHistory):
		return "deleted; what was read does not show by whom"
	case phrase.Verb == "":
		return "deleted; only the audit log shows by whom"
	}
	what := phrase.Verb
	if actor := r.ActorName(); actor != "" && !phrase.NoActor {
		what += " by " + actor
	}
	why := phrase.Why
	if phrase.Detailed != "" && r.Detail != "" {
		why = fmt.Sprintf(phrase.Detailed, check.Truncate(r.Detail, 100))
	}
	doubt := map[report.Confidence]string{report.Likely: "most likely", report.Possible: "possibly"}[r.Confidence]
	switch {
	case r.Cause == trace.Cordoned: // The phrase for this cause already expresses uncertainty.
		doubt = ""
	case doubt != "" && r.Own != nil: // only the cause is inferred
		return what + ", " + doubt + " " + why
	}
	return strings.TrimSpace(doubt + " " + what + " " + why)
}
