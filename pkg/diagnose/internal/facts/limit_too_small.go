package facts

import "github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"

// NeededToStart is the memory limit below which a runtime and its hooks may fail: runc needs up to 12Mi, NVIDIA's hook about 30Mi.
const NeededToStart = 48 << 20

// KilledAtStart reports whether a runtime's error says that the container's first process was killed during startup. That implies an OOM
// kill only at a limit below NeededToStart.
func KilledAtStart(message string) bool {
	m, ok := StartKills.Match(message)
	return ok && m.Reason != "InitDied"
}

// StartKills are the errors of a runtime whose first process died during the start. Most of them do not name memory.
var StartKills = signatures.Load("start-kills")

// LeastStartable is the smallest memory limit that Docker accepts. runc alone takes about as much to start a container.
const LeastStartable = 6 << 20
