package profile

import (
	"path"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/internal/program"
)

// Owner is the row whose settings and texts apply: the application if it runs on the runtime that was seen, else the runtime.
func (p *Profile) Owner() program.Runtime {
	if p.App.Name != "" && p.App.RunsOn == p.Runtime.Name {
		return p.App
	}
	return p.Runtime
}

// allProcesses are those that run now, here or in the replica, and those at the last OOM kill.
func (p *Profile) allProcesses() []Process {
	kill, _ := p.LastKill()
	if from := p.Running(); from != nil {
		return slices.Concat(from.Processes, kill.Processes)
	}
	return kill.Processes
}

// recognizeApp follows the recognition of the runtime.
func (p *Profile) recognizeApp() {
	image := p.Container.Image
	for _, r := range program.Runtimes() {
		if r.RunsOn == "" || r.Predates(image) {
			continue
		}
		hasVariable := slices.ContainsFunc(r.Options, func(o program.Options) bool { return p.inSpec(o.Name) }) ||
			slices.ContainsFunc(r.Settings, func(s program.Setting) bool { return s.Form == program.Variable && p.inSpec(s.Name) })
		hasProcess := len(r.Programs) > 0 && slices.ContainsFunc(p.allProcesses(), func(process Process) bool { return slices.Contains(r.Programs, process.Name) })
		if r.HasImage(image) || hasVariable || hasProcess || r.RunsOn == p.Runtime.Name && p.logged(r.Logged) {
			p.App = r
			return
		}
	}
}

// logged reports whether the current or the last run wrote a message.
func (p *Profile) logged(reason program.Reason) bool {
	if reason == "" {
		return false
	}
	_, now := p.CurrentLog().Find(reason)
	_, before := p.LastLog().Find(reason)
	return now || before
}

// applies reports whether the container has one of the programs to which a flag is restricted.
func (p *Profile) applies(f program.Flag) bool {
	if len(f.Programs) == 0 {
		return true
	}
	k := p.Container
	repository, _ := program.SplitImage(k.Image)
	names := append(program.Parse(slices.Concat(k.Command, k.Args)...).Programs, p.Program, path.Base(repository))
	for _, process := range p.allProcesses() {
		names = append(append(names, process.Program), process.command.Programs...)
	}
	return slices.ContainsFunc(f.Programs, func(name string) bool { return slices.Contains(names, name) })
}
