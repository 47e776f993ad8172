// Package profile describes the program in a container from what is observed: its processes, the kernel's OOM report, its sizing
// flags and the signatures in its log. The image name is used only when nothing else identifies the runtime.
package profile

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/lastrun"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// Basis is the kind of evidence by which a runtime was recognized. The values run from weakest to strongest.
type Basis int

const (
	Unknown Basis = iota
	ByImage       // only a guess
	BySetting
	ByLog
	ByOOMReport
	ByProcess
)

// Profile describes the program in one container: its runtime, processes and sizing flags. It is shared: do not modify it.
type Profile struct {
	Pod       *facts.Pod
	Container facts.Container

	// Runtime has no name if none was recognized.
	Runtime    program.Runtime
	DetectedBy Basis
	Because    []report.Evidence
	// Program is the most specific program that was seen, such as "gunicorn", or "".
	Program string
	// App is the application, if the table has a row for it.
	App program.Runtime

	// Processes are those of the current run, largest first. There are none while the container is down.
	Processes []Process
	// Replica is the same container in a running pod of the same template, or in a run that started after the pod's status was
	// read. It is set only if this one has no processes, and then supplies the runtime and the command line. A recorded run takes
	// its place in any case.
	Replica *Profile
	// run is the recorded run that Processes are from, if any.
	run lastrun.Run

	// Flags are the sizing flags from lowest to highest precedence.
	Flags []Flag
	// IgnoredFlags are the flags that have no effect, because they follow the jar, main class or script.
	IgnoredFlags []Flag
	// CommandLineRead is set if the program's own command line was read intact, here or in the replica. Otherwise the image may set
	// flags that are not in Flags. The image's configuration files and ENV are never visible.
	CommandLineRead bool

	// PodProfile is the profile of the pod itself. It is set only in a profile that [Profile.Present] built from a changed template.
	PodProfile *Profile
}

var profiles = facts.MemoizePerPod(func(*facts.Pod) map[string]*Profile { return map[string]*Profile{} })

// Of returns the profile of a container, which describes its runtime, processes and sizing flags. The result is cached and never nil.
func Of(pod *facts.Pod, container facts.Container) *Profile {
	cache := profiles(pod)
	if cache[container.Name] == nil {
		p := OfProcesses(pod, container)
		p.Replica = recordedProfile(pod, container)
		if len(p.Processes) == 0 && p.Replica == nil {
			// The processes of a newer run, or else those of another pod, stand in for the container's own.
			p.Replica = restartedProfile(pod, container)
			if p.Replica == nil {
				p.Replica = replicaProfile(pod, container)
			}
		}
		p.detectProgram()
		p.readFlags()
		p.recordUnreadConfigMaps()
		p.recordUnreadSecret()
		cache[container.Name] = p
	}
	return cache[container.Name]
}

// OfProcesses returns a profile that has only the processes of the container's current run. It does not identify the program, so it
// asks for no log, and records no gap for one.
func OfProcesses(pod *facts.Pod, container facts.Container) *Profile {
	return &Profile{Pod: pod, Container: container, Processes: processesOf(pod, container)}
}

// ForContainerName returns the profile of the named container, or an empty profile if the pod has no such container.
func ForContainerName(pod *facts.Pod, container string) *Profile {
	for _, containerFacts := range pod.Containers() {
		if containerFacts.Name == container {
			return Of(pod, containerFacts)
		}
	}
	return &Profile{Pod: pod, Runtime: program.Lookup("")}
}

// ProcessSource returns the profile whose processes were observed: the replica's if there is one, else p if it has processes, else nil.
func (p *Profile) ProcessSource() *Profile {
	if len(p.Processes) > 0 && p.Replica == nil {
		return p
	}
	return p.Replica
}

// PodCgroup returns the pod's cgroup, whose memory peak, events and shmem remain readable while a container is in back-off. singleContainer
// reports whether the pod has only this container, and ok whether the cgroup was read.
func (p *Profile) PodCgroup() (g cgroup.Group, singleContainer, ok bool) {
	return p.Pod.Groups.Pod, len(p.Pod.Containers()) == 1, p.Pod.GroupsErr == nil
}

// detectProgram sets the runtime, program and application.
func (p *Profile) detectProgram() {
	p.Runtime = program.Lookup("")
	if found := p.detect(); found != nil {
		p.Runtime = program.Lookup(found.runtime)
		p.DetectedBy = found.basis
		p.Because = []report.Evidence{found.evidence}
		p.Program = found.program
	}
	// The command may name a more specific program than the interpreter, such as gunicorn for python.
	onlyInterpreter := p.Runtime.Language && slices.Contains(p.Runtime.Programs, p.Program)
	if p.Program == "" || onlyInterpreter {
		for _, name := range program.Parse(slices.Concat(p.Container.Command, p.Container.Args)...).Programs {
			if program.RowOf(name).Base() == p.Runtime.Name {
				p.Program = name
			}
		}
	}
	p.recognizeApp()
}

