package facts

import "github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"

// NeededToStart is below what a runtime and its hooks need: runc takes up to 12Mi, NVIDIA's hook some 30Mi.
const NeededToStart = 48 << 20

// KilledAtStart says whether a message has such words. They tell of memory only at a limit below NeededToStart.
func KilledAtStart(message string) bool {
	m, ok := StartKills.Match(message)
	return ok && m.Reason != "InitDied"
}

// StartKills are the errors of a runtime whose first process died during the start. Most of them do not name memory.
var StartKills = signatures.Load("start-kills")
