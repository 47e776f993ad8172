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
	// AlreadySet lists the values that the template has for these settings, if someone has already edited it.
	AlreadySet []string
	// Restart is set if the program reads the settings from a ConfigMap when it starts.
	Restart bool
}

// ChangeProgramSettings returns a fix that changes the settings of a container's program, such as its heap size, and also applies want.
// want may be empty except for the container name.
func ChangeProgramSettings(pod *facts.Pod, summary string, want change.Resources, program Program) check.Remedy {
	in := intent{pod: pod, want: withImpliedResources(pod, want), summary: summary, program: program}
	if in.want.Empty() && program.Restart {
		in.needsNewPod = true
		in.allReplicas = true
	}
	return in.buildFix()
}

// SetsProgramSetting reports whether a fix changes a setting of the container's program. It is false if the template already has the
// setting, in which case warnings about the new value do not apply.
func SetsProgramSetting(r check.Remedy) bool {
	if len(r.Settings) > 0 {
		return true
	}
	in, hasIntent := r.Intent.(*intent)
	if !hasIntent {
		return false
	}
	p := in.buildPlan()
	// A plan for a controller that is not modelled has no overrides, although its edit sets the variables.
	describedOnly := p.delivery == unknownDelivery && len(in.want.Env) > 0 && len(p.steps.Edits()) > 0
	return !p.alreadyInTemplate && (len(p.overrides.Env) > 0 || describedOnly)
}

// IsManaged reports whether a tool or an operator would overwrite an edit of the pod's workload.
func IsManaged(pod *facts.Pod) bool {
	owner := facts.WorkloadOf(pod)
	return facts.CreatorConfigLocation(pod.Object) != "" || (owner != nil && pod.SourceOf(owner) != "")
}

// EditableArguments returns the container's sizing arguments that a kubectl command can replace in the workload's template.
// It returns nil for a manifest, a managed workload, an injected container or a Job.
func EditableArguments(pod *facts.Pod, container string) []facts.Argument {
	template := pod.Template(container)
	if template == nil || pod.IsManifest() || IsManaged(pod) {
		return nil
	}
	if _, injected := injectorOf(pod.Object, container); injected || facts.WorkloadOf(pod).Kind == "Job" {
		return nil
	}
	return facts.ArgumentsOf(pod.Snap, template)
}

// planWithoutEdit plans a fix that edits no Kubernetes object: it changes only program settings, and either the template already has
// them or the user sets them manually and no restart step is needed. ok is false for any other fix.
func (in intent) planWithoutEdit() (p plan, ok bool) {
	switch program := in.program; {
	case !in.want.Empty() || len(program.Arguments) > 0:
		return p, false
	case len(program.AlreadySet) > 0:
		return in.planAlreadyInTemplate(facts.WorkloadOf(in.pod), program.AlreadySet), true
	}
	needsRestart := in.program.Restart && !isEndedOrJobPod(in.pod) // the next run reads the ConfigMap
	return plan{summary: in.summary}, len(in.program.Settings) > 0 && !needsRestart
}

// isEndedOrJobPod reports whether the pod has terminated, or belongs to a Job or CronJob.
func isEndedOrJobPod(pod *facts.Pod) bool {
	owner := facts.WorkloadOf(pod)
	return pod.Ended() || (owner != nil && slices.Contains([]string{"Job", "CronJob"}, owner.Kind))
}

// RespectEdits avoids overriding a fix that the user has already applied. If the workload's template has one of the fixes, it returns
// that fix first and drops the other fixes that change the pod. Otherwise it returns remedies unchanged.
func RespectEdits(remedies []check.Remedy) []check.Remedy {
	i := slices.IndexFunc(remedies, isInTemplate)
	if i < 0 {
		return remedies
	}
	applied := remedies[i]
	applied.Alternative = false
	advice := slices.DeleteFunc(slices.Clone(remedies), func(r check.Remedy) bool { return r.Intent != nil })
	return append([]check.Remedy{applied}, advice...)
}

// isInTemplate reports whether the workload's template already has the change of an unchecked fix.
func isInTemplate(r check.Remedy) bool {
	in, ok := r.Intent.(*intent)
	return ok && in.alreadyInTemplate
}
