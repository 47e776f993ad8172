package memsize

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Edit is a change of a program's settings, in the place that takes precedence.
type Edit struct {
	profile *profile.Profile
	// env is what a command can set. settings are what the user must set, in where.
	env      []corev1.EnvVar
	settings []report.Setting
	where    string
	// note says why that place was chosen.
	note string
}

// Value writes a size as a setting takes it.
func Value(s program.Setting, bytes uint64) string {
	switch {
	case s.Hex:
		return fmt.Sprintf("%X", bytes)
	case s.Name == "GOMEMLIMIT":
		return fmt.Sprintf("%dMiB", bytes/Mi)
	case s.Unit == Gi:
		return fmt.Sprintf("%.2f", float64(bytes)/Gi)
	case s.Unit == Mi:
		return fmt.Sprint(bytes / Mi)
	case s.Unit > 1:
		return fmt.Sprintf("%dMB", bytes/Mi)
	case s.Decimal:
		return fmt.Sprintf("%dmb", bytes/Mi)
	}
	return fmt.Sprintf("%dm", bytes/Mi)
}

// Source says where a flag was found, to follow its name.
func Source(f profile.Flag) string {
	switch {
	case f.Form == program.Variable && f.Source == profile.Env:
		return f.String()
	case f.Source == profile.Env:
		return f.String() + " in " + f.Variable
	case f.Source == profile.Args:
		return f.String() + " in the container's args"
	}
	return f.String() + " in the image's entrypoint"
}

// Set changes a setting where it is in effect now. If it was not seen, and is no variable, the user must find the place.
func Set(p *profile.Profile, s program.Setting, value string) Edit {
	f, seen := p.Flag(s.Role)
	if s.Form == program.Variable && (!seen || f.Source == profile.Env) {
		return Edit{profile: p, env: []corev1.EnvVar{{Name: s.Name, Value: value}}}
	}
	if seen && f.Source == profile.Env && f.Form != program.Variable {
		return SetOptions(p, f.Variable, []program.Role{s.Role}, Option{s, value})
	}
	e := Edit{profile: p, where: "the program's arguments or " + cmp.Or(p.Runtime.ConfigFile, "configuration")}
	switch {
	case seen && f.Source == profile.Args:
		e.where = "the container's args"
	case seen:
		e.where = "the image's entrypoint"
	case p.Runtime.Name == program.Nginx:
		e.where = p.Runtime.ConfigFile
	case p.Runtime.Name == program.NodeJS:
		e.where = "the node command line, which overrides NODE_OPTIONS"
	}
	return e.And(s, value)
}

// And adds a setting that the user must set in the same place.
func (e Edit) And(s program.Setting, value string) Edit {
	argument := s.Format(value)
	switch e.profile.Runtime.Name {
	case program.Redis, program.Nginx:
		argument = s.Name + " " + value
	case program.PostgreSQL:
		argument = "-c " + argument
	}
	e.settings = append(slices.Clip(e.settings), report.Setting{Name: s.Name, Value: value, Argument: argument})
	return e
}

// Option is a setting with a new value.
type Option struct {
	program.Setting
	Value string
}

// SetOptions replaces the flags of some roles in a variable such as NODE_OPTIONS. A snapshot keeps only the sizing flags of a
// variable, so one that has others is left to the user: a command would drop them.
func SetOptions(p *profile.Profile, variable string, replaced []program.Role, options ...Option) Edit {
	words, complete := wordsOf(p, variable)
	if !complete {
		e := Edit{profile: p, where: variable}
		for _, o := range options {
			e = e.And(o.Setting, o.Value)
		}
		return e
	}
	words = slices.DeleteFunc(words, func(word string) bool {
		return slices.ContainsFunc(program.ParseOptions(variable, word), func(f program.Flag) bool { return slices.Contains(replaced, f.Role) })
	})
	for _, o := range options {
		words = append(words, o.Format(o.Value))
	}
	return Edit{profile: p, env: []corev1.EnvVar{{Name: variable, Value: strings.Join(words, " ")}}}
}

// wordsOf returns the options in a variable, and whether that is all of them.
func wordsOf(p *profile.Profile, variable string) (words []string, complete bool) {
	for _, e := range slices.Backward(p.Container.Env) {
		if e.Name != variable {
			continue
		}
		words = strings.Fields(e.Value)
		// Anything but a sizing flag is the mark of a redaction, or may be a secret that must not be printed.
		return words, len(words) > 0 && !slices.ContainsFunc(words, func(word string) bool {
			return len(program.ParseOptions(variable, word)) == 0 && !strings.HasPrefix(word, "-XX:+") && !strings.HasPrefix(word, "-XX:-")
		})
	}
	return nil, true
}

