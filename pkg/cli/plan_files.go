package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/cli/internal/fileset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/nodeclass"
	"github.com/noderes/kubectl-noderes/pkg/manifest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// planInput is the parsed input of plan -f. unresolved has the objects with Terraform expressions, which are filled in from the
// cluster later.
type planInput struct {
	files      diagnose.PlanFiles
	unresolved []fileset.Object
	kinds      []string
}

// readFiles reads the manifests of -f, and keeps the objects that affect nodes or resources.
func (o *planOptions) readFiles() (*planInput, error) {
	parsed, err := o.manifests.read(o.In, false)
	if err == nil {
		err = parsed.Err()
	}
	if err != nil {
		return nil, err
	}
	if o.from == "" {
		o.namespaceFlag, err = o.cluster.namespace(o.namespaceFlag)
		if err != nil {
			return nil, err
		}
	}
	in := &planInput{}
	seen := map[[3]string]fileset.Object{}
	for _, u := range unrenderedInputs(parsed) {
		in.addUnchecked(u.Name, u.Advice)
	}
	for _, object := range parsed.Objects {
		if meant := suggestKind(object.Kind); meant != "" {
			return nil, object.Wrap(fmt.Errorf("unknown kind %s: did you mean %s?", object.Kind, meant))
		}
		if planRoleOf(object.Object) == ignoredKind || object.Unrendered {
			continue
		}
		object.Namespace = cmp.Or(object.Namespace, o.namespaceFlag, metav1.NamespaceDefault)
		if isClusterScoped(object.Object) {
			object.Namespace = ""
		}
		key := [3]string{object.Kind, object.Namespace, object.Name}
		switch other, duplicate := seen[key]; {
		case duplicate && other.Overlay != "" && object.Overlay != "" && other.Overlay != object.Overlay:
			return nil, fmt.Errorf("the overlays %s and %s both have %s %s: name the one for this cluster with -k", other.Overlay, object.Overlay, object.Kind, object.Name)
		case (duplicate || object.Name == "") && planRoleOf(object.Object) != comparedKind:
			return nil, object.Wrap(errors.New("each object needs a name of its own"))
		}
		seen[key] = object
		if !slices.Contains(in.kinds, object.Kind) {
			in.kinds = append(in.kinds, object.Kind)
		}
		if dependsOnExpression(&object) {
			in.addUnchecked(objectRef(object.Object).String(), object.UnknownAdvice())
			in.unresolved = append(in.unresolved, object)
		} else if err := o.addObject(in, object.Object); err != nil {
			return nil, err
		}
	}
	return in, nil
}

// dependsOnExpression reports whether an object's spec, name or namespace depends on a Terraform expression.
func dependsOnExpression(o *fileset.Object) bool {
	return o.DependsOnExpression("spec") || o.DependsOnExpression("metadata", "name") || o.DependsOnExpression("metadata", "namespace")
}

