package report

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
)

// Connect adds the connection flags, such as --context, to every command in the report, so that they address the cluster that was read. It
// adds a warning wherever a command still lacks a flag.
func (r *Report) Connect(c change.Connection) {
	if len(c.Flags)+len(c.History)+len(c.Secrets) == 0 {
		return
	}
	r.Connection = c
	r.eachCommand(func(command *string) { *command = c.Apply(*command) })
	withCaveats := func(cautions Cautions, script string) Cautions {
		for _, text := range c.Caveats(script) {
			cautions = cautions.Warn(CautionPrecondition, text)
		}
		return cautions
	}
	for _, a := range r.answers() {
		if f := a.Fix; f != nil {
			f.Cautions = withCaveats(f.Cautions, f.Command+"\n"+f.Verify)
		}
	}
	for _, remedy := range r.remedies() {
		remedy.Cautions = withCaveats(remedy.Cautions, remedy.Command+"\n"+remedy.Verify)
	}
	for _, step := range r.planSteps() {
		step.Warnings = withCaveats(step.Warnings, step.Command)
		step.Cautions = step.Warnings.Texts()
	}
}

// eachCommand visits every field that holds commands. Parts of a report can be shared, so it may visit one twice.
func (r *Report) eachCommand(visit func(command *string)) {
	undo := func(u *Undo) {
		if u != nil {
			visit(&u.Command)
		}
	}
	diff := func(d *Diff) {
		if d != nil {
			visit(&d.Command)
		}
	}
	steps := func(all []Step) {
		for i := range all {
			visit(&all[i].Command)
		}
	}
	for _, a := range r.answers() {
		visit(&a.UnreadCommand)
		if a.Brief != nil {
			visit(&a.Brief.Advice.Command)
		}
		if a.Record != nil {
			visit(&a.Record.Command)
		}
		if f := a.Fix; f != nil {
			steps(f.Steps)
			steps(f.Readings)
			visit(&f.Command)
			visit(&f.Verify)
			undo(f.Undo)
			diff(f.Diff)
		}
	}
	for _, remedy := range r.remedies() {
		steps(remedy.Procedure)
		visit(&remedy.Command)
		visit(&remedy.Verify)
		undo(remedy.Undo)
	}
	for _, step := range r.planSteps() {
		visit(&step.Command)
		visit(&step.Verify)
		steps(step.Manual)
		undo(step.Undo)
	}
	if r.Plan != nil {
		diff(r.Plan.Diff)
	}
	if r.Plan != nil && r.Plan.Screen != nil {
		for i := range r.Plan.Screen.Action {
			visit(&r.Plan.Screen.Action[i].Command)
		}
	}
	if r.Review != nil {
		diff(r.Review.Diff)
	}
	if r.Review != nil && r.Review.Screen != nil {
		for i := range r.Review.Screen.Action {
			visit(&r.Review.Screen.Action[i].Command)
		}
		for i := range r.Review.Screen.Notes {
			visit(&r.Review.Screen.Notes[i].Command)
		}
	}
	if r.Scan != nil {
		visit(&r.Scan.Next)
		if gap := r.Scan.NotChecked; gap != nil {
			visit(&gap.Command)
		}
		for i := range r.Scan.Skipped {
			visit(&r.Scan.Skipped[i].Command)
		}
	}
	if r.Verification != nil {
		undo(r.Verification.Undo)
	}
}

func (r *Report) answers() (all []*Answer) {
	if r.Answer != nil {
		all = append(all, r.Answer)
	}
	if r.Scan == nil {
		return all
	}
	for _, row := range r.Scan.Rows {
		if row.Answer != nil {
			all = append(all, row.Answer)
		}
	}
	return all
}

func (r *Report) remedies() (all []*Remedy) {
	for _, f := range r.Findings {
		for i := range f.Remedies {
			all = append(all, &f.Remedies[i])
		}
	}
	if r.Review != nil {
		for i := range r.Review.Fixes {
			all = append(all, &r.Review.Fixes[i].Remedy)
		}
	}
	return all
}

func (r *Report) planSteps() (all []*PlanStep) {
	if r.Plan == nil {
		return nil
	}
	for i := range r.Plan.Steps {
		all = append(all, &r.Plan.Steps[i])
	}
	return all
}
