package facts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Manager is what applies an object, and would undo a change made with kubectl. It is the zero value if nothing is known to.
type Manager struct {
	// Tool is the program whose labels or annotations the object or its pods have, such as "Helm".
	Tool string
	// Owner is the custom resource that owns the object, if the change belongs there.
	Owner *metav1.OwnerReference
	// editable names what Owner is generated from, where Owner itself cannot take the change.
	editable string

	// release is the tool's own object, such as "Helm release shop".
	release string
	// Name is that of the release, or of the Application.
	Name string
	// InValues: the object comes from a chart. Operator: the tool derives it from a custom resource.
	InValues, Operator bool
}

// Tools that apply objects.
const (
	ArgoCD = "Argo CD"
	Flux   = "Flux"
	Helm   = "Helm"

	configSync = "Config Sync"
	// OLM is the Operator Lifecycle Manager, which keeps the Deployments of operators as their bundles have them.
	OLM                = "OLM"
	prometheusOperator = "the Prometheus Operator"
)

// operators rewrite their StatefulSets. An empty value matches any.
var operators = []struct{ label, value, name string }{
	{"operator.prometheus.io/name", "", prometheusOperator},
	{"common.k8s.elastic.co/type", "", "the operator of Elastic"},
	{"app.kubernetes.io/part-of", "rabbitmq", "the operator of RabbitMQ"},
	{"postgres-operator.crunchydata.com/cluster", "", "the Postgres operator of Crunchy Data"},
	{"application", "spilo", "the Postgres operator of Zalando"},
	{"cassandra.datastax.com/cluster", "", "the operator of Cassandra"},
	{"strimzi.io/cluster", "", "Strimzi"},
}

// ManagerOf reads the markers of an object and of one of its pods. Either may be nil. Charts and operators label their
// pods too, which matters if the workload was not read.
func ManagerOf(object *metav1.ObjectMeta, pod *corev1.Pod) Manager {
	var all markers
	if object != nil {
		all = append(all, object)
	}
	if pod != nil {
		all = append(all, &pod.ObjectMeta)
	}
	m := all.manager()
	if m.release == "" && m.Tool != OLM {
		m.Owner = WrittenBy(object) // otherwise the tool applies that resource too
	}
	if m.Owner != nil {
		m.editable = all.editableParent(m.Owner, object.Name)
	}
	return m
}

// Manager is what applies the pod's workload.
func (c *Pod) Manager() Manager {
	if o := WorkloadOf(c); o != nil {
		return ManagerOf(o.Meta, c.Object)
	}
	if metav1.GetControllerOfNoCopy(c.Object) == nil {
		return ManagerOf(&c.Object.ObjectMeta, nil)
	}
	return ManagerOf(nil, c.Object)
}

// Known reports whether something manages the object.
func (m Manager) Known() bool { return m.Tool != "" || m.Owner != nil }

// Release names the tool's own object, such as "Helm release shop".
func (m Manager) Release() string { return m.release }

// OwnerIsGenerated reports whether a change belongs in another object than the owner, such as a Knative Service or a Subscription.
func (m Manager) OwnerIsGenerated() bool { return m.editable != "" || m.Tool == OLM }

// SyncsManifests reports whether a GitOps tool applies the object, which may come from a chart.
func (m Manager) SyncsManifests() bool {
	return m.Tool == ArgoCD || m.Tool == Flux || m.Tool == configSync
}

// Source describes where to edit the object, "" if a kubectl command lasts.
func (m Manager) Source(object string) string {
	var where string
	switch {
	case !m.Known():
		return ""
	case m.Tool == OLM:
		return "spec.config of the operator's Subscription, because OLM would revert a change of " + object
	case m.editable != "":
		return m.editable + ", from which " + object + " is generated"
	case m.Owner != nil:
		where = m.name()
	case m.Tool == Flux && m.InValues:
		where = "spec.values of " + m.release
	case m.InValues:
		where = "the values of " + m.release
	case m.release != "":
		where = "the source of " + m.release
	default:
		where = "the configuration of " + m.Tool
	}
	return where + ", which manages " + object
}

// Warning is the caution for a kubectl command that edits the object. It is empty if nothing manages it.
func (m Manager) Warning(object string) report.Cautions {
	advice := "make the change there."
	switch {
	case !m.Known():
		return nil
	case m.Tool == Helm:
		advice = "change its values too, or the next upgrade reverts it."
	case m.SyncsManifests():
		advice = "change it in Git too, or the next sync reverts it."
	}
	return report.Warn(report.CautionReverted, fmt.Sprintf("%s manages %s: %s", check.Sentence(m.name()), object, advice))
}

