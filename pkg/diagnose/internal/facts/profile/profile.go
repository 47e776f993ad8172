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
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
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
	Runtime program.Runtime
	Basis   Basis
	Because []report.Evidence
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
	// Ignored are the flags that have no effect, because they follow the jar, main class or script.
	Ignored []Flag
	// CommandLineRead is set if the program's own command line was read intact, here or in the replica. Otherwise the image may set
	// flags that are not in Flags. The image's configuration files and ENV are never visible.
	CommandLineRead bool

	// Before is the pod's own profile. It is set only in one from [Profile.Present], whose template has changed since.
	Before *Profile
}

var profiles = facts.MemoizePerPod(func(*facts.Pod) map[string]*Profile { return map[string]*Profile{} })

// Of returns the profile of a container, which describes its runtime, processes and sizing flags. The result is cached and never nil.
func Of(pod *facts.Pod, container facts.Container) *Profile {
	cache := profiles(pod)
	if cache[container.Name] == nil {
		p := &Profile{Pod: pod, Container: container, Processes: processesOf(pod, container), Replica: recordedProfile(pod, container)}
		if len(p.Processes) == 0 && p.Replica == nil {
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

// PodCgroup returns the pod's cgroup, whose memory peak, events and shmem remain readable while a container is in back-off.
// alone reports whether the pod has only this container, and ok whether the cgroup was read.
func (p *Profile) PodCgroup() (g cgroup.Group, alone, ok bool) {
	return p.Pod.Groups.Pod, len(p.Pod.Containers()) == 1, p.Pod.GroupsErr == nil
}

// detectProgram sets the runtime, program and application from the strongest evidence: processes, the OOM report, the log, the spec, then
// the image.
func (p *Profile) detectProgram() {
	p.Runtime = program.Lookup("")
	for _, detect := range []func() bool{p.detectFromProcesses, p.detectFromOOMReport, p.detectFromLog, p.detectFromSpec, p.detectFromImage} {
		if detect() {
			break
		}
	}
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

// setRuntime records the detected runtime and the evidence for it. It always returns true, so that a detector can return its result.
func (p *Profile) setRuntime(name program.Name, basis Basis, evidence report.Evidence) bool {
	p.Runtime = program.Lookup(name)
	p.Basis = basis
	p.Because = []report.Evidence{evidence}
	return true
}

// isMajorProcess reports whether a process has at least a quarter of the RSS of all[0], the largest. That excludes a Go or Python wrapper
// of another program.
func isMajorProcess(process Process, all []Process) bool { return process.RSS >= all[0].RSS/4 }

// detectFromProcesses sets the runtime from the largest recognized process, and reports whether it did.
func (p *Profile) detectFromProcesses() bool {
	from := p.ProcessSource()
	if from == nil {
		return false
	}
	for _, process := range from.Processes {
		if process.Runtime == "" || !isMajorProcess(process, from.Processes) {
			continue
		}
		p.Program = process.Program
		means := fmt.Sprintf("process %d of container %s in pod %s, %s resident", process.PID, p.Container.Name, from.podName(), check.Bytes(process.RSS))
		if process.Runtime == program.Go {
			means += "; its signal handlers (SigCgt) are those of the Go runtime"
		}
		return p.setRuntime(process.Runtime, ByProcess, from.processEvidence(process, "status", "Name", check.Clip(process.Name), means))
	}
	return false
}

// detectFromOOMReport sets the runtime from the processes at the container's last OOM kill, and reports whether it did.
func (p *Profile) detectFromOOMReport() bool {
	if p.Container.End() == nil {
		return false
	}
	kill, ok := p.LastOOMKill()
	if !ok {
		return false
	}
	for _, process := range kill.Processes {
		if process.Runtime != "" && isMajorProcess(process, kill.Processes) {
			p.Program = process.Program
			return p.setRuntime(process.Runtime, ByOOMReport, report.Evidence{
				Source: "kernel:log", Field: fmt.Sprintf("line %d", kill.Line), Value: "task=" + check.Clip(process.Name), Means: "a process of container " + p.Container.Name + " at its last OOM kill",
			})
		}
	}
	return false
}

// detectFromLog sets the runtime from a known message in the container's log, and reports whether it did.
func (p *Profile) detectFromLog() bool {
	for _, log := range []Log{p.LastLog(), p.CurrentLog()} {
		for _, m := range log.Matches {
			if name := m.Signature().Runtime; name != "" {
				if m.Reason == program.WorkerBooted {
					p.Program = "gunicorn"
				}
				return p.setRuntime(name, ByLog, log.Evidence(m, "a message of "+string(name)))
			}
		}
	}
	return false
}

// detectFromSpec sets the runtime from the executable or the flags in the container's spec, and reports whether it did.
func (p *Profile) detectFromSpec() bool {
	field := "command"
	line := p.Container.Command
	if line == nil { // entrypoints run their arguments
		field = "args"
		line = p.Container.Args
	}
	if command := program.Parse(line...); command.Direct {
		runtime, _, _ := program.Recognize(command.Programs[0])
		return p.setRuntime(runtime, BySetting, p.Pod.PodField(p.Container.Field("spec")+"."+field, command.Programs[0], "the container's executable"))
	}
	for _, f := range slices.Backward(p.specFlags()) {
		if f.Runtime != "" {
			return p.setRuntime(f.Runtime, BySetting, f.Evidence)
		}
	}
	return false
}

// detectFromImage sets the language runtime that the image name suggests, and reports whether it did.
func (p *Profile) detectFromImage() bool {
	r, _ := program.OfImage(p.Container.Image)
	return program.Lookup(r.Base()).Language && p.runsImageProgram(r) && p.setRuntime(r.Base(), ByImage, p.imageEvidence(r.Base()))
}

func (p *Profile) imageEvidence(name program.Name) report.Evidence {
	return p.Pod.PodField(p.Container.Field("spec")+".image", p.Container.Image, "the image name suggests "+string(name))
}
