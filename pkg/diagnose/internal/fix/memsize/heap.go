package memsize

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/setting"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
)

// javaOverride is the variable whose options override the JVM's command line.
const javaOverride = "_JAVA_OPTIONS"

func heapRoles() []program.Role {
	return []program.Role{program.HeapMax, program.HeapPercent, program.HeapFraction, program.SmallHeapPercent, program.HeapInitialPercent}
}

// SetHeap returns the edit that sets a runtime's maximum heap to heap bytes.
func SetHeap(p *profile.Profile, now profile.Heap, heap uint64) setting.Edit {
	return setHeap(p, now, heap, p.IsKnownEffective(now.Flag))
}

// setHeap returns the edit that sets the maximum heap, and related options, where they take effect. observed says that the current value,
// its source and its overrides were all read; otherwise the edit is usually only advice.
func setHeap(p *profile.Profile, now profile.Heap, heap uint64, observed bool) setting.Edit {
	if present := p.Present(); present != p {
		p = present
		if edited, known := p.ConfiguredHeap(Bytes(p.Container.Resources.Limits)); known && edited.Flag != nil {
			now, observed = edited, observed && p.IsKnownEffective(edited.Flag)
		}
	}
	s := heapSetting(p, now.Flag)
	options := append(dependentOptions(p, s, now.Bytes, heap), setting.Sized(s, heap))
	var e setting.Edit
	switch {
	case s.Form == program.Variable:
		slices.Reverse(options)
		return setting.Set(p, options...).OnlyIf(observed || !s.Script)
	case now.Flag != nil && now.Flag.Source == profile.ConfigMap:
		e = setting.InPlaceOf(p, now.Flag, options...)
	case p.Runtime.Name == program.JVM:
		e = setJVMOptions(p, now.Flag, heapRoles(), options...)
	case now.Flag == nil:
		e = setting.InVariable(p, "NODE_OPTIONS", heapRoles(), options...)
	case now.Flag.Source == profile.Env:
		e = setting.InVariable(p, now.Flag.Variable, heapRoles(), options...)
	case now.Flag.Role == program.HeapPercent: // it overrides the size, wherever that is set
		e = setting.Manual(p, "place of "+now.Flag.Name+" on the node command line", options...)
	default:
		e = setting.Set(p, options...)
	}
	e = e.OnlyIf(observed)
	if _, misplaced := p.IgnoredHeap(); misplaced && now.Flag == nil && !e.HasCommand() {
		return setting.Manual(p, "the command line, before "+p.Runtime.Launcher.Main, options...)
	}
	return e
}

// heapSetting returns the option by which to set the maximum heap: the one in use, or else the one that this image reads.
func heapSetting(p *profile.Profile, now *profile.Flag) program.Setting {
	ofRuntime, _ := p.Runtime.Setting(program.HeapMax)
	switch {
	case now != nil && now.Script && now.Role == program.HeapMax:
		return now.Setting
	case now != nil && now.Source != profile.CommandLine:
		return ofRuntime
	}
	if s, ok := p.PreferredSetting(program.HeapMax); ok {
		return s
	}
	return ofRuntime
}

// LimitForHeap is the memory limit that suits a heap. It is larger if the application allows the heap only a share of the limit.
func LimitForHeap(p *profile.Profile, heap uint64) uint64 {
	limit := LimitFor(p.Runtime.Name, heap)
	if own := p.AppOrRuntime().Memory; own.Role == program.HeapMax && own.Share > 0 {
		return max(limit, RoundUp(min(heap, largest)*100/own.Share))
	}
	return limit
}

// dependentOptions are the settings that must change when s goes from now (0 if unknown) to size. An -Xms above -Xmx stops the JVM from starting,
// and an -Xms equal to -Xmx is deliberate.
func dependentOptions(p *profile.Profile, s program.Setting, now, size uint64) []setting.Option {
	var out []setting.Option
	for _, name := range s.Companions {
		companion, _ := program.Named(name)
		f, presence := p.Flag(companion.Role)
		seen := presence == profile.Set
		tooLargeOrEqual := seen && (f.Bytes > size || f.Bytes == now)
		mayBeOnCommandLine := !p.CommandLineKnown() && (now == 0 || size <= now)
		hidden := !seen && p.MayHaveHiddenOptions()
		shrinks := now == 0 || size < now
		mayBeLarger := mayBeOnCommandLine || (hidden && shrinks)
		if p.AppOrRuntime().EqualCompanions || tooLargeOrEqual || mayBeLarger {
			out = append(out, setting.Sized(companion, size))
		}
	}
	return out
}

// setJVMOptions sets JVM options where the flag was seen, if that place is known to be in effect. Otherwise it uses the application's own
// variable, or else _JAVA_OPTIONS.
func setJVMOptions(p *profile.Profile, now *profile.Flag, replaced []program.Role, options ...setting.Option) setting.Edit {
	if present := p.Present(); present != p {
		p, now = present, present.TemplateFlagFor(now)
	}
	override := setting.InVariable(p, javaOverride, replaced, options...).WithNote(javaOverride + " overrides the JVM's other options.")
	own, hasOwn := p.AppOptionsVariable()
	// A chart has no place for a further variable, and an application's tools would read it too.
	staysInPlace := hasOwn || fix.IsManaged(p.Pod) || p.Pod.IsManifest()
	switch {
	case now != nil && now.Source == profile.Args && staysInPlace:
		return setting.InPlaceOf(p, now, options...)
	case now != nil && now.Source == profile.Args:
		return setting.InPlaceOf(p, now, options...).WithFallback(override)
	case now != nil && now.Source == profile.Env:
		// The command line beats the variables that the JVM reads by itself, but not those that a start script puts there.
		o, _ := program.OptionsNamed(now.Variable)
		inPlace := setting.InVariable(p, now.Variable, replaced, options...)
		wins, editable := p.CommandLineKnown() || o.Script, inPlace.HasCommand() || staysInPlace
		if o.Overrides || (wins && editable) {
			return inPlace
		}
	}
	if hasOwn {
		return setting.InVariable(p, own.Name, replaced, options...)
	}
	return override
}
