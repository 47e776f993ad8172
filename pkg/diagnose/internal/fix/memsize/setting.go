package memsize

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/internal/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Edit is a change of a program's settings, in the place that takes precedence.
type Edit struct {
	profile *profile.Profile
	options []Option
	// env is the command that sets them. Without one they are advice.
	env []corev1.EnvVar
	// where is their place, "" for the program's arguments or configuration file.
	where string
	// withheld: a variable could set them, but the chain was not observed or the program is not tested.
	withheld bool
	// note says why that place was chosen.
	note     string
	cautions report.Cautions
}

// Option is a setting with a new value.
type Option struct {
	program.Setting
	Value string
}

// Sized is a setting with a size.
func Sized(s program.Setting, bytes uint64) Option { return Option{s, s.Value(bytes)} }

// Source says where a flag was found, to follow its name.
func Source(f profile.Flag) string {
	switch {
	case f.Form == program.Variable && f.Source == profile.Env:
		return f.String()
	case f.Source == profile.Env:
		return f.String() + " in " + f.Variable
	case f.Source == profile.Args:
		return f.String() + " in the container's args"
	case f.Computed:
		return f.String() + ", computed at startup,"
	}
	return f.String() + " in the image's entrypoint"
}

// Set changes a setting where it is in effect now, together with further ones in the same place. If it was not seen, and is no
// variable, the user must find the place.
func Set(p *profile.Profile, options ...Option) Edit {
	s := options[0]
	e := Edit{profile: p, options: options}
	f, seen := p.Flag(s.Role)
	envDecides := !seen || f.Source == profile.Env || s.Script
	switch {
	case seen && f.Source == profile.Args:
		e.where = "the container's args"
	case s.Form == program.Variable && envDecides:
		e.where, e.cautions, e.withheld = "the container's env", p.Overwrites(s.Name), len(options) > 1 || !p.CanSet(s.Setting)
		if !e.withheld {
			e.env = []corev1.EnvVar{{Name: s.Name, Value: s.Value}}
		}
	case seen && f.Source == profile.Env && f.Form != program.Variable:
		return setOptions(p, f.Variable, []program.Role{s.Role}, options...)
	case seen:
		e.where = "the image's entrypoint"
	}
	return e
}

// setOptions replaces the flags of some roles in a variable such as NODE_OPTIONS. A snapshot keeps only the sizing flags of a
// variable, so one that has others is left to the user: a command would drop them.
func setOptions(p *profile.Profile, variable string, replaced []program.Role, options ...Option) Edit {
	e := Edit{profile: p, options: options, where: variable, cautions: p.Overwrites(variable)}
	holder, _ := program.OptionsNamed(variable)
	e.withheld = !holder.Tested || p.SetElsewhere(variable) || slices.ContainsFunc(options, func(o Option) bool { return !o.Tested })
	words, complete := wordsOf(p, variable)
	if !complete || p.SetElsewhere(variable) {
		e.where += ", keeping its other options"
	}
	if e.withheld || !complete {
		return e
	}
	words = slices.DeleteFunc(words, func(word string) bool {
		return slices.ContainsFunc(program.ParseOptions(variable, word), func(f program.Flag) bool {
			return slices.Contains(replaced, f.Role) || slices.ContainsFunc(options, func(o Option) bool { return o.Role == f.Role })
		})
	})
	for _, o := range options {
		words = append(words, o.Format(o.Value))
	}
	e.env = []corev1.EnvVar{{Name: variable, Value: strings.Join(words, " ")}}
	return e
}

// wordsOf returns the options in a variable, and whether that is all of them.
func wordsOf(p *profile.Profile, variable string) (words []string, complete bool) {
	for _, e := range p.Definitions(variable) {
		words = strings.Fields(e.Value)
		// Anything but a sizing flag is the mark of a redaction, or may be a secret that must not be printed.
		if len(words) == 0 || slices.ContainsFunc(words, func(word string) bool {
			return len(program.ParseOptions(variable, word)) == 0 && !strings.HasPrefix(word, "-XX:+") && !strings.HasPrefix(word, "-XX:-")
		}) {
			return nil, false
		}
	}
	return words, true
}

// OnlyIf turns the edit into advice unless the setting's chain was observed.
func (e Edit) OnlyIf(observed bool) Edit {
	if !observed {
		e.env, e.withheld = nil, true
	}
	return e
}

// advice says what to set where, each in the syntax of its place.
func (e Edit) advice() string {
	r := e.profile.RowWith(e.options[0].Setting)
	var arguments, lines []string
	for _, o := range e.options {
		arguments, lines = append(arguments, r.AsArgument(o.Setting, o.Value)), append(lines, "'"+r.AsLine(o.Setting, o.Value)+"'")
	}
	passed, written := strings.Join(arguments, " "), check.Join(lines)
	if e.options[0].Form == program.Variable {
		passed = check.Join(arguments)
	}
	switch {
	case e.where != "":
		return fmt.Sprintf("%s in %s", passed, e.where)
	case r.InFileOnly(e.options[0].Setting):
		return fmt.Sprintf("%s in %s", written, r.File.Name)
	case r.File.Name != "":
		return fmt.Sprintf("%s in the program's arguments, or %s in %s", passed, written, r.File.Name)
	}
	return passed + " in the program's arguments"
}

// Remedy makes the edit, and sets the container's memory limit too unless limit is 0. goal is a sentence that says what for.
func (e Edit) Remedy(goal string, limit uint64) report.Remedy {
	c, k := e.profile.Pod, e.profile.Container
	want := change.Resources{Container: k.Name, Env: e.env}
	if limit > 0 {
		want.Own = Resources(k.Resources, limit)
	}
	r := report.Remedy{Summary: strings.TrimSpace(goal + " " + e.note)}
	var settings []report.Setting
	if len(e.env) == 0 {
		r.Summary = fmt.Sprintf("%s Set %s.", goal, e.advice())
		for _, o := range e.options {
			settings = append(settings, e.profile.Advised(o.Setting, o.Value))
		}
	}
	if len(e.env) > 0 || limit > 0 {
		r = fix.Configure(c, r.Summary, want)
	}
	r.Settings, r.Cautions = settings, r.Cautions.And(e.cautions)
	if own := e.profile.Owner().Memory; own.Script && own.Risk != "" && own.Name == e.options[0].Name {
		r.Warn(report.CautionSideEffect, own.Risk)
	}
	return r
}

// OrRaise returns the edit's remedy. If its command was withheld, a command that raises the limit instead comes first. limit is
// the one at which the present setting would work, 0 if there is none.
func (e Edit) OrRaise(fix report.Remedy, limit uint64) []report.Remedy {
	c, k := e.profile.Pod, e.profile.Container
	node := Allocatable(c)
	lacksCommand, tooLarge := e.withheld && len(fix.Steps) == 0, node > 0 && limit > node
	if !lacksCommand || limit <= Bytes(k.Resources.Limits) || tooLarge {
		return []report.Remedy{fix}
	}
	raise, ok := Raise(c, k, false, Need{Limit: limit, Why: fmt.Sprintf("or keep the limit, and set %s.", e.advice())})
	if !ok {
		return []report.Remedy{fix}
	}
	raise.Short = cmp.Or(raise.Short, "raise the memory limit")
	return []report.Remedy{raise, fix}
}

// Warn gives a remedy the risk of its numbers.
func Warn(r report.Remedy, format string, args ...any) report.Remedy {
	r.Warn(report.CautionSideEffect, fmt.Sprintf(format, args...))
	return r
}
