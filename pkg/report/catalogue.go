package report

import (
	"cmp"
	"sync"
)

// Role is what a finding contributes to an answer.
type Role string

// Roles. Only a cause can explain a problem; the others lead an answer only where there is none.
const (
	RoleCause   Role = "cause"
	RolePast    Role = "past"    // a problem that is over
	RoleContext Role = "context" // true and worth knowing, but not what was asked
	RoleHealthy Role = "healthy" // a check that ran and found nothing
	RoleUnknown Role = "unknown" // a check that could not run
)

// Entry is one code's place in the catalogue.
type Entry struct {
	Code     Code
	Group    Group
	Severity Severity
	// Title says the cause in a few words, without figures.
	Title string
	// Role, State and ShortFix hold for every finding that does not set its own.
	Role     Role
	State    string
	ShortFix string
	// Traits are what the driver needs to know of the code.
	Traits Traits
	// Heading is the title on a screen, where that of the state does not fit.
	Heading string
	// Reasons are the Kubernetes reasons that the code can explain, separated by spaces.
	Reasons string
}

// Catalogue lists every code that a rule can produce, causes before their
// symptoms: the order that findings of equal severity and confidence stand in.
func Catalogue() []Entry { return catalogue }

var positions = sync.OnceValue(func() map[Code]int {
	out := make(map[Code]int, len(catalogue))
	for i, e := range catalogue {
		out[e.Code] = i
	}
	return out
})

// Lookup finds a code's entry.
func Lookup(code Code) (Entry, bool) {
	if i, ok := positions()[code]; ok {
		return catalogue[i], true
	}
	return Entry{}, false
}

// Position is the code's index in the catalogue.
func (c Code) Position() int { return positions()[c] }

func (c Code) entry() Entry {
	e, _ := Lookup(c)
	return e
}

// Group is the theme that the code belongs to.
func (c Code) Group() Group { return c.entry().Group }

// Role is the role of its findings, unless one sets its own.
func (c Code) Role() Role { return c.entry().Role }

// State is what a code says happened, in a word or two. Scripts match on it as answer.state.
func (c Code) State() string { return cmp.Or(c.entry().State, "stays") }

// Fix is the usual fix in a few words, for a table. It is "" where there is nothing to fix.
func (c Code) Fix() string { return c.entry().ShortFix }

// Happened is what a finding says has happened, in a word or two.
func (f Finding) Happened() string { return cmp.Or(f.State, f.Code.State()) }

// Matters reports whether the finding is more than a note: a problem, or an intended blocker.
func (f Finding) Matters() bool { return f.Severity != Info || f.Intended }

// Plays is the finding's role: its own, or else that of its code.
func (f Finding) Plays() Role {
	if f.Past {
		return RolePast
	}
	return cmp.Or(f.Role, f.Code.Role())
}

// Cap lowers the confidence to at most the given one. Nothing raises it after [NewFinding].
func (f *Finding) Cap(most Confidence) {
	if most.Rank() > f.Confidence.Rank() {
		f.Confidence = most
	}
	if f.CauseConfidence != "" {
		f.CapCause(most)
	}
}

// CapCause records that the finding states a cause, with at most the given confidence.
func (f *Finding) CapCause(most Confidence) {
	f.CauseConfidence = cmp.Or(f.CauseConfidence, f.Confidence)
	if most.Rank() > f.CauseConfidence.Rank() {
		f.CauseConfidence = most
	}
}

// NewFinding makes a finding of the severity that the catalogue gives the code.
func NewFinding(code Code, confidence Confidence, subject Subject, summary string, because ...Evidence) Finding {
	return Finding{Code: code, Severity: code.entry().Severity, Confidence: confidence, Subject: subject, Summary: summary, Because: because}
}
