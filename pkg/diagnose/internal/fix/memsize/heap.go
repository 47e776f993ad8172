package memsize

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/program"
)

// javaOverride is the variable whose options beat the JVM's command line.
const javaOverride = "_JAVA_OPTIONS"

func heapRoles() []program.Role {
	return []program.Role{program.HeapMax, program.HeapPercent, program.HeapFraction, program.SmallHeapPercent, program.HeapInitialPercent}
}

// SetHeap sets a runtime's heap ceiling.
func SetHeap(p *profile.Profile, now profile.Heap, heap uint64) Edit {
	return setHeap(p, now, heap, p.Observed(now.Flag))
}

func setHeap(p *profile.Profile, now profile.Heap, heap uint64, observed bool) Edit {
	s, own := p.Owner().Setting(program.HeapMax)
	if now.Flag != nil && now.Flag.Script && now.Flag.Role == program.HeapMax {
		s = now.Flag.Setting
	} else if !own {
		s, _ = p.Runtime.Setting(program.HeapMax)
	}
	options := append(companions(p, s, now.Bytes, heap), Sized(s, heap))
	var e Edit
	switch {
	case s.Form == program.Variable:
		slices.Reverse(options)
		return Set(p, options...)
	case p.Runtime.Name == program.JVM:
		e = setJVM(p, now.Flag, heapRoles(), options...)
	case now.Flag == nil:
		e = setOptions(p, "NODE_OPTIONS", heapRoles(), options...)
	case now.Flag.Source == profile.Env:
		e = setOptions(p, now.Flag.Variable, heapRoles(), options...)
	case now.Flag.Role == program.HeapPercent: // it overrides the size, wherever that is set
		e = Edit{profile: p, options: options, where: "place of " + now.Flag.Name + " on the node command line"}
	default:
		e = Set(p, options...)
	}
	e = e.OnlyIf(observed)
	if _, misplaced := p.IgnoredHeap(); misplaced && now.Flag == nil && len(e.env) == 0 {
		return Edit{profile: p, options: options, where: "the command line, before " + p.Runtime.Launcher.Main}
	}
	return e
}

// companions are the settings that must change with s, from a size of now, 0 if unknown. An -Xms above -Xmx stops the JVM from
// starting, and one that equals it was chosen to.
func companions(p *profile.Profile, s program.Setting, now, size uint64) []Option {
	var out []Option
	for _, name := range s.Companions {
		companion, _ := program.Named(name)
		f, seen := p.Flag(companion.Role)
		tooLargeOrEqual := seen && (f.Bytes > size || f.Bytes == now)
		mayBeOnCommandLine := !p.CommandLineRead && (now == 0 || size <= now)
		hidden := !seen && p.HiddenOptions()
		mayBeLarger := mayBeOnCommandLine || (hidden && (now == 0 || size < now))
		if p.Owner().EqualCompanions || tooLargeOrEqual || mayBeLarger {
			out = append(out, Sized(companion, size))
		}
	}
	return out
}

// setJVM sets JVM options in the application's own variable, else in the one that has the flag now if that is known to be in
// effect, and else in _JAVA_OPTIONS.
func setJVM(p *profile.Profile, now *profile.Flag, replaced []program.Role, options ...Option) Edit {
	if own := p.Owner(); own.RunsOn != "" && len(own.Options) > 0 {
		return setOptions(p, own.Options[0].Name, replaced, options...)
	}
	if now != nil && now.Source == profile.Env {
		// The command line beats the variables that the JVM reads by itself, but not those that a start script puts there.
		o, _ := program.OptionsNamed(now.Variable)
		_, complete := wordsOf(p, now.Variable)
		if wins := p.CommandLineKnown() || o.Script; (wins && complete) || o.Overrides {
			return setOptions(p, now.Variable, replaced, options...)
		}
	}
	e := setOptions(p, javaOverride, replaced, options...)
	e.note = fmt.Sprintf("%s overrides the JVM's other options.", javaOverride)
	return e
}
