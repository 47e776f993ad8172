// Package setting changes a program's setting in the place where it is in effect: with a command where that loses nothing, and
// otherwise as a manual step.
package setting

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Option is a setting with a new value.
type Option struct {
	program.Setting
	Value string
}

// Sized returns the option that sets s to a size in bytes, in the format of that setting.
func Sized(s program.Setting, bytes uint64) Option { return Option{s, s.Value(bytes)} }

// Edit is a change of a program's settings in one place. Its present values are those of the workload's template.
type Edit struct {
	profile *profile.Profile
	options []Option
	// seen is the flag whose place is edited, nil if it is another place.
	seen *profile.Flag
	// env and arguments are what a command can set. With both, env serves where the arguments cannot be patched.
	env       []corev1.EnvVar
	arguments []change.Argument
	// where is the place, "" for the program's arguments or configuration file. variable is set if the place is one.
	where, variable string
	// withheld: the setting may have no effect in that place, so the edit is only advice.
	withheld bool
	// verb and how describe a change without a value, or one that the table spells out. condition follows that description.
	verb, how, condition string
	// note says why that place was chosen.
	note     string
	cautions report.Cautions
}

const (
	inArgs       = "the container's args"
	inEnv        = "the container's env"
	InEntrypoint = "the image's entrypoint"
)

// Set returns an edit that sets the options in the place where the first one is in effect now.
func Set(p *profile.Profile, options ...Option) Edit {
	p = p.Present()
	s, f := options[0], p.Effective(options[0].Setting).Flag
	options = append(slices.Clip(options), loweredDependents(p, s)...)
	envDecides := f == nil || f.Source == profile.Env || s.Script
	switch {
	case f != nil && (f.Source == profile.ConfigMap || f.Source == profile.Args):
		return InPlaceOf(p, f, options...)
	case s.Form == program.Variable && envDecides:
		return asVariables(p, f, options)
	case f != nil && f.Source == profile.Env && f.Form != program.Variable:
		return InVariable(p, f.Variable, []program.Role{s.Role}, options...)
	case f != nil && f.Source == profile.CommandLine:
		return InPlaceOf(p, f, options...)
	}
	return Manual(p, "", options...)
}

// loweredDependents returns options that lower related counts to the value of o where they exceed it, because the program would not start
// otherwise.
func loweredDependents(p *profile.Profile, o Option) []Option {
	count, err := strconv.ParseFloat(o.Value, 64)
	var out []Option
	for _, name := range o.Companions {
		if s, _ := program.Named(name); err == nil && p.Effective(s).Flag != nil && p.Effective(s).Number > count {
			out = append(out, Option{s, o.Value})
		}
	}
	return out
}

// Manual returns an edit that the user makes by hand. where names the place, and is "" for the program's arguments or configuration file.
func Manual(p *profile.Profile, where string, options ...Option) Edit {
	return Edit{profile: p.Present(), options: options, where: where, verb: "lower"}
}

// InPlaceOf changes settings where a flag was seen: in a ConfigMap, in the container's args or on the image's command line.
func InPlaceOf(p *profile.Profile, f *profile.Flag, options ...Option) Edit {
	e := Manual(p, InEntrypoint, options...)
	switch e.seen = f; f.Source {
	case profile.ConfigMap:
		e.where = "ConfigMap " + f.ConfigMap + ", key " + f.Key
		if e.inImmutable() {
			e.where = "a copy of the immutable " + e.where
		}
	case profile.Args:
		e.where, e.arguments = inArgs, e.argumentEdits()
	default:
		if p.Container.Command != nil { // it replaces the entrypoint
			e.where = "the container's command or its start script"
		}
	}
	return e
}

// argumentEdits returns the template's arguments rewritten with the new values, or nil unless every option has an editable argument.
func (e Edit) argumentEdits() []change.Argument {
	var out []change.Argument
	editable := fix.EditableArguments(e.profile.Pod, e.profile.Container.Name)
	slices.Reverse(editable) // the last one counts
	for _, o := range e.options {
		f := e.profile.Effective(o.Setting).Flag
		i := slices.IndexFunc(editable, func(a facts.Argument) bool { return a.Name == o.Name })
		if f == nil || f.Source != profile.Args || i < 0 {
			return nil
		}
		a := editable[i]
		if written, _ := a.Flag(); written.Name != f.Name || written.Value != f.Value {
			return nil
		}
		out = append(out, change.Argument{Field: a.Field, Index: a.Index, Text: program.Rewrite(a.Text, f.Value, o.Value)})
	}
	return out
}