func objectRef(o manifest.Object) change.Object {
	return change.Object{APIVersion: o.APIVersion, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
}

// addUnchecked records that the plan cannot check an object, and why.
func (in *planInput) addUnchecked(object, why string) {
	in.files.Unchecked = append(in.files.Unchecked, report.PlanUnchecked{Object: object, Why: why})
}

// addUnresolvedObjects adds the objects with Terraform expressions that exist in the cluster, using the cluster's values for the
// expressions. They stay listed as unchecked, because only their literal fields are checked.
func (o *planOptions) addUnresolvedObjects(in *planInput, s *snapshot.Snapshot) {
	for _, object := range in.unresolved {
		stored, err := s.ObjectJSON(objectRef(object.Object))
		if err != nil || object.DependsOnExpression("metadata", "name") || object.FillUnknown(stored) != nil {
			continue
		}
		if err := o.addObject(in, object.Object); err != nil {
			in.addUnchecked(objectRef(object.Object).String(), err.Error())
		}
	}
}

// addObject validates a manifest and adds it to the plan's input according to its kind. After an error, the input is unchanged.
func (o *planOptions) addObject(in *planInput, object manifest.Object) error {
	files := in.files
	var unknownFields []string
	err := snapshot.CheckQuantities(object.JSON)
	if err == nil {
		switch planRoleOf(object) {
		case classKind:
			files.NodeClasses = append(files.NodeClasses, diagnose.PlanObject{Object: objectRef(object), JSON: object.JSON})
			err = validateNodeClass(object)
		case comparedKind:
			files.Others = append(files.Others, diagnose.PlanObject{Object: objectRef(object), JSON: object.JSON})
		default:
			unknownFields, err = o.addSimulatedObject(&files, object)
		}
	}
	if err != nil {
		return object.Wrap(err)
	}
	in.files = files
	noteUnknownFields(o.ErrOut, object.Place, unknownFields)
	return nil
}

// validateNodeClass returns an error if a NodeClass cannot be decoded or is only a patch. It accepts the kinds of unknown providers.
func validateNodeClass(object manifest.Object) error {
	provider := nodeclass.Of(object.Kind)
	if provider == nil {
		return nil
	}
	class, err := provider.Decode(object.JSON)
	if err == nil && !class.Whole() {
		err = fmt.Errorf("the %s has no spec.%s: give the whole object, not a patch", object.Kind, provider.Required)
	}
	return err
}

// addSimulatedObject decodes and validates a NodePool, PodDisruptionBudget, HPA, Deployment or StatefulSet, and appends it to files.
// It returns the paths of the object's unknown fields.
func (o *planOptions) addSimulatedObject(files *diagnose.PlanFiles, object manifest.Object) (unknownFields []string, err error) {
	switch object.Kind {
	case "NodePool":
		pool, unknownFields, err := parseNodePool(object, o.karpenter.version)
		if err == nil {
			err = validatePlannedPool(&pool)
		}
		files.NodePools = append(files.NodePools, pool)
		return unknownFields, err
	case "PodDisruptionBudget":
		pdb, unknownFields, err := decodeManifest[policyv1.PodDisruptionBudget](object)
		if err == nil {
			err = validatePDB(pdb.Spec)
		}
		pdb.Namespace = object.Namespace
		files.PDBs = append(files.PDBs, pdb)
		return unknownFields, err
	case "HorizontalPodAutoscaler":
		hpa, unknownFields, err := decodeHPA(object)
		hpa.Namespace = object.Namespace
		files.HPAs = append(files.HPAs, hpa)
		return unknownFields, err
	}
	planned := diagnose.PlanWorkload{Ref: workload.Ref{Kind: workload.Deployment, Namespace: object.Namespace, Name: object.Name}}
	if object.Kind == "Deployment" {
		var d appsv1.Deployment
		d, unknownFields, err = decodeManifest[appsv1.Deployment](object)
		planned.Replicas = d.Spec.Replicas
		planned.Template = d.Spec.Template
	} else {
		var s appsv1.StatefulSet
		s, unknownFields, err = decodeManifest[appsv1.StatefulSet](object)
		planned.Kind = workload.StatefulSet
		planned.Replicas = s.Spec.Replicas
		planned.Template = s.Spec.Template
	}
	if err == nil && len(planned.Template.Spec.Containers) == 0 {
		err = errors.New("the pod template has no containers: give the whole object, not a patch")
	}
	files.Workloads = append(files.Workloads, planned)
	return unknownFields, err
}

// decodeHPA decodes and validates an HPA. It converts autoscaling/v1, which has only a target for CPU, to v2.
func decodeHPA(object manifest.Object) (hpa autoscalingv2.HorizontalPodAutoscaler, unknownFields []string, err error) {
	if object.APIVersion == autoscalingv1.SchemeGroupVersion.String() {
		var old autoscalingv1.HorizontalPodAutoscaler
		old, unknownFields, err = decodeManifest[autoscalingv1.HorizontalPodAutoscaler](object)
		hpa.Name = old.Name
		hpa.Spec.MinReplicas = old.Spec.MinReplicas
		hpa.Spec.MaxReplicas = old.Spec.MaxReplicas
		hpa.Spec.ScaleTargetRef = autoscalingv2.CrossVersionObjectReference(old.Spec.ScaleTargetRef)
		if percent := old.Spec.TargetCPUUtilizationPercentage; percent != nil {
			hpa.Spec.Metrics = []autoscalingv2.MetricSpec{{Resource: &autoscalingv2.ResourceMetricSource{Name: corev1.ResourceCPU, Target: autoscalingv2.MetricTarget{AverageUtilization: percent}}}}
		}
	} else {
		hpa, unknownFields, err = decodeManifest[autoscalingv2.HorizontalPodAutoscaler](object)
	}
	if err == nil && (hpa.Spec.ScaleTargetRef.Name == "" || hpa.Spec.MaxReplicas < max(ptr.Deref(hpa.Spec.MinReplicas, 1), 1)) {
		err = errors.New("the API server would reject this HorizontalPodAutoscaler: it needs a scaleTargetRef, and maxReplicas of at least minReplicas and 1")
	}
	return hpa, unknownFields, err
}

// validatePlannedPool returns an error if a NodePool from plan -f has no spec.template or an invalid one.
func validatePlannedPool(pool *karpenter.NodePool) error {
	if spec := pool.Spec.Template.Spec; spec.NodeClassRef == (karpenter.NodeClassRef{}) && spec.Requirements == nil {
		return errors.New("the NodePool has no spec.template: give the whole object, not a patch")
	}
	return invalidNodePoolError(karpenter.TemplateViolations(pool))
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

// decodeManifest decodes an object into T, and also returns the paths of its unknown fields.
func decodeManifest[T any](object manifest.Object) (decoded T, unknownFields []string, err error) {
	if err = snapshot.CheckQuantities(object.JSON); err == nil {
		unknownFields, err = manifest.CheckFields(object.JSON, "", decoded)
	}
	if err == nil {
		err = json.Unmarshal(object.JSON, &decoded)
	}
	return decoded, unknownFields, err
}