// javaOverride is the variable whose options beat the JVM's command line.
const javaOverride = "_JAVA_OPTIONS"

// SetJVM sets JVM options in the variable that has the flag now, if that is known to be in effect, and else in _JAVA_OPTIONS.
func SetJVM(p *profile.Profile, now *profile.Flag, replaced []program.Role, options ...Option) Edit {
	if now != nil && now.Source == profile.Env && now.Form == program.Variable {
		return Set(p, now.Setting, options[len(options)-1].Value)
	}
	if now != nil && now.Source == profile.Env {
		// The command line beats the variables that the JVM reads by itself, but not those that a start script puts there.
		wins := p.CommandLineRead || slices.ContainsFunc(p.Runtime.Options, func(o program.Options) bool { return o.Name == now.Variable && (o.Script || o.Overrides) })
		if _, complete := wordsOf(p, now.Variable); wins && (complete || now.Variable == javaOverride) {
			return SetOptions(p, now.Variable, replaced, options...)
		}
	}
	e := SetOptions(p, javaOverride, replaced, options...)
	e.note = javaOverride + " overrides all other JVM options."
	return e
}

// SetHeap sets a runtime's heap ceiling.
func SetHeap(p *profile.Profile, now profile.Heap, heap uint64) Edit {
	s, _ := p.Runtime.Setting(program.HeapMax)
	value := Value(s, heap)
	switch p.Runtime.Name {
	case program.JVM:
		options := []Option{{s, value}}
		// An -Xms above -Xmx stops the JVM from starting, and an unread command line may have one.
		initial, set := p.Flag(program.HeapInitial)
		if set && initial.Bytes > heap || !p.CommandLineRead && (now.Bytes == 0 || heap <= now.Bytes) {
			xms, _ := p.Runtime.Setting(program.HeapInitial)
			return SetJVM(p, now.Flag, append(heapRoles(), program.HeapInitial), append([]Option{{xms, value}}, options...)...)
		}
		return SetJVM(p, now.Flag, heapRoles(), options...)
	case program.NodeJS:
		if now.Flag == nil {
			return SetOptions(p, "NODE_OPTIONS", heapRoles(), Option{s, value})
		}
		if now.Flag.Role == program.HeapPercent { // it overrides the size, wherever that is set
			if now.Flag.Source == profile.Env {
				return SetOptions(p, now.Flag.Variable, heapRoles(), Option{s, value})
			}
			return Edit{profile: p, where: "place of " + now.Flag.Name + " on the node command line"}.And(s, value)
		}
	}
	return Set(p, s, value)
}

func heapRoles() []program.Role {
	return []program.Role{program.HeapMax, program.HeapPercent, program.HeapFraction, program.SmallHeapPercent, program.HeapInitialPercent}
}

// Remedy makes the edit, and sets the container's memory limit too unless limit is 0. goal is a sentence that says what for.
func (e Edit) Remedy(goal string, limit uint64) report.Remedy {
	c, k := e.profile.Pod, e.profile.Container
	want := change.Resources{Container: k.Name, Env: e.env}
	if limit > 0 {
		want.Own = Resources(k.Resources, limit)
	}
	if len(e.settings) == 0 {
		r := c.Configure(strings.TrimSpace(goal+" "+e.note), want)
		if len(k.EnvFrom) > 0 && program.HoldsOptions(e.env[0].Name) {
			r.Warn(report.CautionOverwrite, fmt.Sprintf("If envFrom sets %s, add the options there instead: this change would hide that value.", e.env[0].Name))
		}
		return r
	}
	var arguments []string
	for _, s := range e.settings {
		arguments = append(arguments, s.Argument)
	}
	r := report.Remedy{Summary: fmt.Sprintf("%s Set %s in %s.", goal, strings.Join(arguments, " "), e.where)}
	if limit > 0 {
		r = c.Configure(r.Summary, want)
	}
	r.Settings = e.settings
	return r
}

// Warn gives a remedy the risk of its numbers.
func Warn(r report.Remedy, format string, args ...any) report.Remedy {
	r.Warn(report.CautionSideEffect, fmt.Sprintf(format, args...))
	return r
}
