package profile

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// AppOrRuntime returns the entry of the program table whose settings apply: the application's if it runs on the detected runtime, and
// otherwise the runtime's.
func (p *Profile) AppOrRuntime() program.Runtime {
	if p.App.Name != "" && p.App.RunsOn == p.Runtime.Name {
		return p.App
	}
	return p.Runtime
}

// allProcesses are those that run now, here or in the replica, and those at the last OOM kill.
func (p *Profile) allProcesses() []Process {
	kill, _ := p.LastKill()
	if from := p.ProcessSource(); from != nil {
		return slices.Concat(from.Processes, kill.Processes)
	}
	return kill.Processes
}

// recognizeApp identifies the application, after the runtime. The signs are tried from strongest to weakest.
func (p *Profile) recognizeApp() {
	image, processes := p.Container.Image, p.allProcesses()
	signs := []func(*program.Runtime) bool{
		func(r *program.Runtime) bool { return p.hasLogged(r.Logged) },
		func(r *program.Runtime) bool { return slices.Contains(r.Programs, p.Program) },
		func(r *program.Runtime) bool {
			return slices.ContainsFunc(processes, func(process Process) bool {
				return slices.Contains(r.Beside, process.Name) || slices.Contains(r.Programs, process.Program)
			})
		},
		func(r *program.Runtime) bool {
			return slices.ContainsFunc(r.Options, func(o program.Options) bool { return p.hasEnv(o.Name) && !sharedWithRuntime(r, o) }) ||
				slices.ContainsFunc(r.Settings, func(s program.Setting) bool { return s.Form == program.Variable && p.hasEnv(s.Name) })
		},
		func(r *program.Runtime) bool { return r.HasImage(image) && p.runsImageApp(*r) },
	}
	rows := program.Runtimes()
	for _, shows := range signs {
		for i := range rows {
			if r := &rows[i]; p.mayBeApp(r) && shows(r) {
				p.App = *r
				p.App.SizesItself = r.SizesItself && !r.Predates(image, r.Memory.Since)
				return
			}
		}
	}
}

// hasLogged reports whether the log of the current or the last run has the known message with that reason.
func (p *Profile) hasLogged(reason program.Reason) bool {
	if reason == "" {
		return false
	}
	_, now := p.CurrentLog().Find(reason)
	_, before := p.LastLog().Find(reason)
	return now == Set || before == Set
}

// flagApplies reports whether a flag is valid for any program, or for one that the container runs.
func (p *Profile) flagApplies(f program.Flag) bool {
	if len(f.Programs) == 0 {
		return true
	}
	k := p.Container
	repository, _ := program.SplitImage(k.Image)
	names := append(program.Parse(slices.Concat(k.Command, k.Args)...).Programs, p.Program, path.Base(repository), program.ProgramOf(k.Image, k.Command))
	for _, process := range p.allProcesses() {
		names = append(append(names, process.Program), process.command.Programs...)
	}
	return slices.ContainsFunc(f.Programs, func(name string) bool { return slices.Contains(names, name) })
}

// sharedWithRuntime reports whether an application's options variable is also one of its underlying runtime.
func sharedWithRuntime(r *program.Runtime, o program.Options) bool {
	return slices.ContainsFunc(program.Lookup(r.Base()).Options, func(base program.Options) bool { return base.Name == o.Name })
}

// runsImageProgram reports whether the container can be assumed to run the program of its image. An image also has other programs, such
// as a shell, a client or a backup tool.
func (p *Profile) runsImageProgram(r program.Runtime) bool {
	k := p.Container
	named := program.Parse(slices.Concat(k.Command, k.Args)...).Programs
	if slices.ContainsFunc(named, func(name string) bool { return program.RowOf(name).Base() == r.Base() }) {
		return true
	}
	return k.Command == nil && !p.isOneOffTask(r)
}

// runsImageApp reports whether the container can be assumed to run the application of its image. If the runtime was detected, a custom
// command is assumed to be a start script.
func (p *Profile) runsImageApp(r program.Runtime) bool {
	runtimeSeen := p.Basis > ByImage && !p.isOneOffTask(r)
	return runtimeSeen || p.runsImageProgram(r)
}

// isOneOffTask reports whether the container is an init container, or a hook or Job with arguments for a server's image.
func (p *Profile) isOneOffTask(r program.Runtime) bool {
	k := p.Container
	if k.Init && !k.Sidecar {
		return true
	}
	policy := p.Pod.Object.Spec.RestartPolicy
	runsOnce := policy == corev1.RestartPolicyNever || policy == corev1.RestartPolicyOnFailure
	return runsOnce && k.Args != nil && !r.Language
}

// mayBeApp reports whether an application's row fits the runtime that was recognized. ingress-nginx fits even where its controller,
// a Go program, is the largest process.
func (p *Profile) mayBeApp(r *program.Runtime) bool {
	if r.RunsOn == "" {
		return false
	}
	return r.RunsOn == p.Runtime.Name || p.Runtime.Name == "" || len(r.Beside) > 0
}