// detection is a runtime that one kind of evidence shows.
type detection struct {
	runtime  program.Name
	basis    Basis
	evidence report.Evidence
	// program is "" if the evidence names only the runtime.
	program string
}

// detect returns the runtime by the strongest evidence: processes, the OOM report, the log, the spec, then the image. It is nil if
// nothing shows one.
func (p *Profile) detect() *detection {
	if found := detectInProcesses(p.ProcessSource(), p.Container.Name); found != nil {
		return found
	}
	if p.Container.End() != nil {
		if kill, ok := p.LastOOMKill(); ok {
			if found := detectInOOMReport(kill, p.Container.Name); found != nil {
				return found
			}
		}
	}
	if found := detectInLogs(p.LastLog(), p.CurrentLog()); found != nil {
		return found
	}
	if found := detectInCommand(p.Pod, p.Container); found != nil {
		return found
	}
	if found := detectInFlags(p.specFlags()); found != nil {
		return found
	}
	if r, _ := program.OfImage(p.Container.Image); program.Lookup(r.Base()).Language && p.runsImageProgram(r) {
		return &detection{runtime: r.Base(), basis: ByImage, evidence: p.imageEvidence(r.Base())}
	}
	return nil
}

// isMajorProcess reports whether a process has at least a quarter of the RSS of all[0], the largest. That excludes a Go or Python wrapper
// of another program.
func isMajorProcess(process Process, all []Process) bool { return process.RSS >= all[0].RSS/4 }

// detectInProcesses returns the runtime of the largest recognized process of a profile, which may be nil.
func detectInProcesses(source *Profile, container string) *detection {
	if source == nil {
		return nil
	}
	for _, process := range source.Processes {
		if process.Runtime == "" || !isMajorProcess(process, source.Processes) {
			continue
		}
		means := fmt.Sprintf("process %d of container %s in pod %s, %s resident", process.PID, container, source.podName(), check.Bytes(process.RSS))
		if process.Runtime == program.Go {
			means += "; its signal handlers (SigCgt) are those of the Go runtime"
		}
		evidence := source.processEvidence(process, "status", "Name", check.Clip(process.Name), means)
		return &detection{runtime: process.Runtime, basis: ByProcess, evidence: evidence, program: process.Program}
	}
	return nil
}

// detectInOOMReport returns the runtime of the processes at an OOM kill.
func detectInOOMReport(kill Kill, container string) *detection {
	for _, process := range kill.Processes {
		if process.Runtime != "" && isMajorProcess(process, kill.Processes) {
			return &detection{runtime: process.Runtime, basis: ByOOMReport, program: process.Program, evidence: report.Evidence{
				Source: "kernel:log", Field: fmt.Sprintf("line %d", kill.Line), Value: "task=" + check.Clip(process.Name), Means: "a process of container " + container + " at its last OOM kill",
			}}
		}
	}
	return nil
}

// detectInLogs returns the runtime of the first known log message that is specific to a runtime, or nil.
func detectInLogs(logs ...Log) *detection {
	for _, log := range logs {
		for _, m := range log.Matches {
			name := m.Signature().Runtime
			if name == "" {
				continue
			}
			found := &detection{runtime: name, basis: ByLog, evidence: log.Evidence(m, "a message of "+string(name))}
			if m.Reason == program.WorkerBooted {
				found.program = "gunicorn"
			}
			return found
		}
	}
	return nil
}

// detectInCommand returns the runtime that a container's spec runs directly.
func detectInCommand(pod *facts.Pod, container facts.Container) *detection {
	field := "command"
	line := container.Command
	if line == nil { // entrypoints run their arguments
		field = "args"
		line = container.Args
	}
	command := program.Parse(line...)
	if !command.Direct {
		return nil
	}
	runtime, _, _ := program.Recognize(command.Programs[0])
	return &detection{runtime: runtime, basis: BySetting, evidence: pod.PodField(container.Field("spec")+"."+field, command.Programs[0], "the container's executable")}
}

// detectInFlags returns the runtime of the last flag that is specific to a runtime, or nil.
func detectInFlags(flags []Flag) *detection {
	for _, f := range slices.Backward(flags) {
		if f.Runtime != "" {
			return &detection{runtime: f.Runtime, basis: BySetting, evidence: f.Evidence}
		}
	}
	return nil
}

func (p *Profile) imageEvidence(name program.Name) report.Evidence {
	return p.Pod.PodField(p.Container.Field("spec")+".image", p.Container.Image, "the image name suggests "+string(name))
}
