package profile

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/lastrun"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// recordedProfile builds the profile from a recorded run, nil without one. It does not depend on the container's current processes.
func recordedProfile(c *facts.Pod, k facts.Container) *Profile {
	r, ok := lastrun.Of(c, k)
	if !ok || len(r.Processes) == 0 || (r.End == nil && r.Own && k.Running()) {
		return nil
	}
	p := &Profile{Pod: c, Container: k, Processes: ProcessesIn(r), run: r}
	p.detectProgram()
	p.readFlags()
	return p
}

// ProcessesIn returns the processes of a recorded run near its peak, largest first.
func ProcessesIn(r lastrun.Run) []Process {
	var out []Process
	for _, seen := range r.Processes {
		p := Process{PID: seen.PID, Name: seen.Name, Parent: seen.Parent, Threads: seen.Threads, RSS: seen.RSS, Virtual: seen.Virtual,
			Anon: seen.Anon, Shmem: seen.Shmem, File: seen.RSS - min(seen.RSS, seen.Anon+seen.Shmem), HasParts: seen.Anon > 0}
		if p.Runtime, p.Program, _ = program.OfProcess(p.Name); seen.Go && p.Runtime != program.Go {
			p.Runtime, p.Program = program.Go, ""
		}
		if seen.Command != nil {
			p.setCommand(program.Parse(*seen.Command))
		}
		out = append(out, p)
	}
	return largestFirst(out)
}

// ToRecord converts a container's running processes to the form that a recorded run stores.
func ToRecord(c *facts.Pod, k facts.Container) []runs.Process {
	var out []runs.Process
	for _, p := range processesOf(c, k) {
		seen := runs.Process{PID: p.PID, Parent: p.Parent, Name: p.Name, Threads: p.Threads, RSS: p.RSS, Anon: p.Anon, Shmem: p.Shmem, Virtual: p.Virtual, Go: p.Runtime == program.Go}
		if p.commandRead {
			seen.Command = new(strings.Join(p.command.Words(), " "))
		}
		out = append(out, seen)
	}
	return out
}

// processEvidence quotes a file of one of the profile's processes.
func (p *Profile) processEvidence(process Process, file, field, value, means string) report.Evidence {
	if p.run.Run != nil {
		return p.run.Evidence(fmt.Sprintf("%s of process %d", file, process.PID), value, means)
	}
	return p.Pod.FileEvidence(process.dir+"/"+file, field, value, means)
}

// podName is the pod in which the profile's processes ran.
func (p *Profile) podName() string {
	if p.run.Run != nil {
		return p.run.Pod
	}
	return p.Pod.Object.Name
}
