package report

// Action is what an answer asks of its reader.
type Action string

// The four actions.
const (
	ActionFix  Action = "Fix"  // a change that removes the cause
	ActionNext Action = "Next" // a look that decides the fix, or the final size after a guess
	ActionWait Action = "Wait" // it ends by itself
	ActionOK   Action = "OK"   // nothing is wrong, or nothing can be done
)
