package profile

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file decides whether a command may change a setting. That requires knowing its current value, its source and its overrides.

// variable returns the last entry with a name, which is the one in effect.
func variable(env []corev1.EnvVar, name string) (corev1.EnvVar, bool) {
	for _, e := range slices.Backward(env) {
		if e.Name == name {
			return e, true
		}
	}
	return corev1.EnvVar{}, false
}

func (p *Profile) inSpec(name string) bool {
	_, ok := variable(p.Container.Env, name)
	return ok
}

// Definitions are a variable's entries in the pod spec and in the workload's template, which a command edits and which may be newer.
func (p *Profile) Definitions(name string) []corev1.EnvVar {
	var out []corev1.EnvVar
	if e, ok := variable(p.Container.Env, name); ok {
		out = append(out, e)
	}
	if t := p.Pod.Template(p.Container.Name); t != nil {
		if e, ok := variable(t.Env, name); ok {
			out = append(out, e)
		}
	}
	return out
}

// referenced reports whether a variable's value comes from another object or field.
func (p *Profile) referenced(name string) bool {
	return slices.ContainsFunc(p.Definitions(name), func(e corev1.EnvVar) bool { return e.ValueFrom != nil })
}

// SetElsewhere reports whether a variable is known to have a value that the pod spec does not show.
func (p *Profile) SetElsewhere(name string) bool {
	o, _ := program.OptionsNamed(name)
	onlyInLog := !p.inSpec(name) && p.logged(o.Logged)
	return p.referenced(name) || p.inConfigMap(name) || onlyInLog
}

// UnreadOptions reports whether the pod spec takes variables that may hold the runtime's flags from an object that was not read.
func (p *Profile) UnreadOptions() bool {
	return p.unreadEnvFrom() || len(p.unreadVariables()) > 0
}

// HiddenOptions reports whether there are signs of flags that were not seen.
func (p *Profile) HiddenOptions() bool {
	return p.UnreadOptions() || slices.ContainsFunc(p.Runtime.Options, func(o program.Options) bool { return p.SetElsewhere(o.Name) })
}

// CommandLineKnown reports whether the runtime's command line was read, or is the container's command in the pod spec.
func (p *Profile) CommandLineKnown() bool {
	if p.CommandLineRead {
		return true
	}
	command := program.Parse(p.Container.Command...)
	return command.Direct && p.Runtime.Launcher != nil && slices.Contains(p.Runtime.Programs, command.Programs[0])
}

// Observed reports whether a flag of the JVM or Node.js is known to be in effect. For nil, it reports whether it is known that none is.
func (p *Profile) Observed(f *Flag) bool {
	// A size in any place overrides a percentage.
	beats := func(place rank) bool { return f != nil && f.Bytes > 0 && f.rank > place }
	for _, o := range p.Runtime.Options {
		if o.Overrides && p.SetElsewhere(o.Name) {
			return false
		}
		if !o.Script && p.referenced(o.Name) && !p.inConfigMap(o.Name) && !beats(inScript) {
			return false
		}
	}
	switch {
	case f == nil:
		return p.CommandLineKnown() && !p.UnreadOptions()
	case p.mayYieldToSize(*f):
		return false
	case f.rank == inScript, f.rank == inMountedFile: // no script was seen to pass it on
		return p.readByApp(*f)
	}
	return beats(onCommandLine) || p.CommandLineKnown()
}

// mayYieldToSize reports whether a flag sizes the JVM's heap only in the absence of -Xmx, and -Xmx is not known to be absent.
func (p *Profile) mayYieldToSize(f Flag) bool {
	yields := []program.Role{program.HeapPercent, program.HeapFraction, program.SmallHeapPercent}
	_, size := p.Flag(program.HeapMax)
	// The log shows the heap sizes of a variable that only the image sets, so such a variable hides none.
	mayBeSet := size == Set || !p.CommandLineKnown() || p.UnreadOptions()
	return p.Runtime.Name == program.JVM && slices.Contains(yields, f.Role) && mayBeSet
}

// readByApp reports whether the application's own start script is known to read the place of a flag.
func (p *Profile) readByApp(f Flag) bool {
	app := p.Owner()
	if app.RunsOn == "" || !app.Verified.Confirmed() {
		return false
	}
	replacesOwn := func(o program.Options) bool { return o.Name == f.Variable || slices.Contains(o.Unless, f.Variable) }
	isOwn := func(s program.Setting) bool { return s.Name == f.Variable }
	return f.rank == inMountedFile || slices.ContainsFunc(app.Options, replacesOwn) || slices.ContainsFunc(app.Settings, isOwn)
}

// CanSet reports whether a command may set a variable that is a setting itself, such as GOMEMLIMIT.
func (p *Profile) CanSet(s program.Setting) bool {
	if s.Form != program.Variable || !s.Verified.Confirmed() || p.SetElsewhere(s.Name) {
		return false
	}
	for _, f := range slices.Backward(p.Flags) {
		if f.Name == s.Name {
			return f.Source == Env // an assignment in a shell command overrides the environment
		}
	}
	reads := p.Basis > ByImage && slices.ContainsFunc(slices.Concat(p.Runtime.Settings, p.Owner().Settings), func(own program.Setting) bool { return own.Name == s.Name })
	return reads && !p.inSpec(s.Name) && !p.unreadEnvFrom()
}

// Overwrites warns that setting a variable may replace a value from outside the pod spec.
func (p *Profile) Overwrites(name string) report.Cautions {
	source := "the image"
	if p.unreadEnvFrom() {
		source = "the image or envFrom"
	}
	text := fmt.Sprintf("If %s sets %s, this replaces that value.", source, name)
	switch {
	case p.SetElsewhere(name):
		text = fmt.Sprintf("%s is set outside the pod spec. Change it there, or its other options are lost.", name)
	case p.inSpec(name):
		return nil
	case program.HoldsOptions(name):
		text = fmt.Sprintf("If %s sets %s, repeat its options, or they are lost.", source, name)
	}
	return report.Warn(report.CautionOverwrite, text)
}
