package fix

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Program is the part of a fix that changes a program's settings.
type Program struct {
	// Settings describe those in Arguments, or those that the user makes by hand. Variables are part of the container's change.
	Settings  []report.Setting
	Arguments []change.Argument
	// Made names what the template has in place of the settings, if someone has already edited it.
	Made []string
	// Restart is set if the program reads the settings from a ConfigMap when it starts.
	Restart bool
}

// Tune returns a fix that changes a program's settings and applies want, which may be empty except for the container name.
func Tune(c *facts.Pod, summary string, want change.Resources, program Program) check.Remedy {
	in := intent{pod: c, want: withImpliedResources(c, want), summary: summary, program: program}
	if in.want.Empty() && program.Restart {
		in.newPod, in.allReplicas = true, true
	}
	return in.remedy()
}

// SetsProgram reports whether a remedy still changes a setting of the program. Planning drops an edit that the template already has, and
// the risks of the new value then no longer apply.
func SetsProgram(r check.Remedy) bool {
	in, routed := r.Intent.(*intent)
	if !routed || len(r.Settings) > 0 {
		return len(r.Settings) > 0
	}
	p := in.plan()
	inWords := p.delivery == unknownDelivery && len(in.want.Env) > 0 && len(p.steps.Edits()) > 0
	return !p.made && (len(p.applies.Env) > 0 || inWords)
}

// IsManaged reports whether a tool or an operator would overwrite an edit of the pod's workload.
func IsManaged(c *facts.Pod) bool {
	o := facts.WorkloadOf(c)
	return facts.CreatorConfigLocation(c.Object) != "" || (o != nil && c.SourceOf(o) != "")
}

// EditableArguments are the arguments of a container that a command can replace in the workload's template.
func EditableArguments(c *facts.Pod, container string) []facts.Argument {
	template := c.Template(container)
	if template == nil || c.IsManifest() || IsManaged(c) {
		return nil
	}
	if _, injected := injectorOf(c.Object, container); injected || facts.WorkloadOf(c).Kind == "Job" {
		return nil
	}
	return facts.ArgumentsOf(c.Snap, template)
}

// planWithoutEdit plans a fix of only program settings that the template already has, or that the user changes by hand without a restart
// step. ok is false for any other fix.
func (in intent) planWithoutEdit() (p plan, ok bool) {
	switch program := in.program; {
	case !in.want.Empty() || len(program.Arguments) > 0:
		return p, false
	case len(program.Made) > 0:
		return in.planAlreadyInTemplate(facts.WorkloadOf(in.pod), program.Made), true
	}
	needsRestart := in.program.Restart && !isEndedOrJobPod(in.pod) // the next run reads the ConfigMap
	return plan{summary: in.summary}, len(in.program.Settings) > 0 && !needsRestart
}

// isEndedOrJobPod reports whether the pod has terminated, or belongs to a Job or CronJob.
func isEndedOrJobPod(c *facts.Pod) bool {
	o := facts.WorkloadOf(c)
	return c.Ended() || (o != nil && slices.Contains([]string{"Job", "CronJob"}, o.Kind))
}

// RespectEdits keeps a finding from overriding a fix that the user already made. If the template has one of the remedies, that one comes
// first and the other changes of the pod are dropped.
func RespectEdits(remedies []check.Remedy) []check.Remedy {
	i := slices.IndexFunc(remedies, func(r check.Remedy) bool {
		in, ok := r.Intent.(*intent)
		return ok && in.made
	})
	if i < 0 {
		return remedies
	}
	made := remedies[i]
	made.Alternative = false
	advice := slices.DeleteFunc(slices.Clone(remedies), func(r check.Remedy) bool { return r.Intent != nil })
	return append([]check.Remedy{made}, advice...)
}
