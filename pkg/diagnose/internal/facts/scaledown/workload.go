package scaledown

import (
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// WorkloadName is what made a pod: its controller, and that of a ReplicaSet that is
// named as a Deployment names its own.
func WorkloadName(pod *corev1.Pod) string {
	for _, owner := range pod.OwnerReferences {
		if owner.Controller == nil || !*owner.Controller {
			continue
		}
		kind, name := owner.Kind, owner.Name
		if deployment, ok := workload.DeploymentOf(name, pod.Labels); kind == "ReplicaSet" && ok {
			kind, name = "Deployment", deployment
		}
		return fmt.Sprintf("%s %s/%s", kind, pod.Namespace, name)
	}
	return fmt.Sprintf("Pod %s/%s", pod.Namespace, pod.Name)
}

// Workload is the built-in object whose template a pod comes from.
type Workload struct {
	change.Object
	// Meta and Template are nil where the object was not read. A bundle may lack the template's spec.
	Meta     *metav1.ObjectMeta
	Template *corev1.PodTemplateSpec
}

// WorkloadOf is the pod's controller, or the Deployment that controls that. ok is false for other than built-in kinds.
func (c *Cluster) WorkloadOf(pod *corev1.Pod) (w Workload, ok bool) {
	ref, ok := workload.Of(&pod.ObjectMeta)
	if !ok {
		return Workload{}, false
	}
	w = c.workload(ref.Kind, ref.Namespace, ref.Name)
	if ref.Kind.Kind != workload.ReplicaSet.Kind {
		return w, true
	}
	// Without the label pod-template-hash, the ReplicaSet's owner or its name tells the Deployment.
	if w.Meta != nil {
		if owner := metav1.GetControllerOfNoCopy(w.Meta); owner != nil && owner.Kind == workload.Deployment.Kind {
			return c.workload(workload.Deployment, ref.Namespace, owner.Name), true
		}
	} else if hash := strings.LastIndexByte(ref.Name, '-'); hash > 0 {
		if d := c.workload(workload.Deployment, ref.Namespace, ref.Name[:hash]); d.Meta != nil {
			return d, true
		}
	}
	return w, true
}

func (c *Cluster) workload(kind workload.Kind, namespace, name string) Workload {
	if c.workloads == nil {
		c.indexWorkloads()
	}
	o := change.Object{APIVersion: path.Join(kind.Group, "v1"), Kind: kind.Kind, Namespace: namespace, Name: name}
	if w, read := c.workloads[o]; read {
		return w
	}
	return Workload{Object: o}
}

func (c *Cluster) indexWorkloads() {
	c.workloads = map[change.Object]Workload{}
	add := func(kind workload.Kind, meta *metav1.ObjectMeta, template *corev1.PodTemplateSpec) {
		o := change.Object{APIVersion: "apps/v1", Kind: kind.Kind, Namespace: meta.Namespace, Name: meta.Name}
		c.workloads[o] = Workload{o, meta, template}
	}
	deployments, _ := c.Snap.Deployments()
	for i := range deployments {
		add(workload.Deployment, &deployments[i].ObjectMeta, &deployments[i].Spec.Template)
	}
	replicaSets, _ := c.Snap.ReplicaSets()
	for i := range replicaSets {
		add(workload.ReplicaSet, &replicaSets[i].ObjectMeta, &replicaSets[i].Spec.Template)
	}
	statefulSets, _ := c.Snap.StatefulSets()
	for i := range statefulSets {
		add(workload.StatefulSet, &statefulSets[i].ObjectMeta, &statefulSets[i].Spec.Template)
	}
	daemonSets, _ := c.Snap.DaemonSets()
	for i := range daemonSets {
		add(workload.DaemonSet, &daemonSets[i].ObjectMeta, &daemonSets[i].Spec.Template)
	}
}

// rollsOut reports whether a change of the template replaces the running pods, and is not undone by an operator.
func (w Workload) rollsOut() bool {
	return slices.Contains([]string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.DaemonSet.Kind}, w.Kind) && facts.WrittenBy(w.Meta) == nil
}

// source says where else the workload has to be changed, so that the change stays; "" where nothing is known.
func (w Workload) source() string {
	if w.Meta == nil {
		return ""
	}
	labels, annotations := w.Meta.Labels, w.Meta.Annotations
	switch owner := facts.WrittenBy(w.Meta); {
	case owner != nil:
		return fmt.Sprintf("%s %s manages %s: make the change there.", check.Cut(owner.Kind, 60), check.Cut(owner.Name, 80), w.Object)
	case labels["argocd.argoproj.io/instance"]+annotations["argocd.argoproj.io/tracking-id"]+labels["kustomize.toolkit.fluxcd.io/name"]+labels["helm.toolkit.fluxcd.io/name"] != "":
		return fmt.Sprintf("%s is applied from Git: change it there too, or the next sync reverts it.", w.Object)
	case annotations["meta.helm.sh/release-name"] != "" || labels["app.kubernetes.io/managed-by"] == "Helm":
		return fmt.Sprintf("%s is from a Helm release: change its values too, or the next upgrade reverts it.", w.Object)
	}
	return ""
}

// InTemplate completes a remedy that changes the template of a pod's workload. spec is a strategic patch of the
// pod's spec, or nil where the user has to write the change.
func (c *Cluster) InTemplate(pod *corev1.Pod, spec any, r report.Remedy) report.Remedy {
	w, ok := c.WorkloadOf(pod)
	switch {
	case ok && w.Kind == workload.ReplicaSet.Kind:
		r.Steps = change.Describe(w.Object)
		r.Warn(report.CautionPrecondition, "Changing a ReplicaSet does not update its running pods. Change the object that owns it, or recreate the pods afterwards.")
	case w.rollsOut() && spec != nil:
		r.Steps = change.StrategicPatch(w.Object, change.Field(spec, "spec", "template", "spec"))
		r.Warn(report.CautionRestart, "Changing the template restarts the pods of "+w.Object.String()+".")
	case w.rollsOut():
		r.Steps = change.OpenEditor(w.Object)
	}
	r.Warn(report.CautionReverted, w.source())
	return r
}

// SpreadPatch sets a field of the pod's topology spread constraint with a key. It is nil where the key, by which
// a patch merges, does not tell one constraint.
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

// Sentences joins those that are not empty, each once.
func Sentences(all ...string) string {
	var out []string
	for _, s := range all {
		if s != "" && !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return strings.Join(out, " ")
}
