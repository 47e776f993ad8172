package scaledown

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// WorkloadName returns "Kind namespace/name" of the pod's workload, or of the pod itself if it has none.
func WorkloadName(pod *corev1.Pod) string {
	owner := workload.SubjectOf(&pod.ObjectMeta)
	return owner.Kind + " " + owner.Namespace + "/" + owner.Name
}

// WorkloadKey is [WorkloadName] for the fields that scripts read. Those name the Node of a static pod.
func WorkloadKey(pod *corev1.Pod) string {
	if controller := ControllerOf(pod); controller.Kind == "Node" {
		return controller.Kind + " " + pod.Namespace + "/" + controller.Name
	}
	return WorkloadName(pod)
}

// CulpritOf returns the workload whose constraint keeps a node, for a finding with the given code. There is none if a pod only lacks room,
// because any other pod of the node could be the one that is left over.
func CulpritOf(code report.Code, need *placement.Need) report.Subject {
	ofConstraint := []report.Code{report.TopologySpreadFloor, report.AntiAffinityFloor, report.VolumeZone, report.PodsFitNowhere}
	if !slices.Contains(ofConstraint, code) || need.Constraint.Kind == placement.ByResources {
		return report.Subject{}
	}
	owner := workload.SubjectOf(&need.Pod.ObjectMeta)
	return report.Subject{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name}
}

// workloadOf returns the workload that controls the pod. If that is of no built-in kind, w is empty and ok is false.
func (c *Cluster) workloadOf(pod *corev1.Pod) (w *facts.Workload, ok bool) {
	w = c.allWorkloads().Of(pod)
	return cmp.Or(w, &facts.Workload{}), w != nil
}

func (c *Cluster) allWorkloads() facts.Workloads {
	if c.workloads == nil {
		c.workloads = facts.ReadWorkloads(c.Snap)
	}
	return c.workloads
}

// replicasOf returns the pods of a workload that have not terminated. It builds an index on first use.
func (c *Cluster) replicasOf(o change.Object) []*corev1.Pod {
	if c.replicas == nil {
		c.replicas = map[change.Object][]*corev1.Pod{}
		for i := range c.Pods {
			if w, ok := c.workloadOf(&c.Pods[i]); ok && facts.IsActivePod(&c.Pods[i]) {
				c.replicas[w.Object] = append(c.replicas[w.Object], &c.Pods[i])
			}
		}
	}
	return c.replicas[o]
}

// findHPA returns the HorizontalPodAutoscaler that o names, or nil if it was not read.
func (c *Cluster) findHPA(o change.Object) *autoscalingv2.HorizontalPodAutoscaler {
	all, _ := c.Snap.HorizontalPodAutoscalers()
	for i := range all {
		if all[i].Namespace == o.Namespace && all[i].Name == o.Name {
			return &all[i]
		}
	}
	return nil
}

// supportsRollout reports whether w is a Deployment, StatefulSet or DaemonSet. See [fix.ReachesPods] for whether a rollout starts by
// itself.
func supportsRollout(w *facts.Workload) bool {
	return slices.Contains([]string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.DaemonSet.Kind}, w.Kind)
}

// PatchTemplate returns r with the steps and warnings for changing the template of the pod's workload. spec is a strategic merge patch of
// the pod's spec, or nil if the user has to write the change.
func (c *Cluster) PatchTemplate(pod *corev1.Pod, spec any, r check.Remedy) check.Remedy {
	w, ok := c.workloadOf(pod)
	switch rollout := facts.ArgoRolloutOf(&pod.ObjectMeta); {
	case rollout != "":
		r.Steps = change.Describe(change.Object{APIVersion: "argoproj.io/v1alpha1", Kind: "Rollout", Namespace: pod.Namespace, Name: rollout})
		r.Action = report.ActionFix
		r.Warn(report.CautionPrecondition, "Change the pod template of the Rollout, or of the Deployment that it refers to. That starts a release.")
	case ok && w.OnlyReplicates():
		r.Steps = change.Describe(w.Object)
		r.Action = report.ActionFix
		r.Warn(report.CautionPrecondition, "Changing a "+w.Kind+" does not update its running pods. Change the object that owns it, or recreate the pods afterwards.")
	case supportsRollout(w) && spec != nil:
		r = c.editTemplate(w, fix.PodSpecPatch(spec), r)
		r.Cautions = r.Cautions.And(restartWarning(w.String()))
	case c.managerOf(w.Object).Known():
		r.Cautions = r.Cautions.And(c.managerOf(w.Object).Redirect(w.String()))
	case supportsRollout(w):
		r.Steps = change.OpenEditor(w.Object)
	}
	return r
}