// asVariables sets variables that are settings themselves, such as GOMEMLIMIT.
func asVariables(p *profile.Profile, f *profile.Flag, options []Option) Edit {
	e := Manual(p, inEnv, options...)
	e.seen, e.variable, e.cautions = f, options[0].Name, p.OverwriteWarning(options[0].Name)
	for _, o := range options {
		// Adding a variable with a known risk may need others that no command sets.
		riskyAddition := f == nil && o.Risk != ""
		e.env, e.withheld = append(e.env, corev1.EnvVar{Name: o.Name, Value: o.Value}), e.withheld || riskyAddition || !p.CanSet(o.Setting)
	}
	return e.OnlyIf(!e.withheld)
}

// InVariable replaces the flags of some roles in a variable such as NODE_OPTIONS. A snapshot keeps only the sizing flags of a
// variable, so one that has others is left to the user: a command would drop them.
func InVariable(p *profile.Profile, variable string, replaced []program.Role, options ...Option) Edit {
	p = p.Present()
	e := Manual(p, variable, options...)
	e.variable, e.cautions = variable, p.OverwriteWarning(variable)
	if f := p.Effective(options[len(options)-1].Setting).Flag; f != nil && f.Variable == variable {
		e.seen = f
	}
	holder, _ := program.OptionsNamed(variable)
	e.withheld = !holder.Verified.Confirmed() || p.SetElsewhere(variable)
	words, complete := optionsInVariable(p, variable)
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

// optionsInVariable returns the options in an environment variable. It returns nil and false if the value was not read in full, or has
// options that may be secret.
func optionsInVariable(p *profile.Profile, variable string) (words []string, complete bool) {
	for _, e := range p.EnvDefinitions(variable) {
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

// Fit returns the edit that sizes a program's setting for a limit. If no value suits the limit, the edit only names the setting.
func Fit(s profile.Sizing, limit uint64) Edit {
	value, fits := s.ValueForLimit(limit)
	e := Set(s.Profile, Option{s.Setting, value})
	unseenHeapFlag := s.Flag == nil && s.Form != program.Variable && s.Role == program.HeapMax
	if own, ok := s.Profile.AppOptionsVariable(); ok && unseenHeapFlag {
		e = Manual(s.Profile, own.Name, e.options...)
	} else if runtime := s.Profile.Runtime; e.where == "" && runtime.Launcher != nil && s.Profile.TableEntryFor(s.Setting).Name == runtime.Name {
		e = Manual(s.Profile, runtime.Options[0].Name, e.options...)
	}
	if s.How != "" && (fits || !strings.Contains(s.How, "VALUE")) {
		e = Manual(s.Profile, "", e.options...)
		e.how = strings.ReplaceAll(s.How, "VALUE", value)
	}
	switch {
	case !fits && (s.Unlimited() || s.Follows == program.Unbounded):
		e.verb = "cap"
	case fits && s.MayBeLower() && e.how == "":
		e.condition, e.env = ", unless it is lower already", nil
	}
	return e
}

// OnlyIf reduces the edit to advice unless observed is true: the setting's value, its source and its overrides were all read.
func (e Edit) OnlyIf(observed bool) Edit {
	if !observed {
		e.env, e.arguments, e.withheld = nil, nil, true
	}
	return e
}

// WithFallback adds the variables of another edit, as a fallback if the arguments cannot be patched.
func (e Edit) WithFallback(other Edit) Edit {
	e.env, e.note, e.cautions = other.env, other.note, other.cautions
	return e
}

// WithNote returns the edit with a sentence that explains the choice of the environment variable.
func (e Edit) WithNote(note string) Edit {
	e.note = note
	return e
}

// AsIncrease marks an edit whose value is higher than the present one.
func (e Edit) AsIncrease() Edit {
	e.verb = "raise"
	return e
}

// HasCommand reports whether a command can make the edit.
func (e Edit) HasCommand() bool { return e.HasValue() && len(e.env)+len(e.arguments) > 0 }

// HasValue reports whether every option has a computed value, and a setting that is verified in the table of programs.
func (e Edit) HasValue() bool {
	return !slices.ContainsFunc(e.options, func(o Option) bool { return o.Value == "" || !e.profile.Confirms(o.Setting) })
}

// Reliable reports whether the edit has a value, and its place is known to take effect.
func (e Edit) Reliable() bool { return e.HasValue() && !e.withheld }
