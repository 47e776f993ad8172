package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Argument is one item of a container's command or args in its workload's template, with a new text.
type Argument struct {
	Field    string
	Index    int
	Old, New string
}

// Managed reports whether a tool or an operator would overwrite an edit of the pod's workload.
func Managed(c *facts.Pod) bool {
	o := facts.WorkloadOf(c)
	return facts.MadeBy(c.Object) != "" || (o != nil && c.SourceOf(o) != "")
}

// SetArguments is the fix that replaces single arguments. Its patch tests each old text, so it fails instead of replacing another
// argument. It is false where no command can do that.
func SetArguments(c *facts.Pod, container, summary string, arguments []Argument) (report.Remedy, bool) {
	o := facts.WorkloadOf(c)
	if o == nil || o.Spec == nil || o.Kind == "Job" {
		return report.Remedy{}, false
	}
	path, found := containerPath(o, container)
	if !found || Managed(c) {
		return report.Remedy{}, false
	}
	var forward, back []change.Op
	for _, a := range arguments {
		at := fmt.Sprintf("%s/%s/%d", path, a.Field, a.Index)
		forward = append(forward, change.Op{Op: "test", Path: at, Value: a.Old}, change.Op{Op: "replace", Path: at, Value: a.New})
		back = append(back, change.Op{Op: "test", Path: at, Value: a.New}, change.Op{Op: "replace", Path: at, Value: a.Old})
	}
	patch := func(ops []change.Op) change.Steps {
		steps := change.JSONPatch(o.Object, ops...)
		steps[0].Edits[0].Opaque = true
		return steps
	}
	next := followUpOf(c, o)
	r := report.Remedy{Summary: check.Sentences(summary, next.why), Steps: patch(forward).UndoneBy(patch(back)).Then(next.steps), Cautions: next.cautions}
	r.Warn(report.CautionRollout, rolloutWarning(o, r.Cautions))
	return check.Spelled(r), true
}

// containerPath is the JSON pointer to a container in a workload's template.
func containerPath(o *facts.Workload, container string) (string, bool) {
	spec := "/spec/template/spec"
	if o.Kind == "CronJob" {
		spec = "/spec/jobTemplate" + spec
	}
	named := func(k corev1.Container) bool { return k.Name == container }
	if i := slices.IndexFunc(o.Spec.InitContainers, named); i >= 0 {
		return fmt.Sprintf("%s/initContainers/%d", spec, i), true
	}
	i := slices.IndexFunc(o.Spec.Containers, named)
	return fmt.Sprintf("%s/containers/%d", spec, i), i >= 0
}

// Reload is the restart after which a program has read its changed ConfigMap. A pod that runs once needs none: the next run reads it.
func Reload(c *facts.Pod, summary string) report.Remedy {
	if o := facts.WorkloadOf(c); c.Ended() || (o != nil && slices.Contains([]string{"Job", "CronJob"}, o.Kind)) {
		return report.Remedy{Summary: summary}
	}
	return Restart(c, summary)
}
