package check

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Remedy is a fix as rules build it, before it is put in a report. It stores no command, patch or other text derived from its steps, so
// none can become outdated. Fields without a comment are those of [report.Remedy].
type Remedy struct {
	Summary, Short, Effect string
	// Action is needed only where the steps do not show it, see [Remedy.Does].
	Action                         report.Action
	Alternative, NoChange, Guessed bool
	Cut                            float64
	Steps                          change.Steps
	Settings                       []report.Setting
	Cautions                       report.Cautions
	Risk                           report.Risk
	Harm                           report.FixHarm
	Budgets, OldBudgets            []report.BudgetEntry
	Week                           []report.WeekChange
	Verify, VerifyWhen             string
	// Decision is what the owner has to do or find out before a fix with a harm. It is the action if no other fix has steps.
	Decision string
	// CutsCPU is set if Cut is of a CPU request, which slows a program and kills none.
	CutsCPU bool
	// Relocates is set if the fix only moves pods, and changes no spec or setting.
	Relocates bool
	// GoesBack is set if the fix returns the workload to an earlier revision.
	GoesBack bool
	// Intent is the change that a rule requested from package fix. The check consumes it.
	Intent         any
	Check          *report.Check
	RolloutChecked bool
	// Guarded is set once the harm of the edits has been derived.
	Guarded bool

	// The route of the fix derives these.
	Changes []change.FieldChange
	Undo    *report.Undo
	Values  *report.Values
	Release report.ReleaseID
	Routed  bool
}

// Instead returns a text-only fix that is offered as an alternative to the main fix. summary must make sense on its own.
func Instead(summary string) Remedy { return Remedy{Summary: summary, Alternative: true} }

// NoChange returns a remedy which says that nothing has to be changed, or that nothing can be done. Its action is OK.
func NoChange(summary string) Remedy { return Remedy{Summary: summary, NoChange: true} }

// Alternatives returns a text-only alternative fix for each non-empty summary.
func Alternatives(summaries ...string) (out []Remedy) {
	for _, summary := range summaries {
		if summary != "" {
			out = append(out, Instead(summary))
		}
	}
	return out
}

// WithInstead returns r, followed by a text-only alternative fix for each non-empty summary.
func (r Remedy) WithInstead(summaries ...string) []Remedy {
	return append([]Remedy{r}, Alternatives(summaries...)...)
}

// AnyHarm returns the harm of the fix, or else that of one of its warnings. A fix that has one never leads.
func (r Remedy) AnyHarm() report.FixHarm { return cmp.Or(r.Harm, r.Cautions.Harm()) }

// Warn adds a warning to the fix.
func (r *Remedy) Warn(kind report.CautionKind, text string) { r.Cautions = r.Cautions.Warn(kind, text) }

// Output converts the remedy to its form in a report, and derives the command and patch from its steps. No other code fills a
// [report.Remedy].
func (r Remedy) Output() report.Remedy {
	return report.Remedy{
		Summary: r.Summary, Short: r.Short, Effect: r.Effect, Alternative: r.Alternative || r.AnyHarm() != "", NoChange: r.NoChange, Guessed: r.Guessed,
		Cut: r.Cut, Steps: r.Steps, Settings: r.Settings, Cautions: r.Cautions, Risk: r.Risk, Budgets: r.Budgets, Week: r.Week, Verify: r.Verify,
		Action: r.Does(), OldBudgets: r.OldBudgets, VerifyWhen: r.VerifyWhen, RolloutChecked: r.RolloutChecked, Harm: r.AnyHarm(),
		Check: r.Check, Changes: r.Changes, Undo: r.Undo, Values: r.Values, Release: r.Release.Name, ReleaseID: r.Release, Routed: r.Routed,
		Command: r.Steps.String(), Patch: r.Steps.PatchText(), Edits: r.Steps.Edits(), Procedure: manualProcedure(r),
	}
}

// RemedyFromReport converts a report's remedy back to the form that rules use. It reverses [Remedy.Output].
func RemedyFromReport(r report.Remedy) Remedy {
	return Remedy{
		Summary: r.Summary, Short: r.Short, Effect: r.Effect, Alternative: r.Alternative, NoChange: r.NoChange, Guessed: r.Guessed,
		Cut: r.Cut, Steps: r.Steps, Settings: r.Settings, Cautions: r.Cautions, Risk: r.Risk, Budgets: r.Budgets, Week: r.Week, Verify: r.Verify,
		Action: r.Action, OldBudgets: r.OldBudgets, VerifyWhen: r.VerifyWhen, RolloutChecked: r.RolloutChecked, Harm: r.Harm,
		Check: r.Check, Changes: r.Changes, Undo: r.Undo, Values: r.Values, Release: r.ReleaseID, Routed: r.Routed,
	}
}

// manualProcedure returns step-by-step instructions for a fix that needs manual work, or nil if commands are enough.
// Application settings come first, because the commands restart the application.
func manualProcedure(r Remedy) (out []report.Step) {
	r.Settings = report.ManualSettings(r.Settings)
	if len(r.Settings) == 0 && !r.Steps.HasManual() {
		return nil
	}
	out = settingInstructions(r.Settings)
	for i, step := range r.Steps {
		if manual, yaml := r.Steps.Instructions(i); manual != "" {
			out = append(out, report.Step{Manual: manual, YAML: yaml, Command: step.Aid.String(), Optional: step.Optional})
		} else if len(step.Pipeline) > 0 {
			out = append(out, report.Step{Command: r.Steps[i : i+1].String()})
		}
	}
	return out
}

// settingInstructions returns one instruction for each place where application settings are made, which names all settings of that place.
// It skips the settings that a step of the fix already covers.
func settingInstructions(settings []report.Setting) (out []report.Step) {
	for i, s := range settings {
		samePlace := func(other report.Setting) bool { return other.Where == s.Where && !other.InStep }
		if s.InStep || slices.ContainsFunc(settings[:i], samePlace) {
			continue
		}
		var arguments []string
		for _, other := range settings[i:] {
			if samePlace(other) {
				arguments = append(arguments, other.Argument)
			}
		}
		out = append(out, report.Step{Manual: cmp.Or(s.Instruction, "Set "+Join(arguments)+" in "+cmp.Or(s.Where, "the program's arguments or configuration")+".")})
	}
	return out
}
