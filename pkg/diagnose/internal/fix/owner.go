package fix

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// runsOnce are the owner kinds that represent a single run, such as builds and CI jobs.
var runsOnce = map[string]bool{"Build": true, "TaskRun": true, "PipelineRun": true, "Workflow": true, "EphemeralRunner": true}

// planCustomOwner plans a change of a pod whose controller is not a built-in workload. It has an edit only if the owner or the chart's
// values were read, so that the key can be found.
func (in intent) planCustomOwner(controller *metav1.OwnerReference) plan {
	c, where := in.pod, customOwnerSource(in.pod, controller)
	p := plan{summary: in.summaryWithPlaceAndValues(where), unchecked: unknownOwnerCheck(controller)}
	sources := facts.ReadSources(c.Snap)
	owner := sources.OriginOf(&c.Object.ObjectMeta, nil).Generator
	ownerRead, hasValues := owner != nil && owner.Unread == "", c.Manager().InValues && len(sources.Given) > 0
	if !runsOnce[controller.Kind] && (ownerRead || hasValues) {
		p.summary, p.steps = in.summary, change.SetResources(change.Pod(c.Object.Namespace, c.Object.Name), in.want).InSource()
	}
	return p
}

// customOwnerSource names where a controller other than a built-in workload gets the pod's spec.
func customOwnerSource(c *facts.Pod, o *metav1.OwnerReference) string {
	meta := &c.Object.ObjectMeta
	m := c.Manager()
	appliesOwner := !m.Operator || strings.HasSuffix(o.Kind, "Set")
	switch {
	case facts.ArgoRolloutOf(meta) != "":
		return "Rollout " + facts.ArgoRolloutOf(meta) + ", or the Deployment that it refers to"
	case facts.DeploymentConfigOf(meta) != "":
		return "DeploymentConfig " + facts.DeploymentConfigOf(meta)
	case runsOnce[o.Kind]:
		return fmt.Sprintf("the definition of %s %s: a run that has started keeps its resources", o.Kind, o.Name)
	case m.Tool != "" && m.Tool != facts.OLM && appliesOwner:
		return fmt.Sprintf("the source from which %s applies %s %s", m.Tool, o.Kind, o.Name)
	case meta.Labels["spark-role"] == "executor":
		return "the Spark application's settings: its memory is spark.executor.memory plus spark.executor.memoryOverhead"
	}
	return fmt.Sprintf("%s %s, which creates the pod", o.Kind, o.Name)
}

// unknownOwnerCheck returns the NotChecked result for a pod whose controller is not modelled.
func unknownOwnerCheck(o *metav1.OwnerReference) *report.Check {
	return notChecked(UnknownOwner, "How the controller of %s %s creates its pods is not known.", o.Kind, o.Name)
}