// Redirect is the caution for an edit whose command is withheld: it says where to make the change. It is empty if nothing manages
// the object.
func (m Manager) Redirect(object string) report.Cautions {
	otherwise := ", or it is reverted."
	switch {
	case !m.Known():
		return nil
	case m.Tool == OLM:
		otherwise = "."
	case m.Tool == Helm && m.Owner == nil && m.editable == "":
		// The fix has a step for the values, so the caution gives only the reason.
		return report.Warn(report.CautionReverted, fmt.Sprintf("%s manages %s: the next upgrade reverts a change that is not in its values.", check.Sentence(m.name()), object))
	case m.Tool == Helm:
		otherwise = ", or the next upgrade reverts it."
	case m.SyncsManifests():
		otherwise = ", or the next sync reverts it."
	}
	return report.Warn(report.CautionReverted, "Make the change in "+m.Source(object)+otherwise)
}

func (m Manager) name() string {
	if m.Owner != nil {
		return cmp.Or(m.editable, check.Cut(m.Owner.Kind, 60)+" "+check.Cut(m.Owner.Name, 80))
	}
	return cmp.Or(m.release, m.Tool)
}

// SourceOf is [Manager.Source] of the pod's workload.
func (c *Pod) SourceOf(o *Workload) string {
	m := ManagerOf(o.Meta, c.Object)
	if o.Kind == "Job" { // a Job inherits the labels of a tool that never applied it
		m.Owner = WrittenBy(o.Meta)
	}
	return m.Source(o.Title())
}

// markers are the labels and annotations of an object, then of its pod.
type markers []*metav1.ObjectMeta

// values are those of a label or annotation.
func (all markers) values(key string) (out []string) {
	for _, m := range all {
		for _, marks := range []map[string]string{m.Labels, m.Annotations} {
			if value, ok := marks[key]; ok {
				out = append(out, check.Cut(value, 80))
			}
		}
	}
	return out
}

func (all markers) has(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return len(all.values(key)) > 0 })
}

func (all markers) is(key, value string) bool { return slices.Contains(all.values(key), value) }

// first is the first value of any of the keys.
func (all markers) first(keys ...string) (value string) {
	for _, key := range keys {
		value = cmp.Or(value, cmp.Or(all.values(key)...))
	}
	return value
}

// editableParent names the object to edit where an owner is immutable or has no resources, and is empty for other owners.
func (all markers) editableParent(owner *metav1.OwnerReference, object string) string {
	group, _, _ := strings.Cut(owner.APIVersion, "/")
	name := check.Cut(owner.Name, 80)
	switch group + "/" + owner.Kind {
	case "serving.knative.dev/Revision":
		if service := all.first("serving.knative.dev/service"); service != "" {
			return "Knative Service " + service
		}
		if configuration := all.first("serving.knative.dev/configuration"); configuration != "" {
			return "Knative Configuration " + configuration
		}
		return "the Knative Service of Revision " + name
	case "gateway.networking.k8s.io/Gateway":
		return "the infrastructure.parametersRef of Gateway " + name
	case "flagger.app/Canary":
		if target, isPrimary := strings.CutSuffix(object, "-primary"); isPrimary {
			return fmt.Sprintf("%s, the target of Canary %s", check.Cut(target, 80), name)
		}
	}
	return ""
}

// writtenBy reports whether one of these field managers has written a part of the spec.
func (all markers) writtenBy(managers ...string) bool {
	return slices.ContainsFunc(all, func(m *metav1.ObjectMeta) bool {
		return slices.ContainsFunc(m.ManagedFields, func(e metav1.ManagedFieldsEntry) bool {
			wroteSpec := e.Subresource == "" && e.FieldsV1 != nil && strings.Contains(e.FieldsV1.String(), `"f:spec"`)
			return wroteSpec && slices.Contains(managers, e.Manager)
		})
	})
}