// restartWarning returns the warning that changing the template restarts the pods of the named workloads.
func restartWarning(workloads string) report.Cautions {
	return report.Cautions{{Kind: report.CautionRestart, Text: "Changing the template restarts the pods of " + workloads + ".", Routine: "This restarts the pods."}}
}

// editTemplate returns r with the steps that patch the workload's pod template, and any others needed to roll the change out to its pods.
func (c *Cluster) editTemplate(w *facts.Workload, patch fix.TemplatePatch, r check.Remedy) check.Remedy {
	// fix.EditTemplate takes a pod. Use a replica, or else a pod that is built from the template.
	pod := &corev1.Pod{}
	if replicas := c.replicasOf(w.Object); len(replicas) > 0 {
		pod = replicas[0]
	} else if w.Template != nil {
		pod = &corev1.Pod{ObjectMeta: w.Template.ObjectMeta, Spec: w.Template.Spec}
	}
	return fix.EditTemplate(facts.NewPodWithoutCgroups(&facts.Node{Snap: c.Snap}, pod), w, patch, r)
}

func (c *Cluster) workloadOfDeployment(d *appsv1.Deployment) *facts.Workload {
	return c.allWorkloads()[facts.ObjectRefOf(workload.Ref{Kind: workload.Deployment, Namespace: d.Namespace, Name: d.Name})]
}

// SpreadPatch returns the patch that sets a field of the pod's topology spread constraint whose topologyKey is key. It returns nil unless
// exactly one constraint has that key, because a strategic merge patch identifies constraints by it.
func SpreadPatch(pod *corev1.Pod, key, field string, value any) any {
	var matching []any
	for _, c := range pod.Spec.TopologySpreadConstraints {
		if c.TopologyKey == key {
			matching = append(matching, map[string]any{"topologyKey": key, "whenUnsatisfiable": c.WhenUnsatisfiable, field: value})
		}
	}
	if len(matching) != 1 {
		return nil
	}
	return change.Field(matching, "topologySpreadConstraints")
}

// JoinSentences joins the strings with spaces, and skips empty and repeated ones.
func JoinSentences(all ...string) string {
	var out []string
	for _, s := range all {
		if s != "" && !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return strings.Join(out, " ")
}

// OwnerName returns the display name of the pod's workload. Pods that run to completion share a name, such as "Job pods in ci", because
// each has a different owner.
func OwnerName(pod *corev1.Pod) string {
	if ControllerOf(pod).Kind == "Node" {
		return "static pod " + pod.Namespace + "/" + strings.TrimSuffix(pod.Name, "-"+pod.Spec.NodeName)
	}
	if c := ControllerOf(pod); c.Exists() && RunsToCompletion(pod) {
		return check.Truncate(c.Kind, 60) + " pods in " + pod.Namespace
	}
	return WorkloadName(pod)
}

// OwnerOrOperatorName is like [OwnerName], but gives all pods that a custom resource owns directly one name, such as "Kafka pods in prod".
func OwnerOrOperatorName(pod *corev1.Pod) string {
	if owner := facts.CustomResourceOwner(&pod.ObjectMeta); owner != nil && owner.Kind != "Node" && !RunsToCompletion(pod) {
		return check.Truncate(owner.Kind, 60) + " pods in " + pod.Namespace
	}
	return OwnerName(pod)
}

// RunsToCompletion reports whether evicting the pod loses its work, as with a Job or a CI runner.
func RunsToCompletion(pod *corev1.Pod) bool {
	return pod.Spec.RestartPolicy == corev1.RestartPolicyNever || pod.Spec.RestartPolicy == corev1.RestartPolicyOnFailure || ControllerOf(pod).Kind == "Job"
}
