package watch

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// outOfMemory are the log signatures by which a program reports that it could not allocate memory.
var outOfMemory = []program.Reason{program.JVMHeapFull, program.JVMMetaspaceFull, program.JVMDirectMemoryFull, program.JVMCannotReserveMemory, program.NodeJSHeapFull,
	program.GoOutOfMemory, program.DotNetHeapFull, program.DotNetOutOfMemory, program.PHPMemoryLimit, program.AllocationFailed, program.OutOfMemory}

// ownOutOfMemory finds such a line of the container's own runtime. Clients also log the errors of their servers.
func ownOutOfMemory(p *profile.Profile, log profile.Log, counts func(program.Match) bool) (program.Match, bool) {
	for _, m := range log.Matches {
		from := m.Signature().Runtime
		own := from == "" || from == p.Runtime.Name || p.Basis == profile.Unknown
		if own && slices.Contains(outOfMemory, m.Reason) && counts(m) {
			return m, true
		}
	}
	return program.Match{}, false
}

// weighLogs fails the watch if a container that kept running logged that it ran out of memory during it, and reports whether it did.
func (v *Verdict) weighLogs(podFacts *facts.Pod, pod *Pod) bool {
	for _, container := range podFacts.Containers() {
		watched := pod.Container(container.Name)
		if watched == nil || !container.Running() {
			continue
		}
		p := profile.Of(podFacts, container)
		log := p.CurrentLog()
		m, found := ownOutOfMemory(p, log, func(m program.Match) bool {
			loggedAt := later(m.Last, watched.Started) // a line without a timestamp is no older than its container
			return !loggedAt.Before(v.log.Started)
		})
		if found {
			v.growth = Growth{}
			v.load = load{}
			v.logged = []report.Evidence{log.Evidence(m, "the container's log")}
			v.lostCap = v.lostCapOf(p, m)
			v.fail(OutOfMemoryLogged, pod, watched)
			return true
		}
	}
	return false
}

// explainFailure adds what the rules and the log show of a failure that the status left open: whether memory or CPU was lacking.
func (v *Verdict) explainFailure(pod *facts.Pod, findings []check.Finding) {
	for _, f := range findings {
		otherContainer := v.Container != nil && f.Subject.Container != v.Container.Name
		if IsProblem(f) && !otherContainer {
			v.lacksMemory = v.lacksMemory || f.Category() == report.CategoryOOMKill
			v.lacksCPU = v.lacksCPU || f.Code.Has(report.Throttling)
		}
	}
	if v.Container != nil && v.end != nil {
		p := profile.ForContainerName(pod, v.Container.Name)
		m, found := ownOutOfMemory(p, p.LastLog(), func(program.Match) bool { return true })
		v.lacksMemory = v.lacksMemory || found
		v.lostCap = v.lostCapOf(p, m)
	}
	v.blame()
}