// manager prefers a GitOps tool to Helm, whose charts it renders.
func (all markers) manager() Manager {
	const managedBy = "app.kubernetes.io/managed-by"
	named := func(kind, name string) string { return strings.TrimSpace(kind + " " + name) }
	switch {
	case all.has("argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance"):
		application, _, _ := strings.Cut(all.first("argocd.argoproj.io/tracking-id", "argocd.argoproj.io/instance"), ":")
		return Manager{Tool: ArgoCD, Name: application, release: named("Argo CD Application", application)}
	case all.has("helm.toolkit.fluxcd.io/name"):
		name := all.first("helm.toolkit.fluxcd.io/name")
		return Manager{Tool: Flux, InValues: true, Name: name, release: named("Flux HelmRelease", name)}
	case all.has("kustomize.toolkit.fluxcd.io/name"):
		return Manager{Tool: Flux, release: named("Flux Kustomization", all.first("kustomize.toolkit.fluxcd.io/name"))}
	case all.writtenBy("argocd-controller", "argocd-application-controller"): // it tracks by a label that Helm charts have too
		name := all.first("app.kubernetes.io/instance")
		return Manager{Tool: ArgoCD, Name: name, release: named("Argo CD Application", name)}
	case all.has("configmanagement.gke.io/managed") && !all.is("configmanagement.gke.io/managed", "disabled"), all.is(managedBy, "configmanagement.gke.io"):
		return Manager{Tool: configSync, release: "the RootSync or RepoSync of Config Sync"}
	case all.writtenBy("helm"), all.has("helm.sh/chart", "meta.helm.sh/release-name"), all.is(managedBy, "Helm"), all.is("heritage", "Helm"), all.is("heritage", "Tiller"):
		if name := all.first("meta.helm.sh/release-name", "app.kubernetes.io/instance", "release"); name != "" {
			return Manager{Tool: Helm, InValues: true, Name: name, release: "Helm release " + name}
		}
		return Manager{Tool: Helm, InValues: true, release: "a Helm release"}
	case all.has("olm.operatorNamespace", "olm.owner"):
		return Manager{Tool: OLM}
	case all.is("addonmanager.kubernetes.io/mode", "Reconcile"):
		return Manager{Tool: "the cluster's add-on manager"}
	case all.has("kapp.k14s.io/app"):
		return Manager{Tool: "kapp"}
	case all.writtenBy("Terraform", "HashiCorp"):
		return Manager{Tool: "Terraform"}
	case slices.ContainsFunc(all, ofOldPrometheusOperator):
		return Manager{Tool: prometheusOperator, Operator: true}
	}
	for _, o := range operators {
		if all.is(o.label, o.value) || (o.value == "" && all.has(o.label)) {
			return Manager{Tool: o.name, Operator: true}
		}
	}
	if by := all.first(managedBy); by != "" && !strings.EqualFold(by, "kubectl") && !strings.EqualFold(by, "kustomize") {
		return Manager{Tool: check.Cut(by, 40)}
	}
	return Manager{}
}

// ofOldPrometheusOperator recognizes a pod by the name of its StatefulSet, from before the operator set a label of its own.
func ofOldPrometheusOperator(pod *metav1.ObjectMeta) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && slices.ContainsFunc([]string{"prometheus", "alertmanager"}, func(kind string) bool { return owner.Name == kind+"-"+pod.Labels[kind] })
}

// WrittenBy is the custom resource that owns an object, nil for none. Not every operator marks its reference as the controller.
func WrittenBy(m *metav1.ObjectMeta) *metav1.OwnerReference {
	if m == nil {
		return nil
	}
	if o := metav1.GetControllerOfNoCopy(m); o != nil {
		if builtIn(o) {
			return nil
		}
		return o
	}
	if i := slices.IndexFunc(m.OwnerReferences, func(o metav1.OwnerReference) bool { return !builtIn(&o) }); i >= 0 {
		return &m.OwnerReferences[i]
	}
	return nil
}

// builtIn reports whether an owner is of a group without a dot, as all of Kubernetes' own controllers of pods are.
// Groups below k8s.io, such as the Gateway API's, have controllers elsewhere.
func builtIn(o *metav1.OwnerReference) bool {
	group, _, grouped := strings.Cut(o.APIVersion, "/")
	return !grouped || !strings.Contains(group, ".")
}

// podCreators are programs that create pods without an owner.
var podCreators = []struct{ label, value, where string }{
	{"job.runner.gitlab.com/", "", "the configuration of GitLab Runner"},
	{"manager.runner.gitlab.com/", "", "the configuration of GitLab Runner"},
	{"project.runner.gitlab.com/", "", "the configuration of GitLab Runner"},
	{"jenkins/", "", "the pod template of Jenkins"},
	{"component", "singleuser-server", "the values of JupyterHub"},
	{"airflow_version", "", "the pod spec of the DAG in Airflow"},
	{"spark-role", "", "the settings of the Spark application"},
}

// MadeBy describes where a program takes its pods from, "" where none is known.
func MadeBy(pod *corev1.Pod) string {
	if metav1.GetControllerOfNoCopy(pod) != nil {
		return ""
	}
	for _, m := range podCreators {
		for key, value := range pod.Labels {
			keyMatches := key == m.label || (strings.HasSuffix(m.label, "/") && strings.HasPrefix(key, m.label))
			if keyMatches && (m.value == "" || m.value == value) {
				return m.where
			}
		}
	}
	return ""
}
