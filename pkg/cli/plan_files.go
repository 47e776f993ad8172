package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func isPlanned(kind string) bool {
	switch kind {
	case "NodePool", "PodDisruptionBudget", "Deployment", "StatefulSet", "HorizontalPodAutoscaler":
		return true
	}
	return false
}

// readFiles reads the objects that plan simulates, and skips other kinds.
func (o *planOptions) readFiles() (*diagnose.PlanFiles, error) {
	objects, err := o.manifests.read(o.In)
	if err != nil {
		return nil, err
	}
	if o.from == "" {
		if o.namespaceFlag, err = o.cluster.namespace(o.namespaceFlag); err != nil {
			return nil, err
		}
	}
	files, seen := &diagnose.PlanFiles{}, map[[3]string]bool{}
	for _, object := range objects {
		if !isPlanned(object.Kind) {
			continue
		}
		object.Namespace = cmp.Or(object.Namespace, o.namespaceFlag, metav1.NamespaceDefault)
		key := [3]string{object.Kind, object.Namespace, object.Name}
		if object.Name == "" || seen[key] {
			return nil, object.Wrap(errors.New("each object needs a name of its own"))
		}
		seen[key] = true
		ignored, err := o.addFile(files, object)
		if err != nil {
			return nil, object.Wrap(err)
		}
		noteIgnored(o.ErrOut, object.Place, ignored)
	}
	if len(seen) == 0 {
		return nil, fmt.Errorf("there is no NodePool, PodDisruptionBudget, Deployment, StatefulSet or HorizontalPodAutoscaler in %s", manifest.Kinds(objects))
	}
	noteSkippedKinds(o.ErrOut, objects, isPlanned)
	return files, nil
}

func (o *planOptions) addFile(files *diagnose.PlanFiles, object manifest.Object) (ignored []string, err error) {
	switch object.Kind {
	case "NodePool":
		pool, ignored, err := parseNodePool(object, o.karpenter.version)
		if err == nil {
			err = validatePlannedPool(&pool)
		}
		files.NodePools = append(files.NodePools, pool)
		return ignored, err
	case "PodDisruptionBudget":
		pdb, ignored, err := decodeFile[policyv1.PodDisruptionBudget](object)
		if err == nil {
			err = validatePDB(pdb.Spec)
		}
		pdb.Namespace = object.Namespace
		files.PDBs = append(files.PDBs, pdb)
		return ignored, err
	case "HorizontalPodAutoscaler":
		hpa, ignored, err := decodeHPA(object)
		hpa.Namespace = object.Namespace
		files.HPAs = append(files.HPAs, hpa)
		return ignored, err
	}
	l := diagnose.PlanWorkload{Ref: workload.Ref{Kind: workload.Deployment, Namespace: object.Namespace, Name: object.Name}}
	if object.Kind == "Deployment" {
		var d appsv1.Deployment
		d, ignored, err = decodeFile[appsv1.Deployment](object)
		l.Replicas, l.Template = d.Spec.Replicas, d.Spec.Template
	} else {
		var s appsv1.StatefulSet
		s, ignored, err = decodeFile[appsv1.StatefulSet](object)
		l.Kind, l.Replicas, l.Template = workload.StatefulSet, s.Spec.Replicas, s.Spec.Template
	}
	if err == nil && len(l.Template.Spec.Containers) == 0 {
		err = errors.New("the pod template has no containers: give the whole object, not a patch")
	}
	files.Workloads = append(files.Workloads, l)
	return ignored, err
}

// decodeHPA also reads autoscaling/v1, which has only a target for CPU.
func decodeHPA(object manifest.Object) (hpa autoscalingv2.HorizontalPodAutoscaler, ignored []string, err error) {
	if object.APIVersion == autoscalingv1.SchemeGroupVersion.String() {
		var old autoscalingv1.HorizontalPodAutoscaler
		old, ignored, err = decodeFile[autoscalingv1.HorizontalPodAutoscaler](object)
		hpa.Name, hpa.Spec.MinReplicas, hpa.Spec.MaxReplicas = old.Name, old.Spec.MinReplicas, old.Spec.MaxReplicas
		hpa.Spec.ScaleTargetRef = autoscalingv2.CrossVersionObjectReference(old.Spec.ScaleTargetRef)
		if percent := old.Spec.TargetCPUUtilizationPercentage; percent != nil {
			hpa.Spec.Metrics = []autoscalingv2.MetricSpec{{Resource: &autoscalingv2.ResourceMetricSource{Name: corev1.ResourceCPU, Target: autoscalingv2.MetricTarget{AverageUtilization: percent}}}}
		}
	} else {
		hpa, ignored, err = decodeFile[autoscalingv2.HorizontalPodAutoscaler](object)
	}
	if err == nil && (hpa.Spec.ScaleTargetRef.Name == "" || hpa.Spec.MaxReplicas < max(ptr.Deref(hpa.Spec.MinReplicas, 1), 1)) {
		err = errors.New("the API server would reject this HorizontalPodAutoscaler: it needs a scaleTargetRef, and maxReplicas of at least minReplicas and 1")
	}
	return hpa, ignored, err
}

func validatePlannedPool(pool *karpenter.NodePool) error {
	if spec := pool.Spec.Template.Spec; spec.NodeClassRef == (karpenter.NodeClassRef{}) && spec.Requirements == nil {
		return errors.New("the NodePool has no spec.template: give the whole object, not a patch")
	}
	return rejectedNodePool(karpenter.TemplateViolations(pool))
}

func validatePDB(spec policyv1.PodDisruptionBudgetSpec) error {
	const rejected = "the API server would reject this PodDisruptionBudget: "
	if spec.MinAvailable != nil && spec.MaxUnavailable != nil {
		return errors.New(rejected + "minAvailable and maxUnavailable cannot both be set")
	}
	if value := cmp.Or(spec.MinAvailable, spec.MaxUnavailable); value != nil {
		n, err := intstr.GetScaledValueFromIntOrPercent(value, 100, true)
		over100Percent := value.Type == intstr.String && n > 100
		if err != nil || n < 0 || over100Percent {
			return fmt.Errorf(rejected+"%.80q is neither an integer of at least 0 nor a percentage up to 100%%", value)
		}
	}
	if spec.Selector == nil {
		return errors.New("the PodDisruptionBudget has no selector: give the whole object, not a patch")
	}
	return nil
}

func decodeFile[T any](object manifest.Object) (decoded T, ignored []string, err error) {
	if err = snapshot.CheckQuantities(object.JSON); err == nil {
		ignored, err = manifest.CheckFields(object.JSON, "", decoded)
	}
	if err == nil {
		err = json.Unmarshal(object.JSON, &decoded)
	}
	return decoded, ignored, err
}
